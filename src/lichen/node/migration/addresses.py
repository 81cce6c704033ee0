"""The address books of ssb-conn (``conn.json``) and ssb-gossip (``gossip.json``).

Both also list every address from a ``pub`` message. Such an address in a private network is
imported only if the old server had connected to it.
"""

import json
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.feed.addresses import NetAddress, encode_address, make_net_address, parse_net_address
from lichen.feed.texts import MARK, find_encoding
from lichen.gossip.events import FROM_ADDRESS, FROM_IMPORT
from lichen.node.home import Settings
from lichen.node.invites import rooms
from lichen.node.neighbours.public import PublicRoute
from lichen.node.values import to_json
from lichen.store.local import SavedAddress
from lichen.text.lines import clean_line
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.service import Service

ADDRESS_FILES = ("conn.json", "gossip.json")
ADDRESSES_MAX = 200
"""Only the best are imported: an old address book has thousands, most of them dead."""
FAILURES_MAX = 10
"""The imported failure count is capped at this."""
_TEMPORARY = ("local", "lan", "bt", "room-endpoint", "room-attendant")


class _Entry(msgspec.Struct):
    address: object = None
    host: object = None
    port: object = None
    key: object = None
    source: object = None
    type: object = None
    name: object = None
    autoconnect: object = None
    defunct: object = None
    failure: int | None = None
    duration: dict[str, object] | float | None = None

    @property
    def was_reached(self) -> bool:
        return bool(self.duration.get("mean") if isinstance(self.duration, dict) else self.duration)

    def target(self) -> NetAddress:
        if isinstance(self.address, str):
            return parse_net_address(self.address)
        return make_net_address(self.host, self.port, self.key)


def import_addresses(service: "Service", folder: Path, warn: Callable[[str], None]) -> int:
    """Save addresses and rooms for the next start; return how many are new."""
    local, public = service.store.local, PublicRoute(service.route, Settings())
    found: dict[NetAddress, _Entry] = {}
    for name in ADDRESS_FILES:
        try:
            found = dict(_read_entries(folder / name)) | found
        except FileNotFoundError:
            continue
        except (OSError, ValueError, RecursionError) as error:
            warn(N_("{path} cannot be read: {words}.", path=folder / name, words=error))
    usable = [
        (target, entry)
        for target, entry in found.items()
        if not (entry.defunct or entry.source in _TEMPORARY or entry.type in _TEMPORARY)
        and not (target.seed or target.key == service.keyring.id)
        and (entry.source not in ("pub", "stored") or entry.was_reached or public.reaches(target))
    ]
    usable.sort(key=lambda each: (not each[1].was_reached, each[1].failure or 0))
    known = {saved.address for saved in local.addresses()}
    new = [each for each in usable[:ADDRESSES_MAX] if encode_address(each[0]) not in known]
    joined = service.rooms.joined
    for target, entry in new:
        address, failures = encode_address(target), min(max(entry.failure or 0, 0), FAILURES_MAX)
        is_dialled = entry.autoconnect is not False
        source = FROM_IMPORT if entry.source in ("pub", "stored") else FROM_ADDRESS
        local.save_address(SavedAddress(address, target.key, is_dialled, failures, source))
        if entry.type == "room" and is_dialled:
            name = clean_line(str(entry.name or ""), rooms.NAME_CHARACTERS_MAX)
            joined.setdefault(target.key, rooms.JoinedRoom(target.key, address, name))
            local.set_setting(rooms.SETTING, to_json([*joined.values()]))
    return len(new)


def _read_entries(path: Path) -> Iterator[tuple[NetAddress, _Entry]]:
    data = path.read_bytes()
    text = data.decode(find_encoding(data[:64]), "replace").removeprefix(MARK)
    # A file that overwrote a longer one has the remains of that at its end.
    entries, _end = json.JSONDecoder().raw_decode(text.strip() or "[]")
    if isinstance(entries, dict):
        entries = [
            each | {"address": key} for key, each in entries.items() if isinstance(each, dict)
        ]
    for members in entries if isinstance(entries, list) else ():
        with suppress(ValueError, msgspec.ValidationError):  # a transport that Lichen lacks
            entry = msgspec.convert(members, _Entry)
            yield entry.target(), entry
