"""The changes of members and bans that the server has yet to write to its log.

Triggers fill the table (``sqlite.py``), so it has every change, whichever page, call or command has
made it, and also those from while the server was stopped.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from lichen.feed.message import FeedId
from lichen.rooms import limits
from lichen.rooms.database.sqlite import Database


class Change(NamedTuple):
    """One change. ``event`` is its name in the log, such as ``joined``. No number is reused."""

    number: int
    event: str
    feed: FeedId
    changed_s: int


class Unlogged:
    """The table of changes that are not logged yet."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def after(self, number: int) -> list[Change]:
        """Return the oldest changes with a higher number, at most ``LOGGED_AT_ONCE``."""
        sql = (
            "SELECT number, event, id, changed_s FROM unlogged"
            " WHERE number > ? ORDER BY number LIMIT ?"
        )
        return [Change(*row) for row in self._db.run(sql, number, limits.LOGGED_AT_ONCE)]

    def drop_until(self, number: int) -> None:
        """Delete the changes up to and including a number."""
        self._db.run("DELETE FROM unlogged WHERE number <= ?", number)

    @contextmanager
    def leaving_out(self) -> Iterator[None]:
        """Keep the changes of a block out of the log, within the caller's transaction."""
        last_number = self._db.one("SELECT ifnull(max(number), 0) FROM unlogged")
        yield
        self._db.run("DELETE FROM unlogged WHERE number > ?", last_number)
