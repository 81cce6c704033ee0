"""Print the command to retry when publishing fails, so that no text is lost.

A full disk cannot store a draft, and piped text exists nowhere else. So the whole command goes to
standard error, quoted for a shell. Control characters and direction marks must not reach the
terminal, and are written with the escapes of bash and zsh.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import click

from lichen.cli.exits import Exit
from lichen.cli.output import Unpublished
from lichen.cli.session import Session
from lichen.cli.terminal import safe_block
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError
from lichen.system import shell

BATCH_BYTES_MAX = 1_000_000
"""The size limit of one call over the local socket. A batch is sent in one call."""
# Keys of Click's ``Context.meta``: the command's arguments, and the input that it has read.
TYPED = "lichen.typed"
PIPED = "lichen.piped"
_REPEATABLE_ERRORS = frozenset({Exit.USAGE.slug, Exit.NOT_FOUND.slug, Exit.INVALID.slug})
"""Errors that the same command would raise again."""


@contextmanager
def offer_retry(
    session: Session, *words: str, piped: str | None = None, is_dry_run: bool = False
) -> Iterator[None]:
    """Add the command to retry to an ``ApiError`` raised in the block.

    ``words`` are the arguments after ``lichen``, and ``piped`` is the text read from standard
    input. If the arguments themselves are wrong, the command is printed only if piped text would
    otherwise be lost.
    """
    try:
        yield
    except ApiError as error:
        from lichen.node.runtime.home import NotForServer  # noqa: PLC0415 (not for --help)

        if isinstance(error, NotForServer):
            raise
        if is_dry_run or (piped is None and _has_wrong_arguments(error)):
            raise
        line = " ".join(map(_quoted, ["lichen", *session.named_home, *words]))
        if piped is not None:
            line = shell.with_input(line, piped, is_printable=_is_printable(piped))
        is_certain = error.slug != Exit.UNREACHABLE.slug
        raise Unpublished(error, line, is_certain=is_certain) from error


@contextmanager
def offer_retry_with_input(session: Session, context: click.Context) -> Iterator[None]:
    """Add the command as it was typed to an ``ApiError``, if text was piped into it."""
    try:
        yield
    except Unpublished:
        raise
    except ApiError:
        if context.params.get("is_dry_run") or not (text := _piped_text(context)).strip():
            raise
        with offer_retry(session, *_typed_words(context), piped=text.removesuffix("\n")):
            raise


def _has_wrong_arguments(error: ApiError) -> bool:
    from lichen.cli.old_keys import is_about_old_key  # noqa: PLC0415 (not for --help)

    return error.slug in _REPEATABLE_ERRORS or is_about_old_key(error)


def _piped_text(context: click.Context) -> str:
    """Return the input of a refused command, or "" if it is too long or binary."""
    data: bytes = context.meta.get(PIPED, b"")
    params = context.params
    is_piped = "encoding" in params and "-" in (params.get("text"), params.get("description"))
    if is_piped and PIPED not in context.meta and not sys.stdin.isatty():
        data = sys.stdin.buffer.read(BATCH_BYTES_MAX + 1)
    if len(data) > BATCH_BYTES_MAX:
        return ""
    try:
        return decode_text(data, params.get("encoding"))
    except LookupError, TextError:
        return "" if b"\0" in data else data.decode("utf-8", "surrogateescape")


def _typed_words(context: click.Context) -> list[str]:
    """Return the command's arguments, without the options that the retry replaces."""
    words = context.command_path.split()[1:]
    typed = iter(context.meta[TYPED])
    for word in typed:
        if word == "--":
            words += [word, *typed]
        elif word in {"--home", "--encoding"}:
            next(typed, None)
        elif word != "--json" and not word.startswith(("--home=", "--encoding=")):
            words.append(word)
    return words


def _quoted(word: str) -> str:
    return shell.quote(word) if _is_printable(word) else shell.quote_escaped(word)


def _is_printable(text: str) -> bool:
    """Return whether a text can be printed on this terminal without escaping."""
    encoding = sys.stderr.encoding or "utf-8"
    is_encodable = text.encode(encoding, "replace").decode(encoding) == text
    plain = text.replace("\t", " ")
    return is_encodable and safe_block(plain) == plain
