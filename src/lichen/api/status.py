"""Methods that report the state of the peer, for people and for monitors."""

from collections.abc import AsyncIterator
from typing import Literal

import msgspec

from lichen.api.call import OwnCall
from lichen.api.connections import with_dates
from lichen.api.doctor import distrusted_peers, examine, free_bytes
from lichen.api.ssb_server.server import status_members
from lichen.features.reach.service import reach_json
from lichen.features.recovery.service.backups import backups_json
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Item, Method, answer, source
from lichen.node.runtime.installation import is_replaced
from lichen.node.runtime.publishing import publishing_json
from lichen.node.values import pause_json, phrase_json, to_json
from lichen.store.store import Store
from lichen.version import __version__

BEHIND_MAX = 200
"""Messages that the views of a ready peer may lag behind, since new ones keep arriving."""


def health_of(store: Store, *, needs_views: bool) -> Literal["ok", "failing", "paused", "indexing"]:
    """Return whether the store and publishing work, and optionally whether views are complete."""
    if store.trouble is not None or store.health.damage:
        return "failing"
    if store.pause is not None:
        return "paused"
    behind = store.views.behind() if needs_views else None
    return "ok" if behind is None or behind.messages <= BEHIND_MAX else "indexing"


async def status(call: OwnCall) -> JsonValue:
    """Return the state of identity, log, views and connections, as ``lichen status --json`` does.

    ``paused`` is null, or ``{reason, words, remedy}`` while publishing is paused; the reason is
    ``copy`` or ``fork``. ``limitedFeeds`` lists the feeds that have reached the limit per feed.
    ``receiving`` and ``audit`` are null, or ``{have, behind, rate, left_s}`` while many messages
    are still to be received or verified. ``reach`` is the result of ``lichen.reach``, and
    ``backups`` that of ``lichen.backups``.

    ``publishing`` is ``{state, words, remedy}``. The state is ``allowed``, ``paused``,
    ``guarded``, or ``unconfirmed`` while only the owner can publish.
    """
    service = call.service
    core, closed = service.shell.core.snapshot(), service.shell.close_reasons
    peers = tuple(with_dates(core.peers))
    return {
        "version": __version__,
        "id": service.keyring.id,
        "directory": str(service.home.directory),
        "isRunning": service.listeners is not None,
        "startedAt": service.started_at,
        "addresses": [*service.addresses()],
        "hops": service.hops_max,
        "messages": service.store.log.count(),
        "unaudited": service.store.log.unaudited_count(),
        "receiving": to_json(service.catching_up()),
        "audit": to_json(service.auditing()),
        "feeds": len(service.store.log.clock()),
        "ownSequence": service.store.log.received(service.keyring.id),
        "blobs": {"count": service.store.blobs.count, "bytes": service.store.blobs.total_bytes},
        "freeBytes": free_bytes(service),
        "writeTrouble": to_json(service.store.trouble),
        "damage": service.store.health.damage or None,
        "distrustedPeers": [*distrusted_peers(service)],
        "forkedFeeds": [*sorted(service.store.log.forked())],
        "limitedFeeds": [*service.feed_limit.feeds()],
        "isGuarded": service.shell.is_guarded,
        "paused": pause_json(service.store.pause),
        "publishing": publishing_json(service.context),
        "lan": to_json(service.lan),
        "proxy": service.route.shown,
        "reach": reach_json(service),
        "backups": backups_json(service),
        "views": to_json(service.store.views.progress()),
        "folding": to_json(service.store.views.behind()),
        "network": to_json(msgspec.structs.replace(core, close_reasons=closed, peers=peers)),
        **status_members(service),
    }


async def folding(call: OwnCall) -> JsonValue:
    """Return how far views lag behind the log, ``{messages, total, rate, left_s}``, or null."""
    return to_json(call.service.store.views.behind())


async def get_address(call: OwnCall) -> JsonValue:
    """Return the first multiserver address of this peer, or "" if it is not listening."""
    return next(iter(call.service.addresses()), "")


async def hear(call: OwnCall) -> AsyncIterator[Item]:
    """Stream a notice ``{at, topic, peer, feed, key, detail, …}`` for each new event.

    Topics include ``connected``, ``disconnected``, ``messages``, ``fork``, ``paused``, and
    ``limited`` for a feed that has reached the limit per feed.
    """
    async for notice in call.service.hub.notices():
        yield to_json(notice)


async def doctor(call: OwnCall) -> JsonValue:
    """Run all checks, and return ``{check, verdict, words, remedy, feeds, phrases}`` for each.

    ``verdict`` is ``ok``, ``warn`` or ``fail``. ``phrases`` has the texts in translatable form.
    """
    return [
        {
            "check": finding.check,
            "verdict": finding.verdict,
            "words": str(finding.words),
            "remedy": str(finding.remedy),
            "feeds": [*finding.feeds],
            "phrases": {"words": phrase_json(finding.words), "remedy": phrase_json(finding.remedy)},
        }
        for finding in await examine(call.service)
    ]


async def health(call: OwnCall) -> JsonValue:
    """Return ``{status}``: ``ok``, ``failing``, or ``paused`` with the member ``paused``.

    With ``{ready: true}`` the status is ``indexing`` while the views lag behind. With
    ``{version: true}`` the result also has ``version``, and ``isReplaced``, which is true if Lichen
    was updated since the peer started.
    """
    store, options = call.service.store, call.options()
    status = health_of(store, needs_views=bool(options.get("ready")))
    found: dict[str, JsonValue] = {"status": status}
    if status == "paused":
        found["paused"] = pause_json(store.pause)
    if options.get("version"):
        found |= {"version": __version__, "isReplaced": is_replaced()}
    return found


METHODS: dict[str, Method] = {
    "status": answer(status, reads="always"),
    "getAddress": answer(get_address, reads="always"),
    "lichen.health": answer(health, reads="always"),
    "lichen.folding": answer(folding, reads="always"),
    "lichen.doctor": answer(doctor, reads="always"),
    "lichen.hear": source(hear),
}
