"""Steps that the tests of expenses share."""

from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal
from unittest.mock import patch

from lichen.apps.market.expenses import api
from lichen.sdk import FeedId
from lichen.sdk.testing import RunningPeer, peers

NAMES = ("Ana", "Bea", "Cy", "Dan", "Eve")


@contextmanager
def friends(count: int) -> Iterator[list[RunningPeer]]:
    """Run connected peers that have the first of ``NAMES``."""
    with peers(count) as running:
        for peer, name in zip(running, NAMES, strict=False):
            peer.call("social.introduce", name)
        yield running


@contextmanager
def before_the_update() -> Iterator[None]:
    """Let all peers say ``reads: 2`` and no more, as Lichen 0.5.0 does."""
    with (
        patch("lichen.feed.circles.READS", 2),
        patch("lichen.apps.circles.membership.actions.READS", 2),
        patch("lichen.node.interface.circles.Circles._due_reads", return_value=[]),
    ):
        yield


def balances(peer: RunningPeer, circle: str, unit: str = "EUR") -> dict[FeedId, Decimal]:
    """Return the balances that are not zero, as a peer counts them."""
    currencies = peer.call(api.GetSettlement(circle)).currencies
    return next((dict(plan.balances) for plan in currencies if plan.unit == unit), {})


def written(peer: RunningPeer) -> int:
    """Return how many messages a peer has signed."""
    return peer._service.store.log.received(peer.id)
