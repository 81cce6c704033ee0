"""``--since``: the option of every list that has times."""

import datetime as dt
import re
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import TYPE_CHECKING, NamedTuple

import click

from lichen.cli.command import PAGE_MAX
from lichen.cli.session import member, number_member
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.node.client import Client

_DAY_S = 86_400
_UNITS_S = {
    name: seconds
    for seconds, names in {
        1: "s sec second seconds",
        60: "m min minute minutes",
        3600: "h hour hours",
        _DAY_S: "d day days",
        7 * _DAY_S: "w week weeks",
        30 * _DAY_S: "mo month months",
        365 * _DAY_S: "y year years",
    }.items()
    for name in names.split()
}
_SPAN = r"(\d{1,9}(?:\.\d+)?) *([a-z]+) *"
Asked = dict[str, JsonValue]


class Since(NamedTuple):
    """The earliest time that a list shows; None: it shows everything."""

    ms: float | None = None

    def holds(self, ms: float) -> bool:
        """Tell whether an entry of this time is shown."""
        return self.ms is None or ms >= self.ms

    def keep(self, items: Iterable[JsonValue], field: str) -> list[JsonValue]:
        """Return the items that are shown; ``field`` holds their time."""
        return [each for each in items if self.holds(number_member(each, field))]

    def if_empty(self, words: str) -> str:
        """Return what to say of an empty list: ``words``, unless older entries may exist."""
        return words if self.ms is None else _("Nothing found.")

    async def fill(
        self, read: Callable[[Asked], Awaitable[list[JsonValue]]], asked: Asked, field: str
    ) -> list[JsonValue]:
        """Return a page of ``asked["limit"]`` items that are shown.

        Old messages may have been received last, so an old item does not end the search. The list
        continues ``after`` an id if ``asked`` has that member, else ``before`` a ``receivedNo``.
        """
        if self.ms is None:
            return await read(asked)
        cursor, place = ("after", "id") if "after" in asked else ("before", "receivedNo")
        limit, asked = int(number_member(asked, "limit")), {**asked, "limit": PAGE_MAX}
        found: list[JsonValue] = []
        while len(found) < limit and (page := await read(asked)):
            found += self.keep(page, field)
            asked[cursor] = member(page[-1], place)
        return found[:limit]

    async def page(
        self, client: "Client", method: str, asked: Mapping[str, JsonValue], field: str
    ) -> list[JsonValue]:
        """Return such a page of a source method."""

        async def read(options: Asked) -> list[JsonValue]:
            return [each async for each in client.source(method, options)]

        return await self.fill(read, dict(asked), field)


def parse_since(text: str, now_s: float) -> float:
    """Return the milliseconds that a span, date or timestamp means. Raises ``BadParameter``."""
    try:
        return max(0.0, _parse_ms(text.strip(), now_s))
    except (ValueError, OverflowError, OSError) as error:
        words = _("{value} is not a time. Examples: {examples}")
        examples = "30m, 12h, 2d, 1w, 6mo, yesterday, 2026-03-01, 2026-03-01T18:00Z"
        raise click.BadParameter(words.format(value=text, examples=examples)) from error


def span_s(text: str) -> float | None:
    """Return the seconds of a span such as ``1d 12h``; None for any other text."""
    if re.fullmatch(r"[\d.]+ *M *", text):
        return None  # months in some programs, minutes in others
    text = text.lower()
    spans = re.findall(_SPAN, text)
    if re.fullmatch(f"(?:{_SPAN})+", text) and all(unit in _UNITS_S for _count, unit in spans):
        return sum(float(count) * _UNITS_S[unit] for count, unit in spans)
    return None


def _parse_ms(text: str, now_s: float) -> float:
    if (seconds := span_s(re.sub(r"(?i)ago$", "", text))) is not None:
        return 1000 * (now_s - seconds)
    text = text.lower()
    if stamp := re.fullmatch(r"@?((\d{10}|\d{13})(?:\.\d+)?)", text):
        return float(stamp[1]) * (1000 if len(stamp[2]) == 10 else 1)
    if text in {"today", "yesterday"}:
        today = dt.datetime.fromtimestamp(now_s, dt.UTC).astimezone().date()
        text = str(today - dt.timedelta(days=text == "yesterday"))
    elif re.fullmatch(r"\d{4}(?:-\d\d)?", text):
        text = f"{text}-01-01"[:10]
    return 1000 * dt.datetime.fromisoformat(text.upper()).astimezone(dt.UTC).timestamp()


def _read(_context: click.Context, _param: click.Parameter, text: str | None) -> Since:
    return Since(None if text is None else parse_since(text, time.time()))


since_option = click.option(
    "--since",
    metavar="TIME",
    callback=_read,
    help=_("Only entries from this time on, such as 2d, 12h or 2026-03-01."),
)
