"""What ``lichen circle`` and ``lichen poll`` share: options, names, warnings and reports."""

import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.appkit.commands.groups import resolve_group
from lichen.apps.circles import api
from lichen.apps.circles.membership.key_change import side_effects
from lichen.apps.circles.wording import Wording
from lichen.feed.circles import RULES
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError
from lichen.sdk.cli import (
    DATA_EXITS,
    PERSON,
    WORDS,
    Exit,
    Names,
    Output,
    _,
    resolve_id,
    safe_line,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)
PUBLISHES = (*FINDS, Exit.INVALID, Exit.UNREACHABLE)
ID_CHARACTERS = 9
"""The beginning of an id that suggested commands use."""


def _percent(_context: click.Context, _param: click.Parameter, text: str | None) -> int | None:
    found = re.fullmatch(r" *(\d{1,3}) *%? *", text or "")
    if text is not None and found is None:
        raise click.BadParameter(_("Write a whole percentage, such as 50."))
    return int(found[1]) if found else None


rule_option = click.option(
    "--pass",
    "rule",
    type=click.Choice(RULES, case_sensitive=False),
    help=_("What a proposal needs to pass. Consent is a majority without a veto."),
)
quorum_option = click.option(
    "--quorum",
    metavar="PERCENT",
    callback=_percent,
    help=_("The share of the members who must answer a proposal."),
)


def now_ms() -> float:
    """Return the time of this machine."""
    return time.time() * 1000


async def resolve_people(client: "Client", typed: Iterable[str], kind: str = PERSON) -> list[str]:
    """Return the feeds for some names or ids. Raises ApiError."""
    return [await resolve_id(client, each, kind) for each in typed]


async def resolve_group_id(client: "Client", typed: str | None) -> str | None:
    """Return the id of the group with a name or id, if one is given. Raises ApiError."""
    return None if typed is None else (await resolve_group(client, typed)).id


async def wording_for(client: "Client", shown: object, circle: str | None = None) -> Wording:
    """Return a wording that knows the name of everybody in some results, as a circle has it.

    A circle or a poll needs no ``circle``.
    """
    if isinstance(shown, api.CircleSummary | api.PollSummary):
        circle = shown.id
    names = Names(client, circle)
    await names.learn(feeds_of(shown))
    return Wording(WORDS, names.name)


async def warn_of_side_effects(
    out: Output,
    client: "Client",
    one: api.CircleDetails,
    removed: Sequence[str],
    admitted: str | None = None,
) -> None:
    """Say who else loses or gets a circle's key if some people are removed for good."""
    if one.key_change is not None:
        say = await wording_for(client, one.key_change, one.id)
        for each in side_effects(one.key_change, removed, say.people, admitted=admitted):
            out.alert(WORDS.translate(each))


def feeds_of(shown: object) -> Iterator[FeedId]:
    """Yield the feeds that occur in some results."""
    if is_feed_id(shown):
        yield shown
    elif isinstance(shown, msgspec.Struct):
        yield from feeds_of(msgspec.structs.astuple(shown))
    elif isinstance(shown, dict):
        yield from feeds_of([*shown.items()])
    elif isinstance(shown, list | tuple):
        for each in shown:
            yield from feeds_of(each)


def readers(*, is_private: bool) -> str:
    """Return who can read a circle or a poll, in one word."""
    return _("private") if is_private else _("public")


def facts(labelled: Mapping[str, str]) -> list[str]:
    """Return a line for each fact that is not empty."""
    return [f"{label}: {safe_line(fact)}" for label, fact in labelled.items() if fact]


def section(out: Output, title: str, lines: Iterable[str]) -> list[str]:
    """Return a heading with indented lines, or nothing if there are none."""
    body = [f"  {line}" for line in lines]
    return ["", out.style(title, "bold"), *body] if body else []


def confirm(out: Output, prompt: str, *, is_sure: bool = False) -> None:
    """On a terminal, ask whether to go on. Raises ApiError if the answer is no."""
    if not is_sure and out.can_ask() and not out.confirm(prompt):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


def report(out: Output, done: api.Done, *sentences: str) -> None:
    """Print the id of what has changed, and some sentences; or say that nothing has."""
    out.value(done, done.id)
    if not done.messages:
        out.info(_("Nothing to change; nothing was published."))
    for each in filter(None, sentences):
        out.info(safe_line(each))


def suggest(out: Output, key: str, *commands: str) -> None:
    """Print the command to run next and its alternatives, with the start of an id for ``ID``."""
    for index, each in enumerate(commands):
        line = "lichen " + each.replace("ID", key[:ID_CHARACTERS], 1)
        words = _("Or: {command}") if index else _("Next: {command}")
        out.info(words.format(command=line))
