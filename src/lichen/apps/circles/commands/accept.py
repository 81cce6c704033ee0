"""The command ``circle accept``, which takes up an invitation to a private circle.

The invitation brings the key of the circle's private group. The circle's own messages may arrive
later, and the result then names only the group.
"""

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
        accepted = await AcceptCircle(circle, anyway).call(client)
    session.out.value(accepted, accepted.circle or accepted.group)
    session.out.info(_("You have accepted the invitation."))
    if accepted.circle is None:
        session.out.info(_("You join as soon as the circle has arrived."))
