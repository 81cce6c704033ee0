"""The encrypted friend links that members have left for newcomers; see ``feed.short_links``."""

import re
import time

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.database.members import Members
from lichen.rooms.database.settings import ServerSettings
from lichen.rooms.database.sqlite import Database
from lichen.words import N_
from lichen.words.words import DAY_S

_match_key = re.compile(r"[0-9a-f]{64}").fullmatch
_match_box = re.compile(rf"[A-Za-z0-9+/=]{{1,{limits.LINK_BOX_CHARACTERS_MAX}}}").fullmatch


class Links:
    """The tables of links, and of the guests who may connect because they have one."""

    def __init__(self, db: Database, settings: ServerSettings, members: Members) -> None:
        self._db = db
        self._settings = settings
        self._members = members

    def store(self, by: FeedId, key: str, box: str, days: int) -> None:
        """Store a link. In an open room, all who have no role share one quota."""
        if not (_match_key(key) and _match_box(box) and 1 <= days <= limits.LINK_DAYS_MAX):
            raise ApiError("usage", N_("expected a key, a box and a number of days"))
        db = self._db
        now_s = int(time.time())
        with db.transaction():
            role = self._members.role(by)
            if not self._settings.policy.may_invite(role):
                raise ApiError("refused", N_("You may not make invites here. Ask a moderator."))
            maker = "" if role is None else by
            db.run("DELETE FROM links WHERE expires <= ?", now_s)
            if (
                db.one("SELECT count(*) FROM links") >= limits.LINKS_MAX
                or db.one("SELECT count(*) FROM links WHERE maker = ?", maker)
                >= limits.LINKS_PER_MEMBER_MAX
            ):
                raise ApiError("limit", N_("Too many links are open."))
            expires_s = now_s + (days + limits.LINK_GRACE_DAYS) * DAY_S
            db.run("INSERT OR IGNORE INTO links VALUES (?, ?, ?, ?)", key, maker, expires_s, box)

    def box(self, key: str) -> str:
        """Return an encrypted link. Raises ApiError."""
        sql = "SELECT box FROM links WHERE key = ? AND expires > ?"
        if not (box := self._db.one(sql, key, time.time())):
            raise ApiError("not-found", N_("This invite has expired, or is not known here."))
        return str(box)

    def add_guest(self, key: str, feed: FeedId) -> None:
        """Let the holder of a link connect, even to a restricted room. It uses nothing up."""
        with self._db.transaction():
            self.box(key)
            self._db.run("REPLACE INTO guests VALUES (?, ?)", key, feed)
            self._db.run(
                "DELETE FROM guests WHERE rowid IN"
                " (SELECT rowid FROM guests WHERE link = ? ORDER BY rowid DESC LIMIT -1 OFFSET ?)",
                key,
                limits.LINK_GUESTS_MAX,
            )
