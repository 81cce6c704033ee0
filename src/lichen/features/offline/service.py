"""Methods for syncing once and for offline exchange. Streams end with a ``done`` record.

A *clock* file lists how much a peer has of each feed, and a *bundle* is a file with the messages
and blobs that a friend lacks. These functions answer the requests in ``api.py``: they check them,
and leave the work to ``sync.py`` and ``bundles.py``. ``aclosing`` ends that work at once if the
caller stops reading a stream.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing
from pathlib import Path

from lichen.api.call import own_methods
from lichen.api.requests.health import Pause
from lichen.features.offline import api
from lichen.features.offline.bundles import (
    BundleReader,
    BundleWriter,
    network_of,
    own_clock,
    refuse_other_network,
    replicated_feeds,
)
from lichen.features.offline.formats import Clock, broken_error, read_clock, read_head, write_clock
from lichen.features.offline.sync import SyncRun
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.node.net.connect import refuse_blocked, require_running
from lichen.node.runtime.context import Context
from lichen.node.runtime.home import HOPS_DEFAULT
from lichen.node.runtime.service import Service
from lichen.node.tasks import in_threads
from lichen.words import N_


async def sync(service: Service, request: api.Sync) -> AsyncIterator[api.SyncReport]:
    """Exchange messages once. Raises ApiError."""
    require_running(service.context)
    async with aclosing(SyncRun(service, request).run()) as reports:
        async for report in reports:
            yield report


async def make_clock(service: Service, request: api.MakeClock) -> api.ClockFile:
    """Write a clock file. Raises ApiError."""
    feeds = await replicated_feeds(service)
    clock = await asyncio.to_thread(own_clock, service.context, feeds)
    await asyncio.to_thread(write_clock, Path(request.path), clock, is_replacing=request.force)
    return api.ClockFile(request.path, feeds=len(clock.feeds), blobs=len(clock.blobs))


async def make_bundle(service: Service, request: api.MakeBundle) -> AsyncIterator[api.WriteReport]:
    """Write a bundle. Raises ApiError."""
    friend = await asyncio.to_thread(_friends_clock, service.context, request)
    refuse_blocked(service.context, friend.id)
    # Only verified messages are passed on, so wait for the audit, which verifies signatures in the
    # background.
    await asyncio.wrap_future(service.store.wait_audited())
    writer = BundleWriter(service, Path(request.path), friend, await replicated_feeds(service))
    work = writer.run(has_blobs=request.blobs, is_replacing=request.force)
    async with aclosing(in_threads(work)) as reports:
        async for report in reports:
            yield report


def _friends_clock(context: Context, request: api.MakeBundle) -> Clock:
    """Return the clock that the request names, or an empty one if it names only a recipient.

    With an empty clock, the writer estimates what the friend wants, and sends these feeds from
    their start.
    """
    hint = N_("Your friend makes one with: lichen bundle clock FILE")
    if request.clock is None and is_feed_id(request.recipient):
        return Clock("lichen-clock 1", request.recipient, network_of(context), HOPS_DEFAULT)
    if request.clock is None or request.recipient is not None:
        message = N_("Give either the name of your friend (--for) or their clock file (--clock).")
        raise ApiError("usage", message, hint)
    clock = read_clock(Path(request.clock))
    refuse_other_network(context, clock, Path(request.clock))
    if clock.id == context.keyring.id:
        raise ApiError("usage", N_("{path} has your own clock.", path=request.clock), hint)
    return clock


async def read_bundle(service: Service, request: api.ReadBundle) -> AsyncIterator[api.ReadReport]:
    """Import a bundle. Raises ApiError.

    Of a damaged bundle, the valid part is imported and reported first, and the error follows.
    """
    path = Path(request.path)
    head = await asyncio.to_thread(read_head, path)
    refuse_other_network(service.context, head.clock, path)
    if head.recipient != service.keyring.id and not request.force:
        raise ApiError(
            "refused",
            N_("{path} was made for somebody else: {id}", path=path, id=head.recipient),
            N_("Ask for a bundle of your own, or take what fits with --anyway."),
        )
    reader = BundleReader(service, path, head)
    async with aclosing(reader.run()) as reports:
        async for report in reports:
            report.paused = Pause.of(service.store.pause)
            yield report
    if reader.report.is_broken:
        raise broken_error(path, "partly-done" if reader.report.has_valid_content else "invalid")


METHODS = own_methods(sync, make_clock, make_bundle, read_bundle)
