
from collections.abc import Collection, Mapping, Sequence

import apsw

from lichen.store.errors import ForeignTable
from lichen.store.log import Log
from lichen.store.views.queries import SqlValue, Views


class LimitedViews(Views):
    """The views as an app gets them: only the tables of the ``allowed`` views are readable.

    An app that read another app's tables would break when those change, so it is refused at once.
    """

    __slots__ = ("_allowed", "_looked_at")

    def __init__(self, views: Views, allowed: Collection[str], log: Log | None = None) -> None:
        """``log`` replaces the log from which the found messages are read."""
        for name in Views.__slots__:
            setattr(self, name, getattr(views, name))
        self._log = log or self._log
        self._allowed = frozenset(allowed)
        self._looked_at: set[str] = set()

    def read(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue] = ()
    ) -> list[tuple[SqlValue, ...]]:
        """Run a read-only SQL query. Raises ``ForeignTable`` for another app's tables."""
        if sql not in self._looked_at:
            self._refuse_foreign(sql, bindings)
            self._looked_at.add(sql)
        return super().read(sql, bindings)

    def _refuse_foreign(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue]
    ) -> None:
        """Check the tables of a query. Query texts are fixed, so each is checked once."""
        tables: set[str | None] = set()

        def note(action: int, table: str | None, *_rest: str | None) -> int:
            if action == apsw.SQLITE_READ:
                tables.add(table)
            return apsw.SQLITE_OK

        with self._readers.lend() as db:
            db.authorizer = note
            try:
                db.execute(sql, bindings, can_cache=False, explain=1).fetchall()
            finally:
                db.authorizer = None
            for name, view in db.execute("SELECT name, view FROM view_tables").fetchall():
                if name in tables and view not in self._allowed:
                    raise ForeignTable(str(name))
