"""What the owner cannot tell from their newest message: whether the peer signed later ones itself.

The owner knows what they wrote last, but not what their peer signed for a duty. Only the other
computers of their circles can tell, so those that have not been heard from are named.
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
    circles = await asyncio.to_thread(peer.circles.of, peer.id)
    joined = await asyncio.to_thread(peer.circles.joined)
    hosts = await asyncio.to_thread(peer.circles.hosts)
    here = {peer.id, *service.shell.core.own_feed.same_host}
    heard = witnesses(service)
    # A host who has left a circle is still connected to its computers.
    computers = service.circle_feeds.computers() - service.circle_feeds.needs.computers
    for computer, members in (await asyncio.to_thread(peer.circles.computers, joined)).items():
        unheard_members = set(members) - here - heard
        if computer in here:
            # Somebody who has moved out from this host names it until their next message.
            computers |= unheard_members
        elif unheard_members:
            computers.add(computer)
    computers -= here | heard
    faces = await peer.faces(computers)
    return Unheard(
        computers={feed: faces[feed].name or "" for feed in sorted(computers)},
        once_hosted=tuple(feed for feed in sorted(computers) if hosts.get(feed) in here),
        is_alone=not heard,
        # A hosted steward's messages reach no newcomer without their host.
        may_have_admitted=not peer.host
        and any(circle.group and circle.steward == peer.id for circle in joined),
        has_duties=(
            any(_has_office(each, peer.id) for each in circles)
            or _may_have_switched(joined, peer.id)
            # A bill that is missing here may have named the owner, whose peer then sent ``reads``.
            or bool(await asyncio.to_thread(peer.circles.due_reads))
            or await peer.shared(_OwnDuties).has_any(service)
            or bool(await due_duties(service))
        ),
    )


async def first_warning(service: "Service") -> list[str]:
    """Return the warning of the page Publishing, and what the next message risks."""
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
    own = service.keyring.id
    guard = shell.core.own_feed
    received = service.store.log.received(own)
    found = (shell.host or shell).core.witnesses(own, time.time())
    found.update(peer for peer, claim in guard.claims.items() if 0 < claim <= received)
    if shell.automatic.awaits_owner and not (shell.is_guarded or service.store.pause):
        found.update(guard.asked)  # the guard has just been lifted
    return found.difference(guard.same_host) if received else set()


def _has_office(circle: Circle, own: FeedId) -> bool:
    """Return whether the owner has or had duties in a circle, such as following its deputy."""
    states = (entry.state for entry in circle.minutes)
    is_named = any(each.deputy or own == each.steward or own in each.seats for each in states)
    return is_named or own in circle.door_offers or own in circle.host_offers


def _may_have_switched(joined: Sequence[Circle], own: FeedId) -> bool:
    """Return whether the feed may last have been written by a release that switched keys itself.

    Those releases, up to 0.3.0, put no ``reads`` into a request to join.
    """
    private = [each for each in joined if each.group]
    requests = (each.requests[own] for each in private if own in each.requests)
    return bool(private) and not any("reads" in each.statement.content for each in requests)


class _OwnDuties:
    """Looks for an own message that brings duties with it. Each is decrypted once in a run."""

    def __init__(self, _peer: Peer) -> None:
        self._is_found = False
        self._read_to = 0
        self._unopened: list[int] = []
        """The ``received_no`` of the messages whose key has not arrived yet."""

    async def has_any(self, service: "Service") -> bool:
        async with service.lock("own-duties"):
            await asyncio.to_thread(self._read, service)
        return self._is_found

    def _read(self, service: "Service") -> None:
        own = service.keyring.id
        log = service.store.log
        again = log.at_numbers(self._unopened)
        self._unopened = []
        self._look(service, again)
        last = log.received(own)
        while not self._is_found and (
            run := log.run(own, self._read_to + 1, last, limits.RUN_BYTES_MAX)
        ):
            self._look(service, run)
            self._read_to = run[-1].sequence

    def _look(self, service: "Service", messages: Sequence[Stored]) -> None:
        for stored in messages:
            opened = decrypt(service.keyring, stored)
            content = opened.content.value if opened else content_of(stored)
            if not isinstance(content, dict):
                self._unopened.append(stored.received_no)
                continue
            kind = content.get("type")
            self._is_found |= kind in _DUTY_TYPES or (kind == MEMBER and "invited" in content)
