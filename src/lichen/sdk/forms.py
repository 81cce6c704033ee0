"""What the forms of an app hold: numbers, chosen people, and texts kept as private drafts.

Each form that is shown has a word of its own, by which its text is kept, so two windows never write
over each other's text. A form that shows a draft takes its place with the first text that it keeps,
if the draft is still as it was shown.
"""

import secrets
from collections.abc import Iterator, Mapping
from contextlib import suppress

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.node.page import digest_of
from lichen.node.paths import feed_of
from lichen.node.private.drafts import PrivateDrafts

WORD_CHARACTERS_MAX = 60
NUMBER_DIGITS_MAX = 16
CHOSEN = "to-"
"""How the field of a chosen person begins; the person follows."""
NAME_TYPED_MAX = 500
"""Characters of what is typed to find somebody: a name, an id or an address."""


class Typed(msgspec.Struct, frozen=True):
    """A text by the word of its form; ``place`` says where it belongs, ``since`` when it began.

    ``since`` is the number of the last own message when the form was first shown.
    """

    word: str
    text: str
    place: Mapping[str, JsonValue] = {}
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return by what the peer knows which text a page shows."""
        return digest_of(self.text)


class FormDrafts:
    """The drafts of one kind of form."""

    __slots__ = ("_drafts", "_first")

    def __init__(self, drafts: PrivateDrafts, kind: str) -> None:
        self._drafts = drafts
        self._first = f"{kind} "

    def all(self) -> Iterator[Typed]:
        """Yield what is kept, the last first."""
        for kept in self._drafts.all():
            value, word = kept.value, kept.place.removeprefix(self._first)
            if word == kept.place or not isinstance(value, dict):
                continue  # of another kind
            text, since = value.pop("text", None), value.pop("since", None)
            if isinstance(text, str):
                began = since if isinstance(since, int) else 0
                yield Typed(word, text, value, began, kept.saved_ms)

    def at(self, place: Mapping[str, JsonValue]) -> Typed | None:
        """Return what was typed last at a place; None for nothing."""
        return next((each for each in self.all() if each.place == place), None)

    def keep(self, typed: Typed, form: Mapping[str, str], now_ms: float) -> None:
        """Keep what is typed in a form; nothing at all drops it. Raises StoreError."""
        if typed.word and typed.text.strip():
            value = {**typed.place, "text": typed.text, "since": typed.since}
            self._drafts.save(self._first + typed.word, value, now_ms)
            self._drop_shown(form)
        else:
            self.drop(typed.word, form)

    def drop(self, word: str, form: Mapping[str, str]) -> None:
        """Forget what was typed in a form: it was sent, or given up. Raises StoreError."""
        self._drafts.drop(self._first + word)
        self._drop_shown(form)

    def _drop_shown(self, form: Mapping[str, str]) -> None:
        """Forget what a form was shown with, unless another window has written on in it."""
        shown = form.get("continues", "")[:WORD_CHARACTERS_MAX]
        kept = self._drafts.get(self._first + shown) if shown else None
        text = kept.value.get("text") if kept is not None and isinstance(kept.value, dict) else None
        if text is not None and digest_of(text) == form.get("was"):
            self._drafts.drop(self._first + shown)


def new_word() -> str:
    """Return a word that no other form has."""
    return secrets.token_urlsafe(12)


def number_in(fields: Mapping[str, str], name: str) -> int | None:
    """Return the whole number that a field holds; None if it holds something else."""
    text = fields.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) <= NUMBER_DIGITS_MAX
    return int(text) if is_number else None


def chosen_in(form: Mapping[str, str]) -> list[FeedId]:
    """Return whom a form has chosen, in the order of its fields."""
    chosen = []
    for field in form:
        with suppress(ValueError):
            if field.startswith(CHOSEN):
                chosen.append(feed_of(field.removeprefix(CHOSEN)))
    return list(dict.fromkeys(chosen))
