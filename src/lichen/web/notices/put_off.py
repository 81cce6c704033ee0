"""Remembers which notices the owner has put off, and when.

A *notice* is something that the owner should attend to. The checklist's button "Remind me in a
week" (``pages.py``) puts off warnings and advice, so that they bring up no line on Home.
``sources.py`` reads the record for Home, and prunes it.

A notice's *key* is its name and its version (``rules.key_of``), so a notice that changes its
version returns early. The record is a setting in ``Local``, this peer's own database, which is not
replicated. Times are Unix times in seconds.
"""

import asyncio
from collections.abc import Collection, Iterable
from contextlib import suppress

from lichen.feed.canonical import JsonValue
from lichen.store.errors import StoreError
from lichen.store.local import Local
from lichen.words.words import DAY_S

SETTING = "notices-put-off"
"""Holds, for each key of a notice, the time at which the notice was put off."""
PUT_OFF_S = 7 * DAY_S


def current_keys(local: Local, now: float) -> dict[str, float]:
    """Return the keys of the notices that are still put off, each with when that was done."""
    saved = local.setting(SETTING)
    if not isinstance(saved, dict):
        return {}  # never set
    # A time far ahead comes from a wrong clock, and must not hide a warning for longer.
    return {
        key: at_s
        for key, at_s in saved.items()
        if isinstance(at_s, int | float) and abs(now - at_s) < PUT_OFF_S
    }


async def add(local: Local, keys: Iterable[str], now: float) -> None:
    """Put notices off for a week from now, and drop expired entries.

    It waits until the record is written, and raises StoreError if that fails.
    """
    saved = current_keys(local, now) | dict.fromkeys(keys, now)
    await asyncio.wrap_future(local.set_setting(SETTING, {**saved}))


def forget_ended(local: Local, present_keys: Collection[str], now: float) -> None:
    """Forget the notices that have ended, so that each counts as new if it returns.

    ``present_keys`` must have the keys of all notices that exist now. The write is not waited for.
    """
    put_off = current_keys(local, now)
    lasting: dict[str, JsonValue] = {key: put_off[key] for key in put_off if key in present_keys}
    if len(lasting) < len(put_off):
        with suppress(StoreError):  # Home must be shown also while the disk is full
            local.set_setting(SETTING, lasting)
