"""The option ``--since``, for lists whose entries have times."""

import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple, overload

import click
from msgspec import convert, structs

from lichen.cli.command import PAGE_MAX
from lichen.cli.members import member, number_member
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.words import moment_at

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.node.interface.requests import StreamRequest

Asked = dict[str, JsonValue]


class Since(NamedTuple):
    """The value of ``--since``: the earliest time to show, or None to show everything."""

    ms: float | None = None

    def includes(self, ms: float) -> bool:
        """Return whether an entry with this timestamp is shown."""
        return self.ms is None or ms >= self.ms

    def keep(self, items: Iterable[JsonValue], field: str) -> list[JsonValue]:
        """Return the items that are shown. ``field`` is the key of their timestamp."""
        return [item for item in items if self.includes(number_member(item, field))]

    def if_empty(self, words: str) -> str:
        """Return the message for an empty list: ``words``, unless older entries may exist."""
        return words if self.ms is None else _("Nothing found.")

    async def fill(
        self, read: Callable[[Asked], Awaitable[list[JsonValue]]], asked: Asked, field: str
    ) -> list[JsonValue]:
        """Call ``read`` until ``asked["limit"]`` items that are shown have been found.

        Old messages may have been received last, so an old item does not end the search. Paging
        uses ``after`` with an id if ``asked`` has that member, and otherwise ``before`` with a
        ``receivedNo``.
        """
        if self.ms is None:
            return await read(asked)
        cursor, cursor_field = ("after", "id") if "after" in asked else ("before", "receivedNo")
        limit, asked = int(number_member(asked, "limit")), {**asked, "limit": PAGE_MAX}
        items: list[JsonValue] = []
        while len(items) < limit and (page := await read(asked)):
            items += self.keep(page, field)
            asked[cursor] = member(page[-1], cursor_field)
        return items[:limit]

    @overload
    async def page[Item](
        self, client: "Client", method: "StreamRequest[Item]", *, field: str
    ) -> list[Item]: ...
    @overload
    async def page(
        self, client: "Client", method: str, asked: Mapping[str, JsonValue], field: str
    ) -> list[JsonValue]: ...
    async def page(
        self, client: "Client", method: Any, asked: Any = None, field: str = ""
    ) -> list[Any]:
        """Return a page of a request's results, or of a named source, as ``fill`` does."""
        if not isinstance(method, str):
            from lichen.node.interface.requests import result_type  # noqa: PLC0415 (few commands need it)

            asked = dict(zip(method.__struct_encode_fields__, structs.astuple(method), strict=True))
            kind: Any = type(method)
            page = await self.page(client, kind.METHOD, asked, field)
            return [convert(item, result_type(kind)) for item in page]

        async def read(options: Asked) -> list[JsonValue]:
            return [item async for item in client.source(method, options)]

        return await self.fill(read, dict(asked), field)


def parse_since(text: str, now_s: float) -> float:
    """Parse a time span, date or timestamp into milliseconds. Raises ``BadParameter``."""
    from lichen.node import times  # noqa: PLC0415 (few commands need it)

    examples = "30m, 12h, 2d, 1w, 6mo, yesterday, 2026-03-01, 2026-03-01T18:00Z"
    try:
        moment = times.parse_past(text, moment_at(now_s, times.local_zone().rules))
    except ApiError as error:
        hint = _("Examples: {examples}").format(examples=examples)
        raise click.BadParameter(f"{WORDS.translate(error.message)} {hint}") from error
    if moment is None:
        template = _("{value} is not a time. Examples: {examples}")
        raise click.BadParameter(template.format(value=text, examples=examples))
    return max(0.0, 1000 * moment.timestamp())


def _read(_context: click.Context, _param: click.Parameter, text: str | None) -> Since:
    return Since(None if text is None else parse_since(text, time.time()))


since_option = click.option(
    "--since",
    metavar="TIME",
    callback=_read,
    help=_("Only entries from this time on, such as 2d, 12h or 2026-03-01."),
)
"""Adds ``--since`` to a command, which receives it as ``since: Since``."""
