"""Drafts: what was typed in the form of a conversation and is not sent yet."""

from collections.abc import Collection, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.page import digest_of
from lichen.node.peer import Peer
from lichen.node.typed import FormDrafts, Typed
from lichen.text.excerpts import first_words


class Draft(msgspec.Struct, frozen=True):
    """A text for some people. ``since``: the last own message when its form was shown."""

    word: str
    others: tuple[FeedId, ...]
    text: str
    answers: MsgId | None = None
    since: int = 0
    saved_ms: float = 0.0

    @property
    def was(self) -> str:
        """Return by what the peer knows which text a page shows."""
        return digest_of(self.text)

    @property
    def words(self) -> str:
        """Return what stands for it in a list."""
        return first_words(self.text)


def drafts_of(peer: Peer, others: Collection[FeedId] | None = None) -> list[Draft]:
    """Return all drafts, or those for some people, the one kept last first."""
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


def keep(peer: Peer, draft: Draft, form: Mapping[str, str], now_ms: float) -> None:
    """Keep what is typed in a form; nothing at all drops the draft. Raises StoreError."""
    place: dict[str, JsonValue] = {"people": [*draft.others], "answers": draft.answers}
    _forms(peer).keep(Typed(draft.word, draft.text, place, draft.since), form, now_ms)


def drop(peer: Peer, word: str, form: Mapping[str, str]) -> None:
    """Forget what was typed in a form: it was sent, or given up. Raises StoreError."""
    _forms(peer).drop(word, form)


def _forms(peer: Peer) -> FormDrafts:
    return FormDrafts(peer.private.drafts, "private")
