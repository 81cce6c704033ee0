"""Helpers for pages: ids and numbers in a request, chosen people, and private drafts of forms.

Each rendered form has a random id under which its text is saved, so two windows never overwrite
each other's text. A form that shows a draft replaces it on its first save, unless the draft has
changed since.
"""

import secrets
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import TypeVar

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.node.errors import ApiError
from lichen.node.page import Visit, digest_of
from lichen.node.paths import feed_of, message_of
from lichen.node.private.drafts import PrivateDrafts

Id = TypeVar("Id")

FORM_ID_CHARACTERS_MAX = 60
"""The longest form id to accept from a browser."""
NUMBER_DIGITS_MAX = 16
CHOSEN_PREFIX = "to-"
"""The prefix of a form field that selects a person; the person's path segment follows."""
NAME_TYPED_MAX = 500
"""The longest input for finding a person: a name, an id or an address."""


class FormDraft(msgspec.Struct, frozen=True):
    """The unsent text of a form. ``word`` is the form's id, and ``place`` says where it belongs.

    ``since`` is the number of the owner's last message when the form was first shown.
    """

    word: str
    text: str
    place: Mapping[str, JsonValue] = {}
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return the digest of the text. Put it into the form's field ``was``."""
        return digest_of(self.text)


class FormDrafts:
    """The private drafts of one kind of form, such as the replies of a conversation."""

    __slots__ = ("_drafts", "_prefix")

    def __init__(self, drafts: PrivateDrafts, kind: str) -> None:
        self._drafts = drafts
        self._prefix = f"{kind} "

    def all(self) -> Iterator[FormDraft]:
        """Yield the drafts, the most recently saved first."""
        for kept in self._drafts.all():
            value, word = kept.value, kept.place.removeprefix(self._prefix)
            if word == kept.place or not isinstance(value, dict):
                continue  # a draft of another kind
            text, since = value.pop("text", None), value.pop("since", None)
            if isinstance(text, str):
                began = since if isinstance(since, int) else 0
                yield FormDraft(word, text, value, began, kept.saved_ms)

    def at(self, place: Mapping[str, JsonValue]) -> FormDraft | None:
        """Return the newest draft for a place, or None."""
        return next((each for each in self.all() if each.place == place), None)

    def keep(self, typed: FormDraft, form: Mapping[str, str], now_ms: float) -> None:
        """Save a draft, or delete it if its text is blank. Raises StoreError."""
        if typed.word and typed.text.strip():
            value = {**typed.place, "text": typed.text, "since": typed.since}
            self._drafts.save(self._prefix + typed.word, value, now_ms)
            self._drop_shown(form)
        else:
            self.drop(typed.word, form)

    def drop(self, word: str, form: Mapping[str, str]) -> None:
        """Delete the draft of a form that was sent or discarded. Raises StoreError."""
        self._drafts.drop(self._prefix + word)
        self._drop_shown(form)

    def _drop_shown(self, form: Mapping[str, str]) -> None:
        """Delete the draft that a form continues, unless another window has changed it."""
        shown = form.get("continues", "")[:FORM_ID_CHARACTERS_MAX]
        kept = self._drafts.get(self._prefix + shown) if shown else None
        text = kept.value.get("text") if kept is not None and isinstance(kept.value, dict) else None
        if text is not None and digest_of(text) == form.get("was"):
            self._drafts.drop(self._prefix + shown)


def new_form_id() -> str:
    """Return a random id for a new form."""
    return secrets.token_urlsafe(12)


def number_in(fields: Mapping[str, str], name: str) -> int | None:
    """Return the non-negative integer in a field; None if it is missing or anything else."""
    text = fields.get(name, "")
    is_number = text.isascii() and text.isdigit() and len(text) <= NUMBER_DIGITS_MAX
    return int(text) if is_number else None


def chosen_in(form: Mapping[str, str]) -> list[FeedId]:
    """Return the people that a form selects, in the order of its fields."""
    chosen = []
    for field in form:
        with suppress(ValueError):
            if field.startswith(CHOSEN_PREFIX):
                chosen.append(feed_of(field.removeprefix(CHOSEN_PREFIX)))
    return list(dict.fromkeys(chosen))


def feed_at(visit: Visit) -> FeedId:
    """Return the feed id in the ``{feed}`` part of a page's path. Raises ApiError."""
    return _id_at(visit, "feed", feed_of)


def message_at(visit: Visit) -> MsgId:
    """Return the message id in the ``{message}`` part of a page's path. Raises ApiError."""
    return _id_at(visit, "message", message_of)


def _id_at(visit: Visit, part: str, parse: Callable[[str], Id]) -> Id:
    try:
        return parse(visit.path[part])
    except ValueError as error:
        words = visit.words.gettext("This address is incomplete or mistyped.")
        raise ApiError("not-found", words) from error


def query_number(visit: Visit, name: str) -> int | None:
    """Return the non-negative integer in a query parameter; None if it is missing or invalid."""
    text = visit.query.get(name, "")
    return int(text) if text.isascii() and text.isdigit() and len(text) < 19 else None
