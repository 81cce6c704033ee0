"""``mute``, ``unmute``, ``unblock``, ``hidden`` and ``blocklist``."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import click

from lichen.cli.command import OPENS_DATA, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import ANY, FEED, Names, resolve
from lichen.cli.rendering import indented, local_time
from lichen.cli.session import Session, member, number_member, text_member
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.people.hiding.rules import BLOCK, NAMED_MAX, Cause

EXITS = (*OPENS_DATA, Exit.NOT_FOUND, Exit.UNREACHABLE)
word_option = click.option("--word", metavar="TEXT", help=_("A word, phrase or #channel."))
if TYPE_CHECKING:
    from lichen.node.client import Client



@command(
    "mute",
    examples=(
        'lichen mute @anna --reason "too many photos"',
        "lichen mute %Zk3p --until 7d",
        'lichen mute --word "season finale" --until 2030-01-31',
    ),
    exits=EXITS,
)
@click.argument("what", metavar="[ID]", required=False)
@word_option
@click.option("--reason", metavar="TEXT", help=_("Why; only you can read it."))
@click.option("--until", metavar="END", help=_("The last day, or a span such as 12h, 7d or 2w."))
async def mute_command(session: Session, what: str | None, **options: JsonValue) -> None:
    """Hide a person, the thread of a message, or messages with a word.

    The messages are still fetched and passed on. The mute is an encrypted message to yourself.
    """
    await _mute(session, "moderation.mute", what, options)


@command("unmute", examples=("lichen unmute @anna", "lichen unmute --word finale"), exits=EXITS)
@click.argument("what", metavar="[ID]", required=False)
@word_option
async def unmute_command(session: Session, what: str | None, word: str | None) -> None:
    """End the mute of a person, a thread or a word."""
    await _mute(session, "moderation.unmute", what, {"word": word})


@command("unblock", examples=("lichen unblock @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
async def unblock_command(session: Session, who: str) -> None:
    """End a block. A private one ends privately, and an earlier follow returns."""
    async with session.client() as client:
        answer = await client.call("moderation.unblock", {"id": await resolve(client, who, FEED)})
    report_choice(session, answer)


def report_choice(session: Session, answer: JsonValue) -> None:
    """Say whether a decision changed anything."""
    same = _("Nothing to change; nothing was published.")
    session.out.value(answer, _("Your choice is saved.") if member(answer, "changed") else same)


async def _mute(
    session: Session, method: str, what: str | None, options: dict[str, JsonValue]
) -> None:
    if (what is None) == (options["word"] is None):
        raise usage_error(_("Give either an id or --word."))
    async with session.client() as client:
        subject = None if what is None else await resolve(client, what, ANY)
        answer = await client.call(method, {**options, "id": subject})
    report_choice(session, answer)






@command(
    "hidden",
    examples=(
        "lichen hidden",
        "lichen hidden @anna",
        "lichen hidden @anna --always-show",
        "lichen hidden --no-threshold",
    ),
    exits=EXITS,
)
@click.argument("who", metavar="[ID]", required=False)
@click.option(
    "--always-show/--no-always-show",
    default=None,
    help=_("Show this person whoever else blocks them."),
)
@click.option(
    "--threshold/--no-threshold",
    default=None,
    help=_("Hide whom enough of the people you follow block."),
)
async def hidden_command(
    session: Session, who: str | None, always_show: bool | None, threshold: bool | None
) -> None:
    """List hidden people, muted words and threads, and subscribed block lists.

    With an id, tell by whom and why that person is hidden.
    """
    if (always_show if who is None else threshold) is not None:
        raise usage_error(_("Give an id with --always-show, and none with --threshold."))
    async with session.client() as client:
        feed = None if who is None else await resolve(client, who, FEED)
        method, is_on = ("setShown", always_show) if feed else ("setThreshold", threshold)
        if is_on is None:
            await _show_hidden(session, client, feed)
        else:
            answer = await client.call(f"moderation.{method}", {"id": feed, "on": is_on})
            report_choice(session, answer)


@command(
    "blocklist",
    examples=("lichen blocklist @anna", "lichen blocklist @anna --subscribe"),
    exits=EXITS,
)
@click.argument("who", metavar="ID")
@click.option(
    "--subscribe/--unsubscribe", default=None, help=_("Hide whom they block, now and later.")
)
async def blocklist_command(session: Session, who: str, subscribe: bool | None) -> None:
    """Show whom somebody blocks in public, and whom a subscription would hide from you.

    A subscription is private, and hides nobody you follow.
    """
    async with session.client() as client:
        feed, names = await resolve(client, who, FEED), Names(client)
        if subscribe is not None:
            answer = await client.call("moderation.setList", {"id": feed, "on": subscribe})
            report_choice(session, answer)
            return
        listed = await _items(client, "moderation.preview", feed)
        await names.learn(text_member(each, "feed") for each in listed)
    effects = {
        "new": _("hidden by this list"),
        "hidden": _("hidden already"),
        "spared": _("stays visible"),
    }
    for each in listed:
        name, effect = names.name(text_member(each, "feed")), effects[text_member(each, "effect")]
        session.out.value(each, _line(each, name, effect))
    session.out.flush()
    if listed:
        session.out.words(_("This is a preview. To apply it, add: --subscribe"))
    else:
        session.out.words(_("No public blocks by them are known here."))


async def _show_hidden(session: Session, client: "Client", feed: str | None) -> None:
    people, names = await _items(client, "moderation.hidden", feed), Names(client)
    settings = {} if feed else await client.call("moderation.settings")
    assert isinstance(settings, dict), "the method answers an object"
    await names.learn(who for one in people for who in (text_member(one, "feed"), *_reasons(one)))
    await names.learn(str(who) for part in ("lists", "shown") for who in _listed(settings, part))
    lines = [line for each in people for line in _person_lines(each, names)]
    lines = lines or [_("Their messages are shown.") if feed else _("Nobody is hidden.")]
    if settings:
        lines += _setting_lines(settings, names)
    session.out.value({"people": people, **settings}, "\n".join(lines))


def _person_lines(person: JsonValue, names: Names) -> Iterator[str]:
    kind, reasons = text_member(person, "cause", "kind"), _reasons(person)
    named = ", ".join(map(names.name, [*reasons][:NAMED_MAX]))
    cause = Cause(kind).sentence(WORDS).format(people=named)
    if kind == BLOCK and member(person, "isPrivate"):
        cause = _("Blocked by you, privately.")
    yield _line(person, names.name(text_member(person, "feed")), cause)
    for who, reason in reasons.items():
        if reason:
            yield indented(f"{names.name(who)}: {clean_line(str(reason))}")


def _setting_lines(settings: JsonValue, names: Names) -> Iterator[str]:
    for each in _listed(settings, "words"):
        yield _line(each, f"“{text_member(each, 'word')}”", _("Muted by you."))
    for each in _listed(settings, "threads"):
        thread = short_id(text_member(each, "thread"))
        yield _line(each, thread, text_member(each, "text"), _("You muted this thread."))
    for each in _listed(settings, "lists"):
        yield _line(None, names.name(str(each)), _("You subscribe to their block list."))
    for each in _listed(settings, "shown"):
        yield _line(None, names.name(str(each)), _("Blocks by others do not hide them."))
    if needed := member(settings, "threshold"):
        yield _("Somebody is hidden when {n} of the people you follow block them.").format(n=needed)
    else:
        yield _("Blocks by the people you follow are ignored.")


def _line(item: JsonValue, *parts: str) -> str:
    """Return some texts in a line, and then the end and the reason that an item has."""
    until = number_member(item, "until")
    end = _("Until {time}.").format(time=local_time(until)) if until else ""
    return "  ".join(map(clean_line, filter(None, (*parts, end, text_member(item, "reason")))))


async def _items(client: "Client", method: str, feed: str | None) -> list[JsonValue]:
    return [item async for item in client.source(method, {"id": feed})]


def _reasons(person: JsonValue) -> dict[str, JsonValue]:
    return found if isinstance(found := member(person, "reasons"), dict) else {}


def _listed(value: JsonValue, name: str) -> list[JsonValue]:
    return found if isinstance(found := member(value, name), list) else []
