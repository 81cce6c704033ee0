"""The commands ``bookmark`` and ``tag``, which call the ``bookmarks.`` and ``tags.`` methods.

Their docstrings are the translated help. ``session.ask(..., id=MESSAGE)`` completes a short message
id in the request before it calls the method. ``session.out.value`` prints its first argument with
``--json``, and otherwise its second.
"""

import click

from lichen.apps.bookmarks import api
from lichen.sdk import StreamRequest
from lichen.sdk.cli import (
    DATA_EXITS,
    MESSAGE,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command,
    command_group,
    report_published,
    resolve_id,
    safe_line,
    short_id,
    since_option,
    warn_if_incomplete,
)

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)
"""The exit codes that the help lists for a command that looks something up."""


@command("list", examples=("lichen bookmark list",), exits=DATA_EXITS)
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List your bookmarks, the one added last first."""
    await _show_lines(session, api.ListBookmarks(), since)


@command("add", examples=("lichen bookmark add %Kwa6Ey",), exits=FINDS)
@click.argument("message", metavar="ID")
async def add_command(session: Session, message: str) -> None:
    """Bookmark a message."""
    await _set_bookmark(session, message, _("Bookmark added."), removes=False)


@command("remove", examples=("lichen bookmark remove %Kwa6Ey",), exits=FINDS)
@click.argument("message", metavar="ID")
async def remove_command(session: Session, message: str) -> None:
    """Remove the bookmark of a message."""
    await _set_bookmark(session, message, _("Bookmark removed."), removes=True)


async def _set_bookmark(session: Session, message: str, done_text: str, *, removes: bool) -> None:
    answer = await session.ask(api.SetBookmark(message, removes), id=MESSAGE)
    unchanged_text = _("Nothing to change; nothing was published.")
    session.out.value(answer, unchanged_text if answer.already else done_text)


async def _show_lines(session: Session, request: StreamRequest[api.Line], since: Since) -> None:
    """Print the messages that a request streams, one line each."""
    # A missing or hidden message has no time, so ``--since`` leaves it out.
    async with session.client() as client:
        lines = [
            line async for line in request.stream(client) if since.includes(line.timestamp or 0)
        ]
        names = Names(client)
        await names.learn(line.author for line in lines if line.author)
        await warn_if_incomplete(session.out, client)
    for line in lines:
        title = safe_line(line.title) or WORDS.translate(api.REASONS[line.state])
        parts = (short_id(line.id), line.author and names.name(line.author), title)
        session.out.value(line, "  ".join(filter(None, parts)))
    if not lines:
        session.out.info(_("This list is empty"))


bookmark_command = command_group(
    "bookmark",
    _("Bookmarks: encrypted notes in your feed that only you can read."),
    list_command,
    add_command,
    remove_command,
    default="list",
    synonyms={"create": "add", "delete": "remove"},
)


@command("list", examples=("lichen tag list", "lichen tag list %Kwa6Ey"), exits=FINDS)
@click.argument("message", metavar="[ID]", required=False)
async def list_tags_command(session: Session, message: str | None) -> None:
    """List your tags and those that others used lately, or the tags of a message."""
    async with session.client() as client:
        key = None if message is None else await resolve_id(client, message, MESSAGE)
        tags = [tag async for tag in api.ListTags(key).stream(client)]
        await warn_if_incomplete(session.out, client)
    for tag in tags:
        session.out.value(tag, f"{tag.id}  {safe_line(tag.name)} ({tag.count})")
    if not tags:
        session.out.info(_("This list is empty"))


@command("show", examples=("lichen tag show recipes",), exits=FINDS)
@click.argument("tag")
@since_option
async def show_tag_command(session: Session, since: Since, tag: str) -> None:
    """List the messages with a tag, given by its name or its whole id."""
    await _show_lines(session, api.ListTagged(tag), since)


@command("add", examples=("lichen tag add %Kwa6Ey recipes",), exits=FINDS)
@click.argument("message", metavar="ID")
@click.argument("tag")
async def add_tag_command(session: Session, message: str, tag: str) -> None:
    """Add a public tag to a message. A new name creates a tag."""
    await _set_tag(session, message, tag, removes=False)


@command("remove", examples=("lichen tag remove %Kwa6Ey recipes",), exits=FINDS)
@click.argument("message", metavar="ID")
@click.argument("tag")
async def remove_tag_command(session: Session, message: str, tag: str) -> None:
    """Remove a tag that you added to a message."""
    await _set_tag(session, message, tag, removes=True)


async def _set_tag(session: Session, message: str, tag: str, *, removes: bool) -> None:
    answer = await session.ask(api.SetTag(message, tag, removes), id=MESSAGE)
    report_published(session.out, answer, "")


tag_command = command_group(
    "tag",
    _("Tags: public labels that anybody can add to a message."),
    list_tags_command,
    show_tag_command,
    add_tag_command,
    remove_tag_command,
    default="list",
    synonyms={"create": "add", "delete": "remove"},
)
