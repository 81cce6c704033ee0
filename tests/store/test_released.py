"""Folders and backups written by released versions are read completely by this one.

Each archive in ``released`` has a folder ``home``, a backup of it, and ``told.json`` with what that
version said was in it. The keys were made for it and are used nowhere else.
"""

import json
import tarfile
from pathlib import Path
from typing import Any

import pytest

from lichen.apps import all_apps
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import parse_secret_file
from lichen.feed.message import ChainedMessage, FeedState, Message, RawMessage
from lichen.node.runtime.home import network_key_default
from lichen.store import origin
from lichen.store.errors import PublishGuarded
from lichen.store.maintenance.check import Check
from lichen.store.maintenance.report import Depth, Report
from lichen.store.maintenance.restore import Restore
from lichen.store.store import Binding, Store
from lichen.store.verification.signatures import SignatureThreads
from lichen.store.views.base import base_views

RELEASED = Path(__file__).parent / "released"
FORMAT = ClassicFormat()
VERSIONS = sorted(path.name.removesuffix(".tar.gz") for path in RELEASED.glob("*.tar.gz"))
ALL = {
    "own", "messages", "order", "unaudited", "forked", "blobs", "settings", "drafts", "read",
    "addresses", "clocks", "distrusted", "pushes", "guard", "end",
}  # fmt: skip


class Folder:
    """What a version has written, unpacked."""

    def __init__(self, version: str, directory: Path) -> None:
        with tarfile.open(RELEASED / f"{version}.tar.gz") as packed:
            packed.extractall(directory)
        self.home = directory / "home"
        self.backup = directory / "backup"
        self.told: dict[str, Any] = json.loads((directory / "told.json").read_text("utf-8"))
        self.peers = list(self.told["clocks"])

    def check(self, home: Path) -> Report:
        threads = SignatureThreads(0)
        work = Check(home, {"classic": FORMAT}, threads, Depth.FULL, has_blobs=True)
        assert list(work.run())
        return work.report


@pytest.fixture(params=VERSIONS)
def folder(request: pytest.FixtureRequest, tmp_path: Path) -> Folder:
    return Folder(request.param, tmp_path)


@pytest.fixture(autouse=True)
def _no_audit(monkeypatch: pytest.MonkeyPatch) -> None:
    """Unaudited messages must stay unaudited while they are compared."""
    monkeypatch.setattr("lichen.store.auditor.Auditor.start", lambda _auditor: None)


def open_store(home: Path) -> Store:
    """Open a folder of the main network as a peer does."""
    return Store.open(
        home,
        binding=Binding(network_key_default()),
        formats={"classic": FORMAT},
        views=[*base_views(), *(view for app in all_apps() for view in app.views)],
    )


def tell(store: Store, peers: list[str]) -> dict[str, Any]:
    """Return everything that a store holds, in the form of ``told.json``."""
    local = store.local
    log = store.log
    stored = log.since(0, 10**6)
    marks = local.read_marks
    drafts = local.drafts.all()
    summary = {
        "own": store.own(),
        "messages": {message.key: message.data.decode() for message in stored},
        "order": [(message.received_no, message.received_ms, message.key) for message in stored],
        "unaudited": {
            feed: [(span.first, span.last, span.source) for span in log.unaudited(feed)]
            for feed in sorted(log.unaudited_feeds())
        },
        "forked": sorted(log.forked()),
        "blobs": {blob: len(store.blobs.read(blob)) for blob in sorted(store.blobs.sizes())},
        "settings": local.settings(),
        "drafts": {place: (draft.text, draft.saved_ms) for place, draft in drafts.items()},
        "read": {
            message.key: marks.read_to(message.key)
            for message in stored
            if marks.read_to(message.key)
        },
        "addresses": [
            (entry.address, entry.peer, entry.autoconnect, entry.failures, entry.source)
            for entry in local.addresses()
        ],
        "clocks": {peer: local.load_clock(peer) for peer in peers},
        "distrusted": local.distrusted(),
        "pushes": local.pushes(),
        "guard": (local.guard().is_guarded, local.guard().asked_peers),
        "end": local.log_end and (local.log_end.received_no, local.log_end.key),
    }
    as_json: dict[str, Any] = json.loads(json.dumps(summary))
    return as_json


def open_and_tell(home: Path, peers: list[str]) -> dict[str, Any]:
    store = open_store(home)
    try:
        store.wait_folded().result(30)
        summary = tell(store, peers)
    finally:
        store.close()
    del summary["settings"][origin.SETTING]  # the folder was adopted
    return summary


def test_there_is_something_of_every_kind(folder: Folder) -> None:
    assert VERSIONS
    assert folder.told.keys() >= ALL
    assert [name for name in ALL if not folder.told[name]] == []
    contents = [json.loads(text)["content"] for text in folder.told["messages"].values()]
    assert {content["type"] for content in contents} >= {"post", "contact", "about", "vote"}
    assert [content for content in contents if "root" in content and content["type"] == "post"]
    assert [content for content in contents if "image" in content]


def test_all_of_it_is_found_again(folder: Folder) -> None:
    for _ in range(2):  # also after today's version has written to it
        assert open_and_tell(folder.home, folder.peers) == folder.told


def test_each_message_is_still_the_one_that_was_signed(folder: Folder) -> None:
    store = open_store(folder.home)
    for key, text in folder.told["messages"].items():
        stored = store.log.get(key)
        assert stored.data == text.encode()
        raw = FORMAT.parse(stored.data)
        assert isinstance(raw, RawMessage)
        before = store.log.at(stored.author, stored.sequence - 1)
        state = None if before is None else FeedState(before.sequence, before.key)
        chained = FORMAT.chain(raw, state)
        assert isinstance(chained, ChainedMessage)
        assert isinstance(FORMAT.verify(chained), Message)
    store.close()


def test_a_check_has_nothing_to_say(folder: Folder) -> None:
    for _ in range(2):
        report = folder.check(folder.home)
        assert report.damages == []
        assert report.messages == len(folder.told["messages"])
        assert (report.forks, report.blobs) == (1, len(folder.told["blobs"]))
        open_and_tell(folder.home, folder.peers)


def test_it_goes_on_with_the_same_key(folder: Folder) -> None:
    identity = parse_secret_file((folder.home / "secret").read_text("utf-8"))
    store = open_store(folder.home)
    post = [b'{"type":"post","text":"years later"}']
    with pytest.raises(PublishGuarded):
        store.publish(post, identity, 1.8e12).result(10)
    store.local.save_guard(is_guarded=False).result(10)
    held = store.log.received(identity.id)
    [message] = store.publish(post, identity, 1.8e12).result(10)
    assert (message.sequence, message.author) == (held + 1, folder.told["own"])
    store.close()


def test_its_backup_is_restored(folder: Folder, tmp_path: Path) -> None:
    work = Restore(folder.backup, tmp_path / "restored")
    assert list(work.run())
    assert (work.blobs_damaged, work.blobs_missing) == (0, 0)
    summary = open_and_tell(tmp_path / "restored", folder.peers)
    # After a restore, clocks are invalid, no peer was asked yet, and the log's end is unknown.
    changed = {"clocks", "guard", "end"}
    assert {name: summary[name] for name in ALL - changed} == {
        name: folder.told[name] for name in ALL - changed
    }
    assert summary["guard"] == [True, []]
