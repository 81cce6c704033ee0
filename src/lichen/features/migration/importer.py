"""Imports a JavaScript peer's folder, such as ``~/.ssb``: settings, addresses, messages, blobs.

``service.py`` runs a ``FolderImport`` for ``lichen import``, and before a start beside such a
folder. The command has already imported the secret, which is needed before a peer can open.
Settings and addresses are taken only from a folder with the owner's key. From any other, only
messages and blobs (files) are.

A folder with the owner's key is recorded as a ``Predecessor``, with how far its logs were read.
Before each own message, the peer checks that those logs have no newer ones, since two different
messages at one position would split (fork) the feed for good.

The folder is only read. Every step is idempotent, so the next import finishes an interrupted one.
See ``docs/reference/ssb-server.md``.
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
"""The address books of ssb-conn and of ssb-gossip. For an address in both, the first counts."""
ADDRESSES_MAX = 200
"""Only the best are imported: an old address book has thousands, most of them dead."""
FAILURES_MAX = 10
"""The most failed dials that are imported for an address."""
_TEMPORARY_KINDS = ("local", "lan", "bt", "room-endpoint", "room-attendant")
"""The sources and types of addresses that do not last: on a Wi-Fi, by Bluetooth, or in a room."""
_ANNOUNCED_SOURCES = ("pub", "stored")
"""The sources of addresses that the old peer may have had from anybody's ``pub`` message.

ssb-gossip calls an address ``stored`` once it has reloaded it from its file, whatever its origin.
"""


class FolderImport:
    """One import of a folder or a single log."""

    def __init__(self, service: Service, request: api.ImportFile) -> None:
        self._service = service
        self._path = Path(request.path)
        self._reads_all = not request.only_new
        folder = str(self._path.resolve())
        self._predecessor = service.predecessors.known.get(folder) or Predecessor(folder)
        self._logs = LogImport(
            service.predecessors, self._predecessor, verifies_all=request.verify == "all"
        )
        self.counts = self._logs.counts

    async def run(self) -> AsyncGenerator[None]:
        """Import, yielding whenever the counts change. Raises ApiError or ``StoreError``."""
        # The check before an own message takes this lock too, so publishing waits for the import.
        async with self._service.lock(SETTING):
            # This refuses if a JavaScript server runs there, and keeps one from starting meanwhile.
            with without_server(self._path):
                is_folder = self._path.is_dir()
                steps = self._import_folder() if is_folder else self._logs.read([self._path])
                try:
                    async for _ in steps:
                        yield
                finally:
                    # Also after an interruption, so that the next import resumes at this position.
                    # Nothing is saved for a folder without the owner's key.
                    with suppress(StoreClosed):
                        await self._logs.save()
        # ``differs_from`` is 0 unless the own feed in the old logs has forked from the one here.
        if self._predecessor.differs_from and self.counts.read:
            self._add_warning(
                N_(
                    "From message {sequence} on, your feed in {path} differs from the one here. "
                    "Those messages were left out. Peers that have them will refuse your new ones.",
                    sequence=self._predecessor.differs_from,
                    path=self._path,
                )
            )
        # ``only_new`` is for the import before a start. ``lichen start`` prints these warnings
        # itself.
        if self._reads_all and (fork_warning := self._service.predecessors.fork_warning()):
            self._add_warning(fork_warning)
            # The folder may be an old copy, so publishing waits until two peers confirm the own
            # feed.
            if self._service.shell.is_guarded:
                self._add_warning(WAITING)

    async def _import_folder(self) -> AsyncIterator[None]:
        service = self._service
        predecessor = self._predecessor
        config = read_config(self._path)
        # Refuse a folder of another network.
        config.refuse_other(service.home.directory)
        # After a complete import, asking again reads the logs from their beginning, to add what is
        # missing. An interrupted import resumes instead, at the positions in ``read_to``. With
        # ``only_new``, a folder that was imported completely is skipped unless its logs have
        # changed, or our log has lost what was imported.
        if predecessor.is_complete and self._reads_all:
            predecessor.read_to = {}
        elif predecessor.is_complete and predecessor.is_read(service.context):
            return
        predecessor.is_complete = False
        # Start the process that parses messages early, so that it is ready for the log.
        service.store.chainer.start()
        is_own = owner_of(self._path) == service.keyring.id
        if is_own:
            # Record the folder before reading it, so that it is checked before publishing even
            # after a crash. ``record_import`` lets other data folders warn that this one has the
            # key.
            await asyncio.to_thread(record_import, service.home.directory)
            service.predecessors.known[predecessor.folder] = predecessor
            await service.predecessors.save(is_durable=True)
            await self._import_settings(config)
            self.counts.addresses = import_addresses(service, self._path, self._add_warning)
        async for _ in self._logs.read_folder():
            yield
        async for _ in self._import_blobs():
            yield
        predecessor.is_complete = True
        if is_own:
            await service.predecessors.save(is_durable=True)

    async def _import_settings(self, config: Config) -> None:
        """Import the settings that the user has not set in Lichen."""
        service = self._service
        local = self._service.store.local
        # Hops say up to how many follows away feeds are fetched.
        if config.friends.hops is not None and not HOPS.is_saved(local):
            service.set_hops(int(min(max(0, config.friends.hops), HOPS_MAX)))
        # ``config.local`` is the discovery of peers on the local network.
        if config.local is False and not service.lan.is_chosen:
            await service.set_lan("off")
        # A pub is a server that stores feeds. ``uses_pubs`` has the peer dial those that messages
        # name.
        if not config.uses_pubs and not PUBS.is_saved(local):
            service.candidates.set_pubs(False)
        if config.uses_only_tor and not PROXY.is_saved(local):
            await proxy.set_proxy(service.context, "tor")
        if names := ", ".join(config.unused):
            self._add_warning(N_("Lichen does not use these settings: {names}", names=names))

    async def _import_blobs(self) -> AsyncIterator[None]:
        """Link or copy the blobs that are not stored yet, yielding after each batch."""
        service = self._service
        counts = self.counts
        blobs = self._service.store.blobs
        with reading_disk():
            old_blobs = await asyncio.to_thread(lambda: [*find_blobs(self._path / BLOBS_FOLDER)])
        new_blobs = [
            (blob, path, size) for blob, path, size in old_blobs if blobs.size(blob) is None
        ]
        needed_bytes = blobs.total_bytes + sum(size for _, _, size in new_blobs)
        has_chosen_quota = BLOB_QUOTA.is_saved(service.store.local)
        # Blobs beyond the quota would be evicted. So make room for them, plus the usual quota.
        if needed_bytes > BLOB_QUOTA.default and not has_chosen_quota:
            service.store.local.set_setting(BLOB_QUOTA.name, needed_bytes + BLOB_QUOTA.default)
        counts.step = "blobs"
        counts.blobs = len(old_blobs) - len(new_blobs)
        for start in range(0, len(new_blobs), BLOBS_AT_ONCE):
            batch = new_blobs[start : start + BLOBS_AT_ONCE]
            # The generator runs in the thread. ``adopt`` is False for a damaged or unreadable file.
            adoptions = (blobs.adopt(blob, path) for blob, path, _ in batch)
            adopted_count = await asyncio.to_thread(sum, adoptions)
            counts.blobs += adopted_count
            counts.damaged_blobs += len(batch) - adopted_count
            counts.percent = 100 * (start + len(batch)) // len(new_blobs)
            yield
        if new_blobs:
            # ``adopt`` does not flush the files' names. This does, once for all of them.
            await asyncio.to_thread(blobs.flush_names)
        counts.percent = 100

    def _add_warning(self, words: str) -> None:
        self.counts.notes.append(ImportNote(str(words), phrase_json(words)))


class _AddressEntry(msgspec.Struct):
    """An entry of an old address book. Most fields take any JSON, and are checked when used."""

    address: object = None
    host: object = None
    port: object = None
    key: object = None
    source: object = None
    type: object = None
    name: object = None
    autoconnect: object = None
    """False if the old peer did not dial the address by itself. Lichen then does not either."""
    defunct: object = None
    """The old peer has given the address up."""
    failure: int | None = None
    """The number of failed dials."""
    duration: dict[str, object] | float | None = None
    """How long connections lasted: statistics with a ``mean``, or a number."""

    @property
    def was_reached(self) -> bool:
        return bool(self.duration.get("mean") if isinstance(self.duration, dict) else self.duration)

    def target(self) -> NetAddress:
        if isinstance(self.address, str):
            return parse_net_address(self.address)
        return make_net_address(self.host, self.port, self.key)


def import_addresses(service: Service, folder: Path, warn: Callable[[str], None]) -> int:
    """Save the addresses and rooms of ssb-conn and ssb-gossip; return how many are new.

    They are dialled from the next start. Both files also list every address from a ``pub`` message,
    which anybody can write. Such an address in a private network is imported only if the old server
    had connected to it.
    """
    local = service.store.local
    # This route refuses private addresses. With the peer's own settings, it would refuse every
    # address while the peer listens only on loopback.
    public = PublicRoute(service.route, Settings())
    entries: dict[NetAddress, _AddressEntry] = {}
    for name in ADDRESS_FILES:
        try:
            entries = dict(_read_entries(folder / name)) | entries
        except FileNotFoundError:
            continue
        except (OSError, ValueError, RecursionError) as error:
            warn(N_("{path} cannot be read: {words}.", path=folder / name, words=error))
    usable = []
    for target, entry in entries.items():
        if entry.defunct or entry.source in _TEMPORARY_KINDS or entry.type in _TEMPORARY_KINDS:
            continue
        # An address with a seed is an invite code.
        if target.seed or target.key == service.keyring.id:
            continue
        if entry.source not in _ANNOUNCED_SOURCES or entry.was_reached or public.reaches(target):
            usable.append((target, entry))
    # The best come first: those that were reached, and then those with the fewest failures.
    usable.sort(key=lambda pair: (not pair[1].was_reached, pair[1].failure or 0))
    saved_addresses = {saved.address for saved in local.addresses()}
    new_entries = [
        (target, entry)
        for target, entry in usable[:ADDRESSES_MAX]
        if encode_address(target) not in saved_addresses
    ]
    joined = service.rooms.joined
    for target, entry in new_entries:
        address = encode_address(target)
        failures = min(max(entry.failure or 0, 0), FAILURES_MAX)
        is_dialled = entry.autoconnect is not False
        # ``FROM_ADDRESS`` means that the owner entered the address. Such a peer may learn which
        # blobs are wanted here and who is in the owner's groups, which an announced one must not.
        source = FROM_IMPORT if entry.source in _ANNOUNCED_SOURCES else FROM_ADDRESS
        local.save_address(SavedAddress(address, target.key, is_dialled, failures, source))
        # A room relays connections between its visitors. One that is joined already stays as it is.
        if entry.type == "room" and is_dialled:
            name = clean_line(str(entry.name or ""), rooms.NAME_CHARACTERS_MAX)
            joined.setdefault(target.key, rooms.JoinedRoom(target.key, address, name))
            local.set_setting(rooms.SETTING, to_json([*joined.values()]))
    return len(new_entries)


def _read_entries(path: Path) -> Iterator[tuple[NetAddress, _AddressEntry]]:
    """Yield each valid entry of an address book, with its parsed address."""
    data = path.read_bytes()
    # ``MARK`` is a byte order mark.
    text = data.decode(find_encoding(data[:64]), "replace").removeprefix(MARK)
    # A file that overwrote a longer one has the remains of that at its end.
    entries, _end = json.JSONDecoder().raw_decode(text.strip() or "[]")
    # ``conn.json`` is an object with the addresses as keys, and ``gossip.json`` a list.
    if isinstance(entries, dict):
        entries = [
            members | {"address": address}
            for address, members in entries.items()
            if isinstance(members, dict)
        ]
    if not isinstance(entries, list):
        return
    for members in entries:
        with suppress(ValueError, msgspec.ValidationError):  # a transport that Lichen lacks
            entry = msgspec.convert(members, _AddressEntry)
            yield entry.target(), entry
