"""Lets two members of a private circle meet nearby while only one of them knows the other.

A member who was off during an admission has no slot for the newcomer in their beeps. So the
newcomer's beeps end in a knock (``wire.knocks``), which has their permit (``feed.permits``). For a
valid permit the member beeps too, which nobody else can see. The newcomer gets an answer and dials.
The member's core treats them as a confidant, and so takes the steward's newer messages from them.

A permit is judged anew whenever the newcomers are listed, so a removal or a block ends its effect.
"""

from collections.abc import Callable, Collection
from itertools import batched

from lichen.feed.message import FeedId
from lichen.feed.permits import Permit
from lichen.gossip.events import NewcomersChanged
from lichen.gossip.exchange.replication import BLOCK
from lichen.node.runtime import limits
from lichen.node.runtime.circle_feeds import Needs
from lichen.node.runtime.context import Context
from lichen.wire.knocks import READERS


class Newcomers:
    """Makes the knocks of one peer, and keeps the permits that others have shown to it."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.needs: Callable[[], Needs] = Needs
        """Returns the latest summary of the owner's circles."""
        self._permits: dict[FeedId, Permit] = {}
        """The permit of each newcomer, the one that was shown longest ago first."""
        self._delivered: frozenset[FeedId] = frozenset()

    def knock(self, turn: int, computers: Collection[FeedId]) -> bytes:
        """Return a knock for some of ``computers``. Successive turns reach all, in each circle."""
        needs = self.needs()
        knocks = [
            (permit, readers)
            for permit, fellows in needs.permits.items()
            for readers in batched(filter(computers.__contains__, fellows), READERS, strict=False)
        ]
        permit, readers = knocks[turn % len(knocks)] if knocks else (None, ())
        return self._context.keyring.knock(permit, readers)

    def hear(self, knock: bytes) -> None:
        """Keep the permit in a knock, if it is valid and its holder is unknown."""
        permit = self._context.keyring.open_knock(knock)
        if permit is None or permit.holder == self._context.keyring.id:
            return
        if permit.holder in self.needs().computers:
            return
        if self._is_news(permit) and permit.is_signed():
            self._permits.pop(permit.holder, None)
            self._permits[permit.holder] = permit
            if len(self._permits) > limits.NEWCOMERS_MAX:
                del self._permits[next(iter(self._permits))]

    def review(self) -> frozenset[FeedId]:
        """Drop the permits that no longer count, tell the core, and return the other holders."""
        computers = self.needs().computers
        # An admission comes before the message that adds the newcomer to the circle's group. They
        # must stay a confidant in between, or that message would not be taken from them.
        self._permits = {
            holder: permit
            for holder, permit in self._permits.items()
            if not self._is_blocked(holder) and (holder in computers or self._is_news(permit))
        }
        newcomers = frozenset(self._permits)
        if newcomers != self._delivered:
            self._context.shell.deliver(NewcomersChanged(newcomers))
            self._delivered = newcomers
        return newcomers

    def clear(self) -> None:
        """Forget all permits. Call it when beeps end, since nothing reviews them afterwards."""
        self._permits = {}
        self.review()

    def _is_news(self, permit: Permit) -> bool:
        circle = self.needs().private_circles.get(permit.circle)
        # A blocked member could otherwise sign a permit for another key of their own.
        if circle is None or self._is_blocked(permit.signer):
            return False
        return permit.is_news_in(circle)

    def _is_blocked(self, feed: FeedId) -> bool:
        return self._context.shell.core.graph.value(self._context.keyring.id, feed) == BLOCK
