"""The pages of issues and pull requests. The app's ``pages/routes.py`` includes them.

A page function takes a ``Visit``, one request, and returns a template with its data or a redirect.
``fault`` is the error to show. A ``Watch`` is a query that an open page runs again, and the page
refreshes when the version in the answer changes. ``everyday`` opens routes to paired devices.

A page with a text box is a ``FormPage``, and the plain buttons have a route each. All publish
through ``actions.py``.

A pull request asks to merge its *head* branch into its *base* branch, and each commit that the head
points to while the request is open is a *revision*. Its author can change these while a maintainer
reads the page. So the forms for reviews and merges send back what the page showed: the revision,
and the base or ``terms``. A *mirror* is this peer's bare git repository, which has the branches and
commits.
"""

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
from lichen.apps.git.team.reach import unheard, warn_unseen_by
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
"""The number of issues on one page of a list."""
EVENTS_SHOWN_MAX = 100
"""The number of events on one page, since each text is rendered."""
NOTES_SHOWN_MAX = 300
"""The number of latest line comments shown in a diff. The discussion has them all."""
RANGE_DIFF_CHARACTERS_MAX = 500_000
"""The most characters of a range-diff on a page. ``lichen git pr diff`` prints all of it."""


async def issue_at(visit: Visit) -> Issue:
    """Return the issue that the path names. Raises ApiError."""
    return await queries.open_issue(visit.peer, message_at(visit))


def path_of_message(peer: Peer, opened: Opened) -> str | None:
    """Return the page of the private issue that a message opens or answers; None if none.

    It is part of the app's hook ``private_path``, by which links to a private message lead there.
    """
    # Not a post's ``root``: a private conversation continues the thread of its last post, which may
    # be a comment.
    member = "issue" if opened.content.get("type") == "post" else "root"
    keys = [key for key in (opened.stored.key, opened.content.get(member)) if is_msg_id(key)]
    sql = "SELECT 1 FROM git_issues WHERE key = ?"
    # ``True`` selects the private tables.
    return next((issue_path(key) for key in keys if read(peer, True, sql, key)), None)


async def show_list(kind: str, visit: Visit) -> Shown:
    """Show the issues or the pull requests of a repository; ``kind`` is the message type.

    The query has the filters, and ``before``, the position in the log below which the list
    continues.
    """
    peer = visit.peer
    mirror = await mirror_of(visit)
    await queries.folded(peer)
    filters = {name: visit.query.get(name, "") for name in ("label", "assignee", "search")}
    filters["state"] = visit.query.get("state", "open")
    all_issues = queries.issues_of(
        peer, mirror.repo, kind, query_number(visit, "before") or EVERYTHING
    )
    # One more than is shown tells whether there is another page.
    matches = await asyncio.to_thread(
        queries.filter_issues, peer, all_issues, ISSUES_SHOWN_MAX + 1, **filters
    )
    # Missing issues are those to which maintainers refer, but which this peer lacks. Nothing is
    # known of their labels or words, so a filter leaves them out. Only the first page has them.
    is_narrowed = any(visit.query.get(name) for name in ("label", "assignee", "search", "before"))
    missing_issues = (
        [] if is_narrowed else await asyncio.to_thread(missing.missing_in, peer, mirror.repo, kind)
    )
    missing_issues, closed_count = api.missing_for_list(missing_issues, filters["state"])
    data = {
        "missing_issues": missing_issues,
        "missing_closed": closed_count,
        "baseless": [issue.id for issue in matches if pulls.lacks_base(mirror, issue)],
        "tab": "pulls" if kind == PULL else "issues",
        "issues": matches[:ISSUES_SHOWN_MAX],
        "has_more": len(matches) > ISSUES_SHOWN_MAX,
        "wishes": filters,  # to fill in the filter form
    }
    people = [issue.author for issue in matches]
    people += [feed for issue in missing_issues for feed in (issue.referrer, issue.author) if feed]
    return await show_in_repo(visit, mirror, "git/issues/list.html", data, people)


async def describe(peer: Peer, issue: Issue) -> dict[str, Any]:
    """Return the template data that all pages of an issue share.

    ``source`` is the repository with the head branch. ``mergers`` are the maintainers whose merge
    waits for more maintainers. ``involved`` are the people whose names the page needs, and who can
    be chosen as assignees. ``version`` is what ``watch_issue`` compares.
    """
    await asyncio.to_thread(queries.add_reactions, peer, issue)
    revisions = await pulls.revisions(peer, issue)
    maintainers = trust_of(peer, issue.repo).counted
    mergers = await pulls.mergers_of(peer, issue, revisions)
    base_data = await _describe_base(peer, issue)
    return {
        **base_data,
        "terms": _terms_of(issue),
        "tab": "pulls" if issue.pull else "issues",
        "issue": issue,
        "here": issue_path(issue.id),
        "revisions": revisions,
        "source": pulls.head_of(peer, issue) if issue.pull else None,
        "maintainers": maintainers,
        "mergers": mergers,
        "involved": sorted(
            {
                *maintainers,
                *issue.checkers,
                *queries.people_in(issue),
                *(revision.author for revision in revisions),
            }
        ),
        "version": digest_of([issue, revisions, base_data, *mergers]),
    }


async def _describe_base(peer: Peer, issue: Issue) -> dict[str, Any]:
    """Return the template data that depends on the branches, for an open pull request.

    ``lacks_base`` says that the base branch is gone, ``other_bases`` could replace it, and
    ``closes`` are the issues that a merge would close.
    """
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
    """Return a digest of what decides where a merge goes, and which issues it closes.

    The merge button sends it back, and ``merge`` refuses if it has changed since the page was
    shown.
    """
    base = issue.pull.base if issue.pull else ""
    return digest_of([base, fixes.prefixes_in(fixes.wording_of(issue))])


async def show_files(visit: Visit) -> Shown:
    """Show the commits and the diff of a revision, by default the latest.

    With ``?since``, another revision, show the range-diff instead: how the commits of the two
    differ.
    """
    peer = visit.peer
    issue = await issue_at(visit)
    query = visit.query
    pulls.pull_of(issue)  # raises for an issue
    data = await describe(peer, issue)
    data |= dict.fromkeys(("fault", "revision", "since"))
    try:
        data["revision"] = revision = pulls.pick(data["revisions"], query.get("revision", ""))
        async with pulls.compare(peer, issue, revision) as comparison:
            data["commits"] = await pulls.commits_of(comparison)
            if query.get("since"):
                data["since"] = pulls.pick(data["revisions"], query["since"])
                text = await pulls.range_diff(peer, issue, data["since"], comparison)
                data["range_diff"] = text_of(text[:RANGE_DIFF_CHARACTERS_MAX].encode())
                data["is_cut"] = len(text) > RANGE_DIFF_CHARACTERS_MAX
            else:
                diff = await read_diff(
                    comparison.path, comparison.start, comparison.commit, query.get("file", "")
                )
                paths = (path for file in diff.files for path in (file.path, file.old_path))
                data |= {"diff": diff, "notes": _line_comments(issue, comparison.commit)}
                # Each path in hexadecimal, for the links to ``line_form``.
                data["coded"] = {path: path.encode().hex() for path in paths}
    except ApiError as error:
        # The page shows the error. If commits are missing, it waits with ``watch_revision``.
        data["fault"] = error
    mirror = await open_mirror(peer, issue.repo)
    return await show_in_repo(visit, mirror, "git/issues/files.html", data, data["involved"])


def _line_comments(issue: Issue, commit: str) -> dict[str, list[Event]]:
    """Return the comments on the lines of one revision, by "SIDE NUMBER PATH"."""
    comments_by_line: dict[str, list[Event]] = {}
    comments = [
        (event.line, event) for event in issue.events if event.line and event.line.commit == commit
    ]
    for line, event in comments[-NOTES_SHOWN_MAX:]:
        comments_by_line.setdefault(f"{line.side} {line.number} {line.path}", []).append(event)
    return comments_by_line


async def watch_issue(visit: Visit) -> JsonValue:
    """Return a version that changes when the discussion does; empty if it cannot be read."""
    with suppress(ApiError):
        issue = await queries.open_issue(visit.peer, visit.query.get("id", ""))
        return {"version": (await describe(visit.peer, issue))["version"]}
    return {"version": ""}


async def watch_revision(visit: Visit) -> JsonValue:
    """Return a version that changes when the commits of a revision have arrived."""
    with suppress(ApiError):
        issue = await queries.open_issue(visit.peer, visit.query.get("id", ""))
        revisions = await pulls.revisions(visit.peer, issue)
        await pulls.wait_for_commits(
            visit.peer, issue, pulls.pick(revisions, visit.query.get("revision", ""))
        )
        return {"version": "here"}
    return {"version": "waiting"}


Fields = Mapping[str, JsonValue]


class FormPage(msgspec.Struct, frozen=True):
    """A page with a text form, built anew for each request."""

    repo: Repo
    path: str
    """The page's own path. It also tells this form's drafts from those of other forms."""
    template: str
    blank: Mapping[str, str]
    """The form's fields, with the values that they start with."""
    publish: Callable[[Fields], Awaitable[str]]
    """Publishes the submitted fields, and returns the path to go to."""
    data: Mapping[str, object] = {}
    issue: Issue | None = None
    """The issue that the page is about; None in the form for a new one."""

    def form(self, visit: Visit) -> TextForm:
        """Return the text form. In a private repository it encrypts files, and saves no drafts."""
        return TextForm(visit, f"git-{digest_of(self.path)}", self.blank, self.repo.is_private)

    async def show(
        self, visit: Visit, typed: FormState | None = None, error: ApiError | None = None
    ) -> Shown:
        """Return the page with the ``typed`` form, by default with its draft or blank.

        ``error`` comes from a button outside the text form.
        """
        form = self.form(visit)
        typed = typed or form.open()
        data: dict[str, Any] = {**await form.shown(typed), **self.data}
        data |= {"path": self.path, "fault": error}
        if self.issue:
            data |= await describe(visit.peer, self.issue)
        # ``show_in_repo`` looks up the names and pictures for the whole page, including the form's.
        people = (*data.pop("faces"), *data.get("involved", ()))
        mirror = await open_mirror(visit.peer, self.repo)
        status = 400 if error or typed.error else 200
        return await show_in_repo(visit, mirror, self.template, data, people=people, status=status)


def pages_of(path: str, build_page: Callable[[Visit], Awaitable[FormPage]]) -> tuple[Page, ...]:
    """Return the routes that show a form, submit it and save its drafts."""

    async def show(visit: Visit) -> Answer:
        return await (await build_page(visit)).show(visit)

    async def send(visit: Visit) -> Answer:
        page = await build_page(visit)
        outcome = await page.form(visit).send(page.publish, page.path)
        return outcome if isinstance(outcome, Moved) else await page.show(visit, outcome)

    async def save(visit: Visit) -> Answer:
        return (await build_page(visit)).form(visit).save()

    return Page(path, show), Page(path, send, "POST"), Page(f"{path}/draft", save, "POST")


async def new_form(is_pull: bool, visit: Visit) -> FormPage:
    """Return the form for a new issue or pull request."""
    peer = visit.peer
    repo = await repo_of(visit)
    tab = "pulls" if is_pull else "issues"
    blank = {"title": "", "text": ""}
    data: dict[str, object] = {"tab": tab}
    if is_pull:
        mirror = await open_mirror(peer, repo)
        blank |= {"base": mirror.head.removeprefix(HEADS), "source": "", "stage": ""}
        data["bases"] = pulls.branches_of(mirror)
        data["heads"] = await _proposable_branches(peer, repo, mirror.refs.get(mirror.head))

    async def publish(fields: Fields) -> str:
        # ``source`` is "REPO_ID BRANCH", and ``stage`` is "draft" or empty.
        head_repo_id, _, head = str(fields.get("source", "")).partition(" ")
        of_pull: Fields = {
            "headRepo": head_repo_id,
            "head": head,
            "draft": bool(fields.get("stage")),
        }
        request = api.CreateIssue.parse([{**fields, **of_pull, "repo": repo.id, "pulls": is_pull}])
        return issue_path(str((await actions.create(peer, request)).id))

    return FormPage(
        repo=repo,
        path=f"{repo_path(repo)}/{tab}/new",
        template="git/issues/new.html",
        blank=blank,
        publish=publish,
        data=data,
    )


async def _proposable_branches(
    peer: Peer, repo: Repo, default_tip: str | None
) -> list[tuple[Repo, str]]:
    """Return the branches that can be proposed: those of the user's forks and the repository.

    A branch at the default branch's tip is left out, and so is a fork that not all readers of the
    repository may read.
    """
    forks = await asyncio.to_thread(forks_of, peer, repo)
    own_forks = [fork for fork in forks if fork.owner == peer.id and repo.may_include(fork)]
    return [
        (head_repo, name.removeprefix(HEADS))
        for head_repo in (*own_forks, repo)
        for name, sha in pushable_refs(await open_mirror(peer, head_repo), peer.id).items()
        if name.startswith(HEADS) and sha != default_tip
    ]


async def comment_form(visit: Visit) -> FormPage:
    """Return the discussion, with the form for a comment or review."""
    issue = await issue_at(visit)
    # The revision and the base that a review is for. The link under a diff puts them in the query,
    # and the form sends them back in hidden fields. If empty, the present ones are meant.
    seen = visit.form.get("seen") or visit.query.get("seen", "")
    seen_base = visit.form.get("seen_base") or visit.query.get("seen_base", "")
    path = issue_path(issue.id)

    async def publish(fields: Fields) -> str:
        members = {**fields, "id": issue.id, "revision": seen, "base": seen_base}
        request = api.Comment.parse([members])
        return f"{path}#m-{segment_of(str((await actions.comment(visit.peer, request)).id))}"

    description, named_issues = await asyncio.to_thread(fixes.linked_description, visit.peer, issue)
    # Here ``before`` is an index into the events, and ``span`` is the slice that the page shows.
    end = min(query_number(visit, "before") or EVERYTHING, len(issue.events))
    data = {
        "seen": seen,
        # After a refused review, the form is for the base that the page then shows.
        "seen_base": visit.query.get("seen_base", ""),
        "description": description,
        "named_issues": named_issues,
        "fixes": await asyncio.to_thread(fixes.fixes_for, visit.peer, issue),
        "span": (max(0, end - EVENTS_SHOWN_MAX), end),
        "is_proposed": "proposed" in visit.query,  # ``merge`` redirects with it
        "is_writing": "text" in visit.form,  # a submitted form is shown without the discussion
        "unheard": (
            [] if visit.is_twin else await asyncio.to_thread(_delivery_warning, visit.peer, issue)
        ),
    }
    return FormPage(
        repo=issue.repo,
        path=path,
        template="git/issues/one.html",
        blank={"text": "", "verdict": ""},
        publish=publish,
        data=data,
        issue=issue,
    )


def _delivery_warning(peer: Peer, issue: Issue) -> list[Phrase]:
    """Return a warning that an open issue may not reach somebody, and a text to send them.

    Its author is warned about the maintainers, and anybody else about the people whom they have
    assigned. The list is empty if there is nothing to warn of.
    """
    if issue.state != "open":
        return []
    if issue.author == peer.id:
        return unheard(peer, issue.repo, issue.id)
    assigned_by_user = {
        feed for event in issue.events if event.author == peer.id for feed in event.change.assignees
    }
    return warn_unseen_by(
        peer, issue, [feed for feed in issue.assignees if feed in assigned_by_user]
    )


async def edit_form(visit: Visit) -> FormPage:
    """Return the form for title and description."""
    issue = await issue_at(visit)
    path = issue_path(issue.id)
    blank = {"title": issue.title, "text": issue.text}

    async def publish(fields: Fields) -> str:
        await actions.edit(visit.peer, api.Edit.parse([{**fields, "id": issue.id}]))
        return path

    return FormPage(
        repo=issue.repo,
        path=f"{path}/edit",
        template="git/issues/write.html",
        blank=blank,
        publish=publish,
        data={"line": None},  # the template also serves ``line_form``
        issue=issue,
    )


async def line_form(visit: Visit) -> FormPage:
    """Return the form for a comment at ``COMMIT-SIDE-NUMBER-PATH``; the path is hexadecimal."""
    issue = await issue_at(visit)
    position = visit.path["place"]
    try:
        commit, side, number, hex_path = position.split("-")
        file = bytes.fromhex(hex_path).decode()
    except ValueError:
        raise ApiError("not-found", NO_PAGE) from None
    path = issue_path(issue.id)
    line = {"revision": commit, "side": side, "line": number, "path": file}
    revision = pulls.pick(await pulls.revisions(visit.peer, issue), commit)

    async def publish(fields: Fields) -> str:
        request = api.Comment.parse([{**fields, **line, "id": issue.id}])
        comment_id = (await actions.comment(visit.peer, request)).id
        return f"{path}/files?revision={revision.number}#m-{segment_of(str(comment_id))}"

    return FormPage(
        repo=issue.repo,
        path=f"{path}/line/{position}",
        template="git/issues/write.html",
        blank={"text": ""},
        publish=publish,
        data={"line": line},
        issue=issue,
    )


async def change(visit: Visit) -> Answer:
    """Change state, title, base, labels or assignees. Only what the user changed is published."""
    form = visit.form
    issue_id = message_at(visit)
    members: dict[str, JsonValue] = {
        name: form.get(name) for name in ("open", "draft", "title", "base")
    }
    # ``had`` lists the labels that the page showed. Only those that the user has added or removed
    # are changed, so a label that somebody else has set in the meantime stays.
    old_labels = {*filter(None, form.get("had", "").split(","))}
    typed_labels = {label_of(text): text.strip() for text in split_commas(form.get("labels", ""))}
    changed_labels = old_labels ^ {*typed_labels}
    members["labels"] = {
        typed_labels.get(name, name): name in typed_labels for name in changed_labels if name
    }
    members["assignees"] = {
        form[name]: name == "assign" for name in ("assign", "unassign") if form.get(name)
    }
    try:
        await actions.edit(visit.peer, api.Edit.parse([{**members, "id": issue_id}]))
    except ApiError as error:
        return await (await comment_form(visit)).show(visit, error=error)
    return Moved(issue_path(issue_id))


async def set_state(visit: Visit) -> Answer:
    """Close or reopen an issue.

    The button submits the comment form, so that a typed comment is not lost. That text is not
    published, but shown again as unsent.
    """
    issue_id = message_at(visit)
    edit_error = None
    try:
        await actions.edit(
            visit.peer, api.Edit.parse([{"id": issue_id, "open": visit.form.get("open")}])
        )
    except ApiError as error:
        edit_error = error
    has_text = bool(visit.form.get("text", "").strip())
    if not (edit_error or has_text):
        return Moved(issue_path(issue_id))
    page = await comment_form(visit)
    typed = await page.form(visit).send(page.publish, page.path) if has_text else None
    return typed if isinstance(typed, Moved) else await page.show(visit, typed, edit_error)


async def react(visit: Visit) -> Answer:
    """Set or remove a reaction."""
    issue_id = message_at(visit)
    comment = visit.form.get("comment", "")
    await actions.react(visit.peer, api.React(issue_id, comment, visit.form.get("emoji", "")))
    return Moved(
        f"{issue_path(issue_id)}#m-{segment_of(comment if is_msg_id(comment) else issue_id)}"
    )


async def merge(visit: Visit) -> Answer:
    """Merge the revision that the page showed.

    If a check has failed or somebody requests changes, show a question first, whose form adds
    ``sure``.
    """
    peer = visit.peer
    issue = await issue_at(visit)
    seen = visit.form.get("revision", "")
    if visit.form.get("terms") not in {None, _terms_of(issue)}:
        message = N_("The base or the description has changed. Look at it first.")
        return await (await comment_form(visit)).show(visit, error=ApiError("refused", message))
    if issue.state == "open" and issue.objectors() and "sure" not in visit.form:
        data = await describe(peer, issue)
        data |= {"seen": seen, "doubts": await asyncio.to_thread(doubts_about, peer, issue)}
        mirror = await open_mirror(peer, issue.repo)
        return await show_in_repo(
            visit, mirror, "git/issues/merge.html", data, people=data["involved"]
        )
    try:
        await actions.merge(peer, issue, seen)
    except ApiError as error:
        return await (await comment_form(visit)).show(visit, error=error)
    path = issue_path(issue.id)
    # If several maintainers must agree, this merge may only be a proposal so far.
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
