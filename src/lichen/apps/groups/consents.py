"""Joins the circle of an accepted invitation, at once or when the circle has arrived.

The owner's consent is saved before the group is joined, so that it outlasts a restart. It holds
until the steward has decided, since a newcomer may learn only late of a deputy's continuation.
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
"""How long a circle is waited for, as with a link."""


class Consent(msgspec.Struct, frozen=True):
    """The owner's wish to join the circle of the invitation in ``message``."""

    message: MsgId
    name_mark: str
    """A keyed hash of the name that the owner was shown."""
    given_s: float
    knows_others: bool
    """The owner was told that people outside the circle can read it."""
    asked: MsgId | None = None
    """The circle that the owner has asked to join since."""


class Wait(msgspec.Struct, frozen=True):
    """An accepted invitation whose circle the owner has not asked to join yet."""

    invitation: Invitation
    circle: InvitedCircle
    needs_owner: bool
    """The circle is full, or has another name or other readers than the owner was shown."""


async def accept(
    peer: Peer, invitation: Invitation, name: str, *, knows_others: bool
) -> MsgId | None:
    """Accept an invitation to a circle; return the circle if it could be asked. Raises ApiError."""
    async with peer.lock(JOINING):
        consent = Consent(invitation.message, _mark(peer, name), time.time(), knows_others)
        _save(peer, consent.message, consent)
        try:
            await peer.groups.accept(invitation.id)
        except ApiError:
            _save(peer, consent.message, None)
            raise
        await peer.circles.folded()
        return await _advance(peer, consent)


async def cancel(peer: Peer, invitation: Invitation) -> None:
    """Stop waiting for the circle of an invitation."""
    async with peer.lock(JOINING):
        _save(peer, invitation.message, None)


async def resume(peer: Peer) -> None:
    """Ask to join the circles that have arrived."""
    await peer.circles.folded()
    async with peer.lock(JOINING):
        for consent in [] if peer.status().is_guarded else _consents(peer):
            try:
                await _advance(peer, consent)
            except ApiError as error:
                log.info("circle-join-postponed", reason=error.slug)


async def _advance(peer: Peer, consent: Consent) -> MsgId | None:
    if await asyncio.to_thread(_is_over, peer, consent):
        _save(peer, consent.message, None)
        return None
    circle = await asyncio.to_thread(_due, peer, consent)
    if circle is not None:
        await peer.circles.join(circle)
        _save(peer, consent.message, msgspec.structs.replace(consent, asked=circle))
        await peer.circles.folded()
    return circle


def _is_over(peer: Peer, consent: Consent) -> bool:
    stored = peer.log.get(consent.message)
    info = _group_of(peer, consent)
    if stored is None or peer.relation(stored.author) == BLOCKS or (info and info.is_left):
        return True
    asked = peer.circles.get(consent.asked or "")
    if asked and peer.id in asked.requests and peer.id not in asked.applicants():
        return True
    return time.time() > consent.given_s + CONSENT_S_MAX


def _due(peer: Peer, consent: Consent) -> MsgId | None:
    """Return the circle that a consent lets the peer ask to join now."""
    invited = invited_circle(peer, consent.message) if peer.circles.is_complete() else None
    circle = peer.circles.get(invited.id or "") if invited else None
    if not invited or not circle or not _covers(peer, consent, invited):
        return None
    if peer.id in circle.requests and not circle.has_joined(peer.id):
        return None
    earlier = [each.id for each in peer.circles.community(circle).before(circle)]
    return circle.id if not consent.asked or consent.asked in earlier else None


def _covers(peer: Peer, consent: Consent, invited: InvitedCircle) -> bool:
    marks = (_mark(peer, name) for name in (invited.name, *invited.earlier_names))
    return consent.name_mark in marks and (consent.knows_others or not invited.others)


def _mark(peer: Peer, name: str) -> str:
    return peer.private.mark_of(f"invited to {name}".encode())


def waits(peer: Peer) -> list[Wait]:
    """Return what the owner still waits for. Thread-safe."""
    unasked = (each for each in _consents(peer) if each.asked is None)
    return [wait for each in unasked if (wait := _wait(peer, each))]


def _wait(peer: Peer, consent: Consent) -> Wait | None:
    info = _group_of(peer, consent)
    invited = invited_circle(peer, consent.message)
    if info is None or info.is_left or info.invited_by is None or invited is None:
        return None
    circle = peer.circles.get(invited.id or "")
    if circle is not None and peer.id in circle.requests:
        return None
    is_full = circle is not None and len(circle.members) >= MEMBERS_MAX
    invitation = Invitation(info.id, info.root, info.creator, info.invited_by, "", consent.message)
    return Wait(invitation, invited, is_full or not _covers(peer, consent, invited))


async def duties(peer: Peer) -> list[Duty]:
    """Return what ``resume`` would publish."""
    due = await asyncio.to_thread(lambda: [_due(peer, each) for each in _consents(peer)])
    return [Duty(N_("Ask to join"), circle_path(each)) for each in due if each]


def _group_of(peer: Peer, consent: Consent) -> GroupInfo | None:
    opened = peer.private.get(consent.message)
    offer = parse_group_content(opened.content) if opened else None
    return peer.groups.get(offer.group.id) if isinstance(offer, AddMember) else None


def _consents(peer: Peer) -> list[Consent]:
    try:
        return msgspec.convert(peer.note(JOINING) or [], list[Consent])
    except msgspec.ValidationError:
        return []


def _save(peer: Peer, message: MsgId, consent: Consent | None) -> None:
    others = [each for each in _consents(peer) if each.message != message]
    peer.set_note(JOINING, to_json([*others, consent] if consent else others) or None)
