"""Pure rules for who owns and maintains a repository, and who did so before.

The owner's feed orders their lists. A list with ``until`` applies from then on: those whom it drops
still count up to these sequences, and so does the threshold that it replaces. A list without
``until`` applies to the whole history. A list with ``owner`` is its author's last one, and only the
new owner's lists that name it in ``follows`` continue it.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

import msgspec
from msgspec.structs import replace

from lichen.apps.git.content import MaintainerList, mark_of
from lichen.apps.git.limits import PERIODS_MAX
from lichen.feed.message import FeedId, MsgId

Lists = Callable[[FeedId], Mapping[MsgId, MaintainerList]]
"""Returns a person's lists for one repository, oldest first."""


class Signed(Protocol):
    """A message or a part of it, with its place in a feed."""

    @property
    def author(self) -> FeedId:
        """Its author."""

    @property
    def sequence(self) -> int:
        """Its sequence."""


class Period(msgspec.Struct, frozen=True):
    """An earlier threshold, and each maintainer's last sequence to which it applies."""

    threshold: int
    until: dict[FeedId, int]
    staying: tuple[FeedId, ...]
    """The maintainers right after it. Only their open proposals count in the next period."""
    number: int
    """The number of the list that ended it."""


class Departure(msgspec.Struct, frozen=True):
    """The removal of a maintainer whose messages count up to the sequence ``last``."""

    last: int
    until: dict[FeedId, int]
    """How far the owner had the feeds of the team then."""
    number: int
    """The number of the list that removed them."""
    is_cancelled: bool = False
    """The owner has rejected the later messages, and not just missed them."""


class Team(msgspec.Struct):
    """What the lists of a repository's owners say. It is the same for every viewer."""

    owner: FeedId
    lists: dict[MsgId, int] = {}
    """The numbers of the lists that count, in order. The repository itself is number 0."""
    latest: MaintainerList = MaintainerList()
    follows: MsgId | None = None
    """The list that handed the repository over to ``owner``."""
    former: dict[FeedId, Departure] = {}
    periods: list[Period] = []
    owners: dict[FeedId, int] = {}
    """The earlier owners in order, each with their last sequence as the owner."""
    released: tuple[FeedId, ...] = ()
    """Whom Lichen 0.4.0 counts: the founder, and the people on the founder's last list."""

    @property
    def named(self) -> tuple[FeedId, ...]:
        """The maintainers other than the owner."""
        return tuple(feed for feed in self.latest.people if feed != self.owner)

    @property
    def people(self) -> tuple[FeedId, ...]:
        """The owner, and then the other maintainers."""
        return (self.owner, *self.named)

    @property
    def threshold(self) -> int:
        """The listed threshold, as far as the team can meet it."""
        return min(self.latest.threshold or 1, len(self.people))


def read_team(repo: MsgId, founder: FeedId, lists_of: Lists) -> Team:
    """Apply the founder's lists up to a hand-over, then those of each later owner."""
    last = [MaintainerList(), *lists_of(founder).values()][-1]
    team = Team(founder, {repo: 0}, released=(founder, *last.people))
    has_new_owner = True
    while has_new_owner:
        has_new_owner = False
        for key, given in lists_of(team.owner).items():
            if given.follows == team.follows:
                has_new_owner = given.owner not in {None, team.owner}
                _apply(team, given)
                team.lists[key] = len(team.lists)
                if has_new_owner:
                    team.follows = key
                    break
    return team


def _apply(team: Team, given: MaintainerList) -> None:
    before = team.people
    threshold = team.threshold
    number = len(team.lists)
    until = {feed: given.until.get(mark_of(feed), 0) for feed in before}
    if given.owner and given.owner != team.owner:
        team.owners[team.owner] = until[team.owner]
        team.owner = given.owner
    team.latest = given
    if team.threshold != threshold and given.until:
        left = {feed: each.last for feed, each in team.former.items()}
        team.periods.append(Period(threshold, left | until, team.people, number))
        del team.periods[:-PERIODS_MAX]
    elif team.threshold != threshold:
        team.periods.clear()
    if given.until:
        team.former |= {feed: Departure(until[feed], until, number) for feed in before}
    for feed in team.people:
        team.former.pop(feed, None)
    for feed, each in team.former.items() if given.cancel else ():
        if (last := given.cancel.get(mark_of(feed))) is not None:
            team.former[feed] = replace(each, last=min(last, each.last), is_cancelled=True)


class Trust(msgspec.Struct, frozen=True):
    """Whose pushes count: the owner, people ``named`` by the owner or ``added`` by the viewer."""

    owner: FeedId
    named: tuple[FeedId, ...]
    added: tuple[FeedId, ...]
    counted: tuple[FeedId, ...]
    """All of them who are not blocked."""
    threshold: int
    checkers: tuple[FeedId, ...] = ()
    former: dict[FeedId, Departure] = {}
    """A block does not undo their work: the others have built on it."""
    periods: tuple[Period, ...] = ()
    owners: dict[FeedId, int] = {}
    released: tuple[FeedId, ...] = ()
    lists: dict[MsgId, int] = {}

    @property
    def ever(self) -> tuple[FeedId, ...]:
        """Everybody of whom some message counts."""
        return (*self.counted, *(feed for feed, each in self.former.items() if each.last))

    @property
    def feeds(self) -> dict[FeedId, int]:
        """The feeds that make up the repository, each with the last sequence known to count."""
        found = dict.fromkeys(self.counted, 0)
        found |= {feed: each.last for feed, each in self.former.items() if each.last}
        for feed, last in self.owners.items():  # their lists count, even if their pushes do not
            found[feed] = max(last, found.get(feed, 0))
        return found

    def is_cancelled(self, message: Signed) -> bool:
        """Return whether the owner has rejected a message of a former maintainer."""
        left = self.former.get(message.author)
        return left is not None and left.is_cancelled and message.sequence > left.last

    def counts(self, message: Signed) -> bool:
        """Return whether a message is a maintainer's, or was when it was written."""
        left = self.former.get(message.author)
        return message.sequence <= left.last if left else message.author in self.counted

    def period_of(self, message: Signed) -> int:
        """Return the index of a message's period. The present one comes after ``periods``."""
        for index, period in enumerate(self.periods):
            if message.sequence <= period.until.get(message.author, 0):
                return index
        return len(self.periods)

    def threshold_of(self, message: Signed) -> int:
        """Return the threshold that applies to a push."""
        index = self.period_of(message)
        return self.periods[index].threshold if index < len(self.periods) else self.threshold

    def sets_head(self, feed: FeedId) -> bool:
        """Return whether a person may set the default branch. With a threshold, only the owner."""
        return feed in self.counted if self.threshold == 1 else feed == self.owner

    def had_head(self, push: Signed) -> bool:
        """Return whether a maintainer could set the default branch at the time of a push."""
        is_owners = push.author == self.owner or push.sequence <= self.owners.get(push.author, 0)
        return is_owners or self.threshold_of(push) == 1


def trust_in(team: Team, own: MaintainerList, is_blocked: Callable[[FeedId], bool]) -> Trust:
    """Return whose pushes count for a viewer, whose ``own`` list applies to the whole history."""
    if is_blocked(team.owner):
        team = Team(team.owner, team.lists)
    people = dict.fromkeys((*team.people, *own.people))
    return Trust(
        team.owner,
        team.named,
        own.people,
        counted=tuple(feed for feed in people if not is_blocked(feed)),
        threshold=min(own.threshold or team.latest.threshold or 1, len(people)),
        checkers=team.latest.checkers,
        former={feed: each for feed, each in team.former.items() if feed not in people},
        periods=() if own.threshold else tuple(team.periods),
        owners=team.owners,
        released=team.released,
        lists=team.lists,
    )


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """A change of a team. Unless it ``is_from_now``, it applies to the whole history."""

    add: Sequence[FeedId] = ()
    remove: Sequence[FeedId] = ()
    threshold: int | None = None
    is_from_now: bool = False
    cancel: Mapping[FeedId, int] = {}
    """Removes people, and lets their messages count only up to these sequences."""
    add_checkers: Sequence[FeedId] = ()
    remove_checkers: Sequence[FeedId] = ()
    owner: FeedId | None = None
    """The new owner. The present one stays a maintainer unless they are in ``remove``."""


def next_list(team: Team, change: Change, received: Callable[[FeedId], int]) -> MaintainerList:
    """Return the owner's list after a change. ``received`` says how far each feed is here."""
    old = team.latest
    is_from_now = change.is_from_now or bool(change.cancel or change.owner)
    added = [*change.add, *((change.owner, team.owner) if change.owner else ())]
    dropped = {*change.remove, *change.cancel, *(() if change.owner else [team.owner])}
    people = tuple(feed for feed in dict.fromkeys((*team.named, *added)) if feed not in dropped)
    everybody = {change.owner or team.owner, *people}
    threshold = change.threshold or old.threshold
    if is_from_now and threshold:  # or a later addition would raise it for the whole history
        threshold = min(change.threshold or team.threshold, len(everybody))
    until = {}
    is_same = min(threshold or 1, len(everybody)) == team.threshold and everybody >= {*team.people}
    if is_from_now and (change.owner or not is_same):
        until = {mark_of(feed): received(feed) for feed in team.people}
    cancel = {**change.cancel}
    if not is_from_now:
        cancel = {feed: 0 for feed in change.remove if feed in team.former}
    checkers = dict.fromkeys((*old.checkers, *change.add_checkers))
    return MaintainerList(
        people,
        threshold,
        checkers=tuple(feed for feed in checkers if feed not in change.remove_checkers),
        until=until,
        cancel={mark_of(feed): last for feed, last in cancel.items() if _cancels(team, feed, last)},
        owner=change.owner,
        follows=team.follows,
    )


def _cancels(team: Team, feed: FeedId, last: int) -> bool:
    left = team.former.get(feed)
    return left is None or not left.is_cancelled or last < left.last


def is_new(team: Team, given: MaintainerList) -> bool:
    """Return whether a list of the owner would change anything."""
    old = team.latest
    return bool(given.until or given.cancel) or (
        (given.people, given.threshold, given.checkers) != (team.named, old.threshold, old.checkers)
    )


def team_after(team: Team, given: MaintainerList) -> Team:
    """Return what a team would be after a further list of its owner."""
    after = replace(team, former={**team.former}, periods=[*team.periods], owners={**team.owners})
    _apply(after, given)
    return after
