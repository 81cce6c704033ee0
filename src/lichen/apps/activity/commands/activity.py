"""``activity``: list activity, and follow or mute threads."""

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
    chosen = [(state, text) for state, text in states.items() if text is not None]
    is_listing = bool(is_marking or kind or unread or before)
    if len(chosen) + lists_threads + (is_listing or since.ms is not None) > 1:
        raise cli.usage_error(_("Use an option for threads on its own."))
    async with session.client() as client:
        if chosen:
            ((state, text),) = chosen
            key = await cli.resolve_id(client, text, cli.MESSAGE)
            answer = await api.SetThread(key, state).call(client)
            session.out.value(answer, _thread_line(answer))
        elif lists_threads:
            await _show_threads(session.out, client)
        else:
            request = api.ListActivity(kind, unread, limit, before)
            await _show_page(session.out, client, request, since, is_marking=is_marking)


async def _show_page(
    out: Output, client: "Client", request: api.ListActivity, since: Since, *, is_marking: bool
) -> None:
    page = await _read_since(client, request, since)
    await show_items(out, Names(client), page.items, request.limit)
    if is_marking:
        await api.MarkRead(request.kind, page.up_to, page.up_to_update).call(client)
    elif any(page.unread.values()):
        out.info(_("Unread: {summary}").format(summary=sentences.summary(WORDS, page.unread)))
        out.info(_("Next: lichen activity --mark-read"))
    await cli.warn_if_incomplete(out, client)


async def show_items(out: Output, names: Names, items: list[api.Item], limit: int) -> None:
    """Print items, and how to continue."""
    await names.learn(each.author for each in items)
    for each in items:
        its_names = names.within(each.key if each.is_private and not out.is_json else None)
        await its_names.learn([each.author])
        out.value(each, _item_lines(each, its_names, out))
    out.flush()
    if not items:
        out.info(_("There is no such activity."))
    elif len(items) >= limit:
        out.info(_("For older items add: --before {n}").format(n=items[-1].received_no))


async def _read_since(
    client: "Client", request: api.ListActivity, since: Since
) -> api.ActivityPage:
    """Return a page of recent items. An old item does not end it: it may have arrived late."""
    if since.ms is None:
        return await request.call(client)
    paged = replace(request, limit=api.LIMIT_MAX)
    first = page = await paged.call(client)
    items: list[api.Item] = []
    while page.items:
        items += [each for each in page.items if since.includes(each.shown_ms)]
        if len(items) >= request.limit:
            break
        page = await replace(paged, before=page.items[-1].received_no).call(client)
    last_no = min((each.received_no for each in items[: request.limit]), default=0)
    return replace(first, items=[each for each in items if each.received_no >= last_no])


async def _show_threads(out: Output, client: "Client") -> None:
    threads = await api.ListThreads().call(client)
    for each in threads:
        out.value(each, _with_text(_thread_line(each), each.text))
    if not threads:
        out.info(_("You have not followed or muted a thread."))


def _item_lines(item: api.Item, names: Names, out: Output) -> str:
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
