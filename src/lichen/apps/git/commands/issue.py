"""The ``lichen git issue`` and ``lichen git pr`` commands.

A pull request is an issue whose ``pull`` asks to merge a *head* branch into a *base* branch, so the
two groups share several commands. Each push to the head is a *revision*. An *event* is a comment,
review or change. A *checker* is a bot that the repository's owner has named, and whose review
counts as a check. With a *threshold* above 1, that many maintainers must merge. An issue is
*missing* if a maintainer refers to it, but this peer lacks its message.

Each command sends requests of ``issues/api.py`` to the peer, which decides who may do what. The
parameter ``key`` is an issue's id or its beginning. The docstrings of commands are their translated
help. ``out.value`` prints its first argument with ``--json``, and otherwise its second. Other
people's text is made safe first, so that it cannot control the terminal.
"""

import asyncio
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from copy import copy
from pathlib import Path
from typing import Any, Literal

import click

from lichen.appkit.peer_paths import require_same_data_folder
from lichen.apps.git.api import Get, GetStatus
from lichen.apps.git.commands.working_copy import (
    EXITS,
    before_option,
    command,
    local_git,
    print_phrases,
    resolve_feeds,
    resolve_repo,
)
from lichen.apps.git.issues import api
from lichen.apps.git.issues.api import IssueWithRevisions
from lichen.apps.git.issues.content import LIKE, IssueChange
from lichen.apps.git.issues.rules import CheckResult, Event, Issue, Revision
from lichen.apps.git.process import find_git
from lichen.apps.git.team.fetch_command import fetch_command
from lichen.feed.texts import TextError, decode_text
from lichen.sdk import ApiError
from lichen.sdk.cli import (
    FEED,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command_group,
    limit_option,
    read_stdin,
    render_text,
    resolve_id,
    safe_block,
    safe_line,
    since_option,
    usage_error,
)
from lichen.sdk.web import segment_of
from lichen.text.lines import split_commas
from lichen.words import N_many

SILENCE_S_MAX = 5.0
"""A command that may have to fetch packs says so after this long."""

Function = Callable[..., object]
id_argument = click.argument("key", metavar="ID")
title_option = click.option("-t", "--title", help=_("The title; by default the first line."))
_remove = click.option("--remove", is_flag=True, help=_("Remove instead of adding."))
_CUT_LINE = "# ------------------------ >8 ------------------------"
"""Git's scissors line. It and all below it are removed from the editor's text."""


_revision = click.option(
    "--revision",
    metavar="N",
    default="",
    help=_("A revision's number or commit; by default the last."),
)


def _text_options(function: Function) -> Function:
    """Add the options ``--message`` and ``--encoding`` to a command."""
    encoding = click.option("--encoding", metavar="NAME", help=_("The encoding of standard input."))
    help_text = _("The text, in place of the editor; - reads standard input.")
    return click.option("-m", "--message", "--body", "text", help=help_text)(encoding(function))


@contextmanager
def _message_text(
    session: Session, message: str | None, encoding: str | None, hint: str, initial_text: str = ""
) -> Iterator[str]:
    """Yield the text of ``--message``, or else ask for one in the editor, above ``hint``.

    If the block raises ApiError, the editor's text is printed, since its file is gone by then.
    """
    if message is not None:
        yield read_stdin(encoding) if message == "-" else message
        return
    text = _text_from_editor(f"{initial_text}\n\n{_CUT_LINE}\n# {hint}\n")
    try:
        yield text
    except ApiError:
        session.out.info(_("Your text was:") + f"\n\n{text}\n")
        raise


def _text_from_editor(initial_text: str) -> str:
    """Return what the user writes in the editor. Raises ApiError if that fails or is empty."""
    has_editor = any(os.environ.get(name) for name in ("GIT_EDITOR", "VISUAL", "EDITOR"))
    # A default editor such as vi needs a terminal, which a script may lack.
    if not (has_editor or sys.stdin.isatty()):
        raise usage_error(_("Give the text with --message, or set EDITOR."))
    with tempfile.TemporaryDirectory(prefix="lichen-") as folder:
        file = Path(folder, "TEXT.md")
        file.write_text(initial_text, "utf-8")
        try:
            _run_editor(file)
            text = decode_text(file.read_bytes(), None).partition(_CUT_LINE)[0].strip()
        except (subprocess.CalledProcessError, OSError) as error:
            raise ApiError("failed", _("The editor failed, so nothing was published.")) from error
        except TextError as error:
            raise usage_error(_("Have the editor save the text as UTF-8.")) from error
    if not text:
        raise usage_error(_("The text is empty, so nothing was published."))
    return text


def _run_editor(file: Path) -> None:
    """Run git's editor as git does: its name is a command for the shell."""
    editor = local_git("var", "GIT_EDITOR") or "vi"
    subprocess.run(["/bin/sh", "-c", f'{editor} "$@"', editor, file], check=True)  # noqa: S603 (the user's editor)


async def publish(session: Session, request: api.TextRequest | api.React) -> None:
    """Send a request that publishes, and print the id of the message."""
    published = await request.call(session)
    print_phrases(session, published.notes, is_urgent=True)
    session.out.value(published, published.id or _("Nothing to change."))


async def publish_titled(
    session: Session,
    request: api.CreateIssue | api.Edit,
    encoding: str | None,
    initial_text: str = "",
) -> None:
    """Publish a title and a description. If neither is given, the editor asks for both.

    A title alone opens no editor. A text alone supplies the title of a new issue in its first line,
    but in an edit replaces only the description.
    """
    if request.title is not None and request.text is None:
        await publish(session, request)
        return
    hint = _("Write the title in the first line, and the description below it.")
    with _message_text(session, request.text, encoding, hint, initial_text) as text:
        is_new = isinstance(request, api.CreateIssue)
        if request.title is None and (is_new or request.text is None):
            request.title, _newline, request.text = text.strip().partition("\n")
        else:
            request.text = text
        await publish(session, request)


async def publish_comment(session: Session, request: api.Comment, encoding: str | None) -> None:
    """Publish a comment. Without a text, the editor asks for one."""
    if request.text is None:
        await _read_issue(session, request.id)  # a wrong id fails before the editor opens
    hint = _("Write your comment above this line.")
    with _message_text(session, request.text, encoding, hint) as text:
        request.text = text
        await publish(session, request)


async def _read_issue(session: Session, key: str) -> tuple[api.IssueWithRevisions, str]:
    """Return an issue with its events, and the text that ``show`` prints for it."""
    async with session.client() as client:
        issue, *events = [item async for item in api.Read(key).stream(client)]
        assert isinstance(issue, api.IssueWithRevisions), "the stream starts with the issue"
        issue.events = [event for event in events if isinstance(event, Event)]
        names = Names(client)
        await names.learn([issue.author, *(revision.author for revision in issue.revisions)])
        await names.learn([*issue.checkers, *issue.mergers])
        await names.learn(
            feed for event in issue.events for feed in (event.author, *event.change.assignees)
        )
        raw_texts = [issue.text, *(event.text for event in issue.events)]
        texts = {text: await render_text(text, names) for text in raw_texts if text}
    return issue, "\n".join(_issue_lines(issue, names, texts))


def _check_label(result: CheckResult) -> str:
    labels = {"passed": _("Checks passed"), "failed": _("Checks failed")}
    return labels.get(result, _("Waiting for checks"))


def _state_label(issue: Issue) -> str:
    if issue.state == "open":
        state = _("Draft") if issue.is_draft else _("Open")
        return f"{state} · {_check_label(issue.checks)}" if issue.checks else state
    return _("Merged") if issue.state == "merged" else _("Closed")


def _listed_state(issue: api.ListedIssue) -> str:
    state = _state_label(issue)
    return f"{state} · {_('Needs another base')}" if issue.lacks_base else state


def _issue_lines(
    issue: IssueWithRevisions, names: Names, texts: Mapping[str, str]
) -> Iterator[str]:
    """Yield the lines of ``show``. ``texts`` maps each Markdown text to its form for a terminal."""
    yield f"{safe_line(issue.title)}  [{_state_label(issue)}]"
    yield _byline(issue.id, issue, names)
    if pull := issue.pull:
        yield safe_line(f"{pull.head_repo[:9]}:{pull.head} → {pull.base}")
        if issue.lacks_base:
            yield _("There is no branch {name}.").format(name=safe_line(pull.base))
            yield _base_remedy(issue)
    for closed in issue.closes:
        yield safe_line(f"{_('Merging closes:')} {closed.id[:9]} {closed.title}")
    for fix in issue.fixes:
        yield safe_line(f"{_('Pull requests that fix this:')} {fix.id[:9]} {fix.title}")
    for revision in issue.revisions:
        label = _("Revision {number}").format(number=revision.number)
        yield _byline(f"{label}  {revision.commit[:8]}", revision, names)
    for feed, result in issue.checkers.items():
        yield f"{_check_label(result)}: {names.name(feed)}"
    # These maintainers' merges wait for the threshold.
    if issue.mergers:
        who = ", ".join(map(names.name, issue.mergers))
        yield f"{_('Merged so far by')}: {who}. {_('More maintainers must merge it.')}"
    if issue.labels:
        yield safe_line(f"{_('Labels')}: {', '.join(issue.labels)}")
    if issue.assignees:
        yield f"{_('Assignees')}: {', '.join(map(names.name, issue.assignees))}"
    yield from _body_lines(issue, texts)
    for event in issue.events:
        yield "\n" + _byline(event.id[:9], event, names)
        yield from (safe_line(description) for description in _change_lines(event.change, names))
        # Changes that their author may not make are listed, but have no effect.
        for change in _change_lines(event.ignored, names):
            yield safe_line(f"{change} ({_('does not count')})")
        if review := event.review:
            verdict = _("Approved") if review.verdict == "approve" else _("Changes requested")
            note = f" ({_('for an earlier base')})" if event.is_void else ""
            yield f"{verdict}: {review.commit[:8]}{note}"
        if line := event.line:
            side = "-" if line.side == "old" else ""
            yield safe_line(f"{line.commit[:8]} {line.path}:{side}{line.number}")
        yield from _body_lines(event, texts)


def _base_remedy(issue: Issue) -> str:
    remedy = _("The author or a maintainer can choose another base.")
    return f"{remedy}\n    lichen git pr edit {issue.id[:9]} --base BRANCH"


def _byline(label: str, item: Issue | Revision | Event, names: Names) -> str:
    return f"{label}  {names.name(item.author)}  {WORDS.moment(item.created_ms / 1000)}"


def _body_lines(item: Issue | Event, texts: Mapping[str, str]) -> Iterator[str]:
    """Yield the text of an issue or comment, and the number of each of its reactions."""
    if item.text:
        yield texts[item.text]
    if item.reactions:
        yield safe_line(", ".join(f"{emoji} {len(who)}" for emoji, who in item.reactions.items()))


def _change_lines(change: IssueChange, names: Names) -> Iterator[str]:
    """Yield a line for each thing that an event changes. The caller makes them safe to print."""
    commit = (change.object or "")[:8]  # the commit that closed the issue, or was merged
    if change.merged:
        yield f"{_('Merged')} {commit}"
    elif change.open is not None:
        state = _("Reopened") if change.open else _("Closed")
        yield f"{state} {commit}"
    if change.pull:
        yield f"{_('Pull request')}: {change.pull[:9]}"
    # In a merge, ``base`` only says which branch was merged into.
    if change.base and not change.merged:
        yield f"{_('Base branch')}: {change.base}"
    if change.draft is not None:
        yield _("Draft") if change.draft else _("Ready for review")
    if change.title is not None:
        yield f"{_('Title')}: {change.title}"
    if change.text is not None:
        yield _("Description changed")
    for label, is_set in change.labels.items():
        yield f"{_('Labels')}: {'+' if is_set else '-'}{label}"
    for feed, is_set in change.assignees.items():
        yield f"{_('Assignees')}: {'+' if is_set else '-'}{names.name(feed)}"


@command(
    "create", examples=('lichen git issue create -t "Crash at start" -m "Since 1.2."',), exits=EXITS
)
@click.argument("repo", required=False)
@title_option
@_text_options
async def create_command(
    session: Session, repo: str | None, title: str | None, text: str | None, encoding: str | None
) -> None:
    """Open an issue, and print its id."""
    await publish_titled(session, api.CreateIssue(resolve_repo(repo), title, text=text), encoding)


@command("list", examples=("lichen git issue list --state all --label bug",), exits=EXITS)
@click.argument("repo", required=False)
@click.option(
    "--state",
    type=click.Choice(["open", "closed", "merged", "all"]),
    help=_("By default the open ones."),
)
@click.option("--label", help=_("Only those with this label."))
@click.option("--assignee", metavar="WHO", help=_("Only those assigned to this person."))
@click.option("--search", help=_("Only those with these words in title or description."))
@click.option(
    "--missing", is_flag=True, help=_("Only those that maintainers refer to, but you lack.")
)
@limit_option(50)
@before_option
@since_option
async def list_command(
    session: Session,
    since: Since,
    repo: str | None,
    state: api.StateFilter | None,
    label: str | None,
    assignee: str | None,
    search: str | None,
    missing: bool,
    limit: int,
    before: int | None,
) -> None:
    """List issues or pull requests, last received first."""
    # Both groups have this command, so the group's name says what to list.
    group_context = click.get_current_context().parent
    out = session.out
    is_pulls = group_context is not None and group_context.info_name == "pr"
    is_narrowed = bool(label or assignee or search or before)
    if missing:
        if is_narrowed or state:
            raise usage_error(_("Missing ones cannot be filtered."))
        request_missing = api.ListMissing(resolve_repo(repo), is_pulls)
        if not await _print_missing(session, request_missing, "all"):
            out.info(_("Nothing found."))
        return
    request = api.ListIssues(
        repo=resolve_repo(repo),
        pulls=is_pulls,
        state=state or "open",
        label=label or "",
        search=search or "",
        limit=limit,
        before=before,
    )
    async with session.client() as client:
        # Warn if the repository is incomplete here. An error is ignored: the status needs git,
        # which the list does not, and the list reports a wrong repository itself.
        with suppress(ApiError):
            status = await GetStatus(request.repo).call(client)
            if not status.is_complete:
                print_phrases(session, status.warnings)
        if assignee:
            request.assignee = await resolve_id(client, assignee, FEED)
        issues = await since.page(client, request, field="createdMs")
        names = Names(client)
        await names.learn(issue.author for issue in issues)
    if out.is_json:
        for issue in issues:
            out.line_of_json(issue)
    elif issues:
        rows = [
            (
                issue.id[:9],
                _listed_state(issue),
                names.name(issue.author),
                ", ".join(issue.labels),
                issue.title,
            )
            for issue in issues
        ]
        out.table(("ID", _("State"), _("Author"), _("Labels"), _("Title")), rows)
    else:
        out.info(_("Nothing found."))
    if len(issues) == request.limit:
        out.info(_("For more, add: --before {number}").format(number=issues[-1].received_no))
    # Missing issues have no title or labels to filter by, and their JSON has a different form.
    if not (out.is_json or is_narrowed):
        await _print_missing(session, api.ListMissing(request.repo, is_pulls), request.state)


async def _print_missing(session: Session, request: api.ListMissing, state: str) -> bool:
    """Print the missing issues of a state, and how to fetch them. Return whether it listed any.

    For the state "open", it also prints the number of closed ones.
    """
    out = session.out
    async with session.client() as client:
        missing = [issue async for issue in request.stream(client)]
        issues, closed_count = api.missing_for_list(missing, state)
        names = Names(client)
        await names.learn(issue.referrer for issue in issues)
    if out.is_json:
        for issue in issues:
            out.line_of_json(issue)
    elif issues:
        states = {"open": _("Open"), "merged": _("Merged"), "closed": _("Closed")}
        rows = [
            (
                issue.id[:9],
                states.get(issue.state or "", _("Unknown")),
                names.name(issue.referrer),
                issue.author or "?",
            )
            for issue in issues
        ]
        out.table((_("Missing here"), _("State"), _("Maintainer"), _("Author")), rows)
        if authors := dict.fromkeys(issue.author for issue in issues if issue.author):
            hint = _("This fetches their authors' messages, without following them: {command}")
            out.info(hint.format(command=fetch_command(authors)))
        if any(issue.author is None for issue in issues):
            out.info(_("Where the author is unknown, ask the maintainer for their id."))
    if closed_count:
        note = N_many(
            "{n} closed one is missing here. See it with --missing.",
            "{n} closed ones are missing here. See them with --missing.",
            closed_count,
        )
        out.info(WORDS.translate(note))
    return bool(issues)


@command("show", examples=("lichen git issue show %Kwa6Ey",), exits=EXITS)
@id_argument
async def show_command(session: Session, key: str) -> None:
    """Show an issue or pull request with its discussion."""
    issue, text = await _read_issue(session, key)
    session.out.value(issue, text)


@command("comment", examples=('lichen git issue comment %Kwa6Ey -m "Here too."',), exits=EXITS)
@id_argument
@_text_options
async def comment_command(
    session: Session, key: str, text: str | None, encoding: str | None
) -> None:
    """Publish a comment."""
    await publish_comment(session, api.Comment(key, text=text), encoding)


@command("edit", examples=('lichen git issue edit %Kwa6Ey -t "Crash on exit"',), exits=EXITS)
@id_argument
@title_option
@_text_options
async def edit_command(
    session: Session, key: str, title: str | None, text: str | None, encoding: str | None
) -> None:
    """Change the title or the description."""
    await _publish_edit(session, api.Edit(key, title, text=text), encoding)


@command(
    "edit",
    examples=(
        'lichen git pr edit %Kwa6Ey -t "Crash on exit"',
        "lichen git pr edit %Kwa6Ey --base main",
    ),
    exits=EXITS,
)
@id_argument
@click.option(
    "--base", metavar="BRANCH", help=_("Where to merge. Earlier reviews will no longer count.")
)
@title_option
@_text_options
async def edit_pr_command(
    session: Session,
    key: str,
    base: str | None,
    title: str | None,
    text: str | None,
    encoding: str | None,
) -> None:
    """Change the title, the description or the base."""
    await _publish_edit(session, api.Edit(key, title, text=text, base=base), encoding)


async def _publish_edit(session: Session, request: api.Edit, encoding: str | None) -> None:
    """Publish an edit. If it gives nothing to change, the editor opens with the present text."""
    # A new base is a change in itself, so no editor opens.
    if request.base is not None and request.text is None:
        await publish(session, request)
        return
    issue, _text = await _read_issue(session, request.id)
    await publish_titled(session, request, encoding, f"{issue.title}\n\n{issue.text}")


@command("close", examples=("lichen git issue close %Kwa6Ey",), exits=EXITS)
@id_argument
async def close_command(session: Session, key: str) -> None:
    """Close an issue or pull request, as its author or a maintainer."""
    await publish(session, api.Edit(key, open=False))


@command("reopen", examples=("lichen git issue reopen %Kwa6Ey",), exits=EXITS)
@id_argument
async def reopen_command(session: Session, key: str) -> None:
    """Reopen an issue or pull request, as its author or a maintainer."""
    await publish(session, api.Edit(key, open=True))


@command("label", examples=("lichen git issue label %Kwa6Ey bug urgent",), exits=EXITS)
@id_argument
@click.argument("labels", nargs=-1, required=True)
@_remove
async def label_command(session: Session, labels: tuple[str, ...], remove: bool, key: str) -> None:
    """Add or remove labels, as a maintainer."""
    names = filter(None, split_commas(",".join(labels)))
    await publish(session, api.Edit(key, labels=dict.fromkeys(names, not remove)))


@command("assign", examples=("lichen git issue assign %Kwa6Ey @Hd7xQp",), exits=EXITS)
@id_argument
@click.argument("who", nargs=-1, required=True)
@_remove
async def assign_command(session: Session, who: tuple[str, ...], remove: bool, key: str) -> None:
    """Add or remove assignees, as a maintainer."""
    async with session.client() as client:
        people = dict.fromkeys(await resolve_feeds(client, who), not remove)
    await publish(session, api.Edit(key, assignees=people))


@command("react", examples=("lichen git issue react %Kwa6Ey",), exits=EXITS)
@id_argument
@click.argument("emoji", required=False)
@click.option("--comment", metavar="ID", help=_("React to this comment."))
@_remove
async def react_command(
    session: Session, key: str, emoji: str | None, comment: str | None, remove: bool
) -> None:
    """React with an emoji, by default thumbs up."""
    if remove:
        # An empty reaction replaces the user's earlier one.
        emoji = ""
    elif emoji is None:
        emoji = LIKE
    await publish(session, api.React(key, comment or "", emoji))


@command(
    "create",
    examples=(
        'lichen git pr create --head fix -t "Fix the crash"',
        'git push -o title="Fix the crash" ssb HEAD:refs/for/main',
    ),
    exits=EXITS,
)
@click.argument("repo", required=False)
@click.option(
    "--base", metavar="BRANCH", default="", help=_("Where to merge; by default the default branch.")
)
@click.option("--head", metavar="BRANCH", help=_("What to merge; by default the current branch."))
@click.option("--from", "source", metavar="REPO", help=_("The fork that has this branch."))
@click.option("--draft", is_flag=True, help=_("Mark it as a draft."))
@title_option
@_text_options
async def create_pr_command(
    session: Session,
    repo: str | None,
    base: str,
    head: str | None,
    source: str | None,
    draft: bool,
    title: str | None,
    text: str | None,
    encoding: str | None,
) -> None:
    """Open a pull request for a branch that you have pushed, and print its id.

    In a clone of a fork, REPO is by default the upstream.
    """
    head = head or local_git("branch", "--show-current")
    if not head:
        raise usage_error(_("Name the branch with --head."))
    # The repository that has the branch: --from, or else REPO, or else this folder's remote.
    head_repo = await Get(resolve_repo(source or repo)).call(session)
    target = resolve_repo(repo) if repo else head_repo.upstream or resolve_repo(None)
    request = api.CreateIssue(
        target,
        title,
        text=text,
        pulls=True,
        base=base,
        head_repo=head_repo.id,
        head=head,
        draft=draft,
    )
    await publish_titled(session, request, encoding)


@command(
    "comment", examples=('lichen git pr comment %Kwa6Ey --line main.c:12 -m "Why?"',), exits=EXITS
)
@id_argument
@click.option("--line", metavar="FILE:N", help=_("Comment on this line; FILE:-N is a removed one."))
@_revision
@_text_options
async def comment_pr_command(
    session: Session,
    key: str,
    line: str | None,
    revision: str,
    text: str | None,
    encoding: str | None,
) -> None:
    """Publish a comment."""
    request = api.Comment(key, revision=revision, text=text)
    if line is not None:
        if not (position := re.fullmatch(r"(.+):(-?)([0-9]{1,9})", line)):
            raise usage_error(_("Give a line as FILE:N, for example main.c:12."))
        request.path = position[1]
        request.line = int(position[3])
        request.side = "old" if position[2] else "new"
    await publish_comment(session, request, encoding)


@command("review", examples=("lichen git pr review %Kwa6Ey approve",), exits=EXITS)
@id_argument
@click.argument("verdict", type=click.Choice(["approve", "changes"]))
@_revision
@_text_options
async def review_command(
    session: Session,
    key: str,
    verdict: Literal["approve", "changes"],
    revision: str,
    text: str | None,
    encoding: str | None,
) -> None:
    """Approve a revision, or request changes."""
    # An approval needs no text, so no editor opens. A request for changes asks for one.
    if verdict == "approve":
        text = text or ""
    request = api.Comment(key, verdict, revision, text=text)
    await publish_comment(session, request, encoding)


@command("ready", examples=("lichen git pr ready %Kwa6Ey",), exits=EXITS)
@id_argument
@click.option("--undo", "draft", is_flag=True, help=_("Mark it as a draft."))
async def ready_command(session: Session, key: str, draft: bool) -> None:
    """Mark a draft as ready for review."""
    await publish(session, api.Edit(key, draft=draft))


@command("diff", examples=("lichen git pr diff %Kwa6Ey --since 1",), exits=EXITS)
@id_argument
@_revision
@click.option("--since", metavar="N", default="", help=_("Show the range-diff from this revision."))
async def diff_command(session: Session, key: str, revision: str, since: str) -> None:
    """Show the changes of a pull request, or how two revisions differ."""
    async with session.client() as client:
        pieces = api.GetDiff(key, revision, since).stream(client)
        with _explaining_wait(session):
            text = "".join([piece.text async for piece in pieces])
    session.out.value({"text": text}, escape_patch(text).removesuffix("\n"))


@contextmanager
def _explaining_wait(session: Session) -> Iterator[None]:
    """Tell the user what the ``with`` block may be waiting for, if it takes long."""
    message = _("Still working. Missing commits are fetched from peers first.")
    timer = asyncio.get_running_loop().call_later(SILENCE_S_MAX, session.out.info, message)
    try:
        yield
    finally:
        timer.cancel()


def escape_patch(patch: str) -> str:
    """Return a patch with the characters that are unsafe in a terminal spelt as ``<U+001B>``.

    They are not removed as elsewhere: removing an escape sequence would hide the code within it.
    """

    def spell(match: re.Match[str]) -> str:
        character = match[0]
        return character if safe_block(character) == character else f"<U+{ord(character):04X}>"

    # Printable ASCII, tabs and line ends pass. A lone carriage return could overwrite its line.
    return re.sub(r"[^\t\r\n -~]|\r(?!\n)", spell, patch)


@command("checkout", examples=("lichen git pr checkout %Kwa6Ey",), exits=EXITS)
@id_argument
@_revision
async def checkout_command(session: Session, key: str, revision: str) -> None:
    """Fetch a revision into the current folder, and switch to a branch for it."""
    with _explaining_wait(session):
        located = await api.Locate(key, revision).call(session)
    # Git fetches straight from the peer's bare repository, so this process must see the same
    # folder.
    await require_same_data_folder(session, located.path)
    commit = located.commit
    # Each revision gets its own branch. If that exists already, the user's commits on it stay.
    branch = f"review-{segment_of(located.id)[:8]}-{located.commit[:12]}"
    # An earlier revision may be in no ref. Version 2 of git's protocol can still fetch it by its
    # id.
    _run_git("-c", "protocol.version=2", "fetch", "-q", "--no-tags", located.path, commit)
    if local_git("rev-parse", "--verify", f"refs/heads/{branch}"):
        _run_git("switch", branch)
    else:
        _run_git("switch", "-c", branch, commit)
    session.out.value({"id": located.id, "branch": branch, "commit": commit}, branch)


def _run_git(*arguments: str) -> None:
    """Run git in the current folder. Unlike ``local_git``, raise ApiError with its message."""
    process = subprocess.run([find_git(), *arguments], capture_output=True, check=False)  # noqa: S603 (the user's git)
    if process.returncode:
        git_errors = safe_line(process.stderr.decode("utf-8", "replace"), 300)
        raise ApiError("failed", _("Git failed: {words}").format(words=git_errors))


@command("merge", examples=("lichen git pr merge %Kwa6Ey --revision 2",), exits=EXITS)
@id_argument
@click.option(
    "--revision", metavar="N", default="", help=_("Refuse if this is not the last revision.")
)
@click.option("--yes", is_flag=True, help=_("Do not ask."))
async def merge_command(session: Session, key: str, revision: str, yes: bool) -> Exit:
    """Merge a pull request and push the result, as a maintainer. Get it with git pull.

    It warns of failed checks and requested changes. On a terminal it asks first, if the repository
    has checkers.
    """
    if session.out.can_ask() and not yes and not await _confirm_merge(session, key):
        session.out.info(_("Nothing was published."))
        return Exit.REFUSED
    with _explaining_wait(session):
        merged = await api.Merge(key, revision).call(session)
    print_phrases(session, merged.notes)
    lines = (safe_line(f"{name} {commit}") for name, commit in merged.refs.items())
    session.out.value(merged, "\n".join(lines))
    return Exit.DONE


async def _confirm_merge(session: Session, key: str) -> bool:
    """Return whether to merge. Ask first if a check has failed or somebody requests changes.

    It does not ask in a repository without checkers, where ``issue.checks`` is None.
    """
    issue, _text = await _read_issue(session, key)
    if not (issue.checks and issue.objectors()):
        return True
    async with session.client() as client:
        names = Names(client)
        await names.learn(issue.objectors())
    for feed in issue.objectors():
        doubt = _("Checks failed") if feed in issue.checkers else _("Changes requested")
        session.out.warning(f"{doubt}: {names.name(feed)}")
    return session.out.confirm(_("Merge it all the same?"))


def _for_pulls(shared: Any) -> Any:
    """Return a copy of a shared command, with the examples of ``git pr``."""
    pull_command = copy(shared)
    pull_command.examples = [example.replace("git issue", "git pr") for example in shared.examples]
    return pull_command


SHARED = (
    list_command,
    show_command,
    close_command,
    reopen_command,
    label_command,
    assign_command,
    react_command,
)

issue_command = command_group(
    "issue",
    _("Issues. ID is an id or its beginning."),
    create_command,
    comment_command,
    edit_command,
    *SHARED,
)

pr_command = command_group(
    "pr",
    _("Pull requests. ID is an id or its beginning."),
    create_pr_command,
    comment_pr_command,
    review_command,
    ready_command,
    diff_command,
    checkout_command,
    merge_command,
    edit_pr_command,
    *map(_for_pulls, SHARED),
)
