"""Reading a circle's expenses from the view. Call the functions that are not async in a thread.

The *view* is the table of stored messages about bills. A *ledger* is what they add up to: bills,
balances and who pays whom. It is counted with a *roster*, which says whose messages count and which
keys are one person. A *book* is a ledger with the circles that share it: a private circle, and the
*continuations* (new circles that carry it on) which its deputies have founded in the same encrypted
group. Methods, pages and Activity all get their books here. The *owner* is this peer's user.

Counting thousands of bills for every page would be slow. So the newest ledger of each book stays in
memory, and only the messages that it lacks are read. It is counted anew if its roster changes, or
if a message stops counting, as when its author is removed for good and it is *silenced*.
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
"""How many messages with a typed id prefix are examined for a bill."""
_KEYS = """
SELECT key FROM market_expenses
WHERE group_id = ? AND circle IN (SELECT value FROM json_each(?)) AND is_silenced = ?
"""
_MESSAGES = """
SELECT key, author, sequence, claimed_ms, received_ms, received_no, content FROM market_expenses
WHERE key IN (SELECT value FROM json_each(?))
"""
_CIRCLE_AND_CONTENT = "SELECT group_id, circle, content FROM market_expenses WHERE key = ?"
_USED_CIRCLES = "SELECT group_id, circle FROM market_expense_circles WHERE group_id > ''"
"""The circles that any message names.

The condition is true for every row. It makes SQLite plan a search by the primary key instead of a
scan of the table, which ``tests/apps/test_plans.py`` forbids.
"""


class Book(Hidden, frozen=True):
    """The expenses that some circles share. The base class keeps them out of logs."""

    circles: tuple[Circle, ...]
    """The original circle first, and then its deputies' continuations."""
    home: Circle
    """The circle that the owner's messages and links name. Its ``readers`` is the group's id."""
    ledger: Ledger
    owner: FeedId
    """The owner's id, or their newer one if the circle has admitted a new key in its place."""

    @property
    def id(self) -> MsgId:
        """Return the id of the original circle."""
        return self.circles[0].id

    @property
    def roster(self) -> rosters.Roster:
        """Return whose messages count."""
        return self.ledger.roster


class _CachedBook(Hidden, frozen=True):
    """A book, with what is needed to tell whether it is out of date."""

    book: Book
    keys: frozenset[str]
    """The ids of the messages that the ledger has counted."""
    circles_version: object
    """A value that changes when any circle or group may have changed."""
    view_changes: int
    """A number that changes with the view of expenses."""


class _Memory:
    """The books of one peer, by the id of each of their circles."""

    def __init__(self, _peer: Peer) -> None:
        self.lock = threading.Lock()
        self.cached: dict[MsgId, _CachedBook] = {}


async def folded(peer: Peer) -> None:
    """Wait briefly until the views of expenses and circles have caught up with the log."""
    await peer.private.folded(ExpensesView.name, "groups")
    await peer.circles.folded()


async def open_book(peer: Peer, circle: str) -> Book:
    """Return the up-to-date book of a circle, given its id, id prefix or name.

    Raises ApiError if the circle is not found, or is public.
    """
    named_circle = await peer.circles.find(circle)
    if named_circle.group is None:
        raise ApiError("refused", N_("Only a private circle has expenses."))
    await folded(peer)
    return await asyncio.to_thread(read_book, peer, named_circle)


async def open_bill(peer: Peer, key: str) -> tuple[Book, Bill]:
    """Return a bill, given the id of any message about it, or that id's prefix. Raises ApiError."""
    await folded(peer)

    def read_matches() -> list[tuple[Book, Bill]]:
        # A shortened id may be pasted with the "…" that follows it.
        keys = peer.log.ids_with_prefix(key.strip().removesuffix("…"), _MATCHES_MAX)
        matches = filter(None, (read_bill(peer, match) for match in keys))
        # Several messages about the same bill are one match.
        return [*{(book.id, bill.name): (book, bill) for book, bill in matches}.values()]

    # Without any character of the hash, the prefix would fit every message.
    matches = await asyncio.to_thread(read_matches) if key.strip("%… ") else []
    if not matches:
        raise ApiError("not-found", N_("This bill is not here."))
    if len(matches) > 1:
        raise ApiError("usage", N_("Several bills begin with this id. Write more of it."))
    return matches[0]


def read_bill(peer: Peer, key: MsgId) -> tuple[Book, Bill] | None:
    """Return the bill that a message is about, with its book.

    Returns None if the message is not in the view, its circle is unknown, or no version of the bill
    counts.
    """
    for group, circle_id, content in peer.private.views.read(_CIRCLE_AND_CONTENT, (key,)):
        circle = peer.circles.get(str(circle_id))
        # A message can name any circle, but counts only if it is encrypted to that circle's group.
        if circle is not None and circle.group == group:
            book = read_book(peer, circle)
            fields = orjson.loads(str(content))
            bill = book.ledger.bills.get(BillName(fields["payer"], fields["id"]))
            return (book, bill) if bill else None
    return None


def own_books(peer: Peer) -> list[Book]:
    """Return the books that have any message, and in which the owner is or was a member."""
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
        cached = memory.cached.get(circle.id)
        if cached is None or cached.circles_version != circles_version:
            book, keys = _with_new_roster(peer, circle, cached)
        elif cached.view_changes != view_changes:
            book = cached.book
            keys = cached.keys
        else:
            return cached.book

        stored_keys = _stored_keys(peer, book, is_silenced=False)
        ledger = book.ledger
        # A counted message is gone: a removal for good has silenced it, or its feed was deleted. A
        # ledger can only add messages, so it starts again.
        if not keys <= stored_keys:
            ledger = Ledger(book.roster)
            keys = frozenset()
        ledger = ledger.with_messages(_read_messages(peer, stored_keys - keys))
        book = Book(book.circles, book.home, ledger, book.owner)
        cached = _CachedBook(book, stored_keys, circles_version, view_changes)
        memory.cached |= {sharing.id: cached for sharing in book.circles}
        return book


def silenced_messages(peer: Peer, book: Book) -> list[Message]:
    """Return the messages of a book that are silenced, and so do not count.

    Their author wrote them after being removed for good, which shuts a member out of the group. The
    view stores them without their notes. Activity needs them to say how the removal has changed the
    owner's balance.
    """
    return _read_messages(peer, _stored_keys(peer, book, is_silenced=True))


def _with_new_roster(
    peer: Peer, circle: Circle, cached: _CachedBook | None
) -> tuple[Book, frozenset[str]]:
    """Read a book's circles again. Return the book, and the ids of the messages in its ledger.

    The cached ledger is kept if the roster is the same. Otherwise the ledger is empty, and the
    caller fills it.
    """
    in_group = peer.circles.in_group(circle.readers)
    # The caller's copy of the circle may be out of date.
    fresh = next((other for other in in_group if other.id == circle.id), circle)
    circles = sharing_circles(fresh, in_group)
    # Removing a deputy for good undoes their continuation. Its bills still count, since the money
    # was spent, but the owner's new messages do not name it.
    undone = {other.id for other in circles if peer.circles.reverted_to(other)}
    roster = rosters.read_roster(circles, undone)
    home = _home(peer, [other for other in circles if other.id not in undone] or circles)
    owner = roster.person_by_key.get(peer.id, peer.id)
    if cached and cached.book.roster == roster:
        return Book(tuple(circles), home, cached.book.ledger, owner), cached.keys
    return Book(tuple(circles), home, Ledger(roster), owner), frozenset()


def _home(peer: Peer, circles: Sequence[Circle]) -> Circle:
    """Return the latest of the circles that the owner has joined, or else the first."""
    joined = [circle for circle in circles if circle.has_joined(peer.id)]
    return joined[-1] if joined else circles[0]


def _stored_keys(peer: Peer, book: Book, *, is_silenced: bool) -> frozenset[str]:
    """Return the ids of a book's messages in the view: the silenced ones, or else the others."""
    circle_ids = as_list([circle.id for circle in book.circles])
    rows = peer.private.views.read(_KEYS, (book.home.readers, circle_ids, is_silenced))
    return frozenset(str(key) for (key,) in rows)


def _read_messages(peer: Peer, keys: Iterable[str]) -> list[Message]:
    messages = []
    for row in peer.private.views.read(_MESSAGES, (as_list([*keys]),)):
        key, author, sequence, claimed_ms, received_ms, received_no, content = row
        assert isinstance(sequence, int)
        assert isinstance(claimed_ms, float)
        assert isinstance(received_ms, float)
        assert isinstance(received_no, int)
        envelope = Envelope(
            key=MsgId(str(key)),
            author=FeedId(str(author)),
            sequence=sequence,
            claimed_ms=claimed_ms,
            received_ms=received_ms,
            received_no=received_no,
        )
        if message := parse_message(orjson.loads(str(content)), envelope):
            messages.append(message)
    return messages
