"""Adding the files of ``--attach`` to a text, and the warning before a location is given away."""

import os
from collections.abc import Sequence
from itertools import zip_longest
from pathlib import Path
from typing import TYPE_CHECKING

import click

from lichen.cli.exits import Exit
from lichen.cli.output import Output
from lichen.cli.session import member, text_member
from lichen.cli.words import _
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client


async def with_files(
    out: Output,
    client: "Client",
    text: str,
    files: Sequence[Path],
    descriptions: Sequence[str],
    *,
    is_private: bool,
    is_dry_run: bool,
) -> str:
    """Return a text that links files below it, each with its description. Raises ApiError."""
    from lichen.node.attachments.files import with_links  # noqa: PLC0415 (slow, rarely needed)

    attached = []
    for file, description in zip_longest(files, descriptions):
        asked = {"path": str(file.absolute()), "private": is_private, "description": description}
        attached.append(await client.call("blobs.attach", asked))
        _tell_of(out, file, attached[-1])
    if (
        any(member(each, "hasLocation") for each in attached)
        and not is_dry_run
        and _is_declined(out)
    ):
        raise ApiError(
            Exit.REFUSED.slug,
            _("You chose not to publish the location."),
            _("Export the file without its location, and attach that."),
        )
    return with_links(text, [text_member(each, "markdown") for each in attached])


def _tell_of(out: Output, file: Path, attached: JsonValue) -> None:
    """Say what the sender may not expect of an attached file."""
    name = text_member(attached, "name")
    if member(attached, "hasLocation"):
        words = _(
            "{name} says where it was recorded. Whoever gets the file can read that location."
        )
    elif name.endswith(".pdf") and not file.name.endswith(".pdf"):
        words = _("This scan has several pages. All of them are attached, as {name}.")
    else:
        return
    if out.is_json:
        click.echo(encode_compact({"warning": words.format(name=name)}), err=True)
    else:
        out.warning(words.format(name=name))


def _is_declined(out: Output) -> bool:
    """Ask the person at the terminal, if there is one, also when the text was piped."""
    if out.is_json or not out.is_error_tty:
        return False
    yes = _("yes").casefold()
    try:
        with Path(os.ctermid()).open(encoding="utf-8", errors="replace") as terminal:
            click.echo(_("Publish it with the location? [y/N]") + " ", nl=False, err=True)
            return terminal.readline().strip().casefold() not in {"y", "yes", yes[0], yes}
    except OSError:
        return False
