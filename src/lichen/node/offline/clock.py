"""Builds the clock that tells a friend what this peer has and lacks."""

import hashlib
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.feed.message import BlobId, FeedId
from lichen.gossip import events
from lichen.node.errors import ApiError
from lichen.node.net.blob_sharing import blobs_in
from lichen.node.offline.formats import Clock
from lichen.node.private.boxes import unseal
from lichen.store.binding import read_binding
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

BLOBS_ASKED_MAX = 10_000
"""Missing blobs listed in a clock, newest first: half a megabyte."""
_PAGE = 500


async def replicated_feeds(service: "Service") -> list[FeedId]:
    """Return the replicated feeds, nearest first, after applying the whole log."""
    memberships = service.groups.memberships
    await memberships.private.folded()
    memberships.refresh()
    await memberships.caught_up()
    # The core applies new contacts after a delay, but at once when the hops are set.
    service.shell.deliver(events.HopsChanged(service.hops_max))
    return service.shell.core.wanted()


def missing_blobs(service: "Service", feeds: frozenset[FeedId]) -> Iterator[BlobId]:
    """Yield the missing blobs that these feeds link, newest first. Call it in a thread."""
    log, seen = service.store.log, set()
    before = log.last_no + 1
    while page := log.before(before, _PAGE):
        before = page[-1].received_no
        for stored in (each for each in page if each.feed in feeds):
            opened = unseal(service.keyring, stored)
            for blob in blobs_in(stored.data if opened is None else opened.content.data):
                if blob not in seen and service.blobs.size(blob) is None:
                    seen.add(blob)
                    yield blob


def network_of(service: "Service") -> str:
    """Return a fingerprint of the network that does not reveal its keys."""
    bound = read_binding(service.home.directory)
    assert bound is not None, "an open data directory is bound"
    keys = bound.network_key + (bound.hmac_key or b"")
    return hashlib.sha256(b"lichen network " + keys).hexdigest()[:16]


def refuse_other_network(service: "Service", clock: Clock, path: Path) -> None:
    """Raise ApiError if a file comes from a peer that could not connect to this one."""
    if clock.network != network_of(service):
        raise ApiError(
            "wrong-key",
            N_("{path} was made in another network.", path=path),
            N_("Both sides need the same network key and HMAC key."),
        )


def own_clock(service: "Service", feeds: list[FeedId]) -> Clock:
    """Return the clock of this peer for some of its feeds. Call it in a thread."""
    store, own = service.store, service.keyring.id
    return Clock(
        format="lichen-clock 1",
        id=own,
        network=network_of(service),
        hops=service.hops_max,
        feeds={feed: store.log.received(feed) for feed in feeds},
        contacts={each.target: each.value for each in store.contacts() if each.source == own},
        blobs=list(islice(missing_blobs(service, frozenset(feeds)), BLOBS_ASKED_MAX)),
    )
