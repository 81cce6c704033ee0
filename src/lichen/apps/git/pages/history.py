"""Commits, comparisons, branches and tags, and the pushes that made them."""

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
PAGE_REFS = 200


async def show_commits(visit: Visit, mirror: Mirror) -> Answer:
    """List the commits of a revision, or those that changed ``path``."""
    at = visit.query.get("at", "")
    path = objects.checked_path(visit.query.get("path", ""))
    skip = min(query_number(visit, "skip") or 0, 10**9)  # git reads it as a 32-bit number
    data: dict[str, object] = {"at": at or mirror.head, "path": path, "commits": [], "next": 0}
    if at or mirror.head in mirror.refs:
        tip = await objects.find_commit(mirror, at)
        found = await objects.read_commits(
            mirror.path, tip.sha, file=path, skip=skip, limit=PAGE_ITEMS + 1
        )
        data |= {
            "commits": found[:PAGE_ITEMS],
            "next": skip + PAGE_ITEMS if found[PAGE_ITEMS:] else 0,
            "is_outside": await objects.is_outside(mirror, at, tip),
        }
    return await show_in_repo(visit, mirror, "git/history/commits.html", data)


async def show_commit(visit: Visit, mirror: Mirror) -> Answer:
    """Show a commit with its changes against the first parent."""
    commit = await objects.find_commit(mirror, visit.path["sha"])
    base = next(iter(commit.parents), None)
    data = {
        "commit": commit,
        "diff": await read_diff(mirror.path, base, commit.sha, visit.query.get("file", "")),
        "is_outside": await objects.is_outside(mirror, visit.path["sha"], commit),
    }
    return await show_in_repo(visit, mirror, "git/history/commit.html", data)


async def show_comparison(visit: Visit, mirror: Mirror) -> Answer:
    """Show what ``at`` adds to ``base``."""
    names = {each: visit.query.get(each, "").strip() or mirror.head for each in ("base", "at")}
    base, tip = [await objects.find_commit(mirror, name) for name in names.values()]
    shared = (await run_git(mirror.path, "merge-base", base.sha, tip.sha)).output.decode().strip()
    found = await objects.read_commits(mirror.path, tip.sha, base=base.sha, limit=PAGE_ITEMS + 1)
    only = visit.query.get("file", "")
    data = {
        **names,
        "commits": found[:PAGE_ITEMS],
        "has_more": len(found) > PAGE_ITEMS,
        "diff": await read_diff(mirror.path, shared or base.sha, tip.sha, only),
        "is_outside": await objects.is_outside(mirror, names["at"], tip),
    }
    return await show_in_repo(visit, mirror, "git/history/compare.html", data)


async def show_branches(visit: Visit, mirror: Mirror) -> Answer:
    """List conflicts, branches, proposals and tags, each with who pushed it."""
    resolved = mirror.resolved
    skip = query_number(visit, "skip") or 0
    refs = sorted(resolved.chosen.items(), key=lambda each: (each[0] != mirror.head, each[0]))
    tags = objects.newest_first(ref for ref in resolved.chosen if not ref.startswith(HEADS))
    lists = {
        "branches": [each for each in refs if each[0].startswith(HEADS)],
        "tags": [(ref, resolved.chosen[ref]) for ref in tags],
        "proposals": list(resolved.proposals.items()),
    }
    end = skip + PAGE_REFS
    shown = {name: dict(found[skip:end]) for name, found in lists.items()}
    conflicts = [*resolved.conflicts, *resolved.unmerged][:PAGE_REFS]
    claims = [claim for found in shown.values() for claim in found.values()]
    claims += [claim for each in conflicts for claim in (each.chosen, each.other)]
    data = {
        **shown,
        "conflicts": conflicts,
        "head": mirror.head,
        "sets_head": mirror.trust.sets_head(visit.peer.id),
        "threshold": mirror.trust.threshold,
        "next": end if any(found[end:] for found in lists.values()) else 0,
    }
    people = (claim.author for claim in claims)
    return await show_in_repo(visit, mirror, "git/history/branches.html", data, people)


async def choose_default_branch(visit: Visit, mirror: Mirror) -> Answer:
    """Change the default branch."""
    await set_default_branch(visit.peer, mirror.repo, visit.form.get("branch", ""))
    return Moved(f"{repo_path(mirror.repo)}/branches")


async def show_activity(visit: Visit, mirror: Mirror) -> Answer:
    """List pushes, last received first."""
    before = query_number(visit, "before") or EVERYTHING
    found = await asyncio.to_thread(pushes_of, visit.peer, mirror.repo, PAGE_ITEMS + 1, before)
    pushes = [
        {
            "author": message.author,
            "shown_ms": message.shown_ms,
            "counts": mirror.trust.counts(message),
            **{name: message.content.get(name) for name in ("refs", "commits", "commits_more")},
        }
        for message in found[:PAGE_ITEMS]
    ]
    data = {"pushes": pushes, "next": found[-2].received_no if found[PAGE_ITEMS:] else 0}
    people = (message.author for message in found)
    return await show_in_repo(visit, mirror, "git/history/activity.html", data, people)
