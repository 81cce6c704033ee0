"""Members' files of f7ebb7a9, which made only pages of the usual size."""

from contextlib import closing
from pathlib import Path

import apsw
import pytest
from releases import Release

from lichen.feed.formats.classic import ClassicFormat
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.repair import Repair
from lichen.store.maintenance.report import Damage, Depth
from lichen.store.verification.signatures import SignatureThreads

pytestmark = pytest.mark.slow


RELEASE = Release("f7ebb7a9")
FORMATS = {"classic": ClassicFormat()}
USUAL_LOG_PAGE_BYTES = 8192


def messages_in(folder: Path) -> list[tuple[bytes]]:
    with closing(apsw.Connection(str(folder / "log.db"))) as db:
        return db.execute("SELECT data FROM messages ORDER BY received_no").fetchall()


def damages_in(folder: Path) -> list[Damage]:
    check = Check(folder, FORMATS, SignatureThreads(0), Depth.FULL, has_blobs=False)
    list(check.run())
    return list(check.report.damages)


def test_a_members_log_of_the_release_is_repaired_without_its_first_page(tmp_path: Path) -> None:
    RELEASE.unpack("data", tmp_path)
    logs = tmp_path.glob("hana/hosting/members/*/log.db")
    member = max((log.parent for log in logs), key=lambda folder: len(messages_in(folder)))
    messages = messages_in(member)
    assert messages
    with (member / "log.db").open("r+b") as file:
        assert int.from_bytes(file.read(18)[16:]) == USUAL_LOG_PAGE_BYTES
        file.seek(0)
        file.write(b"\xa5" * USUAL_LOG_PAGE_BYTES)
    list(Repair(member, FORMATS, SignatureThreads(0)).run(damages_in(member)))
    assert messages_in(member) == messages
    assert damages_in(member) == []
