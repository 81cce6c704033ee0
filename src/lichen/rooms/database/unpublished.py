"""The ids whose membership or ban has changed in a pub's database, but not yet in its feed.

Contact messages in the pub's feed overrule its database, except for these ids; see
``rooms.adoption``. Each change gets a number that is higher than all before it.
"""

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
            self._db.run("REPLACE INTO unpublished (id) VALUES (?)", feed)

    def numbers(self) -> dict[FeedId, int]:
        """Return the number of each id's latest change."""
        return dict(self._db.run("SELECT id, number FROM unpublished"))

    def forget(self, up_to: int) -> None:
        """Forget the changes up to a number, once the feed has them."""
        self._db.run("DELETE FROM unpublished WHERE number <= ?", up_to)
