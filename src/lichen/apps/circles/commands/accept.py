"""The command ``circle accept``."""

import click

from lichen.appkit.invitations import AcceptCircle
from lichen.sdk import cli
from lichen.sdk.cli import Exit, Session, _, command


@command(
    "accept",
    examples=("lichen circle accept mill",),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.UNREACHABLE),
)
@click.argument("circle", metavar="CIRCLE")
@click.option("--anyway", is_flag=True, help=_("Also if people outside the circle can read it."))
async def accept_command(session: Session, circle: str, anyway: bool) -> None:
    """Accept an invitation, and join its circle."""
    async with session.client() as client:
        done = await AcceptCircle(circle, anyway).call(client)
    session.out.value(done, done.circle or done.group)
    session.out.info(_("You have accepted the invitation."))
    if done.circle is None:
        session.out.info(_("You join as soon as the circle has arrived."))
