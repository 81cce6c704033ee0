"""Publish the text of a command, with its attachments and ``@Name`` mentions.

If a name is ambiguous, the user is asked on a terminal. Without one, nothing is published, and the
error lists the possible ``--mention`` options.
"""

import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

import click
from msgspec.structs import replace

from lichen.cli.command import usage_error
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.members import list_member, member, text_member
from lichen.cli.output import AmbiguousId, Output
from lichen.cli.publishing import attach_files, check_files, read_stdin
from lichen.cli.retry import offer_retry
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue
from lichen.system import shell

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.node.interface.requests import Request

Result = TypeVar("Result")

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


class TypedText(NamedTuple):
    """The text of a command that publishes, and the values of its options."""

    text: str
    is_piped: bool
    is_dry_run: bool
    mentions: Sequence[str]
    files: Sequence[Path] = ()
    descriptions: Sequence[str] = ()

    def offer_retry(self, session: Session, *words: str) -> AbstractContextManager[None]:
        """Return ``offer_retry`` for a command that starts with ``words`` and ends with this."""
        text = self.text
        return offer_retry(
            session,
            *words,
            *(word for each in self.mentions for word in ("--mention", each)),
            *(word for each in self.files for word in ("--attach", str(each))),
            *(word for each in self.descriptions for word in ("--describe", each)),
            *(["-"] if self.is_piped else ["--", text] if text.startswith("-") else [text]),
            piped=text if self.is_piped else None,
            is_dry_run=self.is_dry_run,
        )


def read_text(text: str, encoding: str | None, **options: Any) -> TypedText:
    """Return a post's text, from standard input for ``-``, with its options. Raises ApiError."""
    typed = TypedText(read_stdin(encoding).strip() if text == "-" else text, text == "-", **options)
    if not typed.text.strip() and not typed.files:
        raise usage_error(_("There is no text to publish."))
    check_files(typed.files, typed.descriptions)
    return typed


async def publish_text(
    session: Session, client: "Client", request: "Request[Result]", typed: TypedText
) -> Result:
    """Send a request with a text, its attachments and its mentions filled in.

    Asks the user who is meant by each ambiguous ``@Name``. Raises AmbiguousId if it cannot ask:
    without a terminal, with ``--json``, or if the text was piped.
    """
    out, is_private = session.out, request.IS_PRIVATE
    # In a private request and its result, "people" are the readers.
    choices, named = ("mentions", "named") if is_private else ("people", "people")
    chosen = await parse_mentions(client, typed.mentions)
    attached = typed.text, typed.files, typed.descriptions
    text = await attach_files(
        out, client, *attached, is_private=is_private, is_dry_run=typed.is_dry_run
    )
    request = replace(request, **{"text": text, "dry_run": typed.is_dry_run, choices: chosen})
    if "@" not in text or getattr(request, "as_written", False):
        return await request.call(client)
    look = await client.call(request.METHOD, *replace(request, dry_run=True).to_args())
    if asked := [each for each in list_member(look, named) if member(each, "isOpen")]:
        names = Names(client)
        fitting = [one for each in asked for one in list_member(each, "candidates")]
        await names.learn(ref for one in fitting for ref in _ids(one))
        if out.is_json:
            out.line_of_json(look)
        if out.is_json or typed.is_piped or not _has_terminal(out):
            raise _ambiguous_mentions(asked, names)
        chosen |= {text_member(each, "name"): _ask(each, names) for each in asked}
    answer = await replace(request, **{choices: chosen}).call(client)
    if unknown := [f"@{safe_line(str(name), 40)}" for name in list_member(look, "unknown")]:
        words = _("You know nobody called {names}: this stays plain text.")
        out.info(words.format(names=", ".join(unknown)))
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
            lines.append(f"--mention {shell.quote(f'{name}={refs[-1]}')}  {_known(one, names)}")
        lines.append(f"--mention {shell.quote(f'{name}=')}  {_('nobody')}")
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
