"""Members with their roles and aliases, and bans. Spec: Rooms 2, "alias"."""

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
from lichen.rooms.database.settings import ServerSettings
from lichen.rooms.database.sqlite import Database
from lichen.rooms.database.unpublished import Unpublished
from lichen.rooms.policy import Mode, Role, parse_line
from lichen.words import N_


class Member(msgspec.Struct, frozen=True):
    """A member. ``note`` is for moderators, and starts as the note of the invite."""

    id: FeedId
    role: str
    note: str
    since: int


class Ban(msgspec.Struct, frozen=True):
    """Somebody who may not connect; ``comment`` is for moderators."""

    id: FeedId
    comment: str
    since: int


class Members:
    """The tables of members and bans. Nobody is in both."""

    def __init__(self, db: Database, settings: ServerSettings, unpublished: Unpublished) -> None:
        self._db = db
        self._settings = settings
        self._unpublished = unpublished

    def role(self, feed: FeedId) -> Role | None:
        """Return a feed's role, or None if it has none.

        The server's own id stands for its operator, an admin.
        """
        role_name = self._db.one("SELECT role FROM members WHERE id = ?", feed)
        if role_name is not None:
            return Role(role_name)
        return Role.ADMIN if feed == self._settings.site.id else None

    def is_banned(self, feed: FeedId) -> bool:
        """Return whether a feed is banned."""
        return bool(self._db.one("SELECT 1 FROM bans WHERE id = ?", feed))

    def may_connect(self, feed: FeedId) -> bool:
        """Return whether a feed may connect."""
        if self.role(feed) is not None:
            return True
        is_open = self._settings.policy.mode is not Mode.RESTRICTED
        return (is_open or self._has_link(feed)) and not self.is_banned(feed)

    def _has_link(self, feed: FeedId) -> bool:
        sql = "SELECT 1 FROM guests JOIN links ON key = link WHERE id = ? AND expires > unixepoch()"
        return bool(self._db.one(sql, feed))

    def count(self) -> int:
        """Return how many members there are."""
        return int(self._db.one("SELECT count(*) FROM members"))

    def all(self) -> list[Member]:
        """Return the members, the newest first."""
        rows = self._db.run("SELECT id, role, note, since FROM members ORDER BY rowid DESC")
        return [Member(*row) for row in rows]

    def bans(self) -> list[Ban]:
        """Return the bans, the newest first."""
        rows = self._db.run("SELECT id, comment, since FROM bans ORDER BY rowid DESC")
        return [Ban(*row) for row in rows]

    def enrol(self, feed: FeedId, note: str = "") -> None:
        """Add a member unless they are one already, within the caller's transaction."""
        self._refuse_own(feed)
        if self.is_banned(feed):
            raise ApiError("refused", N_("This id is banned here. A moderator can lift the ban."))
        if self.role(feed) is not None:
            return
        if self.count() >= self._settings.policy.members:
            raise ApiError("limit", N_("This server is full. An admin can allow more members."))
        self._db.run("INSERT INTO members (id, role, note) VALUES (?, 'member', ?)", feed, note)
        self._unpublished.add(feed)

    def adopt(self, feed: FeedId, *, is_member: bool, is_banned: bool) -> None:
        """Set what a pub's feed says about somebody, within the caller's transaction.

        An existing member or ban keeps its role and note. The quota of members does not apply.
        """
        run = self._db.run
        if is_member:
            run("INSERT OR IGNORE INTO members (id, role, note) VALUES (?, 'member', '')", feed)
        else:
            self._forget(feed)
        if is_banned:
            run("INSERT OR IGNORE INTO bans (id, comment) VALUES (?, '')", feed)
        else:
            run("DELETE FROM bans WHERE id = ?", feed)

    def add(self, feed: FeedId, role: Role | None = None, note: str | None = None) -> None:
        """Add a member, or update the role or note of an existing one."""
        with self._db.transaction():
            self.enrol(feed)
            self._db.run(
                "UPDATE members SET role = ifnull(?, role), note = ifnull(?, note) WHERE id = ?",
                role,
                note and parse_line(note),
                feed,
            )

    def remove(self, feed: FeedId) -> None:
        """Remove a member with aliases, open invites and sessions."""
        with self._db.transaction():
            if self.role(feed) is None:
                raise ApiError("not-found", N_("This id is not a member."))
            self._forget(feed)
            self._unpublished.add(feed)

    def ban(self, feed: FeedId, comment: str = "") -> None:
        """Remove somebody and keep them out."""
        with self._db.transaction():
            self._forget(feed)
            self._db.run("REPLACE INTO bans (id, comment) VALUES (?, ?)", feed, parse_line(comment))
            self._unpublished.add(feed)

    def unban(self, feed: FeedId) -> None:
        """Lift a ban; the membership does not come back."""
        with self._db.transaction():
            if not self._db.run("DELETE FROM bans WHERE id = ? RETURNING 1", feed):
                raise ApiError("not-found", N_("This id is not banned."))
            self._unpublished.add(feed)

    def _forget(self, feed: FeedId) -> None:
        self._refuse_own(feed)
        self._db.run("DELETE FROM members WHERE id = ?", feed)
        self._db.run("DELETE FROM aliases WHERE owner = ?", feed)
        self._db.run("DELETE FROM sessions WHERE owner = ?", feed)
        self._db.run("DELETE FROM links WHERE maker = ?", feed)
        self._db.run("DELETE FROM guests WHERE id = ?", feed)
        self._db.run("UPDATE invites SET is_revoked = 1 WHERE maker = ?", feed)

    def _refuse_own(self, feed: FeedId) -> None:
        if feed == self._settings.site.id:
            raise ApiError("usage", N_("This is the id of the server itself."))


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

    def __init__(self, db: Database, settings: ServerSettings, members: Members) -> None:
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
        raw = parse_signature(signature)
        claim = alias_claim(self._settings.site.id, owner, name)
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
            borrower = self._db.one("SELECT owner FROM names WHERE label = ?", name)
            if known is not None or name in RESERVED or borrower not in {None, owner}:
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
