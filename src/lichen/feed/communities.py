"""A circle across its continuations, and a person across their keys.

When a steward is lost, the deputy founds a *continuation*, which is another circle with another id.
When a phone is lost, the steward admits a new key *in the place of* the old one. People still see
one street and one neighbour. ``Community`` is that street, and ``Member`` that neighbour.

Both rest on a steward's word, and differ between readers while messages travel. That limits what
they may decide:

- A steward's word, and so this module, allows showing, listing and warning, refusing a second
  answer of the owner, and offering to repeat something.
- Taking over a balance also needs the signature of the new key.
- A vote, a close and a group key go by the minutes at the entry that they name.
- Editing, deleting, confirming, private chats, deals and pushes need the old key itself.

So no count, balance or key may depend on a ``Community``. What it says holds only within it, since
anybody can found a circle and name anybody there.
"""

from collections.abc import Mapping, Sequence
from typing import Literal

from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import Circle
from lichen.feed.member_profiles import MemberProfile
from lichen.feed.message import FeedId, MsgId

Standing = Literal["here", "left", "removed", "stranger"]


class Member(Hidden, frozen=True):
    """A person in one community. Outside of it, their keys have nothing to do with each other."""

    key: FeedId
    """The person's newest key."""
    earlier: tuple[FeedId, ...]
    """The keys whose place ``key`` has taken, the latest first."""
    standing: Standing
    """Whoever has yet to follow a deputy is ``here``. A ``stranger`` has never been a member."""
    circle: Circle | None
    """The latest circle that lists ``key``, in which the person writes; None unless ``here``."""


class Community(Hidden, frozen=True, kw_only=True):
    """What members see as one circle. It is for showing and warning, and never for counting."""

    line: tuple[Circle, ...]
    """A circle and its continuations by deputies, the latest first.

    Each of these circles has this community.
    """
    undone: tuple[Circle, ...]
    """The continuations that ended when their deputy was removed for good."""
    origins: tuple[Circle, ...]
    """The circles that an ordinary member has continued with this one, the latest first.

    Each may go on as a community of its own, which learns nothing from this one.
    """
    replaced: Mapping[FeedId, FeedId]
    """The newest key for each key that a steward of ``line`` or ``origins`` has replaced."""
    removed_for_good: frozenset[FeedId]
    """Who can no longer read the community's group."""
    own_earlier: frozenset[FeedId]
    """The keys whose place the owner has, here or in any continuation that the owner has joined.

    A member's continuation may say who the owner was, so that an old debt is not overlooked.
    """

    @property
    def latest(self) -> Circle:
        """Return the circle whose steward is in office."""
        return self.line[0]

    @property
    def history(self) -> tuple[Circle, ...]:
        """Return ``line`` and then ``origins``: each circle before the one that it continues."""
        return (*self.line, *self.origins)

    @property
    def ids(self) -> frozenset[MsgId]:
        """Return the circles whose things are listed here. All of them have the same readers."""
        listed = [*self.line, *self.undone]
        for origin in self.origins:
            # Public circles all have the same readers, but share no group that joins them.
            if origin.group is None or origin.group != self.latest.group:
                break
            listed.append(origin)
        return frozenset(circle.id for circle in listed)

    def before(self, circle: Circle) -> tuple[Circle, ...]:
        """Return the circles of ``line`` whose place a circle has taken, the latest first."""
        index = self._index_of(circle)
        return () if index is None else self.line[index + 1 :]

    def after(self, circle: Circle) -> tuple[Circle, ...]:
        """Return the circles of ``line`` that have taken a circle's place, the next one first."""
        index = self._index_of(circle)
        return () if index is None else self.line[:index][::-1]

    def _index_of(self, circle: Circle) -> int | None:
        ids = [listed.id for listed in self.line]
        return ids.index(circle.id) if circle.id in ids else None

    def member(self, feed: FeedId) -> Member:
        """Return the person who has or had a key."""
        key = self.replaced.get(feed, feed)
        earlier = [old for old, new in self.replaced.items() if new == key]
        standing, circle = self._standing_of(key, self.line)
        return Member(key, tuple(reversed(earlier)), standing, circle)

    def is_here(self, feed: FeedId) -> bool:
        """Return whether a key is the newest one of somebody who is here."""
        return feed not in self.replaced and self._standing_of(feed, self.line)[0] == "here"

    def here(self) -> list[FeedId]:
        """Return the newest key of everybody who is here, in the order of the latest minutes."""
        present: list[FeedId] = []
        decided = {*self.replaced, *self.removed_for_good}
        for circle in self.line:
            present += [feed for feed in circle.remaining() if feed not in decided]
            decided.update(circle.ever_members, circle.refused)
        return present

    def profiles(self) -> dict[FeedId, MemberProfile]:
        """Return the profiles that pages show: all except those of people who were removed.

        Whoever was removed can no longer clear their profile, unless they have asked to join again.
        Nor can a replaced key, so it has the profile of the person's newest key.
        """
        history = self.history
        applicants = {*self.latest.applicants()} - self.removed_for_good
        # Only a key that a steward has refused, or the group has shut out, can count as removed.
        refused = self.removed_for_good.union(*(circle.refused for circle in history))
        removed = {
            key for key in refused - applicants if self._standing_of(key, history)[0] == "removed"
        }
        profiles = self.latest.profiles
        return {
            feed: profiles.get(self.replaced.get(feed, feed), profile)
            for feed, profile in profiles.items()
            if self.replaced.get(feed, feed) not in removed
        }

    def _standing_of(
        self, key: FeedId, circles: Sequence[Circle]
    ) -> tuple[Standing, Circle | None]:
        """Return a key's standing, and where it writes. ``circles`` has the latest first."""
        if not any(key in circle.ever_members for circle in circles):
            return "stranger", None
        # Whoever has yet to follow a deputy is found in an earlier circle.
        deciding = next(
            circle for circle in circles if key in circle.ever_members or key in circle.refused
        )
        if key in self.removed_for_good or key in deciding.removals.excluded:
            return "removed", None
        if key in deciding.members and not deciding.has_left(key):
            return "here", deciding
        # The steward records a notice of leaving with the same entry as a removal.
        has_left = key in deciding.members or _last_word_was_to_leave(key, circles)
        return "left" if has_left else "removed", None


def _last_word_was_to_leave(key: FeedId, circles: Sequence[Circle]) -> bool:
    """Return whether somebody's latest request to any of some circles is a notice of leaving."""
    requested_circles = (circle for circle in circles if key in circle.requests)
    last = max(
        requested_circles, key=lambda circle: circle.requests[key].statement.sequence, default=None
    )
    return last is not None and last.notice_of(key) is not None


def replaced_in(history: Sequence[Circle]) -> dict[FeedId, FeedId]:
    """Return the newest key for each key that some circles have replaced, the oldest key first.

    ``history`` has the latest circle first, and each circle continues the next.
    """
    newest_keys: dict[FeedId, FeedId] = {}
    ever_members: set[FeedId] = set()
    for circle in reversed(history):
        ever_members |= circle.ever_members
        # A continuation can admit a key that was replaced before, which makes it a person again.
        inherited = {old: new for old, new in newest_keys.items() if old not in circle.members}
        # A steward can name any key, but has a say only about those who were in the community.
        inherited |= {old: old for old in circle.replaced if old in ever_members}
        newest_keys = {old: circle.newest_key(new) for old, new in inherited.items()}
    return newest_keys
