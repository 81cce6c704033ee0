"""A repair retains valid data, sets the rest aside, and lets peers send it again."""

import errno
import json
import os
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import pytest

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import RawMessage
from lichen.store.compaction import compact
from lichen.store.errors import StoreWriteFailed
from lichen.store.maintenance import repair as repairs
from lichen.store.maintenance.report import Cut, Depth

Peer = Any
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("peer", ["usual", "member"], indirect=True)]


def spoil(peer: Peer, author: Any, sequence: int) -> None:
    """Change one letter of a message in the log."""
    peer.change(
        "UPDATE messages SET data = CAST(replace(data, ' of ', ' ov ') AS BLOB)"
        " WHERE received_no = ?",
        peer.number_of(author.id, sequence),
    )


def aside_of(path: str) -> list[dict[str, Any]]:
    return [json.loads(line) for line in Path(path, "messages.jsonl").read_bytes().splitlines()]


def test_damaged_feed_is_cut_and_given_again(peer: Peer) -> None:
    spoil(peer, peer.ada, 41)
    repaired = peer.repair()
    assert repaired.cuts == (Cut(peer.ada.id, 41, 20),)
    assert (repaired.messages, repaired.aside, repaired.unread) == (161, 20, 0)
    assert not repaired.is_guarded
    aside = aside_of(repaired.kept)
    assert [line["value"]["sequence"] for line in aside] == list(range(41, 61))
    assert Path(repaired.kept, "log.db").stat().st_size > 0
    assert peer.check().damages == []
    store = peer.open()
    assert dict(store.log.clock())[peer.ada.id] == 40
    assert store.log.last_no == 161
    assert not store.local.guard().is_guarded
    assert store.local.drafts.get("new").text == "begun"
    # Peers have the rest and send it again.
    assert store.ingest(peer.ada.sent).result(10).progress[0].last == 60
    store.wait_folded().result(30)
    assert store.views.read("SELECT count(*) FROM messages") == [(181,)]


def test_what_was_set_aside_can_be_read_back(peer: Peer) -> None:
    spoil(peer, peer.ada, 41)
    lines = aside_of(peer.repair().kept)
    form = ClassicFormat()
    texts = [json.dumps(line["value"], separators=(",", ":")).encode() for line in lines]
    assert [form.parse(text) for text in texts[1:]] == [
        RawMessage(m.author, m.sequence, m.data) for m in peer.ada.messages[41:]
    ]


def test_clocks_of_peers_are_invalid_afterwards(peer: Peer) -> None:
    store = peer.open()
    store.local.save_clock(peer.bob.id, {peer.ada.id: 60}).result(10)
    store.close()
    spoil(peer, peer.ada, 41)
    peer.repair()
    assert peer.open().local.load_clock(peer.bob.id) == {}


def test_own_feed_waits_for_peers(peer: Peer) -> None:
    spoil(peer, peer.me, 20)
    assert peer.repair().is_guarded
    store = peer.open()
    assert store.local.guard().is_guarded
    assert store.log.received(peer.me.id) == 19
    assert store.own() == peer.me.id


def test_damaged_columns_cost_nothing(peer: Peer) -> None:
    peer.change(
        "UPDATE messages SET key = randomblob(32) WHERE received_no = ?",
        peer.number_of(peer.ada.id, 33),
    )
    repaired = peer.repair()
    assert (repaired.messages, repaired.aside, repaired.cuts) == (181, 0, ())
    assert peer.check().damages == []


def test_damaged_pages_hide_their_own_messages_alone(peer: Peer) -> None:
    page = peer.page_of(b"35 of 60")
    peer.overwrite_page(page)
    damaged = peer.named()
    repaired = peer.repair()
    assert 0 < repaired.unread < 40
    assert repaired.messages + repaired.aside + repaired.unread == 181
    assert {cut.feed: cut.sequence for cut in repaired.cuts} == damaged
    assert repaired.is_guarded
    assert peer.check().damages == []
    store = peer.open()
    for who in (peer.ada, peer.bob, peer.me):
        store.ingest(who.sent).result(30)
    assert sorted(store.log.clock().values()) == [1, 60, 60, 60]


@pytest.mark.parametrize("first_bytes", [100, None], ids=["header", "page"])
def test_destroyed_first_page_loses_no_message(peer: Peer, first_bytes: int | None) -> None:
    peer.overwrite_page(1, b"\xa5" * (first_bytes or peer.page_bytes))
    repaired = peer.repair()
    assert (repaired.messages, repaired.unread) == (181, 0)
    assert repaired.is_guarded
    assert peer.check().damages == []
    assert peer.open().own() == peer.me.id


@pytest.mark.parametrize("is_compacted", [False, True])
@pytest.mark.parametrize("start", [0, 8192], ids=["first page", "rest of a small schema"])
def test_destroyed_schema_loses_no_message(peer: Peer, start: int, is_compacted: bool) -> None:
    """A disk loses whole blocks of 4 kB, and so four small pages at once."""
    if is_compacted:
        compact(peer.directory)
    with peer.log.open("r+b") as file:
        file.seek(start)
        file.write(b"\xa5" * (3072 if start else 4096))
    assert peer.repair().messages == 181
    assert peer.check().damages == []


@pytest.mark.parametrize("has_first_page", [True, False])
def test_damage_in_the_first_messages_hides_no_others(peer: Peer, has_first_page: bool) -> None:
    """Then no page size makes the first message readable, so trying each cannot find it."""
    peer.overwrite_page(peer.page_of(peer.ada.messages[0].data))
    if not has_first_page:
        peer.overwrite_page(1)
    repaired = peer.repair()
    assert repaired.messages + repaired.aside > 181 - 40


def test_a_repaired_log_has_the_same_pages(peer: Peer) -> None:
    peer.overwrite_page(1)
    assert peer.repair().is_log_new
    with closing(apsw.Connection(str(peer.log))) as db:
        assert db.pragma("page_size") == (8192 if peer.directory.name == "peer" else 1024)


def test_truncated_file(peer: Peer) -> None:
    content = peer.log.read_bytes()
    peer.log.write_bytes(content[: len(content) * 3 // 4 - 100])
    repaired = peer.repair()
    assert 0 < repaired.messages < 181
    assert peer.check().damages == []
    store = peer.open()
    store.ingest(peer.ada.sent).result(30)
    assert store.log.received(peer.ada.id) == 60


def test_messages_in_the_write_ahead_log_are_kept(peer: Peer, tmp_path: Path) -> None:
    store = peer.open()
    store.ingest(peer.ada.posts(5)).result(10)
    copy = tmp_path / "crashed"
    copy.mkdir()
    for path in peer.directory.glob("*.db*"):
        (copy / path.name).write_bytes(path.read_bytes())
    store.close()
    peer.directory = copy
    spoil(peer, peer.bob, 41)
    assert peer.repair().messages == 181 + 5 - 20
    assert list(copy.glob("log.db-wal")) == []


def test_damaged_local_db(peer: Peer) -> None:
    path = peer.directory / "local.db"
    with closing(apsw.Connection(str(path))) as db:
        db.execute("INSERT INTO distrusted VALUES(?)", (peer.bob.id,))
        page_bytes = db.pragma("page_size")
    content = path.read_bytes()
    page = content.index(b"begun") // page_bytes
    others = [n for n in range(1, len(content) // page_bytes) if n != page]
    with path.open("r+b") as file:
        for number in others[3:5]:
            file.seek(number * page_bytes)
            file.write(b"\xa5" * 64)
    repaired = peer.repair()
    assert repaired.is_local_new
    assert not repaired.is_log_new
    store = peer.open()
    assert store.local.guard().is_guarded
    assert store.local.drafts.get("new").text == "begun"
    assert store.local.distrusted() == (peer.bob.id,)
    assert store.log.last_no == 181


@pytest.mark.parametrize(
    ("name", "other"), [("views.db", "private.db"), ("private.db", "views.db")]
)
def test_damaged_views_are_dropped_and_nothing_else(peer: Peer, name: str, other: str) -> None:
    before = peer.log.read_bytes()
    (peer.directory / name).write_bytes(b"nothing of ours" * 1000)
    repaired = peer.repair()
    assert not (peer.directory / name).exists()
    assert (peer.directory / other).exists()
    assert repaired.are_views_dropped
    assert (repaired.is_log_new, repaired.kept) == (False, "")
    assert peer.log.read_bytes() == before
    assert peer.check(Depth.QUICK).damages == []


def test_damaged_blob_is_deleted(peer: Peer) -> None:
    [path] = [path for path in (peer.directory / "blobs/sha256").rglob("*") if path.is_file()]
    path.write_bytes(b"x")
    assert peer.repair().blobs == 1
    assert peer.open().blobs.size(peer.blob) is None


def test_without_hard_links_the_old_log_is_copied(
    peer: Peer, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(*_paths: object) -> None:
        raise PermissionError(errno.EPERM, os.strerror(errno.EPERM))

    monkeypatch.setattr(os, "link", refuse)
    spoil(peer, peer.ada, 41)
    damaged = peer.log.read_bytes()[100:]  # the head says how the file is written
    repaired = peer.repair()
    assert Path(repaired.kept, "log.db").read_bytes()[100:] == damaged
    assert peer.check().damages == []


@pytest.mark.unix("moves an open file")
def test_own_messages_that_cannot_be_joined_to_the_log_are_not_forgotten(
    peer: Peer, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Own messages are moved before the old log, so a peer killed in between must not publish."""
    spoil(peer, peer.ada, 41)
    store = peer.open()
    reader = apsw.Connection(str(peer.log), flags=apsw.SQLITE_OPEN_READONLY)
    reader.execute("BEGIN")
    assert reader.execute("SELECT count(*) FROM messages").get == 181
    store.publish([b'{"type":"post","text":"waiting"}'], peer.me.identity, 1.6e12).result(10)
    store.close()

    def die(*_paths: object) -> None:
        raise KeyboardInterrupt

    with closing(reader), monkeypatch.context() as broken:
        broken.setattr(repairs, "link_or_copy", die)
        with pytest.raises(KeyboardInterrupt):
            peer.repair()
    store = peer.open()
    assert store.log.received(peer.me.id) == 60
    assert store.local.guard().is_guarded


def test_without_disk_space_nothing_changes(peer: Peer, monkeypatch: pytest.MonkeyPatch) -> None:
    spoil(peer, peer.ada, 41)
    before = {path: path.read_bytes() for path in peer.directory.glob("*.db")}
    usage = type("Usage", (), {"free": 1000})
    monkeypatch.setattr(repairs.shutil, "disk_usage", lambda _: usage)
    with pytest.raises(StoreWriteFailed, match="disk full") as caught:
        peer.repair()
    assert "MiB" in caught.value.hint
    assert {path: path.read_bytes() for path in peer.directory.glob("*.db")} == before
    assert not (peer.directory / "damaged").exists()


@pytest.mark.parametrize("step", ["_swap_log", "delete_database", "note_changed_log"])
def test_broken_off_it_can_be_done_again(
    peer: Peer, step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    spoil(peer, peer.me, 41)

    def fail(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    target: Any = repairs.Repair if step == "_swap_log" else repairs
    calls: list[Callable[..., Any]] = [getattr(target, step)]
    with monkeypatch.context() as broken:
        count = 0

        def fail_late(*args: Any, **kwargs: Any) -> Any:
            nonlocal count
            count += 1
            # delete_database clears the way first, and drops the views last.
            if step == "delete_database" and count < 4:
                return calls[0](*args, **kwargs)
            return fail()

        broken.setattr(target, step, fail_late)
        with pytest.raises(KeyboardInterrupt):
            peer.repair()
    peer.directory.joinpath("damaged").rename(peer.directory / "damaged-first")
    if peer.check().damages:
        assert peer.repair().messages == 161
    assert peer.check().damages == []
    store = peer.open()
    assert store.local.guard().is_guarded
    assert store.log.received(peer.me.id) == 40
    store.wait_folded().result(30)
    assert store.views.read("SELECT count(*) FROM messages") == [(161,)]


def number_offset(content: bytes, page_bytes: int, number: int) -> int:
    """Return where a leaf of the log says the number of one of the first 127 messages."""
    for page in range(0, len(content), page_bytes):
        if content[page] != 13:  # a leaf of a table
            continue
        for cell in range(int.from_bytes(content[page + 3 : page + 5])):
            pointer = page + 8 + 2 * cell
            at = page + int.from_bytes(content[pointer : pointer + 2])
            while content[at] & 0x80:  # the size of the row
                at += 1
            if content[at + 1] == number and b'"hash":"sha256"' in content[at : at + 400]:
                return at + 1
    raise AssertionError("it is nowhere")


@pytest.mark.parametrize(("number", "claimed"), [(40, 127), (40, 3), (120, 2), (1, 126)])
def test_what_lies_behind_a_changed_number_is_not_forgotten(
    peer: Peer, number: int, claimed: int
) -> None:
    content = bytearray(peer.log.read_bytes())
    content[number_offset(content, peer.page_bytes, number)] = claimed
    peer.log.write_bytes(content)
    repaired = peer.repair()
    assert repaired.messages + repaired.aside > 181 - 20, "a page has fewer messages than that"
    assert repaired.messages + repaired.aside + repaired.unread >= 181
    assert repaired.is_guarded
    assert peer.check().damages == []


def test_a_number_beyond_all_others_hides_nothing(peer: Peer) -> None:
    """The last message claims a number so high that nobody can try all those before it."""
    peer.change("UPDATE messages SET received_no = ? WHERE received_no = 181", 1 << 50)
    peer.overwrite_page(peer.page_of(b"35 of 60"))
    repaired = peer.repair()
    assert repaired.messages + repaired.aside > 181 - 40
    assert peer.check().damages == []


def test_messages_that_only_the_index_knows_are_lost_and_said_to_be(peer: Peer) -> None:
    last = peer.number_of(peer.ada.id, 60)
    db = apsw.Connection(str(peer.log))
    [row] = db.execute("SELECT * FROM sqlite_schema WHERE name = 'messages_by_feed'").fetchall()
    db.config(apsw.SQLITE_DBCONFIG_DEFENSIVE, 0)
    db.pragma("writable_schema", "on")
    db.execute("DELETE FROM sqlite_schema WHERE name = 'messages_by_feed'")
    db.close()
    db = apsw.Connection(str(peer.log))
    db.execute("DELETE FROM messages WHERE received_no = ?", (last,))
    db.pragma("writable_schema", "on")
    db.execute("INSERT INTO sqlite_schema VALUES(?,?,?,?,?)", row)
    db.close()
    repaired = peer.repair()
    assert repaired.unread == 1
    assert repaired.cuts == (Cut(peer.ada.id, 60, 0),)
    assert repaired.is_guarded


def test_repair_without_disk_space_halfway_leaves_nothing(
    peer: Peer, monkeypatch: pytest.MonkeyPatch
) -> None:
    spoil(peer, peer.ada, 41)

    def full(*_: object, **__: object) -> None:
        raise OSError(28, os.strerror(28))

    with monkeypatch.context() as disk:
        disk.setattr(repairs, "note_changed_log", full)
        with pytest.raises(StoreWriteFailed, match="disk full") as caught:
            peer.repair()
    assert str(peer.directory) in caught.value.hint
    assert not (peer.directory / "damaged").exists()
    assert not list(peer.directory.glob("*.new*"))
    assert peer.repair().messages == 161
