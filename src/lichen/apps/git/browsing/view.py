"""The view of releases, public and private."""

from collections.abc import Sequence

import apsw

from lichen.apps.git.repos.view import private_sql
from lichen.feed.refs import is_msg_id
from lichen.store.views import FoldRow
from lichen.words import N_


class ReleasesView:
    """Repository and author to releases, so that those of strangers are never read."""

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
                db.execute(self._add, (repo, row.feed, row.sequence, row.key))


class PrivateReleasesView(ReleasesView):
    """The same for private repositories."""

    name = "private_git_releases"
    title = N_("Private repositories")
    schema = private_sql(ReleasesView.schema)
    _add = private_sql(ReleasesView._add)
