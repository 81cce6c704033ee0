"""The market: folding 100,000 events, their statement, and an offer's way to a neighbour.

An event is an entry with its confirmation, so two messages. All are in one account, 48 a day.
"""

import argparse
import json
import os
import sys
import tempfile
import time
from contextlib import ExitStack, closing
from decimal import Decimal
from pathlib import Path
from random import Random

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

import apsw
from figures import Row, Usage, machine, percentile, print_table
from lichen_peer import LichenPeer
from scale import sized
from visitor import Visitor

from lichen.apps import all_apps
from lichen.apps.market.accounts import content
from lichen.apps.market.accounts.view import AccountsView
from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.interface.app import private_views_of
from lichen.node.interface.paths import segment_of
from lichen.store.views import FoldRow
from lichen.store.views.engine import CACHE_KIB, COMMIT_ROWS
from lichen.store.views.order import SLICE_ROWS

SERVING = ("--host", "127.0.0.1", "--no-lan", "--web-port", "0")
BEGAN_MS = 1.6e12
APART_MS = 1_800_000
PAGES = sized(300, 2)
OFFERS = sized(20, 2)
WAIT_S_MAX = 600


def entry(account: MsgId, people: list[FeedId], number: int) -> content.Content:
    """Return an entry; the two pay in turns."""
    payer = people[number % 2]
    payee = people[1 - number % 2]
    hours = Decimal(1 + number // 2 % 32) / 4
    payload = content.encode_entry(account, "h", payer, payee, hours, note=f"Work {number}")
    return {**payload, "recps": [*people]}


def confirmation(account: MsgId, people: list[FeedId], key: MsgId) -> content.Content:
    """Return the confirmation of an entry."""
    return {**content.encode_answer(account, "h", key, confirms=True), "recps": [*people]}


def fold_alone(file: Path, events: int) -> Row:
    """Fold messages that are opened already into a file, newest first as the engine does."""
    rng = Random(1)
    view = AccountsView()
    people = [feed_id_from_bytes(rng.randbytes(32)) for _ in range(2)]
    account, *keys = (msg_id_from_bytes(rng.randbytes(32)) for _ in range(2 * events + 1))
    rows = []
    for index, key in enumerate(keys):
        number, side = divmod(index, 2)
        payload = (
            confirmation(account, people, keys[index - 1])
            if side
            else entry(account, people, number)
        )
        at_ms = BEGAN_MS + number * APART_MS
        rows.append(
            FoldRow(index, key, people[side], number, at_ms, 0, payload, str(payload["type"]))
        )
    with closing(apsw.Connection(str(file))) as db:
        db.pragma("journal_mode", "wal")
        db.pragma("synchronous", "normal")
        db.pragma("temp_store", "memory")
        db.pragma("cache_size", -CACHE_KIB)
        db.execute(view.schema)
        began = time.monotonic()
        began_cpu = time.process_time()
        for first in reversed(range(0, len(rows), COMMIT_ROWS)):
            with db:
                for start in reversed(range(first, first + COMMIT_ROWS, SLICE_ROWS)):
                    view.fold(db, rows[start : start + SLICE_ROWS])
        seconds = time.monotonic() - began
        cpu_s = time.process_time() - began_cpu
        assert db.execute("SELECT count(*) FROM market_entries WHERE state = 3").get == events
    figures = {"events_per_s": events / seconds, "events_per_cpu_s": events / cpu_s}
    return Row("folding", "the view alone", figures, "goal: 20,000")


def fill(peer: LichenPeer, file: Path, events: int) -> tuple[MsgId, list[MsgId]]:
    """Give a peer the entries of a neighbour, and confirm them; return account and entries."""
    neighbour = SignedFeed(generate_identity(bytes(32)))
    people = [FeedId(peer.feed), neighbour.id]

    def write(payload: content.Content) -> MsgId:
        keys = {"one_time_secret": os.urandom(32), "body_key": os.urandom(32)}
        box = box1(json.dumps(payload).encode(), people, nonce=os.urandom(24), **keys)
        text = json.loads(encode_boxed(Boxed(BoxKind.BOX1, box)))
        return neighbour.add(text, BEGAN_MS + len(neighbour.messages) * APART_MS).key

    account = write({**content.encode_account("h", Decimal(10)), "recps": [*people]})
    entries = [write(entry(account, people, number)) for number in range(events)]
    file.write_bytes(b"".join(message.data + b"\n" for message in neighbour.messages))
    peer.load(file)
    peer.publish({**content.encode_limit(account, "h", Decimal(10)), "recps": people})
    peer.publish_many([confirmation(account, people, key) for key in entries])
    peer.wait_until_ready(WAIT_S_MAX)
    return account, entries


def fold_in_peer(peer: LichenPeer, events: int) -> Row:
    """Start without private.db: every message is decrypted, for all private views."""
    peer.stop()
    for file in peer.home.glob("private.db*"):
        file.unlink()
    began = time.monotonic()
    with Usage(peer.start().pid) as usage, Visitor(peer.open_web()) as visitor:
        while b"still being indexed" in visitor.get("/market/accounts").body:
            assert time.monotonic() - began < WAIT_S_MAX, "the books are not folded"
            time.sleep(0.25)
    seconds = time.monotonic() - began
    figures = {"events_per_s": events / seconds, "events_per_cpu_s": events / usage.cpu_s}
    return Row("folding", "a starting peer, with decryption", figures)


def fold_while_running(peer: LichenPeer, events: int) -> Row:
    """Rebuild all private views. Unlike a start without them, this reads the own feed once."""
    names = [view.name for view in private_views_of(all_apps())]
    began = time.monotonic()
    with Usage(peer.pid) as usage:
        list(peer.source("lichen.rebuild", {"views": names}))
    seconds = time.monotonic() - began
    figures = {"events_per_s": events / seconds, "events_per_cpu_s": events / usage.cpu_s}
    return Row("folding", "a running peer, with decryption", figures)


def statement(peer: LichenPeer, account: MsgId, entries: list[MsgId]) -> Row:
    """Ask for the first page and for pages at random depths, over HTTP."""
    path = f"/market/accounts/{segment_of(account)}/statement"
    older = [f"{path}?after={segment_of(key)}" for key in Random(1).choices(entries[30:], k=PAGES)]
    with Visitor(peer.open_web()) as visitor:
        pages = [visitor.get(page_path) for page_path in [path] * 20 + older]
    assert all(page.body.count(b">confirmed<") == 30 for page in pages)
    return _times("a statement page", [page.ms for page in pages], "goal: p99 50")


def offers(giver: LichenPeer, taker: LichenPeer) -> Row:
    """Time an offer from the call that adds it to the page of a connected neighbour."""
    giver.follow(taker.feed)
    taker.follow(giver.feed)
    taker.connect(giver.address)
    taker.wait_for({giver.feed: 1})
    times_ms = []
    with Visitor(taker.open_web()) as visitor:
        for number in range(OFFERS):
            title = f"Ladder with {number} rungs"
            began = time.monotonic()
            giver.call("market.add", {"side": "have", "title": title})
            while title.encode() not in visitor.get("/market").body:
                assert time.monotonic() - began < WAIT_S_MAX, "the offer does not arrive"
            times_ms.append(1000 * (time.monotonic() - began))
    return _times("an offer at a neighbour", times_ms, "goal: 2,000")


def _times(subject: str, times_ms: list[float], goal: str) -> Row:
    figures = {"p50_ms": percentile(times_ms, 0.5), "p99_ms": percentile(times_ms, 0.99)}
    return Row("pages", subject, figures, goal)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--events", type=int, default=sized(100_000, 100))
    events = parser.parse_args().events
    print_table([machine()])
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        giver, taker, holder = peers = [
            LichenPeer(folder / name, serving=SERVING) for name in "abc"
        ]
        for peer in peers:
            stack.callback(peer.start().kill)
        print_table([offers(giver, taker)])
        account, entries = fill(holder, folder / "entries.jsonl", events)
        alone = fold_alone(folder / "alone.db", events)
        print_table([alone, fold_while_running(holder, events), fold_in_peer(holder, events)])
        print_table([statement(holder, account, entries)])


if __name__ == "__main__":
    main()
