"""Which own messages a modem has sent. Radio has no receipts, so nothing more is known of them."""

import msgspec

from lichen.feed.intervals import Interval, first_gap, with_interval
from lichen.node.runtime.context import Context

SETTING = "radio_sent"
"""The id of the newest own message that was sent, and the sequences of all as intervals."""
INTERVALS_MAX = 256
"""The newest intervals that are saved. Each break in the use of radio adds one."""


def note_sent(context: Context, sequence: int) -> None:
    """Record that a modem has sent an own message."""
    sent = with_interval(_read(context), (sequence, sequence))[-INTERVALS_MAX:]
    if newest := context.store.log.at(context.keyring.id, sent[-1][1]):
        context.store.local.set_setting(SETTING, [newest.key, [[*each] for each in sent]])
        context.shell.copies.on_change()


def was_sent(context: Context, sequence: int) -> bool:
    """Return whether an own message has been on air."""
    return first_gap(_read(context), sequence, sequence) is None


def _read(context: Context) -> tuple[Interval, ...]:
    if (saved := context.store.local.setting(SETTING)) is None:
        return ()
    key, sent = msgspec.convert(saved, tuple[str, tuple[Interval, ...]])
    # After a move or a repair, other messages can have these sequences.
    newest = context.store.log.at(context.keyring.id, sent[-1][1])
    return sent if newest and newest.key == key else ()
