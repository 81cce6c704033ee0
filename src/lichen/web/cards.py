"""Rendered cards and menus, kept for as long as everything that they show is the same.

A template names a card and lists its data. What templates read besides their data is compared
here: names and pictures, and for each message its age, its audit, its delivery and its files.
"""

from collections.abc import Callable, Hashable, Iterable
from functools import lru_cache

from jinja2 import pass_context
from jinja2.runtime import Context
from markupsafe import Markup

from lichen.feed.message import FeedId, MsgId
from lichen.sdk.entries import Entry
from lichen.web import limits
from lichen.web.kinds import Kinds
from lichen.words.dates import chosen_zone
from lichen.words.words import HOUR_S

Voice = Callable[[Context, str, MsgId], Markup]


class CardCache:
    """The most recently shown cards of all languages. Thread-safe."""

    def __init__(self, kinds: Kinds, voice: Voice, cards_max: int | None = None) -> None:
        self._kinds = kinds
        self._voice = voice
        self._slot = lru_cache(cards_max or limits.CARDS_KEPT_MAX)(_empty_slot)

    @pass_context
    def show(
        self,
        context: Context,
        name: Hashable,
        entries: Iterable[Entry],
        people: Iterable[FeedId],
        *data: object,
        caller: Callable[[], Markup],
    ) -> Markup:
        """Return the body of a ``call`` block, which shows these messages, people and data."""
        frame = context["frame"]
        faces = context["faces"]
        basis = (
            data,
            frame.own,
            frame.own_face,
            frame.device,
            frame.now // HOUR_S,  # the time zone may change
            chosen_zone(),
            {feed: faces.get(feed) for feed in people},
            [self._state_of(context, entry) for entry in entries],
        )
        slot = self._slot(frame.words, frame.path, name)
        kept_basis, html = slot[0]
        if kept_basis != basis:
            html = caller()
            slot[0] = basis, html
        return html

    def _state_of(self, context: Context, entry: Entry) -> object:
        frame = context["frame"]
        if entry.type == "post":
            body = self._voice(context, entry.text, entry.key)
        else:
            body = self._kinds.body(context, entry)  # an app's template may read anything
        delivery = frame.delivery(entry.stored) if entry.feed == frame.own else None
        age = frame.words.ago(entry.shown_ms / 1000, frame.now)
        return body, delivery, age, frame.is_checked(entry.stored)


def _empty_slot(*_key: Hashable) -> list[tuple[object, Markup]]:
    return [(None, Markup())]
