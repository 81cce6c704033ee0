"""Mutes and block lists: the owner's choices, and the pure rules for what they hide.

The owner's decisions come first: a block or a mute hides, and a follow or "always show" overrides
the blocks of others. Then come subscribed lists, then the threshold. Blocks by anybody else have no
effect.

The choices are stored as private facts. Other programs can write those too, so a value of the wrong
type counts as absent.
"""

import math
from collections.abc import Callable, Iterator, Mapping

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.text.lines import clean_line

PERSON_FACT, WORD_FACT = "moderation-person", "moderation-word"
THREAD_FACT = "activity-thread"
"""Also records that a thread is followed, so that none is both followed and muted."""
LIST_FACT, SHOWN_FACT, SETTING_FACT = "moderation-list", "moderation-shown", "moderation-setting"
MUTED, THRESHOLD = "muted", "threshold"
REASON_CHARACTERS_MAX = 300
"""Characters of a reason: a few sentences."""
UNTIL_MS_MAX = 33e12
"""A later end (after the year 3000) counts as none: no page could format its date."""


class Mute(msgspec.Struct, frozen=True):
    """Why something is muted, and until when; None is forever."""

    reason: str = ""
    until_ms: float | None = None


class Choices(msgspec.Struct, frozen=True):
    """The owner's current moderation choices.

    ``lists``: whose public blocks the owner adopts. ``shown``: who is exempt from the blocks of
    others. ``ends_ms``: when the next mute expires.
    """

    people: Mapping[FeedId, Mute] = {}
    threads: Mapping[MsgId, Mute] = {}
    words: Mapping[str, Mute] = {}
    lists: frozenset[FeedId] = frozenset()
    shown: frozenset[FeedId] = frozenset()
    uses_threshold: bool = True
    ends_ms: float = math.inf


def parse_choices(facts_of: Callable[[str], Mapping[str, JsonValue]], now_ms: float) -> Choices:
    """Read the choices from the facts that ``facts_of`` returns for each kind."""

    def mutes(kind: str) -> Iterator[tuple[str, Mute]]:
        for name, value in facts_of(kind).items():
            if (mute := parse_mute(value, now_ms)) is not None:
                yield name, mute

    people = {name: mute for name, mute in mutes(PERSON_FACT) if is_feed_id(name)}
    threads = {name: mute for name, mute in mutes(THREAD_FACT) if is_msg_id(name)}
    words = {name: mute for name, mute in mutes(WORD_FACT) if name.strip()}
    ends = (each.until_ms for each in (*people.values(), *threads.values(), *words.values()))
    return Choices(
        people,
        threads,
        words,
        lists=frozenset(filter(is_feed_id, facts_of(LIST_FACT))),
        shown=frozenset(filter(is_feed_id, facts_of(SHOWN_FACT))),
        uses_threshold=facts_of(SETTING_FACT).get(THRESHOLD) is not False,
        ends_ms=min(filter(None, ends), default=math.inf),
    )


def parse_mute(value: JsonValue, now_ms: float) -> Mute | None:
    """Return the mute in a fact; None if there is none or it has expired."""
    if not isinstance(value, dict) or value.get("state") != MUTED:
        return None
    until = value.get("until")
    if not isinstance(until, int | float) or until > UNTIL_MS_MAX:
        return Mute(reason_in(value))
    return Mute(reason_in(value), until) if until > now_ms else None


def encode_mute(mute: Mute, now_ms: float) -> JsonValue:
    """Return the value of the fact for a mute."""
    return {"state": MUTED, "since": now_ms, "until": mute.until_ms, "reason": mute.reason}


def reason_in(content: JsonValue) -> str:
    """Return the reason that a mute or a contact message gives, as one line."""
    reason = content.get("reason") if isinstance(content, dict) else None
    return clean_line(reason, REASON_CHARACTERS_MAX) if isinstance(reason, str) else ""
