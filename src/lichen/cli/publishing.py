"""Options, standard input, attachments and output of the commands that publish."""

import sys
from collections.abc import Sequence
from itertools import zip_longest
from pathlib import Path
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.cli.command import usage_error
from lichen.cli.exits import Exit
from lichen.cli.members import member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.retry import BATCH_BYTES_MAX, PIPED
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError
from lichen.system.terminal import END_OF_INPUT, terminal_path
from lichen.text.file_names import with_links

if TYPE_CHECKING:
    from lichen.api.client import Client
    from lichen.api.requests.blobs import AttachedFile

dry_run_option = click.option(
    "--dry-run",
    "is_dry_run",
    is_flag=True,
    help=_("Show the exact message and its size; publish nothing."),
)
"""Adds ``--dry-run`` to a command, which receives ``is_dry_run``."""

encoding_option = click.option(
    "--encoding",
    metavar="NAME",
    help=_("Encoding of standard input, if not UTF-8 or UTF-16; for example windows-1252."),
)
"""Adds ``--encoding`` to a command, which receives ``encoding`` for ``read_stdin``."""

attach_option = click.option(
    "--attach",
    "files",
    metavar="FILE",
    type=click.Path(path_type=Path),
    multiple=True,
    help=_("Attach a picture or another file; repeat it for several."),
)
"""Adds ``--attach`` to a command, which receives ``files`` for ``attach_files``."""

describe_option = click.option(
    "--describe",
    "descriptions",
    metavar="TEXT",
    multiple=True,
    help=_("What the attached picture shows; the first is for the first --attach, and so on."),
)
"""Adds ``--describe`` to a command, which receives ``descriptions``."""


def check_files(files: Sequence[Path], descriptions: Sequence[str]) -> None:
    """Raise ApiError if an attachment is missing or a description has no attachment."""
    if len(descriptions) > len(files):
        raise usage_error(_("Each --describe needs an --attach."))
    for file in files:
        if not file.is_file():
            raise ApiError(Exit.NOT_FOUND.slug, _("There is no file {path}.").format(path=file))


def read_stdin(encoding: str | None, *, is_secret: bool = False) -> str:
    """Return the text on standard input. Raises ApiError if it is too long or undecodable.

    If the command is refused, the text is echoed to standard error, unless ``is_secret``.
    """
    if sys.stdin.isatty():
        template = _("Reading from the terminal; end with {keys}.")
        sys.stderr.write(template.format(keys=END_OF_INPUT) + "\n")
    data = sys.stdin.buffer.read(BATCH_BYTES_MAX + 1)
    if not is_secret:
        click.get_current_context().meta[PIPED] = data
    if len(data) > BATCH_BYTES_MAX:
        raise ApiError(
            Exit.LIMIT.slug,
            _("Standard input has more than {count} bytes.").format(
                count=WORDS.number(BATCH_BYTES_MAX)
            ),
            _("Nothing was published. Publish it in several runs."),
        )
    try:
        return decode_text(data, encoding)
    except LookupError:
        raise usage_error(
            _("There is no encoding {name}.").format(name=encoding),
            _("For example: windows-1252, iso-8859-15, cp850, koi8-r, shift_jis"),
        ) from None
    except TextError as error:
        raise _encoding_error(error, encoding) from None


def _encoding_error(error: TextError, encoding: str | None) -> ApiError:
    """Return the error for input in another encoding. Garbled text could never be unpublished."""
    convert = _(
        "Nothing was published. Specify its encoding with --encoding, or convert it first: "
        "iconv -f NAME -t UTF-8 FILE"
    )
    if not error.line:
        template = _("Standard input is not text in {name}.")
        return usage_error(template.format(name=encoding or "UTF-8"), convert)
    if not error.looks_like:
        return usage_error(_("Line {line} is not UTF-8.").format(line=error.line), convert)
    return usage_error(
        _("Line {line} is not UTF-8; it looks like {name}.").format(
            line=error.line, name=error.looks_like
        ),
        _("Nothing was published. If that is right, add: --encoding {name}").format(
            name=error.looks_like
        ),
    )


def report_published(out: Output, answer: JsonValue | msgspec.Struct, next_step: str) -> None:
    """Print the result of a method that publishes.

    The result has ``message``, or ``already``, or after a dry run only ``content``.
    """
    result: JsonValue = msgspec.to_builtins(answer)
    message = member(result, "message")
    if message is not None:
        out.value(answer, text_member(message, "key"))
        template = _("Published as your message number {sequence}.")
        if isinstance(member(message, "value", "content"), str):
            template = _("Encrypted and published as your message number {sequence}.")
        out.info(template.format(sequence=int(number_member(message, "value", "sequence"))))
        if next_step:
            out.info(next_step)
    elif member(result, "already"):
        out.value(answer, _("Nothing to change; nothing was published."))
    else:
        content = encode_compact(member(result, "content"))
        out.value(answer, content)
        if member(result, "content", "recps"):
            out.info(_("This would be encrypted. Nothing was published."))
            return
        out.info(
            _("{count} bytes of content, readable by everybody. Nothing was published.").format(
                count=WORDS.number(len(content.encode("utf-8", "replace")))
            )
        )


async def attach_files(
    out: Output,
    client: "Client",
    text: str,
    files: Sequence[Path],
    descriptions: Sequence[str],
    *,
    is_private: bool,
    is_dry_run: bool,
) -> str:
    """Store files as blobs, and return the text with a link to each. Raises ApiError.

    ``descriptions`` belong to the files in order. ``is_private`` encrypts the blobs. If a file
    reveals where it was recorded, the user is warned and, on a terminal, asked to confirm.
    """
    from lichen.api.requests.blobs import AttachFile  # noqa: PLC0415 (rarely needed)

    attached = []
    for file, description in zip_longest(files, descriptions):
        request = AttachFile(str(file.absolute()), is_private, description or "")
        attached.append(await request.call(client))
        _warn_about(out, file, attached[-1])
    has_location = any(attachment.has_location for attachment in attached)
    if has_location and not is_dry_run and _is_declined(out):
        raise ApiError(
            Exit.REFUSED.slug,
            _("You chose not to publish the location."),
            _("Export the file without its location, and attach that."),
        )
    return with_links(text, [attachment.markdown for attachment in attached])


def _warn_about(out: Output, file: Path, attached: "AttachedFile") -> None:
    """Warn if an attached file has a location or was converted to PDF."""
    name = attached.name
    if attached.has_location:
        template = _(
            "{name} says where it was recorded. Whoever gets the file can read that location."
        )
        out.alert(template.format(name=name))
    elif name.endswith(".pdf") and not file.name.endswith(".pdf"):
        template = _("This scan has several pages. All of them are attached, as {name}.")
        out.alert(template.format(name=name))


def _is_declined(out: Output) -> bool:
    """Return whether the user declines to publish a location; False if nobody can be asked.

    Asks on the terminal even if input was piped.
    """
    if out.is_json or not out.is_error_tty:
        return False
    yes = _("yes").casefold()
    try:
        with terminal_path().open(encoding="utf-8", errors="replace") as terminal:
            click.echo(_("Publish it with the location? [y/N]") + " ", nl=False, err=True)
            return terminal.readline().strip().casefold() not in {"y", "yes", yes[0], yes}
    except OSError:
        return False
