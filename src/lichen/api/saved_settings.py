"""The network settings that a peer saves: the request that changes each, and how to read them."""

from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from typing import Any

from lichen.api.requests import connections as api
from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.runtime import declared_settings as declared
from lichen.node.runtime.home import Home
from lichen.store.errors import opening
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import is_absent, open_to_read

Setter = api.SetHops | api.SetLan | api.SetProxy | api.SetMetered | api.SetPubs | api.TellStrangers

_SETTERS: tuple[tuple[declared.Setting[Any], type[Setter]], ...] = (
    (declared.HOPS, api.SetHops),
    (declared.LAN, api.SetLan),
    (declared.PROXY, api.SetProxy),
    (declared.METERED, api.SetMetered),
    (declared.PUBS, api.SetPubs),
    (declared.TELL_STRANGERS, api.TellStrangers),
)
SAVED = {setting.name: (setter, setting.default) for setting, setter in _SETTERS}
"""For each setting, the request that changes it and its default."""


def default_lan(home: Home, saved: Mapping[str, JsonValue]) -> str:
    """Return the choice for the local network that holds until the owner makes one."""
    will_be_new = not home.secret.exists()
    return "circles" if will_be_new or saved.get(BEEPS_BY_DEFAULT) else declared.LAN.default


def read_saved(directory: Path) -> dict[str, JsonValue]:
    """Return the saved settings, without locking or creating anything. Raises ``StoreError``."""
    path = directory / LOCAL_FILE
    if is_absent(path):
        return {}
    with opening(path), closing(open_to_read(path)) as db:
        return {
            name: parse_json(value.encode())
            for name in (*SAVED, BEEPS_BY_DEFAULT)
            for (value,) in db.execute("SELECT value FROM settings WHERE name = ?", (name,))
        }
