"""``show``: displays whatever an id or name refers to, so that the user need not know its kind.

A person, a public thread and a private message are printed here. For a message type that another
app displays better, that app's command is run instead. The method ``social.locate`` tells a
message's type and readers.
"""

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
"""Maps a message type to the command that shows it, which takes the id as its last argument."""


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
    # This function is not async, because the other command must start outside any event loop.
    other_command = asyncio.run(_show(session, since, what, hidden))
    return continue_with(*other_command) if other_command else Exit.DONE


async def _show(session: Session, since: Since, what: str, hidden: bool) -> list[str]:
    """Show something and return an empty list, or return the command line that shows it."""
    async with session.client() as client:
        ref = await cli.resolve_id(client, what, cli.ANY)
        if is_feed_id(ref):
            await _show_person(session, client, ref)
            return []
        location = await Locate(ref, private=True).call(client)
        if location.is_blocked:
            session.out.warning(_("You block the author of this message."))
        # The type is that of a circle's first message, and of the later entries of its steward's
        # record. Those name the circle, whereas the first message's own id is the circle's.
        if location.type == "circle":
            return ["circle", "show", location.circle or ref]
        if location.type in SHOWN_BY:
            return [*SHOWN_BY[location.type].split(), ref]
        if location.is_private:
            await _show_private(session, client, location)
        else:
            await show_thread(session.out, client, Thread(ref, hidden), since)
    return []


async def _show_person(session: Session, client: "Client", feed: str) -> None:
    out = session.out
    name = await GetName(feed).call(client)
    text = f"{out.style(cli.safe_line(name), 'bold')}\n{feed}" if name else feed
    out.value({"id": feed, "name": name}, text)
    point_to(session, "log", "--author", feed)


async def _show_private(session: Session, client: "Client", location: Location) -> None:
    """Print one private message, and the command that shows its group or conversation."""
    text = f"{_('private')}  {cli.safe_line(location.type, 40)}  {cli.short_id(location.key)}"
    # ``post`` is None for a type that no chat shows, or a blocked author. Then only the type and
    # the id are printed.
    if location.post:
        post = msgspec.convert(location.post, DecryptedPost)
        text = await render_post(post, Names(client, location.key), session.out)
    session.out.value(location, text)
    if location.group:
        point_to(
            session, "group", "show", location.group, *([location.root] if location.post else [])
        )
    else:
        point_to(session, "private", *location.people)
