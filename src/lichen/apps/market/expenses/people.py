"""The circle and the people that a command about bills can name: ``market.expenses.people``.

A command calls this first, to find the circle if ``--circle`` is not given, and to turn typed names
into ids. A *book* is the bills and members that a private circle shares with the continuations that
its deputies have founded. Its ``home`` is the one of these circles that the *owner*, this peer's
user, writes to.
"""

import asyncio

from lichen.apps.market.expenses import api, books, signing
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.members import plain_names_in
from lichen.sdk import ApiError, Circle, FeedId, MsgId, Peer
from lichen.words import N_


async def only_circle(peer: Peer, *, prefer_bills: bool) -> MsgId:
    """Return the id of the owner's one private circle. Raises ApiError for none or several.

    Circles that share a book count as one. With ``prefer_bills``, the circles without bills count
    only if no circle has any.
    """

    def read_homes() -> list[Circle]:
        joined = peer.circles.joined()
        # ``reverted_to`` finds a continuation that was undone, so that the earlier circle holds.
        private = [
            circle for circle in joined if circle.group and not peer.circles.reverted_to(circle)
        ]
        all_books = [books.read_book(peer, circle) for circle in private]
        preferred = [book for book in all_books if prefer_bills and book.ledger.newest_first]
        return [*{book.home.id: book.home for book in preferred or all_books}.values()]

    await books.folded(peer)
    circles = await asyncio.to_thread(read_homes)
    if not circles:
        reason = N_("Only a private circle has expenses, and you are in none.")
        raise ApiError("not-found", reason, N_("For one that you have left, give --circle."))
    if len(circles) > 1:
        choices = ", ".join(f"{circle.name} ({circle.id[:9]})" for circle in circles)
        hint = N_("Choose one with --circle: {choices}", choices=choices)
        raise ApiError("usage", N_("You are in several private circles."), hint)
    return circles[0].id


async def people_of(peer: Peer, book: Book) -> api.CirclePeople:
    """Return the past and present members, with their names in the circle.

    Somebody whose key was replaced is listed once, under the newest key. The names have no mark
    that tells namesakes apart, since they are compared with typed ones.
    """
    keys_by_person: dict[FeedId, list[FeedId]] = {}
    for key, person in book.roster.person_by_key.items():
        keys_by_person.setdefault(person, []).append(key)
    names = await plain_names_in(peer, book.home.id, [*keys_by_person])
    people = [
        api.Person(
            id=person,
            name=names[person],
            has_left=person not in book.roster.present,
            earlier_keys=[key for key in keys if key != person],
            is_updated=person in book.roster.updated,
        )
        for person, keys in keys_by_person.items()
    ]
    refusal = await asyncio.to_thread(signing.refusal_to_write, peer, book)
    return api.CirclePeople(
        circle=book.home.id, owner=book.owner, people=people, may_write=refusal is None
    )
