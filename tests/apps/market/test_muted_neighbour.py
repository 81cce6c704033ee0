"""A neighbour whom the owner has muted borrows something, leaves, and asks to come back."""

import pytest
from circle_scenes import found_circle, refused

from lichen.apps.circles import api as circles
from lichen.apps.market.deals.api import AcceptOffer, TakeStep
from lichen.apps.market.offers.api import AddOffer
from lichen.sdk.testing import peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


def test_a_mute_hides_nothing_that_waits_for_an_answer() -> None:
    with peers() as (ana, bea):
        lane = found_circle(ana, bea, is_private=True)
        ana.call("moderation.mute", {"id": bea.id})
        key = ana.call(AddOffer(title="Rake", way="lend", circle=lane)).id
        log = ana._service.store.log
        offered = log.get(key) if key else None
        assert offered
        card = log.at(ana.id, offered.sequence + 1)
        assert card
        with refused("only announces"):
            ana.call("social.edit", {"id": card.key, "text": "To lend: Hoe"})

        deal = bea.call(AcceptOffer(offered.key)).id
        assert "asks to borrow" in ana.get("/activity").text
        ana.call(TakeStep(deal, "agree"))
        bea.call(TakeStep(deal, "finish"))
        assert "Return not confirmed yet" in ana.get(f"/market/deals/{segment_of(deal)}").text

        ana.call(circles.Remove(lane, [bea.id]))
        bea.call(circles.Join(lane))
        assert "asks to join" in ana.get("/activity").text
