"""The circles that the owner has used a link or a poster for, but is not in yet.

``features/invites`` takes the steps of joining, and saves each wait as a setting in ``local.db``,
so that it outlasts a restart. This module has the saved forms and reads them, because the peer
itself needs them and may not import a feature. There are three:

    PendingCircle   the owner has accepted a member's personal link into a circle
    Application     the owner has asked to join, with a poster or an open invitation
    Admission       the owner's peer runs on a host, through which a circle has admitted them

A *poster* is a reusable link for asking to join. The request goes to a *helper* (``door`` in saved
data), a member who passes it on to the *steward*, who admits members and records that in the
*minutes*. An *open invitation* is a steward's broadcast on a local network, and the steward takes
its requests directly. A private circle has a *group*, whose key decrypts its messages.

Structs derived from ``Hidden`` keep their fields out of ``repr``, and so out of logs.
"""

from contextlib import suppress
from typing import Literal

import msgspec

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.invites import LinkedCircle, PeerAddress
from lichen.feed.message import FeedId
from lichen.feed.posters import SignedRequest
from lichen.feed.short_links import ShortLink, SiteLink
from lichen.node.net.failures import explain_failure, next_step
from lichen.node.runtime.context import Context
from lichen.words import N_

SETTING = "pending-circles"
"""The setting with the list of ``PendingCircle``."""
FRIEND_LINKS = "friend-links"
"""The setting with the links that the owner has issued."""
APPLICATIONS = "poster-applications"
ADMISSIONS = "hosted-admissions"
Refusal = Literal["declined", "expired", "revoked", "full", "moved"]
STATES = {
    "door": N_("Not delivered yet: nobody who takes requests can be reached."),
    "steward": N_("Delivered. Waiting to be let in."),
    "circle": N_("Waiting for the circle's messages."),
    "joined": N_("You are a member."),
    "declined": N_("Your request was declined."),
    "removed": N_("The steward has removed you from this circle."),
    "expired": N_("This poster has expired."),
    "revoked": N_("This poster is no longer valid."),
    "full": N_("This poster takes no more requests."),
    "moved": N_("This circle has moved since the poster was made."),
}
"""The sentence for each value of ``awaits`` or ``refusal`` of a request, and for success."""
_NEARBY_STATES = {
    "door": N_("Not delivered yet: the inviter's computer does not take requests right now."),
    "expired": N_("No answer has reached you."),
    "revoked": N_("This invitation has ended."),
    "full": N_("This invitation takes no more requests."),
    "moved": N_("This invitation has ended."),
}
"""The sentences that differ for an open invitation."""


def state_text(state: str, *, is_nearby: bool) -> str:
    """Return the sentence for the state of a request by poster, or by open invitation.

    A state without a sentence, such as a link's ``follows`` or ``key``, reads like ``circle``.
    """
    texts = STATES | _NEARBY_STATES if is_nearby else STATES
    return texts.get(state, STATES["circle"])


def unreached_texts(reason: str) -> tuple[str, str]:
    """Return the sentence and the advice for a newcomer whose every dial fails for ``reason``."""
    text = N_("Nobody in this circle could be reached: {reason}.", reason=explain_failure(reason))
    ask_member = N_("Keep Lichen running, and ask a member whether their computer is on.")
    # For these two reasons ``next_step`` advises a new address, but a computer that is off is
    # likelier.
    if reason in ("no-answer", "connection-refused"):
        return text, ask_member
    return text, next_step(reason, "") or ask_member


class PendingCircle(LinkedCircle, frozen=True, kw_only=True):
    """The circle of an accepted link or of a request to join, and how far joining has got.

    With a link, ``awaits`` is:

        follows   until the owner has published the follows that the link asks for
        key       until the inviter has sent the key of the group
        circle    until the circle's first message is here

    With a poster or an open invitation, it is:

        door      until a helper has taken the request
        steward   until the steward has admitted the owner
        circle    until the circle's messages are here
    """

    inviter: FeedId
    accepted_s: float
    awaits: Literal["follows", "key", "circle", "door", "steward"] = "follows"
    code: str = ""
    """The six digits by which steward and newcomer recognise a request; empty for a link."""
    refusal: Refusal | Literal["removed"] | None = None
    """Why the request has failed, if it has. ``removed`` is never saved; see ``with_removal``."""
    place: str = ""
    """The house number for the owner's profile."""
    is_nearby: bool = False
    """The request was made with an open invitation. It has the same states as with a poster."""

    @property
    def status(self) -> str:
        """A sentence on what is awaited, or why the request has failed."""
        return state_text(self.refusal or self.awaits, is_nearby=self.is_nearby)

    def accepts(self, group: str, creator: FeedId, sender: FeedId) -> bool:
        """Return whether the peer accepts an invitation to a group without asking the owner.

        The owner agreed by using the link or asking to join, so only this circle's group counts.
        ``sender`` wrote the invitation.
        """
        is_due = self.awaits == "circle" or (self.awaits == "key" and sender == self.inviter)
        return is_due and not self.refusal and (group, creator) == (self.group, self.creator)


class Application(Hidden, frozen=True, kw_only=True):
    """A request that the owner has made with a poster, and what is needed to repeat it.

    With an open invitation, ``short`` and ``tag`` are empty, and the owner waits till ``until_ms``.
    """

    circle: PendingCircle
    request: SignedRequest
    short: ShortLink
    seed: bytes
    """The secret of the poster or invitation, from which the key for calling a helper is made."""
    room: PeerAddress
    """Where the helpers are asked: a room, the host's site, or the steward's own address."""
    tag: str
    """The poster's public key, which verifies that somebody whom the room lists is a helper."""
    until_ms: int
    doors: tuple[FeedId, ...]
    """The helpers that the poster's link names."""
    had_room: bool
    """The owner had joined the room before asking, so ending the request does not leave it.

    With an open invitation there is no room, and this is True.
    """
    stewards: tuple[FeedId, ...] = ()
    """Whose feeds have the minutes and the keys. A helper names them after admission."""
    has_joined: bool = False
    """The owner is in the circle. The request is kept only to become a member of the room too."""
    is_at_site: bool = False
    """The poster leads to a host's website instead of a room."""
    nonce: str = ""
    """With an open invitation: the owner's part of the six digits."""

    @property
    def link(self) -> ShortLink:
        """The link of the poster. The saved ``short`` does not say of which kind it is."""
        return SiteLink(self.short.website, self.short.secret) if self.is_at_site else self.short

    @property
    def is_entering(self) -> bool:
        """Whether the owner is admitted, and has yet to fetch the circle and join it."""
        return bool(self.stewards) and not self.has_joined and not self.circle.refusal


class Admission(Hidden, frozen=True):
    """A circle that has admitted the owner through their host, and the feeds with its minutes."""

    circle: PendingCircle
    stewards: tuple[FeedId, ...]


def note_with_place(place: str, note: str) -> str:
    """Return the note of a request. The steward learns the house number from it."""
    return " · ".join(filter(None, (place, note.strip())))


def note_without_place(place: str, note: str) -> str:
    """Return the note that was typed, from a result of ``note_with_place``."""
    return note.removeprefix(place).removeprefix(" · ")


def admissions(context: Context) -> list[Admission]:
    """Return the admissions of a hosted peer whose circles it has yet to enter."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(ADMISSIONS), list[Admission])
    return []


def pending_circles(context: Context) -> list[PendingCircle]:
    """Return the pending circles of links, oldest first."""
    with suppress(msgspec.ValidationError):  # never set
        return msgspec.convert(context.store.local.setting(SETTING), list[PendingCircle])
    return []


def with_removal(context: Context, circle: PendingCircle) -> PendingCircle:
    """Return a saved circle, with ``removed`` as its refusal if that is why it was declined.

    The saved state stays ``declined``.
    """
    is_removed = circle.refusal == "declined" and circle.id in context.removed_from
    return msgspec.structs.replace(circle, refusal="removed") if is_removed else circle


def applications(context: Context) -> list[Application]:
    """Return the saved requests to join, without those that an earlier identity signed."""
    with suppress(msgspec.ValidationError):  # never set
        saved = msgspec.convert(context.store.local.setting(APPLICATIONS), list[Application])
        return [
            application for application in saved if application.request.feed == context.keyring.id
        ]
    return []
