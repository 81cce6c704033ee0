"""Pure rules for the order of pushes, what each replaces, and which packs are fetched.

No server puts the pushes to a repository in order. A push is a chain of *updates* (``git-update``
messages) in its author's feed, which link the updates that the author had. An update names *packs*,
files of git objects, and makes a *claim* on each ref that it sets. The same updates must give the
same refs, in whatever order they arrived. ``repos/refs.py`` orders them with these rules, and
``values.py`` then chooses among the claims on one ref.

``Trust`` says whose pushes *count*: those of the maintainers, whom the repository's owner names in
numbered *lists*, and of people whom the viewer has added. With a *threshold* above 1, that many of
them must push a commit. A push that does not move a ref by itself is a *proposal*. An *older
program*, git-ssb or Lichen 0.4.0, does not say which list it knew, so its ``Update.team`` is None.

A *kept* repository (one that the user created, cloned or starred) gets the packs of maintainers,
the packs that their pushes build on, and those of people whom the user follows or requested.
Everybody else but the user is a *stranger*, with a small allowance. In a repository that is not
kept, so are the maintainers. ``repos/mirror.py`` makes that choice.
"""

import heapq
import math
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from itertools import accumulate

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import HEADS, PROPOSALS, File, Update, id_prefix_of
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes

Sizes = Callable[[BlobId], int | None]
"""Returns the size of a stored blob; None if it is not stored."""


class Claim(msgspec.Struct, frozen=True):
    """The value that one update gives one ref."""

    name: str
    """The full name of the ref, such as ``refs/heads/main``."""
    sha: str | None
    """The object id; null if the update deletes the ref."""
    author: FeedId
    update: MsgId
    sequence: int
    """The position of the update in its author's feed."""


class Conflict(msgspec.Struct, frozen=True):
    """Two concurrent pushes to one ref. ``chosen`` has won; ``other`` is preserved as ``ref``."""

    ref: str
    chosen: Claim
    other: Claim


class Clocks(msgspec.Struct, frozen=True):
    """For each update, two vector clocks that map maintainers to a sequence of their feed."""

    seen: dict[MsgId, dict[FeedId, int]] = {}
    """Up to where the update's author had applied each maintainer's pushes."""
    replaced: dict[MsgId, dict[FeedId, int]] = {}
    """Up to where the update replaces them. This equals ``seen``, except for a proposal.

    Git did not compare a proposal with other people's pushes, so it replaces only what its author's
    earlier pushes did. Otherwise it would become a forced push once it begins to count.
    """

    def has_seen(self, new: Claim, old: Claim) -> bool:
        """Return whether the author of ``new`` had applied ``old``."""
        return self.seen[new.update].get(old.author, 0) >= old.sequence

    def replaces(self, new: Claim, old: Claim) -> bool:
        """Return whether ``new`` was made in place of ``old``."""
        return self.replaced[new.update].get(old.author, 0) >= old.sequence

    def is_proposal(self, claim: Claim) -> bool:
        """Return whether a claim did not move the ref for its own author.

        An ordinary update's ``replaced`` includes its own sequence, and a proposal's does not.
        """
        return not self.replaces(claim, claim)


def in_order(updates: Iterable[Update]) -> list[Update]:
    """Sort updates after those that they link and their author's earlier ones.

    Where that leaves a choice, the claimed time decides, and then the id. Links to updates that are
    not among ``updates`` are ignored.
    """
    by_key = {update.key: update for update in sorted(updates, key=lambda update: update.sequence)}
    last_by_author: dict[FeedId, MsgId] = {}
    predecessors_left: dict[MsgId, int] = {}
    successors = defaultdict(list)
    for key, update in by_key.items():
        predecessors = {
            link for link in (*update.after, last_by_author.get(update.author)) if link in by_key
        }
        predecessors_left[key] = len(predecessors)
        last_by_author[update.author] = key
        for link in predecessors:
            successors[link].append(key)
    ready = sorted(
        (update.claimed_ms, key) for key, update in by_key.items() if not predecessors_left[key]
    )
    ordered = []
    while ready:
        ordered.append(by_key[heapq.heappop(ready)[1]])
        for key in successors[ordered[-1].key]:
            predecessors_left[key] -= 1
            if not predecessors_left[key]:
                heapq.heappush(ready, (by_key[key].claimed_ms, key))
    return ordered


def clocks_of(
    ordered: Sequence[Update], trust: Trust, unreadable: Collection[MsgId] = ()
) -> Clocks:
    """Return what each update's author had applied: what it links, as far as it counted for them.

    ``ordered`` comes from ``in_order``. ``unreadable`` are the updates whose objects older programs
    cannot get, because they are or build on pushes that a private circle hides.
    """
    linked = _linked(ordered, set(trust.ever))
    # For each author, the sequence before their first unreadable update.
    last_readable = {
        update.author: update.sequence - 1
        for update in reversed(ordered)
        if update.key in unreadable
    }
    # Sequences that a push has linked without having applied them. An older program takes them for
    # replaced, and sees no conflict to preserve. So its pushes are not taken to have applied them.
    gaps: dict[FeedId, range] = {}
    clocks = Clocks()
    last_by_author: dict[FeedId, MsgId] = {}
    for update in ordered:
        # For an author's first update this is its own id, which has no clocks yet.
        previous_id = last_by_author.get(update.author, update.key)
        seen = dict(clocks.seen.get(previous_id, {}))
        for feed, sequence in linked[update.key].items():
            gap_start = gaps[feed].start if feed in gaps else sequence
            older_end = min(last_readable.get(feed, sequence), gap_start)
            applied = min(sequence, _applied_until(update, feed, trust, older_end))
            seen[feed] = max(int(applied), seen.get(feed, 0))
            if update.team and not update.is_proposal and feed != update.author:
                _note_gap(gaps, feed, range(seen[feed], sequence))
        clocks.seen[update.key] = seen
        replaced = clocks.replaced.get(previous_id, {})
        clocks.replaced[update.key] = replaced if update.is_proposal else seen
        last_by_author[update.author] = update.key
    return clocks


def _linked(ordered: Sequence[Update], people: set[FeedId]) -> dict[MsgId, dict[FeedId, int]]:
    """Return for each update the last sequence of each of ``people`` that it links.

    Indirect links count, and so do the update itself and its author's earlier ones.
    """
    linked: dict[MsgId, dict[FeedId, int]] = {}
    clock_by_author: dict[FeedId, dict[FeedId, int]] = {}
    for update in ordered:
        clock = dict(clock_by_author.get(update.author, {}))
        for link in update.after:
            for author, sequence in linked.get(link, {}).items():
                clock[author] = max(sequence, clock.get(author, 0))
        if update.author in people:
            clock[update.author] = update.sequence
        linked[update.key] = clock_by_author[update.author] = clock
    return linked


def _note_gap(gaps: dict[FeedId, range], feed: FeedId, unapplied: range) -> None:
    """Widen a feed's gap by the sequences that a push has linked but not applied.

    A range holds the sequences above its ``start``, up to and including its ``stop``. If
    ``unapplied`` is empty and the push has applied the whole gap, the gap ends.
    """
    gap = gaps.get(feed, unapplied)
    if unapplied:
        gaps[feed] = range(min(gap.start, unapplied.start), max(gap.stop, unapplied.stop))
    elif unapplied.start >= gap.stop:
        gaps.pop(feed, None)


def _applied_until(update: Update, feed: FeedId, trust: Trust, older_end: int) -> float:
    """Return up to which sequence an update's author may have counted the pushes of ``feed``.

    A push also links those that did not count for its author, so git never compared it with them.
    An older program does not say which those are. It has applied at most up to ``older_end``.
    Infinity means that the links alone decide.
    """
    departure = trust.former.get(feed)
    is_listed = departure is not None or feed == trust.owner or feed in trust.named
    if feed == update.author or not is_listed:
        return math.inf  # maintainers push over somebody whom only the viewer has added
    if update.team is not None:
        return update.applied.get(id_prefix_of(feed), 0)
    # The update is by an older program. ``released`` are the people whom Lichen 0.4.0 counts.
    if feed in trust.released:
        return older_end
    if departure is None:
        return 0
    # It counted a former maintainer only if it was pushed before that person's removal.
    author_departure = trust.former.get(update.author)
    author_last = author_departure.last if author_departure else 0
    is_before_removal = update.sequence <= departure.until.get(update.author, author_last)
    return older_end if is_before_removal else 0


def is_early(update: Update, trust: Trust) -> bool:
    """Return whether an update is a proposal made under a list that is not here yet.

    That list may have raised the threshold, so the proposal must not count until the list arrives.
    """
    return update.is_proposal and update.team is not None and update.team not in trust.lists


def is_late(update: Update, trust: Trust) -> bool:
    """Return whether a push counts for less after a change that its author did not know of.

    The change raised the threshold or removed the author. A push that the owner has cancelled is
    not late.
    """
    # The number of the last list that the author knew. A list that is not here must be a newer one.
    known_list = trust.lists.get(update.team, math.inf) if update.team else 0
    # An older program names no list, but if it marks a push as a proposal, it knew of the change.
    is_old_proposal = update.team is None and update.is_proposal
    if trust.counts(update):
        threshold = trust.threshold_of(update)
        earlier_periods = trust.periods[: trust.period_of(update)]
        is_raised = any(
            period.number > known_list and period.threshold < threshold
            for period in earlier_periods
        )
        return is_raised and not is_old_proposal
    departure = trust.former.get(update.author)
    if departure is None or departure.is_cancelled or departure.number <= known_list:
        return False
    # Under a threshold every push is a proposal, so the mark does not show that the author knew.
    return not is_old_proposal or bool(trust.periods) or trust.threshold > 1


def claims_of(ordered: Iterable[Update]) -> list[Claim]:
    """Return the claims of all updates, oldest first."""
    return [
        Claim(name=name, sha=sha, author=update.author, update=update.key, sequence=update.sequence)
        for update in ordered
        for name, sha in update.refs.items()
    ]


def conflict_ref(claim: Claim) -> str:
    """Return the ref that preserves a claim that lost a conflict: ``refs/KIND/conflict-ID/…``."""
    _refs, kind, rest = claim.name.split("/", 2)
    return f"refs/{kind}/conflict-{msg_key_bytes(claim.update).hex()[:8]}/{rest}"


def proposal_ref(author: FeedId, name: str) -> str:
    """Return the ref under which a push that does not count can be fetched."""
    return f"{PROPOSALS}{feed_key_bytes(author).hex()[:16]}/{name.removeprefix('refs/')}"


def clashing(names: Collection[str]) -> dict[str, str]:
    """Map each ref that lies below another ref to that one, such as ``a/b`` to ``a``.

    Git cannot have both, because a clone stores a ref as a file.
    """
    return {
        name: parent
        for name in names
        for parent in accumulate(name.split("/")[:-1], "{}/{}".format)
        if parent in names
    }


def choose_head(preferred: str | None, names: Collection[str]) -> str:
    """Return the default branch: ``preferred``, else master as in git-ssb, main, or the first.

    Only refs in ``names`` are chosen. If there is no branch at all, the result is main.
    """
    branches = sorted(name for name in names if name.startswith(HEADS))
    candidates = (preferred, f"{HEADS}master", f"{HEADS}main", *branches)
    return next((name for name in candidates if name and name in names), f"{HEADS}main")


class PackSet(msgspec.Struct, frozen=True):
    """The packs of one push, which are checked together."""

    key: MsgId
    """The id of the update that completes the packs: the first with refs, or else the last."""
    author: FeedId
    packs: tuple[File, ...]
    is_needed: bool
    """The push counts, is the user's or was requested, or such a push builds on it."""
    is_stranger: bool = False
    """The packs are fetched within the allowance for strangers."""


def needed_by(ordered: Sequence[Update], update_ids: Collection[MsgId]) -> set[MsgId]:
    """Return ``update_ids`` and all updates whose packs they build on, even missing ones."""
    needed = set(update_ids)
    for update in reversed(ordered):
        if update.key in needed:
            needed.update(update.needs)
    return needed


def built_on(ordered: Sequence[Update], update_ids: Collection[MsgId]) -> set[MsgId]:
    """Return ``update_ids`` and all updates that build on their packs, also indirectly."""
    dependent_ids = set(update_ids)
    if not dependent_ids:
        return dependent_ids
    for update in ordered:
        if not dependent_ids.isdisjoint(update.needs):
            dependent_ids.add(update.key)
    return dependent_ids


def pack_sets_of(ordered: Sequence[Update], needed: Collection[MsgId]) -> list[PackSet]:
    """Return the packs of each push, oldest first.

    A large push has its packs in a chain of partial updates, and its refs at the end. It is skipped
    until an update with refs, or the last one, has arrived.
    """
    # The packs of each chain so far, by its author and the id of its last update.
    unfinished: dict[tuple[FeedId, MsgId], list[File]] = {}
    pack_sets = []
    for update in ordered:
        packs = [
            pack for link in update.needs for pack in unfinished.pop((update.author, link), ())
        ]
        packs += update.packs
        if update.is_partial and not update.refs:
            unfinished[update.author, update.key] = packs
        elif packs:
            pack_sets.append(PackSet(update.key, update.author, tuple(packs), update.key in needed))
    return pack_sets


def within_allowance(
    pack_sets: Sequence[PackSet], size_of: Sizes, refused: Collection[MsgId], blob_bytes_max: int
) -> list[PackSet]:
    """Return the strangers' pushes to fetch, marked with ``is_stranger``.

    Pushes whose packs are all stored are served first, and otherwise those that come first in
    ``pack_sets``. Sizes in messages can be false, so a missing pack counts as ``blob_bytes_max``. A
    push that git has ``refused`` uses up the rest of its author's allowance.
    """
    bytes_by_author: Counter[FeedId] = Counter()
    packs_by_author: Counter[FeedId] = Counter()
    sizes = {
        pack_set.key: [size_of(pack.link) for pack in pack_set.packs] for pack_set in pack_sets
    }
    allowed = []
    total_bytes = 0
    for pack_set in sorted(pack_sets, key=lambda pack_set: None in sizes[pack_set.key]):
        cost = sum(blob_bytes_max if size is None else size for size in sizes[pack_set.key])
        bytes_by_author[pack_set.author] += cost
        packs_by_author[pack_set.author] += len(pack_set.packs)
        if (
            bytes_by_author[pack_set.author] <= limits.STRANGER_BYTES_MAX
            and packs_by_author[pack_set.author] <= limits.STRANGER_PACKS_MAX
            and total_bytes + cost <= limits.STRANGERS_BYTES_MAX
        ):
            total_bytes += cost
            allowed.append(msgspec.structs.replace(pack_set, is_stranger=True))
        else:
            # What is stored of a push counts against all strangers, even if the push is not
            # allowed.
            total_bytes += sum(filter(None, sizes[pack_set.key]))
        if pack_set.key in refused:
            bytes_by_author[pack_set.author] += limits.STRANGER_BYTES_MAX
    return allowed
