"""Asks to join the circle of an accepted invitation, at once or when the circle has arrived.

A private circle lives in a group, whose members share a key. Joining it takes two messages: one
that accepts the invitation to the group, and a request to join the circle, which its *steward* then
admits or declines. The owner presses one button for both. But the circle's messages may arrive only
after the group is joined, so the owner's answer is saved as a ``Consent``, and ``work.py`` calls
``resume`` until the request can be published.

A consent covers only what the owner was shown. If the circle turns out to have another name, or
readers outside it of whom the owner was not warned, nothing is signed until the owner agrees again.

A consent is kept after the request, until the steward has decided. A newcomer may learn only late
that a deputy has founded a *continuation*, a new circle in the old one's place, and then asks to
join that too.

Consents are saved in the note ``JOINING``, a small value on this computer, and are changed under
the lock of that name. ``folded`` waits briefly until the newest messages are indexed.
"""

import asyncio
import time

import msgspec

from lichen.apps.groups.circles import circle_path
from lichen.apps.groups.invitations import InvitedCircle, invited_circle
from lichen.apps.groups.work import JOINING
from lichen.feed.boxes.groups import AddMember, parse_group_content
from lichen.feed.circles import MEMBERS_MAX
from lichen.sdk import BLOCKS, ApiError, Duty, GroupInfo, Invitation, MsgId, Peer, log, to_json
from lichen.words import N_
from lichen.words.words import DAY_S

CONSENT_S_MAX = 90 * DAY_S
"""How long a consent lasts: as long as a peer waits for a circle that an invite link names."""


class Consent(msgspec.Struct, frozen=True):
    """The owner's agreement to join the circle of one invitation."""

    message: MsgId
    """The id of the message that contains the invitation."""
    name_mark: str
    """A keyed hash of the circle's name as the owner saw it. The note holds no private text."""
    given_s: float
    """When the owner accepted, in seconds since 1970."""
    knows_others: bool
    """The owner was told that people outside the circle can read it."""
    asked: MsgId | None = None
    """The circle that the peer last asked to join because of this consent; None before that."""


class Wait(msgspec.Struct, frozen=True):
    """An accepted invitation whose circle the owner has not asked to join yet."""

    invitation: Invitation
    circle: InvitedCircle
    needs_owner: bool
    """The circle is full, or has another name or other readers than the owner was shown."""


async def accept(
    peer: Peer, invitation: Invitation, name: str, *, knows_others: bool
) -> MsgId | None:
    """Accept an invitation to a circle: join its group, and ask to join the circle if possible.

    ``name`` is the circle's name as the owner saw it. Return the circle's id if the request was
    made, or None if it has to wait. Raises ApiError.
    """
    async with peer.lock(JOINING):
        consent = Consent(invitation.message, _hash_name(peer, name), time.time(), knows_others)
        # Saved first, so that the consent outlasts a stop right after the group is joined.
        _save(peer, consent.message, consent)
        try:
            await peer.groups.accept(invitation.id)
        except ApiError:
            _save(peer, consent.message, None)
            raise
        await peer.circles.folded()
        return await _advance(peer, consent)


async def cancel(peer: Peer, invitation: Invitation) -> None:
    """Stop waiting for the circle of an invitation. The owner stays in its group."""
    async with peer.lock(JOINING):
        _save(peer, invitation.message, None)


async def resume(peer: Peer) -> None:
    """Ask to join the circles that have arrived."""
    await peer.circles.folded()
    async with peer.lock(JOINING):
        # Publishing is blocked, for example while the own feed is fetched after a restore.
        if peer.status().is_guarded:
            return
        for consent in _saved_consents(peer):
            try:
                await _advance(peer, consent)
            except ApiError as error:  # such as a full circle; the consent stays for a later try
                log.info("circle-join-postponed", reason=error.slug)


async def _advance(peer: Peer, consent: Consent) -> MsgId | None:
    """Drop a consent that has ended, or else ask to join its circle if that is due.

    Return the id of the circle that was asked, or None. The caller holds the lock.
    """
    if await asyncio.to_thread(_has_ended, peer, consent):
        _save(peer, consent.message, None)
        return None
    circle_id = await asyncio.to_thread(_circle_to_ask, peer, consent)
    if circle_id is not None:
        await peer.circles.join(circle_id)
        _save(peer, consent.message, msgspec.structs.replace(consent, asked=circle_id))
        await peer.circles.folded()
    return circle_id


def _has_ended(peer: Peer, consent: Consent) -> bool:
    """Return whether a consent is fulfilled or expired, its inviter blocked or its group left.

    It also ends if the invitation's message is missing from the log.
    """
    invitation = peer.log.get(consent.message)
    info = _group_of(peer, consent)
    if invitation is None or peer.relation(invitation.author) == BLOCKS:
        return True
    if info and info.is_left:
        return True
    asked_circle = peer.circles.get(consent.asked or "")
    # The owner has asked and waits no more: they were admitted or declined, or have left.
    if (
        asked_circle
        and peer.id in asked_circle.requests
        and peer.id not in asked_circle.applicants()
    ):
        return True
    return time.time() > consent.given_s + CONSENT_S_MAX


def _circle_to_ask(peer: Peer, consent: Consent) -> MsgId | None:
    """Return the id of the circle that a consent lets the peer ask to join now, or None."""
    # While messages are still being indexed, a later entry about the circle could be overlooked.
    invited = invited_circle(peer, consent.message) if peer.circles.is_complete() else None
    circle = peer.circles.get(invited.id or "") if invited else None
    if not invited or not circle or not _covers(peer, consent, invited):
        return None
    # The owner has left this circle, or was declined or removed. That needs a new decision.
    if peer.id in circle.requests and not circle.has_joined(peer.id):
        return None
    predecessor_ids = [
        predecessor.id for predecessor in peer.circles.community(circle).before(circle)
    ]
    # A second request is made only to a continuation of the circle that was asked before.
    return circle.id if not consent.asked or consent.asked in predecessor_ids else None


def _covers(peer: Peer, consent: Consent, invited: InvitedCircle) -> bool:
    """Return whether a circle is what the owner agreed to, in its name and its readers.

    An earlier name counts too, since the circle may have been renamed after the invitation.
    """
    name_hashes = (_hash_name(peer, name) for name in (invited.name, *invited.earlier_names))
    return consent.name_mark in name_hashes and (consent.knows_others or not invited.others)


def _hash_name(peer: Peer, name: str) -> str:
    return peer.private.mark_of(f"invited to {name}".encode())


def waits(peer: Peer) -> list[Wait]:
    """Return the accepted invitations whose circle is not asked yet, for pages. Thread-safe."""
    unasked = (consent for consent in _saved_consents(peer) if consent.asked is None)
    return [wait for consent in unasked if (wait := _wait_of(peer, consent))]


def _wait_of(peer: Peer, consent: Consent) -> Wait | None:
    """Return what a consent waits for; None if its group is left or its circle was asked.

    It is also None if the invitation proves to be for a plain group.
    """
    info = _group_of(peer, consent)
    invited = invited_circle(peer, consent.message)
    if info is None or info.is_left or info.invited_by is None or invited is None:
        return None
    circle = peer.circles.get(invited.id or "")
    if circle is not None and peer.id in circle.requests:
        return None
    is_full = circle is not None and len(circle.members) >= MEMBERS_MAX
    # ``peer.groups`` does not list an accepted invitation, so it is rebuilt, without its text.
    invitation = Invitation(
        id=info.id,
        root=info.root,
        creator=info.creator,
        invited_by=info.invited_by,
        text="",
        message=consent.message,
    )
    return Wait(invitation, invited, needs_owner=is_full or not _covers(peer, consent, invited))


async def duties(peer: Peer) -> list[Duty]:
    """Return the requests to join that ``resume`` would publish now.

    After a restore, background work signs nothing until the owner allows it. The first page, Home,
    lists meanwhile what is held back.
    """
    circle_ids = await asyncio.to_thread(
        lambda: [_circle_to_ask(peer, consent) for consent in _saved_consents(peer)]
    )
    return [
        Duty(N_("Ask to join"), circle_path(circle_id)) for circle_id in circle_ids if circle_id
    ]


def _group_of(peer: Peer, consent: Consent) -> GroupInfo | None:
    """Return the group that a consent's invitation names; None unless the owner has joined it."""
    opened = peer.private.get(consent.message)
    offer = parse_group_content(opened.content) if opened else None
    return peer.groups.get(offer.group.id) if isinstance(offer, AddMember) else None


def _saved_consents(peer: Peer) -> list[Consent]:
    """Return the consents in the note; none if it is missing or malformed."""
    try:
        return msgspec.convert(peer.note(JOINING) or [], list[Consent])
    except msgspec.ValidationError:
        return []


def _save(peer: Peer, invitation_id: MsgId, consent: Consent | None) -> None:
    """Save the consent to an invitation, or delete it for None."""
    others = [saved for saved in _saved_consents(peer) if saved.message != invitation_id]
    # Without consents the note is None, which tells ``work.py`` that nothing waits.
    peer.set_note(JOINING, to_json([*others, consent] if consent else others) or None)
