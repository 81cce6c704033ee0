"""The text of issues in a terminal: reading it from the user, and printing it."""

import os
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from textwrap import indent
from typing import Any

import click

from lichen.apps.git.commands.working_copy import local_git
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
    session: Session, asked: dict[str, Any], hint: str, start: str = ""
) -> Iterator[str]:
    """Yield the text of ``--message``, or else the editor's, which is printed on an error."""
    if asked["text"] is not None:
        yield read_stdin(asked["encoding"]) if asked["text"] == "-" else asked["text"]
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


def state_of(issue: dict[str, Any]) -> str:
    """Return the translated state of an issue."""
    if issue["state"] == "open":
        return _("Draft") if issue["isDraft"] else _("Open")
    return _("Merged") if issue["state"] == "merged" else _("Closed")


def issue_lines(issue: dict[str, Any], names: Names) -> Iterator[str]:
    """Yield the lines of an issue and its events."""
    yield f"{clean_line(issue['title'])}  [{state_of(issue)}]"
    yield _signed(issue["id"], issue, names)
    if pull := issue["pull"]:
        yield clean_line(f"{pull['headRepo'][:9]}:{pull['head']} → {pull['base']}")
    for each in issue["revisions"]:
        called = _("Revision {number}").format(number=each["number"])
        yield _signed(f"{called}  {each['commit'][:8]}", each, names)
    if issue["labels"]:
        yield clean_line(f"{_('Labels')}: {', '.join(issue['labels'])}")
    if issue["assignees"]:
        yield f"{_('Assignees')}: {', '.join(map(names.name, issue['assignees']))}"
    yield from _body(issue)
    for event in issue["events"]:
        yield "\n" + _signed(event["id"][:9], event, names)
        yield from (clean_line(each) for each in _changes(event["change"], names))
        for each in _changes(event["ignored"], names):
            yield clean_line(f"{each} ({_('does not count')})")
        if review := event["review"]:
            verdict = _("Approved") if review["verdict"] == "approve" else _("Changes requested")
            yield f"{verdict}: {review['commit'][:8]}"
        if line := event["line"]:
            side = "-" * (line["side"] == "old")
            yield clean_line(f"{line['commit'][:8]} {line['path']}:{side}{line['number']}")
        yield from _body(event)


def _signed(called: str, said: dict[str, Any], names: Names) -> str:
    return f"{called}  {names.name(said['author'])}  {WORDS.moment(said['createdMs'] / 1000)}"


def _body(said: dict[str, Any]) -> Iterator[str]:
    if said["text"]:
        yield indent(clean_block(said["text"]), "    ")
    if said["reactions"]:
        yield clean_line(", ".join(f"{sign} {len(who)}" for sign, who in said["reactions"].items()))


def _changes(change: dict[str, Any], names: Names) -> Iterator[str]:
    if "open" in change or "merged" in change:
        state = (
            _("Merged") if "merged" in change else _("Reopened") if change["open"] else _("Closed")
        )
        yield f"{state} {change.get('object', '')[:8]}"
    if "draft" in change:
        yield _("Draft") if change["draft"] else _("Ready for review")
    if "title" in change:
        yield f"{_('Title')}: {change['title']}"
    if "text" in change:
        yield _("Description changed")
    for label, is_set in change.get("labels", {}).items():
        yield f"{_('Labels')}: {'-+'[is_set]}{label}"
    for feed, is_set in change.get("assignees", {}).items():
        yield f"{_('Assignees')}: {'-+'[is_set]}{names.name(feed)}"
