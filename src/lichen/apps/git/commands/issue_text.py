"""The text of issues in a terminal: reading it from the user, and printing it."""

import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from textwrap import indent

import click

from lichen.apps.git.commands.working_copy import local_git
from lichen.apps.git.issues.api import IssueWithRevisions
from lichen.apps.git.issues.content import Change
from lichen.apps.git.issues.rules import Event, Issue, Revision
from lichen.cli.command import usage_error
from lichen.cli.ids import Names
from lichen.cli.publishing import read_stdin
from lichen.cli.session import Session
from lichen.cli.terminal import clean_block, clean_line
from lichen.cli.words import WORDS, _
from lichen.feed.texts import TextError, decode_text
from lichen.node.errors import ApiError

_CUT = "# ------------------------ >8 ------------------------"


@contextmanager
def message_text(
    session: Session, given: str | None, encoding: str | None, hint: str, start: str = ""
) -> Iterator[str]:
    """Yield the text of ``--message``, or else the editor's, which is printed on an error."""
    if given is not None:
        yield read_stdin(encoding) if given == "-" else given
        return
    text = _edit(f"{start}\n\n{_CUT}\n# {hint}\n")
    try:
        yield text
    except ApiError:
        session.out.words(_("Your text was:") + f"\n\n{text}\n")
        raise


def _edit(start: str) -> str:
    is_named = any(os.environ.get(name) for name in ("GIT_EDITOR", "VISUAL", "EDITOR"))
    if not (is_named or sys.stdin.isatty()):
        raise usage_error(_("Give the text with --message, or set EDITOR."))
    with tempfile.TemporaryDirectory(prefix="lichen-") as folder:
        file = Path(folder, "TEXT.md")
        file.write_text(start, "utf-8")
        try:
            click.edit(editor=local_git("var", "GIT_EDITOR"), filename=str(file))
            text = decode_text(file.read_bytes(), None).partition(_CUT)[0].strip()
        except (click.ClickException, OSError) as error:
            raise ApiError("failed", _("The editor failed, so nothing was published.")) from error
        except TextError as error:
            raise usage_error(_("Have the editor save the text as UTF-8.")) from error
    if not text:
        raise usage_error(_("The text is empty, so nothing was published."))
    return text


def state_of(issue: Issue) -> str:
    """Return the translated state of an issue."""
    if issue.state == "open":
        return _("Draft") if issue.is_draft else _("Open")
    return _("Merged") if issue.state == "merged" else _("Closed")


def issue_lines(issue: IssueWithRevisions, names: Names) -> Iterator[str]:
    """Yield the lines of an issue and its events."""
    yield f"{clean_line(issue.title)}  [{state_of(issue)}]"
    yield _byline(issue.id, issue, names)
    if pull := issue.pull:
        yield clean_line(f"{pull.head_repo[:9]}:{pull.head} → {pull.base}")
    for each in issue.revisions:
        label = _("Revision {number}").format(number=each.number)
        yield _byline(f"{label}  {each.commit[:8]}", each, names)
    if issue.labels:
        yield clean_line(f"{_('Labels')}: {', '.join(issue.labels)}")
    if issue.assignees:
        yield f"{_('Assignees')}: {', '.join(map(names.name, issue.assignees))}"
    yield from _body(issue)
    for event in issue.events:
        yield "\n" + _byline(event.id[:9], event, names)
        yield from (clean_line(each) for each in _changes(event.change, names))
        for change in _changes(event.ignored, names):
            yield clean_line(f"{change} ({_('does not count')})")
        if review := event.review:
            verdict = _("Approved") if review.verdict == "approve" else _("Changes requested")
            yield f"{verdict}: {review.commit[:8]}"
        if line := event.line:
            side = "-" * (line.side == "old")
            yield clean_line(f"{line.commit[:8]} {line.path}:{side}{line.number}")
        yield from _body(event)


def _byline(label: str, item: Issue | Revision | Event, names: Names) -> str:
    return f"{label}  {names.name(item.author)}  {WORDS.moment(item.created_ms / 1000)}"


def _body(item: Issue | Event) -> Iterator[str]:
    if item.text:
        yield indent(clean_block(item.text), "    ")
    if item.reactions:
        yield clean_line(", ".join(f"{emoji} {len(who)}" for emoji, who in item.reactions.items()))


def _changes(change: Change, names: Names) -> Iterator[str]:
    if change.merged or change.open is not None:
        state = _("Merged") if change.merged else _("Reopened") if change.open else _("Closed")
        yield f"{state} {(change.object or '')[:8]}"
    if change.draft is not None:
        yield _("Draft") if change.draft else _("Ready for review")
    if change.title is not None:
        yield f"{_('Title')}: {change.title}"
    if change.text is not None:
        yield _("Description changed")
    for label, is_set in change.labels.items():
        yield f"{_('Labels')}: {'-+'[is_set]}{label}"
    for feed, is_set in change.assignees.items():
        yield f"{_('Assignees')}: {'-+'[is_set]}{names.name(feed)}"
