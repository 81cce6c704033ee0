"""The ids whose membership or ban has changed in a pub's database, but not yet in its feed.

Contact messages in the pub's feed overrule its database, except for these ids; see
``rooms.adoption``. Each change gets a number that is higher than all before it.
"""

import time

from lichen.feed.message import FeedId
from lichen.rooms.database.settings import ServerSettings
from lichen.rooms.database.sqlite import Database
from lichen.rooms.site import ROOM


class Unpublished:
    """The table of changes that a pub has yet to publish. It stays empty in a room."""

    def __init__(self, db: Database, settings: ServerSettings) -> None:
        self._db = db
        self._settings = settings

    def add(self, feed: FeedId) -> None:
        """Record a change, within the transaction that makes it."""
        if self._settings.site.kind != ROOM:
            now_ms = int(time.time() * 1000)
            self._db.run("REPLACE INTO unpublished (id, changed_ms) VALUES (?, ?)", feed, now_ms)

    def numbers(self) -> dict[FeedId, int]:
        """Return the number of each id's latest change."""
        return dict(self._db.run("SELECT id, number FROM unpublished"))

    def times_ms(self) -> dict[FeedId, int]:
        """Return the time of each id's latest change."""
        return dict(self._db.run("SELECT id, changed_ms FROM unpublished"))

    def forget_id(self, feed: FeedId) -> None:
        """Forget the change of one id, once the feed has it."""
        self._db.run("DELETE FROM unpublished WHERE id = ?", feed)

    def forget(self, up_to: int) -> None:
        """Forget the changes up to a number, once the feed has them."""
        self._db.run("DELETE FROM unpublished WHERE number <= ?", up_to)
