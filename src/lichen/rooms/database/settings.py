"""A server's policy, the settings saved from its last start, and its notices for visitors."""

import re
from collections.abc import Mapping, Sequence

import msgspec

from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.database.sqlite import Database
from lichen.rooms.policy import NOTICES, Mode, Policy, parse_text
from lichen.rooms.site import Site
from lichen.store.maintenance.servers import RESTORED, RestorePoint
from lichen.words import N_


class ServerSettings:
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
    def restore_point(self) -> RestorePoint:
        """Return how far the backup reached from which the server was last restored."""
        return msgspec.json.decode(self.get(RESTORED) or "{}", type=RestorePoint)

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
                self._db.run("DELETE FROM links WHERE maker = ''")
        return policy


def never_started() -> ApiError:
    """Return the error for a folder in which no server has run."""
    return ApiError(
        "no-identity",
        N_("No server has been set up in this folder."),
        N_("Start one with its public name (start --url ssb.example.org), or check --home."),
    )


_match_language = re.compile(r"[a-z]{2,3}(?:-[a-z0-9]{2,8}){0,2}").fullmatch


class Notice(msgspec.Struct, frozen=True):
    """One notice in one language, as Markdown."""

    name: str
    language: str
    text: str


class Notices:
    """The table of notices."""

    def __init__(self, db: Database) -> None:
        self._db = db

    def names(self) -> list[str]:
        """Return the names of the notices that exist."""
        return [name for (name,) in self._db.run("SELECT DISTINCT name FROM notices")]

    def all(self) -> list[Notice]:
        """Return every notice in every language."""
        return [Notice(*row) for row in self._db.run("SELECT * FROM notices ORDER BY 1, 2")]

    def put(self, name: str, language: str, text: str) -> None:
        """Store a notice. An empty text removes it."""
        language = language.strip().lower().replace("_", "-")
        if name not in NOTICES or _match_language(language) is None:
            raise ApiError("usage", N_("Choose a notice and a language code such as en or pt-BR."))
        if text := parse_text(text, limits.NOTICE_CHARACTERS_MAX):
            self._db.run("REPLACE INTO notices VALUES (?, ?, ?)", name, language, text)
        else:
            self._db.run("DELETE FROM notices WHERE name = ? AND language = ?", name, language)


def choose_notice(versions: Sequence[Notice], wanted: str) -> Notice:
    """Return the version that best matches an ``Accept-Language`` header."""
    by_tag = {notice.language.partition("-")[0]: notice for notice in versions}
    by_tag |= {notice.language: notice for notice in versions}
    for part in [*wanted.lower().split(","), "en"]:
        tag = part.partition(";")[0].strip()
        if best := by_tag.get(tag) or by_tag.get(tag.partition("-")[0]):
            return best
    return versions[0]
