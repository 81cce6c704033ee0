"""The names that a room has lent. No row is ever changed or deleted.

Browsers keep cookies for a name, and posters lead to it, so a second owner would get both.
"""

import msgspec

from lichen.feed.lent_names import Refusal, is_label
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.rooms.database import members
from lichen.rooms.database.settings import ServerSettings
from lichen.rooms.database.sqlite import Database
from lichen.words import N_

RESERVED = members.RESERVED | frozenset(
    {"autoconfig", "autodiscover", "imap", "mail", "mta-sts", "openpgpkey", "pop", "smtp"}
    | {"isatap", "localhost", "webmail", "wpad"}
)
"""The names that are never lent.

These are the reserved aliases, and the names at which programs look for the mail or the settings of
a domain.
"""


class Name(msgspec.Struct, frozen=True):
    """A name under the room's domain. One that the operator has reserved has no owner."""

    label: str
    owner: FeedId | None
    since: int


class Names:
    """The table of names."""

    def __init__(self, db: Database, settings: ServerSettings, people: members.Members) -> None:
        self._db = db
        self._settings = settings
        self._members = people

    def owner(self, label: str) -> FeedId | None:
        """Return who has borrowed a name, if anybody."""
        owner: FeedId | None = self._db.one("SELECT owner FROM names WHERE label = ?", label)
        return owner

    def all(self, owner: FeedId | None = None) -> list[Name]:
        """Return the names of one key, or all."""
        sql = "SELECT * FROM names WHERE owner IS ifnull(?, owner) ORDER BY label"
        return [Name(*row) for row in self._db.run(sql, owner)]

    def may_use(self, feed: FeedId) -> bool:
        """Return whether somebody may borrow names, and be reached at them."""
        is_member = self._settings.policy.is_member(self._members.role(feed))
        return is_member and not self._members.is_banned(feed)

    def lend(self, label: str, owner: FeedId) -> None:
        """Give a name to a key, unless it has it already. In an open room, this makes a member."""
        if not is_label(label):
            raise ApiError("usage", Refusal.INVALID)
        with self._db.transaction():
            if not self.may_use(owner):
                raise ApiError("refused", Refusal.NOT_MEMBER)
            if self.owner(label) == owner:
                return
            if self._is_taken(label, owner):
                raise ApiError("refused", Refusal.TAKEN)
            if len(self.all(owner)) >= self._settings.policy.names:
                raise ApiError("limit", Refusal.TOO_MANY)
            self._members.enrol(owner)
            self._db.run("INSERT INTO names (label, owner) VALUES (?, ?)", label, owner)

    def _is_taken(self, label: str, asker: FeedId) -> bool:
        return bool(
            label in RESERVED
            or self._db.one("SELECT 1 FROM names WHERE label = ?", label)
            or self._db.one("SELECT 1 FROM aliases WHERE name = ? AND owner != ?", label, asker)
        )

    def reserve(self, label: str) -> None:
        """Keep a name from being lent."""
        if not is_label(label):
            hint = N_("Use 1 to 63 letters from a to z, digits and hyphens.")
            raise ApiError("usage", N_("This name cannot be part of a web address."), hint)
        self._db.run("INSERT OR IGNORE INTO names (label) VALUES (?)", label)
        if self.owner(label) is not None:
            raise ApiError("refused", N_("This name is already lent, and stays with its owner."))
