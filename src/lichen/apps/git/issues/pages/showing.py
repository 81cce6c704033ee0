"""Lists, the data of one issue, and the changed files of a pull request."""

import asyncio
from contextlib import suppress
from typing import Any

from lichen.apps.git.browsing.diffs import read_diff
from lichen.apps.git.browsing.text import text_of
from lichen.apps.git.issues import pulls, reading
from lichen.apps.git.issues.part import issue_path
from lichen.apps.git.issues.rules import Event, Issue
from lichen.apps.git.issues.view import PULL
from lichen.apps.git.pages.frame import mirror_of, show_in_repo
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.reading import trust_of
from lichen.apps.git.repos.view import read
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id
from lichen.node.errors import ApiError
from lichen.node.page import Shown, Visit, digest_of
from lichen.node.peer import Peer
from lichen.node.private.messages import Opened
from lichen.sdk.forms import message_at, query_number
from lichen.store.views.queries import EVERYTHING

ISSUES_SHOWN_MAX = 50
"""On one page of a list."""
EVENTS_SHOWN_MAX = 100
"""On one page of a discussion: each text is rendered."""
NOTES_SHOWN_MAX = 300
"""The last line comments that are rendered in a diff; the discussion has all."""
RANGE_DIFF_CHARACTERS_MAX = 500_000
"""On one page; the command prints all."""


async def issue_at(visit: Visit) -> Issue:
    """Return the issue that the path names. Raises ApiError."""
    return await reading.open_issue(visit.peer, message_at(visit))


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the page of a private issue, also for an answer to one."""
    member = "issue" if opened.content.get("type") == "post" else "root"
    keys = [key for key in (opened.stored.key, opened.content.get(member)) if is_msg_id(key)]
    sql = "SELECT 1 FROM git_issues WHERE key = ?"
    return next((issue_path(key) for key in keys if read(peer, True, sql, key)), None)


async def show_list(kind: str, visit: Visit) -> Shown:
    """Show the issues or the pull requests of a repository."""
    peer, mirror = visit.peer, await mirror_of(visit)
    await reading.folded(peer)
    wishes = {name: visit.query.get(name, "") for name in ("label", "assignee", "search")}
    wishes["state"] = visit.query.get("state", "open")
    every = reading.issues_of(peer, mirror.repo, kind, query_number(visit, "before") or EVERYTHING)
    found = await asyncio.to_thread(reading.choose, peer, every, ISSUES_SHOWN_MAX + 1, **wishes)
    data = {
        "tab": "pulls" if kind == PULL else "issues",
        "issues": found[:ISSUES_SHOWN_MAX],
        "has_more": len(found) > ISSUES_SHOWN_MAX,
        "wishes": wishes,
    }
    return await show_in_repo(
        visit, mirror, "git/issues/list.html", data, (each.author for each in found)
    )


async def describe(peer: Peer, issue: Issue) -> dict[str, Any]:
    """Return what all pages of an issue show."""
    await asyncio.to_thread(reading.add_reactions, peer, issue)
    known, maintainers = await pulls.revisions(peer, issue), trust_of(peer, issue.repo).counted
    return {
        "tab": "pulls" if issue.pull else "issues",
        "issue": issue,
        "here": issue_path(issue.id),
        "revisions": known,
        "source": pulls.head_of(peer, issue) if issue.pull else None,
        "maintainers": maintainers,
        "involved": sorted(
            {*maintainers, *reading.people_in(issue), *(each.author for each in known)}
        ),
        "version": digest_of([issue, known]),
    }


def events_shown(visit: Visit, issue: Issue) -> tuple[int, int]:
    """Return where the page of a discussion begins and ends; by default it is the last."""
    end = min(query_number(visit, "before") or EVERYTHING, len(issue.events))
    return max(0, end - EVENTS_SHOWN_MAX), end


async def show_files(visit: Visit) -> Shown:
    """Show commits and changes of a revision; with ``?since`` the range-diff."""
    peer, issue, query = visit.peer, await issue_at(visit), visit.query
    pulls.pull_of(issue)
    data = await describe(peer, issue) | dict.fromkeys(("fault", "revision", "since"))
    try:
        data["revision"] = revision = pulls.pick(data["revisions"], query.get("revision", ""))
        async with pulls.comparing(peer, issue, revision) as one:
            data["commits"] = await pulls.commits_of(one)
            if query.get("since"):
                data["since"] = pulls.pick(data["revisions"], query["since"])
                text = await pulls.range_diff(peer, issue, data["since"], one)
                data["range_diff"] = text_of(text[:RANGE_DIFF_CHARACTERS_MAX].encode())
                data["is_cut"] = len(text) > RANGE_DIFF_CHARACTERS_MAX
            else:
                diff = await read_diff(one.path, one.start, one.commit, query.get("file", ""))
                paths = (path for each in diff.files for path in (each.path, each.old_path))
                data |= {"diff": diff, "notes": _notes(issue, one.commit)}
                data["coded"] = {path: path.encode().hex() for path in paths}
    except ApiError as error:
        data["fault"] = error
    mirror = await open_mirror(peer, issue.repo)
    return await show_in_repo(visit, mirror, "git/issues/files.html", data, data["involved"])


def _notes(issue: Issue, commit: str) -> dict[str, list[Event]]:
    notes: dict[str, list[Event]] = {}
    found = [(each.line, each) for each in issue.events if each.line and each.line.commit == commit]
    for line, event in found[-NOTES_SHOWN_MAX:]:
        notes.setdefault(f"{line.side} {line.number} {line.path}", []).append(event)
    return notes


async def watch_issue(visit: Visit) -> JsonValue:
    """Tell when a discussion has changed."""
    with suppress(ApiError):
        issue = await reading.open_issue(visit.peer, visit.query.get("id", ""))
        return {"version": (await describe(visit.peer, issue))["version"]}
    return {"version": ""}


async def watch_revision(visit: Visit) -> JsonValue:
    """Tell when the commits of a revision have arrived."""
    with suppress(ApiError):
        issue = await reading.open_issue(visit.peer, visit.query.get("id", ""))
        known = await pulls.revisions(visit.peer, issue)
        await pulls.fetched(visit.peer, issue, pulls.pick(known, visit.query.get("revision", "")))
        return {"version": "here"}
    return {"version": "waiting"}
