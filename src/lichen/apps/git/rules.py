"""Whose push counts, and which value a ref has: pure functions of a repository's updates.

The same updates give the same refs, in whatever order they arrived.
"""

import heapq
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import accumulate

import msgspec

from lichen.apps.git.content import HEADS, PROPOSALS, Update
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes

Contains = Callable[[str, str], bool]
"""Tells whether the first object is the second one, or a commit that descends from it."""
Clocks = Mapping[MsgId, Mapping[FeedId, int]]
"""For each update: up to which sequence it replaces the updates of those who count."""


class Trust(msgspec.Struct, frozen=True):
    """Whose pushes count: the owner, people ``named`` by the owner, ``added`` ones."""

    owner: FeedId
    named: tuple[FeedId, ...]
    added: tuple[FeedId, ...]
    counted: tuple[FeedId, ...]
    """All of them who are not blocked."""
    threshold: int

    def sets_head(self, feed: FeedId) -> bool:
        """Tell whether this person chooses the default branch: with a threshold, only the owner."""
        return feed in self.counted if self.threshold == 1 else feed == self.owner


class Claim(msgspec.Struct, frozen=True):
    """The value that one update gives one ref; None deletes it."""

    name: str
    sha: str | None
    author: FeedId
    update: MsgId
    sequence: int


class Conflict(msgspec.Struct, frozen=True):
    """Two pushes to one ref that did not know of each other. ``ref`` keeps the ``other`` one."""

    ref: str
    chosen: Claim
    other: Claim


def in_order(updates: Iterable[Update]) -> list[Update]:
    """Return updates, each after those it links and its author's earlier ones; else by time."""
    by_key = {each.key: each for each in sorted(updates, key=lambda each: each.sequence)}
    last: dict[FeedId, MsgId] = {}
    waits: dict[MsgId, int] = {}
    later = defaultdict(list)
    for key, each in by_key.items():
        before = {link for link in (*each.after, last.get(each.author)) if link in by_key}
        waits[key], last[each.author] = len(before), key
        for link in before:
            later[link].append(key)
    ready = sorted((each.claimed_ms, key) for key, each in by_key.items() if not waits[key])
    ordered = []
    while ready:
        ordered.append(by_key[heapq.heappop(ready)[1]])
        for key in later[ordered[-1].key]:
            waits[key] -= 1
            if not waits[key]:
                heapq.heappush(ready, (by_key[key].claimed_ms, key))
    return ordered


def clocks_of(ordered: Sequence[Update], counted: Collection[FeedId]) -> Clocks:
    """Return what each update replaces: all that its author knew, unless it is a proposal."""
    clocks: dict[MsgId, dict[FeedId, int]] = {}
    known: dict[MsgId, dict[FeedId, int]] = {}
    last: dict[FeedId, dict[FeedId, int]] = {}
    replaced: dict[FeedId, dict[FeedId, int]] = {}
    for update in ordered:
        clock = dict(last.get(update.author, {}))
        for link in update.after:
            for author, sequence in known.get(link, {}).items():
                clock[author] = max(sequence, clock.get(author, 0))
        if update.author in counted:
            clock[update.author] = update.sequence
        known[update.key] = last[update.author] = clock
        if not update.is_proposal:
            replaced[update.author] = clock
        clocks[update.key] = replaced.get(update.author, {})
    return clocks


def claims_of(ordered: Iterable[Update]) -> list[Claim]:
    """Return all that updates say of refs, oldest first."""
    return [
        Claim(name, sha, update.author, update.key, update.sequence)
        for update in ordered
        for name, sha in update.refs.items()
    ]


def standing(claims: Sequence[Claim], clocks: Clocks) -> list[Claim]:
    """Return those claims on one ref that no other one replaces: newest first, proposals last."""
    latest = _latest(claims)

    def covers(new: Claim, claim: Claim) -> bool:
        return clocks[new.update].get(claim.author, 0) >= claim.sequence

    left = (
        claim
        for index, claim in enumerate(latest)
        if not any(covers(new, claim) for new in latest[:index])
    )
    return sorted(left, key=lambda claim: not covers(claim, claim))  # as only a proposal does not


def decide(
    claims: Sequence[Claim], clocks: Clocks, threshold: int, contains: Contains
) -> list[Claim]:
    """Return the claim that gives a ref its value, then those in conflict with it.

    ``claims`` are of people who count, oldest first. With a threshold above 1 the value is the last
    one that the pushes of so many people contained.
    """
    if threshold == 1:
        return _furthest(standing(claims, clocks), contains)
    if len({claim.author for claim in claims}) < threshold:
        return []
    for end in range(len(claims), 0, -1):
        latest = _latest(claims[:end])
        agreed = [
            claim
            for claim in latest
            if sum(_supports(other, claim, contains) for other in latest) >= threshold
        ]
        if agreed:
            return _furthest(agreed, contains)
    return []


def _latest(claims: Sequence[Claim]) -> list[Claim]:
    latest: dict[FeedId, Claim] = {}
    for claim in reversed(claims):
        latest.setdefault(claim.author, claim)
    return list(latest.values())


def _supports(one: Claim, other: Claim, contains: Contains) -> bool:
    return one.sha == other.sha or bool(one.sha and other.sha and contains(one.sha, other.sha))


def _furthest(claims: Sequence[Claim], contains: Contains) -> list[Claim]:
    """Leave out what another claim contains. A deletion counts only if there is nothing else."""
    kept: list[Claim] = []
    for claim in claims:
        if claim.sha and not any(_supports(other, claim, contains) for other in kept):
            kept = [*(other for other in kept if not _supports(claim, other, contains)), claim]
    return kept or list(claims[:1])


def conflict_ref(claim: Claim) -> str:
    """Return the name under which the push that lost a conflict is kept."""
    _refs, kind, rest = claim.name.split("/", 2)
    return f"refs/{kind}/conflict-{msg_key_bytes(claim.update).hex()[:8]}/{rest}"


def proposal_ref(author: FeedId, name: str) -> str:
    """Return the name under which a push that does not count can be fetched."""
    return f"{PROPOSALS}{feed_key_bytes(author).hex()[:16]}/{name.removeprefix('refs/')}"


def clashing(names: Collection[str]) -> dict[str, str]:
    """Return the refs that lie below another ref, with that one: git cannot have both."""
    return {
        name: above
        for name in names
        for above in accumulate(name.split("/")[:-1], "{}/{}".format)
        if above in names
    }


def choose_head(said: str | None, names: Collection[str]) -> str:
    """Return the default branch: the one that was said, master as in git-ssb, main, the first."""
    branches = sorted(name for name in names if name.startswith(HEADS))
    liked = (said, f"{HEADS}master", f"{HEADS}main", *branches)
    return next((name for name in liked if name and name in names), f"{HEADS}main")
