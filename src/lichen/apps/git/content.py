"""The messages of repositories, as git-ssb (npm: ssb-git-repo) writes them, and their parsers.

git-ssb is the JavaScript program whose format Lichen shares and extends; see "Git" in
``docs/reference/messages.md``. A ``git-repo`` creates a repository. A push is a chain of one or
more ``git-update`` messages, which set refs and name *packs*: files of git objects, stored as
blobs. A ``git-maintainers`` message is a *list* of the people whose pushes count. Any other push is
a *proposal*. An *older program* is git-ssb or Lichen 0.4.0, which know only some of the members.

Anybody can write these messages, so parsing is lenient: a member of the wrong type is treated as
absent, and so is a ref whose name git or a terminal would misread. ``rules.py`` and
``team/rules.py`` decide what the parsed messages mean.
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
"""Stands for every branch in ``api.Open.tracked``."""
PROPOSALS = "refs/proposals/"
"""Where Lichen offers the pushes that do not count. No message may set such a ref."""
REQUESTS = "refs/for/"
"""A push to ``refs/for/BRANCH`` opens a pull request. No message may set such a ref."""
REQUEST_PREFIX = "pr-"
"""Begins the name of the branch that a push to ``refs/for/…`` creates."""
ID_PREFIX_CHARACTERS = 12
"""How much of a feed id stands for a maintainer in a message: ``@`` and 66 bits.

Whole ids of a full team would not fit into one message.
"""
EMPTY_TREE = "4b825dc642cb6eb9a060e54bf8d69288fbee4904"
"""Git's id of the tree without files."""
_EMPTY_PACK = "&47hwmsDkBO4rXpJgiKY4dfJDoGB7oL/7wiimQsZL5wI=.sha256"
"""The blob id of the pack without objects, which nobody needs to fetch."""
_SHA = re.compile(r"(?!0{40})[0-9a-f]{40}")
"""An object id. Forty zeros are git's way to say "no object"."""
_NOT_IN_REF = re.compile(r"[ ~^:?*\[\\]|\.\.|@\{|/[/.]|\.lock(/|$)|[/.]$|^refs/[^/]+/-")
"""What git-check-ref-format(1) forbids, and a short name that begins like an option."""
_CONFLICT = re.compile(r"(refs/[^/]+/)conflict-[0-9a-f]{8}/(.+)")
"""The ref that preserves the losing side of a conflict; see ``rules.conflict_ref``."""
_JOINERS = dict.fromkeys((0x200C, 0x200D))
"""Removes the two zero-width joiners, which a ref's name may have although they do not print."""


class File(msgspec.Struct, frozen=True):
    """A blob that an update names: a pack, a pack's index, or a file of stand-ins."""

    link: BlobId
    key: str = ""
    """The decryption key in base64; empty in a public repository."""


class Update(msgspec.Struct, frozen=True):
    """A parsed ``git-update``. ``key`` is the id of the message."""

    key: MsgId
    author: FeedId
    sequence: int
    claimed_ms: float = 0
    """The time that its author gave, which may be false."""
    refs: Refs = {}
    after: tuple[MsgId, ...] = ()
    """The updates that it is ordered behind: ``needs``, and those in ``refsBranch``."""
    needs: tuple[MsgId, ...] = ()
    """The updates whose packs it builds on, from ``repoBranch``."""
    packs: tuple[File, ...] = ()
    indexes: tuple[File, ...] = ()
    """The index of each pack. git-ssb needs them; Lichen indexes fetched packs itself."""
    head: str | None = None
    """The default branch that it sets; None leaves that unchanged."""
    is_partial: bool = False
    """More messages of the same push follow."""
    is_proposal: bool = False
    """The push did not move the refs for its author, so git did not check it against others."""
    applied: dict[str, int] = {}
    """Up to which sequence a maintainer had applied each person's pushes, by ``id_prefix_of``.

    A link shows only that a message had arrived, so the push replaces no more than this.
    """
    team: MsgId | None = None
    """The id of the last list that its author knew, or else of the repository.

    Older programs write neither this nor ``applied``.
    """
    stand_in_files: tuple[File, ...] = ()
    """Files that describe former maintainers' updates, for readers who lack those.

    They make it a *republication*; see ``stand_ins.py``.
    """


class Message(msgspec.Struct, frozen=True):
    """A stored message of any type, with its content decrypted if it is private."""

    key: MsgId
    author: FeedId
    sequence: int
    received_no: int
    """The message's position in this peer's log."""
    claimed_ms: float
    shown_ms: float
    """The time to show: the claimed one if that is believable, else the time of receipt."""
    content: Content
    recps: tuple[str, ...]
    """The feeds that can read it, or the id of its private group; empty if it is public."""


class Repo(msgspec.Struct, frozen=True, rename="camel"):
    """A repository. ``name`` is the viewer's name for it: never empty, and never published."""

    id: MsgId
    url: str
    owner: FeedId
    name: str
    description: str
    upstream: MsgId | None
    """The repository of which it is a fork."""
    recps: tuple[str, ...]
    """The repository's readers, or the id of the private group that reads it; empty if public."""
    created_ms: float
    received_no: int
    founder: FeedId | None = None
    """Who created it, if that is not the present ``owner``."""

    @property
    def author(self) -> FeedId:
        """Return who created the repository, even after a hand-over to another owner."""
        return self.founder or self.owner

    @property
    def group(self) -> str | None:
        """Return the private group that reads it, if any."""
        return next((recipient for recipient in self.recps if not is_feed_id(recipient)), None)

    @property
    def is_private(self) -> bool:
        """Return whether the repository's messages and packs are encrypted."""
        return bool(self.recps)

    def may_include(self, other: Repo) -> bool:
        """Return whether all readers of this repository may read ``other``.

        A fork or merge must not show a private repository's commits to further people.
        """
        return not other.is_private or (self.is_private and {*self.recps} <= {*other.recps})


class MaintainerList(msgspec.Struct, frozen=True):
    """A ``git-maintainers`` message: whose pushes count, and how many must agree.

    The owner's lists apply to everybody, and anybody else's only to its author.
    """

    people: tuple[FeedId, ...] = ()
    threshold: int | None = None
    """How many maintainers must push a commit before a ref moves.

    None is 1 in an owner's list; in anybody else's it leaves the owner's threshold in force.
    """
    checkers: tuple[FeedId, ...] = ()
    """The bots whose reviews are shown as checks."""
    until: dict[str, int] = {}
    """The last sequence of each member of the previous team, by ``id_prefix_of``.

    The list applies after these. If it is empty, the list applies to the whole history.
    """
    cancel: dict[str, int] = {}
    """For former maintainers, by ``id_prefix_of``: the last sequence that still counts."""
    owner: FeedId | None = None
    """To whom it hands the repository over."""
    follows: MsgId | None = None
    """The list that handed the repository over to its author."""


def id_prefix_of(feed: str) -> str:
    """Return the id prefix under which a message lists a maintainer's sequence."""
    return feed[:ID_PREFIX_CHARACTERS]


def is_echo(content: Mapping[str, JsonValue]) -> bool:
    """Return whether an update is an *echo*, in which the owner repeats a former maintainer's refs.

    It is for older programs, which know no ``MaintainerList.until`` and so would get other refs.
    """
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
        # Masked, so that peers with different versions of Unicode agree on which refs exist.
        and mask_new_characters(name).translate(_JOINERS).isprintable()
        and len(name.encode()) <= REF_BYTES_MAX
        and _NOT_IN_REF.search(name) is None
    )


def conflict_base(name: str) -> str | None:
    """Return ``refs/heads/X`` for ``refs/heads/conflict-ID/X``, and likewise for tags.

    Such a ref preserves the push that lost a conflict on X. For any other name, return None.
    """
    match = _CONFLICT.fullmatch(name)
    return match[1] + match[2] if match else None


def parse_update(
    key: MsgId, author: FeedId, sequence: int, claimed_ms: float, content: Mapping[str, JsonValue]
) -> Update:
    """Parse a ``git-update``, leaving out the refs, links and files that are not valid."""
    raw_refs = content.get("refs")
    head = None if is_echo(content) else content.get("head")
    team = content.get("team")
    refs: Refs = {}
    if isinstance(raw_refs, dict):
        for name, sha in raw_refs.items():
            if is_ref_name(name) and (sha is None or is_sha(sha)):
                refs[name] = sha
    # An echo is not a real push, so only its branches of conflicts are taken. It ends a conflict
    # for older programs, and so the loser must have a branch.
    if is_echo(content):
        refs = {name: sha for name, sha in refs.items() if sha and conflict_base(name)}
    needs = _message_ids(content.get("repoBranch"))
    if "refsBranch" not in content:  # git-ssb's original schema
        needs += _message_ids(content.get("branch"))
    return Update(
        key=key,
        author=author,
        sequence=sequence,
        claimed_ms=claimed_ms,
        refs=refs,
        after=(*needs, *_message_ids(content.get("refsBranch"))),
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
        _feed_ids(content.get("maintainers"))[:MAINTAINERS_MAX],
        threshold if type(threshold) is int and threshold > 0 else None,
        checkers=_feed_ids(content.get("checkers"))[:CHECKERS_MAX],
        until=_sequences(content.get("until")),
        cancel=_sequences(content.get("cancel")),
        owner=owner if is_feed_id(owner) else None,
        follows=follows if is_msg_id(follows) else None,
    )


def encode_maintainers(repo_id: MsgId, maintainers: MaintainerList) -> Content:
    """Return the content of a ``git-maintainers``, without the optional members that are empty."""
    content: Content = {"type": "git-maintainers", "repo": repo_id}
    content |= {"maintainers": [*maintainers.people], "threshold": maintainers.threshold}
    optional: Content = {
        "checkers": [*maintainers.checkers],
        "until": {**maintainers.until},
        "cancel": {**maintainers.cancel},
        "owner": maintainers.owner,
        "follows": maintainers.follows,
    }
    return content | {name: value for name, value in optional.items() if value}


def is_star(content: Mapping[str, JsonValue]) -> bool:
    """Return whether a ``vote`` message is positive, which stars the repository that it links."""
    vote = content.get("vote")
    value = vote.get("value") if isinstance(vote, dict) else None
    return isinstance(value, int | float) and value > 0


def text_in(content: JsonValue | Mapping[str, JsonValue], name: str) -> str:
    """Return the member ``name`` of a content if it is a string, else ""."""
    text = content.get(name) if isinstance(content, Mapping) else None
    return text if isinstance(text, str) else ""


def as_list(value: JsonValue) -> list[JsonValue]:
    """Return a member as a list: ``[]`` if it is absent, and ``[value]`` for a single item."""
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _feed_ids(value: JsonValue) -> tuple[FeedId, ...]:
    return tuple(dict.fromkeys(filter(is_feed_id, as_list(value))))


def _sequences(value: JsonValue) -> dict[str, int]:
    """Parse a table of sequences by id prefix. ``type(…) is int`` keeps booleans out."""
    pairs = value.items() if isinstance(value, dict) else ()
    return {id_prefix_of(feed): last for feed, last in pairs if type(last) is int and last >= 0}


def _message_ids(value: JsonValue) -> tuple[MsgId, ...]:
    return tuple(filter(is_msg_id, as_list(value)))


def _files(value: JsonValue) -> tuple[File, ...]:
    return tuple(
        File(link, str(entry.get("key") or ""))
        for entry in as_list(value)
        if isinstance(entry, dict) and is_blob_id(link := entry.get("link")) and link != _EMPTY_PACK
    )
