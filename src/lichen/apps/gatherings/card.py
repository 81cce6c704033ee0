"""The card of a gathering in a chat, in a thread or on Home."""

import datetime as dt
from typing import NamedTuple

from lichen.apps.gatherings import queries, times
from lichen.apps.gatherings.api import Gathering
from lichen.feed.message import MsgId
from lichen.sdk import Peer
from lichen.words import Words, moment_at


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
        return f"{span} · {words.isolate(one.location)}" if one.location else span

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
        if count := one.attendee_count + len(one.said_yes):
            going = words.ngettext("{n} going", "{n} going", count)
            parts.append(going.format(n=words.number(count)))
        return " · ".join(parts)


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a gathering, or None if it is not indexed yet."""
    found = queries.read_gatherings(peer, [key]).get(key)
    return Card(found) if found else None
