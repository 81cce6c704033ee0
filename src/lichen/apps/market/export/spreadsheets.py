"""Entries and deals as CSV (RFC 4180) for spreadsheets.

A spreadsheet evaluates a cell that looks like a formula, and reformats one that looks like a number
or date. Such text is prefixed with an apostrophe. Numbers use the reader's decimal separator.
"""

import re
from collections.abc import Iterable, Iterator
from datetime import date
from decimal import Decimal

from lichen.apps.market.accounts.queries import all_entries
from lichen.apps.market.amounts import Amount, decimal_mark, encode_value
from lichen.apps.market.export.records import Records
from lichen.feed.uris import to_uri
from lichen.words import Words

Cell = str | Decimal | date | None
_ENTRIES = "date account payer payee amount unit state my_change note reason"
_DEALS = "date title mode giver taker quantity unit price price_unit due state"
_CONTROLS = re.compile(r"[\x00-\x1f\x7f-\x9f\u2028\u2029]+")
_LOOKS_LIKE_VALUE = re.compile(
    r"[\W\d]|[^\W\d]{3,9}[ ./-]*\d[\d ,./-]*$|(true|false|wahr|falsch|vrai|faux|falso)$",
    re.IGNORECASE,
)
_INNER_FORMULA = re.compile(r'([,;][ "]*)(?=[=@]|[+-].*[(|])')
"""A program that expects the other separator would start a new cell here."""


def encode_entries(records: Records) -> Iterator[str]:
    """Yield the entries of each account, newest first."""
    peer, words = records.peer, records.words
    yield _head(f"{_ENTRIES} id account_id payer_id payee_id corrects deal", words)
    for account in records.accounts:
        for each in all_entries(peer, account):
            people = (each.payer, each.payee)
            change = each.change_for(peer.id) if each.state == "confirmed" else None
            cells: list[Cell] = [_day(each.at_ms), account.name, *map(records.name, people)]
            cells += [each.amount, each.unit, each.state, change, each.note, each.reason]
            cells += _uris(each.id, account.id, *people, each.corrects, each.deal)
            yield encode_row(cells, words)


def encode_deals(records: Records) -> Iterator[str]:
    """Yield the deals, newest first."""
    yield _head(f"{_DEALS} id offer giver_id taker_id", records.words)
    for deal in records.deals:
        terms = deal.terms
        cells: list[Cell] = [_day(deal.steps[0].at_ms), terms.title, terms.mode]
        cells += [records.name(terms.giver), records.name(terms.taker)]
        cells += [*_amount(terms.quantity), *_amount(terms.price), deal.due, deal.state]
        cells += _uris(deal.id, terms.offer, terms.giver, terms.taker)
        yield encode_row(cells, records.words)


def encode_row(cells: Iterable[Cell], words: Words) -> str:
    """Return one line. Where the comma is the decimal separator, cells are split by semicolons."""
    mark = decimal_mark(words.language)
    return (";" if mark == "," else ",").join(_cell(cell, mark) for cell in cells) + "\r\n"


def _head(names: str, words: Words) -> str:
    return "\ufeff" + encode_row(names.split(), words)  # Excel needs the BOM to read UTF-8


def _cell(cell: Cell, mark: str) -> str:
    if isinstance(cell, Decimal):
        return encode_value(cell).replace(".", mark)
    if not cell or isinstance(cell, date):
        return str(cell or "")
    text = _INNER_FORMULA.sub(r"\1'", _CONTROLS.sub(" ", cell)).replace('"', '""')
    return f'"\'{text}"' if _LOOKS_LIKE_VALUE.match(text) else f'"{text}"'


def _amount(amount: Amount | None) -> tuple[Cell, Cell]:
    return (amount.value, amount.unit) if amount else (None, None)


def _uris(*ids: str | None) -> list[Cell]:
    return [each and to_uri(each) for each in ids]


def _day(claimed_ms: float) -> date | None:
    try:
        return date.fromtimestamp(claimed_ms / 1000)  # noqa: DTZ012 (local, as on the pages)
    except (ValueError, OverflowError, OSError):
        return None
