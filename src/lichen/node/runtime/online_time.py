"""When this computer was connected to others, so that its own absence uses up no wait for them.

Before a private circle's question closes, it waits a while for members' computers that may have an
answer. That wait is of no use while the closer's own computer is off or alone, so it begins again
after an *absence*: more than a day without a connection (``gossip/exchange/uptime.py``).

The record has the form of a host's uptime, but concerns every computer of a private circle.
"""

import time

from lichen.gossip.exchange.uptime import Uptime
from lichen.node.runtime.uptimes import parse_uptime
from lichen.node.values import to_json
from lichen.store.local import Local
from lichen.store.pending_writes import track_writes
from lichen.words.words import HOUR_S

SETTING = "online-time"
SAVE_S = HOUR_S
"""The time between two writes while nothing else changes. More would wear the disk."""


def note_online(local: Local) -> None:
    """Record that this computer is connected to another one now."""
    saved = _saved(local)
    current = saved.extended_to(time.time())
    if current.absences != saved.absences or abs(current.until_s - saved.until_s) >= SAVE_S:
        with track_writes():  # a full disk must not fail the connection that causes this
            local.set_setting(SETTING, to_json(current))


def has_stayed(local: Local, since_s: float, for_s: float, now_s: float) -> bool:
    """Return whether ``for_s`` seconds without an absence have passed since a Unix time.

    An absence that begins before they have passed starts the count again at its end.
    """
    start_s = since_s
    for left_s, back_s in _saved(local).extended_to(now_s).absences:
        if left_s < start_s + for_s:
            start_s = max(start_s, back_s)
    return now_s >= start_s + for_s


def _saved(local: Local) -> Uptime:
    """Return the record. Without one, this computer counts as absent until now."""
    return parse_uptime(local.setting(SETTING)) or Uptime(0)
