"""Methods that report the state of the peer: status, doctor and notices."""

from collections.abc import AsyncIterator
from typing import Any

from msgspec.structs import asdict

from lichen.api.call import OwnCall, own_methods
from lichen.api.connections import connected_peers, lan_state
from lichen.api.doctor import distrusted_peers, examine, free_bytes
from lichen.api.requests import status as api
from lichen.api.requests.health import Folding, GetFolding, Pause, Phrases, PublishingState
from lichen.api.ssb_server.server import status_members
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Method, answer
from lichen.node.runtime.feature import used_features
from lichen.node.runtime.service import Service
from lichen.node.signing.status import publishing_of
from lichen.version import __version__


async def get_status(service: Service, _request: api.GetStatus) -> api.Status:
    """Return the state of identity, log, views and connections."""
    store = service.store
    trouble = service.store.trouble
    return api.Status(
        version=__version__,
        id=service.keyring.id,
        directory=str(service.home.directory),
        is_running=service.listeners is not None,
        started_at=service.started_at,
        addresses=list(service.addresses()),
        hops=service.hops_max,
        messages=store.log.count(),
        unaudited=store.log.unaudited_count(),
        receiving=service.catching_up(),
        audit=service.auditing(),
        feeds=len(store.log.clock()),
        own_sequence=store.log.received(service.keyring.id),
        blobs=api.BlobTotals(store.blobs.count, store.blobs.total_bytes),
        free_bytes=free_bytes(service),
        write_trouble=None if trouble is None else api.WriteTrouble(**asdict(trouble)),
        damage=store.health.damage or None,
        distrusted_peers=list(distrusted_peers(service)),
        forked_feeds=sorted(store.log.forked()),
        limited_feeds=list(service.feed_limit.feeds()),
        is_guarded=service.shell.is_guarded,
        paused=Pause.of(store.pause),
        publishing=PublishingState.of(publishing_of(service.context)),
        lan=lan_state(service),
        proxy=service.route.proxy_address,
        views=[api.ViewRow(**asdict(view)) for view in store.views.progress()],
        folding=await get_folding(service, GetFolding()),
        network=_network_state(service),
        **_further_members(service),
    )


def _further_members(service: Service) -> dict[str, Any]:
    """Return the members that ssb-server's status has, and those that the features declare."""
    members: dict[str, Any] = status_members(service)
    for feature in used_features(service):
        if feature.status is not None:
            members |= feature.status(service)
    return members


def _network_state(service: Service) -> api.NetworkState:
    core = service.shell.core.snapshot()
    members = asdict(core)
    members.update(
        peers=connected_peers(core.peers),
        staged=[
            api.StagedRow(seen.peer, seen.address, seen.is_verified, seen.seen_at)
            for seen in core.staged
        ],
        addresses=[api.DialledAddress(**asdict(status)) for status in core.addresses],
        close_reasons=service.shell.close_reasons,
    )
    return api.NetworkState(**members)


async def get_folding(service: Service, _request: GetFolding) -> Folding | None:
    """Return how far the views lag behind the log."""
    behind = service.store.views.behind()
    return None if behind is None else Folding(**asdict(behind))


async def get_address(call: OwnCall) -> JsonValue:
    """Return the first multiserver address of this peer, or "" if it is not listening."""
    return next(iter(call.service.addresses()), "")


async def hear(service: Service, _request: api.Hear) -> AsyncIterator[api.NoticeRow]:
    """Yield a notice for each new event."""
    async for notice in service.hub.notices():
        yield api.NoticeRow(**asdict(notice))


async def run_doctor(service: Service, _request: api.RunDoctor) -> list[api.FindingRow]:
    """Run all checks."""
    return [
        api.FindingRow(**asdict(finding), phrases=Phrases.of(finding.words, finding.remedy))
        for finding in await examine(service)
    ]


METHODS: dict[str, Method] = {
    **own_methods(get_status, get_folding, run_doctor, hear),
    "getAddress": answer(get_address, reads="always"),
}
