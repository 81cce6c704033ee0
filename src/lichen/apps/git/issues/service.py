"""The methods ``git.issues.*`` and ``git.pulls.*``. Each takes one object."""

import asyncio
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.git.issues import actions, pulls, queries
from lichen.apps.git.issues.actions import Asked, parse_asked
from lichen.apps.git.issues.content import ISSUE, PULL
from lichen.apps.git.issues.rules import Issue
from lichen.apps.git.limits import WAIT_S
from lichen.apps.git.repos.lookup import open_repo
from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, answer, source, to_json
from lichen.node.peer import Peer
from lichen.words import Phrase

PIECE_CHARACTERS = 8_000
"""Of a diff in one packet of the local socket."""


async def _open(call: Call) -> tuple[Peer, Issue, Asked]:
    asked = parse_asked(call.options())
    return call.peer, await queries.open_issue(call.peer, asked.id), asked


def _published(key: str | None) -> JsonValue:
    return {"id": key} if key else {"already": True}


async def list_some(call: Call) -> AsyncIterator[JsonValue]:
    """Yield issues: ``{repo, pulls, state, label, assignee, search, limit, before}``."""
    peer, asked = call.peer, parse_asked(call.options())
    await queries.folded(peer)
    repo = await open_repo(peer, asked.repo)
    issues = queries.issues_of(peer, repo, PULL if asked.pulls else ISSUE, asked.before)
    wishes = {name: getattr(asked, name) for name in ("state", "label", "assignee", "search")}
    for each in await asyncio.to_thread(queries.filter_issues, peer, issues, asked.limit, **wishes):
        yield to_json(each)


async def read(call: Call) -> AsyncIterator[JsonValue]:
    """Yield an issue with its ``revisions``, and then each of its events: ``{id}``."""
    peer, issue, _ = await _open(call)
    await asyncio.to_thread(queries.add_reactions, peer, issue)
    known = await pulls.revisions(peer, issue)
    yield to_json({**msgspec.to_builtins(issue), "events": [], "revisions": known})
    for event in issue.events:
        yield to_json(event)


async def create(call: Call) -> JsonValue:
    """Open an issue: ``{repo, title, text}``; with ``{pulls, base, headRepo, head, draft}``."""
    asked = parse_asked(call.options())
    return _published(
        await actions.create(call.peer, await open_repo(call.peer, asked.repo), asked)
    )


async def comment(call: Call) -> JsonValue:
    """Comment or review: ``{id, text, verdict, revision, path, line, side}``."""
    return _published(await actions.comment(*await _open(call)))


async def edit(call: Call) -> JsonValue:
    """Change an issue: ``{id, open, draft, title, text, labels, assignees}``."""
    asked = parse_asked(call.options())
    return _published(await actions.edit(call.peer, asked.id, asked))


async def react(call: Call) -> JsonValue:
    """React: ``{id, comment, emoji}``."""
    return _published(await actions.react(*await _open(call)))


async def diff(call: Call) -> AsyncIterator[JsonValue]:
    """Yield a diff, or a range-diff, in pieces of ``text``: ``{id, revision, since}``."""
    peer, issue, asked = await _open(call)
    pulls.pull_of(issue)
    known = await pulls.revisions(peer, issue)
    async with pulls.compare(peer, issue, pulls.pick(known, asked.revision), WAIT_S) as one:
        if asked.since:
            text = await pulls.range_diff(peer, issue, pulls.pick(known, asked.since), one)
        else:
            text = await pulls.patch_of(one)
    for start in range(0, len(text), PIECE_CHARACTERS):
        yield {"text": text[start : start + PIECE_CHARACTERS]}


async def locate(call: Call) -> JsonValue:
    """Return a revision with the ``path`` of a repository that has it: ``{id, revision}``."""
    peer, issue, asked = await _open(call)
    pulls.pull_of(issue)
    revision = pulls.pick(await pulls.revisions(peer, issue), asked.revision)
    mirror = await pulls.fetched(peer, issue, revision, WAIT_S)
    return {"id": issue.id, "path": str(mirror.path), **msgspec.to_builtins(revision)}


async def merge(call: Call) -> JsonValue:
    """Merge a pull request: ``{id, revision}``."""
    peer, issue, asked = await _open(call)
    push = await actions.merge(peer, issue, asked.revision)
    notes = [each.to_json() for each in push.notes if isinstance(each, Phrase)]
    state = (await queries.open_issue(peer, issue.id)).state
    return to_json({"id": issue.id, "state": state, "refs": push.refs, "notes": notes})


METHODS = {
    "git.issues.list": source(list_some),
    "git.issues.read": source(read),
    "git.issues.create": answer(create),
    "git.issues.comment": answer(comment),
    "git.issues.edit": answer(edit),
    "git.issues.react": answer(react),
    "git.pulls.diff": source(diff),
    "git.pulls.locate": answer(locate),
    "git.pulls.merge": answer(merge),
}
