"""Pure rules for the value of one ref, given the claims that maintainers have made on it.

With a threshold of 1, a push replaces what its author had applied, and the others are in conflict.
With a higher one, a commit is *agreed* while that many people's last pushes contain it. It then
stays until that many people who knew of it agree on something else. To go back, they must push the
same commit, since any two proposals contain some old one.

Each period of a threshold starts from the values that the one before it has left.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence

import msgspec

from lichen.apps.git.limits import RECENT_CLAIMS_MAX
from lichen.apps.git.rules import Claim, Clocks
from lichen.apps.git.team.rules import Trust
from lichen.feed.message import FeedId

Contains = Callable[[str, str], bool]
"""Returns whether the first object is the second, or a commit that descends from it."""


class _Value(msgspec.Struct, frozen=True):
    """A claim that has counted, and the pushes by which it did."""

    claim: Claim
    votes: tuple[Claim, ...]


def decide(
    claims: Sequence[Claim], clocks: Clocks, trust: Trust, contains: Contains
) -> list[Claim]:
    """Return the claim that gives a ref its value, then those in conflict with it.

    ``claims`` are those that count, oldest first.
    """
    periods = {claim: trust.period_of(claim) for claim in claims}
    thresholds = [*(each.threshold for each in trust.periods), trust.threshold]
    values: list[_Value] = []
    for index, threshold in enumerate(thresholds):
        current = [claim for claim in claims if periods[claim] == index]
        earlier = [claim for claim in claims if periods[claim] < index]
        standing = set(unreplaced(earlier, clocks))
        proposed = [
            claim
            for claim in earlier
            if thresholds[periods[claim]] > 1 and claim.author in trust.periods[index - 1].staying
        ]
        waiting = [claim for claim in proposed if claim in standing]
        if threshold == 1:
            values = _pushed(values, waiting, current, clocks, contains)
        else:
            replaced = [claim for claim in proposed if claim not in standing]
            values = _agreed(values, replaced, [*waiting, *current], clocks, threshold, contains)
    return [each.claim for each in values]


def unreplaced(claims: Sequence[Claim], clocks: Clocks) -> list[Claim]:
    """Return the claims on one ref that no other replaces: newest first, proposals last."""
    latest = _latest(claims)
    left = (
        claim
        for index, claim in enumerate(latest)
        if not any(clocks.replaces(new, claim) for new in latest[:index])
    )
    return sorted(left, key=clocks.is_proposal)


def _pushed(
    values: Sequence[_Value],
    waiting: Sequence[Claim],
    claims: Sequence[Claim],
    clocks: Clocks,
    contains: Contains,
) -> list[_Value]:
    """Apply the pushes of a period in which each one counts by itself."""
    latest = _latest(claims)
    current = unreplaced(claims, clocks)
    pushers = {claim.author for claim in latest}
    carried = [each.claim for each in values]
    offered = [claim for claim in reversed(waiting) if claim.author not in pushers]
    # A proposal that extends the branch goes through. Any other is in conflict with it.
    ahead = [claim for claim in offered if carried and _extends(claim, carried[0], contains)]
    earlier = [*ahead, *carried, *offered]
    kept = [old for old in earlier if not any(clocks.replaces(new, old) for new in latest)]
    direct = [claim for claim in current if not clocks.is_proposal(claim)]
    found = _furthest([*direct, *kept, *current[len(direct) :]], contains)
    return [_Value(claim, (claim,)) for claim in found]


def _agreed(
    values: list[_Value],
    replaced: Sequence[Claim],
    claims: Sequence[Claim],
    clocks: Clocks,
    threshold: int,
    contains: Contains,
) -> list[_Value]:
    """Apply the pushes of a period with a threshold, one after the other.

    They can also agree to the ``replaced`` proposals of earlier periods.
    """
    start = _last_unanimous(values, claims, clocks, threshold)
    if start:
        values = []
    latest = {claim.author: claim for claim in reversed(_latest(claims[:start]))}
    recent = deque([*replaced, *claims[:start]], RECENT_CLAIMS_MAX)
    for claim in claims[start:]:
        latest.pop(claim.author, None)
        latest[claim.author] = claim
        votes = [*reversed(latest.values())]
        agreed = _backed(votes, votes, threshold, contains)
        kept = values
        if values and any(
            _overrules(new, values[0], clocks, threshold, contains) for new in agreed
        ):
            kept = values[1:]  # the losers of a conflict stay
        passed = _passed(claim, kept, recent, votes, clocks, threshold, contains)
        # A value keeps its first claim, after which the branch of a conflict is named.
        by_sha = {each.claim.sha: each for each in (*passed, *reversed(agreed), *values)}
        found = _furthest([each.claim for each in (*agreed, *kept, *passed)], contains)
        values = [by_sha[each.sha] for each in found]
        recent.append(claim)
    return values


def _backed(
    claims: Iterable[Claim], votes: Sequence[Claim], threshold: int, contains: Contains
) -> list[_Value]:
    """Return those claims that the votes of enough people contain."""
    found = []
    for claim in claims:
        backing = {vote.author: vote for vote in votes[::-1] if _supports(vote, claim, contains)}
        if len(backing) >= threshold:
            found.append(_Value(claim, tuple(backing.values())))
    return found


def _passed(
    claim: Claim,
    values: Sequence[_Value],
    recent: Sequence[Claim],
    votes: Sequence[Claim],
    clocks: Clocks,
    threshold: int,
    contains: Contains,
) -> list[_Value]:
    """Return the earlier commits that a push agrees to, although their authors have pushed again.

    Peers that got the messages in another order have had these on the branch.
    """
    seen = {each.author: each for each in recent if clocks.has_seen(claim, each)}
    standing = [
        each
        for each in recent
        if each.author != claim.author and each.sequence >= seen.get(each.author, each).sequence
    ]
    offered = [
        each
        for each in (claim, *reversed(recent))
        if each.sha and not any(_supports(old.claim, each, contains) for old in values)
        if _supports(claim, each, contains)
    ]
    return _backed(offered, [*votes, *standing], threshold, contains)


def _overrules(
    new: _Value, old: _Value, clocks: Clocks, threshold: int, contains: Contains
) -> bool:
    """Return whether enough people who knew of a value have chosen another in its place."""
    goes_back = _supports(old.claim, new.claim, contains)
    voters = {vote.author for vote in old.votes}
    against = [
        vote
        for vote in new.votes
        if not (goes_back and vote.sha != new.claim.sha)
        if vote.author in voters or all(clocks.has_seen(vote, each) for each in old.votes)
        if not _supports(vote, old.claim, contains)
    ]
    return len(against) >= threshold


def _last_unanimous(
    values: Sequence[_Value], claims: Sequence[Claim], clocks: Clocks, threshold: int
) -> int:
    """Return the index from which enough people last pushed the same, knowing all before it.

    They have replaced every earlier value, and have given the losers of conflicts their branches.
    So git need not compare the commits before that. The index is 0 if there is none.
    """
    found = 0
    before: dict[FeedId, Claim] = {}
    carried = [vote for each in values for vote in each.votes]
    for index, claim in enumerate(claims):
        run = claims[index : index + threshold]
        if len({each.author for each in run if each.sha == claim.sha}) == threshold:
            known = [*carried, *before.values()]
            if all(clocks.has_seen(vote, each) for vote in run for each in known):
                found = index
        before[claim.author] = claim
    return found


def _latest(claims: Sequence[Claim]) -> list[Claim]:
    latest: dict[FeedId, Claim] = {}
    for claim in reversed(claims):
        latest.setdefault(claim.author, claim)
    return list(latest.values())


def _supports(one: Claim, other: Claim, contains: Contains) -> bool:
    return one.sha == other.sha or bool(one.sha and other.sha and contains(one.sha, other.sha))


def _extends(one: Claim, other: Claim, contains: Contains) -> bool:
    return one.sha != other.sha and _supports(one, other, contains)


def _furthest(claims: Iterable[Claim], contains: Contains) -> list[Claim]:
    """Drop claims that another one contains. A deletion counts only if nothing else is left."""
    given = list(claims)
    kept: list[Claim] = []
    for claim in given:
        if claim.sha and not any(_supports(other, claim, contains) for other in kept):
            kept = [*(other for other in kept if not _supports(claim, other, contains)), claim]
    return kept or given[:1]
