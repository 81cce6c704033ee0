"""Drafts of private messages."""

from collections.abc import Collection, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.sdk import Peer
from lichen.sdk.forms import FormDraft, FormDrafts
from lichen.sdk.web import digest_of
from lichen.text.excerpts import first_words


class Draft(msgspec.Struct, frozen=True):
    """An unsent text. ``since`` is the owner's last sequence when its form was first shown."""

    word: str
    others: tuple[FeedId, ...]
    text: str
    answers: MsgId | None = None
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return the digest that identifies the text a page was shown with."""
        return digest_of(self.text)

    @property
    def words(self) -> str:
        """Return its first words, for a list."""
        return first_words(self.text)


def drafts_of(peer: Peer, others: Collection[FeedId] | None = None) -> list[Draft]:
    """Return all drafts, or those for some people, the most recently saved first."""
    found = []
    for typed in _forms(peer).all():
        people, answers = typed.place.get("people"), typed.place.get("answers")
        draft = Draft(
            typed.word,
            tuple(FeedId(each) for each in people if is_feed_id(each))
            if isinstance(people, list)
            else (),
            typed.text,
            MsgId(answers) if is_msg_id(answers) else None,
            typed.since,
            typed.saved_ms,
        )
        if draft.others and (others is None or set(draft.others) == set(others)):
            found.append(draft)
    return found


def save(peer: Peer, draft: Draft, form: Mapping[str, str], now_ms: float) -> None:
    """Save a draft, or delete it if its text is empty. Raises StoreError."""
    place: dict[str, JsonValue] = {"people": [*draft.others], "answers": draft.answers}
    _forms(peer).keep(FormDraft(draft.word, draft.text, place, draft.since), form, now_ms)


def drop(peer: Peer, word: str, form: Mapping[str, str]) -> None:
    """Delete a draft that was sent or discarded. Raises StoreError."""
    _forms(peer).drop(word, form)


def _forms(peer: Peer) -> FormDrafts:
    return FormDrafts(peer.private.drafts, "private")
