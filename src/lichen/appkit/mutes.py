"""Parses and saves mutes, which hide a person, a thread or a word from the owner of this peer.

A mute is a private *fact*: a value that the owner publishes encrypted for themselves, under a kind
and a name. So unlike a public block, no other peer acts on it. Its *terms* are an optional reason
and an optional end. The apps ``moderation``, ``activity`` and ``social`` share this module.
"""

import datetime as dt
import time

from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.private.facts import FactsView
from lichen.people.mutes import REASON_CHARACTERS_MAX, Mute, encode_mute, parse_mute, reason_in
from lichen.words import N_, moment_at, seconds_at

LAST_DAY = dt.date(2999, 12, 31)
"""The latest end of a mute, to which a later one is cut. Every time zone can format it."""


def parse_reason(reason: str) -> str:
    """Return the reason for a mute or block as one line. Raises ApiError if it is too long."""
    if len(reason) > REASON_CHARACTERS_MAX:
        message = N_("A reason is a text of at most {most} characters.", most=REASON_CHARACTERS_MAX)
        raise ApiError("usage", message)
    return reason_in({"reason": reason})


def parse_terms(reason: str, until: str | int) -> Mute:
    """Parse a mute. ``until`` is its last day, a span such as ``7d``, or empty for no end.

    Raises ApiError.
    """
    end = str(until or "").strip()
    return Mute(parse_reason(reason), _end_s(end) * 1000 if end else None)


def terms_of(mute: Mute | None) -> dict[str, str]:
    """Return the form fields ``reason`` and ``until`` for a mute; empty texts for None."""
    mute = mute or Mute()
    day = moment_at(mute.until_ms / 1000).strftime("%Y-%m-%d") if mute.until_ms else ""
    return {"reason": mute.reason, "until": day}


async def set_mute(peer: Peer, kind: str, name: str, mute: Mute | None) -> bool:
    """Save a mute, or end it with None. Return whether anything changed.

    ``kind`` is the kind of fact, and ``name`` the muted person, thread or word.
    """
    async with peer.lock(kind):
        await peer.private.folded(FactsView.name)
        facts = peer.private.facts
        now_ms = time.time() * 1000
        # A mute that has run out is parsed as None, so ending it publishes nothing.
        if parse_mute(facts.get(kind, name), now_ms) == mute:
            return False
        return await facts.set(kind, name, None if mute is None else encode_mute(mute, now_ms))


def _end_s(until: str) -> int:
    """Return the Unix time at which a mute ends, for a last day or a span. Raises ApiError."""
    from lichen.node.times import parse_day, span_s  # noqa: PLC0415 (not for an idle peer)

    now_s = time.time()
    latest_s = _end_of(LAST_DAY)
    if seconds := span_s(until):
        return min(int(now_s + seconds), latest_s)
    try:
        today = moment_at(now_s).date()
        end_s = _end_of(min(parse_day(until, today), LAST_DAY))
    except ApiError as error:
        error.hint = N_("Give the last day as YYYY-MM-DD, or a span such as 12h, 7d or 2w.")
        raise
    if end_s <= now_s:
        raise ApiError("usage", N_("The last day of the mute is in the past."))
    return end_s


def _end_of(day: dt.date) -> int:
    """Return a day's last second in the local zone. A day before 1970 counts as 1 January 1970."""
    return int(seconds_at(dt.datetime.combine(max(day, dt.date(1970, 1, 1)), dt.time.max)))
