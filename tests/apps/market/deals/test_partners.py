"""An open deal keeps two people syncing, without a follow or a circle."""

import time
from typing import Any

from circle_scenes import until

from lichen.apps.market import replication
from lichen.apps.market.deals.partners import LAST_STEP_MS, partners_of
from lichen.sdk.testing import RunningPeer, peers


def step(peer: RunningPeer, deal: str, act: str) -> None:
    peer.call("market.step", {"id": deal, "act": act})


def state(peer: RunningPeer, deal: str) -> Any:
    response: Any = peer.call("market.deal", {"id": deal})
    return response["deal"]["state"]


def test_a_loan_syncs_until_it_is_returned(monkeypatch: Any) -> None:
    monkeypatch.setattr(replication, "POLL_S", 0.05)
    with peers(2) as (ana, ben):
        offer = {"type": "market/offer", "side": "have", "title": "Ladder", "way": "lend"}
        key = ana.publish({**offer, "expires": 9e12}).key
        accepted: Any = ben.call("market.accept", {"offer": key})
        deal = accepted["id"]
        market = ana._service.peer_for("market")
        ana.call("whoami")
        assert not partners_of(market, 0)
        step(ana, deal, "agree")
        step(ana, deal, "handover")
        step(ben, deal, "receipt")
        for peer, other in (ana, ben), (ben, ana):
            peer.call("social.unfollow", {"id": other.id})
        step(ben, deal, "return")
        until(lambda: state(ana, deal) == "returning")
        step(ana, deal, "returned")
        until(lambda: state(ben, deal) == "done")
        now_ms = time.time() * 1000
        assert partners_of(market, now_ms) == {ben.id}
        assert not partners_of(market, now_ms + LAST_STEP_MS)
