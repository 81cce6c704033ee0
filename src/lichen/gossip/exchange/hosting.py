"""The peers that share one process: a host, and the members whose peers it runs.

Each member has one in-process connection, to the host's peer, which fetches and relays for all of
them. It treats the people whom a member knows as that member would, but only for that member's
feeds and blobs.
"""

from collections.abc import Collection, Mapping
from itertools import filterfalse

import msgspec

from lichen.feed.message import FeedId


class Interests(msgspec.Struct, frozen=True):
    """What a hosted member wants from other peers, and who may know it."""

    feeds: Mapping[FeedId, bool] = {}
    """The feeds that the member replicates, each with whether strangers could know that."""
    contacts: Mapping[FeedId, bool] = {}
    """The member's confidants (True) and other fellows (False)."""


_NO_INTERESTS = Interests()


class Hosting(msgspec.Struct):
    """What one core knows of the other peers of its host. Empty for an ordinary peer."""

    host: FeedId | None = None
    """The host that runs this peer; None unless this peer is a member."""
    running: frozenset[FeedId] = frozenset()
    """The peers that run in this process. No socket may lead to them."""
    members: Mapping[FeedId, Interests] = {}
    """The hosted members, each with its interests; empty unless this peer is the host."""
    carried: dict[FeedId, int] = {}
    """The feeds of the members and those that they want, each with the number of reasons."""
    contacts: dict[FeedId, int] = {}
    """The contacts of all members, each with the number of members who have it."""

    def set_members(self, members: Mapping[FeedId, Interests]) -> None:
        """Replace the members. Interests that are the same object as before are not read."""
        before = self.members
        carried = self.carried.copy()  # other threads read both
        contacts = self.contacts.copy()
        _recount(carried, before, members)
        for member in {**members, **before}:
            old = before.get(member, _NO_INTERESTS)
            new = members.get(member, _NO_INTERESTS)
            if old is not new:
                _recount(carried, old.feeds, new.feeds)
                _recount(contacts, old.contacts, new.contacts)
        self.members = members
        self.carried = carried
        self.contacts = contacts

    def known_to(self, peer: FeedId) -> list[FeedId]:
        """Return the members of whom a peer is a contact."""
        return [member for member, interests in self.members.items() if peer in interests.contacts]

    def is_compared_with(self, feed: FeedId, peer: FeedId) -> bool:
        """Return whether a peer may learn that a feed's author is the contact of a member."""
        contact_lists = (interests.contacts for interests in self.members.values())
        return any(
            feed in contacts and (feed == peer or contacts.get(peer)) for contacts in contact_lists
        )

    def disclosed_to(self, peer: FeedId) -> set[FeedId]:
        """Return the feeds that members would exchange with a contact of theirs."""
        return {
            feed
            for member in self.known_to(peer)
            for feed, is_public in self.members[member].feeds.items()
            if is_public or self.members[member].contacts[peer]
        }


def _recount(counts: dict[FeedId, int], old: Collection[FeedId], new: Collection[FeedId]) -> None:
    """Count the feeds of ``new`` in place of those of ``old``."""
    for feed in filterfalse(old.__contains__, new):
        counts[feed] = counts.get(feed, 0) + 1
    for feed in filterfalse(new.__contains__, old):
        counts[feed] -= 1
        if not counts[feed]:
            del counts[feed]
