"""The messages of issues and pull requests, as ssb-issues and ssb-pull-requests write them.

Those are the npm packages behind git-ssb, with which Lichen shares its discussions. A message of
the type ``ISSUE`` or ``PULL`` opens one. Later messages change it with an *item* in their list
``issues``, which names it in ``link``. This module only parses and encodes; ``rules.py`` decides
whose changes count. ``docs/reference/messages.md`` lists all members.

A pull request asks to merge its *head* branch into its *base* branch. Each commit that the head
points to while the request is open is a *revision*.

Parsing is lenient, since anybody can publish anything: a member of the wrong type is treated as
absent.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Annotated, Literal

import msgspec

from lichen.apps.git.content import HEADS, Content, as_list, is_ref_name, text_in
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import ApiError
from lichen.text.lines import clean_line
from lichen.text.pinned import mask_new_characters, pinned_line
from lichen.words import N_

ISSUE = "issue"
PULL = "pull-request"
LIKE = "👍"
"""The default reaction, which also stands for a vote whose expression is a word."""
TITLE_CHARACTERS_MAX = 250
"""git-ssb truncates titles to this length."""
LABEL_CHARACTERS_MAX = 40
"""Several labels must fit on one line of a list."""
CLOSING = re.compile(
    r"\b(?:(?:clos|resolv)(?:e[sd]?|ing)|fix(?:e[sd]|ing)?):?\s+(?:issue\s+)?(%[a-z0-9+/]{6,43})",
    re.IGNORECASE | re.ASCII,
)
"""Matches a closing keyword in a commit or a description, and captures the prefix of an id.

An example is ``Fixes %Kwa6Ey``. A whole id has 43 such characters before its ``=.sha256``.
"""

_Sha = Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{40}\Z")]


class LinePosition(msgspec.Struct, frozen=True):
    """A line in the diff of a revision."""

    commit: _Sha
    """The revision, also for a line on the old side."""
    path: str
    number: Annotated[int, msgspec.Meta(ge=1, lt=1 << 31)]
    side: Literal["old", "new"] = "new"
    """Whether ``number`` counts in the file before the change, or in the revision."""


class Review(msgspec.Struct, frozen=True, omit_defaults=True):
    """A verdict on a revision."""

    commit: _Sha
    verdict: Literal["approve", "changes"]
    """``changes`` requests changes."""
    base: str | None = None
    """The base that the reviewer saw; None for the one with which the request was opened."""


class IssueChange(msgspec.Struct, frozen=True, omit_defaults=True):
    """A change of an issue: one item of a message's ``issues``. What is None stays as it is.

    ``labels`` and ``assignees`` add with true and remove with false.
    """

    open: bool | None = None
    merged: bool | None = None
    draft: bool | None = None
    title: str | None = None
    text: str | None = None
    labels: dict[str, bool] = {}
    assignees: dict[FeedId, bool] = {}
    object: str | None = None
    """The commit that closes the issue, or the revision that was merged."""
    base: str | None = None
    """The new base.

    With ``merged``, the branch that was merged into; null for the original base.
    """
    pull: MsgId | None = None
    """The pull request whose merge closes the issue."""


def parse_as[Value](kind: type[Value], value: object) -> Value | None:
    """Return a member of a message as the given type; None if it does not fit that type."""
    with suppress(msgspec.ValidationError):
        return msgspec.convert(value, kind)
    return None


def parse_text(content: Mapping[str, JsonValue]) -> tuple[str, str]:
    """Return the title and description. The title is the first line, or the legacy ``title``."""
    title = text_in(content, "title")
    text = text_in(content, "text").strip()
    if not title:
        title, _, rest = text.partition("\n")
        # A first line that is too long for a title, or has a Markdown link, stays in the
        # description.
        if len(title) <= TITLE_CHARACTERS_MAX and "](" not in title:
            text = rest.strip("\r\n")
    return clean_line(re.sub(r"^#+ ", "", title), TITLE_CHARACTERS_MAX), text


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the original title of an issue."""
    return parse_text(content)[0]


def item_about(issue_id: MsgId, content: Content) -> Content:
    """Return the item with which a message changes an issue; empty if there is none."""
    for item in as_list(content.get("issues")):
        if isinstance(item, dict) and item.get("link") == issue_id:
            return item
    if content.get("issue") == issue_id:  # git-ssb's original schema
        return {name: content.get(name) for name in ("open", "title")}
    return {}


def parse_change(item: Content) -> IssueChange:
    """Parse an item of ``issues``."""
    labels = parse_as(dict[str, bool], item.get("labels")) or {}
    people = parse_as(dict[str, bool], item.get("assignees")) or {}
    commit = text_in(item, "object")
    base = text_in(item, "base")
    pull_id = item.get("pull")
    return IssueChange(
        open=parse_as(bool, item.get("open")),
        merged=parse_as(bool, item.get("merged")) or None,  # false means nothing; ``open`` reopens
        draft=parse_as(bool, item.get("draft")),
        title=clean_line(text_in(item, "title"), TITLE_CHARACTERS_MAX) or None,
        text=parse_as(str, item.get("text")),
        labels={name: labels[raw_name] for raw_name in labels if (name := label_of(raw_name))},
        assignees={feed: is_set for feed, is_set in people.items() if is_feed_id(feed)},
        object=commit if re.fullmatch("[0-9a-f]{40}", commit) else None,
        base=base if is_ref_name(HEADS + base) else None,
        pull=pull_id if is_msg_id(pull_id) else None,
    )


def label_of(text: str) -> str:
    """Normalise a label for comparison and display. The result is empty if nothing is left."""
    # Characters newer than Unicode 14 are masked, so that every Python gives the same label.
    lowered = mask_new_characters(text).lower()
    # Commas separate labels in forms.
    return pinned_line(lowered.replace(",", " "), LABEL_CHARACTERS_MAX)


def checked_title(title: str) -> str:
    """Return a title as one line. Raises ApiError if it is empty or too long."""
    line = clean_line(title, TITLE_CHARACTERS_MAX)
    if not line or len(title) > TITLE_CHARACTERS_MAX:
        message = N_("Give a title of at most {most} characters.", most=TITLE_CHARACTERS_MAX)
        raise ApiError("usage", message)
    return line


def encode_text(title: str, text: str) -> str:
    """Return the ``text`` member, whose first line git-ssb uses as the title. Raises ApiError."""
    return f"{checked_title(title)}\n\n{text}".strip()


def encode_pull(repo: MsgId, base: str, head_repo: MsgId, head: str, commit: str) -> Content:
    """Return the content of a pull request, without its text.

    ``commit`` is the present tip of ``head``, and becomes the first revision.
    """
    content: Content = {"type": PULL, "project": repo, "repo": repo, "branch": base}
    return content | {"head_repo": head_repo, "head_branch": head, "head_commit": commit}
