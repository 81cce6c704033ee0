"""``tag list``, ``show``, ``add`` and ``remove``."""

import click

from lichen.apps.bookmarks.api import ListTagged, ListTags, SetTag
from lichen.apps.bookmarks.commands.lines import show_lines
from lichen.sdk.cli import (
    DATA_EXITS,
    MESSAGE,
    Exit,
    Session,
    Since,
    _,
    command,
    command_group,
    report_published,
    resolve_id,
    safe_line,
    since_option,
    warn_if_incomplete,
)

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)


@command("list", examples=("lichen tag list", "lichen tag list %Kwa6Ey"), exits=FINDS)
@click.argument("message", metavar="[ID]", required=False)
async def list_command(session: Session, message: str | None) -> None:
    """List your tags and those that others used lately, or the tags of a message."""
    async with session.client() as client:
        key = None if message is None else await resolve_id(client, message, MESSAGE)
        found = [each async for each in ListTags(key).stream(client)]
        await warn_if_incomplete(session.out, client)
    for tag in found:
        session.out.value(tag, f"{tag.id}  {safe_line(tag.name)} ({tag.count})")
    if not found:
        session.out.info(_("This list is empty"))


@command("show", examples=("lichen tag show recipes",), exits=FINDS)
@click.argument("tag")
@since_option
async def show_command(session: Session, since: Since, tag: str) -> None:
    """List the messages with a tag, given by its name or its whole id."""
    await show_lines(session, ListTagged(tag), since)


@command("add", examples=("lichen tag add %Kwa6Ey recipes",), exits=FINDS)
@click.argument("message", metavar="ID")
@click.argument("tag")
async def add_command(session: Session, message: str, tag: str) -> None:
    """Add a public tag to a message. A new name creates a tag."""
    await _set(session, message, tag, removes=False)


@command("remove", examples=("lichen tag remove %Kwa6Ey recipes",), exits=FINDS)
@click.argument("message", metavar="ID")
@click.argument("tag")
async def remove_command(session: Session, message: str, tag: str) -> None:
    """Remove a tag that you added to a message."""
    await _set(session, message, tag, removes=True)


async def _set(session: Session, message: str, tag: str, *, removes: bool) -> None:
    async with session.client() as client:
        key = await resolve_id(client, message, MESSAGE)
        answer = await SetTag(key, tag, removes).call(client)
    report_published(session.out, answer, "")


tag_command = command_group(
    "tag",
    _("Tags: public labels that anybody can add to a message."),
    list_command,
    show_command,
    add_command,
    remove_command,
)
