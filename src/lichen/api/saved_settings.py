"""The network settings that a peer saves: reading, changing and resetting them by name."""

import asyncio
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.errors import ApiError
from lichen.node.runtime.home import HOPS_DEFAULT
from lichen.store.errors import opening
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import is_absent, open_to_read
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.api.call import OwnCall

SAVED: dict[str, tuple[str, JsonValue]] = {
    "hops": ("lichen.setHops", HOPS_DEFAULT),
    "lan": ("lichen.lan", "listen"),
    "proxy": ("lichen.proxy", "off"),
    "metered": ("lichen.metered", False),
    "pubs": ("lichen.pubs", True),
    "tell_strangers": ("lichen.tellStrangers", False),
}
"""For each setting, the method that changes it and its default."""


def read_saved(directory: Path) -> dict[str, JsonValue]:
    """Return the saved settings, without locking or creating anything. Raises ``StoreError``."""
    path = directory / LOCAL_FILE
    if is_absent(path):
        return {}
    with opening(path), closing(open_to_read(path)) as db:
        return {
            name: parse_json(value.encode())
            for name in SAVED
            for (value,) in db.execute("SELECT value FROM settings WHERE name = ?", (name,))
        }


async def save_setting(call: "OwnCall") -> JsonValue:
    """Apply and save a setting, and return true. Takes ``(name, value)``; null resets it.

    The names are ``hops``, ``lan``, ``proxy``, ``metered``, ``pubs`` and ``tell_strangers``.
    """
    from lichen.api.client import OfflineClient  # noqa: PLC0415 (slow, and not for reading)

    name, value = call.arg(), call.arg(1)
    if not isinstance(name, str) or name not in SAVED:
        raise ApiError("usage", N_("Choose one of: {choices}", choices=", ".join(SAVED)))
    method, default = SAVED[name]
    await OfflineClient(call.service).call(method, default if value is None else value)
    local = call.service.store.local
    kept = None if value is None else local.setting(name)
    await asyncio.wrap_future(local.set_setting(name, kept, is_durable=True))
    return True
