"""The cells of a CSV file that a spreadsheet may have saved again.

``splitwise.py`` reads Splitwise's export of bills with these functions, and people often open that
file before they import it. A spreadsheet writes separators, amounts and dates in the manner of its
user's country, and the file does not say which. One cell can have two readings, such as ``1/3/27``
or ``1,500``. But a file is written in one manner, so amounts and dates are read all together, and
the cells with one reading decide for the others. A file that stays open to two readings is refused,
except as ``read_amounts`` describes.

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
"""The most decimal places of an amount. Amounts are returned as integers in thousandths."""
TITLE_ROWS_MAX = 20
"""How many rows may stand above the header."""
VALUE_CHARACTERS_MAX = 60
"""A longer cell is no amount or date. An error message quotes this much of a cell."""

_SEPARATORS = ",;\t|"
_SIGNS = str.maketrans("\u2212\u2013\u2019", "--'", " ")
"""Turns a typographic minus, dash or apostrophe into ASCII, and drops spaces."""
_CURRENCY_SIGN = re.compile("[A-Z]{0,2}[$£¥₠-₿]")
"""A sign such as ``€`` or ``US$``, which a spreadsheet may have added to an amount."""
_NUMBERS = {
    mark: re.compile(
        rf"([-+]?)(\d*|[1-9]\d{{0,2}}(?:[{grouping}']\d{{2,3}})*[{grouping}']\d{{3}})"
        rf"(?:[{mark}](\d{{1,{PLACES}}})0*)?"
    )
    for mark, grouping in (".,", ",.")
}
"""For each decimal mark, a pattern whose groups are the sign, the whole part and the decimals.

The other mark or an apostrophe may separate thousands. India also has groups of two digits.
"""
_TIME = re.compile(r"[ T]\d\d?:\d\d.*")
"""A time of day after a date, which is ignored."""
_DATE_PART = re.compile(r"\d+|[^\W\d]+")
_DAY_NUMBER = re.compile(r"[3-6]\d{4}")
"""A date whose cell has lost its format: the days since ``_DAY_ZERO``, for 1982 to 2091."""
_DAY_ZERO = dt.date(1899, 12, 30)
"""The day from which spreadsheets count."""
_SHORT_YEAR_BASE = 2000
_YEARS = range(1970, 2100)


class Row(NamedTuple):
    """A row that is not blank. Each cell is one trimmed line in Unicode's composed form."""

    line: int
    """The line of the file on which the row begins, counted from 1."""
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
    """Return the beginning of a cell's text, to quote in an error message."""
    return clean_line(text, VALUE_CHARACTERS_MAX)


def read_rows(text: str, columns_min: int) -> list[Row]:
    """Return the header and the rows below it; an empty list if the text has no header.

    The header is the first row with at least ``columns_min`` filled cells. Each separator is tried,
    and the one wins that finds the earliest header, and then the one with most cells.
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
    """Yield the rows that are not blank. Raises ApiError if a cell exceeds the limit of ``csv``."""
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
            line = reader.line_num + 1  # a quoted cell can span several lines
    except csv.Error:
        reason = N_("Line {line} has a cell that is too long to be read.", line=str(line))
        raise refusal(reason) from None


def _tidy(cell: str) -> str:
    return unicodedata.normalize("NFC", join_lines(cell))


class Amounts(NamedTuple):
    """The amounts of a file."""

    thousandths: dict[str, int]
    """The value of each cell, by its text. An empty cell is zero."""
    has_decimal_comma: bool
    """Some amount needs a decimal comma, and none a point. It is a clue for ``read_dates``."""


def read_amounts(cells: Sequence[Cell], *, expects_three_places: bool) -> Amounts:
    """Read all amounts of a file. Those that show their decimal mark decide for the others.

    A cell *shows* a mark if it can be read with that mark only, as ``12,50``. If no cell shows one,
    ``1,500`` is fifteen hundred. With ``expects_three_places``, as for dinars, it could as well be
    one and a half, so the file is refused. It is also refused if cells show both marks, and another
    has two readings.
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
            # The larger reading takes the mark as a separator of thousands.
            thousandths[text] = max(readings, key=abs)
        else:
            reason = N_(
                "The file does not show whether “{text}” in line {line} has decimals or thousands.",
                line=str(line),
                text=text,
            )
            raise refusal(reason)
    return Amounts(thousandths, has_decimal_comma=shows_comma and not shows_point)


def _amounts_with(decimal_mark: str, texts: Collection[str]) -> dict[str, int]:
    """Return the thousandths of each text that is an amount with a decimal mark. Omit others."""
    amounts = {}
    for text in texts:
        if len(text) > VALUE_CHARACTERS_MAX:
            continue
        number = _CURRENCY_SIGN.sub("", text).translate(_SIGNS)
        # Formats for accounting put a negative amount in brackets, and write a dash for zero.
        if number.startswith("(") and number.endswith(")"):
            number = f"-{number[1:-1]}"
        if match := _NUMBERS[decimal_mark].fullmatch(number):
            sign, whole, decimals = match.groups("")
            whole_digits = re.sub(r"\D", "", whole) or "0"
            if int(whole_digits) < VALUE_MAX:
                amounts[text] = int(sign + whole_digits + decimals.ljust(PLACES, "0"))
    return amounts


def read_dates(cells: Sequence[Cell], *, has_decimal_comma: bool) -> dict[str, dt.date]:
    """Return the date for each text, with one order of day, month and year for all.

    ``cells`` come in the order of the file, which is expected to begin with the oldest. The
    candidates are the orders that can read every cell, and clues then narrow them down. The file is
    refused if no order reads every cell, or if the remaining ones disagree about a date.
    """
    if not cells:
        return {}
    texts = {cell.text for cell in cells}
    readings = {order: _dates_in(order, texts) for order in ("dmy", "mdy", "ymd")}
    # The order that reads most cells is the likeliest, so a cell that it cannot read is to blame.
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
    # Each clue narrows the choice, unless it would leave none. The surest comes first. Writing the
    # month first is the American manner, which has neither dots in dates nor decimal commas.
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
    """Return the date of each text that is one in an order such as ``dmy``. Omit the others."""
    dates = {}
    for text in texts:
        if len(text) <= VALUE_CHARACTERS_MAX:
            with suppress(ValueError, OverflowError):
                dates[text] = _parse_date(text, order)
    return dates


def _parse_date(text: str, order: str) -> dt.date:
    """Return the date in a text, or raise ValueError.

    ``order`` is overruled by a month's name, and by a first number of four digits.
    """
    if _DAY_NUMBER.fullmatch(text):
        return _DAY_ZERO + dt.timedelta(days=int(text))
    parts = _DATE_PART.findall(_TIME.sub("", text).casefold())
    numbers = [part for part in parts if part.isdecimal()]
    if len(numbers) == 2:  # the month is a name, and its number goes between the other two
        # The last name counts, since a weekday comes first: “mar.” is also Tuesday in French.
        months = [_month_numbers()[part] for part in parts if part in _month_numbers()]
        numbers[1:1] = months[-1:]
        order = "dmy"
    if numbers and len(numbers[0]) == 4:
        order = "ymd"
    # ``strict`` raises ValueError unless there are exactly three numbers.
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
