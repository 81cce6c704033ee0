"""The API's methods for open invitations. Those of posters list and answer the requests.

With an open invitation, the steward of a private circle broadcasts for ten minutes that the
computers on a Wi-Fi may ask to join. The steward opens, shows and ends it (``steward.py``). A
newcomer lists the invitations that this peer has heard, and asks (``newcomer.py``). A broadcast is
not signed, so anybody can claim any title or steward in one.
"""

import asyncio

from lichen.features.invites import api, join
from lichen.features.invites.circle_links import CircleLinks
from lichen.features.invites.nearby import newcomer
from lichen.features.invites.nearby.steward import OpenInvitations
from lichen.features.invites.posters.service import stewarded_circle
from lichen.feed.circles import Circle
from lichen.node.errors import ApiError
from lichen.node.first_message import require_warning
from lichen.node.invites.nearby import HeardInvitation, shown_name
from lichen.node.net.connect import require_running
from lichen.node.runtime.service import Service
from lichen.node.signing.rules import CERTAIN
from lichen.node.tasks import finish
from lichen.words import N_


async def open_invitation(service: Service, request: api.OpenInvitation) -> api.InvitationRow:
    """Let the computers on the local networks ask to join a private circle."""
    require_running(service.context)
    circle = await stewarded_circle(service, request.circle)
    if circle.group is None:
        message = N_("Only a private circle can have an open invitation.")
        raise ApiError("refused", message, N_("Make a poster or a link instead."))
    # ``CERTAIN`` has the reasons that hold for any message, such as a restore that is not finished.
    if service.gate.reason() in CERTAIN:
        raise ApiError("refused", N_("You cannot publish yet, so you could not admit anybody."))
    # Requests are recorded later, in the background. So if that would be the first message after a
    # restore, the owner has to accept the warning about it now.
    require_warning(service.store)
    # Raises if a newcomer to this circle would not get the newest key of its group.
    await asyncio.to_thread(service.peer_for("").circles.check_poster_keys, circle)
    linked = await CircleLinks.of(service).describe(circle.id)
    await OpenInvitations.of(service).open(linked, await join.own_name(service))
    return _row_of(service, await service.peer_for("").circles.find(linked.id))


async def show_invitation(service: Service, request: api.ShowInvitation) -> api.InvitationRow:
    """Return whether the owner's invitation to a circle is open."""
    return _row_of(service, await service.peer_for("").circles.find(request.circle))


async def end_invitation(service: Service, request: api.EndInvitation) -> api.InvitationRow:
    """End the owner's invitation to a circle, if one is open."""
    circle = await service.peer_for("").circles.find(request.circle)
    OpenInvitations.of(service).end(circle.id)
    return _row_of(service, circle)


def _row_of(service: Service, circle: Circle) -> api.InvitationRow:
    """Return the state of the owner's invitation to a circle.

    ``full`` means that it is still broadcast, but that too many have tried to ask.
    """
    invitation = OpenInvitations.of(service).get(circle.id)
    state = "none"
    if invitation is not None:
        state = "full" if invitation.is_full else "open"
    return api.InvitationRow(
        circle=circle.id,
        title=shown_name(circle.name),
        steward=circle.steward,
        state=state,
        expires_s=invitation.until_s if invitation else None,
    )


async def list_nearby(
    service: Service, _request: api.ListNearbyInvitations
) -> list[api.NearbyInvitationRow]:
    """Return the invitations of other computers."""
    return [
        api.NearbyInvitationRow(
            id=invitation.id,
            title=invitation.title,
            steward=invitation.steward,
            name=invitation.name,
            has_namesake=invitation.has_namesake,
        )
        for invitation in await service.peer_for("").nearby_invitations()
    ]


async def ask_nearby(service: Service, request: api.AskNearby) -> api.ApplicationRow:
    """Ask to join the circle of an invitation. This goes on even if the caller leaves."""
    require_running(service.context)
    heard = _find_heard(service, request.invitation.strip())
    return await finish(newcomer.ask(service, heard, request.name, request.note))


def _find_heard(service: Service, text: str) -> HeardInvitation:
    """Return the only invitation whose id, steward or title begins with a text. Raises ApiError.

    A whole id decides first, then the steward's id, and then the start of an id or a title.
    """
    heard_by_id = service.invitation_board.heard()
    beginning = text.casefold()
    steward_prefix = text.removesuffix("…")
    of_steward = [
        heard
        for heard in heard_by_id.values()
        if heard.invitation.steward.startswith(steward_prefix)
    ]
    matches = of_steward or [
        heard
        for invitation_id, heard in heard_by_id.items()
        if invitation_id.startswith(beginning)
        or shown_name(heard.invitation.title).casefold().startswith(beginning)
    ]
    # A whole id comes first, since a faked invitation could take it as its title.
    if text in heard_by_id:
        return heard_by_id[text]
    if not (steward_prefix and matches):  # an empty text would match every invitation
        hint = N_("Ask whoever invited you to do so again.")
        raise ApiError("not-found", N_("No such invitation is open on this Wi-Fi."), hint)
    if len(matches) > 1:
        hint = N_("Choose one by the steward's id: lichen invitation list")
        # Several invitations claim the same steward, so the steward's id cannot choose between
        # them.
        if len({heard.invitation.steward for heard in matches}) < len(matches):
            hint = N_("Choose one by its id: lichen invitation list --json")
        raise ApiError("usage", N_("Several invitations have this name."), hint)
    return matches[0]
