"""The command ``lichen activity``: list what concerns the owner, and follow or mute threads.

It calls the ``activity.`` methods. ``lichen requests`` shares ``show_items`` and ``before_option``.
A ``receivedNo`` is a message's position in the log, by which the list is ordered and paged.
"""

from typing import TYPE_CHECKING

import click
from msgspec.structs import replace

from lichen.apps.activity import api, sentences
from lichen.apps.activity.rules import DEFAULT, FOLLOWED, KINDS, MUTED
from lichen.sdk import cli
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

LIMIT_DEFAULT = 30
before_option = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Continue before this receivedNo.")
)


@command(
    "activity",
    examples=(
        "lichen activity",
        "lichen activity --unread --mark-read",
        "lichen activity --kind mention --json | jq -r .text",
        "lichen activity --mute-thread %Zk3p",
    ),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND),
)
@click.option("--kind", type=click.Choice(KINDS, case_sensitive=False), help=_("Only this kind."))
@click.option("--unread", is_flag=True, help=_("Only what is unread."))
@cli.limit_option(LIMIT_DEFAULT)
@before_option
@click.option(
    "--mark-read", "is_marking", is_flag=True, help=_("Then mark all as read, or all of --kind.")
)
@click.option("--follow-thread", metavar="ID", help=_("List new replies in this thread."))
@click.option("--mute-thread", metavar="ID", help=_("Hide this thread, also on Home."))
@click.option("--reset-thread", metavar="ID", help=_("Neither follow nor mute this thread."))
@click.option(
    "--threads", "lists_threads", is_flag=True, help=_("List followed and muted threads.")
)
@cli.since_option
async def activity_command(
    session: Session,
    since: Since,
    kind: str | None,
    unread: bool,
    limit: int,
    before: int | None,
    is_marking: bool,
    lists_threads: bool,
    follow_thread: str | None,
    mute_thread: str | None,
    reset_thread: str | None,
) -> None:
    """List what concerns you, newest first: mentions, replies, reactions, follows and names.

    Replies are those in threads that you wrote in or follow. Hidden people are left out. Updates,
    such as new questions and mentions in chats, can be private. With --json
    there is a line for each item.
    """
    states = {FOLLOWED: follow_thread, MUTED: mute_thread, DEFAULT: reset_thread}
    thread_changes = [(state, text) for state, text in states.items() if text is not None]
    is_listing = bool(is_marking or kind or unread or before)
    task_count = len(thread_changes) + lists_threads + (is_listing or since.ms is not None)
    if task_count > 1:
        raise cli.usage_error(_("Use an option for threads on its own."))
    async with session.client() as client:
        if thread_changes:
            ((state, text),) = thread_changes
            key = await cli.resolve_id(client, text, cli.MESSAGE)
            answer = await api.SetThread(key, state).call(client)
            session.out.value(answer, _thread_line(answer))
        elif lists_threads:
            await _show_threads(session.out, client)
        else:
            request = api.ListActivity(kind=kind, unread=unread, limit=limit, before=before)
            await _show_page(session.out, client, request, since, is_marking=is_marking)


async def _show_page(
    out: Output, client: "Client", request: api.ListActivity, since: Since, *, is_marking: bool
) -> None:
    page = await _read_since(client, request, since)
    await show_items(out, Names(client), page.items, request.limit)
    if is_marking:
        # The page's two limits leave unread whatever has arrived since it was read.
        await api.MarkRead(request.kind, page.up_to, page.up_to_update).call(client)
    elif any(page.unread.values()):
        out.info(_("Unread: {summary}").format(summary=sentences.summary(WORDS, page.unread)))
        out.info(_("Next: lichen activity --mark-read"))
    await cli.warn_if_incomplete(out, client)


async def show_items(out: Output, names: Names, items: list[api.Item], limit: int) -> None:
    """Print items, and how to get older ones if there are at least ``limit``."""
    await names.learn(item.author for item in items)
    for item in items:
        # A private item shows the name that its author has in the circle that it belongs to.
        item_names = names.within(item.key if item.is_private and not out.is_json else None)
        await item_names.learn([item.author])
        out.value(item, _item_lines(item, item_names, out))
    out.flush()
    if not items:
        out.info(_("There is no such activity."))
    elif len(items) >= limit:
        out.info(_("For older items add: --before {n}").format(n=items[-1].received_no))


async def _read_since(
    client: "Client", request: api.ListActivity, since: Since
) -> api.ActivityPage:
    """Return a page with only the items whose time is within ``--since``.

    The list is in order of receipt, so an old item does not end the search: it may have arrived
    late.
    """
    if since.ms is None:
        return await request.call(client)
    paged = replace(request, limit=api.LIMIT_MAX)
    first_page = page = await paged.call(client)
    items: list[api.Item] = []
    while page.items:
        items += [item for item in page.items if since.includes(item.shown_ms)]
        if len(items) >= request.limit:
            break
        page = await replace(paged, before=page.items[-1].received_no).call(client)
    # Cut at the limit, but keep items with one ``received_no`` together, or ``--before`` would skip
    # some.
    last_no = min((item.received_no for item in items[: request.limit]), default=0)
    return replace(first_page, items=[item for item in items if item.received_no >= last_no])


async def _show_threads(out: Output, client: "Client") -> None:
    threads = await api.ListThreads().call(client)
    for thread in threads:
        out.value(thread, _with_text(_thread_line(thread), thread.text))
    if not threads:
        out.info(_("You have not followed or muted a thread."))


def _item_lines(item: api.Item, names: Names, out: Output) -> str:
    # The detail and the text are written by others, and must not control the terminal.
    detail = cli.safe_line(item.detail)
    name = out.style(names.name(item.author), "bold")
    head = [
        out.style(cli.local_time(item.shown_ms), "dim"),
        sentences.sentence(WORDS, item).format(name=name, detail=detail),
        out.style(cli.short_id(item.subject or item.key), "dim"),
    ]
    if item.is_private:
        head.append(_("private"))
    if item.is_request:
        head.append(_("request"))
    if item.is_unread:
        head.append(out.style(_("new"), "yellow"))
    if not item.is_checked:
        head.append(_("not checked yet"))
    return _with_text("  ".join(head), item.shown_text(WORDS))


def _thread_line(thread: api.ChosenThread | api.ThreadState) -> str:
    return f"{cli.short_id(thread.thread)}  {sentences.state_words(WORDS, thread.state)}"


def _with_text(head: str, text: str) -> str:
    text = cli.safe_line(text)
    return f"{head}\n{cli.indented(text)}" if text else head
