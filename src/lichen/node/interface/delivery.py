"""How far an own private message has come, and whether a route to a reader is known.

Both are read from what is stored here. Nothing is published, dialled or asked for a reader, because
that would reveal who it is.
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
        self._references = References(context.store, context.keyring.id, self._has_known)

    def of(self, opened: Opened, groups: Groups) -> Delivery | None:
        """Return the state of a message; None unless the owner wrote it for somebody else."""
        own = self._context.keyring.id
        copies = self._context.shell.copies
        if opened.stored.author != own:
            return None
        sequence = opened.stored.sequence
        members = _reading_members(groups, opened.group) if opened.group else ()
        readers = [each for each in dict.fromkeys([*opened.recps, *members]) if each != own]
        if not readers:
            return None
        missing = {each for each in readers if copies.delivered_to(each) < sequence}
        missing -= self._references.authors(missing, sequence)
        reached = tuple(each for each in readers if each not in missing)
        pending = tuple(each for each in readers if each in missing)
        if not pending:
            return Delivery("delivered", reached, pending)
        has_left = reached or copies.count(sequence) or was_sent(self._context, sequence)
        return Delivery("on-its-way" if has_left else "waiting", reached, pending)

    def obstacles(self, feeds: Iterable[FeedId], groups: Groups) -> dict[FeedId, Obstacle]:
        """Return the people whom the own feed is not known to reach, each with the reason."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        found: dict[FeedId, Obstacle] = {}
        for feed in feeds:
            if graph.value(own, feed) == BLOCK:
                found[feed] = "you-block"
            elif graph.value(feed, own) == BLOCK:
                found[feed] = "blocks-you"
            elif feed != own and not self._has_route(feed, groups):
                found[feed] = "no-route"
        return found

    def _has_route(self, feed: FeedId, groups: Groups) -> bool:
        """Return whether somebody's peer is known to want the own feed.

        A connection or a shared room is not enough: a peer takes only the feeds that it wants.
        """
        own = self._context.keyring.id
        shell = self._context.shell
        if self._is_within_hops(feed) or shell.core.is_fellow(feed):
            return True
        if shell.core.is_member(feed) and self._shares_group(feed, groups):
            return True
        if shell.core.graph.value(feed, own) is not None:
            return False  # after an unfollow, earlier evidence is out of date
        recent = max(1, self._context.store.log.received(own) - BATCH + 1)
        return bool(shell.copies.held_by(feed) or self._references.authors([feed], recent))

    def _is_within_hops(self, feed: FeedId) -> bool:
        """Return whether somebody follows the owner, or follows a person or pub that does."""
        own = self._context.keyring.id
        graph = self._context.shell.core.graph
        followed = (each for each, value in graph.edges(feed).items() if value == FOLLOW)
        return any(each == own or graph.value(each, own) == FOLLOW for each in followed)

    def _has_known(self, feed: FeedId) -> bool:
        """Return whether the owner is within somebody's hops, or was until an unfollow or block."""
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
    """Leave out who is not given the newest key: their peer confirms what they cannot read."""
    keyless = groups.memberships.access.restrictions(group).keyless()
    return [feed for feed in groups.memberships.members(group) if feed not in keyless]
