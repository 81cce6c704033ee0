"""How far an own private message has come, and whether a route to a reader is known.

This is behind ``Peer.delivery`` and ``Peer.unreachable``. The *owner* is the person whose key this
peer holds. A private message travels as part of the owner's feed, in order, so whoever has one
message has all earlier ones. There are two kinds of evidence that somebody has it:

- a *receipt* (``shell.copies``): their peer has shown how much of the own feed it has;
- a *reference*: a message of theirs, such as a reply or a reaction, shows that they had that
  message or a later one.

Everything is read from what is stored here. Nothing is published, dialled or asked for a reader,
because that would reveal who it is.
"""

from collections.abc import Iterable
from contextlib import suppress

from lichen.feed.boxes.groups import GroupId
from lichen.feed.message import FeedId
from lichen.gossip.exchange.replication import BLOCK, FOLLOW
from lichen.node.interface.delivery_state import Delivery, Obstacle
from lichen.node.private.groups import Groups
from lichen.node.private.messages import Opened
from lichen.node.runtime.context import Context
from lichen.node.runtime.on_air import was_sent
from lichen.node.runtime.references import BATCH, References, has_written_in
from lichen.store.errors import StoreError
from lichen.store.views.private import PRIVATE_FILE


class Deliveries:
    """The delivery of the owner's private messages. Thread-safe."""

    __slots__ = ("_context", "_references")

    def __init__(self, context: Context) -> None:
        self._context = context
        self._references = References(context.store, context.keyring.id, self._has_replicated_own)

    def of(self, opened: Opened, groups: Groups) -> Delivery | None:
        """Return the state of a message; None unless the owner wrote it for somebody else."""
        own = self._context.keyring.id
        copies = self._context.shell.copies
        if opened.stored.author != own:
            return None
        sequence = opened.stored.sequence
        members = _reading_members(groups, opened.group) if opened.group else ()
        readers = [feed for feed in dict.fromkeys([*opened.recps, *members]) if feed != own]
        if not readers:
            return None
        missing = {reader for reader in readers if copies.delivered_to(reader) < sequence}
        missing -= self._references.authors(missing, sequence)
        reached = tuple(reader for reader in readers if reader not in missing)
        pending = tuple(reader for reader in readers if reader in missing)
        if not pending:
            return Delivery("delivered", reached, pending)
        # A peer that is no reader can carry the message too, and ``was_sent`` means by radio.
        is_on_its_way = reached or copies.count(sequence) or was_sent(self._context, sequence)
        return Delivery("on-its-way" if is_on_its_way else "waiting", reached, pending)

    def obstacles(self, feeds: Iterable[FeedId], groups: Groups) -> dict[FeedId, Obstacle]:
        """Return the people whom the own feed is not known to reach, each with the reason."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        obstacles: dict[FeedId, Obstacle] = {}
        for feed in feeds:
            if graph.value(own, feed) == BLOCK:
                obstacles[feed] = "you-block"
            elif graph.value(feed, own) == BLOCK:
                obstacles[feed] = "blocks-you"
            elif feed != own and not self._has_route(feed, groups):
                obstacles[feed] = "no-route"
        return obstacles

    def _has_route(self, feed: FeedId, groups: Groups) -> bool:
        """Return whether somebody's peer is known to want the own feed.

        A connection or a shared room is not enough: a peer takes only the feeds that it wants.
        """
        own = self._context.keyring.id
        shell = self._context.shell
        # A fellow is in one of the owner's circles, or is a partner with whom an app syncs.
        if self._is_within_hops(feed) or shell.core.is_fellow(feed):
            return True
        # ``is_member`` also holds for people who were only invited to one of the owner's groups.
        if shell.core.is_member(feed) and self._shares_group(feed, groups):
            return True
        if shell.core.graph.value(feed, own) is not None:
            return False  # after an unfollow, earlier evidence is out of date
        # Otherwise a receipt counts, or a reference to one of the latest ``BATCH`` own messages.
        recent_from = max(1, self._context.store.log.received(own) - BATCH + 1)
        return bool(shell.copies.held_by(feed) or self._references.authors([feed], recent_from))

    def _is_within_hops(self, feed: FeedId) -> bool:
        """Return whether somebody follows the owner, or follows a person or pub that does."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        edges = graph.edges(feed)
        followed = (target for target, relation in edges.items() if relation == FOLLOW)
        return any(target == own or graph.value(target, own) == FOLLOW for target in followed)

    def _has_replicated_own(self, feed: FeedId) -> bool:
        """Return whether the owner is within somebody's hops, or was until an unfollow or block.

        Only then does a public reference of theirs count as evidence: other peers can fetch a
        single public message without the feed before it.
        """
        edge = self._context.shell.core.graph.value(feed, self._context.keyring.id)
        return edge is not None or self._is_within_hops(feed)

    def _shares_group(self, feed: FeedId, groups: Groups) -> bool:
        """Return whether somebody has joined a group of the owner. An invitation is not enough."""
        memberships = groups.memberships
        views = self._context.store.extra_views.get(PRIVATE_FILE)
        with suppress(StoreError):  # a view is being rebuilt
            return views is not None and any(
                has_written_in(views, feed, group)
                and not (memberships.is_left(group) or memberships.is_left(group, feed))
                for group in memberships.joined()
            )
        return False


def _reading_members(groups: Groups, group: GroupId) -> list[FeedId]:
    """Return a group's members, without those who are not given its newest key.

    Their peer would confirm a message that they cannot read.
    """
    keyless = groups.memberships.access.restrictions(group).keyless()
    return [feed for feed in groups.memberships.members(group) if feed not in keyless]
