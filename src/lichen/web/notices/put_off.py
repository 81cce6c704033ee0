"""Remembers which notices the owner has put off, and when."""

import asyncio
from collections.abc import Collection, Iterable
from contextlib import suppress

from lichen.feed.canonical import JsonValue
from lichen.store.errors import StoreError
from lichen.store.local import Local
from lichen.words.words import DAY_S

SETTING = "notices-put-off"
"""For each key of a notice, the time at which it was put off."""
PUT_OFF_S = 7 * DAY_S


def current_keys(local: Local, now: float) -> dict[str, float]:
    """Return the keys of the notices that are put off now, each with the time of that."""
    saved = local.setting(SETTING)
    if not isinstance(saved, dict):
        return {}
    # A time far ahead comes from a wrong clock, and must not hide a warning for longer.
    return {
        key: at_s
        for key, at_s in saved.items()
        if isinstance(at_s, int | float) and abs(now - at_s) < PUT_OFF_S
    }


async def add(local: Local, keys: Iterable[str], now: float) -> None:
    """Put notices off from now on. Raises StoreError."""
    saved = current_keys(local, now) | dict.fromkeys(keys, now)
    await asyncio.wrap_future(local.set_setting(SETTING, {**saved}))


def forget_ended(local: Local, present_keys: Collection[str], now: float) -> None:
    """Forget the notices that have ended, so that each counts as new if it returns."""
    put_off = current_keys(local, now)
    lasting: dict[str, JsonValue] = {key: put_off[key] for key in put_off if key in present_keys}
    if len(lasting) < len(put_off):
        with suppress(StoreError):  # Home must be shown also while the disk is full
            local.set_setting(SETTING, lasting)
