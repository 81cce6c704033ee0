"""The messages of issues and pull requests, as ssb-issues and ssb-pull-requests write them.

Parsing is lenient: a member of the wrong type is treated as absent.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import Annotated, Literal

import msgspec

from lichen.apps.git.content import HEADS, Content, is_ref_name, listed, text_in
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
TITLE_CHARACTERS_MAX = 250
"""git-ssb truncates titles to this length."""
LABEL_CHARACTERS_MAX = 40
"""Several labels must fit on one line of a list."""
CLOSING = re.compile(
    r"\b(?:(?:clos|resolv)(?:e[sd]?|ing)|fix(?:e[sd]|ing)?):?\s+(?:issue\s+)?(%[a-z0-9+/]{6,43})",
    re.IGNORECASE | re.ASCII,
)
"""Matches a closing keyword in a commit or a description, and captures the prefix of an id."""

_Sha = Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f]{40}\Z")]


class LinePosition(msgspec.Struct, frozen=True):
    """A line in the diff of a revision."""

    commit: _Sha
    path: str
    number: Annotated[int, msgspec.Meta(ge=1, lt=1 << 31)]
    side: Literal["old", "new"] = "new"


class Review(msgspec.Struct, frozen=True, omit_defaults=True):
    """A verdict on a revision."""

    commit: _Sha
    verdict: Literal["approve", "changes"]
    base: str | None = None
    """The base that the reviewer saw; None for the one with which the request was opened."""


class IssueChange(msgspec.Struct, frozen=True, omit_defaults=True):
    """An item of ``issues``. ``labels`` and ``assignees`` add with true and remove with false."""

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
    """The new base. With ``merged``, the branch that was merged into, unless it is the first."""
    pull: MsgId | None = None
    """The pull request whose merge closes the issue."""


def parse_as[Value](kind: type[Value], value: object) -> Value | None:
    """Return a member as the given type; None if it has another."""
    with suppress(msgspec.ValidationError):
        return msgspec.convert(value, kind)
    return None


def parse_text(content: Mapping[str, JsonValue]) -> tuple[str, str]:
    """Return the title and description. The title is the first line, or the legacy ``title``."""
    title = text_in(content, "title")
    text = text_in(content, "text").strip()
    if not title:
        title, _, rest = text.partition("\n")
        if len(title) <= TITLE_CHARACTERS_MAX and "](" not in title:
            text = rest.strip("\r\n")
    return clean_line(re.sub(r"^#+ ", "", title), TITLE_CHARACTERS_MAX), text


def title_of(content: Mapping[str, JsonValue]) -> str:
    """Return the original title of an issue."""
    return parse_text(content)[0]


def item_about(issue: MsgId, content: Content) -> Content:
    """Return the item of a message that changes this issue; empty if there is none."""
    for item in listed(content.get("issues")):
        if isinstance(item, dict) and item.get("link") == issue:
            return item
    if content.get("issue") == issue:  # git-ssb's original schema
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
        parse_as(bool, item.get("open")),
        parse_as(bool, item.get("merged")) or None,
        parse_as(bool, item.get("draft")),
        clean_line(text_in(item, "title"), TITLE_CHARACTERS_MAX) or None,
        parse_as(str, item.get("text")),
        {name: labels[each] for each in labels if (name := label_of(each))},
        {feed: is_set for feed, is_set in people.items() if is_feed_id(feed)},
        commit if re.fullmatch("[0-9a-f]{40}", commit) else None,
        base=base if is_ref_name(HEADS + base) else None,
        pull=pull_id if is_msg_id(pull_id) else None,
    )


def label_of(text: str) -> str:
    """Normalise a label for comparison and display."""
    lowered = mask_new_characters(text).lower()
    return pinned_line(lowered.replace(",", " "), LABEL_CHARACTERS_MAX)


def checked_title(title: str) -> str:
    """Return a title as one line. Raises ApiError."""
    line = clean_line(title, TITLE_CHARACTERS_MAX)
    if not line or len(title) > TITLE_CHARACTERS_MAX:
        words = N_("Give a title of at most {most} characters.", most=TITLE_CHARACTERS_MAX)
        raise ApiError("usage", words)
    return line


def encode_text(title: str, text: str) -> str:
    """Return the ``text`` member, whose first line git-ssb uses as the title. Raises ApiError."""
    return f"{checked_title(title)}\n\n{text}".strip()


def encode_pull(repo: MsgId, base: str, head_repo: MsgId, head: str, commit: str) -> Content:
    """Return the content of a pull request, without its text."""
    content: Content = {"type": PULL, "project": repo, "repo": repo, "branch": base}
    return content | {"head_repo": head_repo, "head_branch": head, "head_commit": commit}
