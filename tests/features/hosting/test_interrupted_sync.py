"""Look-ups during a catch-up, and the notice after one that was interrupted."""

import asyncio
from unittest.mock import Mock, patch

import pytest
from hosts import Street

from lichen.gossip.node import Node
from lichen.node.runtime import catch_up, limits, saved_claims
from lichen.node.runtime.automatic import automatic
from lichen.node.runtime.circle_backlog import CircleBacklog
from lichen.node.runtime.progress import BEHIND_MIN

pytestmark = [pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

NOTICE = "Some messages of your circles have not arrived yet"
UNHEARD = "@" + "A" * 43 + "=.ed25519"


async def test_pages_tell_of_claimed_messages_until_they_arrive(street: Street) -> None:
    bea = await street.join("Bea")
    ana = street.service.peer_for("")
    peer = bea.service.peer_for("")
    length = ana.log.received(ana.id) + 2 * BEHIND_MIN
    with (
        patch.object(Node, "lacking", return_value={ana.id: BEHIND_MIN}),
        patch.object(Node, "claimed_length", return_value=length),
        patch.object(catch_up, "QUIET_S", 600),
        patch.object(limits, "FOLD_S_MAX", 0.01),
    ):
        await street.service.publish([{"type": "filler"}] * BEHIND_MIN)
        await street.until(peer.circles.is_catching_up)
        lookup = asyncio.create_task(peer.circles.find("Mill Lane"))
        with automatic():
            await peer.circles.find("Mill Lane")
        assert "Getting your messages ready" in await bea.reads("/")
        assert not lookup.done()
    assert (await lookup).id == street.circle

    for path in "/", "/questions/new":
        assert NOTICE in await bea.reads(path)
    with patch.object(saved_claims, "KEPT_S", 0):
        assert NOTICE not in await bea.reads("/")
    await street.service.publish([{"type": "filler"}] * BEHIND_MIN)
    await street.until(lambda: peer.log.received(ana.id) >= length)
    assert not saved_claims.short_feeds(bea.service.store)
    assert NOTICE not in await bea.reads("/")

    # A member of whom nothing is here is missed only if nobody could be asked.
    state = bea.service.context.catch_up
    for peers in bea.service.shell.core.snapshot().peers, ():
        with (
            patch.object(CircleBacklog, "members", return_value={ana.id, UNHEARD}),
            patch.object(Node, "snapshot", return_value=Mock(peers=peers)),
            patch.object(catch_up, "ANSWER_S", 0),
        ):
            with patch.object(CircleBacklog, "is_arriving", return_value=True):
                assert state.check()
            await street.until(lambda: state.progress is None)
            assert state.is_interrupted() == (not peers)
