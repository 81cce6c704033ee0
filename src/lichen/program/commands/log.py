"""``log``: messages in the order they were received."""

import asyncio
from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from lichen.api.requests.streams import LogStream
from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.members import member, text_member
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.output import Output
from lichen.cli.rendering import show_messages, written_ms
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

LIMIT_DEFAULT = 30
ARRIVALS_WAITING_MAX = 1000


@command(
    "log",
    examples=(
        "lichen log --since 2d --limit 100",
        "lichen log --type post --before 1764136800000",
        "lichen log --follow --type post",
        "lichen log --author @anna --json | jq -r .value.content.text",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE),
)
@click.option(
    "--follow",
    "-f",
    "is_following",
    is_flag=True,
    help=_("Keep showing new messages as they arrive."),
)
@click.option(
    "--limit",
    type=click.IntRange(min=0),
    metavar="N",
    default=LIMIT_DEFAULT,
    show_default=True,
    help=_("Maximum number of messages already here to show."),
)
@click.option("--type", "type_name", metavar="TYPE", help=_("Only messages of this type."))
@click.option("--author", metavar="ID", help=_("Only messages of this person."))
@click.option(
    "--before",
    "before_ms",
    type=click.FloatRange(min=0),
    metavar="TIME",
    help=_("Only messages received before this timestamp."),
)
@since_option
async def log_command(
    session: Session,
    since: Since,
    is_following: bool,
    limit: int,
    type_name: str | None,
    author: str | None,
    before_ms: float | None,
) -> None:
    """Show the newest messages in the order they were received, the newest last.

    With --json, each line is {key, value, timestamp}; timestamp is the time of receipt. With
    --type, only messages already indexed are shown; the progress is reported on standard error.
    """
    if is_following and before_ms is not None:
        raise usage_error(_("New messages cannot be limited to an earlier time."))
    async with session.client() as client:
        if is_following and not client.is_live:
            raise ApiError(
                Exit.UNREACHABLE.slug,
                _("No peer is running here, so nothing new can arrive."),
                _("Run in another terminal: lichen start"),
            )
        feed = None if author is None else await resolve_id(client, author, FEED)
        selection = LogStream(type=type_name, author=feed, lt=before_ms)
        names = Names(client)
        if is_following:
            await _follow(session.out, client, names, selection, limit, since)
        else:
            # Fetch one extra to find out whether there are more.
            newest = await _newest(client, selection, limit + 1, since)
            page = newest[1:] if len(newest) > limit else newest
            await show_messages(session.out, names, page)
            if page and len(newest) > limit:
                oldest = encode_compact(member(page[0], "timestamp"))
                template = _("For more, add: --before {number}")
                session.out.info(template.format(number=oldest))
            if type_name is not None:
                await warn_if_incomplete(session.out, client)


async def _follow(
    out: Output,
    client: "Client",
    names: Names,
    selection: LogStream,
    limit: int,
    since: Since,
) -> None:
    # Subscribe before reading the log, so that no message is missed.
    arrivals: asyncio.Queue[JsonValue] = asyncio.Queue(ARRIVALS_WAITING_MAX)
    listening = asyncio.create_task(_listen(client, selection, arrivals))
    try:
        await asyncio.sleep(0)
        old = await _newest(client, selection, limit, since)
        await show_messages(out, names, old)
        printed_keys = {text_member(item, "key") for item in old}
        while not (listening.done() and arrivals.empty()):
            item = await _next(arrivals, listening)
            if (
                item is not None
                and text_member(item, "key") not in printed_keys
                and since.includes(written_ms(item))
            ):
                await show_messages(out, names, [item])
        await listening
    finally:
        listening.cancel()


async def _newest(
    client: "Client", selection: LogStream, limit: int, since: Since
) -> list[JsonValue]:
    """Return the newest messages, oldest first."""
    request = replace(selection, reverse=True, limit=limit)
    if since.ms is not None and limit:
        # A message's displayed time is never later than its receipt.
        request = replace(selection, reverse=True, gte=since.ms)
    messages = []
    async for item in request.stream(client):
        if since.includes(written_ms(item)):
            messages.append(item)
            if since.ms is not None and len(messages) == limit:
                break
    return messages[::-1]


async def _listen(
    client: "Client", selection: LogStream, arrivals: asyncio.Queue[JsonValue]
) -> None:
    request = replace(selection, live=True, old=False)
    async for item in request.stream(client):
        if member(item, "key") is not None:
            await arrivals.put(item)


async def _next(arrivals: asyncio.Queue[JsonValue], listening: asyncio.Task[None]) -> JsonValue:
    """Return the next new message, or None when the subscription has ended."""
    getting = asyncio.create_task(arrivals.get())
    await asyncio.wait({getting, listening}, return_when=asyncio.FIRST_COMPLETED)
    if getting.done():
        return getting.result()
    getting.cancel()
    return None
