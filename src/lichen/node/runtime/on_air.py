"""Which own messages a radio modem has sent.

Over a connection, a peer confirms what it has with a receipt. Radio has none, so nothing more is
known of these messages than that they have left. The radio feature records them here, and
``node/interface/delivery.py`` then shows them as on their way instead of waiting.
"""

import msgspec

from lichen.feed.intervals import Interval, first_gap, with_interval
from lichen.node.runtime.context import Context

SETTING = "radio_sent"
"""The id of the newest own message that was sent, and the sequences of all as intervals.

An interval is a first and a last sequence.
"""
INTERVALS_MAX = 256
"""The newest intervals that are saved. Each break in the use of radio adds one."""


def note_sent(context: Context, sequence: int) -> None:
    """Record that a modem has sent an own message."""
    sent = with_interval(_read(context), (sequence, sequence))[-INTERVALS_MAX:]
    if newest := context.store.log.at(context.keyring.id, sent[-1][1]):
        context.store.local.set_setting(SETTING, [newest.key, [[*interval] for interval in sent]])
        context.shell.copies.on_change()  # open pages update their marks of delivery


def was_sent(context: Context, sequence: int) -> bool:
    """Return whether an own message has been on air."""
    return first_gap(_read(context), sequence, sequence) is None


def _read(context: Context) -> tuple[Interval, ...]:
    """Return the intervals of the sent sequences; none if they belong to other messages."""
    if (saved := context.store.local.setting(SETTING)) is None:
        return ()
    newest_id, sent = msgspec.convert(saved, tuple[str, tuple[Interval, ...]])
    # After a move to a new identity or a repair, other messages can have these sequences.
    newest = context.store.log.at(context.keyring.id, sent[-1][1])
    return sent if newest and newest.key == newest_id else ()
