"""The circle and the people that a command can name."""

import asyncio

from lichen.apps.market.expenses import api, books
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.members import plain_names_in
from lichen.sdk import ApiError, Circle, FeedId, MsgId, Peer
from lichen.words import N_


async def only_circle(peer: Peer, *, prefer_bills: bool) -> MsgId:
    """Return the owner's private circle. Raises ApiError if there is none, or several.

    With ``prefer_bills``, the circles without bills count only if no circle has any.
    """

    def read_homes() -> list[Circle]:
        joined = peer.circles.joined()
        private = [c for c in joined if c.group and not peer.circles.reverted_to(c)]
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
    """Return the past and present members, with their names in the circle."""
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
    return api.CirclePeople(circle=book.home.id, owner=book.owner, people=people)
