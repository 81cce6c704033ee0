"""The card of a gathering: its short form in a chat, in a thread or on Home.

``templates/kind.html`` renders the card, and ``pages.py`` takes the lines of a circle's agenda from
it. A card may begin with a *tile*, which shows the day like the leaf of a calendar. ``words`` is
the translator for the reader's language; its ``isolate`` keeps a right-to-left text that somebody
typed from reordering the line.
"""

import datetime as dt
from collections.abc import Mapping
from typing import NamedTuple

from lichen.apps.gatherings import queries, times
from lichen.apps.gatherings.api import Gathering
from lichen.apps.gatherings.content import CANCELLED, LINE_CHARACTERS_MAX
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.sdk import Peer
from lichen.text.lines import clean_line
from lichen.words import N_, Words, moment_at


class Card(NamedTuple):
    """The two lines that stand for a gathering."""

    gathering: Gathering

    def title(self, words: Words) -> str:
        """Return the first line."""
        return self.gathering.title or words.gettext("Untitled gathering")

    def details(self, words: Words, now_s: float) -> str:
        """Return the second line: time and place, or that the gathering is cancelled."""
        gathering = self.gathering
        if gathering.cancelled:
            reason = gathering.cancelled.reason
            return words.gettext("Cancelled") + (reason and f" · {words.isolate(reason)}")
        today = moment_at(now_s).date()
        span = times.format_span(
            words, gathering.start_ms, gathering.end_ms, gathering.zone, today=today
        )
        location = gathering.location and words.isolate(gathering.location)
        return " · ".join(filter(None, [span, location, self._organiser_warning(words, now_s)]))

    @property
    def day(self) -> dt.date | None:
        """The day for the tile, in the gathering's zone; None if it has no date."""
        gathering = self.gathering
        return (
            None if gathering.start_ms is None else times.day_of(gathering.start_ms, gathering.zone)
        )

    def beside_day(self, words: Words, now_s: float) -> str:
        """Return the second line for a card with a tile: time, place and how many are going."""
        gathering = self.gathering
        if gathering.cancelled or gathering.start_ms is None:
            return self.details(words, now_s)
        today = moment_at(now_s).date()
        parts = [
            times.format_beside_day(
                words, gathering.start_ms, gathering.end_ms, gathering.zone, today=today
            )
        ]
        if gathering.location:
            parts.append(words.isolate(gathering.location))
        if gathering.going_count:
            going = words.ngettext("{n} going", "{n} going", gathering.going_count)
            parts.append(going.format(n=words.number(gathering.going_count)))
        return " · ".join(filter(None, [*parts, self._organiser_warning(words, now_s)]))

    def _organiser_warning(self, words: Words, now_s: float) -> str:
        """Return the warning that the organiser has left the gathering's circle, or ""."""
        is_in_doubt = self.gathering.is_in_doubt(now_s * 1000)
        return words.gettext("The organiser has left") if is_in_doubt else ""


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a gathering, or None if it is not indexed yet."""
    gathering = queries.read_gatherings(peer, [key]).get(key)
    return Card(gathering) if gathering else None


def caption(_gathering: Mapping[str, JsonValue], post: Mapping[str, JsonValue]) -> str:
    """Return the text for the post that tells a group of a cancellation, or of its undoing.

    The text is built from the post's member ``change``, so that each reader gets it in their own
    language. For any other post the result is empty, and the post keeps its own text. Anybody may
    have written ``post``. The hook ``Kind.caption`` also passes the gathering's content, which is
    not needed.
    """
    change = post.get("change")
    if not isinstance(change, dict):
        return ""
    title, reason = (
        clean_line(text, LINE_CHARACTERS_MAX) if isinstance(text, str) else ""
        for text in map(change.get, ("title", "reason"))
    )
    if change.get(CANCELLED) is False:
        return N_("Takes place after all: {title}", title=title)
    return N_("Cancelled: {title}", title=f"{title} · {reason}" if reason else title)
