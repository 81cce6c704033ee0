"""Permits: how a newcomer proves an admission to a member whose minutes do not have it yet.

An entry that admits people to a private circle has a *permit* for each: the steward's signature of
the circle, the entry before, and the newcomer's id. Unlike the entry, it is short and can be
checked without the steward's feed.

A permit only bridges a gap in the reader's minutes. It is void as soon as these go on after the
entry that it names, so it is void for whoever knows of its holder's removal.
"""

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import Circle, feeds_in
from lichen.feed.identity import verify_signature
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_key_bytes
from lichen.feed.rooms import parse_signature


class Permit(Hidden, frozen=True):
    """A claim that ``signer`` has admitted ``holder`` with the entry that follows ``after``."""

    circle: MsgId
    after: MsgId
    signer: FeedId
    holder: FeedId
    signature: bytes

    def is_signed(self) -> bool:
        """Return whether the signature is that of ``signer``."""
        claim = permit_claim(self.circle, self.after, self.holder)
        return verify_signature(feed_key_bytes(self.signer), self.signature, claim)

    def is_news_in(self, circle: Circle) -> bool:
        """Return whether the admission could be in a part of the minutes that has not arrived."""
        # Any member may have become the steward in that part.
        if self.signer != circle.steward and self.signer not in circle.remaining():
            return False
        return self.after == circle.last or circle.state_at(self.after) is None


def permit_claim(circle: MsgId, after: MsgId, holder: FeedId) -> bytes:
    """Return the text that the signature of a permit covers."""
    return f"=circle-permit:{circle}:{after}:{holder}".encode()


def permit_of(circle: Circle, holder: FeedId) -> Permit | None:
    """Return the permit from somebody's last admission; None if that has none."""
    for position in range(len(circle.minutes) - 1, 0, -1):
        entry = circle.minutes[position].statement
        added = feeds_in(entry.content.get("add"))
        if holder not in added:
            continue
        signatures = entry.content.get("permits")
        if not isinstance(signatures, list) or len(signatures) != len(added):
            return None
        signature = parse_signature(signatures[added.index(holder)])
        after = circle.minutes[position - 1].statement.key
        return Permit(circle.id, after, entry.author, holder, signature) if signature else None
    return None
