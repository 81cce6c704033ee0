"""The pages of issues and pull requests."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

import msgspec

from lichen.apps.git.app import issue_path
from lichen.apps.git.content import HEADS, Repo
from lichen.apps.git.issues import actions, api, fixes, missing, pulls, queries
from lichen.apps.git.issues.checks import doubts_about
from lichen.apps.git.issues.content import ISSUE, PULL, label_of
from lichen.apps.git.issues.rules import Event, Issue
from lichen.apps.git.pages.frame import NO_PAGE, mirror_of, repo_of, repo_path, show_in_repo
from lichen.apps.git.remote.actions import pushable_refs
from lichen.apps.git.repos.mirror import open_mirror
from lichen.apps.git.repos.queries import forks_of, trust_of
from lichen.apps.git.repos.view import read
from lichen.apps.git.team.reach import unheard, unseen_by
from lichen.apps.git.viewer.diffs import read_diff
from lichen.apps.git.viewer.objects import text_of
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_msg_id
from lichen.sdk import EVERYTHING, ApiError, Opened, Peer
from lichen.sdk.web import (
    Answer,
    FormState,
    Moved,
    Page,
    Shown,
    TextForm,
    Visit,
    Watch,
    digest_of,
    everyday,
    message_at,
    query_number,
    segment_of,
)
from lichen.text.lines import split_commas
from lichen.words import N_, Phrase

ISSUES_SHOWN_MAX = 50
EVENTS_SHOWN_MAX = 100
"""The number of events on one page, since each text is rendered."""
NOTES_SHOWN_MAX = 300
"""The number of latest line comments shown in a diff. The discussion has them all."""
RANGE_DIFF_CHARACTERS_MAX = 500_000
"""The length of a range-diff on a page. The command prints all of it."""


async def issue_at(visit: Visit) -> Issue:
    """Return the issue that the path names. Raises ApiError."""
    return await queries.open_issue(visit.peer, message_at(visit))


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the path of the private issue that a message opens or answers."""
    member = "issue" if opened.content.get("type") == "post" else "root"
    keys = [key for key in (opened.stored.key, opened.content.get(member)) if is_msg_id(key)]
    sql = "SELECT 1 FROM git_issues WHERE key = ?"
    return next((issue_path(key) for key in keys if read(peer, True, sql, key)), None)


async def show_list(kind: str, visit: Visit) -> Shown:
    """Show the issues or the pull requests of a repository."""
    peer, mirror = visit.peer, await mirror_of(visit)
    await queries.folded(peer)
    filters = {name: visit.query.get(name, "") for name in ("label", "assignee", "search")}
    filters["state"] = visit.query.get("state", "open")
    every = queries.issues_of(peer, mirror.repo, kind, query_number(visit, "before") or EVERYTHING)
    found = await asyncio.to_thread(
        queries.filter_issues, peer, every, ISSUES_SHOWN_MAX + 1, **filters
    )
    # Nothing is known of their labels or words, so a filter for those leaves them out.
    is_narrowed = any(visit.query.get(name) for name in ("label", "assignee", "search", "before"))
    absent = (
        [] if is_narrowed else await asyncio.to_thread(missing.missing_in, peer, mirror.repo, kind)
    )
    absent, closed_count = api.missing_for_list(absent, filters["state"])
    data = {
        "missing_issues": absent,
        "missing_closed": closed_count,
        "baseless": [issue.id for issue in found if pulls.lacks_base(mirror, issue)],
        "tab": "pulls" if kind == PULL else "issues",
        "issues": found[:ISSUES_SHOWN_MAX],
        "has_more": len(found) > ISSUES_SHOWN_MAX,
        "wishes": filters,
    }
    people = [issue.author for issue in found]
    people += [feed for issue in absent for feed in (issue.referrer, issue.author) if feed]
    return await show_in_repo(visit, mirror, "git/issues/list.html", data, people)


async def describe(peer: Peer, issue: Issue) -> dict[str, Any]:
    """Return the template data that all pages of an issue share."""
    await asyncio.to_thread(queries.add_reactions, peer, issue)
    known = await pulls.revisions(peer, issue)
    maintainers = trust_of(peer, issue.repo).counted
    mergers = await pulls.mergers_of(peer, issue, known)
    of_base = await _describe_base(peer, issue)
    return {
        **of_base,
        "terms": _terms_of(issue),
        "tab": "pulls" if issue.pull else "issues",
        "issue": issue,
        "here": issue_path(issue.id),
        "revisions": known,
        "source": pulls.head_of(peer, issue) if issue.pull else None,
        "maintainers": maintainers,
        "mergers": mergers,
        "involved": sorted(
            {*maintainers, *issue.checkers, *queries.people_in(issue), *(e.author for e in known)}
        ),
        "version": digest_of([issue, known, of_base, *mergers]),
    }


async def _describe_base(peer: Peer, issue: Issue) -> dict[str, Any]:
    """Return the template data that depends on the branches, for an open pull request."""
    if issue.pull is None or issue.state != "open":
        return {"lacks_base": False, "other_bases": [], "closes": []}
    mirror = await open_mirror(peer, issue.repo)
    bases = pulls.possible_bases(mirror, issue)
    default = mirror.head.removeprefix(HEADS)
    return {
        "lacks_base": pulls.lacks_base(mirror, issue),
        "other_bases": [branch for branch in bases if branch != issue.pull.base],
        "closes": await asyncio.to_thread(fixes.closes_of, peer, issue, default),
    }


def _terms_of(issue: Issue) -> str:
    """Return a digest of what decides where a merge goes, and which issues it closes."""
    base = issue.pull.base if issue.pull else ""
    return digest_of([base, fixes.prefixes_in(fixes.wording_of(issue))])


async def show_files(visit: Visit) -> Shown:
    """Show commits and changes of a revision; with ``?since`` the range-diff."""
    peer, issue, query = visit.peer, await issue_at(visit), visit.query
    pulls.pull_of(issue)
    data = await describe(peer, issue)
    data |= dict.fromkeys(("fault", "revision", "since"))
    try:
        data["revision"] = revision = pulls.pick(data["revisions"], query.get("revision", ""))
        async with pulls.compare(peer, issue, revision) as one:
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
    """Return a version that changes when the discussion does."""
    with suppress(ApiError):
        issue = await queries.open_issue(visit.peer, visit.query.get("id", ""))
        return {"version": (await describe(visit.peer, issue))["version"]}
    return {"version": ""}


async def watch_revision(visit: Visit) -> JsonValue:
    """Return a version that changes when the commits of a revision have arrived."""
    with suppress(ApiError):
        issue = await queries.open_issue(visit.peer, visit.query.get("id", ""))
        known = await pulls.revisions(visit.peer, issue)
        await pulls.fetched(visit.peer, issue, pulls.pick(known, visit.query.get("revision", "")))
        return {"version": "here"}
    return {"version": "waiting"}


Fields = Mapping[str, JsonValue]


class FormPage(msgspec.Struct, frozen=True):
    """A page with a text form. ``publish`` returns the path of what it published."""

    repo: Repo
    path: str
    template: str
    blank: Mapping[str, str]
    publish: Callable[[Fields], Awaitable[str]]
    data: Mapping[str, object] = {}
    issue: Issue | None = None

    def form(self, visit: Visit) -> TextForm:
        """Return the text form."""
        return TextForm(visit, f"git-{digest_of(self.path)}", self.blank, self.repo.is_private)

    async def show(
        self, visit: Visit, typed: FormState | None = None, error: ApiError | None = None
    ) -> Shown:
        """Return the page. ``error`` comes from a button outside the text form."""
        form = self.form(visit)
        typed = typed or form.open()
        data: dict[str, Any] = {**await form.shown(typed), **self.data}
        data |= {"path": self.path, "fault": error}
        if self.issue:
            data |= await describe(visit.peer, self.issue)
        people = (*data.pop("faces"), *data.get("involved", ()))
        mirror = await open_mirror(visit.peer, self.repo)
        status = 400 if error or typed.error else 200
        return await show_in_repo(visit, mirror, self.template, data, people, status)


def pages_of(path: str, make: Callable[[Visit], Awaitable[FormPage]]) -> tuple[Page, ...]:
    """Return the routes that show a form, submit it and save its drafts."""

    async def show(visit: Visit) -> Answer:
        return await (await make(visit)).show(visit)

    async def send(visit: Visit) -> Answer:
        page = await make(visit)
        sent = await page.form(visit).send(page.publish, page.path)
        return sent if isinstance(sent, Moved) else await page.show(visit, sent)

    async def save(visit: Visit) -> Answer:
        return (await make(visit)).form(visit).save()

    return Page(path, show), Page(path, send, "POST"), Page(f"{path}/draft", save, "POST")


async def new_form(is_pull: bool, visit: Visit) -> FormPage:
    """Return the form for a new issue or pull request."""
    peer, repo, tab = visit.peer, await repo_of(visit), "pulls" if is_pull else "issues"
    blank = {"title": "", "text": ""}
    data: dict[str, object] = {"tab": tab}
    if is_pull:
        mirror = await open_mirror(peer, repo)
        blank |= {"base": mirror.head.removeprefix(HEADS), "source": "", "stage": ""}
        data["bases"] = pulls.branches_of(mirror)
        data["heads"] = await _heads(peer, repo, mirror.refs.get(mirror.head))

    async def publish(fields: Fields) -> str:
        source, _, head = str(fields.get("source", "")).partition(" ")
        more: Fields = {"headRepo": source, "head": head, "draft": bool(fields.get("stage"))}
        request = api.CreateIssue.parse([{**fields, **more, "repo": repo.id, "pulls": is_pull}])
        return issue_path(str((await actions.create(peer, request)).id))

    return FormPage(
        repo, f"{repo_path(repo)}/{tab}/new", "git/issues/new.html", blank, publish, data
    )


async def _heads(peer: Peer, repo: Repo, tip: str | None) -> list[tuple[Repo, str]]:
    """Return the branches that can be proposed: those of the owner's forks and the repository."""
    forks = await asyncio.to_thread(forks_of, peer, repo)
    own = [each for each in forks if each.owner == peer.id and repo.may_include(each)]
    return [
        (each, name.removeprefix(HEADS))
        for each in (*own, repo)
        for name, sha in pushable_refs(await open_mirror(peer, each), peer.id).items()
        if name.startswith(HEADS) and sha != tip
    ]


async def comment_form(visit: Visit) -> FormPage:
    """Return the discussion, with the form for a comment or review."""
    issue, seen = await issue_at(visit), visit.form.get("seen") or visit.query.get("seen", "")
    path = issue_path(issue.id)
    seen_base = visit.form.get("seen_base") or visit.query.get("seen_base", "")

    async def publish(fields: Fields) -> str:
        members = {**fields, "id": issue.id, "revision": seen, "base": seen_base}
        request = api.Comment.parse([members])
        return f"{path}#m-{segment_of(str((await actions.comment(visit.peer, request)).id))}"

    description, named_issues = await asyncio.to_thread(fixes.linked_description, visit.peer, issue)
    end = min(query_number(visit, "before") or EVERYTHING, len(issue.events))
    data = {
        "seen": seen,
        # After a refused review, the form is for the base that the page then shows.
        "seen_base": visit.query.get("seen_base", ""),
        "description": description,
        "named_issues": named_issues,
        "fixes": await asyncio.to_thread(fixes.fixes_for, visit.peer, issue),
        "span": (max(0, end - EVENTS_SHOWN_MAX), end),
        "is_proposed": "proposed" in visit.query,
        "is_writing": "text" in visit.form,
        "unheard": [] if visit.is_twin else await asyncio.to_thread(_unheard, visit.peer, issue),
    }
    return FormPage(
        issue.repo, path, "git/issues/one.html", {"text": "", "verdict": ""}, publish, data, issue
    )


def _unheard(peer: Peer, issue: Issue) -> list[Phrase]:
    """Return the warning for the author of an open issue, or for whoever has assigned it."""
    if issue.state != "open":
        return []
    if issue.author == peer.id:
        return unheard(peer, issue.repo, issue.id)
    own = {feed for e in issue.events if e.author == peer.id for feed in e.change.assignees}
    return unseen_by(peer, issue, [feed for feed in issue.assignees if feed in own])


async def edit_form(visit: Visit) -> FormPage:
    """Return the form for title and description."""
    issue = await issue_at(visit)
    path = issue_path(issue.id)
    blank = {"title": issue.title, "text": issue.text}

    async def publish(fields: Fields) -> str:
        await actions.edit(visit.peer, api.Edit.parse([{**fields, "id": issue.id}]))
        return path

    return FormPage(
        issue.repo, f"{path}/edit", "git/issues/write.html", blank, publish, {"line": None}, issue
    )


async def line_form(visit: Visit) -> FormPage:
    """Return the form for a comment at ``COMMIT-SIDE-NUMBER-PATH``; the path is hexadecimal."""
    issue, place = await issue_at(visit), visit.path["place"]
    try:
        commit, side, number, coded = place.split("-")
        file = bytes.fromhex(coded).decode()
    except ValueError:
        raise ApiError("not-found", NO_PAGE) from None
    path = issue_path(issue.id)
    line = {"revision": commit, "side": side, "line": number, "path": file}
    revision = pulls.pick(await pulls.revisions(visit.peer, issue), commit)

    async def publish(fields: Fields) -> str:
        request = api.Comment.parse([{**fields, **line, "id": issue.id}])
        key = (await actions.comment(visit.peer, request)).id
        return f"{path}/files?revision={revision.number}#m-{segment_of(str(key))}"

    here = f"{path}/line/{place}"
    blank = {"text": ""}
    return FormPage(
        issue.repo, here, "git/issues/write.html", blank, publish, {"line": line}, issue
    )


async def change(visit: Visit) -> Answer:
    """Change state, title, base, labels or assignees. Only what the user changed is published."""
    form = visit.form
    key = message_at(visit)
    members: dict[str, JsonValue] = {
        name: form.get(name) for name in ("open", "draft", "title", "base")
    }
    had = {*filter(None, form.get("had", "").split(","))}
    labels = {label_of(each): each.strip() for each in split_commas(form.get("labels", ""))}
    members["labels"] = {labels.get(name, name): name in labels for name in had ^ {*labels} if name}
    members["assignees"] = {
        form[name]: name == "assign" for name in ("assign", "unassign") if form.get(name)
    }
    try:
        await actions.edit(visit.peer, api.Edit.parse([{**members, "id": key}]))
    except ApiError as error:
        return await (await comment_form(visit)).show(visit, error=error)
    return Moved(issue_path(key))


async def set_state(visit: Visit) -> Answer:
    """Close or reopen. The button sends the comment form, whose text is then shown as unsent."""
    key = message_at(visit)
    fault = None
    try:
        await actions.edit(
            visit.peer, api.Edit.parse([{"id": key, "open": visit.form.get("open")}])
        )
    except ApiError as error:
        fault = error
    has_text = bool(visit.form.get("text", "").strip())
    if not (fault or has_text):
        return Moved(issue_path(key))
    page = await comment_form(visit)
    typed = await page.form(visit).send(page.publish, page.path) if has_text else None
    return typed if isinstance(typed, Moved) else await page.show(visit, typed, fault)


async def react(visit: Visit) -> Answer:
    """Set or remove a reaction."""
    key = message_at(visit)
    comment = visit.form.get("comment", "")
    await actions.react(visit.peer, api.React(key, comment, visit.form.get("emoji", "")))
    return Moved(f"{issue_path(key)}#m-{segment_of(comment if is_msg_id(comment) else key)}")


async def merge(visit: Visit) -> Answer:
    """Merge the revision that the page showed. Ask first if somebody objects."""
    peer = visit.peer
    issue = await issue_at(visit)
    seen = visit.form.get("revision", "")
    if visit.form.get("terms") not in {None, _terms_of(issue)}:
        words = N_("The base or the description has changed. Look at it first.")
        return await (await comment_form(visit)).show(visit, error=ApiError("refused", words))
    if issue.state == "open" and issue.objectors() and "sure" not in visit.form:
        data = await describe(peer, issue)
        data |= {"seen": seen, "doubts": await asyncio.to_thread(doubts_about, peer, issue)}
        mirror = await open_mirror(peer, issue.repo)
        return await show_in_repo(visit, mirror, "git/issues/merge.html", data, data["involved"])
    try:
        await actions.merge(peer, issue, seen)
    except ApiError as error:
        return await (await comment_form(visit)).show(visit, error=error)
    path = issue_path(issue.id)
    is_still_open = (await issue_at(visit)).state == "open"
    return Moved(f"{path}?proposed" if is_still_open else path)


PAGES: tuple[Page, ...] = everyday(
    Page("/git/{repo}/issues", partial(show_list, ISSUE)),
    Page("/git/{repo}/pulls", partial(show_list, PULL)),
    *pages_of("/git/{repo}/issues/new", partial(new_form, False)),
    *pages_of("/git/{repo}/pulls/new", partial(new_form, True)),
    *pages_of("/issues/{message}", comment_form),
    *pages_of("/issues/{message}/edit", edit_form),
    *pages_of("/issues/{message}/line/{place}", line_form),
    Page("/issues/{message}/files", show_files),
    Page("/issues/{message}/change", change, "POST"),
    Page("/issues/{message}/state", set_state, "POST"),
    Page("/issues/{message}/react", react, "POST"),
    Page("/issues/{message}/merge", merge, "POST"),
)
WATCHES: tuple[Watch, ...] = everyday(
    Watch("git.issue", watch_issue), Watch("git.revision", watch_revision)
)

__path__: list[str] = []  # released as a package; see lichen.moved
