"""Steps that the tests of expenses share."""

from collections.abc import Iterator
from contextlib import contextmanager
from decimal import Decimal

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


def balances(peer: RunningPeer, circle: str, unit: str = "EUR") -> dict[FeedId, Decimal]:
    """Return the balances that are not zero, as a peer counts them."""
    currencies = peer.call(api.GetSettlement(circle)).currencies
    return next((dict(plan.balances) for plan in currencies if plan.unit == unit), {})


def written(peer: RunningPeer) -> int:
    """Return how many messages a peer has signed."""
    return peer._service.store.log.received(peer.id)
