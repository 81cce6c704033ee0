"""Publishes the text of a command, with its attachments and ``@Name`` mentions.

The commands for posts, articles and private messages collect their input in a ``TypedText``, and
pass it to ``publish_text`` with a request for the peer. The peer turns each ``@Name`` into a link
to a person. A name is *open* if it matches several people and no ``--mention NAME=ID`` chooses one.

So a text with an "@" is first sent as a *dry run*, which publishes nothing and reports the names.
For an open name, the user is asked on a terminal. Without one, nothing is published, and the error
lists the possible ``--mention`` options.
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
"""How many unknown names are looked up after publishing, and how many names are suggested."""
_HOW_KNOWN = {
    "named": _("you gave them this name"),
    "followed": _("you follow them"),
    "thread": _("wrote in this thread"),
}


class _Candidate(msgspec.Struct, frozen=True):
    """Somebody whom a name may mean, and how the owner knows them."""

    id: str
    known: str
    """A key of ``_HOW_KNOWN``, or "nearby" for somebody whom the people in ``by`` follow."""
    by: list[str]


class _WrittenName(msgspec.Struct, frozen=True, rename="camel"):
    """A name in a text, as the result of a dry run describes it."""

    name: str
    is_open: bool
    candidates: list[_Candidate]


class TypedText(NamedTuple):
    """The text of a command that publishes, and the values of its options."""

    text: str
    is_piped: bool
    """The text came from standard input, which therefore cannot answer a question."""
    is_dry_run: bool
    mentions: Sequence[str]
    """The values of ``--mention``: ``NAME=ID``, or ``NAME=`` for nobody."""
    files: Sequence[Path] = ()
    descriptions: Sequence[str] = ()
    """The values of ``--describe``, which describe ``files`` in their order."""

    def offer_retry(self, session: Session, *command: str) -> AbstractContextManager[None]:
        """Return a context that adds the command line to an ApiError, so that no text is lost.

        ``command`` are the arguments between ``lichen`` and the options of this text.
        """
        arguments = list(command)
        for mention in self.mentions:
            arguments += ["--mention", mention]
        for file in self.files:
            arguments += ["--attach", str(file)]
        for description in self.descriptions:
            arguments += ["--describe", description]
        if self.is_piped:
            arguments.append("-")
        elif self.text.startswith("-"):  # it would be read as an option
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
    return TypedText(
        text=text,
        is_piped=is_piped,
        is_dry_run=is_dry_run,
        mentions=mentions,
        files=files,
        descriptions=descriptions,
    )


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
    choices_field = "mentions" if is_private else "people"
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
    request = replace(request, **{"text": text, "dry_run": typed.is_dry_run, choices_field: chosen})
    if "@" not in text or getattr(request, "as_written", False):
        return await request.call(client)

    preview = await replace(request, dry_run=True).call(client)
    if open_names := _open_names(preview):
        names = Names(client)
        candidates = [candidate for name in open_names for candidate in name.candidates]
        await names.learn(ref for candidate in candidates for ref in (candidate.id, *candidate.by))
        if out.is_json:  # a program gets the candidates before the error
            out.line_of_json(preview)
        if out.is_json or typed.is_piped or not _has_terminal(out):
            raise _ambiguous_mentions(open_names, names)
        chosen |= {written.name: _ask(written, names) for written in open_names}
    answer = await replace(request, **{choices_field: chosen}).call(client)

    revealed = (preview.circle_names if isinstance(preview, Published) else None) or []
    for name in revealed:
        note = _("{name} is a name from a private circle, and everybody can read it in this text.")
        out.warning(note.format(name=f"@{safe_line(name, 60)}"))
    # A name from a private circle matches nobody in a public text, but the owner does know it.
    unmatched = [
        name
        for name in preview.unknown or ()
        if not any(circle_name.startswith(name) for circle_name in revealed)
    ]
    if unknown := [f"@{safe_line(name, 40)}" for name in unmatched]:
        note = _("Not recognised as a mention: {names}. This stays plain text.")
        out.info(note.format(names=", ".join(unknown)))
        if meant := await _suggested_names(client, unmatched):
            out.info(_("Did you mean: {choices}").format(choices=", ".join(meant)))
    return answer


async def _warn_if_deleted(
    out: Output, client: "Client", request: object, typed: TypedText
) -> None:
    """Warn of a reply to a deleted message. At a terminal, ask, and raise ApiError on a no."""
    # The requests differ in their fields. The first that is set names what is replied to.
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
        location = await client.call("social.locate", {"id": key, "private": True})
    except ApiError:  # a thread whose first message is missing can have replies
        return False
    return isinstance(location, dict) and location.get("isDeleted") is True


async def _suggested_names(client: "Client", parts: Sequence[str]) -> list[str]:
    """Return ``@Name`` for a few followed people whose name has one of ``parts`` as a word."""
    from lichen.people.rules import plain_name  # noqa: PLC0415 (rarely needed)

    suggestions: list[str] = []
    with suppress(ApiError):  # the text is published, so the command must not fail
        for part in parts[:NAMES_OFFERED_MAX]:
            people: Any = await client.call("social.followsByName", part)
            names = (safe_line(person["name"], 40) for person in people)
            suggestions += [
                f"@{name}" for name in names if plain_name(part) in plain_name(name).split()
            ]
    return suggestions[:NAMES_OFFERED_MAX]


def _open_names(preview: "Published | PublishedPrivately") -> list[_WrittenName]:
    """Return the names for which the result of a dry run has several candidates and no choice."""
    named = preview.people if isinstance(preview, Published) else preview.named
    return [name for name in msgspec.convert(named or [], list[_WrittenName]) if name.is_open]


def _ambiguous_mentions(open_names: Sequence[_WrittenName], names: Names) -> AmbiguousId:
    """Return an error that lists each candidate with the option that selects them."""
    lines = []
    refs = []
    for written in open_names:
        name = safe_line(written.name)
        for candidate in written.candidates:
            refs.append(candidate.id)
            lines.append(
                f"--mention {shell.quote(f'{name}={candidate.id}')}  {_how_known(candidate, names)}"
            )
        lines.append(f"--mention {shell.quote(f'{name}=')}  {_('nobody')}")
    label = ", ".join(f"@{safe_line(written.name)}" for written in open_names)
    error = AmbiguousId(label, refs, lines)
    error.hint = _("Nothing was published. Add the --mention option for the person you mean.")
    return error


def _ask(written: _WrittenName, names: Names) -> str | None:
    """Ask on the terminal who is meant by a name; None for nobody."""
    candidates = written.candidates
    click.echo(_("Who is @{name}?").format(name=safe_line(written.name)), err=True)
    for number, candidate in enumerate(candidates, start=1):
        line = f"{names.name(candidate.id)}  {_how_known(candidate, names)}"
        click.echo(f"  {number}  {line}", err=True)
    click.echo(f"  0  {_('nobody')}", err=True)
    number = click.prompt(_("Number"), type=click.IntRange(0, len(candidates)), err=True)
    return candidates[number - 1].id if number else None


def _how_known(candidate: _Candidate, names: Names) -> str:
    """Describe how the owner knows a candidate."""
    if candidate.known in _HOW_KNOWN:
        return _HOW_KNOWN[candidate.known]
    by = ", ".join(map(names.name, candidate.by))
    return _("followed by {names}").format(names=by)


def _has_terminal(out: Output) -> bool:
    return sys.stdin.isatty() and out.is_error_tty
