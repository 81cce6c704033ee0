"""What the owner cannot tell from their newest message: whether the peer signed later ones itself.

After a restore or an import of a key, the newest own messages may be missing here, and publishing
without them would fork the feed. The owner is asked whether the newest one here is their last. They
know what they wrote, but not what their peer signed for a *duty*: a message that it publishes by
itself, such as an admission to a circle. Only the other computers of their circles can tell, so
those that have not been heard from are named.

A *computer* is named by the feed id of its owner. A *host's* computer also runs the peers of hosted
members. A computer is *heard from*, or a *witness*, if it has some of the own feed and nothing that
is missing here. The *guard* stops publishing while other peers are asked for the own feed.

``progress.py`` reports the result, and ``wording.unheard_phrases`` puts it into words.
"""

import asyncio
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from lichen.features.recovery.api.comeback import Unheard
from lichen.features.recovery.view import PROOF
from lichen.features.recovery.wording import unheard_phrases
from lichen.feed.circles import MEMBER, REQUEST, Circle
from lichen.feed.group_access import ADD
from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.node.private.boxes import decrypt
from lichen.node.runtime import limits
from lichen.node.runtime.apps import due_duties
from lichen.node.runtime.hub import content_of
from lichen.store.log import Stored
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

_DUTY_TYPES: Final = ("poll", ADD, REQUEST, PROOF, "mirror")
"""The messages of a closer, an inviter, a poster's helper, a keeper of shares and a mirror."""


async def read_unheard(service: "Service") -> Unheard:
    """Return the circles' computers that may have own messages, and whether duties made any."""
    peer = service.peer_for("")
    await peer.circles.folded()
    ever_joined = await asyncio.to_thread(peer.circles.of, peer.id)
    joined = await asyncio.to_thread(peer.circles.joined)
    host_by_member = await asyncio.to_thread(peer.circles.hosts)
    local_feeds = {peer.id, *service.shell.core.own_feed.same_host}
    heard = witnesses(service)
    # Begin with the computers that this one looks for only on behalf of its hosted members: a host
    # who has left a circle is still connected to its computers.
    computers = service.circle_feeds.computers() - service.circle_feeds.needs.computers
    for computer, members in (await asyncio.to_thread(peer.circles.computers, joined)).items():
        unheard_members = set(members) - local_feeds - heard
        if computer in local_feeds:
            # These members are listed at this computer, but have no peer here. Somebody who has
            # moved out names their former host until their next message, so each may have a
            # computer of their own.
            computers |= unheard_members
        elif unheard_members:
            computers.add(computer)
    computers -= local_feeds | heard
    faces = await peer.faces(computers)
    return Unheard(
        computers={feed: faces[feed].name or "" for feed in sorted(computers)},
        once_hosted=tuple(
            feed for feed in sorted(computers) if host_by_member.get(feed) in local_feeds
        ),
        is_alone=not heard,
        # A steward's missing messages may have admitted somebody whose computer is unknown here.
        # Not so for a hosted steward, whose messages reach no newcomer without their host.
        may_have_admitted=not peer.host
        and any(circle.group and circle.steward == peer.id for circle in joined),
        has_duties=(
            any(_has_office(circle, peer.id) for circle in ever_joined)
            or _may_have_switched(joined, peer.id)
            # A bill that is missing here may have named the owner, whose peer then sent ``reads``.
            or bool(await asyncio.to_thread(peer.circles.due_reads))
            or await peer.shared(_OwnDuties).has_any(service)
            or bool(await due_duties(service))
        ),
    )


async def first_warning(service: "Service") -> list[str]:
    """Return the warning before the first message after a return; empty if none is needed.

    It says what that message risks, followed by the phrases that the page Publishing shows.
    """
    unheard = await read_unheard(service)
    risk = N_(
        "Your newest messages may be missing here. If so, one written now would split your "
        "messages into two versions for good."
    )
    phrases = unheard_phrases(unheard)
    return [risk, *phrases] if phrases else []


def witnesses(service: "Service") -> set[FeedId]:
    """Return the other computers that have shown some of the own feed, and nothing that is missing.

    A hosted member is connected only to their host, which hears from the others.
    """
    shell = service.shell
    own_id = service.keyring.id
    guard = shell.core.own_feed
    last_sequence = service.store.log.received(own_id)
    witness_ids = (shell.host or shell).core.witnesses(own_id, time.time())
    witness_ids.update(
        peer for peer, their_sequence in guard.claims.items() if 0 < their_sequence <= last_sequence
    )
    # The guard has just been lifted, which clears its ``claims``, but not whom it has asked.
    if shell.automatic.awaits_owner and not (shell.is_guarded or service.store.pause):
        witness_ids.update(guard.asked)
    # The peers of one host are restored together, so they prove nothing about each other.
    return witness_ids.difference(guard.same_host) if last_sequence else set()


def _has_office(circle: Circle, own_id: FeedId) -> bool:
    """Return whether the owner has or had a role in a circle for which a peer signs by itself.

    The roles are steward, delegate (who has a seat), helper of a poster (a "door") and host. If the
    circle ever had a deputy, any member counts, since their peer follows the deputy's continuation.
    """
    states = (entry.state for entry in circle.minutes)
    is_in_minutes = any(
        state.deputy or own_id == state.steward or own_id in state.seats for state in states
    )
    return is_in_minutes or own_id in circle.door_offers or own_id in circle.host_offers


def _may_have_switched(joined: Sequence[Circle], own_id: FeedId) -> bool:
    """Return whether the feed may last have been written by a release that switched keys itself.

    Releases up to 0.3.0 answered the change of a private circle's key with a message of their own.
    They are recognised by putting no ``reads`` into a request to join.
    """
    private_circles = [circle for circle in joined if circle.group]
    requests = (circle.requests[own_id] for circle in private_circles if own_id in circle.requests)
    has_sent_reads = any("reads" in request.statement.content for request in requests)
    return bool(private_circles) and not has_sent_reads


class _OwnDuties:
    """Looks for an own message that brings duties with it. Each is decrypted once in a run.

    ``Peer.shared`` keeps the one instance, and passes the unused argument.
    """

    def __init__(self, _peer: Peer) -> None:
        self._is_found = False
        self._read_to_sequence = 0
        self._unopened: list[int] = []
        """The ``received_no`` of the messages whose key has not arrived yet."""

    async def has_any(self, service: "Service") -> bool:
        async with service.lock("own-duties"):
            await asyncio.to_thread(self._read, service)
        return self._is_found

    def _read(self, service: "Service") -> None:
        """Search the messages that did not open last time, and then the new ones. Blocks."""
        own_id = service.keyring.id
        log = service.store.log
        unopened = log.at_numbers(self._unopened)
        self._unopened = []
        self._search(service, unopened)
        last_sequence = log.received(own_id)
        while not self._is_found and (
            run := log.run(own_id, self._read_to_sequence + 1, last_sequence, limits.RUN_BYTES_MAX)
        ):
            self._search(service, run)
            self._read_to_sequence = run[-1].sequence

    def _search(self, service: "Service", messages: Sequence[Stored]) -> None:
        for stored in messages:
            opened = decrypt(service.keyring, stored)
            content = opened.content.value if opened else content_of(stored)
            if not isinstance(content, dict):
                self._unopened.append(stored.received_no)
                continue
            kind = content.get("type")
            is_invitation = kind == MEMBER and "invited" in content
            self._is_found |= kind in _DUTY_TYPES or is_invitation
