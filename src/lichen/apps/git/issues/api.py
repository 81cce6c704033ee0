"""The requests and results of the ``git.issues.*`` and ``git.pulls.*`` methods.

``service.py`` answers them, and the docstrings go into the API reference. ``IS_PRIVATE`` marks a
method that publishes nothing unencrypted, and so need not refuse ``recps``. "The owner" is the
person whose key the peer holds, unless the text speaks of a repository's owner.

A pull request asks to merge its *head* branch into its *base* branch. Each commit that the head
points to while the request is open is a *revision*. A *closing keyword* is a text such as ``Fixes
%Kwa6Ey``. The *threshold* is the number of maintainers who must push a commit before a branch
moves.

``id`` is always the id of an issue or pull request, or a unique prefix. ``revision`` is the number
or commit of a revision, by default the latest. In lists and in requests with a text, numbers and
booleans may also be given as strings.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Literal, Self

import msgspec

from lichen.apps.git.api import Count, RepoChange
from lichen.apps.git.content import Refs
from lichen.apps.git.issues.content import LIKE
from lichen.apps.git.issues.rules import Event, Issue, Revision
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Json, Request, StreamRequest

StateFilter = Literal["open", "closed", "merged", "all"]


class Published(msgspec.Struct, frozen=True, omit_defaults=True):
    """The id of the new message, or ``already`` if there was nothing to change."""

    id: MsgId | None = None
    already: bool = False
    notes: list[Json] = []
    """Warnings, such as that the maintainers may not get the issue, with a text to send them."""


class LinkedIssue(msgspec.Struct, frozen=True):
    """An issue or pull request that a closing keyword names, or a request with such a keyword."""

    id: MsgId
    title: str


class MissingIssue(msgspec.Struct, rename="camel"):
    """An issue or pull request that this peer lacks, as the maintainers' messages describe it."""

    id: MsgId
    referrer: FeedId
    """The last maintainer who has referred to it."""
    author: FeedId | None = None
    """Whose feed has it. Null if only older programs have referred to it, which do not say."""
    type: str | None = None
    """``issue`` or ``pull-request``; null if that is unknown."""
    state: str | None = None
    """The state that a maintainer set last: open, closed or merged; null if none has set one."""


def missing_for_list(issues: list[MissingIssue], state: str) -> tuple[list[MissingIssue], int]:
    """Return the missing issues to show in the list for ``state``, and a count of closed ones.

    The list of open issues shows those not known to be closed, and counts the others, so that it
    still tells of a merged request that is missing. For any other list the count is 0.
    """
    closed = [issue for issue in issues if issue.state in {"closed", "merged"}]
    if state == "open":
        return [issue for issue in issues if issue not in closed], len(closed)
    if state == "all":
        return issues, 0
    return [issue for issue in closed if state in {"closed", issue.state}], 0


class ListedIssue(Issue):
    """An issue or pull request in a list."""

    lacks_base: bool = False
    """The entry is an open pull request whose base is no branch.

    ``git.issues.edit`` sets another base.
    """


class IssueWithRevisions(ListedIssue):
    """An issue, or a pull request with its revisions."""

    revisions: list[Revision] = []
    maintainers: list[FeedId] = []
    """The repository's owner, and then the maintainers on that owner's list."""
    mergers: list[FeedId] = []
    """The maintainers whose merge of the latest revision waits for the threshold."""
    closes: list[LinkedIssue] = []
    """The issues that the owner would close by merging this pull request."""
    fixes: list[LinkedIssue] = []
    """The open pull requests that say that they fix this issue."""


class DiffPiece(msgspec.Struct, frozen=True):
    """A piece of a diff's text. Join the pieces in order, with nothing between them."""

    text: str


class Located(Revision, frozen=True):
    """A revision of the pull request ``id``, and the path of a bare repository that has it."""

    id: MsgId
    path: str


class Merged(msgspec.Struct, frozen=True):
    """The refs that a merge pushed. With a threshold, the state may still be open."""

    id: MsgId
    state: str
    refs: Refs
    notes: list[Json]


def _from_strings(request_type: type[msgspec.Struct], args: Sequence[Json]) -> list[Json]:
    """Convert the numbers and booleans that are given as strings, as forms send them."""
    members = dict(args[0]) if args and isinstance(args[0], dict) else {}
    for member in msgspec.structs.fields(request_type):
        name = member.encode_name
        # An absent member stays absent, and a wrong one is left for ``parse`` to report.
        with suppress(KeyError, msgspec.ValidationError):
            members[name] = msgspec.convert(members[name], member.type, strict=False)
    return [members]


class ListIssues(StreamRequest[ListedIssue]):
    """List the issues of a repository without their events, last received first."""

    METHOD = "git.issues.list"
    IS_PRIVATE = True
    repo: str
    pulls: bool = False
    """Lists pull requests instead."""
    state: StateFilter = "open"
    """closed includes merged."""
    label: str = ""
    assignee: str = ""
    search: str = ""
    """Words that must all occur in the title or description."""
    limit: Count = 100
    before: Count | None = None
    """The ``receivedNo`` below which the list continues."""

    @classmethod
    def parse(cls, args: Sequence[Json]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError."""
        return super().parse(_from_strings(cls, args))


class ListMissing(StreamRequest[MissingIssue]):
    """List the issues to which maintainers refer, but which are not here. It fetches nothing.

    ``mirror.add`` with an item's ``author`` fetches the feed that has the issue.
    """

    METHOD = "git.issues.missing"
    IS_PRIVATE = True
    repo: str
    pulls: bool = False
    """Lists pull requests instead."""

    @classmethod
    def parse(cls, args: Sequence[Json]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError."""
        return super().parse(_from_strings(cls, args))


class Read(StreamRequest[IssueWithRevisions | Event]):
    """Yield an issue without its events, and then each event."""

    METHOD = "git.issues.read"
    IS_PRIVATE = True
    id: str

    def _parse_result(self, value: Json) -> IssueWithRevisions | Event:
        # The stream's items have no tag. Of the two kinds, only the issue has ``revisions``.
        if isinstance(value, dict) and "revisions" in value:
            return msgspec.convert(value, IssueWithRevisions)
        return msgspec.convert(value, Event)


class TextRequest(RepoChange[Published], kw_only=True):
    """A request that publishes a text, which must fit into one message."""

    text: str | None = None
    """Markdown."""
    people: dict[str, str | None] = {}
    """The feed that each ambiguous @name in the text refers to; null leaves it unlinked."""

    @classmethod
    def parse(cls, args: Sequence[Json]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError."""
        return super().parse(_from_strings(cls, args))


class CreateIssue(TextRequest):
    """Open an issue, or with ``pulls`` a pull request for a branch that was pushed."""

    METHOD = "git.issues.create"
    repo: str
    title: str | None = None
    pulls: bool = False
    base: str = ""
    """The branch to merge into; by default the default branch."""
    head_repo: str = ""
    """The repository that has the branch ``head``; by default ``repo``."""
    head: str = ""
    draft: bool = False


class Comment(TextRequest):
    """Publish a comment. On a pull request it may refer to a line, or have a verdict."""

    METHOD = "git.issues.comment"
    id: str
    verdict: Literal["", "approve", "changes"] = ""
    """Refused on the owner's own pull request."""
    revision: str = ""
    path: str = ""
    """The file that has the line."""
    line: Count = 0
    side: Literal["old", "new"] = "new"
    """``old`` counts the line in the file before the change, and ``new`` in the revision."""
    base: str = ""
    """The base that the verdict is for. It is refused if the pull request has another by now."""


class Edit(TextRequest):
    """Publish a change of an issue. A change that would not count is refused.

    Maintainers set labels and assignees, the author sets the text, and both set the rest.
    """

    METHOD = "git.issues.edit"
    id: str
    title: str | None = None
    open: bool | None = None
    draft: bool | None = None
    labels: dict[str, bool] = {}
    """True adds a label, and false removes it."""
    assignees: dict[FeedId, bool] = {}
    """True assigns a person, and false removes them."""
    base: str | None = None
    """Another branch for a pull request to be merged into. Its reviews then no longer count."""


class React(RepoChange[Published]):
    """Set the owner's reaction to an issue or to one of its comments."""

    METHOD = "git.issues.react"
    id: str
    comment: str = ""
    """The id of a comment, or a unique prefix. If it is empty, the reaction is to the issue."""
    emoji: str = LIKE
    """An empty one removes the reaction."""


class GetDiff(StreamRequest[DiffPiece]):
    """Yield the diff of a revision in pieces."""

    METHOD = "git.pulls.diff"
    IS_PRIVATE = True
    id: str
    revision: str = ""
    since: str = ""
    """An earlier revision, to get the range-diff instead."""


class Locate(Request[Located]):
    """Fetch the commits of a revision, and return where git can read them."""

    METHOD = "git.pulls.locate"
    IS_PRIVATE = True
    id: str
    revision: str = ""


class Merge(RepoChange[Merged]):
    """Merge the latest revision of a pull request and push the result, as a maintainer.

    Drafts, conflicts and branches with several merge bases are refused. So is a revision newer
    than ``revision``, or else than the owner's last review. Without ``revision``, so is a base that
    somebody else has changed since that review. Failed checks and requested changes only add to
    ``notes``. A merge into the default branch closes the issues in ``closes``.
    """

    METHOD = "git.pulls.merge"
    id: str
    revision: str = ""
