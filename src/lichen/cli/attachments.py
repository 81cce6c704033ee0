"""Attach the files of ``--attach`` to a text, and warn if one reveals a location."""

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
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client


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
    from lichen.node.attachments.files import with_links  # noqa: PLC0415 (slow, rarely needed)

    attached = []
    for file, description in zip_longest(files, descriptions):
        asked = {"path": str(file.absolute()), "private": is_private, "description": description}
        attached.append(await client.call("blobs.attach", asked))
        _warn_about(out, file, attached[-1])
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


def _warn_about(out: Output, file: Path, attached: JsonValue) -> None:
    """Warn if an attached file has a location or was converted to PDF."""
    name = text_member(attached, "name")
    if member(attached, "hasLocation"):
        words = _(
            "{name} says where it was recorded. Whoever gets the file can read that location."
        )
        out.alert(words.format(name=name))
    elif name.endswith(".pdf") and not file.name.endswith(".pdf"):
        words = _("This scan has several pages. All of them are attached, as {name}.")
        out.alert(words.format(name=name))


def _is_declined(out: Output) -> bool:
    """Return whether the user declines. Asks on the terminal even if input was piped."""
    if out.is_json or not out.is_error_tty:
        return False
    yes = _("yes").casefold()
    try:
        with Path(os.ctermid()).open(encoding="utf-8", errors="replace") as terminal:
            click.echo(_("Publish it with the location? [y/N]") + " ", nl=False, err=True)
            return terminal.readline().strip().casefold() not in {"y", "yes", yes[0], yes}
    except OSError:
        return False
