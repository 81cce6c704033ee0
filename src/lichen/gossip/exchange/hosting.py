"""The peers that share one process: a host, and the members whose peers it runs.

Each member has one in-process connection, to the host's peer, which fetches and relays for all of
them. It treats the people whom a member knows as that member would, but only for that member's
feeds and blobs.
"""

from collections.abc import Mapping

import msgspec

from lichen.feed.message import FeedId


class Interests(msgspec.Struct, frozen=True):
    """What a hosted member wants from other peers, and who may know it."""

    feeds: Mapping[FeedId, bool] = {}
    """The feeds that the member replicates, each with whether strangers could know that."""
    contacts: Mapping[FeedId, bool] = {}
    """The member's confidants (True) and other fellows (False)."""


class Hosting(msgspec.Struct):
    """What one core knows of the other peers of its host. Empty for an ordinary peer."""

    host: FeedId | None = None
    """None unless this peer is a member."""
    running: frozenset[FeedId] = frozenset()
    """The peers that run in this process. No socket may lead to them."""
    members: Mapping[FeedId, Interests] = {}
    """Empty unless this peer is the host."""
    carried: dict[FeedId, None] = {}
    """The feeds of the members, and those that they want."""
    contacts: dict[FeedId, None] = {}
    """The contacts of all members."""

    def set_members(self, members: Mapping[FeedId, Interests]) -> None:
        """Replace the members."""
        wanted = (feed for each in members.values() for feed in each.feeds)
        self.members, self.carried = members, dict.fromkeys((*members, *wanted))
        self.contacts = {peer: None for each in members.values() for peer in each.contacts}

    def known_to(self, peer: FeedId) -> list[FeedId]:
        """Return the members of whom a peer is a contact."""
        return [member for member, each in self.members.items() if peer in each.contacts]

    def is_compared_with(self, feed: FeedId, peer: FeedId) -> bool:
        """Return whether a peer may learn that a feed's author is the contact of a member."""
        contacts = (each.contacts for each in self.members.values())
        return any(feed in each and (feed == peer or each.get(peer)) for each in contacts)

    def disclosed_to(self, peer: FeedId) -> set[FeedId]:
        """Return the feeds that members would exchange with a contact of theirs."""
        return {
            feed
            for member in self.known_to(peer)
            for feed, is_public in self.members[member].feeds.items()
            if is_public or self.members[member].contacts[peer]
        }
