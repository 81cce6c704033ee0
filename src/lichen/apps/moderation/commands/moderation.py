"""The commands ``mute``, ``unmute``, ``unblock``, ``hidden`` and ``blocklist``.

They call the ``moderation.`` methods (``api.py``), and their docstrings are the translated help.
``session.ask(..., id=FEED)`` turns a name or short id in the request into a whole id first.
``session.out.value`` prints its first argument with ``--json``, and otherwise its second.

Somebody is *hidden* by the owner's mute or block, by a subscribed *block list* (another person's
public blocks), or by the *threshold*: enough followed people block them. An option that is a pair
of flags is None if neither is given, and the command then only shows the current state.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.apps.moderation import api
from lichen.people.mutes import BLOCK, NAMED_MAX
from lichen.sdk import to_json
from lichen.sdk.cli import (
    ANY,
    DATA_EXITS,
    FEED,
    WORDS,
    Exit,
    Names,
    Session,
    _,
    command,
    indented,
    local_time,
    resolve_id,
    safe_line,
    short_id,
    usage_error,
)

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
"""The exit codes that the help lists."""
word_option = click.option("--word", metavar="TEXT", help=_("A word, phrase or #channel."))
if TYPE_CHECKING:
    from lichen.sdk.cli import Client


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
async def mute_command(
    session: Session, what: str | None, word: str | None, reason: str | None, until: str | None
) -> None:
    """Hide a person, the thread of a message, or messages with a word.

    The messages are still fetched and passed on. The mute is an encrypted message to yourself.
    """
    await _send_mute(session, api.Mute(what, word, reason=reason or "", until=until or ""))


@command("unmute", examples=("lichen unmute @anna", "lichen unmute --word finale"), exits=EXITS)
@click.argument("what", metavar="[ID]", required=False)
@word_option
async def unmute_command(session: Session, what: str | None, word: str | None) -> None:
    """End the mute of a person, a thread or a word."""
    await _send_mute(session, api.Unmute(what, word))


@command("unblock", examples=("lichen unblock @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
async def unblock_command(session: Session, who: str) -> None:
    """End a block. A private one ends privately, and an earlier follow returns."""
    _report_choice(session, await session.ask(api.Unblock(who), id=FEED))


def _report_choice(session: Session, answer: api.Changed) -> None:
    unchanged_text = _("Nothing to change; nothing was published.")
    session.out.value(answer, _("Your choice is saved.") if answer.changed else unchanged_text)


async def _send_mute(session: Session, request: api.MuteRequest) -> None:
    if (request.id is None) == (request.word is None):
        raise usage_error(_("Give either an id or --word."))
    _report_choice(session, await session.ask(request, id=ANY))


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
    misplaced_option = always_show if who is None else threshold
    if misplaced_option is not None:
        raise usage_error(_("Give an id with --always-show, and none with --threshold."))
    if who is not None and always_show is not None:
        _report_choice(session, await session.ask(api.SetShown(who, always_show), id=FEED))
    elif threshold is not None:
        _report_choice(session, await session.ask(api.SetThreshold(threshold)))
    else:
        async with session.client() as client:
            feed = None if who is None else await resolve_id(client, who, FEED)
            await _show_hidden(session, client, feed)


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
    if subscribe is not None:
        _report_choice(session, await session.ask(api.SetList(who, subscribe), id=FEED))
        return
    async with session.client() as client:
        feed = await resolve_id(client, who, FEED)
        names = Names(client)
        listed = [person async for person in api.PreviewList(feed).stream(client)]
        await names.learn(person.feed for person in listed)
    effects = {
        "new": _("hidden by this list"),
        "hidden": _("hidden already"),
        "spared": _("stays visible"),
    }
    for person in listed:
        session.out.value(
            person, _join_columns(names.name(person.feed), effects[person.effect], person.reason)
        )
    session.out.flush()  # so that the list comes before the hint, which goes to standard error
    if listed:
        session.out.info(_("This is a preview. To apply it, add: --subscribe"))
    else:
        session.out.info(_("No public blocks by them are known here."))


async def _show_hidden(session: Session, client: "Client", feed: str | None) -> None:
    """Print why ``feed`` is hidden or, for None, all hidden people and the owner's settings."""
    people = [person async for person in api.ListHidden(feed).stream(client)]
    names = Names(client)
    await names.learn(named for person in people for named in (person.feed, *person.reasons))
    lines = [line for person in people for line in _person_lines(person, names)]
    lines = lines or [_("Their messages are shown.") if feed else _("Nobody is hidden.")]
    json_data = {"people": people}
    if not feed:
        settings = await api.GetSettings().call(client)
        await names.learn([*settings.lists, *settings.shown])
        lines += _setting_lines(settings, names)
        json_data |= msgspec.structs.asdict(settings)
    session.out.value(to_json(json_data), "\n".join(lines))


def _person_lines(person: api.Person, names: Names) -> Iterator[str]:
    """Yield a line on why a person is hidden, and one for each reason that somebody gave."""
    blocker_names = ", ".join(map(names.name, list(person.reasons)[:NAMED_MAX]))
    cause = person.cause.sentence(WORDS).format(people=blocker_names)
    if person.cause.kind == BLOCK and person.is_private:
        cause = _("Blocked by you, privately.")
    yield _join_columns(names.name(person.feed), cause, _until_text(person.until_ms))
    for feed, reason in person.reasons.items():
        if reason:
            yield indented(f"{names.name(feed)}: {safe_line(reason)}")


def _setting_lines(settings: api.Settings, names: Names) -> Iterator[str]:
    for word in settings.words:
        yield _join_columns(
            f"“{word.word}”", _("Muted by you."), _until_text(word.until), word.reason
        )
    for thread in settings.threads:
        muted = _("You muted this thread.")
        yield _join_columns(
            short_id(thread.thread), thread.text, muted, _until_text(thread.until), thread.reason
        )
    for feed in settings.lists:
        yield _join_columns(names.name(feed), _("You subscribe to their block list."))
    for feed in settings.shown:
        yield _join_columns(names.name(feed), _("Blocks by others do not hide them."))
    if needed := settings.threshold:
        yield _("Somebody is hidden when {n} of the people you follow block them.").format(n=needed)
    else:
        yield _("Blocks by the people you follow are ignored.")


def _join_columns(*parts: str) -> str:
    """Return the parts that are not empty as one line, made safe for the terminal."""
    return "  ".join(map(safe_line, filter(None, parts)))


def _until_text(until_ms: float | None) -> str:
    """Return the sentence about the end of a mute; "" if it has no end."""
    return _("Until {time}.").format(time=local_time(until_ms)) if until_ms else ""
