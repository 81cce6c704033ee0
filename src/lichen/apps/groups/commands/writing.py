"""``group write``: a message for all members of a group."""

from pathlib import Path

import click

from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.mentions import mention_option
from lichen.cli.private_groups import write_to_group
from lichen.cli.publishing import (
    attach_option,
    check_files,
    describe_option,
    dry_run_option,
    encoding_option,
    read_stdin,
)
from lichen.cli.retry import offer_retry
from lichen.cli.session import Session
from lichen.cli.words import _


@command(
    "write",
    examples=(
        'lichen group write family "Supper at eight"',
        "lichen group write family - < letter.md",
        'lichen group write family --root %Kwa6Ey "I will be late"   # reply',
        'lichen group write family --attach oven.jpg --describe "A clay oven"',
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("group", metavar="GROUP")
@click.argument("text", default="")
@click.option("--root", metavar="ID", help=_("Reply in the thread of this message."))
@mention_option
@attach_option
@describe_option
@encoding_option
@dry_run_option
async def write_command(
    session: Session,
    group: str,
    text: str,
    root: str | None,
    mentions: tuple[str, ...],
    files: tuple[Path, ...],
    descriptions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Write to a private group.

    The text is in Markdown; - reads it from standard input. All members can read it, also those who
    join later; nobody else can. Everybody can see that you wrote something.

    Prints the id of the new message. If it cannot be published, the command to publish it later is
    written to standard error ("again" with --json).

    With --attach, the text ends with the files, encrypted like it. Pictures are made small, and
    location and camera data are removed; other files stay as they are, up to 5 MB.
    """
    is_piped = text == "-"
    body = read_stdin(encoding).strip() if is_piped else text
    if not body.strip() and not files:
        raise usage_error(_("There is no text to publish."))
    check_files(files, descriptions)
    words = ["write", group, *(["--root", root] if root is not None else [])]
    words += [word for each in mentions for word in ("--mention", each)]
    words += [word for each in files for word in ("--attach", str(each))]
    words += [word for each in descriptions for word in ("--describe", each)]
    words += ["-"] if is_piped else ["--", body] if body.startswith("-") else [body]
    piped = body if is_piped else None
    with offer_retry(session, "group", *words, piped=piped, is_dry_run=is_dry_run):
        await write_to_group(
            session,
            group,
            body,
            root=root,
            mentions=mentions,
            files=files,
            descriptions=descriptions,
            is_piped=is_piped,
            is_dry_run=is_dry_run,
        )
