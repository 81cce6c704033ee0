"""Which proposals for a branch that does not exist are finished, and so no longer offered.

A *claim* is the value that one push gives one ref, or None for a deletion. It is a *proposal* if it
does not move the ref: its author is no maintainer, or more maintainers must push the same.
``refs.py`` offers proposals below ``refs/proposals/``. ``git.open`` also offers the user's own as
ordinary branches.

A contributor's branch exists only as a proposal, which nobody else can delete. It is finished once
the default branch has merged it, or once maintainers have taken it up and deleted the branch. If
its author pushes further commits, those are a proposal again.
"""

from collections.abc import Awaitable, Callable, Collection, Sequence
from pathlib import Path

from lichen.apps.git.content import HEADS
from lichen.apps.git.repos import checks
from lichen.apps.git.rules import Claim


async def find_finished(
    path: Path,
    proposals: Collection[Claim],
    *,
    claims: Sequence[Claim],
    counts: Callable[[Claim], bool],
    default: Claim | None,
    contains: Callable[[str, str], Awaitable[bool]],
) -> set[Claim]:
    """Return the finished ones among proposals for refs that do not exist. Tags never finish.

    ``claims`` are all of the repository at ``path`` whose objects are complete, oldest first, and
    ``counts`` says which are maintainers'. ``default`` is the one that gives the default branch its
    value, or None without such a branch. ``contains(a, b)`` says whether ``a`` is or descends from
    ``b``.
    """
    branches = [claim for claim in proposals if claim.name.startswith(HEADS)]
    if not branches:
        return set()
    positions = {claim: position for position, claim in enumerate(claims)}
    counting: dict[str, list[Claim]] = {}
    for claim in filter(counts, claims):
        counting.setdefault(claim.name, []).append(claim)

    def value_before(name: str, later: Claim) -> str | None:
        """Return the last commit that a maintainer had pushed to a branch before a claim."""
        earlier = (claim for claim in counting.get(name, ()) if positions[claim] < positions[later])
        return next(filter(None, reversed([claim.sha for claim in earlier])), None)

    finished = set()
    # Taken up and deleted, as after a squash merge, where the default branch never gets the
    # commits.
    for proposal in branches:
        # Without a maintainer's claim on the branch, the proposal stands in, and is no deletion.
        last = counting.get(proposal.name, [proposal])[-1]
        is_deleted_later = last.sha is None and positions[last] > positions[proposal]
        deleted_tip = value_before(proposal.name, last) if is_deleted_later else None
        if deleted_tip and await contains(deleted_tip, str(proposal.sha)):
            finished.add(proposal)
    # Merged: only a push to the default branch that came after the proposal can have done that. One
    # that a fork inherits from its upstream has no position.
    # A maintainer's proposal is a vote for creating the branch, even if its commits are merged.
    candidates = [
        proposal
        for proposal in branches
        if default and not counts(proposal) and positions.get(default, -1) > positions[proposal]
    ]
    if default is None or not candidates:
        return finished
    commits = {str(proposal.sha) for proposal in candidates}
    unmerged = await checks.find_unmerged(path, commits, str(default.sha))
    for proposal in candidates:
        if proposal.sha in unmerged:
            continue
        # A branch that was pushed without commits of its own has only begun.
        start = value_before(default.name, proposal)
        if not (start and await contains(start, str(proposal.sha))):
            finished.add(proposal)
    return finished
