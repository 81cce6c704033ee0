"""An account as a former member sees it, once the circle's key has changed."""

from typing import Any

import pytest
from circle_scenes import found_circle, refused, until

from lichen.apps.circles import api as circles
from lichen.sdk.testing import RunningPeer, peers

pytestmark = pytest.mark.slow


def ask(peer: RunningPeer, act: str, **options: Any) -> Any:
    return peer.call(f"market.accounts.{act}", options)


def test_somebody_who_cannot_read_answers_is_told_and_settles_only_once() -> None:
    with peers(3) as (ana, ben, cy):
        lane = found_circle(ana, ben, cy, is_private=True)
        key = ask(ana, "propose", circle=lane, limit="10 EUR")["id"]
        ask(ben, "agree", id=key, limit="10")
        ask(ben, "confirm", **ask(ana, "pay", id=key, amount="3", person=ben.id))
        ana.call(circles.Remove(lane, [ben.id]))
        paid = ask(ben, "pay", id=key, amount="2", person=ana.id)
        ana.call(circles.RemoveForGood(lane, [cy.id], anyway=True))
        until(lambda: [gap["kind"] for gap in ask(ben, "statement", id=key)["gaps"]] == ["key"])
        ask(ana, "confirm", **paid)
        with refused("may already be confirmed"):
            ask(ben, "dispute", **paid)
        with refused("may already be confirmed"):
            ask(ben, "pay", id=key, amount="2", person=ana.id)
        ask(ana, "confirm", **ask(ben, "pay", id=key, amount="1", person=ana.id))
        assert ask(ana, "statement", id=key)["account"]["balances"][ben.id] == "0"
