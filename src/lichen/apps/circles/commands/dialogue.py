"""What ``lichen circle`` and ``lichen poll`` share: options, names, warnings and reports.

A command prints its result with ``out.value``, which writes JSON under ``--json``, and remarks for
people with ``out.info``. Names and titles are written by others, so they pass through ``safe_line``
before they reach the terminal. A *feed* id names a person.
"""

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
"""The exit codes that the help lists for a command that only looks something up."""
PUBLISHES = (*FINDS, Exit.INVALID, Exit.UNREACHABLE)
"""The exit codes that the help lists for a command that publishes."""
ID_CHARACTERS = 9
"""How many characters of an id a suggested command has. Commands accept such a beginning."""


def _percent(_context: click.Context, _param: click.Parameter, text: str | None) -> int | None:
    """Parse ``--quorum``, such as "50" or "50%"; None if it is absent.

    The peer checks the range.
    """
    match = re.fullmatch(r" *(\d{1,3}) *%? *", text or "")
    if text is not None and match is None:
        raise click.BadParameter(_("Write a whole percentage, such as 50."))
    return int(match[1]) if match else None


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
    """Return the feed ids for some typed names or ids. Raises ApiError.

    With ``PERSON``, the name of somebody who has moved to a new identity means the new key.
    Commands that remove or replace somebody pass ``FEED``, with which a name can still mean the old
    key.
    """
    return [await resolve_id(client, name_or_id, kind) for name_or_id in typed]


async def resolve_group_id(client: "Client", typed: str | None) -> str | None:
    """Return the id of the private group with a name or id; None for None. Raises ApiError.

    An empty text is looked up like any other, so that it is not taken for "no group", which means
    public.
    """
    return None if typed is None else (await resolve_group(client, typed)).id


async def wording_for(client: "Client", results: object, circle_id: str | None = None) -> Wording:
    """Return a ``Wording``, which writes sentences, with the name of everybody in some results.

    The wording cannot call the peer, so the names are fetched here. People have the names that they
    gave in the circle ``circle_id``. If ``results`` is itself a circle or a poll, its own id is
    used.
    """
    if isinstance(results, api.CircleSummary | api.PollSummary):
        circle_id = results.id
    names = Names(client, circle_id)
    await names.learn(feeds_of(results))
    return Wording(WORDS, names.name)


async def warn_of_side_effects(
    out: Output,
    client: "Client",
    details: api.CircleDetails,
    removed: Sequence[str],
    admitted: str | None = None,
) -> None:
    """Say who else loses or gets a circle's key if some people are removed for good.

    Such a removal changes the key of a private circle. ``admitted`` joins in the same step, and so
    is not shut out. Only the steward's ``details`` have a ``key_change``; for others nothing is
    said.
    """
    if details.key_change is not None:
        say = await wording_for(client, details.key_change, details.id)
        for sentence in side_effects(details.key_change, removed, say.people, admitted=admitted):
            out.alert(WORDS.translate(sentence))


def feeds_of(results: object) -> Iterator[FeedId]:
    """Yield every feed id in nested structs, dicts, lists and tuples, with repetitions."""
    if is_feed_id(results):
        yield results
    elif isinstance(results, msgspec.Struct):
        yield from feeds_of(msgspec.structs.astuple(results))
    elif isinstance(results, dict):
        yield from feeds_of([*results.items()])
    elif isinstance(results, list | tuple):
        for part in results:
            yield from feeds_of(part)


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
    """On a terminal, ask whether to go on. Raises ApiError if the answer is no.

    A script, or a command with ``--json``, goes on unasked. So does ``is_sure``, which is usually
    ``--yes``.
    """
    if not is_sure and out.can_ask() and not out.confirm(prompt):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


def report(out: Output, done: api.Done, *sentences: str) -> None:
    """Print the id of the circle or poll, and the sentences that are not empty.

    If the request has published no message, that is said first.
    """
    out.value(done, done.id)
    if not done.messages:
        out.info(_("Nothing to change; nothing was published."))
    for sentence in filter(None, sentences):
        out.info(safe_line(sentence))


def suggest(out: Output, target_id: str, *commands: str) -> None:
    """Print the command to run next, and then its alternatives.

    The first ``ID`` in each stands for the beginning of ``target_id``.
    """
    for index, command in enumerate(commands):
        line = "lichen " + command.replace("ID", target_id[:ID_CHARACTERS], 1)
        sentence = _("Or: {command}") if index else _("Next: {command}")
        out.info(sentence.format(command=line))
