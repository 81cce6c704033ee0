"""The deals of an earlier key that the owner can still read, since they moved with that key."""

import asyncio
from functools import partial
from typing import Any

import pytest
from running_peers import open_peer, until

from lichen.api.client import OfflineClient
from lichen.apps.circles import api as circles
from lichen.apps.market.deals.api import AcceptOffer, TakeStep
from lichen.apps.market.offers.api import AddOffer
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.node.runtime.apps import run_app_work

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "until"]


def test_whoever_moved_with_the_old_key_is_told_what_it_has_borrowed(
    open_peer: Any, until: Any
) -> None:
    peer = partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)

    async def scene() -> None:
        async with peer("ana") as ana, run_app_work(ana), peer("bea") as bea, run_app_work(bea):
            lender = OfflineClient(ana)
            borrower = OfflineClient(bea)
            lane = (await circles.Create("Lane", private=True).call(lender)).id
            choices = {"circle": lane, "shareHistory": True, "local": True}
            link = (await lender.call("invite.friend", choices))["link"]
            await borrower.call("lichen.join", link, True)
            stored = partial(bea.peer_for("").circles.get, lane)
            await until(lambda: (circle := stored()) and bea.keyring.id in circle.members)
            group = stored().group
            saw = (await AddOffer(title="Saw", way="lend", circle=lane).call(lender)).id
            await until(lambda: bea.store.log.get(saw))
            deal = (await AcceptOffer(saw).call(borrower)).id
            await until(lambda: ana.store.log.get(deal))
            await TakeStep(deal, "agree").call(lender)
            last = ana.store.log.received(ana.keyring.id)
            await until(lambda: bea.store.log.received(ana.keyring.id) >= last)
            preview = await PreviewMove(private=True).call(borrower)
            await Move(digest=preview.digest, private=True).call(borrower)
        async with peer("bea") as bea:
            await asyncio.wrap_future(bea.store.wait_folded("private_market_deals"))
            (matter,) = await bea.unsettled(group)
            assert "“Saw” was on loan or promised under your old identity" in matter

    asyncio.run(scene())
