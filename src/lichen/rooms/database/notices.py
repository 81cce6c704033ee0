"""Notices for visitors: news, code of conduct and privacy policy, in any language."""

import re
from collections.abc import Sequence

import msgspec

from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.database.sqlite import Database
from lichen.rooms.policy import NOTICES, parse_text
from lichen.words import N_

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
    by_tag = {each.language.partition("-")[0]: each for each in versions}
    by_tag |= {each.language: each for each in versions}
    for part in [*wanted.lower().split(","), "en"]:
        tag = part.partition(";")[0].strip()
        if found := by_tag.get(tag) or by_tag.get(tag.partition("-")[0]):
            return found
    return versions[0]
