"""Methods for syncing once and for offline exchange. Streams end with a ``done`` record."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing
from pathlib import Path

import msgspec

from lichen.api.call import OwnCall
from lichen.features.offline.bundles import (
    BundleReader,
    BundleWriter,
    network_of,
    own_clock,
    refuse_other_network,
    replicated_feeds,
)
from lichen.features.offline.formats import Clock, broken_error, read_clock, read_head, write_clock
from lichen.features.offline.sync import Goal, SyncRun
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.interface.app import Item, Method, answer, source
from lichen.node.net.connect import refuse_blocked, require_running
from lichen.node.runtime.context import Context
from lichen.node.runtime.home import HOPS_DEFAULT
from lichen.node.tasks import in_threads
from lichen.node.values import pause_json, to_json
from lichen.words import N_


class _FileOptions(msgspec.Struct, frozen=True):
    path: str
    force: bool = False


class _MakeOptions(_FileOptions, frozen=True):
    clock: str | None = None
    recipient: str | None = None
    blobs: bool = True


async def sync(call: OwnCall) -> AsyncIterator[Item]:
    """Exchange messages once, and stream reports like that of ``lichen sync --json``.

    Takes ``{timeout, replicas, peers}``: seconds (60), how many peers must have the owner's feed
    (1), and ids or addresses of peers that must have it. The last report has ``done``.
    """
    require_running(call.service.context)
    async with aclosing(SyncRun(call.service, call.options_as(Goal)).run()) as reports:
        async for report in reports:
            yield to_json(report)


async def make_clock(call: OwnCall) -> JsonValue:
    """Write a clock file, which lists what this peer has and wants.

    Takes ``{path, force}``; ``force`` replaces a file. Returns ``{file, feeds, blobs}``.
    """
    options = call.options_as(_FileOptions)
    feeds = await replicated_feeds(call.service)
    clock = await asyncio.to_thread(own_clock, call.service.context, feeds)
    await asyncio.to_thread(write_clock, Path(options.path), clock, is_replacing=options.force)
    return {"file": options.path, "feeds": len(clock.feeds), "blobs": len(clock.blobs)}


async def make_bundle(call: OwnCall) -> AsyncIterator[Item]:
    """Write what a friend lacks into a bundle. Takes ``{path, clock, recipient, blobs, force}``.

    Give either the path of the friend's ``clock`` file, or their id as ``recipient``. Streams
    ``{file, recipient, feeds, messages, blobs, bytes, done}``.
    """
    service, options = call.service, call.options_as(_MakeOptions)
    friend = await asyncio.to_thread(_friends_clock, service.context, options)
    refuse_blocked(service.context, friend.id)
    await asyncio.wrap_future(service.store.wait_audited())
    packing = BundleWriter(service, Path(options.path), friend, await replicated_feeds(service))
    work = packing.run(has_blobs=options.blobs, is_replacing=options.force)
    async with aclosing(in_threads(work)) as steps:
        async for packed in steps:
            yield to_json(packed)


def _friends_clock(context: Context, options: _MakeOptions) -> Clock:
    hint = N_("Your friend makes one with: lichen bundle clock FILE")
    if options.clock is None and is_feed_id(options.recipient):
        return Clock("lichen-clock 1", options.recipient, network_of(context), HOPS_DEFAULT)
    if options.clock is None or options.recipient is not None:
        words = N_("Give either the name of your friend (--for) or their clock file (--clock).")
        raise ApiError("usage", words, hint)
    clock = read_clock(Path(options.clock))
    refuse_other_network(context, clock, Path(options.clock))
    if clock.id == context.keyring.id:
        raise ApiError("usage", N_("{path} has your own clock.", path=options.clock), hint)
    return clock


async def read_bundle(call: OwnCall) -> AsyncIterator[Item]:
    """Import a bundle, and stream reports like that of ``lichen bundle read --json``.

    Takes ``{path, force}``; ``force`` accepts a bundle for somebody else. The last has ``done``.
    """
    service, options = call.service, call.options_as(_FileOptions)
    path = Path(options.path)
    head = await asyncio.to_thread(read_head, path)
    refuse_other_network(service.context, head.clock, path)
    if head.recipient != service.keyring.id and not options.force:
        raise ApiError(
            "refused",
            N_("{path} was made for somebody else: {id}", path=path, id=head.recipient),
            N_("Ask for a bundle of your own, or take what fits with --force."),
        )
    unpacking = BundleReader(service, path, head)
    async with aclosing(unpacking.run()) as steps:
        async for tally in steps:
            tally.paused = pause_json(service.store.pause)
            yield to_json(tally)
    tally = unpacking.tally
    if tally.is_broken:
        is_partly = tally.accepted or tally.duplicates or tally.blobs
        raise broken_error(path, "partly-done" if is_partly else "invalid")


METHODS: dict[str, Method] = {
    "lichen.sync": source(sync),
    "lichen.makeClock": answer(make_clock),
    "lichen.makeBundle": source(make_bundle),
    "lichen.readBundle": source(read_bundle),
}
