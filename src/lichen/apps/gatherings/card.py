"""The card of a gathering in a chat, in a thread or on Home."""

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
        """Return time and place."""
        one = self.gathering
        today = moment_at(now_s).date()
        span = times.format_span(words, one.start_ms, one.end_ms, one.zone, today)
        return f"{span} · {words.isolate(one.location)}" if one.location else span


def read_card(peer: Peer, key: MsgId) -> Card | None:
    """Return the card of a gathering, or None if it is not indexed yet."""
    found = queries.read_gatherings(peer, [key]).get(key)
    return Card(found) if found else None
