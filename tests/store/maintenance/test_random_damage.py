"""Random damage to a file is always found, and a repair leaves an intact directory.

The repaired log contains only authentic messages, and peers can complete it again. Each case
runs on a usual store, and on a hosted member's, which has small pages.
"""

import os
import random
from collections.abc import Callable
from contextlib import closing
from typing import Any

import apsw
import pytest
from sizes import sized

from lichen.store.errors import StoreError
from lichen.store.maintenance.report import Depth

Peer = Any
BLOCK_BYTES = 4096
SEEDS = int(os.environ.get("LICHEN_DAMAGE_SEEDS", sized("4", "12")))
pytestmark = [pytest.mark.slow, pytest.mark.parametrize("peer", ["usual", "member"], indirect=True)]


def flip_bits(content: bytearray, _page_bytes: int, rng: random.Random) -> None:
    for _ in range(rng.choice([1, 1, 3, 20])):
        content[rng.randrange(len(content))] ^= 1 << rng.randrange(8)


def zero_sectors(content: bytearray, _page_bytes: int, rng: random.Random) -> None:
    for _ in range(rng.choice([1, 2, 8])):
        start = rng.randrange(len(content) // 512) * 512
        content[start : start + 512] = bytes(512)


def scramble_page(content: bytearray, page_bytes: int, rng: random.Random) -> None:
    content[any_page(content, page_bytes, rng)] = rng.randbytes(page_bytes)


def scramble_block(content: bytearray, _page_bytes: int, rng: random.Random) -> None:
    """Destroy a block of the file system, which is half a usual page or four small ones."""
    block = any_page(content, BLOCK_BYTES, rng)
    content[block] = rng.randbytes(BLOCK_BYTES)


def swap_pages(content: bytearray, page_bytes: int, rng: random.Random) -> None:
    first_page, second_page = (any_page(content, page_bytes, rng, first=1) for _ in range(2))
    content[first_page], content[second_page] = content[second_page], content[first_page]


def any_page(content: bytearray, page_bytes: int, rng: random.Random, first: int = 0) -> slice:
    start = rng.randrange(first, len(content) // page_bytes) * page_bytes
    return slice(start, start + page_bytes)


def truncate(content: bytearray, _page_bytes: int, rng: random.Random) -> None:
    del content[rng.randrange(1, len(content)) :]


DAMAGES: list[Callable[[bytearray, int, random.Random], None]] = [
    flip_bits,
    zero_sectors,
    scramble_page,
    swap_pages,
    truncate,
    scramble_block,
]


@pytest.mark.parametrize("seed", range(SEEDS))
def test_any_damage_is_repaired(peer: Peer, seed: int) -> None:
    rng = random.Random(seed)
    content = bytearray(peer.log.read_bytes())
    DAMAGES[seed % len(DAMAGES)](content, peer.page_bytes, rng)
    peer.log.write_bytes(content)
    peer.check(Depth.CHAIN)
    damages = peer.check().damages
    repaired = peer.repair()
    assert repaired.is_log_new == any(damage.place in {"log", "feed", "fork"} for damage in damages)
    assert peer.check().damages == []
    store = peer.open()
    written = {m.key: m.data for who in (peer.me, peer.ada, peer.bob) for m in who.messages}
    held = list(store.log.since(0, 1000))
    for stored in held:
        assert written.get(stored.key, stored.data) == stored.data
    if repaired.is_log_new and (repaired.unread or repaired.aside):
        own = store.log.received(peer.me.id)
        assert own == len(peer.me.messages) or store.local.guard().is_guarded
    for who in (peer.me, peer.ada, peer.bob):
        store.ingest(who.sent).result(30)
        assert store.log.received(who.id) == 60
    assert store.log.damage() == ""
    store.wait_folded().result(30)
    assert store.views.read("SELECT count(*) FROM messages") == [(store.log.last_no,)]


def test_a_last_own_message_without_an_author_guards_publishing(peer: Peer) -> None:
    with closing(apsw.Connection(str(peer.log))) as db:
        db.execute("UPDATE messages SET data = x'7b' WHERE data = ?", (peer.me.messages[-1].data,))
    repaired = peer.repair()
    assert [(cut.feed, cut.sequence) for cut in repaired.cuts] == [(peer.me.id, 60)]
    assert repaired.is_guarded


def change_value(peer: Peer, rng: random.Random) -> str:
    """Flip a bit in one value of one row, as a disk might; return what was changed."""
    name = rng.choice(["log.db", "local.db"])
    db = apsw.Connection(str(peer.directory / name))
    tables = [
        table
        for (table,) in db.execute("SELECT name FROM sqlite_schema WHERE type = 'table'")
        if table != "meta" and db.execute(f"SELECT count(*) FROM {table}").get
    ]  # the log's network keys are stored nowhere else
    table = rng.choice(tables)
    column = rng.choice([row[1] for row in db.execute(f"PRAGMA table_info({table})")])
    values = [value for (value,) in db.execute(f"SELECT {column} FROM {table}") if value]
    if not values:
        return "nothing"
    value: Any = rng.choice(values)
    if isinstance(value, int):
        changed: Any = value ^ 1 << rng.randrange(40)
    elif isinstance(value, float):
        changed = value * 2.0 ** rng.choice([-60, 60])
    else:
        changed = bytearray(value.encode() if isinstance(value, str) else value)
        changed[rng.randrange(len(changed))] ^= 1 << rng.randrange(8)
        changed = bytes(changed)
    cast = "CAST(? AS TEXT)" if isinstance(value, str) else "?"
    db.execute(
        f"UPDATE OR IGNORE {table} SET {column} = {cast} WHERE {column} = ?", (changed, value)
    )
    db.close()
    return f"{name}: {table}.{column}: {value!r} is {changed!r}"


@pytest.mark.parametrize("seed", range(SEEDS * 3))
def test_what_a_check_calls_whole_opens(peer: Peer, seed: int) -> None:
    change = change_value(peer, random.Random(seed))
    is_whole = not peer.check().damages
    try:
        store = peer.open()
        store.wait_audited().result(10)
        store.wait_folded().result(10)
        store.close()
    except StoreError:
        assert not is_whole, change
    peer.repair()
    assert peer.check().damages == [], change
    store = peer.open()
    store.wait_folded().result(10)
    for who in (peer.me, peer.ada, peer.bob):
        store.ingest(who.sent).result(30)
        assert store.log.received(who.id) == 60, change
