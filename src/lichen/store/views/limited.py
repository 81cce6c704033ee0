"""Questions of one app: it may read its own tables, and those that all apps build on.

An app that reads another one's tables breaks when these change; so it is refused at once.
"""

from collections.abc import Collection, Mapping, Sequence

from lichen.store.errors import ForeignTable
from lichen.store.views.queries import SqlValue, Views


class LimitedViews(Views):
    """The views as an app gets them; it may read the tables of those that are ``allowed``."""

    __slots__ = ("_allowed", "_looked_at")

    def __init__(self, views: Views, allowed: Collection[str]) -> None:
        for name in Views.__slots__:
            setattr(self, name, getattr(views, name))
        self._allowed = frozenset(allowed)
        self._looked_at: set[str] = set()

    def read(
        self, sql: str, bindings: Sequence[SqlValue] | Mapping[str, SqlValue] = ()
    ) -> list[tuple[SqlValue, ...]]:
        """Ask the tables anything; nothing can be changed. Raises ``ForeignTable``."""
        if sql not in self._looked_at:
            self._refuse_foreign(sql)
            self._looked_at.add(sql)
        return super().read(sql, bindings)

    def _refuse_foreign(self, sql: str) -> None:
        """Look at a question once: the texts of questions are fixed, so there are few."""
        from apsw.ext import query_info  # noqa: PLC0415 (slow, and not needed to start)

        with self._readers.lend() as db:
            found = db.execute("SELECT name, view FROM view_tables").fetchall()
            owners = {str(name): str(view) for name, view in found}
            for action in query_info(db, sql, actions=True).actions or ():
                owner = owners.get(action.table_name or "")
                if owner is not None and owner not in self._allowed:
                    raise ForeignTable(str(action.table_name))
