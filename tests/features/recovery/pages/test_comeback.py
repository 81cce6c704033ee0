"""The pages that take in an identity: what they accept, show, keep and refuse."""

import asyncio
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.invites.friend_links import FriendLinks
from lichen.features.recovery.pages import comeback
from lichen.features.recovery.pages.comeback import CONFIRM, RETURN
from lichen.features.recovery.words import words_of
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.node.errors import ApiError
from lichen.node.recovery.checked_words import is_checked
from lichen.store.handover import INCOMING_FOLDER
from lichen.store.maintenance.encrypted import EncryptedBackup
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import Restore

pytestmark = pytest.mark.slow


ME = generate_identity(b"\5" * 32)
WALLET = generate_identity(b"w" * 32)
WORDS = " ".join(words_of(ME))
WALLET_WORDS = " ".join(words_of(WALLET))
PROGRESS = "/recovery/progress"


async def take(site: Any, feed: str, **fields: str) -> None:
    assert (await site.post(RETURN, fields)).headers["location"] == CONFIRM
    assert (await site.post(CONFIRM, {"only-here": feed})).headers["location"] == PROGRESS
    await site.reopen()
    assert (site.own, site.service.shell.is_guarded) == (feed, True)


@pytest.fixture
def stick(visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a folder with backups after one, two and three posts: with secret, without, sealed."""
    folder = tmp_path / "stick"
    home = tmp_path / "site"
    folder.mkdir()

    async def scene(site: Any) -> None:
        await take(site, ME.id, words=WORDS)
        site.service.shell.lift_guard()
        for name in ("with", "without", "encrypted"):
            await site.call("publish", {"type": "post", "text": name})
            if name != "encrypted":
                options = {"path": str(folder / name), "withSecret": name == "with"}
                async for _ in OfflineClient(site.service).source("lichen.backup", options):
                    pass
        list(EncryptedBackup(home, folder, ME, program="", now_ms=4e12).run())

    visit(scene)
    home.rename(tmp_path / "lost")
    monkeypatch.setattr(comeback, "RESTORE_WAIT_S", 60)
    return folder


def test_words_are_used_only_after_the_owner_has_seen_whose_they_are(
    visit: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(5)
        unused = site.own
        anna.write(type="about", about=anna.id, name="Anna")
        anna.write(type="contact", contact=WALLET.id, following=True)
        anna.write(type="pub", address={"host": "pub.example", "port": 8008, "key": WALLET.id})
        await site.receive(anna)
        assert (await site.post(RETURN, {})).status_code == 400
        await site.post(RETURN, {"words": WORDS})
        page = (await site.get(CONFIRM)).text
        assert all(text in page for text in (ME.id, "Anna", "Manyverse"))
        assert WORDS[:20] not in page
        assert not (site.service.home.directory / INCOMING_FOLDER).exists()
        for unconfirmed in ({}, {"only-here": WALLET.id}):
            assert (await site.post(CONFIRM, unconfirmed)).headers["location"] == CONFIRM
        await site.post(CONFIRM, {"act": "cancel"})
        await site.post(CONFIRM, {"only-here": ME.id})
        assert (site.own, site.service.gate.is_handing_over) == (unused, False)
        await take(site, ME.id, words=WORDS)
        assert is_checked(site.service.store.local, ME.id)
        for path in (PROGRESS, "/publishing"):
            page = (await site.get(path)).text
            assert "Your newest message here is from" in page
            assert 'name="address" value="net:pub.example:8008~shs:' in page
        assert 'id="name"' not in (await site.get("/welcome")).text
        assert "cannot be replaced" in (await site.get(RETURN)).text
        assert (await site.post(RETURN, {"words": WALLET_WORDS})).status_code == 400

    visit(scene)


def test_a_typo_in_an_uploaded_file_gets_suggestions(visit: Any) -> None:
    async def scene(site: Any) -> None:
        first = words_of(ME)[0]
        file = ("words.txt", WORDS.replace(first, f"{first}x", 1).encode())
        assert f"perhaps {first}" in (await site.post(RETURN, {}, files={"secret": file})).text

    visit(scene)


def test_the_words_of_a_wallet_can_be_given_up_for_a_secret_file(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await take(site, WALLET.id, words=WALLET_WORDS)
        assert "Try other words" in (await site.get(PROGRESS)).text
        secret = encode_secret_file(ME).encode()
        refused = await site.post(RETURN, {}, files={"secret": ("secret", secret[:-600])})
        assert (refused.status_code, "is not a secret file" in refused.text) == (400, True)
        await site.post(RETURN, {}, files={"secret": ("secret", secret)})
        assert "It replaces" in (await site.get(CONFIRM)).text
        await site.post(CONFIRM, {"only-here": ME.id})
        await site.reopen()
        assert site.own == ME.id
        assert not is_checked(site.service.store.local, ME.id)

    visit(scene)


@pytest.mark.parametrize(
    ("name", "words", "posts"), [("with", "", 1), ("without", WORDS, 2), ("", "", 3)]
)
def test_each_kind_of_backup_is_restored(
    visit: Any, stick: Path, name: str, words: str, posts: int
) -> None:
    async def scene(site: Any) -> None:
        await take(site, ME.id, folder=f"file://{stick / name}", words=words)
        assert len(site.own_messages()) == posts

    visit(scene)


def test_a_backup_that_does_not_fit_changes_nothing(visit: Any, stick: Path) -> None:
    async def scene(site: Any) -> None:
        for fields, message in (
            ({"folder": str(stick / "absent")}, "There is no folder"),
            ({"folder": str(stick.parent / "lost")}, "There is no backup"),
            ({"folder": str(stick / "without")}, "needs your recovery words"),
            ({"folder": str(stick), "words": WALLET_WORDS}, "another identity"),
        ):
            refused = await site.post(RETURN, fields)
            assert (refused.status_code, message in refused.text) == (400, True), message
        log = stick / "with" / "log.db"
        log.write_bytes(log.read_bytes()[:-1])
        await site.post(RETURN, {"folder": str(log.parent)})
        await site.post(CONFIRM, {"only-here": ME.id})
        assert "damaged" in (await site.get(CONFIRM)).text
        assert not (site.service.home.directory / INCOMING_FOLDER).exists()
        await site.call("publish", {"type": "post", "text": "still the unused identity"})

    visit(scene)


def test_a_long_restore_shows_its_progress_and_can_be_cancelled(
    visit: Any, stick: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    run = Restore.run
    is_copied = threading.Event()
    may_end = threading.Event()

    def slow_run(work: Restore) -> Iterator[Progress]:
        yield from run(work)
        is_copied.set()
        may_end.wait()

    async def begin(site: Any) -> asyncio.Task[None]:
        is_copied.clear()
        may_end.clear()
        await site.post(RETURN, {"folder": str(stick / "with")})
        assert (await site.post(CONFIRM, {"only-here": ME.id})).headers["location"] == CONFIRM
        await asyncio.to_thread(is_copied.wait)
        assert "Restoring the backup" in (await site.get(CONFIRM)).text
        return site.service.peer_for("").shared(comeback._Pending).task

    async def scene(site: Any) -> None:
        try:
            task = await begin(site)
            cancel = asyncio.create_task(site.post(CONFIRM, {"act": "cancel"}))
            while not task.cancelling():  # noqa: ASYNC110 (no event)
                await asyncio.sleep(0)
            may_end.set()
            await cancel
            assert not (site.service.home.directory / INCOMING_FOLDER).exists()
            task = await begin(site)
        finally:
            may_end.set()
        await task
        await site.reopen()
        assert (await site.get(CONFIRM)).headers["location"] == PROGRESS
        assert (site.own, len(site.own_messages())) == (ME.id, 1)

    monkeypatch.setattr(Restore, "run", slow_run)
    monkeypatch.setattr(comeback, "RESTORE_WAIT_S", 0)
    visit(scene)


def test_the_fullest_backup_is_taken_and_its_friend_links_are_closed(
    visit: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = tmp_path / "The Joneses'"
    home = tmp_path / "site"
    backups = []

    async def before(site: Any) -> None:
        await take(site, ME.id, words=WORDS)
        site.service.shell.lift_guard()
        await FriendLinks.of(site.service).add(bytes(32), "link", "", 7)
        for now_ms in (4e12, 1e12):
            await site.call("publish", {"type": "post", "text": "hello"})
            backups.append(EncryptedBackup(home, folder, ME, program="", now_ms=now_ms))
            list(backups[-1].run())

    async def after(site: Any) -> None:
        await site.post(RETURN, {"words": WORDS, "folder": str(folder)})
        chosen, others = (await site.get(CONFIRM)).text.split("Other backups:")
        assert backups[1].path.name in chosen
        assert backups[0].path.name in others
        assert "will stop working" in others
        await take(site, ME.id, words=WORDS, folder=str(folder))
        assert site.service.store.log.received(ME.id) == 2
        site.service.shell.lift_guard()
        (link,) = FriendLinks.of(site.service).issued
        with pytest.raises(ApiError, match="revoked"):
            await FriendLinks.of(site.service).use(link, WALLET.id)

    folder.mkdir()
    monkeypatch.setattr(comeback, "RESTORE_WAIT_S", 60)
    visit(before)
    home.rename(tmp_path / "lost")
    visit(after)
