"""What all pages of expenses have: the circle, its people's names, and a version to watch.

Each page ends by calling ``render``. A *book* is a circle's bills and members, its ``home`` the
circle that links name, and its ``owner`` this peer's user. A *face* is a person's name and picture.

A page can carry the digest ``version_of``. While it is open, the live query ``watch_version``
computes that again when messages arrive, and the page's script fetches the page anew if it differs.
"""

import asyncio
import datetime as dt
from collections.abc import Iterable, Mapping
from decimal import Decimal

from lichen.apps.market import amounts
from lichen.apps.market.expenses import actions, books, signing, wording
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.paths import expenses_path, parse_key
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
    """Return a page of a book, with the variables that all its templates use.

    ``people`` must include everybody whom the template names, since only their faces are loaded.
    With an error, the status is 400. Scripts can read ``data`` in the page's JSON form, but nothing
    of ``template_only``.
    """
    peer = visit.peer
    translator = visit.words
    today = moment_at(visit.now).date()

    def day(date: str) -> str:
        days_ago = (today - dt.date.fromisoformat(date)).days
        if days_ago in (0, 1):
            return translator.gettext("Yesterday") if days_ago else translator.gettext("Today")
        return translator.date(dt.date.fromisoformat(date), today)

    def money(value: Decimal, unit: str) -> str:
        return amounts.format_money(amounts.Amount(value, unit), translator)

    def coins(value: Decimal, unit: str) -> str:
        return amounts.format_coins(amounts.Amount(value, unit), translator)

    def typed_coins(value: Decimal, unit: str) -> str:
        return amounts.typed_coins(amounts.Amount(value, unit), translator.language)

    def read() -> dict[str, object]:
        return {
            # Why the owner cannot change anything, or None. The templates then omit their buttons.
            "refusal": signing.refusal_to_write(peer, book),
            # The notes that these people wrote are not shown. Their amounts are.
            "blocked": network_of(peer, peer.id).blocks,
            "version": version_of(peer, book),
            # Where there is one currency, the headline names it and the rows need not.
            "short": coins if len(book.ledger.units) == 1 else money,
        }

    faces = await peer.faces(people, circle=book.home, is_private=True)

    def needs_leaver_note(feed: FeedId) -> bool:
        """Return whether to add "has left" to somebody's name.

        A leaver who has a namesake (``told_by``) may be shown with the day of leaving already.
        """
        face = faces.get(feed)
        return feed not in book.roster.present and not (face and face.told_by and face.left_ms)

    template_only = await asyncio.to_thread(read) | {
        "owner": book.owner,
        "present": book.roster.present,
        "needs_leaver_note": needs_leaver_note,
        "circle_name": book.home.name,
        "expenses_path": expenses_path(book.home.id),
        "telling": wording,
        "decimal_mark": amounts.decimal_mark(translator.language),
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
    # Sorting needs no pictures.
    faces = await visit.peer.faces(feeds, unpictured=feeds, circle=book.home, is_private=True)
    return sorted(
        feeds, key=lambda feed: (feed != book.owner, (faces[feed].name or "").casefold(), feed)
    )


def number_in(fields: Mapping[str, str], name: str) -> int | None:
    """Return the whole number in a field of a form or a query.

    Returns None if the field is missing, has anything but digits, or has 20 or more of them.
    """
    text = fields.get(name, "")
    return int(text) if text.isdecimal() and len(text) < 20 else None


def may_delete(peer: Peer, book: Book, bill: Bill, now_ms: float) -> bool:
    """Return whether the owner's deletion of a bill would be accepted. Blocking.

    Pages ask this so as to offer no button that would be refused. One reason for a refusal is that
    the deletion would raise the debt of somebody who has left.
    """
    if (
        bill.is_deleted
        or not actions.may_edit(peer, book, bill)
        or signing.refusal_to_write(peer, book)
    ):
        return False
    try:
        deletion = actions.draft_deletion(peer, book, bill, now_ms)
    except ApiError:  # the bill has used up its version numbers
        return False
    return not signing.leavers_harmed_by(book, [deletion])


def version_of(peer: Peer, book: Book) -> str:
    """Return a digest that changes with what a book's pages show, except names and blocks.

    It covers the messages, the members, and whether the owner has the group and its newest key.
    """
    # Edits and deletions are further messages, so the count covers them.
    message_count = sum(map(len, book.ledger.messages.values()))
    roster = book.roster
    people = sorted(roster.present), sorted(roster.updated), sorted(roster.person_by_key.items())
    lacks_key = peer.groups.keys.status(book.home.readers).lacks_key
    is_open = peer.circles.is_open(book.home)
    return digest_of((message_count, people, book.home.id, lacks_key, is_open))


async def watch_version(visit: Visit) -> JsonValue:
    """Return the version of the pages of the query's ``circle``; empty if it has no book here."""
    try:
        book = await books.open_book(visit.peer, parse_key(visit.query.get("circle", "")) or "")
    except ApiError:
        return {"version": ""}
    return {"version": await asyncio.to_thread(version_of, visit.peer, book)}
