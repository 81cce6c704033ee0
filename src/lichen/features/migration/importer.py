"""Imports the folder of a JavaScript peer: settings, addresses, messages, blobs.

The folder is only read. Every step is idempotent, so the next import finishes an interrupted one.
The caller imports the secret, which is needed before a peer can open.
"""

import asyncio
import json
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterator
from contextlib import suppress
from pathlib import Path

import msgspec

from lichen.features.migration import api
from lichen.feed.addresses import NetAddress, encode_address, make_net_address, parse_net_address
from lichen.feed.texts import MARK, find_encoding
from lichen.gossip.events import FROM_ADDRESS, FROM_IMPORT
from lichen.node.invites import rooms
from lichen.node.migration.config import Config, read_config
from lichen.node.migration.copies import record_import
from lichen.node.migration.findings import ImportNote
from lichen.node.migration.folder import without_server
from lichen.node.migration.logs import LogImport
from lichen.node.migration.predecessor import SETTING, WAITING, Predecessor, owner_of
from lichen.node.neighbours.public import PublicRoute
from lichen.node.net.transports import proxy
from lichen.node.runtime.declared_settings import BLOB_QUOTA, HOPS, PROXY, PUBS
from lichen.node.runtime.home import HOPS_MAX, Settings
from lichen.node.runtime.service import Service
from lichen.node.values import phrase_json, to_json
from lichen.store.blobs import BLOBS_FOLDER, find_blobs
from lichen.store.errors import StoreClosed
from lichen.store.errors import reading as reading_disk
from lichen.store.local import SavedAddress
from lichen.text.lines import clean_line
from lichen.words import N_

BLOBS_AT_ONCE = 64
"""Blobs between two progress reports: at most a second at the usual limit of 5 MB."""


ADDRESS_FILES = ("conn.json", "gossip.json")
ADDRESSES_MAX = 200
"""Only the best are imported: an old address book has thousands, most of them dead."""
FAILURES_MAX = 10
"""The imported failure count is capped at this."""
_TEMPORARY = ("local", "lan", "bt", "room-endpoint", "room-attendant")


class FolderImport:
    """One import of a folder or a single log."""

    def __init__(self, service: Service, request: api.ImportFile) -> None:
        self._service, self._path = service, Path(request.path)
        self._is_repeated = not request.only_new
        folder = str(self._path.resolve())
        self._before = service.predecessors.known.get(folder) or Predecessor(folder)
        self._logs = LogImport(service.predecessors, self._before, request.verify == "all")
        self.counts = self._logs.counts

    async def run(self) -> AsyncGenerator[None]:
        """Import, yielding whenever the counts change. Raises ApiError or ``StoreError``."""
        async with self._service.lock(SETTING):
            with without_server(self._path):
                is_folder = self._path.is_dir()
                steps = self._folder() if is_folder else self._logs.read([self._path])
                try:
                    async for _ in steps:
                        yield
                finally:
                    with suppress(StoreClosed):
                        await self._logs.save()
        if self._before.differs_from and self.counts.read:
            self._note(
                N_(
                    "From message {sequence} on, your feed in {path} differs from the one here. "
                    "Those messages were left out. Peers that have them will refuse your new ones.",
                    sequence=self._before.differs_from,
                    path=self._path,
                )
            )
        if self._is_repeated and (words := self._service.predecessors.fork_warning()):
            self._note(words)
            if self._service.shell.is_guarded:
                self._note(WAITING)

    async def _folder(self) -> AsyncIterator[None]:
        service = self._service
        before = self._before
        config = read_config(self._path)
        config.refuse_other(service.home.directory)
        if before.is_complete and self._is_repeated:
            before.read_to = {}
        elif before.is_complete and before.is_read(service.context):
            return
        before.is_complete = False
        service.store.chainer.start()  # early, so that it is ready for the log
        is_own = owner_of(self._path) == service.keyring.id
        if is_own:
            await asyncio.to_thread(record_import, service.home.directory)
            service.predecessors.known[before.folder] = before
            await service.predecessors.save(is_durable=True)
            await self._import_settings(config)
            self.counts.addresses = import_addresses(service, self._path, self._note)
        async for _ in self._logs.read_folder():
            yield
        async for _ in self._import_blobs():
            yield
        before.is_complete = True
        if is_own:
            await service.predecessors.save(is_durable=True)

    async def _import_settings(self, config: Config) -> None:
        """Import the settings that the user has not set in Lichen."""
        service = self._service
        local = self._service.store.local
        if config.friends.hops is not None and not HOPS.is_saved(local):
            service.set_hops(int(min(max(0, config.friends.hops), HOPS_MAX)))
        if config.local is False and not service.lan.is_chosen:
            await service.set_lan("off")
        if not config.uses_pubs and not PUBS.is_saved(local):
            service.candidates.set_pubs(False)
        if config.uses_only_tor and not PROXY.is_saved(local):
            await proxy.set_proxy(service.context, "tor")
        if names := ", ".join(config.unused):
            self._note(N_("Lichen does not use these settings: {names}", names=names))

    async def _import_blobs(self) -> AsyncIterator[None]:
        service = self._service
        counts = self.counts
        blobs = self._service.store.blobs
        with reading_disk():
            found = await asyncio.to_thread(lambda: [*find_blobs(self._path / BLOBS_FOLDER)])
        new = [each for each in found if blobs.size(each[0]) is None]
        needed = blobs.total_bytes + sum(size for _, _, size in new)
        is_chosen = BLOB_QUOTA.is_saved(service.store.local)
        if needed > BLOB_QUOTA.default and not is_chosen:  # or they would be evicted
            service.store.local.set_setting(BLOB_QUOTA.name, needed + BLOB_QUOTA.default)
        counts.step, counts.blobs = "blobs", len(found) - len(new)
        for start in range(0, len(new), BLOBS_AT_ONCE):
            some = new[start : start + BLOBS_AT_ONCE]
            taken = await asyncio.to_thread(sum, (blobs.adopt(*each[:2]) for each in some))
            counts.blobs += taken
            counts.damaged_blobs += len(some) - taken
            counts.percent = 100 * (start + len(some)) // len(new)
            yield
        if new:
            await asyncio.to_thread(blobs.flush_names)
        counts.percent = 100

    def _note(self, words: str) -> None:
        self.counts.notes.append(ImportNote(str(words), phrase_json(words)))


class _AddressEntry(msgspec.Struct):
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


def import_addresses(service: Service, folder: Path, warn: Callable[[str], None]) -> int:
    """Save the addresses and rooms of ssb-conn and ssb-gossip; return how many are new.

    They are dialled from the next start. Both files also list every address from a ``pub`` message.
    Such an address in a private network is imported only if the old server had connected to it.
    """
    local = service.store.local
    public = PublicRoute(service.route, Settings())
    found: dict[NetAddress, _AddressEntry] = {}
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
        address = encode_address(target)
        failures = min(max(entry.failure or 0, 0), FAILURES_MAX)
        is_dialled = entry.autoconnect is not False
        source = FROM_IMPORT if entry.source in ("pub", "stored") else FROM_ADDRESS
        local.save_address(SavedAddress(address, target.key, is_dialled, failures, source))
        if entry.type == "room" and is_dialled:
            name = clean_line(str(entry.name or ""), rooms.NAME_CHARACTERS_MAX)
            joined.setdefault(target.key, rooms.JoinedRoom(target.key, address, name))
            local.set_setting(rooms.SETTING, to_json([*joined.values()]))
    return len(new)


def _read_entries(path: Path) -> Iterator[tuple[NetAddress, _AddressEntry]]:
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
            entry = msgspec.convert(members, _AddressEntry)
            yield entry.target(), entry
