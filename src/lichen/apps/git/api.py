"""The requests and results of the ``git.*`` methods for repositories.

``service.py`` and ``team/service.py`` answer them, and the docstrings become the API's reference.
``IS_PRIVATE`` says that a method publishes nothing unencrypted, so it need not refuse ``recps``.

``repo`` is always a repository's URL, id, id prefix or name. Progress, warnings and notes are
phrases in the form that ``lichen.words.parse_phrase`` reads.

The *user* is this peer's owner, and the *owner* the repository's. The pushes of *maintainers* move
refs, and any other is a *proposal*. A push publishes *updates* (messages) and *packs* (files of git
objects). A peer *keeps* a repository by fetching the packs that it needs, and storing them for
others. A *scratch* repository is a temporary one that borrows the objects of the peer's bare
repository.
"""

from typing import Annotated, Literal

import msgspec

from lichen.apps.git.content import Refs, Repo
from lichen.apps.git.rules import Claim, Conflict
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import N_, ApiError, Json, PathToRead, Request, StreamRequest
from lichen.words import Phrase

Count = Annotated[int, msgspec.Meta(ge=0, le=2**62)]
Role = Literal["reader", "member", "former", "host", "removed"]

ROLES: dict[Role, Phrase] = {
    "reader": N_("reader"),
    "member": N_("member of the circle"),
    "former": N_("not in the circle, but has its key"),
    "host": N_("host of a reader, and so has their key"),
    "removed": N_("removed for good; reads only what was written before"),
}


class Reader(msgspec.Struct, frozen=True):
    """Somebody who can decrypt a private repository, and why."""

    id: FeedId
    role: Role


class ListedRepo(Repo, frozen=True, kw_only=True):
    """A repository, and whether this peer keeps it."""

    is_kept: bool
    """The user has created, cloned or starred it, so the peer keeps it up to date."""


class CreatedRepo(Repo, frozen=True):
    """A new repository, and who has its key if it is private."""

    readers: list[Reader] = []


class ForkedRepo(Repo, frozen=True, kw_only=True):
    """A repository in a tree of forks. The root has depth 0."""

    depth: int


class StarredRepo(Repo, frozen=True, kw_only=True):
    """A repository, and whether the user has starred it."""

    is_starred: bool


class CommitTitle(msgspec.Struct, frozen=True):
    """A commit as a push lists it."""

    sha1: str
    title: str


class LoggedPush(msgspec.Struct, frozen=True, rename="camel"):
    """A push as its author describes it."""

    id: MsgId
    repo: str | None
    author: FeedId
    pushed_ms: float
    received_no: int
    refs: Refs
    """The new value of each ref; null if it was deleted."""
    commits: list[CommitTitle]
    commits_more: int
    """The number of commits that are not listed."""


class Branch(msgspec.Struct, frozen=True):
    """The default branch, if there is one, and the updates that the call published."""

    branch: str | None
    """The name without ``refs/heads/``; null if that branch does not exist yet."""
    updates: list[MsgId]


class Proposal(Claim, frozen=True):
    """A push that does not count. It can be fetched as ``ref``."""

    ref: str


class People(msgspec.Struct, frozen=True):
    """Whose pushes count, and what others have pushed."""

    owner: FeedId
    named: tuple[FeedId, ...]
    """The maintainers on the owner's list."""
    added: tuple[FeedId, ...]
    """The maintainers on the user's own list, which applies only on this peer."""
    counted: tuple[FeedId, ...]
    """The owner, ``named`` and ``added``, without blocked people. Their pushes move refs."""
    threshold: int
    """How many maintainers must push a commit before a branch moves."""
    pushers: list[FeedId]
    """The people who have pushed a ref, whether that counts or not."""
    proposals: list[Proposal]
    """The last 500."""
    conflicts: list[Conflict]
    withheld: list[FeedId]
    """People whose packs exceed the allowance for strangers."""
    holders: dict[FeedId, float]
    """The peers that confirmed a full copy, and when (ms)."""
    warnings: list[Json]
    former: list[FeedId] = []
    """Former maintainers, whose earlier work still counts."""
    checkers: tuple[FeedId, ...] = ()
    """The bots whose reviews are shown as checks."""
    readers: list[Reader] = []
    """Everybody who is known to have a key, if it is private."""
    moved: Refs = {}
    """The new value of each ref that the call's change moves; null if it disappears."""
    notes: list[Json] = []
    """What the call's change undoes and keeps."""
    feeds: list[FeedId] = []
    """Whose messages a clone needs: all owners, and maintainers who are not republished."""


class ReleaseFile(msgspec.Struct, frozen=True):
    """A file of a release. In a private repository, ``link`` includes the key."""

    name: str
    link: str


class ListedRelease(msgspec.Struct, frozen=True, rename="camel"):
    """A release. It stays at its ``commit`` when the tag moves."""

    id: MsgId
    author: FeedId
    created_ms: float
    tag: str
    commit: str
    title: str
    text: str
    files: list[ReleaseFile]


class Progress(msgspec.Struct, frozen=True):
    """A report while packs are being fetched."""

    progress: list[Json]


class Synced(msgspec.Struct, frozen=True, rename="camel"):
    """How much of a repository is stored, and which connected peers have a copy."""

    packs: int
    """How many packs the repository needs."""
    missing: int
    """How many of the needed packs are not stored."""
    id: MsgId
    is_complete: bool
    """Nothing is known to be missing that could move a ref."""
    holders: list[FeedId]
    """The peers that have confirmed a full copy during this call."""
    warnings: list[Json]


class Status(msgspec.Struct, frozen=True, rename="camel"):
    """Whether a repository may lack newer pushes here, and what to do about it."""

    is_complete: bool
    warnings: list[Json]


class Republished(msgspec.Struct, frozen=True, rename="camel"):
    """What a republication has published: a maintainer's copy of former maintainers' work."""

    people: list[FeedId]
    """The former maintainers and others on whose pushes the repository builds."""
    updates: list[MsgId]
    """Empty if there was nothing to publish."""
    objects: int
    """The number of git objects in those updates."""
    is_self_contained: bool
    """The present maintainers' pushes now give a clone the same refs as the team has."""
    former_owners: list[FeedId]
    """The earlier owners who have left the team. A clone still needs their messages."""


class Usage(msgspec.Struct, frozen=True):
    """The bytes that all bare repositories may use, and do use."""

    quota: int
    used: int


class Opening(msgspec.Struct, frozen=True, omit_defaults=True):
    """One step of opening a repository. It has progress, warnings or a path."""

    progress: list[Json] | None = None
    warnings: list[Json] | None = None
    path: str | None = None
    """The bare repository on which to run git, on the peer's machine."""
    scratch: bool = False
    """``path`` was made for this fetch, and the caller removes it."""
    unmerged: list[Json] | None = None
    """Before a push, those of ``warnings`` that it may end: about conflicts and late pushes."""
    cancelled: list[str] | None = None
    """With ``path``, commits that the owner has cancelled and that the default branch lacks."""


class Pushed(msgspec.Struct, frozen=True):
    """The updates that a push published."""

    updates: list[MsgId]
    reported: dict[str, str]
    """For each ref below ``refs/for/``, which opens a pull request, the ref that git reports."""
    notes: list[Json]
    unmerged: list[Json] = []
    """Warnings about the conflicts that are left, and pushes that a change of the team undid."""


class RepoChange[Result](Request[Result], kw_only=True):
    """A request that publishes for all readers of a repository."""

    recps: Json = None
    """Ignored in a private repository, whose readers are fixed. Refused in a public one."""

    def check_recps(self, repo: Repo) -> None:
        """Raise ApiError if the caller expects encryption, and the repository is public."""
        if self.recps and not repo.is_private:
            message = N_("{method} cannot encrypt, so it takes no recps.", method=self.METHOD)
            raise ApiError("usage", message)


class CreateRepo(Request[CreatedRepo]):
    """Publish an empty repository."""

    METHOD = "git.create"
    name: str
    description: str = ""
    recps: list[FeedId] | None = None
    """Makes it private, for these readers and the user. They cannot be changed later."""
    circle: str = ""
    """Makes it private, for all who have or get the key of this private circle."""


class Fork(RepoChange[Repo]):
    """Publish a fork for the same readers. It inherits each ref until that is pushed."""

    METHOD = "git.fork"
    repo: str
    name: str = ""
    """By default the original name of the upstream."""


class Get(Request[Repo]):
    """Return a repository. One whose owner is blocked is refused."""

    METHOD = "git.get"
    IS_PRIVATE = True
    repo: str


class ListRepos(StreamRequest[ListedRepo]):
    """List repositories, last received first."""

    METHOD = "git.list"
    IS_PRIVATE = True
    owner: FeedId | None = None
    """Only those that this person owns."""
    kept: bool = False
    """Only those that the user created, cloned or starred."""
    limit: Count = 100
    before: Count | None = None
    """The ``receivedNo`` below which the list continues."""


class Forks(StreamRequest[ForkedRepo]):
    """Yield a repository and the tree of its forks, depth first."""

    METHOD = "git.forks"
    IS_PRIVATE = True
    repo: str


class Log(StreamRequest[LoggedPush]):
    """List the pushes to a repository, or to all, last received first."""

    METHOD = "git.log"
    IS_PRIVATE = True
    repo: str | None = None
    limit: Count = 100
    before: Count | None = None
    """The ``receivedNo`` below which the list continues."""


class GetStatus(Request[Status]):
    """Return what is missing, unreadable or in conflict in a repository. It waits for no pack."""

    METHOD = "git.status"
    IS_PRIVATE = True
    repo: str


class Name(RepoChange[Repo]):
    """Publish a name for a repository. Names are ranked like those of people."""

    METHOD = "git.name"
    repo: str
    name: str


class DefaultBranch(RepoChange[Branch]):
    """Return the default branch, or change it as a maintainer; with a threshold, as the owner."""

    METHOD = "git.defaultBranch"
    repo: str
    branch: str = ""


class Star(RepoChange[StarredRepo]):
    """Star or unstar a repository. A starred repository is kept."""

    METHOD = "git.star"
    repo: str
    starred: bool = True


class Who(RepoChange[People]):
    """Return whose pushes count, after publishing any change.

    The list of the repository's owner applies to everybody, any other only to its author.
    """

    METHOD = "git.who"
    repo: str
    add: list[FeedId] = []
    remove: list[FeedId] = []
    threshold: int | None = None
    """How many maintainers must push a commit before a branch moves."""
    from_now: bool = False
    """Applies ``remove`` and ``threshold`` only to later pushes, and not to the whole history."""
    cancel_from: list[str] = []
    """Ids of pushes, or their prefixes. Removes each author, and cancels all from that push on."""
    add_checkers: list[FeedId] = []
    """People whose reviews are shown as checks. They need not be maintainers."""
    remove_checkers: list[FeedId] = []
    dry_run: bool = False
    """Returns the result of the change, but publishes nothing."""


class HandOver(RepoChange[People]):
    """Make somebody else the owner. This is final, and undoes no push."""

    METHOD = "git.handOver"
    repo: str
    to: FeedId
    leave: bool = False
    """The present owner does not stay a maintainer."""
    anyway: bool = False
    """Allows a hosted person, or a key that has no messages here or is not yet in the circle."""
    dry_run: bool = False
    """Returns the result of the change, but publishes nothing."""


class Republish(RepoChange[Republished], forbid_unknown_fields=True):
    """Publish in the user's feed what clones need of former maintainers. It moves no ref.

    Any maintainer can do this; with a threshold, only the owner.
    """

    METHOD = "git.republish"
    repo: str


class CreateRelease(RepoChange[ListedRelease]):
    """Publish a release of a pushed tag, as a maintainer. It replaces one of the same tag."""

    METHOD = "git.releases.create"
    repo: str
    tag: str
    title: str = ""
    text: str = ""
    """Markdown."""
    files: list[PathToRead] = []
    """Absolute paths on the peer's machine. The files are published unchanged."""


class ListReleases(StreamRequest[ListedRelease]):
    """List the releases of a repository, newest first."""

    METHOD = "git.releases.list"
    IS_PRIVATE = True
    repo: str
    limit: Count = 100


class Sync(StreamRequest[Progress | Synced]):
    """Keep a repository, fetch its packs and count its copies. Yields progress, then the result."""

    METHOD = "git.sync"
    IS_PRIVATE = True
    repo: str
    authors: list[FeedId] = []
    """People whose packs are fetched beyond the allowance for strangers."""
    replicas: Count = 0
    """The number of other peers with a copy to wait for."""
    wait: float | None = None
    """Seconds to wait at most for the next pack, and for copies."""
    patience: float | None = None
    """Without ``wait``: seconds to wait after the last byte of a pack; by default 10."""

    def _parse_result(self, value: Json) -> Progress | Synced:
        """Tell the two kinds of item apart, which have no tag."""
        is_progress = isinstance(value, dict) and "progress" in value
        return msgspec.convert(value, Progress) if is_progress else msgspec.convert(value, Synced)


class Forget(Request[Repo]):
    """Remove the peer's copy of a repository. Refused if the user created or starred it."""

    METHOD = "git.forget"
    IS_PRIVATE = True
    repo: str


class Quota(Request[Usage]):
    """Return the disk usage of all bare repositories, after setting any new quota in bytes."""

    METHOD = "git.quota"
    IS_PRIVATE = True
    quota: Count | None = None


class Open(StreamRequest[Opening]):
    """Keep a repository and prepare it for git. Yields progress, warnings, and then a path."""

    METHOD = "git.open"
    IS_PRIVATE = True
    repo: str
    push: bool = False
    """Returns a scratch repository to push to, which the caller removes."""
    wait: float | None = None
    """Seconds to wait at most for the next pack; by default, until it stalls for 10 seconds."""
    tracked: list[str] = []
    """Branches to offer even if they are only the user's proposals; ``refs/heads/*`` is all."""


class PublishPush(RepoChange[Pushed]):
    """Publish what git received in the scratch repository at ``path``."""

    METHOD = "git.push"
    repo: str
    path: str = ""
    commands: list[tuple[str, str, str]] = []
    """The old value, new value and name of each ref. An id of zeros means that there is none."""
    options: list[str] = []
    """The push options, as ``NAME`` or ``NAME=VALUE``."""
    branch: str = ""
    """The checked-out branch, which becomes the default branch if there is none."""
