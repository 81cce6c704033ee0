"""``invitation``: let computers on this Wi-Fi ask to join a circle, or ask as one of them.

An open invitation is a ten-minute broadcast by the steward, who admits a private circle's members.
Requests made with it are handled like those of a poster (a printed link), so the next steps are
``lichen poster`` commands. Both sides see a six-digit number, by which the steward recognises who
asks. The commands' docstrings are their help texts.

``session.ask`` sends a request to the peer. ``out.value`` prints the result: all of it with
``--json``, else the given text. ``out.info`` goes to standard error.
"""

import shlex

import click

from lichen.cli.command import DATA_EXITS, command, command_group
from lichen.cli.exits import Exit
from lichen.cli.ids import Names
from lichen.cli.rows import print_rows
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.invites import api
from lichen.features.invites.commands.invites import NETWORK_EXITS

_EXITS = (*DATA_EXITS, Exit.NOT_FOUND)
_circle = click.argument("circle")


@command("create", examples=("lichen invitation create mill",), exits=NETWORK_EXITS)
@_circle
async def create_command(session: Session, circle: str) -> None:
    """Let computers on this Wi-Fi ask to join your private circle.

    For ten minutes, everybody nearby sees your name, your id and the circle's name. You must be
    the steward, and the peer must be running. Answer with lichen poster requests and lichen poster
    admit, also after the ten minutes.
    """
    _print_invitation(session, await session.ask(api.OpenInvitation(circle)))
    session.out.info(_("Everybody nearby sees your name, your id and the circle's name."))
    next_command = f"lichen poster requests {shlex.quote(circle)}"
    session.out.info(_("Next: {command}").format(command=next_command))


@command("show", examples=("lichen invitation show mill",), exits=_EXITS)
@_circle
async def show_command(session: Session, circle: str) -> None:
    """Say whether your invitation to a circle is open, and until when."""
    _print_invitation(session, await session.ask(api.ShowInvitation(circle)))


@command("remove", examples=("lichen invitation remove mill",), exits=_EXITS)
@_circle
async def remove_command(session: Session, circle: str) -> None:
    """End your invitation. Earlier requests can still be answered."""
    _print_invitation(session, await session.ask(api.EndInvitation(circle)))


def _print_invitation(session: Session, invitation: api.InvitationRow) -> None:
    """Print the state of an invitation. Without one, ``expires_s`` is None.

    It is "full" after 100 attempts to ask, which limits an impostor's tries at the six digits.
    """
    if invitation.expires_s is None:
        status = _("No invitation is open.")
    elif invitation.state == "full":
        status = _("This invitation takes no more requests.")
    else:
        status = _("Computers on this Wi-Fi can ask until {time}.")
        status = status.format(time=WORDS.moment(invitation.expires_s))
    session.out.value(invitation, status)
    # Newcomers see this id in their list. Comparing it helps them choose among equal names.
    if invitation.state == "open":
        session.out.info(_("Steward's id: {id}").format(id=invitation.steward))


@command("list", examples=("lichen invitation list",))
async def list_command(session: Session) -> None:
    """List the invitations that others have opened on this Wi-Fi. With --json, one per line.

    This sends nothing. Anybody can claim a name or an id.
    """
    await print_rows(
        session,
        api.ListNearbyInvitations(),
        header=(_("CIRCLE"), _("NAME"), _("STEWARD")),
        cells=_nearby_cells,
        empty=_("No invitation is open on this Wi-Fi."),
        needs_peer=True,  # only a running peer hears the broadcasts
    )


def _nearby_cells(row: api.NearbyInvitationRow, _names: Names) -> tuple[str, ...]:
    return row.title, row.name, row.steward


@command(
    "ask",
    examples=("lichen invitation ask 'Mill Lane'", "lichen invitation ask @bAvwnVw --name Ben"),
    exits=(*NETWORK_EXITS, Exit.INVALID),
)
@click.argument("invitation", metavar="CIRCLE|STEWARD")
@click.option("--name", default="", help=_("Your name; by default that of your profile."))
@click.option("--note", default="", help=_("A few words for the steward."))
async def ask_command(session: Session, invitation: str, *, name: str, note: str) -> None:
    """Ask to join the circle of an invitation on this Wi-Fi.

    A number is printed. Tell it to the steward, and keep the peer running until you are admitted.
    Nobody is followed, and nothing is published in public.
    """
    from lichen.node.invites.pending_circles import state_text  # noqa: PLC0415 (not for --help)

    application = await session.ask(api.AskNearby(invitation, name, note))
    session.out.value(application, application.code)
    status = WORDS.translate(state_text(application.state, is_nearby=True))
    session.out.info(f"{application.title}: {status}")
    if application.state != "joined":
        session.out.info(_("Next: {command}").format(command="lichen poster waiting"))


invitation_command = command_group(
    "invitation",
    _("Let computers on this Wi-Fi ask to join a circle."),
    create_command,
    list_command,
    ask_command,
    show_command,
    remove_command,
    default="list",
    synonyms={"open": "create", "end": "remove", "delete": "remove", "revoke": "remove"},
)
