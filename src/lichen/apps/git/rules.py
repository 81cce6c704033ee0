"""Pure rules for whose pushes count, which value each ref has, and which packs are fetched.

The same updates give the same refs, in whatever order they arrived.

A kept repository gets the packs of maintainers, the packs that their pushes build on, and those of
people whom the user follows or requested. Everybody else has a small allowance. Sizes in messages
can be false, so a missing pack counts as the largest possible blob.
"""

import heapq
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import accumulate

import msgspec

from lichen.apps.git import limits
from lichen.apps.git.content import HEADS, PROPOSALS, File, Update
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import feed_key_bytes, msg_key_bytes

Contains = Callable[[str, str], bool]
"""Returns whether the first object is the second, or a commit that descends from it."""
Clocks = Mapping[MsgId, Mapping[FeedId, int]]
"""For each update, the sequence up to which it replaces each maintainer's updates."""
Sizes = Callable[[BlobId], int | None]


class Trust(msgspec.Struct, frozen=True):
    """Whose pushes count: the owner, people ``named`` by the owner or ``added`` by the viewer."""

    owner: FeedId
    named: tuple[FeedId, ...]
    added: tuple[FeedId, ...]
    counted: tuple[FeedId, ...]
    """All of them who are not blocked."""
    threshold: int

    def sets_head(self, feed: FeedId) -> bool:
        """Return whether a person may set the default branch. With a threshold, only the owner."""
        return feed in self.counted if self.threshold == 1 else feed == self.owner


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


def clocks_of(ordered: Sequence[Update], counted: Collection[FeedId]) -> Clocks:
    """Return what each update replaces: all that its author had seen, unless it is a proposal."""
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
    """Return the claims of all updates, oldest first."""
    return [
        Claim(name, sha, update.author, update.key, update.sequence)
        for update in ordered
        for name, sha in update.refs.items()
    ]


def unreplaced(claims: Sequence[Claim], clocks: Clocks) -> list[Claim]:
    """Return the claims on one ref that no other replaces: newest first, proposals last."""
    latest = _latest(claims)

    def covers(new: Claim, claim: Claim) -> bool:
        return clocks[new.update].get(claim.author, 0) >= claim.sequence

    left = (
        claim
        for index, claim in enumerate(latest)
        if not any(covers(new, claim) for new in latest[:index])
    )
    return sorted(left, key=lambda claim: not covers(claim, claim))  # true of proposals only


def decide(
    claims: Sequence[Claim], clocks: Clocks, threshold: int, contains: Contains
) -> list[Claim]:
    """Return the claim that gives a ref its value, then those in conflict with it.

    ``claims`` are those of maintainers, oldest first. With a threshold above 1, the value is the
    latest one that this many people's pushes contained.
    """
    if threshold == 1:
        return _furthest(unreplaced(claims, clocks), contains)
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
    """Drop claims that another one contains. A deletion counts only if nothing else is left."""
    kept: list[Claim] = []
    for claim in claims:
        if claim.sha and not any(_supports(other, claim, contains) for other in kept):
            kept = [*(other for other in kept if not _supports(claim, other, contains)), claim]
    return kept or list(claims[:1])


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
