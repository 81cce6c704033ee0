"""``activity``: what concerns the owner, and the threads that are followed or muted."""

from typing import TYPE_CHECKING

import click

from lichen.apps.activity import sentences
from lichen.apps.activity.rules import DEFAULT, FOLLOWED, KINDS, MUTED
from lichen.cli.command import OPENS_DATA, command, limit_option, usage_error
from lichen.cli.exits import Exit
from lichen.cli.folding import tell_missing
from lichen.cli.ids import MESSAGE, Names, resolve
from lichen.cli.output import Output
from lichen.cli.rendering import indented, local_time
from lichen.cli.session import Session, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.node.client import Client

LIMIT_DEFAULT = 30


@command(
    "activity",
    examples=(
        "lichen activity",
        "lichen activity --unread --mark-read",
        "lichen activity --kind mention --json | jq -r .text",
        "lichen activity --mute-thread %Zk3p",
    ),
    exits=(*OPENS_DATA, Exit.NOT_FOUND),
)
@click.option("--kind", type=click.Choice(KINDS, case_sensitive=False), help=_("Only this kind."))
@click.option("--unread", is_flag=True, help=_("Only what is unread."))
@limit_option(LIMIT_DEFAULT)
@click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Continue before this receivedNo.")
)
@click.option(
    "--mark-read", "is_marking", is_flag=True, help=_("Then mark all as read, or all of --kind.")
)
@click.option("--follow-thread", FOLLOWED, metavar="ID", help=_("List new replies in this thread."))
@click.option("--mute-thread", MUTED, metavar="ID", help=_("Hide this thread, also on Home."))
@click.option(
    "--reset-thread", DEFAULT, metavar="ID", help=_("Neither follow nor mute this thread.")
)
@click.option(
    "--threads", "lists_threads", is_flag=True, help=_("List followed and muted threads.")
)
@since_option
async def activity_command(
    session: Session, since: Since, is_marking: bool, lists_threads: bool, **options: JsonValue
) -> None:
    """List what concerns you, newest first: mentions, replies, reactions, follows and names.

    Replies are those in threads that you wrote in or follow. Hidden people and private messages
    are left out. With --json there is a line for each item.
    """
    given = {state: options.pop(state) for state in (FOLLOWED, MUTED, DEFAULT)}
    chosen = [(state, str(text)) for state, text in given.items() if text is not None]
    is_listing = is_marking or any(options[name] for name in ("kind", "unread", "before"))
    if len(chosen) + lists_threads + (is_listing or since.ms is not None) > 1:
        raise usage_error(_("Use an option for threads on its own."))
    async with session.client() as client:
        if chosen:
            ((state, text),) = chosen
            key = await resolve(client, text, MESSAGE)
            answer = await client.call("activity.setThread", {"id": key, "state": state})
            session.out.value(answer, _thread_lines(answer))
        elif lists_threads:
            await _show_threads(session.out, client)
        else:
            await _show_items(session.out, client, options, since, is_marking=is_marking)


async def _show_items(
    out: Output, client: "Client", options: dict[str, JsonValue], since: Since, *, is_marking: bool
) -> None:
    answer: JsonValue = None

    async def read(asked: dict[str, JsonValue]) -> list[JsonValue]:
        nonlocal answer
        page = await client.call("activity.list", asked)
        answer = answer or page
        return _listed(member(page, "items"))

    items, names = await since.fill(read, options, "timestamp"), Names(client)
    await names.learn(text_member(each, "author") for each in items)
    for each in items:
        out.value(each, _item_lines(each, names, out))
    out.flush()
    if not items:
        out.words(_("There is no such activity."))
    elif len(items) == options["limit"]:
        out.words(_("For older items add: --before {n}").format(n=member(items[-1], "receivedNo")))
    counts = {kind: int(number_member(answer, "unread", kind)) for kind in KINDS}
    if is_marking:
        await client.call(
            "activity.markRead", {"kind": options["kind"], "upTo": member(answer, "upTo")}
        )
    elif any(counts.values()):
        out.words(_("Unread: {summary}").format(summary=sentences.summary(WORDS, counts)))
        out.words(_("Next: lichen activity --mark-read"))
    await tell_missing(out, client)


async def _show_threads(out: Output, client: "Client") -> None:
    threads = _listed(await client.call("activity.threads"))
    for each in threads:
        out.value(each, _thread_lines(each))
    if not threads:
        out.words(_("You have not followed or muted a thread."))


def _item_lines(item: JsonValue, names: Names, out: Output) -> str:
    detail = clean_line(text_member(item, "detail"))
    name = out.style(names.name(text_member(item, "author")), "bold")
    head = [
        out.style(local_time(number_member(item, "timestamp")), "dim"),
        sentences.sentence(WORDS, text_member(item, "kind"), detail).format(
            name=name, detail=detail
        ),
        out.style(short_id(text_member(item, "subject") or text_member(item, "key")), "dim"),
    ]
    if member(item, "isUnread"):
        head.append(out.style(_("new"), "yellow"))
    if not member(item, "isChecked"):
        head.append(_("not checked yet"))
    return _with_text("  ".join(head), item)


def _thread_lines(thread: JsonValue) -> str:
    state = sentences.state_words(WORDS, text_member(thread, "state"))
    return _with_text(f"{short_id(text_member(thread, 'thread'))}  {state}", thread)


def _with_text(head: str, value: JsonValue) -> str:
    text = clean_line(text_member(value, "text"))
    return f"{head}\n{indented(text)}" if text else head


def _listed(value: JsonValue) -> list[JsonValue]:
    return value if isinstance(value, list) else []
