"""Members' files pass between f7ebb7a9, which made only usual pages, and the current code."""

from contextlib import closing
from pathlib import Path

import apsw
import hosted_phone
import pytest
from releases import Release, segment_of
from replay import Machine, until

from lichen.apps.circles import api as circles
from lichen.feed.formats.classic import ClassicFormat
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.repair import Repair
from lichen.store.maintenance.report import Damage, Depth
from lichen.store.verification.signatures import SignatureThreads
from street import Street

RELEASE = Release("f7ebb7a9")
FORMATS = {"classic": ClassicFormat()}
USUAL = {"log.db": 8192, "local.db": 4096, "views.db": 4096, "private.db": 4096}


def pages_in(folder: Path) -> dict[str, int]:
    return {name: int.from_bytes((folder / name).read_bytes()[16:18]) for name in USUAL}


def messages_in(folder: Path) -> list[tuple[bytes]]:
    with closing(apsw.Connection(str(folder / "log.db"))) as db:
        return db.execute("SELECT data FROM messages ORDER BY received_no").fetchall()


def damages_in(folder: Path) -> list[Damage]:
    check = Check(folder, FORMATS, SignatureThreads(0), Depth.FULL, has_blobs=False)
    list(check.run())
    return list(check.report.damages)


@pytest.mark.parametrize(
    ("first", "second", "pages"),
    [(None, RELEASE, dict.fromkeys(USUAL, 1024)), (RELEASE, None, USUAL)],
    ids=["going back", "updating"],
)
def test_a_member_goes_on_with_the_files_of_the_other_version(
    tmp_path: Path, first: Release | None, second: Release | None, pages: dict[str, int]
) -> None:
    with Machine(tmp_path) as machine:
        hosted_phone.reserve_site_port(machine)
        host = Street(machine).add("host", first, has_web=True)
        host.client.call("social.setProfile", {"name": "Hana"})
        circle_id = host.call(circles.Create("Lane", private=True)).id
        machine.outputs("host", ["host", "start", *hosted_phone.ADDRESS.split()])
        phone = hosted_phone.Phone(machine)
        phone.ask_to_join(host.client.call("poster.make", circle_id)["host_link"], "Pia")
        (request,) = until(lambda: host.client.call("poster.requests", circle_id))
        host.client.call("poster.admit", circle_id, [request["feed"]], {"shareHistory": True})
        (group,) = host.client.call("groups.list")
        chat_path = f"/groups/{segment_of(group['root'])}"

        def talk(question: str, answer: str) -> None:
            host.client.call("groups.write", {"group": group["id"], "text": question})
            phone.wait_for(chat_path, question)
            phone.read(chat_path, {"text": answer})
            chat = {"group": group["id"]}
            until(lambda: answer in str([*host.client.source("groups.threads", chat)]))

        talk("First question", "First answer")
        host.close()
        host.start(second, has_web=True)
        until(lambda: host.client.call("lichen.hosting")["site"]["isOpen"])
        phone.wait_for(chat_path, "First answer")
        talk("Second question", "Second answer")
    (member,) = tmp_path.glob("host/hosting/members/*")
    assert pages_in(member) == pages
    assert damages_in(member) == []


def test_a_members_log_of_the_release_is_repaired_without_its_first_page(tmp_path: Path) -> None:
    RELEASE.unpack("data", tmp_path)
    logs = tmp_path.glob("hana/hosting/members/*/log.db")
    member = max((log.parent for log in logs), key=lambda folder: len(messages_in(folder)))
    messages = messages_in(member)
    assert messages
    with (member / "log.db").open("r+b") as file:
        assert int.from_bytes(file.read(18)[16:]) == USUAL["log.db"]
        file.seek(0)
        file.write(b"\xa5" * USUAL["log.db"])
    list(Repair(member, FORMATS, SignatureThreads(0)).run(damages_in(member)))
    assert messages_in(member) == messages
    assert damages_in(member) == []
