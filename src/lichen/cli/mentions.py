"""Resolve ``@Name`` mentions in a text before it is published.

If a name is ambiguous, the user is asked on a terminal. Without one, nothing is published, and the
error lists the possible ``--mention`` options.
"""

import shlex
import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

import click

from lichen.cli.command import usage_error
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.output import AmbiguousId, Output
from lichen.cli.session import Session, list_member, member, text_member
from lichen.cli.terminal import safe_line
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.api.client import Client

_KNOWN = {
    "named": _("you gave them this name"),
    "followed": _("you follow them"),
    "thread": _("wrote in this thread"),
}


mention_option = click.option(
    "--mention",
    "mentions",
    metavar="NAME=ID",
    multiple=True,
    help=_("Whom @NAME in the text mentions; NAME= means nobody."),
)
"""Adds ``--mention`` to a command, which receives ``mentions`` for ``parse_mentions``."""


class PostMethod(NamedTuple):
    """An API method that publishes a text with mentions.

    ``choices`` is the request member that maps names to ids. ``named`` is the member in which a dry
    run lists the names that it found.
    """

    method: str = "social.post"
    choices: str = "people"
    named: str = "people"


PUBLIC_POST = PostMethod()
PRIVATE_POST = PostMethod("private.write", "mentions", "named")
"""The ``PostMethod`` for a private message."""
GROUP_POST = PostMethod("groups.write", "mentions", "named")


async def publish_with_mentions(
    session: Session,
    client: "Client",
    request: dict[str, JsonValue],
    *,
    is_piped: bool,
    way: PostMethod = PUBLIC_POST,
) -> JsonValue:
    """Call a method that publishes ``request["text"]``, and return its result.

    Asks the user who is meant by each ambiguous ``@Name``. Raises AmbiguousId if it cannot ask:
    without a terminal, with ``--json``, or if the text ``is_piped``.
    """
    if "@" not in str(request["text"]) or request.get("asWritten"):
        return await client.call(way.method, request)
    look = await client.call(way.method, {**request, "dryRun": True})
    asked = [each for each in list_member(look, way.named) if member(each, "isOpen")]
    if asked:
        names = Names(client)
        fitting = [one for each in asked for one in list_member(each, "candidates")]
        await names.learn(ref for one in fitting for ref in _ids(one))
        if session.out.is_json or is_piped or not _has_terminal(session.out):
            if session.out.is_json:
                session.out.line_of_json(look)
            raise _ambiguous_mentions(asked, names)
        given = member(request, way.choices)
        chosen = {text_member(each, "name"): _ask(each, names) for each in asked}
        choices = {**(given if isinstance(given, dict) else {}), **chosen}
        request = {**request, way.choices: choices}
    answer = await client.call(way.method, request)
    unknown = [f"@{safe_line(str(name), 40)}" for name in list_member(look, "unknown")]
    if unknown:
        words = _("You know nobody called {names}: this stays plain text.")
        session.out.info(words.format(names=", ".join(unknown)))
    return answer


async def parse_mentions(client: "Client", given: Sequence[str]) -> dict[str, JsonValue]:
    """Parse the values of ``--mention`` into an id or None for each name. Raises ApiError."""
    people: dict[str, JsonValue] = {}
    for each in given:
        name, sign, ref = each.partition("=")
        if not name or not sign:
            raise usage_error(
                _("--mention takes NAME=ID, not {text}.").format(text=safe_line(each, 60)),
                _("NAME= without an id means nobody."),
            )
        people[name] = await resolve_id(client, ref, FEED) if ref else None
    return people


def _ambiguous_mentions(asked: Sequence[JsonValue], names: Names) -> AmbiguousId:
    """Return an error that lists each candidate with the option that selects them."""
    lines, refs = [], []
    for each in asked:
        name = safe_line(text_member(each, "name"))
        for one in list_member(each, "candidates"):
            refs.append(text_member(one, "id"))
            lines.append(f"--mention {shlex.quote(f'{name}={refs[-1]}')}  {_known(one, names)}")
        lines.append(f"--mention {shlex.quote(f'{name}=')}  {_('nobody')}")
    called = ", ".join(f"@{safe_line(text_member(each, 'name'))}" for each in asked)
    error = AmbiguousId(called, refs, lines)
    error.hint = _("Nothing was published. Add the --mention option for the person you mean.")
    return error


def _ask(asked: JsonValue, names: Names) -> JsonValue:
    """Ask on the terminal who is meant by a name; None for nobody."""
    fitting = list_member(asked, "candidates")
    click.echo(_("Who is @{name}?").format(name=safe_line(text_member(asked, "name"))), err=True)
    for number, one in enumerate(fitting, start=1):
        line = f"{names.name(text_member(one, 'id'))}  {_known(one, names)}"
        click.echo(f"  {number}  {line}", err=True)
    click.echo(f"  0  {_('nobody')}", err=True)
    number = click.prompt(_("Number"), type=click.IntRange(0, len(fitting)), err=True)
    return text_member(fitting[number - 1], "id") if number else None


def _known(one: JsonValue, names: Names) -> str:
    """Describe how the owner knows a candidate."""
    way = text_member(one, "known")
    if way in _KNOWN:
        return _KNOWN[way]
    by = ", ".join(names.name(str(ref)) for ref in list_member(one, "by"))
    return _("followed by {names}").format(names=by)


def _ids(one: JsonValue) -> list[str]:
    return [text_member(one, "id"), *map(str, list_member(one, "by"))]


def _has_terminal(out: Output) -> bool:
    return sys.stdin.isatty() and out.is_error_tty
