"""The views of issues and pull requests. Public answers are found in the index of links."""

from collections.abc import Sequence

import apsw

from lichen.apps.git.repos.view import private_sql
from lichen.feed.refs import is_msg_id
from lichen.people.abouts import link_of
from lichen.sdk import FoldRow
from lichen.words import N_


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
                repo = row.content.get("project") or row.content.get("repo")
                if is_msg_id(repo):
                    db.execute(self._add, (repo, row.type, row.received_no, row.key))


class PrivateIssuesView(IssuesView):
    """Private issues and pull requests, and the private messages that may answer one."""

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
