"""A server's policy, and the settings saved from its last start."""

from collections.abc import Mapping

import msgspec

from lichen.node.errors import ApiError
from lichen.rooms.database.sqlite import Database
from lichen.rooms.policy import Mode, Policy
from lichen.rooms.site import Site
from lichen.words import N_


class Settings:
    """The table of settings."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def get(self, name: str) -> str:
        """Return a setting, empty if there is none."""
        return self._db.one("SELECT value FROM settings WHERE name = ?", name) or ""

    def put(self, name: str, value: str | msgspec.Struct) -> None:
        """Store a setting."""
        text = value if isinstance(value, str) else msgspec.json.encode(value).decode()
        self._db.run("REPLACE INTO settings VALUES (?, ?)", name, text)

    @property
    def site(self) -> Site:
        """Return the server's public addresses."""
        text = self.get("site")
        if not text:
            raise never_started()
        return msgspec.json.decode(text, type=Site)

    @property
    def policy(self) -> Policy:
        """Return the policy that the admins have set."""
        return msgspec.json.decode(self.get("policy") or "{}", type=Policy)

    @property
    def name(self) -> str:
        """Return the server's name, or else its host."""
        return self.policy.name or self.site.host

    def change(self, changes: Mapping[str, object]) -> Policy:
        """Change the policy. Leaving the open mode revokes anonymous invites."""
        with self._db.transaction():
            policy = self.policy.changed(changes)
            self.put("policy", policy)
            if policy.mode is not Mode.OPEN:
                self._db.run("UPDATE invites SET is_revoked = 1 WHERE maker = ''")
        return policy


def never_started() -> ApiError:
    """Return the error for a folder in which no server has run."""
    return ApiError(
        "no-identity",
        N_("No server has been set up in this folder."),
        N_("Start one with its public name (start --url ssb.example.org), or check --home."),
    )
