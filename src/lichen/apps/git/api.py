"""The requests and results of the ``git.*`` methods for repositories.

``repo`` is always a repository's URL, id, id prefix or name. Progress, warnings and notes are
phrases in the form that ``lichen.words.parse_phrase`` reads.
"""

from typing import Annotated, TypeVar

import msgspec

from lichen.apps.git.content import Refs, Repo
from lichen.apps.git.rules import Claim, Conflict, Trust
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import N_, ApiError, Json, Request, StreamRequest

Result = TypeVar("Result")
Count = Annotated[int, msgspec.Meta(ge=0, le=2**62)]


class ListedRepo(Repo, frozen=True):
    """A repository, and whether this peer keeps it."""

    is_kept: bool


class ForkedRepo(Repo, frozen=True):
    """A repository in a tree of forks. The root has depth 0."""

    depth: int


class StarredRepo(Repo, frozen=True):
    """A repository, and whether the owner has starred it."""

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
    updates: list[MsgId]


class Proposal(Claim, frozen=True):
    """A push that does not count. It can be fetched as ``ref``."""

    ref: str


class People(Trust, frozen=True):
    """Whose pushes count, and what others have pushed."""

    pushers: list[FeedId]
    proposals: list[Proposal]
    """The last 500."""
    conflicts: list[Conflict]
    withheld: list[FeedId]
    """People whose packs exceed the allowance for strangers."""
    holders: dict[FeedId, float]
    """The peers that confirmed a full copy, and when."""
    warnings: list[Json]


class Progress(msgspec.Struct, frozen=True):
    """A report while packs are being fetched."""

    progress: list[Json]


class Synced(msgspec.Struct, frozen=True, rename="camel"):
    """How much of a repository is stored, and which connected peers have a copy."""

    packs: int
    missing: int
    id: MsgId
    is_complete: bool
    holders: list[FeedId]
    warnings: list[Json]


class Usage(msgspec.Struct, frozen=True):
    """The bytes that all bare repositories may use, and do use."""

    quota: int
    used: int


class Opening(msgspec.Struct, frozen=True, omit_defaults=True):
    """One step of opening a repository. It has exactly one member."""

    progress: list[Json] | None = None
    warnings: list[Json] | None = None
    path: str | None = None


class Pushed(msgspec.Struct, frozen=True):
    """The updates that a push published."""

    updates: list[MsgId]
    reported: dict[str, str]
    """For each ref below ``refs/for/``, the ref that git reports instead."""
    notes: list[Json]


class RepoChange(Request[Result], kw_only=True):
    """A request that publishes for all readers of a repository."""

    recps: Json = None
    """Ignored in a private repository, whose readers are fixed. Refused in a public one."""

    def check_recps(self, repo: Repo) -> None:
        """Raise ApiError if the caller expects encryption, and the repository is public."""
        if self.recps and not repo.is_private:
            words = N_("{method} cannot encrypt, so it takes no recps.", method=self.METHOD)
            raise ApiError("usage", words)


class CreateRepo(Request[Repo]):
    """Publish an empty repository."""

    METHOD = "git.create"
    name: str
    description: str = ""
    recps: list[FeedId] | None = None
    """Makes it private, for these readers and the owner. They cannot be changed later."""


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
    kept: bool = False
    """Only those that the owner created, cloned or starred."""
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
        is_progress = isinstance(value, dict) and "progress" in value
        return msgspec.convert(value, Progress) if is_progress else msgspec.convert(value, Synced)


class Forget(Request[Repo]):
    """Remove the peer's copy of a repository. Refused if the owner created or starred it."""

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
    """Seconds to wait at most for the next pack; by default until 10 after its last byte."""


class PublishPush(RepoChange[Pushed]):
    """Publish what git received in the scratch repository at ``path``."""

    METHOD = "git.push"
    repo: str
    path: str = ""
    commands: list[tuple[str, str, str]] = []
    """The old value, new value and name of each ref."""
    options: list[str] = []
    """The push options, as ``NAME`` or ``NAME=VALUE``."""
    branch: str = ""
    """The checked-out branch, which becomes the default branch if there is none."""
