"""The network settings that a peer saves: their names and defaults, and how to read them."""

from collections.abc import Mapping
from contextlib import closing
from pathlib import Path

from lichen.api.requests import connections as api
from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.runtime.home import HOPS_DEFAULT, Home
from lichen.store.errors import opening
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.store.maintenance.files import LOCAL_FILE
from lichen.store.schema import is_absent, open_to_read

Setter = api.SetHops | api.SetLan | api.SetProxy | api.SetMetered | api.SetPubs | api.TellStrangers

SAVED: dict[str, tuple[type[Setter], JsonValue]] = {
    "hops": (api.SetHops, HOPS_DEFAULT),
    "lan": (api.SetLan, "listen"),
    "proxy": (api.SetProxy, "off"),
    "metered": (api.SetMetered, False),
    "pubs": (api.SetPubs, True),
    "tell_strangers": (api.TellStrangers, False),
}
"""For each setting, the request that changes it and its default."""


def default_lan(home: Home, saved: Mapping[str, JsonValue]) -> str:
    """Return the choice for the local network that holds until the owner makes one."""
    will_be_new = not home.secret.exists()
    return "circles" if will_be_new or saved.get(BEEPS_BY_DEFAULT) else "listen"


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
