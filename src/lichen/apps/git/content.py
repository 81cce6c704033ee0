"""The messages of repositories, as git-ssb (npm: ssb-git-repo) writes them.

Parsing is lenient: a member of the wrong type is treated as absent, and so is a ref whose name git
or a terminal would misread.
"""

import re
from collections.abc import Mapping
from typing import TypeGuard

import msgspec

from lichen.apps.git.limits import CHECKERS_MAX, MAINTAINERS_MAX, REF_BYTES_MAX, STAND_IN_FILES_MAX
from lichen.feed.canonical import JsonValue
from lichen.feed.message import BlobId, FeedId, MsgId
from lichen.feed.refs import is_blob_id, is_feed_id, is_msg_id
from lichen.text.pinned import mask_new_characters

Content = dict[str, JsonValue]
Refs = dict[str, str | None]
"""Maps ref names to object ids. None deletes the ref."""

HEADS = "refs/heads/"
ALL_BRANCHES = "refs/heads/*"
PROPOSALS = "refs/proposals/"
REQUESTS = "refs/for/"
REQUEST_PREFIX = "pr-"
"""Begins the name of the branch that a push to ``refs/for/…`` creates."""
MARK_CHARACTERS = 12
"""The beginning of an id that stands for a maintainer: 66 bits. Whole ids would not fit."""
EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904"
_EMPTY_PACK = "&47hwmsDkBO4rXpJgiKY4dfJDoGB7oL/7wiimQsZL5wI=.sha256"
_SHA = re.compile(r"(?!0{40})[0-9a-f]{40}")
_NOT_IN_REF = re.compile(r"[ ~^:?*\[\\]|\.\.|@\{|/[/.]|\.lock(/|$)|[/.]$|^refs/[^/]+/-")
_CONFLICT = re.compile(r"(refs/[^/]+/)conflict-[0-9a-f]{8}/(.+)")
_JOINERS = dict.fromkeys((0x200C, 0x200D))


class File(msgspec.Struct, frozen=True):
    """A pack, an index or stand-ins in a blob. ``key`` is its decryption key in base64, if any."""

    link: BlobId
    key: str = ""


class Update(msgspec.Struct, frozen=True):
    """A ``git-update``. It depends on the packs of ``needs``, and is ordered behind ``after``."""

    key: MsgId
    author: FeedId
    sequence: int
    claimed_ms: float = 0
    refs: Refs = {}
    after: tuple[MsgId, ...] = ()
    needs: tuple[MsgId, ...] = ()
    packs: tuple[File, ...] = ()
    indexes: tuple[File, ...] = ()
    head: str | None = None
    is_partial: bool = False
    """More messages of the same push follow."""
    is_proposal: bool = False
    """The push did not move the refs for its author, so git did not check it against others."""
    applied: dict[str, int] = {}
    """Up to which sequence a maintainer had applied each person's pushes, by ``mark_of``."""
    team: MsgId | None = None
    """The last list that its author knew, or else the repository. Older programs omit both."""
    stand_in_files: tuple[File, ...] = ()
    """The files that make it a republication; see ``stand_ins.py``."""


class Message(msgspec.Struct, frozen=True):
    """A message, decrypted if it has ``recps``: its readers, or its group."""

    key: MsgId
    author: FeedId
    sequence: int
    received_no: int
    claimed_ms: float
    shown_ms: float
    content: Content
    recps: tuple[str, ...]


class Repo(msgspec.Struct, frozen=True, rename="camel"):
    """A repository. ``name`` is the viewer's name for it: never empty, and never published."""

    id: MsgId
    url: str
    owner: FeedId
    name: str
    description: str
    upstream: MsgId | None
    recps: tuple[str, ...]
    created_ms: float
    received_no: int
    founder: FeedId | None = None
    """Who created it, if that is not the present ``owner``."""

    @property
    def author(self) -> FeedId:
        """Return who created it."""
        return self.founder or self.owner

    @property
    def group(self) -> str | None:
        """Return the private group that reads it, if any."""
        return next((each for each in self.recps if not is_feed_id(each)), None)

    @property
    def is_private(self) -> bool:
        """Return whether its messages and packs are encrypted."""
        return bool(self.recps)

    def may_include(self, other: Repo) -> bool:
        """Return whether its readers may all read another repository, as forks and merges need."""
        return not other.is_private or (self.is_private and {*self.recps} <= {*other.recps})


class MaintainerList(msgspec.Struct, frozen=True):
    """A ``git-maintainers`` message: whose pushes count for its author, and how many must agree."""

    people: tuple[FeedId, ...] = ()
    threshold: int | None = None
    checkers: tuple[FeedId, ...] = ()
    until: dict[str, int] = {}
    """The last sequences of the previous team, by ``mark_of``. The list applies after them."""
    cancel: dict[str, int] = {}
    """The last sequences that count of former maintainers, by ``mark_of``."""
    owner: FeedId | None = None
    """To whom it hands the repository over."""
    follows: MsgId | None = None
    """The list that handed the repository over to its author."""


def mark_of(feed: str) -> str:
    """Return the key under which a message lists a maintainer's sequence."""
    return feed[:MARK_CHARACTERS]


def is_echo(content: Mapping[str, JsonValue]) -> bool:
    """Return whether an update only repeats the state, for programs that know no ``until``."""
    return content.get("echo") is True


def is_sha(value: object) -> TypeGuard[str]:
    """Return whether a value is a full git object id."""
    return isinstance(value, str) and _SHA.fullmatch(value) is not None


def is_ref_name(name: object) -> TypeGuard[str]:
    """Return whether a ref name is valid for git, is not an option and has no hidden characters."""
    return (
        isinstance(name, str)
        and name.startswith("refs/")
        and name.count("/") > 1
        and not name.startswith((PROPOSALS, REQUESTS))
        and name != f"{HEADS}HEAD"
        and mask_new_characters(name).translate(_JOINERS).isprintable()
        and len(name.encode()) <= REF_BYTES_MAX
        and _NOT_IN_REF.search(name) is None
    )


def conflict_base(name: str) -> str | None:
    """Return the ref of whose conflict a ref preserves one side; None for any other name."""
    found = _CONFLICT.fullmatch(name)
    return found[1] + found[2] if found else None


def parse_update(
    key: MsgId, author: FeedId, sequence: int, claimed_ms: float, content: Mapping[str, JsonValue]
) -> Update:
    """Parse a ``git-update``."""
    given = content.get("refs")
    head = None if is_echo(content) else content.get("head")
    team = content.get("team")
    refs: Refs = {}
    for name, sha in given.items() if isinstance(given, dict) else ():
        if is_ref_name(name) and (sha is None or is_sha(sha)):
            refs[name] = sha
    if is_echo(content):  # it ends a conflict for older programs, so the loser must have a branch
        refs = {name: sha for name, sha in refs.items() if sha and conflict_base(name)}
    needs = _messages(content.get("repoBranch"))
    if "refsBranch" not in content:  # git-ssb's original schema
        needs += _messages(content.get("branch"))
    return Update(
        key,
        author,
        sequence,
        claimed_ms,
        refs,
        after=(*needs, *_messages(content.get("refsBranch"))),
        needs=needs,
        packs=_files(content.get("packs")),
        indexes=_files(content.get("indexes")),
        head=head if is_ref_name(head) and head.startswith(HEADS) else None,
        is_partial=content.get("partial") is True,
        is_proposal=content.get("proposal") is True,
        applied=_sequences(content.get("applied")),
        team=team if is_msg_id(team) else None,
        stand_in_files=_files(content.get("standIns"))[:STAND_IN_FILES_MAX],
    )


def parse_maintainers(content: Mapping[str, JsonValue]) -> MaintainerList:
    """Parse a ``git-maintainers``."""
    threshold = content.get("threshold")
    owner = content.get("owner")
    follows = content.get("follows")
    return MaintainerList(
        _people(content.get("maintainers"))[:MAINTAINERS_MAX],
        threshold if type(threshold) is int and threshold > 0 else None,
        checkers=_people(content.get("checkers"))[:CHECKERS_MAX],
        until=_sequences(content.get("until")),
        cancel=_sequences(content.get("cancel")),
        owner=owner if is_feed_id(owner) else None,
        follows=follows if is_msg_id(follows) else None,
    )


def encode_maintainers(repo: MsgId, given: MaintainerList) -> Content:
    """Return a ``git-maintainers``."""
    content: Content = {"type": "git-maintainers", "repo": repo}
    content |= {"maintainers": [*given.people], "threshold": given.threshold}
    optional: Content = {
        "checkers": [*given.checkers],
        "until": {**given.until},
        "cancel": {**given.cancel},
        "owner": given.owner,
        "follows": given.follows,
    }
    return content | {name: value for name, value in optional.items() if value}


def is_star(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a vote is positive."""
    vote = content.get("vote")
    value = vote.get("value") if isinstance(vote, dict) else None
    return isinstance(value, int | float) and value > 0


def text_in(content: JsonValue | Mapping[str, JsonValue], name: str) -> str:
    """Return a member if it is a string, else ""."""
    text = content.get(name) if isinstance(content, Mapping) else None
    return text if isinstance(text, str) else ""


def listed(value: JsonValue) -> list[JsonValue]:
    """Return a member that may be a list, a single item or absent as a list."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _people(value: JsonValue) -> tuple[FeedId, ...]:
    return tuple(dict.fromkeys(filter(is_feed_id, listed(value))))


def _sequences(value: JsonValue) -> dict[str, int]:
    pairs = value.items() if isinstance(value, dict) else ()
    return {mark_of(feed): last for feed, last in pairs if type(last) is int and last >= 0}


def _messages(value: JsonValue) -> tuple[MsgId, ...]:
    return tuple(filter(is_msg_id, listed(value)))


def _files(value: JsonValue) -> tuple[File, ...]:
    return tuple(
        File(link, str(each.get("key") or ""))
        for each in listed(value)
        if isinstance(each, dict) and is_blob_id(link := each.get("link")) and link != _EMPTY_PACK
    )
