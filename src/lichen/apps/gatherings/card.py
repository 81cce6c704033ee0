"""The card of a gathering in a chat, in a thread or on Home."""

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
        """Return time and place, or that it is cancelled."""
        one = self.gathering
        if one.cancelled:
            reason = one.cancelled.reason
            return words.gettext("Cancelled") + (reason and f" · {words.isolate(reason)}")
        today = moment_at(now_s).date()
        span = times.format_span(words, one.start_ms, one.end_ms, one.zone, today)
        place = one.location and words.isolate(one.location)
        return " · ".join(filter(None, [span, place, self._doubt(words, now_s)]))

    @property
    def day(self) -> dt.date | None:
        """The day for its tile."""
        one = self.gathering
        return None if one.start_ms is None else times.day_of(one.start_ms, one.zone)

    def beside_day(self, words: Words, now_s: float) -> str:
        """Return the details for a card with a tile, and how many are expected."""
        one = self.gathering
        if one.cancelled or one.start_ms is None:
            return self.details(words, now_s)
        today = moment_at(now_s).date()
        parts = [times.format_beside_day(words, one.start_ms, one.end_ms, one.zone, today)]
        if one.location:
            parts.append(words.isolate(one.location))
        if one.going_count:
            going = words.ngettext("{n} going", "{n} going", one.going_count)
            parts.append(going.format(n=words.number(one.going_count)))
        return " · ".join(filter(None, [*parts, self._doubt(words, now_s)]))

    def _doubt(self, words: Words, now_s: float) -> str:
        is_in_doubt = self.gathering.is_in_doubt(now_s * 1000)
        return words.gettext("The organiser has left") if is_in_doubt else ""


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a gathering, or None if it is not indexed yet."""
    found = queries.read_gatherings(peer, [key]).get(key)
    return Card(found) if found else None


def caption(_gathering: Mapping[str, JsonValue], post: Mapping[str, JsonValue]) -> str:
    """Return what a post says that follows a cancellation, or its undoing."""
    change = post.get("change")
    if not isinstance(change, dict):
        return ""
    title, reason = (
        clean_line(each, LINE_CHARACTERS_MAX) if isinstance(each, str) else ""
        for each in map(change.get, ("title", "reason"))
    )
    if change.get(CANCELLED) is False:
        return N_("Takes place after all: {title}", title=title)
    return N_("Cancelled: {title}", title=f"{title} · {reason}" if reason else title)
