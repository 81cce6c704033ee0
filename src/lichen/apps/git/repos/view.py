"""The views of repositories, their messages, releases, issues and pull requests.

A *view* is a set of tables that its ``fold`` fills from the log, in order of receipt. These hold
ids, not contents, and check no rights: ``queries.py`` and ``issues/queries.py`` read the messages
and decide which count. ``received_no`` is a position in this peer's log. A row whose content is a
string is encrypted, and skipped.

Private views get the decrypted messages. They have the same tables in private.db, with the prefix
``private_``. Public stars, names and answers to issues are in the views that all apps share.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress

import apsw

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import ApiError, FoldRow, Peer, SqlValue, feed_mark, link_of
from lichen.words import N_

Rows = list[tuple[SqlValue, ...]]


def private_sql(sql: str) -> str:
    """Rewrite SQL for this app's public tables to use the private ones.

    A table's name must have a space before it.
    """
    return sql.replace(" git_", " private_git_")


def read(peer: Peer, is_private: bool, sql: str, *bindings: SqlValue) -> Rows:
    """Query the public or the private tables. The SQL names the public ones."""
    if is_private:
        return peer.private.views.read(private_sql(sql), bindings)
    return peer.views.read(sql, bindings)


def read_both(peer: Peer, sql: str, *bindings: SqlValue) -> Rows:
    """Query the public tables, and the private ones if the caller may read them.

    The private rows follow the public ones, so ``ORDER BY`` and ``LIMIT`` apply to each part.
    """
    rows = read(peer, False, sql, *bindings)
    with suppress(ApiError):
        rows += read(peer, True, sql, *bindings)
    return rows


class ReposView:
    """Public repositories, their pushes and their lists of maintainers.

    Messages may arrive before their repository. ``git_repos.owner`` is the creator, even after a
    hand-over.
    """

    name = "git_repos"
    title = N_("Repositories")
    version = 1
    types = frozenset({"git-repo", "git-update", "git-maintainers"})
    schema = """
    CREATE TABLE git_repos(
        key TEXT PRIMARY KEY, owner TEXT NOT NULL, upstream TEXT, received_no INTEGER NOT NULL)
        STRICT, WITHOUT ROWID;
    CREATE INDEX git_repos_newest ON git_repos(received_no);
    CREATE INDEX git_repos_by_owner ON git_repos(owner, received_no);
    CREATE INDEX git_repos_by_upstream ON git_repos(upstream, received_no);
    CREATE TABLE git_messages(
        repo TEXT NOT NULL, type TEXT NOT NULL, received_no INTEGER NOT NULL, key TEXT NOT NULL,
        author TEXT NOT NULL, PRIMARY KEY (repo, type, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX git_messages_by_author ON git_messages(author, type, repo);
    CREATE INDEX git_messages_newest ON git_messages(type, received_no);
    """
    _add_repo = "INSERT OR IGNORE INTO git_repos VALUES (?, ?, ?, ?)"
    _add_message = "INSERT OR IGNORE INTO git_messages VALUES (?, ?, ?, ?, ?)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add repositories and their messages."""
        for row in rows:
            if isinstance(row.content, str) or row.type not in self.types:
                continue
            # A star links its repository in the member ``vote``, and a name in ``about``.
            member = row.type if row.type in {"vote", "about"} else "repo"
            if row.type == "git-repo":
                upstream = link_of(row.content.get("upstream"))
                db.execute(self._add_repo, (row.key, row.author, upstream, row.received_no))
            elif is_msg_id(repo := link_of(row.content.get(member))):
                db.execute(
                    self._add_message, (repo, row.type, row.received_no, row.key, row.author)
                )


class PrivateReposView(ReposView):
    """Private repositories, with their stars and names."""

    name = "private_git_repos"
    title = N_("Private repositories")
    types = ReposView.types | {"vote", "about"}
    schema = private_sql(ReposView.schema)
    _add_repo = private_sql(ReposView._add_repo)
    _add_message = private_sql(ReposView._add_message)


class ReleasesView:
    """Releases by repository and author, so that strangers' releases are never read."""

    name = "git_releases"
    title = N_("Repositories")
    version = 1
    types = frozenset({"git-release"})
    schema = """
    CREATE TABLE git_releases(
        repo TEXT NOT NULL, author TEXT NOT NULL, sequence INTEGER NOT NULL, key TEXT NOT NULL,
        PRIMARY KEY (repo, author, sequence)) STRICT, WITHOUT ROWID;
    """
    _add = "INSERT OR IGNORE INTO git_releases VALUES (?, ?, ?, ?)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add releases."""
        for row in rows:
            repo = None if isinstance(row.content, str) else row.content.get("repo")
            if row.type in self.types and is_msg_id(repo):
                db.execute(self._add, (repo, row.author, row.sequence, row.key))


class PrivateReleasesView(ReleasesView):
    """The releases of private repositories."""

    name = "private_git_releases"
    title = N_("Private repositories")
    schema = private_sql(ReleasesView.schema)
    _add = private_sql(ReleasesView._add)


class IssuesView:
    """Public issues and pull requests by repository."""

    name = "git_issues"
    title = N_("Issues and pull requests")
    version = 1
    types = frozenset({"issue", "pull-request"})
    schema = """
    CREATE TABLE git_issues(
        repo TEXT NOT NULL, type TEXT NOT NULL, received_no INTEGER NOT NULL, key TEXT NOT NULL,
        PRIMARY KEY (repo, type, received_no)) STRICT, WITHOUT ROWID;
    CREATE INDEX git_issues_by_key ON git_issues(key);
    """
    _add = "INSERT OR IGNORE INTO git_issues VALUES (?, ?, ?, ?)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add issues and pull requests."""
        for row in rows:
            if isinstance(row.content, dict) and row.type in IssuesView.types:
                # An issue names its repository in ``project``. A pull request also has ``repo``.
                repo = row.content.get("project") or row.content.get("repo")
                if is_msg_id(repo):
                    db.execute(self._add, (repo, row.type, row.received_no, row.key))


class PrivateIssuesView(IssuesView):
    """Private issues and pull requests, and the private messages that may answer one.

    An *answer* is a comment, reaction, change or push. ``target`` is the message that it links.
    """

    name = "private_git_issues"
    title = N_("Private issues and pull requests")
    types = IssuesView.types | {"issue-edit", "git-update", "post", "vote"}
    schema = f"""{private_sql(IssuesView.schema)}
    CREATE TABLE private_git_answers(
        target TEXT NOT NULL, key TEXT NOT NULL, PRIMARY KEY (target, key)) STRICT, WITHOUT ROWID;
    """
    _add = private_sql(IssuesView._add)

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add issues, pull requests and answers."""
        super().fold(db, rows)
        for row in rows:
            if isinstance(row.content, dict) and row.type in self.types:
                issues = row.content.get("issues")
                # Not by root, because a private conversation continues the thread of its last post.
                links = [row.content.get(name) for name in ("issue", "vote")]
                links += issues if isinstance(issues, list) else []
                for target in filter(is_msg_id, map(link_of, links)):
                    sql = "INSERT OR IGNORE INTO private_git_answers VALUES (?, ?)"
                    db.execute(sql, (target, row.key))


class InvolvedView:
    """Who appears in each message about a public issue or team: its author, and whom it names.

    Activity finds by it what concerns the user. ``subject`` is the id of the issue or pull request.
    With ``is_list``, the message is a list of maintainers, and ``subject`` its repository. ``feed``
    is the person's ``feed_mark``, the start of their key as an integer.

    Public posts are left out. There are many, and Activity finds those of an issue by itself.
    """

    name = "git_involved"
    title = N_("Issues and pull requests")
    version = 1
    types = IssuesView.types | {"issue-edit", "git-update", "git-maintainers"}
    schema = """
    CREATE TABLE git_involved(
        subject TEXT NOT NULL, received_no INTEGER NOT NULL, feed INTEGER NOT NULL,
        is_list INTEGER NOT NULL, PRIMARY KEY (subject, received_no, feed)) STRICT, WITHOUT ROWID;
    CREATE INDEX git_involved_by_feed ON git_involved(feed, is_list);
    """
    _add = "INSERT OR IGNORE INTO git_involved VALUES (?, ?, ?, ?)"

    def fold(self, db: apsw.Connection, rows: Sequence[FoldRow]) -> None:
        """Add a row for each subject and person of a message."""
        for row in rows:
            if isinstance(row.content, str) or row.type not in self.types:
                continue
            is_list = row.type == "git-maintainers"
            for index, subject in enumerate(_subjects_of(row, row.content)):
                # Only a push has several subjects, and it names nobody.
                people = _people_in(row, row.content) if index == 0 else [row.author]
                for feed in people:
                    db.execute(self._add, (subject, row.received_no, feed_mark(feed), is_list))


class PrivateInvolvedView(InvolvedView):
    """Who appears in each message about a private issue or team, including comments."""

    name = "private_git_involved"
    title = N_("Private issues and pull requests")
    types = InvolvedView.types | {"post"}
    schema = private_sql(InvolvedView.schema)
    _add = private_sql(InvolvedView._add)


def _subjects_of(row: FoldRow, content: Mapping[str, JsonValue]) -> list[MsgId]:
    """Return the issues that a message opens or answers, or the repository of a list."""
    if row.type in IssuesView.types:
        return [row.key]
    links = [content.get("repo")] if row.type == "git-maintainers" else _listed(content, "issues")
    return [*filter(is_msg_id, map(link_of, [content.get("issue"), *links]))]


def _people_in(row: FoldRow, content: Mapping[str, JsonValue]) -> list[FeedId]:
    """Return a message's author, and the owner, maintainers and mentioned people that it names."""
    named = [content.get("owner"), *_listed(content, "maintainers"), *_listed(content, "mentions")]
    return [row.author, *filter(is_feed_id, map(link_of, named))]


def _listed(content: Mapping[str, JsonValue], name: str) -> list[JsonValue]:
    """Return a member if it is a list, else an empty one."""
    member = content.get(name)
    return member if isinstance(member, list) else []
