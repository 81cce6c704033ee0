"""Pure rules for the order of pushes, what each replaces, and which packs are fetched.

The same updates give the same refs, in whatever order they arrived.

A kept repository gets the packs of maintainers, the packs that their pushes build on, and those of
people whom the user follows or requested. Everybody else has a small allowance. Sizes in messages
can be false, so a missing pack counts as the largest possible blob.
"""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import accumulate

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import HEADS, PROPOSALS, File, Update, mark_of
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes

Sizes = Callable[[BlobId], int | None]


class Claim(msgspec.Struct, frozen=True):
    """The value that one update gives one ref; None deletes it."""

    name: str
    sha: str | None
    author: FeedId
    update: MsgId
    sequence: int


class Conflict(msgspec.Struct, frozen=True):
    """Two concurrent pushes to one ref. The ``other`` one is preserved as ``ref``."""

    ref: str
    chosen: Claim
    other: Claim


class Clocks(msgspec.Struct, frozen=True):
    """For each update, the maintainers' last sequences that it has seen, and that it replaces."""

    seen: dict[MsgId, dict[FeedId, int]] = {}
    replaced: dict[MsgId, dict[FeedId, int]] = {}
    """A proposal replaces only what its author's earlier pushes did."""

    def has_seen(self, new: Claim, old: Claim) -> bool:
        """Return whether one claim was made knowing the other."""
        return self.seen[new.update].get(old.author, 0) >= old.sequence

    def replaces(self, new: Claim, old: Claim) -> bool:
        """Return whether one claim was made in place of the other."""
        return self.replaced[new.update].get(old.author, 0) >= old.sequence

    def is_proposal(self, claim: Claim) -> bool:
        """Return whether a claim did not move the ref for its own author."""
        return not self.replaces(claim, claim)


def in_order(updates: Iterable[Update]) -> list[Update]:
    """Sort updates after those that they link and their author's earlier ones, else by time."""
    by_key = {each.key: each for each in sorted(updates, key=lambda each: each.sequence)}
    last: dict[FeedId, MsgId] = {}
    waits: dict[MsgId, int] = {}
    later = defaultdict(list)
    for key, each in by_key.items():
        before = {link for link in (*each.after, last.get(each.author)) if link in by_key}
        waits[key] = len(before)
        last[each.author] = key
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


def clocks_of(
    ordered: Sequence[Update], trust: Trust, unreadable: Collection[MsgId] = ()
) -> Clocks:
    """Return what each update's author had applied: what it links, as far as it counted for them.

    ``unreadable`` are the updates whose objects older programs cannot get.
    """
    linked = _linked(ordered, set(trust.ever))
    ends = {each.author: each.sequence - 1 for each in reversed(ordered) if each.key in unreadable}
    # Where a push links more than it had applied, an older program sees no conflict to preserve.
    gaps: dict[FeedId, range] = {}
    clocks = Clocks()
    last: dict[FeedId, MsgId] = {}
    for update in ordered:
        previous = last.get(update.author, update.key)
        seen = dict(clocks.seen.get(previous, {}))
        for feed, sequence in linked[update.key].items():
            older_end = min(
                ends.get(feed, sequence), gaps[feed].start if feed in gaps else sequence
            )
            applied = min(sequence, _applied_until(update, feed, trust, older_end))
            seen[feed] = max(int(applied), seen.get(feed, 0))
            if update.team and not update.is_proposal and feed != update.author:
                _note_gap(gaps, feed, range(seen[feed], sequence))
        clocks.seen[update.key] = seen
        replaced = clocks.replaced.get(previous, {})
        clocks.replaced[update.key] = replaced if update.is_proposal else seen
        last[update.author] = update.key
    return clocks


def _linked(ordered: Sequence[Update], people: set[FeedId]) -> dict[MsgId, dict[FeedId, int]]:
    """Return for each update the last sequences of some people that it links, also indirectly."""
    linked: dict[MsgId, dict[FeedId, int]] = {}
    last: dict[FeedId, dict[FeedId, int]] = {}
    for update in ordered:
        clock = dict(last.get(update.author, {}))
        for link in update.after:
            for author, sequence in linked.get(link, {}).items():
                clock[author] = max(sequence, clock.get(author, 0))
        if update.author in people:
            clock[update.author] = update.sequence
        linked[update.key] = last[update.author] = clock
    return linked


def _note_gap(gaps: dict[FeedId, range], feed: FeedId, unapplied: range) -> None:
    """Add the sequences that a push has skipped. A push that has applied them all ends the gap."""
    gap = gaps.get(feed, unapplied)
    if unapplied:
        gaps[feed] = range(min(gap.start, unapplied.start), max(gap.stop, unapplied.stop))
    elif unapplied.start >= gap.stop:
        gaps.pop(feed, None)


def _applied_until(update: Update, feed: FeedId, trust: Trust, older_end: int) -> float:
    """Return up to which sequence an update's author may have counted somebody's pushes.

    A push also links those that did not count for its author, so git never compared it with them.
    An older program does not say which those are. It has applied at most up to ``older_end``.
    """
    left = trust.former.get(feed)
    if feed == update.author or not (left or feed == trust.owner or feed in trust.named):
        return math.inf  # maintainers push over somebody whom only the viewer has added
    if update.team is not None:
        return update.applied.get(mark_of(feed), 0)
    if feed in trust.released:
        return older_end
    if left is None:
        return 0
    earlier = trust.former.get(update.author)
    was_in_team = update.sequence <= left.until.get(update.author, earlier.last if earlier else 0)
    return older_end if was_in_team else 0


def is_early(update: Update, trust: Trust) -> bool:
    """Return whether a proposal was made under a list that is not here. It may need more people."""
    return update.is_proposal and update.team is not None and update.team not in trust.lists


def is_late(update: Update, trust: Trust) -> bool:
    """Return whether a push counts for less after a change that its author did not know of."""
    known = trust.lists.get(update.team, math.inf) if update.team else 0
    is_old_proposal = update.team is None and update.is_proposal  # so its author knew of it
    if trust.counts(update):
        threshold = trust.threshold_of(update)
        before = trust.periods[: trust.period_of(update)]
        is_raised = any(each.number > known and each.threshold < threshold for each in before)
        return is_raised and not is_old_proposal
    left = trust.former.get(update.author)
    if left is None or left.is_cancelled or left.number <= known:
        return False
    return not is_old_proposal or bool(trust.periods) or trust.threshold > 1  # or it approved


def claims_of(ordered: Iterable[Update]) -> list[Claim]:
    """Return the claims of all updates, oldest first."""
    return [
        Claim(name, sha, update.author, update.key, update.sequence)
        for update in ordered
        for name, sha in update.refs.items()
    ]


def conflict_ref(claim: Claim) -> str:
    """Return the ref that preserves the push that lost a conflict."""
    _refs, kind, rest = claim.name.split("/", 2)
    return f"refs/{kind}/conflict-{msg_key_bytes(claim.update).hex()[:8]}/{rest}"


def proposal_ref(author: FeedId, name: str) -> str:
    """Return the ref under which a push that does not count can be fetched."""
    return f"{PROPOSALS}{feed_key_bytes(author).hex()[:16]}/{name.removeprefix('refs/')}"


def clashing(names: Collection[str]) -> dict[str, str]:
    """Map each ref that lies below another ref to that one. Git cannot have both."""
    return {
        name: above
        for name in names
        for above in accumulate(name.split("/")[:-1], "{}/{}".format)
        if above in names
    }


def choose_head(preferred: str | None, names: Collection[str]) -> str:
    """Return the default branch: the preferred one, else master as in git-ssb, main, the first."""
    branches = sorted(name for name in names if name.startswith(HEADS))
    candidates = (preferred, f"{HEADS}master", f"{HEADS}main", *branches)
    return next((name for name in candidates if name and name in names), f"{HEADS}main")


class PackSet(msgspec.Struct, frozen=True):
    """The packs of one push, which are checked together. ``key`` is its last update."""

    key: MsgId
    author: FeedId
    packs: tuple[File, ...]
    is_needed: bool
    """The refs depend on it, or the user requested it."""
    is_stranger: bool = False
    """It is fetched within the allowance for strangers."""


def needed_by(ordered: Sequence[Update], first: Collection[MsgId]) -> set[MsgId]:
    """Return these updates and all whose packs they build on, including missing ones."""
    needed = set(first)
    for update in reversed(ordered):
        if update.key in needed:
            needed.update(update.needs)
    return needed


def built_on(ordered: Sequence[Update], first: Collection[MsgId]) -> set[MsgId]:
    """Return these updates and all that build on their packs."""
    found = set(first)
    for update in ordered if found else ():
        if not found.isdisjoint(update.needs):
            found.add(update.key)
    return found


def pack_sets_of(ordered: Sequence[Update], needed: Collection[MsgId]) -> list[PackSet]:
    """Return the packs of each push, oldest first. Pushes whose refs are missing are skipped."""
    partial: dict[tuple[FeedId, MsgId], list[File]] = {}
    found = []
    for update in ordered:
        packs = [pack for link in update.needs for pack in partial.pop((update.author, link), ())]
        packs += update.packs
        if update.is_partial and not update.refs:
            partial[update.author, update.key] = packs
        elif packs:
            found.append(PackSet(update.key, update.author, tuple(packs), update.key in needed))
    return found


def within_allowance(
    pack_sets: Sequence[PackSet], size_of: Sizes, refused: Collection[MsgId], blob_bytes_max: int
) -> list[PackSet]:
    """Return the strangers' pushes to fetch. A refused pack uses up its author's allowance."""
    spent: Counter[FeedId] = Counter()
    counts: Counter[FeedId] = Counter()
    sizes = {each.key: [size_of(pack.link) for pack in each.packs] for each in pack_sets}
    allowed = []
    total = 0
    for each in sorted(pack_sets, key=lambda each: None in sizes[each.key]):
        cost = sum(blob_bytes_max if size is None else size for size in sizes[each.key])
        spent[each.author] += cost
        counts[each.author] += len(each.packs)
        if (
            spent[each.author] <= limits.STRANGER_BYTES_MAX
            and counts[each.author] <= limits.STRANGER_PACKS_MAX
            and total + cost <= limits.STRANGERS_BYTES_MAX
        ):
            total += cost
            allowed.append(msgspec.structs.replace(each, is_stranger=True))
        else:
            total += sum(filter(None, sizes[each.key]))
        if each.key in refused:
            spent[each.author] += limits.STRANGER_BYTES_MAX
    return allowed
