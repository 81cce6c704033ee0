"""Reading a circle's expenses from the view. Call the functions that are not async in a thread.

A *book* is a ledger with the circles that share it. The newest ledger of each book stays in memory,
and only messages that it lacks are read. It is counted anew when its roster changes.
"""

import asyncio
import threading
from collections.abc import Iterable, Sequence

import orjson

from lichen.apps.market.expenses import roster as rosters
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.content import BillName, Envelope, Message, parse_message
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.view import ExpensesView
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.shared_expenses import sharing_circles
from lichen.sdk import ApiError, Circle, FeedId, MsgId, Peer, as_list
from lichen.words import N_

_MATCHES_MAX = 20
_KEYS = """
SELECT key FROM market_expenses
WHERE group_id = ? AND circle IN (SELECT value FROM json_each(?)) AND is_silenced = ?
"""
_MESSAGES = """
SELECT key, author, sequence, claimed_ms, received_ms, content FROM market_expenses
WHERE key IN (SELECT value FROM json_each(?))
"""
_PLACE = "SELECT group_id, circle, content FROM market_expenses WHERE key = ?"
_USED_CIRCLES = "SELECT group_id, circle FROM market_expense_circles WHERE group_id > ''"


class Book(Hidden, frozen=True):
    """The expenses that some circles share."""

    circles: tuple[Circle, ...]
    """The original circle first, and then its deputies' continuations."""
    home: Circle
    """The circle that the owner's messages and links name."""
    ledger: Ledger
    owner: FeedId
    """The person who has the owner's place in the ledger. A replaced key reads as its successor."""

    @property
    def id(self) -> MsgId:
        """Return the id of the original circle."""
        return self.circles[0].id

    @property
    def roster(self) -> rosters.Roster:
        """Return whose messages count."""
        return self.ledger.roster


class _Known(Hidden, frozen=True):
    """A book, with what it was read from."""

    book: Book
    keys: frozenset[str]
    circles_version: object
    view_changes: int


class _Memory:
    """The books of one peer, by the id of each of their circles."""

    def __init__(self, _peer: Peer) -> None:
        self.lock = threading.Lock()
        self.known: dict[MsgId, _Known] = {}


async def folded(peer: Peer) -> None:
    """Wait briefly until the views of expenses and circles have caught up with the log."""
    await peer.private.folded(ExpensesView.name, "groups")
    await peer.circles.folded()


async def open_book(peer: Peer, circle: str) -> Book:
    """Return the book of a private circle, given its id, id prefix or name. Raises ApiError."""
    named = await peer.circles.find(circle)
    if named.group is None:
        raise ApiError("refused", N_("Only a private circle has expenses."))
    await folded(peer)
    return await asyncio.to_thread(read_book, peer, named)


async def open_bill(peer: Peer, key: str) -> tuple[Book, Bill]:
    """Return a bill, given the id of any message about it, or that id's prefix. Raises ApiError."""
    await folded(peer)

    def read_matches() -> list[tuple[Book, Bill]]:
        keys = peer.log.ids_with_prefix(key.strip().removesuffix("…"), _MATCHES_MAX)
        matches = filter(None, (read_bill(peer, match) for match in keys))
        return [*{(book.id, bill.name): (book, bill) for book, bill in matches}.values()]

    matches = await asyncio.to_thread(read_matches) if key.strip("%… ") else []
    if not matches:
        raise ApiError("not-found", N_("This bill is not here."))
    if len(matches) > 1:
        raise ApiError("usage", N_("Several bills begin with this id. Write more of it."))
    return matches[0]


def read_bill(peer: Peer, key: MsgId) -> tuple[Book, Bill] | None:
    """Return the bill that a message is about, with its book; None if nothing of it counts."""
    for group, circle_id, content in peer.private.views.read(_PLACE, (key,)):
        circle = peer.circles.get(str(circle_id))
        if circle is not None and circle.group == group:
            book = read_book(peer, circle)
            fields = orjson.loads(str(content))
            bill = book.ledger.bills.get(BillName(fields["payer"], fields["id"]))
            return (book, bill) if bill else None
    return None


def own_books(peer: Peer) -> list[Book]:
    """Return the books with any message in which the owner is or was a member."""
    books = {}
    for group, circle_id in peer.private.views.read(_USED_CIRCLES, ()):
        circle = peer.circles.get(str(circle_id))
        if circle is not None and circle.group == group:
            book = read_book(peer, circle)
            if peer.id in book.roster.person_by_key:
                books[book.id] = book
    return [*books.values()]


def read_book(peer: Peer, circle: Circle) -> Book:
    """Return the book of a private circle. It is the same object while nothing has changed."""
    memory = peer.shared(_Memory)
    with memory.lock:
        # Both are taken before reading, so that a change in between is noticed the next time.
        circles_version = peer.circles.version(), peer.private.views.changes("groups")
        view_changes = peer.private.views.changes(ExpensesView.name)
        known = memory.known.get(circle.id)
        if known is None or known.circles_version != circles_version:
            book, keys = _with_new_roster(peer, circle, known)
        elif known.view_changes != view_changes:
            book = known.book
            keys = known.keys
        else:
            return known.book

        stored_keys = _stored_keys(peer, book, is_silenced=False)
        ledger = book.ledger
        # A removal for good has silenced messages, or their feed was deleted.
        if not keys <= stored_keys:
            ledger = Ledger(book.roster)
            keys = frozenset()
        ledger = ledger.with_messages(_read_messages(peer, stored_keys - keys))
        book = Book(book.circles, book.home, ledger, book.owner)
        known = _Known(book, stored_keys, circles_version, view_changes)
        memory.known |= {sharing.id: known for sharing in book.circles}
        return book


def silenced_messages(peer: Peer, book: Book) -> list[Message]:
    """Return the messages that a removal for good has taken out of a book, without their notes."""
    return _read_messages(peer, _stored_keys(peer, book, is_silenced=True))


def _with_new_roster(
    peer: Peer, circle: Circle, known: _Known | None
) -> tuple[Book, frozenset[str]]:
    """Read a book's circles again. Return it with the keys of the messages that it has counted."""
    in_group = peer.circles.in_group(circle.readers)
    fresh = next((other for other in in_group if other.id == circle.id), circle)
    circles = sharing_circles(fresh, in_group)
    undone = {other.id for other in circles if peer.circles.reverted_to(other)}
    roster = rosters.read_roster(circles, undone)
    home = _home(peer, [other for other in circles if other.id not in undone] or circles)
    owner = roster.person_by_key.get(peer.id, peer.id)
    if known and known.book.roster == roster:
        return Book(tuple(circles), home, known.book.ledger, owner), known.keys
    return Book(tuple(circles), home, Ledger(roster), owner), frozenset()


def _home(peer: Peer, circles: Sequence[Circle]) -> Circle:
    """Return the latest of the circles that the owner has joined, or else the first."""
    joined = [circle for circle in circles if circle.has_joined(peer.id)]
    return joined[-1] if joined else circles[0]


def _stored_keys(peer: Peer, book: Book, *, is_silenced: bool) -> frozenset[str]:
    circle_ids = as_list([circle.id for circle in book.circles])
    rows = peer.private.views.read(_KEYS, (book.home.readers, circle_ids, is_silenced))
    return frozenset(str(key) for (key,) in rows)


def _read_messages(peer: Peer, keys: Iterable[str]) -> list[Message]:
    messages = []
    for row in peer.private.views.read(_MESSAGES, (as_list([*keys]),)):
        key, author, sequence, claimed_ms, received_ms, content = row
        assert isinstance(sequence, int)
        assert isinstance(claimed_ms, float)
        assert isinstance(received_ms, float)
        envelope = Envelope(
            key=MsgId(str(key)),
            author=FeedId(str(author)),
            sequence=sequence,
            claimed_ms=claimed_ms,
            received_ms=received_ms,
        )
        if message := parse_message(orjson.loads(str(content)), envelope):
            messages.append(message)
    return messages
