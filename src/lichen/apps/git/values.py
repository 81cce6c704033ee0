"""Pure rules for the value of one ref, given the claims that maintainers have made on it.

A *claim* is the object id that one push gives the ref, or None for a deletion. ``Clocks`` says
which other claims its author had seen, and which it replaces. A push is a *proposal* if it could
not move the ref by itself when it was made: its author was no maintainer, or others had to agree.
Git did not compare it with other people's pushes, so it replaces none of their claims. One commit
*contains* another if it is that commit or descends from it. The result must not depend on the order
in which messages arrived. ``repos/refs.py`` calls ``decide`` for each ref, and gives the losers of
a conflict refs of their own.

The *threshold* is how many maintainers must push a commit. With a threshold of 1, a push replaces
what its author had applied, and the others are in conflict. With a higher one, each person's last
push is their *vote*, and a commit is *agreed* while that many votes contain it. It then stays until
that many people who knew of it agree on something else. To go back, they must push the same commit,
since any two proposals contain some old one.

The owner can change the threshold for later pushes, which divides the history into *periods*. Each
period starts from the values that the one before it has left.

In a list of values, the first is the ref's value, and the others are in conflict with it.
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
    """A claim that has counted, and the votes by which it did. With a threshold of 1, itself."""

    claim: Claim
    votes: tuple[Claim, ...]


def decide(
    claims: Sequence[Claim], clocks: Clocks, trust: Trust, contains: Contains
) -> list[Claim]:
    """Return the claim that gives a ref its value, then those in conflict with it.

    ``claims`` are those that count, oldest first. The result is empty if no claim has reached its
    threshold. If the ref is deleted, it holds only the deletion.
    """
    period_by_claim = {claim: trust.period_of(claim) for claim in claims}
    # ``trust.periods`` has only the periods that have ended.
    thresholds = [*(period.threshold for period in trust.periods), trust.threshold]
    values: list[_Value] = []
    for index, threshold in enumerate(thresholds):
        current = [claim for claim in claims if period_by_claim[claim] == index]
        earlier = [claim for claim in claims if period_by_claim[claim] < index]
        unreplaced_earlier = set(unreplaced(earlier, clocks))
        # Votes from earlier periods carry over, unless their author left the team at the change.
        proposed = [
            claim
            for claim in earlier
            if thresholds[period_by_claim[claim]] > 1
            and claim.author in trust.periods[index - 1].staying
        ]
        waiting = [claim for claim in proposed if claim in unreplaced_earlier]
        if threshold == 1:
            values = _apply_single_pushes(
                values, waiting=waiting, claims=current, clocks=clocks, contains=contains
            )
        else:
            values = _apply_votes(
                values,
                replaced=[claim for claim in proposed if claim not in unreplaced_earlier],
                claims=[*waiting, *current],
                clocks=clocks,
                threshold=threshold,
                contains=contains,
            )
    return [value.claim for value in values]


def unreplaced(claims: Sequence[Claim], clocks: Clocks) -> list[Claim]:
    """Return the claims on one ref that no other replaces: newest first, proposals last.

    ``claims`` are oldest first. Of each author, only the last claim is considered.
    """
    latest = _latest_by_author(claims)
    remaining = (
        claim
        for index, claim in enumerate(latest)
        if not any(clocks.replaces(new, claim) for new in latest[:index])
    )
    return sorted(remaining, key=clocks.is_proposal)


def _apply_single_pushes(
    values: Sequence[_Value],
    waiting: Sequence[Claim],
    claims: Sequence[Claim],
    clocks: Clocks,
    contains: Contains,
) -> list[_Value]:
    """Return the values after a period with a threshold of 1, in which each push counts alone.

    ``values`` are those before the period, and ``waiting`` the open proposals from periods with a
    higher threshold. Lowering the threshold lets these through, unless their author has pushed
    again.
    """
    latest = _latest_by_author(claims)
    current = unreplaced(claims, clocks)
    pushers = {claim.author for claim in latest}
    carried = [value.claim for value in values]
    offered = [claim for claim in reversed(waiting) if claim.author not in pushers]
    # A proposal that extends the branch goes through. Any other is in conflict with it.
    ahead = [claim for claim in offered if carried and _extends(claim, carried[0], contains)]
    earlier = [*ahead, *carried, *offered]
    surviving = [old for old in earlier if not any(clocks.replaces(new, old) for new in latest)]
    direct = [claim for claim in current if not clocks.is_proposal(claim)]
    # A push that was made as a proposal ranks last, so it wins only if it contains the others.
    proposals = current[len(direct) :]
    ranked = _furthest([*direct, *surviving, *proposals], contains)
    return [_Value(claim, (claim,)) for claim in ranked]


def _apply_votes(
    values: list[_Value],
    replaced: Sequence[Claim],
    claims: Sequence[Claim],
    clocks: Clocks,
    threshold: int,
    contains: Contains,
) -> list[_Value]:
    """Return the values after a period with a threshold above 1, applying one push at a time.

    ``values`` are those before the period. ``replaced`` are proposals of earlier periods that are
    not open any more. A push can still agree to one; see ``_agreed_earlier_commits``.
    """
    start = _last_unanimous_index(values, claims, clocks, threshold)
    if start:
        values = []
    latest = {claim.author: claim for claim in reversed(_latest_by_author(claims[:start]))}
    recent = deque([*replaced, *claims[:start]], RECENT_CLAIMS_MAX)
    for claim in claims[start:]:
        # Removing the entry first moves the author to the end, so that ``votes`` is newest first.
        latest.pop(claim.author, None)
        latest[claim.author] = claim
        votes = [*reversed(latest.values())]
        agreed = _with_enough_votes(votes, votes, threshold, contains)
        surviving = values
        if values and any(
            _overrules(new, values[0], clocks=clocks, threshold=threshold, contains=contains)
            for new in agreed
        ):
            surviving = values[1:]  # the losers of a conflict stay
        agreed_earlier = _agreed_earlier_commits(
            claim,
            values=surviving,
            recent=recent,
            votes=votes,
            clocks=clocks,
            threshold=threshold,
            contains=contains,
        )
        # A value keeps its first claim, after which the branch of a conflict is named.
        by_sha = {value.claim.sha: value for value in (*agreed_earlier, *reversed(agreed), *values)}
        ranked = _furthest(
            [value.claim for value in (*agreed, *surviving, *agreed_earlier)], contains
        )
        values = [by_sha[winner.sha] for winner in ranked]
        recent.append(claim)
    return values


def _with_enough_votes(
    claims: Iterable[Claim], votes: Sequence[Claim], threshold: int, contains: Contains
) -> list[_Value]:
    """Return those claims that the votes of at least ``threshold`` people contain.

    If several votes of one person contain a claim, the first in ``votes`` is recorded.
    """
    agreed = []
    for claim in claims:
        backing = {vote.author: vote for vote in votes[::-1] if _supports(vote, claim, contains)}
        if len(backing) >= threshold:
            agreed.append(_Value(claim, tuple(backing.values())))
    return agreed


def _agreed_earlier_commits(
    claim: Claim,
    values: Sequence[_Value],
    recent: Sequence[Claim],
    votes: Sequence[Claim],
    clocks: Clocks,
    threshold: int,
    contains: Contains,
) -> list[_Value]:
    """Return the earlier commits that a push agrees to, although their authors have pushed again.

    Peers that got the messages in another order have had these on the branch, so they must not
    vanish. ``recent`` has the last ``RECENT_CLAIMS_MAX`` claims before ``claim``, oldest first.
    """
    last_seen = {earlier.author: earlier for earlier in recent if clocks.has_seen(claim, earlier)}
    # Another person's vote may have been any of their claims from the last one that the pusher had
    # seen.
    possible_votes = [
        earlier
        for earlier in recent
        if earlier.author != claim.author
        and earlier.sequence >= last_seen.get(earlier.author, earlier).sequence
    ]
    # The commits that the push contains, and that no present value contains yet.
    candidates = [
        candidate
        for candidate in (claim, *reversed(recent))
        if candidate.sha and not any(_supports(old.claim, candidate, contains) for old in values)
        if _supports(claim, candidate, contains)
    ]
    return _with_enough_votes(candidates, [*votes, *possible_votes], threshold, contains)


def _overrules(
    new: _Value, old: _Value, clocks: Clocks, threshold: int, contains: Contains
) -> bool:
    """Return whether enough people who knew of the value ``old`` have chosen ``new`` instead.

    If they did not know of it, both stay as a conflict, unless one contains the other.
    """
    goes_back = _supports(old.claim, new.claim, contains)
    old_voters = {vote.author for vote in old.votes}
    against = [
        vote
        for vote in new.votes
        # Going back takes pushes of exactly that commit.
        if not (goes_back and vote.sha != new.claim.sha)
        if vote.author in old_voters
        or all(clocks.has_seen(vote, old_vote) for old_vote in old.votes)
        # A vote that contains the old value builds on it, and is not against it.
        if not _supports(vote, old.claim, contains)
    ]
    return len(against) >= threshold


def _last_unanimous_index(
    values: Sequence[_Value], claims: Sequence[Claim], clocks: Clocks, threshold: int
) -> int:
    """Return the index in ``claims`` before which nothing affects the result; 0 if there is none.

    That is the start of the last run of ``threshold`` pushes of the same value by different people,
    who had seen all before it. They have replaced every earlier value, and have given the losers of
    conflicts their branches. So git need not compare the commits before that.
    """
    start = 0
    last_by_author: dict[FeedId, Claim] = {}
    carried = [vote for value in values for vote in value.votes]
    for index, claim in enumerate(claims):
        run = claims[index : index + threshold]
        if len({vote.author for vote in run if vote.sha == claim.sha}) == threshold:
            earlier_votes = [*carried, *last_by_author.values()]
            if all(
                clocks.has_seen(vote, earlier_vote)
                for vote in run
                for earlier_vote in earlier_votes
            ):
                start = index
        last_by_author[claim.author] = claim
    return start


def _latest_by_author(claims: Sequence[Claim]) -> list[Claim]:
    """Return each author's last claim, newest first."""
    latest: dict[FeedId, Claim] = {}
    for claim in reversed(claims):
        latest.setdefault(claim.author, claim)
    return list(latest.values())


def _supports(claim: Claim, other: Claim, contains: Contains) -> bool:
    """Return whether ``claim`` contains ``other``. A deletion supports only a deletion."""
    return claim.sha == other.sha or bool(
        claim.sha and other.sha and contains(claim.sha, other.sha)
    )


def _extends(claim: Claim, other: Claim, contains: Contains) -> bool:
    """Return whether ``claim`` contains ``other`` and has further commits."""
    return claim.sha != other.sha and _supports(claim, other, contains)


def _furthest(claims: Iterable[Claim], contains: Contains) -> list[Claim]:
    """Drop the claims that another one contains, and keep the order of the rest.

    Of equal claims the first stays. A deletion counts only if nothing else is left, so it loses
    against a concurrent push.
    """
    candidates = list(claims)
    furthest: list[Claim] = []
    for claim in candidates:
        if claim.sha and not any(_supports(other, claim, contains) for other in furthest):
            furthest = [
                *(other for other in furthest if not _supports(claim, other, contains)),
                claim,
            ]
    return furthest or candidates[:1]
