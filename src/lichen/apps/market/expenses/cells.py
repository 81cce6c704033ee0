"""The cells of a CSV file that a spreadsheet may have saved again.

A spreadsheet writes separators, amounts and dates in the manner of its user's country, and the
file does not say which. One cell can have two readings, such as ``1/3/27`` or ``1,500``. But a
file is written in one manner, so amounts and dates are read all together, and the cells with one
reading decide for the others. A file that stays open to two readings is refused.

The functions raise ``ApiError`` with the line and the cause.
"""

import csv
import datetime as dt
import io
import re
import unicodedata
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from functools import cache
from itertools import islice
from typing import NamedTuple

from lichen.apps.market.amounts import VALUE_MAX
from lichen.sdk import ApiError
from lichen.text.lines import clean_line, join_lines
from lichen.words import LANGUAGES, N_, Phrase

PLACES = 3
"""Amounts are returned in thousandths."""
TITLE_ROWS_MAX = 20
"""How many rows may stand above the header."""
VALUE_CHARACTERS_MAX = 60
"""No amount or date is longer. A message quotes this much of a cell."""

_SEPARATORS = ",;\t|"
_SIGNS = str.maketrans("\u2212\u2013\u2019", "--'", " ")
_CURRENCY_SIGN = re.compile("[A-Z]{0,2}[$£¥₠-₿]")
_NUMBERS = {
    mark: re.compile(
        rf"([-+]?)(\d*|[1-9]\d{{0,2}}(?:[{grouping}']\d{{2,3}})*[{grouping}']\d{{3}})"
        rf"(?:[{mark}](\d{{1,{PLACES}}})0*)?"
    )
    for mark, grouping in (".,", ",.")
}
"""By decimal mark: the sign, the whole part and the decimals. India also has groups of two."""
_TIME = re.compile(r"[ T]\d\d?:\d\d.*")
_DATE_PART = re.compile(r"\d+|[^\W\d]+")
_DAY_NUMBER = re.compile(r"[3-6]\d{4}")
"""A date whose cell has lost its format: the days since ``_DAY_ZERO``."""
_DAY_ZERO = dt.date(1899, 12, 30)
_SHORT_YEAR_BASE = 2000
_YEARS = range(1970, 2100)


class Row(NamedTuple):
    """A row that is not blank. Each cell is one trimmed line in Unicode's composed form."""

    line: int
    cells: Sequence[str]


class Cell(NamedTuple):
    """The text of a cell, and the line on which its row begins."""

    line: int
    text: str


def refusal(reason: Phrase) -> ApiError:
    """Return the error for a file that an edit or a spreadsheet may have damaged."""
    hint = N_("Export the file again, and import it without opening it in a spreadsheet.")
    return ApiError("usage", reason, hint)


def excerpt(text: str) -> str:
    """Return as much of a cell as a message quotes."""
    return clean_line(text, VALUE_CHARACTERS_MAX)


def read_rows(text: str, columns_min: int) -> list[Row]:
    """Return the header and the rows below it; nothing if the text has no header.

    The header is the first row with ``columns_min`` filled cells, and decides the separator.
    """
    headers = []
    for separator in _SEPARATORS:
        # With a wrong separator, a quotation mark can open a cell that is too long to be read.
        with suppress(ApiError):
            for row in islice(_rows(text, separator), TITLE_ROWS_MAX + 1):
                filled_count = sum(map(bool, row.cells))
                if filled_count >= columns_min:
                    headers.append((row.line, -filled_count, separator))
                    break
    if not headers:
        return []
    header_line, _, separator = min(headers)
    return [row for row in _rows(text, separator) if row.line >= header_line]


def _rows(text: str, separator: str) -> Iterator[Row]:
    reader = csv.reader(io.StringIO(text, newline=None), delimiter=separator, skipinitialspace=True)
    line = 1
    try:
        for raw_cells in reader:
            cells = [_tidy(cell) for cell in raw_cells]
            # A spreadsheet that expects semicolons takes a whole row for one cell, and saves
            # that cell in quotation marks if it contains any.
            if separator == "," and len(cells) == 1:
                cells = [_tidy(cell) for cell in next(csv.reader(cells))]
            if any(cells):
                yield Row(line, cells)
            line = reader.line_num + 1
    except csv.Error:
        reason = N_("Line {line} has a cell that is too long to be read.", line=str(line))
        raise refusal(reason) from None


def _tidy(cell: str) -> str:
    return unicodedata.normalize("NFC", join_lines(cell))


class Amounts(NamedTuple):
    """The amounts of a file."""

    thousandths: dict[str, int]
    """By the text of the cell. An empty cell is zero."""
    has_decimal_comma: bool


def read_amounts(cells: Sequence[Cell], *, expects_three_places: bool) -> Amounts:
    """Read all amounts of a file. Those that show their decimal mark decide for the others.

    If none shows it, ``1,500`` is fifteen hundred. With ``expects_three_places``, as for dinars,
    such a file is refused instead.
    """
    texts = {cell.text for cell in cells}
    with_point = _amounts_with(".", texts)
    with_comma = _amounts_with(",", texts)
    shows_point = bool(with_point.keys() - with_comma.keys())
    shows_comma = bool(with_comma.keys() - with_point.keys())

    thousandths = {}
    for line, text in cells:
        readings = {amounts[text] for amounts in (with_point, with_comma) if text in amounts}
        if not readings:
            reason = N_(
                "Line {line} has “{text}” where an amount belongs.",
                line=str(line),
                text=excerpt(text),
            )
            raise refusal(reason)
        if len(readings) == 1:
            thousandths[text] = readings.pop()
        elif shows_point != shows_comma:
            thousandths[text] = with_point[text] if shows_point else with_comma[text]
        elif not shows_point and not expects_three_places:
            thousandths[text] = max(readings, key=abs)
        else:
            reason = N_(
                "The file does not show whether “{text}” in line {line} has decimals or thousands.",
                line=str(line),
                text=text,
            )
            raise refusal(reason)
    return Amounts(thousandths, has_decimal_comma=shows_comma and not shows_point)


def _amounts_with(mark: str, texts: Collection[str]) -> dict[str, int]:
    """Return the thousandths of those texts that are amounts with this decimal mark."""
    amounts = {}
    for text in texts:
        if len(text) > VALUE_CHARACTERS_MAX:
            continue
        number = _CURRENCY_SIGN.sub("", text).translate(_SIGNS)
        # Formats for accounting put a negative amount in brackets, and write a dash for zero.
        if number.startswith("(") and number.endswith(")"):
            number = f"-{number[1:-1]}"
        if match := _NUMBERS[mark].fullmatch(number):
            sign, whole, decimals = match.groups("")
            whole_digits = re.sub(r"\D", "", whole) or "0"
            if int(whole_digits) < VALUE_MAX:
                amounts[text] = int(sign + whole_digits + decimals.ljust(PLACES, "0"))
    return amounts


def read_dates(cells: Sequence[Cell], *, has_decimal_comma: bool) -> dict[str, dt.date]:
    """Return the date for each text, with one order of day, month and year for all.

    ``cells`` come in the order of the file, which is expected to begin with the oldest.
    """
    if not cells:
        return {}
    texts = {cell.text for cell in cells}
    readings = {order: _dates_in(order, texts) for order in ("dmy", "mdy", "ymd")}
    fullest = max(readings.values(), key=len)
    for line, text in cells:
        if text not in fullest:
            reason = N_(
                "Line {line} has “{text}” where a date belongs.", line=str(line), text=excerpt(text)
            )
            raise refusal(reason)

    orders = {order for order, dates in readings.items() if len(dates) == len(texts)}
    # A year that comes first is rarely written with two digits, so it needs two clues. Taking
    # days for years spreads a trip over decades.
    if "ymd" in orders and len(orders) > 1:
        is_shortest = all(
            _period(readings["ymd"]) < _period(readings[order]) for order in orders - {"ymd"}
        )
        is_year_first = is_shortest and _is_ascending(cells, readings["ymd"])
        orders = {"ymd"} if is_year_first else orders - {"ymd"}
    # Each clue narrows the choice, unless it would leave none. The surest comes first.
    if any("." in _TIME.sub("", text) for text in texts):
        orders = orders - {"mdy"} or orders
    orders = {order for order in orders if _is_ascending(cells, readings[order])} or orders
    if has_decimal_comma:
        orders = orders - {"mdy"} or orders

    for line, text in cells:
        dates = sorted({readings[order][text] for order in orders})
        if len(dates) > 1:
            reason = N_(
                "The file does not show whether “{text}” in line {line} means {one} or {other}.",
                line=str(line),
                text=text,
                one=dates[0].isoformat(),
                other=dates[1].isoformat(),
            )
            raise refusal(reason)
    return readings[orders.pop()]


def _period(dates: dict[str, dt.date]) -> dt.timedelta:
    return max(dates.values()) - min(dates.values())


def _is_ascending(cells: Sequence[Cell], dates: dict[str, dt.date]) -> bool:
    column = [dates[cell.text] for cell in cells]
    return column == sorted(column)


def _dates_in(order: str, texts: Collection[str]) -> dict[str, dt.date]:
    """Return the dates of those texts that are dates in this order, such as ``dmy``."""
    dates = {}
    for text in texts:
        if len(text) <= VALUE_CHARACTERS_MAX:
            with suppress(ValueError, OverflowError):
                dates[text] = _parse_date(text, order)
    return dates


def _parse_date(text: str, order: str) -> dt.date:
    """Return a date, or raise ValueError. A long year or a month's name overrules ``order``."""
    if _DAY_NUMBER.fullmatch(text):
        return _DAY_ZERO + dt.timedelta(days=int(text))
    parts = _DATE_PART.findall(_TIME.sub("", text).casefold())
    numbers = [part for part in parts if part.isdecimal()]
    if len(numbers) == 2:
        # The last name counts, since a weekday comes first: “mar.” is also Tuesday in French.
        months = [_month_numbers()[part] for part in parts if part in _month_numbers()]
        numbers[1:1] = months[-1:]
        order = "dmy"
    if numbers and len(numbers[0]) == 4:
        order = "ymd"
    fields = dict(zip(order, map(int, numbers), strict=True))
    year = fields["y"]
    if len(numbers[order.index("y")]) == 2:
        year += _SHORT_YEAR_BASE
    if year not in _YEARS:
        raise ValueError(year)
    return dt.date(year, fields["m"], fields["d"])


@cache
def _month_numbers() -> dict[str, str]:
    """Return the number of each month by its long and short names in Lichen's languages."""
    from babel.dates import get_month_names  # noqa: PLC0415 (slow to import)
    from babel.localedata import exists  # noqa: PLC0415 (the same)

    return {
        name.casefold().rstrip("."): str(number)
        for language in filter(exists, LANGUAGES)
        for width in ("wide", "abbreviated")
        for number, name in get_month_names(width, locale=language).items()
    }
