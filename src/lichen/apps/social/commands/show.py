"""``show``: a message or a person, whatever its kind."""

import asyncio
from typing import TYPE_CHECKING

import click
import msgspec

from lichen.appkit.commands.chat import render_post
from lichen.appkit.commands.others import continue_with, point_to
from lichen.apps.social.api import GetName, Locate, Location, Thread
from lichen.apps.social.commands.threads import show_thread
from lichen.feed.refs import is_feed_id
from lichen.sdk import DecryptedPost, cli
from lichen.sdk.cli import Exit, Names, Session, Since, _, command

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

SHOWN_BY = {
    "blog": "article show",
    "gathering": "gathering show",
    "issue": "git issue show",
    "market/account": "market account show",
    "market/offer": "market offer",
    "poll": "poll show",
    "pull-request": "git pr show",
}
"""The message types that have a command of their own."""


@command(
    "show",
    examples=("lichen show %Kwa6Ey", "lichen show anna", "lichen show me"),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE, Exit.INVALID),
)
@click.argument("what", metavar="ID")
@click.option("--hidden", is_flag=True, help=_("Also show what is hidden."))
@cli.since_option
def show_command(session: Session, since: Since, what: str, hidden: bool) -> int:
    """Show a public message with its thread, a private message, or a person's name and id.

    The id of a circle, question, gathering, article, offer, account, issue or pull request is shown
    as by its own command, such as lichen poll show.
    """
    words = asyncio.run(_show(session, since, what, hidden))
    return continue_with(*words) if words else Exit.DONE


async def _show(session: Session, since: Since, what: str, hidden: bool) -> list[str]:
    """Show something, or return the words of the command that does."""
    async with session.client() as client:
        ref = await cli.resolve_id(client, what, cli.ANY)
        if is_feed_id(ref):
            await _show_person(session, client, ref)
            return []
        found = await Locate(ref, private=True).call(client)
        if found.is_blocked:
            session.out.warning(_("You block the author of this message."))
        if found.type == "circle":  # its founding, or an entry of its minutes
            return ["circle", "show", found.circle or ref]
        if found.type in SHOWN_BY:
            return [*SHOWN_BY[found.type].split(), ref]
        if found.is_private:
            await _show_private(session, client, found)
        else:
            await show_thread(session.out, client, Thread(ref, hidden), since)
    return []


async def _show_person(session: Session, client: "Client", feed: str) -> None:
    out, name = session.out, await GetName(feed).call(client)
    text = f"{out.style(cli.safe_line(name), 'bold')}\n{feed}" if name else feed
    out.value({"id": feed, "name": name}, text)
    point_to(session, "log", "--author", feed)


async def _show_private(session: Session, client: "Client", found: Location) -> None:
    text = f"{_('private')}  {cli.safe_line(found.type, 40)}  {cli.short_id(found.key)}"
    if found.post:
        post = msgspec.convert(found.post, DecryptedPost)
        text = await render_post(post, Names(client, found.key), session.out)
    session.out.value(found, text)
    if found.group:
        point_to(session, "group", "show", found.group, *([found.root] if found.post else []))
    else:
        point_to(session, "private", *found.people)
