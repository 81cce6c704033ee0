"""What all pages of expenses have: the circle, its people's names, and a version to watch."""

import asyncio
import datetime as dt
from collections.abc import Iterable, Mapping
from decimal import Decimal

from lichen.apps.market import amounts
from lichen.apps.market.app import expenses_path, parse_key
from lichen.apps.market.expenses import actions, books, signing, wording
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.sdk import ApiError, FeedId, JsonValue, Peer, network_of
from lichen.sdk.web import Shown, Visit, digest_of
from lichen.words.dates import moment_at


async def render(
    visit: Visit,
    book: Book,
    template: str,
    data: Mapping[str, object],
    *,
    people: Iterable[FeedId],
    error: ApiError | None = None,
) -> Shown:
    """Return a page of a book that can name ``people``. With an error, its status is 400."""
    peer = visit.peer
    words = visit.words
    today = moment_at(visit.now).date()

    def day(date: str) -> str:
        days_ago = (today - dt.date.fromisoformat(date)).days
        if days_ago in (0, 1):
            return words.gettext("Yesterday") if days_ago else words.gettext("Today")
        return words.date(dt.date.fromisoformat(date), today)

    def money(value: Decimal, unit: str) -> str:
        return amounts.format_money(amounts.Amount(value, unit), words)

    def coins(value: Decimal, unit: str) -> str:
        return amounts.format_coins(amounts.Amount(value, unit), words)

    def typed_coins(value: Decimal, unit: str) -> str:
        return amounts.typed_coins(amounts.Amount(value, unit), words.language)

    def read() -> dict[str, object]:
        return {
            "refusal": signing.refusal_to_write(peer, book),
            "blocked": network_of(peer, peer.id).blocks,
            "version": version_of(peer, book),
            # Where there is one currency, the headline names it and the rows need not.
            "short": coins if len(book.ledger.units) == 1 else money,
        }

    faces = await peer.faces(people, circle=book.home, is_private=True)

    def needs_leaver_note(feed: FeedId) -> bool:
        """Return whether somebody has left, unless their name says so to tell it from another."""
        face = faces.get(feed)
        return feed not in book.roster.present and not (face and face.told_by and face.left_ms)

    template_only = await asyncio.to_thread(read) | {
        "owner": book.owner,
        "present": book.roster.present,
        "needs_leaver_note": needs_leaver_note,
        "circle_name": book.home.name,
        "expenses_path": expenses_path(book.home.id),
        "telling": wording,
        "decimal_mark": amounts.decimal_mark(words.language),
        "day": day,
        "money": money,
        "coins": coins,
        "typed_coins": typed_coins,
    }
    return Shown(
        f"market/expenses/{template}.html",
        {"circle_id": book.home.id, **data, "faces": faces, "fault": error},
        400 if error else 200,
        template_only=template_only,
    )


async def names_sorted(visit: Visit, book: Book, people: Iterable[FeedId]) -> list[FeedId]:
    """Return people in the order of their names, the owner first."""
    feeds = set(people)
    faces = await visit.peer.faces(feeds, unpictured=feeds, circle=book.home, is_private=True)
    return sorted(
        feeds, key=lambda feed: (feed != book.owner, (faces[feed].name or "").casefold(), feed)
    )


def number_in(fields: Mapping[str, str], name: str) -> int | None:
    """Return the whole number in a field of a form or a query; None if there is none."""
    text = fields.get(name, "")
    return int(text) if text.isdecimal() and len(text) < 20 else None


def may_delete(peer: Peer, book: Book, bill: Bill, now_ms: float) -> bool:
    """Return whether the owner's deletion of a bill would be accepted. Blocking."""
    if (
        bill.is_deleted
        or not actions.may_edit(peer, book, bill)
        or signing.refusal_to_write(peer, book)
    ):
        return False
    try:
        deletion = actions.draft_deletion(peer, book, bill, now_ms)
    except ApiError:
        return False
    return not signing.leavers_harmed_by(book, [deletion])


def version_of(peer: Peer, book: Book) -> str:
    """Return a digest that changes with anything that a book's pages show, except names."""
    message_count = sum(map(len, book.ledger.messages.values()))
    roster = book.roster
    people = sorted(roster.present), sorted(roster.updated), sorted(roster.person_by_key.items())
    lacks_key = peer.groups.keys.status(book.home.readers).lacks_key
    return digest_of((message_count, people, book.home.id, lacks_key))


async def watch_version(visit: Visit) -> JsonValue:
    """Return the version of the pages of the book of ``circle``."""
    try:
        book = await books.open_book(visit.peer, parse_key(visit.query.get("circle", "")) or "")
    except ApiError:
        return {"version": ""}
    return {"version": await asyncio.to_thread(version_of, visit.peer, book)}
