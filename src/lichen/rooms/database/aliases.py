"""Aliases: names by which members are found on the web. Spec: Rooms 2, "alias"."""

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.rooms import (
    alias_claim,
    encode_signature,
    is_alias,
    is_signed,
    parse_signature,
)
from lichen.node.errors import ApiError
from lichen.rooms.database.members import Members
from lichen.rooms.database.settings import Settings
from lichen.rooms.database.sqlite import Database
from lichen.rooms.policy import Mode
from lichen.words import N_

RESERVED = frozenset(
    {"admin", "alias", "create-invite", "health", "invite", "join", "login", "logout", "metrics"}
    | {"notice", "static", "administrator", "moderator", "room", "root", "support", "www"}
)
"""Paths of the website, and names that would pass for the room's own."""


class Alias(msgspec.Struct, frozen=True):
    """An alias; whoever looks it up verifies the owner's signature."""

    name: str
    owner: FeedId
    signature: str


class Aliases:
    """The table of aliases."""

    def __init__(self, db: Database, settings: Settings, members: Members) -> None:
        self._db = db
        self._settings = settings
        self._members = members

    def find(self, name: str) -> Alias | None:
        """Return an alias; a restricted room shows none."""
        if not is_alias(name) or self._settings.policy.mode is Mode.RESTRICTED:
            return None
        rows = self._db.run("SELECT * FROM aliases WHERE name = ?", name)
        return Alias(*rows[0]) if rows else None

    def all(self, owner: FeedId | None = None) -> list[Alias]:
        """Return the aliases of one member, or of all."""
        if owner is None:
            rows = self._db.run("SELECT * FROM aliases ORDER BY name")
        else:
            rows = self._db.run("SELECT * FROM aliases WHERE owner = ? ORDER BY name", owner)
        return [Alias(*row) for row in rows]

    def register(self, name: str, owner: FeedId, signature: str) -> None:
        """Register an alias signed by its owner. In an open room, this makes them a member."""
        if not is_alias(name):
            raise ApiError("usage", N_("An alias has up to 63 letters a-z, digits and hyphens."))
        raw, claim = parse_signature(signature), alias_claim(self._settings.site.id, owner, name)
        if raw is None or not is_signed(claim, owner, signature):
            raise ApiError("refused", N_("The signature of the alias is wrong."))
        with self._db.transaction():
            policy = self._settings.policy
            if policy.mode is Mode.RESTRICTED:
                raise ApiError("refused", N_("A restricted room has no aliases."))
            if not policy.is_member(self._members.role(owner)):
                raise ApiError("refused", N_("Only members can do this. Ask for an invite."))
            known = self.find(name)
            if known is not None and known.owner == owner:
                return
            if known is not None or name in RESERVED:
                raise ApiError("refused", N_("This alias is already taken. Choose another one."))
            if len(self.all(owner)) >= policy.aliases:
                raise ApiError("limit", N_("You have too many aliases. Revoke one first."))
            self._members.enrol(owner)
            self._db.run("INSERT INTO aliases VALUES (?, ?, ?)", name, owner, encode_signature(raw))

    def revoke(self, name: str, owner: FeedId | None = None) -> None:
        """Remove an alias. If ``owner`` is given, it must be theirs."""
        sql = "DELETE FROM aliases WHERE name = ? AND owner = ifnull(?, owner) RETURNING 1"
        if not is_alias(name) or not self._db.run(sql, name, owner):
            raise ApiError("not-found", N_("There is no such alias, or it is not yours."))
