"""Moves the peer of a ``Site`` to a new identity that keeps the earlier keys."""

import asyncio
from typing import Any

from lichen.feed.identity import Identity


async def move(site: Any) -> Identity:
    """Move to a new identity, and return the old one."""
    keyring, preview = site.service.keyring, await site.call("lichen.previewMove")
    await site.call("lichen.move", {"digest": preview["digest"]})
    await site.reopen()
    await settle(site)
    return keyring.identity


async def settle(site: Any) -> None:
    """Wait until the log is folded with all keys: an earlier one, and then those of its groups."""
    memberships = site.service.groups.memberships
    for _ in range(2):
        names = [view.name for view in memberships.private.views.progress()]
        await asyncio.wrap_future(site.service.store.wait_folded(*names))
        memberships.refresh()
        await memberships.caught_up()


def continue_feed(site: Any, writer: Any, identity: Identity) -> Any:
    """Make a writer continue a feed of the log, as somebody with a copy of its key would."""
    log = site.service.store.log
    parser = site.service.format
    writer.identity = identity
    writer.id = identity.id
    writer.messages += [
        parser.chain_text(log.at(identity.id, number).data)
        for number in range(1, log.received(identity.id) + 1)
    ]
    writer.unsent()
    return writer
