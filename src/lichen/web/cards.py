"""A cache of rendered cards and menus, which are reused while all that they show is the same.

A *card* is a thread as a list shows it, as on Home. Most cards have not changed since the last
request, and rendering them again would take most of a page's time. So a template wraps one in

    {% call kept_card(NAME, ENTRIES, PEOPLE, DATA...) %} ... {% endcall %}

where ``kept_card`` is ``CardCache.show``. Nothing invalidates a card. Instead, its *basis* is
computed at each request, and compared with the one for which it was rendered. The basis is the
listed data, and what templates read besides: names and pictures, and for each message its body with
its files, its age, who has received it, and whether its signature is verified. If a block shows
anything else that can change, it must list that, or it goes stale.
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
"""Renders the Markdown of a post with its id, and with the present state of its files."""


class CardCache:
    """The most recently shown cards of one peer, in all languages. Thread-safe."""

    def __init__(self, kinds: Kinds, voice: Voice, cards_max: int | None = None) -> None:
        self._kinds = kinds
        self._voice = voice
        self._slot = lru_cache(cards_max or limits.CARDS_KEPT_MAX)(_empty_slot)
        """Returns the same list for the same key, until that is the least recently used."""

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
        """Return the body of a ``call`` block, which shows these messages, people and data.

        ``name`` tells the block from the others on its page. Jinja passes ``caller``, which renders
        the body.
        """
        frame = context["frame"]
        faces = context["faces"]
        basis = (
            data,
            frame.own,
            frame.own_face,
            frame.device,
            # The offset of the system's time zone may change, so no card outlasts its hour.
            frame.now // HOUR_S,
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
        """Return what a card shows of a message and can change, although the message cannot."""
        frame = context["frame"]
        if entry.type == "post":
            body = self._voice(context, entry.text, entry.key)
        else:
            body = self._kinds.body(context, entry)  # an app's template may read anything
        delivery = frame.delivery(entry.stored) if entry.feed == frame.own else None
        age = frame.words.ago(entry.shown_ms / 1000, frame.now)
        return body, delivery, age, frame.is_checked(entry.stored)


def _empty_slot(*_key: Hashable) -> list[tuple[object, Markup]]:
    """Return a list whose only entry is a card's basis with its HTML. No basis equals None.

    The pair is replaced in one assignment, so that no thread sees a basis with other HTML.
    """
    return [(None, Markup())]
