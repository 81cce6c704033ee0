"""Pure rules for who owns and maintains a repository, and who did so before.

Anybody can push, but only the pushes of *maintainers* move refs, and only once as many of them as
the *threshold* have pushed a commit. Any other push is a *proposal*. The *founder* is the first
*owner*. The owner names the maintainers, and the *checkers* whose reviews show as checks, in
*lists*: messages that each give the whole team.

The owner's feed orders their lists. A *sequence* is a message's position in its author's feed.

- A list without ``until`` applies to the whole history. Nothing counts of those whom it drops.
- A list with ``until`` applies from then on. It has the last sequence that the owner had of each
  maintainer. Those whom it drops still count up to there, and so does the threshold that it
  replaces.
- ``cancel`` lowers the sequence up to which a former maintainer counts, as after a theft of their
  key.
- A list with ``owner`` hands the repository over. It is its author's last one, and only the new
  owner's lists that name it in ``follows`` continue it.

``until`` and ``cancel`` name people by ``id_prefix_of``, the start of an id, so that a list fits
into a message.

``read_team`` turns the lists into a ``Team``, which is the same for everybody. ``trust_in`` adds
the *viewer's* blocks and own list, and gives the ``Trust`` by which refs and issues are decided.
``next_list`` writes the owner's next list for ``actions.py``.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

import msgspec
from msgspec.structs import replace

from lichen.apps.git.content import MaintainerList, id_prefix_of
from lichen.apps.git.limits import PERIODS_MAX
from lichen.feed.message import FeedId, MsgId

Lists = Callable[[FeedId], Mapping[MsgId, MaintainerList]]
"""Returns a person's lists for one repository, oldest first."""


class Signed(Protocol):
    """A message or a part of it, with its place in a feed."""

    @property
    def author(self) -> FeedId:
        """The feed that has the message."""

    @property
    def sequence(self) -> int:
        """The message's position in that feed."""


class Period(msgspec.Struct, frozen=True):
    """An earlier threshold, and each maintainer's last sequence to which it applies."""

    threshold: int
    until: dict[FeedId, int]
    staying: tuple[FeedId, ...]
    """The maintainers right after the period. Only their open proposals count in the next one."""
    number: int
    """The number in ``Team.lists`` of the list that ended the period."""


class Departure(msgspec.Struct, frozen=True):
    """The removal of a maintainer whose messages count up to the sequence ``last``."""

    last: int
    until: dict[FeedId, int]
    """The last sequence that the owner had of each maintainer's feed at the removal."""
    number: int
    """The number in ``Team.lists`` of the list that removed the maintainer."""
    is_cancelled: bool = False
    """The owner has rejected the later messages, and not just missed them."""


class Team(msgspec.Struct):
    """What the lists of a repository's owners say. It is the same for every viewer."""

    owner: FeedId
    lists: dict[MsgId, int] = {}
    """The ids of the lists that count, numbered in order. The repository itself is number 0."""
    latest: MaintainerList = MaintainerList()
    """The last list that counts."""
    follows: MsgId | None = None
    """The list that handed the repository over to ``owner``; None if there was no hand-over."""
    former: dict[FeedId, Departure] = {}
    """The maintainers who were removed from some point on, and have not been added again."""
    periods: list[Period] = []
    """The earlier thresholds that still apply to their pushes, oldest first."""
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
        """The listed threshold, but at most the size of the team."""
        return min(self.latest.threshold or 1, len(self.people))


def read_team(repo_id: MsgId, founder: FeedId, lists_of: Lists) -> Team:
    """Apply the founder's lists up to a hand-over, then those of each later owner."""
    founders_last_list = [MaintainerList(), *lists_of(founder).values()][-1]
    team = Team(founder, {repo_id: 0}, released=(founder, *founders_last_list.people))
    has_new_owner = True
    while has_new_owner:
        has_new_owner = False
        for list_id, owner_list in lists_of(team.owner).items():
            # Skip what this person wrote as their own list, or during an earlier time as the owner.
            if owner_list.follows == team.follows:
                has_new_owner = owner_list.owner not in {None, team.owner}
                _apply_list(team, owner_list)
                team.lists[list_id] = len(team.lists)
                if has_new_owner:
                    team.follows = list_id
                    break
    return team


def _apply_list(team: Team, new_list: MaintainerList) -> None:
    """Change a team by its owner's next list. The caller updates ``lists`` and ``follows``."""
    old_people = team.people
    old_threshold = team.threshold
    number = len(team.lists)
    until = {feed: new_list.until.get(id_prefix_of(feed), 0) for feed in old_people}
    if new_list.owner and new_list.owner != team.owner:
        team.owners[team.owner] = until[team.owner]
        team.owner = new_list.owner
    team.latest = new_list
    if team.threshold != old_threshold and new_list.until:
        # What counts of former maintainers was pushed before this change too.
        former_until = {feed: departure.last for feed, departure in team.former.items()}
        team.periods.append(Period(old_threshold, former_until | until, team.people, number))
        del team.periods[:-PERIODS_MAX]  # older pushes fall under the oldest threshold left
    elif team.threshold != old_threshold:  # the new one applies to the whole history
        team.periods.clear()
    # Everybody departs here, and the loop below takes that back for those who are on the list.
    if new_list.until:
        team.former |= {feed: Departure(until[feed], until, number) for feed in old_people}
    for feed in team.people:
        team.former.pop(feed, None)
    if not new_list.cancel:
        return
    for feed, departure in team.former.items():
        if (last := new_list.cancel.get(id_prefix_of(feed))) is not None:
            last = min(last, departure.last)
            team.former[feed] = replace(departure, last=last, is_cancelled=True)


class Trust(msgspec.Struct, frozen=True):
    """Whose pushes count for one viewer. The fields without a text are as in ``Team``."""

    owner: FeedId
    named: tuple[FeedId, ...]
    """The other maintainers on the owner's list."""
    added: tuple[FeedId, ...]
    """The people on the viewer's own list."""
    counted: tuple[FeedId, ...]
    """The owner, ``named`` and ``added``, except those whom the viewer blocks."""
    threshold: int
    checkers: tuple[FeedId, ...] = ()
    former: dict[FeedId, Departure] = {}
    """The former maintainers. A block does not undo their work: the others have built on it."""
    periods: tuple[Period, ...] = ()
    owners: dict[FeedId, int] = {}
    released: tuple[FeedId, ...] = ()
    lists: dict[MsgId, int] = {}

    @property
    def ever(self) -> tuple[FeedId, ...]:
        """The present maintainers, and the former ones of whom some message counts."""
        return (*self.counted, *(feed for feed, departure in self.former.items() if departure.last))

    @property
    def feeds(self) -> dict[FeedId, int]:
        """The feeds that make up the repository, each with the last sequence known to count.

        That is 0 for a present maintainer, unless they were an owner before.
        """
        last_sequences = dict.fromkeys(self.counted, 0)
        last_sequences |= {
            feed: departure.last for feed, departure in self.former.items() if departure.last
        }
        for feed, last in self.owners.items():  # their lists count, even if their pushes do not
            last_sequences[feed] = max(last, last_sequences.get(feed, 0))
        return last_sequences

    def is_cancelled(self, message: Signed) -> bool:
        """Return whether the owner has rejected a message of a former maintainer."""
        departure = self.former.get(message.author)
        return (
            departure is not None and departure.is_cancelled and message.sequence > departure.last
        )

    def counts(self, message: Signed) -> bool:
        """Return whether a message is a maintainer's, or was when it was written."""
        departure = self.former.get(message.author)
        return message.sequence <= departure.last if departure else message.author in self.counted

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
        """Return whether a maintainer could set the default branch at the time of a push.

        The caller must check that the push ``counts``.
        """
        is_by_owner = push.author == self.owner or push.sequence <= self.owners.get(push.author, 0)
        return is_by_owner or self.threshold_of(push) == 1


def trust_in(team: Team, own_list: MaintainerList, is_blocked: Callable[[FeedId], bool]) -> Trust:
    """Return whose pushes count for a viewer.

    ``own_list`` is the viewer's, and applies to the whole history. So a former maintainer on it
    counts in full, and its threshold replaces those of all periods.
    """
    # A blocked owner's lists give no maintainers, checkers or threshold.
    if is_blocked(team.owner):
        team = Team(team.owner, team.lists)
    people = dict.fromkeys((*team.people, *own_list.people))
    return Trust(
        owner=team.owner,
        named=team.named,
        added=own_list.people,
        counted=tuple(feed for feed in people if not is_blocked(feed)),
        threshold=min(own_list.threshold or team.latest.threshold or 1, len(people)),
        checkers=team.latest.checkers,
        former={feed: departure for feed, departure in team.former.items() if feed not in people},
        periods=() if own_list.threshold else tuple(team.periods),
        owners=team.owners,
        released=team.released,
        lists=team.lists,
    )


class Change(msgspec.Struct, frozen=True, kw_only=True):
    """A change of a team that the user asks for.

    It applies to the whole history, unless it ``is_from_now``, cancels something, or hands over.
    """

    add: Sequence[FeedId] = ()
    remove: Sequence[FeedId] = ()
    threshold: int | None = None
    """The new threshold; None leaves it as it is."""
    is_from_now: bool = False
    cancel: Mapping[FeedId, int] = {}
    """Removes people, and lets their messages count only up to these sequences."""
    add_checkers: Sequence[FeedId] = ()
    remove_checkers: Sequence[FeedId] = ()
    owner: FeedId | None = None
    """The new owner. The present one stays a maintainer unless they are in ``remove``."""


def next_list(team: Team, change: Change, received: Callable[[FeedId], int]) -> MaintainerList:
    """Return the owner's list after a change. ``received`` says how far each feed is here."""
    old_list = team.latest
    is_from_now = change.is_from_now or bool(change.cancel or change.owner)
    # A list omits its author, except in a hand-over. That lists the old owner, who stays unless
    # removed, and the new one. Lichen 0.4.0 thus counts the founder's successor as a maintainer.
    added = [*change.add, *((change.owner, team.owner) if change.owner else ())]
    dropped = {*change.remove, *change.cancel, *(() if change.owner else [team.owner])}
    people = tuple(feed for feed in dict.fromkeys((*team.named, *added)) if feed not in dropped)
    everybody = {change.owner or team.owner, *people}
    threshold = change.threshold or old_list.threshold
    # A change from now on lowers the listed threshold to the size of the team. Otherwise adding
    # somebody later would raise the threshold again, for the whole history.
    if is_from_now and threshold:
        threshold = min(change.threshold or team.threshold, len(everybody))
    until = {}
    keeps_threshold = min(threshold or 1, len(everybody)) == team.threshold
    keeps_people = everybody >= {*team.people}
    # Without a removal, a new threshold or a hand-over, ``until`` would have nothing to preserve.
    if is_from_now and (change.owner or not keeps_threshold or not keeps_people):
        until = {id_prefix_of(feed): received(feed) for feed in team.people}
    cancel = {**change.cancel}
    # A former maintainer is on no list, so only ``cancel`` can remove them for the whole history.
    if not is_from_now:
        cancel = {feed: 0 for feed in change.remove if feed in team.former}
    checkers = dict.fromkeys((*old_list.checkers, *change.add_checkers))
    return MaintainerList(
        people=people,
        threshold=threshold,
        checkers=tuple(feed for feed in checkers if feed not in change.remove_checkers),
        until=until,
        cancel={
            id_prefix_of(feed): last
            for feed, last in cancel.items()
            if _is_new_cancellation(team, feed, last)
        },
        owner=change.owner,
        follows=team.follows,
    )


def _is_new_cancellation(team: Team, feed: FeedId, last: int) -> bool:
    """Return whether cancelling a person's messages after the sequence ``last`` is a change."""
    departure = team.former.get(feed)
    return departure is None or not departure.is_cancelled or last < departure.last


def is_new(team: Team, new_list: MaintainerList) -> bool:
    """Return whether a list of the owner would change anything."""
    old_list = team.latest
    return bool(new_list.until or new_list.cancel) or (
        (new_list.people, new_list.threshold, new_list.checkers)
        != (team.named, old_list.threshold, old_list.checkers)
    )


def team_after(team: Team, new_list: MaintainerList) -> Team:
    """Return what a team would be after a further list of its owner, for a preview.

    The list has no id yet, so ``lists`` and ``follows`` stay as they are. ``team`` is not changed.
    """
    after = replace(team, former={**team.former}, periods=[*team.periods], owners={**team.owners})
    _apply_list(after, new_list)
    return after
