"""Browser sessions and one-time sign-in links. Only hashes of tokens are stored."""

import hashlib
import secrets
import time

from lichen.feed.message import FeedId
from lichen.rooms import limits
from lichen.rooms.database.sqlite import Database

_LINK = "link:"
"""The prefix of the owner column for a token that is a link, not a session."""


class Sessions:
    """The table of sessions."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def begin(self, owner: str, lasts_s: float = limits.SESSION_S_MAX) -> str:
        """Return the token of a new session."""
        token = secrets.token_hex(32)
        expires = int(time.time() + lasts_s)
        with self._db.transaction():
            self._db.run("INSERT INTO sessions VALUES (?, ?, ?)", _digest(token), owner, expires)
            self._db.run(
                "DELETE FROM sessions WHERE rowid IN (SELECT rowid FROM sessions WHERE owner = ?"
                " ORDER BY rowid DESC LIMIT -1 OFFSET ?)",
                owner,
                limits.SESSIONS_MAX,
            )
        return token

    def owner(self, token: str) -> FeedId | None:
        """Return who is signed in with a token."""
        sql = "SELECT owner FROM sessions WHERE digest = ? AND NOT instr(owner, ?) AND expires > ?"
        owner = self._db.one(sql, _digest(token), _LINK, time.time())
        return None if owner is None else FeedId(owner)

    def end(self, token: str) -> None:
        """Sign out one browser."""
        self._db.run("DELETE FROM sessions WHERE digest = ?", _digest(token))

    def end_all(self, owner: FeedId) -> None:
        """Sign out all browsers of a member."""
        self._db.run("DELETE FROM sessions WHERE owner = ?", owner)

    def make_link(self, owner: FeedId) -> str:
        """Return a token that signs somebody in, once."""
        return self.begin(_LINK + owner, limits.SIGN_IN_S_MAX)

    def is_link(self, token: str) -> bool:
        """Return whether ``use_link`` would accept a token."""
        sql = "SELECT 1 FROM sessions WHERE digest = ? AND instr(owner, ?) AND expires > ?"
        return bool(self._db.one(sql, _digest(token), _LINK, time.time()))

    def use_link(self, token: str) -> FeedId | None:
        """Consume a link's token, and return its owner, or None if it is invalid."""
        prefixed_owner = self._db.one(
            "DELETE FROM sessions WHERE digest = ? AND instr(owner, ?) AND expires > ?"
            " RETURNING owner",
            _digest(token),
            _LINK,
            time.time(),
        )
        return None if prefixed_owner is None else FeedId(prefixed_owner.removeprefix(_LINK))


def _digest(token: str) -> bytes:
    return hashlib.sha256(token.encode("utf-8", "replace")).digest()
