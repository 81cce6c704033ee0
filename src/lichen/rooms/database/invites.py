"""Invites. A code is a random seed, and only the public key derived from it is stored.

So a copy of the file admits nobody, and a pub recognizes a guest by the key in its handshake.
"""

import re
import secrets
import time

import msgspec

from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.database.members import Members
from lichen.rooms.database.settings import ServerSettings
from lichen.rooms.database.sqlite import Database
from lichen.rooms.policy import moderates, parse_line
from lichen.words import N_
from lichen.words.words import DAY_S

_match_code = re.compile(r"[0-9a-fA-F]{64}").fullmatch
_ASK_AGAIN = N_("Ask for a new invite.")


class Invite(msgspec.Struct, frozen=True):
    """An open invite with its remaining ``uses``. ``maker`` is empty for an anonymous visitor."""

    number: int
    maker: str
    note: str
    uses: int
    expires: int


def key_of(code: str) -> FeedId:
    """Return the public key derived from a code. Raises ApiError."""
    if _match_code(code) is None:
        raise ApiError("not-found", N_("This invite is incomplete. Copy the whole link."))
    return generate_identity(bytes.fromhex(code)).id


class Invites:
    """The table of invites."""

    def __init__(self, db: Database, settings: ServerSettings, members: Members) -> None:
        self._db = db
        self._settings = settings
        self._members = members

    def all(self, maker: str | None = None) -> list[Invite]:
        """Return the open invites of one maker, or of all, the newest first."""
        first, last = ("", "~") if maker is None else (maker, maker)
        rows = self._db.run(
            "SELECT number, maker, note, uses, expires FROM invites WHERE maker BETWEEN ? AND ?"
            " AND uses AND NOT is_revoked AND expires > ? ORDER BY number DESC",
            first,
            last,
            time.time(),
        )
        return [Invite(*row) for row in rows]

    def create(
        self, by: FeedId | None, note: str = "", uses: int = 1, days: int = limits.INVITE_DAYS
    ) -> str:
        """Create an invite and return its code. ``by`` is None for a visitor of the website."""
        code = secrets.token_hex(32)
        with self._db.transaction():
            policy = self._settings.policy
            role = None if by is None else self._members.role(by)
            if not policy.may_invite(role):
                raise ApiError("refused", N_("You may not make invites here. Ask a moderator."))
            maker = by if by is not None and role is not None else ""
            earlier = [] if moderates(role) else self.all(maker)
            if role is None:
                for invite in earlier[limits.PUBLIC_INVITES_MAX - 1 :]:
                    self.revoke(invite.number)
            elif not moderates(role) and len(earlier) >= policy.invites:
                message = N_("You have too many open invites. Revoke one on the server's website.")
                raise ApiError("limit", message)
            self._drop_ended(maker)
            self._db.run(
                "INSERT INTO invites (key, maker, note, uses, expires) VALUES (?, ?, ?, ?, ?)",
                key_of(code),
                maker,
                parse_line(note),
                uses,
                int(time.time()) + days * DAY_S,
            )
        return code

    def _drop_ended(self, maker: str) -> None:
        self._db.run(
            "DELETE FROM invites WHERE number IN (SELECT number FROM invites WHERE maker = ? AND"
            " (NOT uses OR is_revoked OR expires <= ?) ORDER BY number DESC LIMIT -1 OFFSET ?)",
            maker,
            time.time(),
            limits.ENDED_INVITES_KEPT,
        )

    def revoke(self, number: int, maker: FeedId | None = None) -> None:
        """Revoke an invite. If ``maker`` is given, it must be theirs."""
        if not self._db.run(
            "UPDATE invites SET is_revoked = 1 WHERE number = ? AND maker = ifnull(?, maker)"
            " RETURNING 1",
            number,
            maker,
        ):
            raise ApiError("not-found", N_("This invite is not known here."))

    def revoke_restored(self) -> int:
        """Revoke the open invites that came back with a backup, and return how many those were."""
        last_restored = self._settings.restore_point.last_invite
        with self._db.transaction():
            numbers = [invite.number for invite in self.all() if invite.number <= last_restored]
            for number in numbers:
                self.revoke(number)
        return len(numbers)

    def is_known(self, key: FeedId) -> bool:
        """Return whether a key belongs to an invite, even one that is no longer valid."""
        return bool(self._db.one("SELECT 1 FROM invites WHERE key = ?", key))

    def check(self, key: FeedId) -> None:
        """Raise ApiError with the reason unless an invite can be used."""
        rows = self._db.run("SELECT uses, expires, is_revoked FROM invites WHERE key = ?", key)
        if not rows:
            raise ApiError("not-found", N_("This invite is not known here."), _ASK_AGAIN)
        uses, expires, is_revoked = rows[0]
        if not uses:
            raise ApiError("not-found", N_("This invite has already been used."), _ASK_AGAIN)
        if is_revoked:
            raise ApiError("not-found", N_("This invite was revoked."), _ASK_AGAIN)
        if expires <= time.time():
            raise ApiError("not-found", N_("This invite has expired."), _ASK_AGAIN)

    def claim(self, key: FeedId, feed: FeedId) -> None:
        """Use an invite to add a member. They may repeat the claim if the response was lost."""
        db = self._db
        with db.transaction():
            if db.one("SELECT invite FROM members WHERE id = ?", feed) == key:
                return
            self.check(key)
            note = db.one("UPDATE invites SET uses = uses - 1 WHERE key = ? RETURNING note", key)
            self._members.enrol(feed, note)
            db.run("UPDATE members SET invite = ? WHERE id = ?", key, feed)
