"""The commands ``home``, ``channels`` and ``thread``, which list public threads and topics.

*Home* has the threads of the people whom the user follows, of those whom they follow, and of the
subscribed *channels*, which are topics such as ``#bread``. A message is *hidden* if the user blocks
or mutes its author, or for a similar ``Cause``. The peer chooses and orders everything.

``out.value`` prints its first argument with ``--json``, and else its second. The docstrings of the
commands are their help texts.
"""

from typing import TYPE_CHECKING

import click
import msgspec

from lichen.apps.social.api import ALL, FILTERS, Home, HomeThread, ListChannels, Subscribe, Thread
from lichen.cli.rendering import INDENT, show_messages, written_ms
from lichen.sdk import Cause, Json, cli
from lichen.sdk.cli import (
    WORDS,
    Exit,
    Names,
    Output,
    Session,
    Since,
    _,
    command,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

before_option = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Continue an earlier list.")
)


class _Identity(msgspec.Struct, frozen=True):
    """The result of ``whoami``."""

    id: str


class _ThreadItem(msgspec.Struct, frozen=True, rename="camel"):
    """An item of ``social.thread``: a message, or the place of a missing or hidden one."""

    key: str
    """The id of the message."""
    value: dict[str, Json] = msgspec.field(default_factory=dict)
    """The signed message; empty if it is missing or hidden."""
    is_missing: bool = False
    hidden: Cause | None = None
    title: str = ""
    """A title that the author gave the thread's first message in a later one, as for a gathering.
    """


@command(
    "home",
    examples=("lichen home", "lichen home --show nearby", "lichen home --json | jq -r .thread"),
    exits=cli.DATA_EXITS,
)
@click.option(
    "--show",
    type=click.Choice(FILTERS, case_sensitive=False),
    help=_("Whose threads; nearby means friends of friends."),
)
@click.option("--hidden", is_flag=True, help=_("Also show what is hidden."))
@cli.limit_option(12)
@before_option
@cli.since_option
async def home_command(
    session: Session, since: Since, show: str | None, hidden: bool, limit: int, before: int | None
) -> None:
    """Show the threads of people you follow, friends of friends and your channels, and why."""
    out = session.out
    request = Home(show or ALL, hidden, limit, before, since.ms)
    async with session.client() as client:
        page = await request.call(client)
        names = Names(client)
        own_id = msgspec.convert(await client.call("whoami"), _Identity).id
        for thread in page.threads:
            out.value(thread, out.style(await _reason_line(thread, names, own_id), "dim"))
            # With --json, the object above already has the first message.
            if not out.is_json and thread.root:
                await show_messages(out, names, [thread.root])
        _print_list_end(out, page.older_before, is_empty=not page.threads)
        await cli.warn_if_incomplete(out, client)


@command(
    "channels",
    examples=("lichen channels", "lichen channels --subscribe bread"),
    exits=(*cli.DATA_EXITS, Exit.UNREACHABLE),
)
@click.option("--subscribe", metavar="NAME", help=_("Show this channel on Home."))
@click.option("--unsubscribe", metavar="NAME", help=_("End the subscription."))
@before_option
async def channels_command(
    session: Session, subscribe: str | None, unsubscribe: str | None, before: int | None
) -> None:
    """List your channels, then the others by their newest post. Subscriptions are public."""
    if subscribe is not None and unsubscribe is not None:
        raise cli.usage_error(_("Give either --subscribe or --unsubscribe."))
    if subscribe is not None or unsubscribe is not None:
        request = Subscribe(subscribe or unsubscribe or "", bool(subscribe))
        answer = await session.ask(request)
        cli.report_published(session.out, answer, "")
        return
    async with session.client() as client:
        page = await ListChannels(before).call(client)
        channels = [*page.subscribed, *page.others]
        for channel in channels:
            # The peer stops counting at 100.
            posts = "99+" if channel.posts > 99 else channel.posts
            state = "  " + _("subscribed") if channel.is_subscribed else ""
            session.out.value(channel, f"{posts:>4}  #{cli.safe_line(channel.name)}{state}")
        _print_list_end(session.out, page.older_before, is_empty=not channels)
        await cli.warn_if_incomplete(session.out, client)


@command(
    "thread",
    examples=("lichen thread %Kwa6Ey", "lichen thread %Kwa6Ey --json | jq -r .key"),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("message", metavar="ID")
@click.option("--hidden", is_flag=True, help=_("Also show what is hidden."))
@cli.since_option
async def thread_command(session: Session, since: Since, message: str, hidden: bool) -> None:
    """Show the thread a message belongs to: each message after those it replies to.

    Missing messages that others refer to are shown as gaps.
    """
    async with session.client() as client:
        key = await cli.resolve_id(client, message, cli.MESSAGE)
        await show_thread(session.out, client, Thread(key, hidden), since)


async def show_thread(out: Output, client: "Client", request: Thread, since: Since) -> None:
    """Print a public thread, with a line for each missing or hidden message.

    The messages of blocked people get no line, since the peer leaves them out unless ``request``
    asks for hidden ones. ``lichen show`` uses this too. Raises ApiError.
    """
    names = Names(client)
    async for item in request.stream(client):
        if not since.includes(written_ms(item)):
            continue
        parsed = msgspec.convert(item, _ThreadItem)
        if parsed.is_missing:
            gap = _("··· {id} is missing").format(id=cli.short_id(parsed.key))
            out.value(item, INDENT + gap + "\n")
        elif parsed.hidden:
            cause = await _cause_line(parsed.hidden, names)
            gap = _("··· hidden; --hidden shows it.") + " " + cause
            out.value(item, INDENT + gap + "\n")
        else:
            content = parsed.value.get("content")
            # The renderer looks for a title in the content. JSON keeps the message as it was sent.
            if parsed.title and isinstance(content, dict) and not out.is_json:
                item["value"] = {**parsed.value, "content": {**content, "title": parsed.title}}
            await show_messages(out, names, [item])
    await cli.warn_if_incomplete(out, client)


async def _cause_line(cause: Cause, names: Names) -> str:
    """Return the sentence that says why something is hidden."""
    return cause.sentence(WORDS).format(people=await _joined_names(cause.named, names))


async def _joined_names(feeds: tuple[str, ...], names: Names) -> str:
    await names.learn(feeds)
    return ", ".join(map(names.name, feeds))


async def _reason_line(thread: HomeThread, names: Names, own_id: str) -> str:
    """Return the line above a thread on Home: why it is listed, and its number of replies."""
    reason = thread.reason
    count = thread.replies
    people = await _joined_names(reason.feeds, names)
    by = await _joined_names(reason.by, names)
    parts = [
        reason.sentence(WORDS, own_id).format(people=people, by=by, channel=f"#{reason.channel}")
    ]
    if count:
        parts.append(WORDS.ngettext("{n} reply", "{n} replies", count).format(n=count))
    if thread.hidden:
        parts.append(await _cause_line(thread.hidden, names))
    if not thread.root:
        parts.append(_("··· {id} is missing").format(id=cli.short_id(thread.thread)))
    return cli.safe_line(" · ".join(parts))


def _print_list_end(out: Output, before: int | None, *, is_empty: bool) -> None:
    """Say how to get the next page, whose cursor is ``before``, or that the list is empty."""
    out.flush()
    if before:
        out.info(_("For older items add: --before {n}").format(n=before))
    elif is_empty:
        out.info(_("Nothing here yet"))
