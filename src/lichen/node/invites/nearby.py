"""The open invitations that this peer hears on its local networks, and its own ones.

An *open invitation* is a repeated broadcast with which a circle's steward lets the computers on a
Wi-Fi ask to join. Nothing in it is signed. ``features/invites/nearby`` fills this state, and the
pages of apps read it through ``Peer``.

Anybody can send invitations, also from forged addresses. So the list is bounded, an invitation
leaves it soon after it was last heard, and a full list still takes new ones. A flood cannot push
out the older half, and is gone ``HEARD_S_MAX`` after it has ended.

Structs derived from ``Hidden`` keep their fields out of ``repr``, and so out of logs.
"""

import time
from collections import Counter
from collections.abc import Collection, Mapping
from hashlib import sha256
from random import Random, SystemRandom
from typing import Protocol

from lichen.feed.addresses import NetAddress, encode_address
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId
from lichen.node.runtime.context import Context
from lichen.people.confusables import shapes_of
from lichen.text.lines import clean_line
from lichen.wire.invitations import Invitation, encode_invitation
from lichen.wire.limits import INVITATION_NAME_CHARS_MAX

HEARD_MAX = 64
"""The most invitations in the list. A real gathering has only a few."""
HEARD_PER_SENDER_MAX = 4
"""The most invitations from one address, so that one computer cannot fill the list."""
HEARD_S_MAX = 10.0
"""How long an invitation stays listed without being repeated. A Wi-Fi loses many broadcasts."""


class HeardInvitation(Hidden, frozen=True):
    """An invitation, with the IP address that it came from."""

    invitation: Invitation
    sender: str
    heard_s: float
    """When it was last heard, on the monotonic clock."""

    @property
    def address(self) -> str:
        """The multiserver address at which the steward is dialled."""
        invitation = self.invitation
        return encode_address(NetAddress(self.sender, invitation.port, invitation.steward))


class NearbyInvitation(Hidden, frozen=True, kw_only=True):
    """An invitation as the owner is shown it. Its steward and names are the sender's claims."""

    id: str
    """The invitation's key in the list of heard invitations."""
    steward: FeedId
    name: str
    """The steward's name."""
    title: str
    """The circle's name."""
    has_namesake: bool
    """The invitation's title looks like that of another, or of one of the owner's circles."""


class OwnInvitation(Protocol):
    """An invitation that the owner has opened, as pages show it."""

    until_s: float
    """The end of the invitation, in Unix time."""

    @property
    def is_full(self) -> bool:
        """Whether so many have tried to ask that it takes no more requests."""


class HeardInvitations:
    """The invitations that were heard recently, in the order of their arrival."""

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._by_id: dict[str, HeardInvitation] = {}

    def hear(self, invitation: Invitation, sender: str, now_s: float) -> None:
        """Add or renew an invitation from the IP address ``sender``.

        A copy from another address is another invitation, so it cannot redirect the original. A
        renewed invitation keeps its position in the list.
        """
        invitation_id = sha256(sender.encode() + encode_invitation(invitation)).hexdigest()[:32]
        self._by_id = self.current(now_s)
        if invitation_id not in self._by_id:
            from_sender = sum(heard.sender == sender for heard in self._by_id.values())
            if from_sender >= HEARD_PER_SENDER_MAX:
                return
            if len(self._by_id) >= HEARD_MAX:
                # The entries that were here before a flood are the older ones, so they stay.
                younger_half = [*self._by_id][HEARD_MAX // 2 :]
                del self._by_id[self._rng.choice(younger_half)]
        self._by_id[invitation_id] = HeardInvitation(invitation, sender, now_s)

    def current(self, now_s: float) -> dict[str, HeardInvitation]:
        """Return the invitations that are still being repeated, by id."""
        return {
            invitation_id: heard
            for invitation_id, heard in self._by_id.items()
            if now_s < heard.heard_s + HEARD_S_MAX
        }


class InvitationBoard:
    """What one peer knows of open invitations. Nothing of it is saved."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._list = HeardInvitations(SystemRandom())
        self.own: Mapping[MsgId, OwnInvitation] = {}
        """The owner's open invitation to each circle."""

    def hear(self, invitation: Invitation, sender: str) -> None:
        """Note an invitation that has just arrived from an IP address."""
        self._list.hear(invitation, sender, time.monotonic())

    def heard(self) -> dict[str, HeardInvitation]:
        """Return the invitations by id; none behind a proxy, where the owner could not ask."""
        return {} if self._context.route.proxy else self._list.current(time.monotonic())

    def offered(self, known: Collection[tuple[FeedId, str]]) -> list[NearbyInvitation]:
        """Return the invitations to show, the earliest first.

        ``known`` has the steward and the name of each circle that the owner need not or cannot ask
        to join. Their invitations are left out, but still count as namesakes. Invitations of a
        steward whose connections the owner's block refuses are left out too.
        """
        skipped = {(steward, shown_name(title)) for steward, title in known}
        listed = {
            invitation_id: heard.invitation
            for invitation_id, heard in self.heard().items()
            if (heard.invitation.steward, shown_name(heard.invitation.title)) not in skipped
            and not self._context.shell.core.is_shut_out(heard.invitation.steward)
        }
        # A shape is a key that look-alike titles share.
        shapes = {
            invitation_id: set(shapes_of(shown_name(invitation.title)))
            for invitation_id, invitation in listed.items()
        }
        shape_counts = Counter(shape for of_title in shapes.values() for shape in of_title)
        shape_counts.update(shape for _steward, title in skipped for shape in shapes_of(title))
        return [
            NearbyInvitation(
                id=invitation_id,
                steward=invitation.steward,
                name=shown_name(invitation.name),
                title=shown_name(invitation.title),
                has_namesake=any(shape_counts[shape] > 1 for shape in shapes[invitation_id]),
            )
            for invitation_id, invitation in listed.items()
        ]


def shown_name(text: str) -> str:
    """Return the name of a person or a circle as one safe line that fits into an invitation."""
    return clean_line(text, INVITATION_NAME_CHARS_MAX)
