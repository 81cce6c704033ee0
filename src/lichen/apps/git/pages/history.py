"""The pages of commits, comparisons, branches and tags, and of the pushes that made them.

``routes.py`` maps paths to these functions. A ``Visit`` is one request, and a ``Mirror`` is this
peer's bare repository, whose ``head`` is the full name of the default branch. ``?at=`` is a branch,
tag or commit, by default that branch.

Anybody can push, but only maintainers' pushes *count* and move refs; with a *threshold* above 1,
that many must push a commit. Any other push is a *proposal*. So a page warns if its commit
``is_outside`` all branches and tags. A *claim* is the value that one push gives one ref. A
*conflict* is two pushes to a ref that did not know of each other, and of which neither contains the
other.

A list of commits or pushes reads one more than it shows, to learn whether another page follows. In
a page's data, ``next`` is that page's ``?skip=`` or ``?before=``, or 0 if there is none.
"""

import asyncio

from lichen.apps.git.content import HEADS
from lichen.apps.git.pages.frame import repo_path, show_in_repo
from lichen.apps.git.process import run_git
from lichen.apps.git.remote.actions import set_default_branch
from lichen.apps.git.repos.mirror import Mirror
from lichen.apps.git.repos.queries import pushes_of
from lichen.apps.git.viewer import objects
from lichen.apps.git.viewer.diffs import read_diff
from lichen.sdk import EVERYTHING
from lichen.sdk.web import Answer, Moved, Visit, query_number

PAGE_ITEMS = 50
"""The number of commits or pushes on one page."""
PAGE_REFS = 200
"""The number of branches on one page, and likewise of tags, proposals and conflicts."""


async def show_commits(visit: Visit, mirror: Mirror) -> Answer:
    """List the commits of a revision, or those that changed ``path``."""
    at = visit.query.get("at", "")
    path = objects.checked_path(visit.query.get("path", ""))
    skip = min(query_number(visit, "skip") or 0, 10**9)  # git reads it as a 32-bit number
    data: dict[str, object] = {"at": at or mirror.head, "path": path, "commits": [], "next": 0}
    # Without a default branch, as in a new repository, the list is empty and no error.
    if at or mirror.head in mirror.refs:
        tip = await objects.find_commit(mirror, at)
        commits = await objects.read_commits(
            mirror.path, tip.sha, file=path, skip=skip, limit=PAGE_ITEMS + 1
        )
        data |= {
            "commits": commits[:PAGE_ITEMS],
            "next": skip + PAGE_ITEMS if commits[PAGE_ITEMS:] else 0,
            "is_outside": await objects.is_outside(mirror, at, tip),
        }
    return await show_in_repo(visit, mirror, "git/history/commits.html", data)


async def show_commit(visit: Visit, mirror: Mirror) -> Answer:
    """Show a commit with its changes against the first parent; with ``?file=``, one file's."""
    commit = await objects.find_commit(mirror, visit.path["sha"])
    base = commit.parents[0] if commit.parents else None
    data = {
        "commit": commit,
        "diff": await read_diff(mirror.path, base, commit.sha, visit.query.get("file", "")),
        "is_outside": await objects.is_outside(mirror, visit.path["sha"], commit),
    }
    return await show_in_repo(visit, mirror, "git/history/commit.html", data)


async def show_comparison(visit: Visit, mirror: Mirror) -> Answer:
    """Show what ``?at=`` adds to ``?base=``. Each is by default the default branch."""
    names = {
        parameter: visit.query.get(parameter, "").strip() or mirror.head
        for parameter in ("base", "at")
    }
    base, tip = [await objects.find_commit(mirror, name) for name in names.values()]
    # The diff starts where the two diverged, so that later changes of the base are not shown as
    # undone. Unrelated histories have no such commit, and are compared directly.
    merge_base = (
        (await run_git(mirror.path, "merge-base", base.sha, tip.sha)).output.decode().strip()
    )
    commits = await objects.read_commits(mirror.path, tip.sha, base=base.sha, limit=PAGE_ITEMS + 1)
    only_file = visit.query.get("file", "")
    data = {
        **names,
        "commits": commits[:PAGE_ITEMS],
        "has_more": len(commits) > PAGE_ITEMS,
        "diff": await read_diff(mirror.path, merge_base or base.sha, tip.sha, only_file),
        "is_outside": await objects.is_outside(mirror, names["at"], tip),
    }
    return await show_in_repo(visit, mirror, "git/history/compare.html", data)


async def show_branches(visit: Visit, mirror: Mirror) -> Answer:
    """List conflicts, branches, proposals and tags, each with who pushed it."""
    resolved = mirror.resolved
    skip = query_number(visit, "skip") or 0
    refs = sorted(resolved.chosen.items(), key=lambda pair: (pair[0] != mirror.head, pair[0]))
    tags = objects.newest_first(ref for ref in resolved.chosen if not ref.startswith(HEADS))
    # Each list has pairs of a ref and its claim. The default branch comes first, and every ref that
    # is no branch is listed as a tag. One ``?skip=`` turns the pages of all three.
    lists = {
        "branches": [(ref, claim) for ref, claim in refs if ref.startswith(HEADS)],
        "tags": [(ref, resolved.chosen[ref]) for ref in tags],
        "proposals": list(resolved.proposals.items()),
    }
    end = skip + PAGE_REFS
    pages = {name: dict(pairs[skip:end]) for name, pairs in lists.items()}
    # ``unmerged`` are earlier conflicts, whose loser has become a ref of its own.
    conflicts = [*resolved.conflicts, *resolved.unmerged][:PAGE_REFS]
    claims = [claim for page in pages.values() for claim in page.values()]
    claims += [claim for conflict in conflicts for claim in (conflict.chosen, conflict.other)]
    data = {
        **pages,
        "conflicts": conflicts,
        "head": mirror.head,
        "sets_head": mirror.trust.sets_head(visit.peer.id),  # may change the default branch
        "threshold": mirror.trust.threshold,
        "next": end if any(pairs[end:] for pairs in lists.values()) else 0,
    }
    people = (claim.author for claim in claims)
    return await show_in_repo(visit, mirror, "git/history/branches.html", data, people)


async def choose_default_branch(visit: Visit, mirror: Mirror) -> Answer:
    """Change the default branch. ``set_default_branch`` checks that the user may do so."""
    await set_default_branch(visit.peer, mirror.repo, visit.form.get("branch", ""))
    return Moved(f"{repo_path(mirror.repo)}/branches")


async def show_activity(visit: Visit, mirror: Mirror) -> Answer:
    """List pushes as their authors describe them, last received first.

    ``?before=`` is a ``received_no``, a position in this peer's log, below which the list starts.
    """
    before = query_number(visit, "before") or EVERYTHING
    history = mirror.lineage[-1]
    updates = await asyncio.to_thread(
        pushes_of, visit.peer, mirror.repo, PAGE_ITEMS + 1, before, silenced=history.silenced
    )
    pushes = [
        {
            "author": message.author,
            "shown_ms": message.shown_ms,
            "counts": mirror.trust.counts(message) and message.key not in history.ignored,
            **{name: message.content.get(name) for name in ("refs", "commits", "commits_more")},
        }
        for message in updates[:PAGE_ITEMS]
    ]
    next_before = updates[PAGE_ITEMS - 1].received_no if updates[PAGE_ITEMS:] else 0
    data = {"pushes": pushes, "next": next_before}
    people = (message.author for message in updates)
    return await show_in_repo(visit, mirror, "git/history/activity.html", data, people)
