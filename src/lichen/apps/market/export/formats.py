"""The data of an export, and its encoding as CSV (RFC 4180) and iCalendar.

``service.py`` calls ``read_records`` once, and passes the ``Records`` to one encoder, which yields
the file line by line. The encoders of ``entries.csv``, ``deals.csv`` and ``due.ics`` are here;
``expenses.py`` and ``jsonld.py`` have the others. docs/explanation/market.md describes the files.

The *owner* is the person whose key this peer holds. A *deal* is an agreement about an offer,
between a *giver* and a *taker*. An *entry* is a payment in a mutual credit *account*, and a *book*
has the shared expenses of a private circle.

Column names and states are English, but numbers use the reader's decimal separator.
"""

import asyncio
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import date
from decimal import Decimal

from msgspec import Struct

from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.queries import all_entries
from lichen.apps.market.accounts.rules import Account
from lichen.apps.market.accounts.view import TIME_MS_MAX
from lichen.apps.market.amounts import Amount, decimal_mark, encode_value
from lichen.apps.market.deals import queries as deals
from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.offers.queries import own_offers, read_offers
from lichen.feed.message import FeedId, MsgId
from lichen.feed.uris import to_uri
from lichen.sdk import Face, Peer
from lichen.sdk.web import segment_of
from lichen.text.calendars import encode_line, encode_text, encode_time
from lichen.text.spreadsheets import encode_cell
from lichen.words import Words, moment_at

Cell = str | Decimal | date | None
_ENTRY_COLUMNS = "date account payer payee amount unit state my_change note reason"
_DEAL_COLUMNS = "date title mode giver taker quantity unit price price_unit due state"
ALARM = "-PT15H"
"""How long before a due day begins its alarm goes off: at nine in the morning of the day before."""


class Records(Struct, frozen=True):
    """The owner's offers, deals, accounts and expenses, and the offers that these deals name.

    Entries can be numerous, so the formats read them as they write.
    """

    peer: Peer
    words: Words
    """The translator, whose language also decides the decimal separator."""
    offers: Mapping[MsgId, Offer]
    deals: list[Deal]
    accounts: list[Account]
    names: Mapping[FeedId, str]
    """People's public names, or empty strings. No private name: an export may be passed on."""
    circles: Mapping[MsgId, str]
    """The names of the private circles that have one of the accounts or books."""
    books: Sequence[Book]
    """The expenses of private circles."""
    member_names: Mapping[FeedId, str]
    """What the people in ``books`` are called in their circles, or empty strings."""

    def name(self, feed: FeedId) -> str:
        """Return a person's public name, or their id."""
        return self.names.get(feed) or feed


async def read_records(
    peer: Peer, words: Words, account: object = None, books: Sequence[Book] = ()
) -> Records:
    """Return the data to export. Raises ApiError.

    ``account`` is the id of the only account to export; without it, all of the owner's are. The
    caller reads the ``books``, since only some formats need them.
    """
    await deals.folded(peer)
    await accounts.folded(peer)
    if account:
        exported_accounts = [await accounts.open_account(peer, account)]
    else:
        exported_accounts = await asyncio.to_thread(accounts.accounts_of, peer)
    offers, own_deals = await asyncio.to_thread(_offers_and_deals, peer)
    people = {peer.id, *(offer.author for offer in offers.values())}
    people.update(
        (deal.other(peer.id) for deal in own_deals),
        *(exported.balances for exported in exported_accounts),
    )
    members = {person for book in books for person in book.roster.person_by_key.values()}
    people |= members
    # ``unpictured`` keeps the peer from fetching anybody's picture for an export.
    faces = await peer.faces(people, unpictured=people)
    names = {feed: face.public_name or "" for feed, face in faces.items()}
    member_names = {feed: _name_in_circles(faces[feed]) or "" for feed in members}
    circles = {book.id: book.home.name for book in books}
    circles |= await asyncio.to_thread(_circle_names, peer, exported_accounts)
    return Records(
        peer=peer,
        words=words,
        offers=offers,
        deals=own_deals,
        accounts=exported_accounts,
        names=names,
        circles=circles,
        books=books,
        member_names=member_names,
    )


def _name_in_circles(face: Face) -> str | None:
    """Return a name that a person's circles know, and not the owner's private name for them.

    Many members have no public name, and a table of their ids would help nobody.
    """
    return (face.own_name if face.is_petname else face.name) or face.public_name


def _circle_names(peer: Peer, exported_accounts: Iterable[Account]) -> dict[MsgId, str]:
    """Return the names of the accounts' circles.

    An account merely names its circle until the circle's minutes show that a member opened it.
    """
    circle_ids = {
        account.circle
        for account in exported_accounts
        if account.circle and not account.lacks_minutes
    }
    return {circle.id: circle.name for circle in map(peer.circles.get, circle_ids) if circle}


def _offers_and_deals(peer: Peer) -> tuple[dict[MsgId, Offer], list[Deal]]:
    # ``my_deals`` also has those that the owner only witnesses.
    own_deals = [deal for deal in deals.my_deals(peer) if deal.is_party(peer.id)]
    offers_of_deals = read_offers(peer, sorted({deal.terms.offer for deal in own_deals}))
    return {offer.id: offer for offer in own_offers(peer)} | offers_of_deals, own_deals


def encode_entries(records: Records) -> Iterator[str]:
    """Yield the entries of each account, newest first."""
    peer = records.peer
    words = records.words
    # A file without bills stays exactly as scripts know it from earlier versions.
    has_bills = any(accounts.has_bills(peer, account) for account in records.accounts)
    columns = f"{_ENTRY_COLUMNS} id account_id payer_id payee_id corrects deal"
    yield encode_head(f"{columns} bill" if has_bills else columns, words)
    for account in records.accounts:
        for entry in all_entries(peer, account):
            people = (entry.payer, entry.payee)
            # With the entries of the owner's earlier keys, the column adds up to the balance.
            change = account.change_by(entry, peer.id) if entry.state == "confirmed" else None
            cells: list[Cell] = [_day(entry.at_ms), account.name, *map(records.name, people)]
            cells += [entry.amount, entry.unit, entry.state, change, entry.note, entry.reason]
            cells += _uris(entry.id, account.id, *people, entry.corrects, entry.deal)
            if has_bills:
                cells.append(entry.bill.id if entry.bill else None)
            yield encode_row(cells, words)


def encode_deals(records: Records) -> Iterator[str]:
    """Yield the deals, newest first."""
    yield encode_head(f"{_DEAL_COLUMNS} id offer giver_id taker_id", records.words)
    for deal in records.deals:
        terms = deal.terms
        cells: list[Cell] = [_day(deal.steps[0].at_ms), terms.title, terms.mode]
        cells += [records.name(terms.giver), records.name(terms.taker)]
        cells += [*_amount_cells(terms.quantity), *_amount_cells(terms.price), deal.due, deal.state]
        cells += _uris(deal.id, terms.offer, terms.giver, terms.taker)
        yield encode_row(cells, records.words)


def encode_row(cells: Iterable[Cell], words: Words) -> str:
    """Return one line. Where the comma is the decimal separator, cells are split by semicolons."""
    decimal_separator = decimal_mark(words.language)
    return (";" if decimal_separator == "," else ",").join(
        _encode_cell(cell, decimal_separator) for cell in cells
    ) + "\r\n"


def encode_head(names: str, words: Words) -> str:
    """Return the first line of a table, given its column names with spaces between them."""
    return "\ufeff" + encode_row(names.split(), words)  # Excel needs the BOM to read UTF-8


def _encode_cell(cell: Cell, decimal_separator: str) -> str:
    """Return a cell's text. Numbers and dates are bare, so that a spreadsheet reads them as such.

    Text is quoted and escaped, since others wrote it, and it could look like a formula.
    """
    if isinstance(cell, Decimal):
        return encode_value(cell).replace(".", decimal_separator)
    if not cell or isinstance(cell, date):
        return str(cell or "")
    return encode_cell(cell)


def _amount_cells(amount: Amount | None) -> tuple[Cell, Cell]:
    return (amount.value, amount.unit) if amount else (None, None)


def _uris(*ids: str | None) -> list[Cell]:
    return [id_ and to_uri(id_) for id_ in ids]


def _day(claimed_ms: float) -> date | None:
    """Return the local day of a time that an author claims; None if no date can hold it."""
    try:
        return moment_at(claimed_ms / 1000).date()
    except ValueError, OverflowError, OSError:
        return None


def encode_due_dates(records: Records) -> Iterator[str]:
    """Yield a calendar with an all-day event for each deal that is agreed and not over."""
    return map(encode_line, _calendar_lines(records))


def _calendar_lines(records: Records) -> Iterator[str]:
    yield from ("BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//Lichen//Market//EN")
    dated = [deal for deal in records.deals if deal.due]
    for case in deals.cases_of(records.peer, dated, time.time()):
        deal = case.deal
        terms = deal.terms
        agree = deal.step("agree")
        if terms.due is None or deal.due is None or agree is None or case.is_over:
            continue
        # What is due in a loan is its return, from the taker to the giver.
        people = (terms.taker, terms.giver) if terms.mode == "lend" else (terms.giver, terms.taker)
        giver, taker = map(records.name, people)
        template = records.words.gettext("Due: {title}, from {giver} to {taker}")
        summary = encode_text(template.format(title=terms.title, giver=giver, taker=taker))
        # The UID stays the same, so that importing the file again updates the event.
        yield from ("BEGIN:VEVENT", f"UID:{segment_of(deal.id)}@ssb")
        # Some calendars cannot hold a time after the year 2109.
        yield f"DTSTAMP:{encode_time(min(max(agree.at_ms, 0), TIME_MS_MAX))}"
        yield f"DTSTART;VALUE=DATE:{deal.due:%Y%m%d}"
        # A lender can extend a loan, and calendars move an event only if its SEQUENCE grows.
        if days_extended := (deal.due - terms.due).days:
            yield f"SEQUENCE:{days_extended}"
        yield from (f"SUMMARY:{summary}", "CLASS:PRIVATE", "TRANSP:TRANSPARENT")
        yield from ("BEGIN:VALARM", "ACTION:DISPLAY", f"DESCRIPTION:{summary}")
        yield from (f"TRIGGER:{ALARM}", "END:VALARM", "END:VEVENT")
    yield "END:VCALENDAR"
