"""``thread``: what people have said to each other."""

import click

from lichen.apps.social.commands.home import cause_line
from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.rendering import INDENT, show_messages, written_ms
from lichen.cli.session import Session, member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import short_id
from lichen.cli.words import _


@command(
    "thread",
    examples=("lichen thread %Kwa6Ey", "lichen thread %Kwa6Ey --json | jq -r .key"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("message", metavar="ID")
@click.option("--hidden", is_flag=True, help=_("Also show what is hidden."))
@since_option
async def thread_command(session: Session, since: Since, message: str, hidden: bool) -> None:
    """Show the thread a message belongs to: each message after those it replies to.

    Missing messages that others refer to are shown as gaps.
    """
    async with session.client() as client:
        key = await resolve_id(client, message, MESSAGE)
        names = Names(client)
        async for item in client.source(
            "social.thread", {"id": key, "hidden": True} if hidden else key
        ):
            if not since.includes(written_ms(item)):
                continue
            if member(item, "isMissing"):
                gap = _("··· {id} is missing").format(id=short_id(text_member(item, "key")))
                session.out.value(item, INDENT + gap + "\n")
            elif why := member(item, "hidden"):
                gap = _("··· hidden; --hidden shows it.") + " " + await cause_line(why, names)
                session.out.value(item, INDENT + gap + "\n")
            else:
                content = member(item, "value", "content")
                if member(item, "title") and isinstance(content, dict) and not session.out.is_json:
                    content["title"] = member(item, "title")
                await show_messages(session.out, names, [item])
        await warn_if_incomplete(session.out, client)
