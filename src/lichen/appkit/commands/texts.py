"""Publish the text of a command, with its attachments and ``@Name`` mentions.

If a name is ambiguous, the user is asked on a terminal. Without one, nothing is published, and the
error lists the possible ``--mention`` options.
"""

import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click
import msgspec
from msgspec.structs import replace

from lichen.sdk import ApiError, Published, Request
from lichen.sdk.cli import (
    AmbiguousId,
    Names,
    Output,
    Session,
    _,
    attach_files,
    check_files,
    offer_retry,
    parse_mentions,
    read_stdin,
    safe_line,
    usage_error,
)
from lichen.system import shell

if TYPE_CHECKING:
    from lichen.appkit.private_requests import PublishedPrivately
    from lichen.sdk.cli import Client


NAMES_OFFERED_MAX = 3
_KNOWN = {
    "named": _("you gave them this name"),
    "followed": _("you follow them"),
    "thread": _("wrote in this thread"),
}


class _Candidate(msgspec.Struct, frozen=True):
    """Somebody whom a name may mean, and how the owner knows them."""

    id: str
    known: str
    by: list[str]


class _WrittenName(msgspec.Struct, frozen=True, rename="camel"):
    """A name in a text, as a dry run describes it in ``Published.people``."""

    name: str
    is_open: bool
    candidates: list[_Candidate]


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
        arguments = list(words)
        for mention in self.mentions:
            arguments += ["--mention", mention]
        for file in self.files:
            arguments += ["--attach", str(file)]
        for description in self.descriptions:
            arguments += ["--describe", description]
        if self.is_piped:
            arguments.append("-")
        elif self.text.startswith("-"):
            arguments += ["--", self.text]
        else:
            arguments.append(self.text)
        piped = self.text if self.is_piped else None
        return offer_retry(session, *arguments, piped=piped, is_dry_run=self.is_dry_run)


def read_text(
    text: str,
    encoding: str | None,
    mentions: Sequence[str],
    files: Sequence[Path] = (),
    descriptions: Sequence[str] = (),
    *,
    is_dry_run: bool,
) -> TypedText:
    """Return a post's text, from standard input for ``-``, with its options. Raises ApiError."""
    is_piped = text == "-"
    if is_piped:
        text = read_stdin(encoding).strip()
    if not text.strip() and not files:
        raise usage_error(_("There is no text to publish."))
    check_files(files, descriptions)
    return TypedText(text, is_piped, is_dry_run, mentions, files, descriptions)


async def publish_text[Result: "Published | PublishedPrivately"](
    session: Session, client: "Client", request: Request[Result], typed: TypedText
) -> Result:
    """Send a request with a text, its attachments and its mentions filled in.

    Asks the user who is meant by each ambiguous ``@Name``. Raises AmbiguousId if it cannot ask:
    without a terminal, with ``--json``, or if the text was piped.
    """
    out = session.out
    await _warn_if_deleted(out, client, request, typed)
    is_private = request.IS_PRIVATE
    # In a private request and its result, "people" are the readers.
    choices = "mentions" if is_private else "people"
    chosen = await parse_mentions(client, typed.mentions)
    text = await attach_files(
        out,
        client,
        typed.text,
        typed.files,
        typed.descriptions,
        is_private=is_private,
        is_dry_run=typed.is_dry_run,
    )
    request = replace(request, **{"text": text, "dry_run": typed.is_dry_run, choices: chosen})
    if "@" not in text or getattr(request, "as_written", False):
        return await request.call(client)
    preview = await replace(request, dry_run=True).call(client)
    if asked := _open_names(preview):
        names = Names(client)
        candidates = [one for each in asked for one in each.candidates]
        await names.learn(ref for one in candidates for ref in (one.id, *one.by))
        if out.is_json:
            out.line_of_json(preview)
        if out.is_json or typed.is_piped or not _has_terminal(out):
            raise _ambiguous_mentions(asked, names)
        chosen |= {each.name: _ask(each, names) for each in asked}
    answer = await replace(request, **{choices: chosen}).call(client)
    revealed = (preview.circle_names if isinstance(preview, Published) else None) or []
    for name in revealed:
        words = _("{name} is a name from a private circle, and everybody can read it in this text.")
        out.warning(words.format(name=f"@{safe_line(name, 60)}"))
    strangers = [e for e in preview.unknown or () if not any(n.startswith(e) for n in revealed)]
    if unknown := [f"@{safe_line(name, 40)}" for name in strangers]:
        words = _("You know nobody called {names}: this stays plain text.")
        out.info(words.format(names=", ".join(unknown)))
        if meant := await _whole_names(client, strangers):
            out.info(_("Did you mean: {choices}").format(choices=", ".join(meant)))
    return answer


async def _warn_if_deleted(
    out: Output, client: "Client", request: object, typed: TypedText
) -> None:
    """Warn of a reply to a deleted message. A terminal asks, and raises ApiError on a no."""
    keys = (getattr(request, name, None) for name in ("answers", "quote", "root"))
    key = next(filter(None, keys), None)
    if key is None or not await _is_deleted(client, key):
        return
    out.warning(_("You are replying to a message that its author has deleted."))
    may_ask = out.can_ask() and not (typed.is_dry_run or typed.is_piped)
    if may_ask and not out.confirm(_("Reply anyway?")):
        raise ApiError("refused", _("Nothing was published."))


async def _is_deleted(client: "Client", key: str) -> bool:
    try:
        found = await client.call("social.locate", {"id": key, "private": True})
    except ApiError:  # a thread whose first message is missing can have replies
        return False
    return isinstance(found, dict) and found.get("isDeleted") is True


async def _whole_names(client: "Client", parts: Sequence[str]) -> list[str]:
    """Return ``@Name`` for a few followed people whose name has one of these words."""
    from lichen.people.rules import plain_name  # noqa: PLC0415 (rarely needed)

    found: list[str] = []
    with suppress(ApiError):  # the text is published, so the command must not fail
        for part in parts[:NAMES_OFFERED_MAX]:
            people: Any = await client.call("social.followsByName", part)
            names = (safe_line(each["name"], 40) for each in people)
            found += [f"@{name}" for name in names if plain_name(part) in plain_name(name).split()]
    return found[:NAMES_OFFERED_MAX]


def _open_names(preview: "Published | PublishedPrivately") -> list[_WrittenName]:
    """Return the names for which the result of a dry run has several candidates and no choice."""
    named = preview.people if isinstance(preview, Published) else preview.named
    return [each for each in msgspec.convert(named or [], list[_WrittenName]) if each.is_open]


def _ambiguous_mentions(asked: Sequence[_WrittenName], names: Names) -> AmbiguousId:
    """Return an error that lists each candidate with the option that selects them."""
    lines = []
    refs = []
    for each in asked:
        name = safe_line(each.name)
        for one in each.candidates:
            refs.append(one.id)
            lines.append(f"--mention {shell.quote(f'{name}={one.id}')}  {_known(one, names)}")
        lines.append(f"--mention {shell.quote(f'{name}=')}  {_('nobody')}")
    called = ", ".join(f"@{safe_line(each.name)}" for each in asked)
    error = AmbiguousId(called, refs, lines)
    error.hint = _("Nothing was published. Add the --mention option for the person you mean.")
    return error


def _ask(asked: _WrittenName, names: Names) -> str | None:
    """Ask on the terminal who is meant by a name; None for nobody."""
    candidates = asked.candidates
    click.echo(_("Who is @{name}?").format(name=safe_line(asked.name)), err=True)
    for number, one in enumerate(candidates, start=1):
        line = f"{names.name(one.id)}  {_known(one, names)}"
        click.echo(f"  {number}  {line}", err=True)
    click.echo(f"  0  {_('nobody')}", err=True)
    number = click.prompt(_("Number"), type=click.IntRange(0, len(candidates)), err=True)
    return candidates[number - 1].id if number else None


def _known(one: _Candidate, names: Names) -> str:
    """Describe how the owner knows a candidate."""
    if one.known in _KNOWN:
        return _KNOWN[one.known]
    by = ", ".join(map(names.name, one.by))
    return _("followed by {names}").format(names=by)


def _has_terminal(out: Output) -> bool:
    return sys.stdin.isatty() and out.is_error_tty
