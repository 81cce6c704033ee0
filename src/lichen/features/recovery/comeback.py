"""Taking in an existing identity, from its words, its secret file or a backup.

Making an ``Arrival`` only reads, so that the owner sees whose it is before ``take_in`` uses it.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.features.maintenance.backup_parts import restore_parts
from lichen.features.maintenance.folders import refuse_archive, still_packed
from lichen.features.recovery import backup_access, words
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.handover import RESTORING, hand_over, incoming_folder, refuse_if_used
from lichen.features.recovery.unused_folder import refuse_server
from lichen.feed.identity import Identity, SecretError, parse_secret_file
from lichen.node.errors import ApiError, cannot_read, no_file, store_errors
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.tasks import in_threads
from lichen.store.binding import LOG_FILE
from lichen.store.handover import discard_incoming
from lichen.store.maintenance.choice import Candidate
from lichen.store.maintenance.encrypted import (
    EncryptedRestore,
    find_backups,
    rank_backups,
)
from lichen.store.maintenance.files import SECRET_FILE
from lichen.store.maintenance.hosted_backups import find_hosted_backups, has_hosted_backups
from lichen.store.maintenance.manifest import (
    find_plain_backups,
    has_manifest,
    read_manifest,
)
from lichen.store.maintenance.report import Progress
from lichen.store.maintenance.restore import Restore
from lichen.words import N_, phrase_of

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

KEY_BYTES_MAX = 64 * 1024
_ZIP_START = b"PK\3\4"
SEVERAL_IDENTITIES = N_(
    "This folder has backups of several identities. Give your recovery words, or choose one backup."
)


class Arrival(msgspec.Struct, frozen=True):
    """An identity that is about to be taken in, and the backup that comes with it."""

    identity: Identity
    has_words: bool = False
    """The owner has typed its words, so they need no further check."""
    backup: Path | None = None
    created_ms: float = 0
    candidates: tuple[Candidate, ...] = ()
    """All backups that were considered, with the chosen one first."""


class KeyNeeded(ApiError):  # noqa: N818 (the name states the problem)
    """A backup is encrypted, has no secret, or lies among those of other identities."""

    def __init__(self, message: str = "") -> None:
        message = message or N_("This backup needs your recovery words or your secret file.")
        super().__init__("wrong-key", message)


def read_key_file(path: Path) -> Arrival:
    """Read a secret file, or a file with recovery words. Raises ApiError."""
    try:
        with path.open("rb") as file:
            return parse_key_file(file.read(KEY_BYTES_MAX), str(path))
    except FileNotFoundError as error:
        raise no_file(path, _secret_hint()) from error
    except OSError as error:
        raise cannot_read(path, error, N_("Specify a file that you can read.")) from error


def parse_key_file(data: bytes, name: str) -> Arrival:
    """Like ``read_key_file``, for the content of a file."""
    if data.startswith(_ZIP_START):
        raise still_packed(name)
    data = data[:KEY_BYTES_MAX]
    try:
        return Arrival(parse_secret_file(data))
    except SecretError as error:
        text = data.replace(b"\0", b"").decode("latin-1")  # enough of UTF-16 to count words
        is_secret = text.startswith("#") or '"private"' in text  # its comment has many words
        count = 0 if is_secret else len(words.split_words(text))
        if not min(words.WALLET_COUNTS) <= count <= 4 * words.COUNT:
            reason = phrase_of(str(error))
            message = N_("{path} is not a secret file: {words}", path=name, words=reason)
            raise ApiError("wrong-key", message, _secret_hint()) from error
    return Arrival(words.read_words(data), has_words=True)


def _secret_hint() -> str:
    return N_("Specify the path of the file named secret of the other program.")


def add_backup(key: Arrival | None, folder: Path) -> Arrival:
    """Add an identity's best backup, which is ``folder`` or lies in it. Raises ApiError. Blocks.

    A host's folder has the backups of its members, too. Without a key, a backup's secret file is
    used if all backups are of that identity.
    """
    refuse_archive(folder)
    folder = find_marked(folder)
    refuse_closed_folder(folder)
    plain = find_plain_backups(folder)
    encrypted = [] if folder in plain else find_backups(folder)
    if not (encrypted or plain or has_hosted_backups(folder)):
        if has_manifest(folder):
            with store_errors():
                read_manifest(folder)  # raises what is wrong with it
        with suppress(OSError):
            for download in folder.glob("lichen*.zip"):
                refuse_archive(download)
        hint = N_("Choose the folder of a backup, or the one that contains your backups.")
        raise ApiError("not-found", N_("There is no backup in {path}.", path=folder), hint)
    if key is None:
        with_secret = [(each.created_ms, path) for path, each in plain.items() if each.has_secret]
        if not with_secret:
            raise KeyNeeded
        key = read_key_file(max(with_secret)[1] / SECRET_FILE)
        is_shared = any(
            each.is_readable and not each.belongs_to(key.identity) for each in encrypted
        )
        if is_shared or len({each.feed for each in plain.values()}) > 1:
            raise KeyNeeded(SEVERAL_IDENTITIES)
    own_plain = [
        Candidate(path, each.created_ms, each.own_sequence, each.messages)
        for path, each in plain.items()
        if each.feed == key.identity.id and LOG_FILE in each.files  # a room's has none
    ]
    if hosted := find_hosted_backups(folder, key.identity):
        # A damaged backup beside them is probably the host's.
        encrypted = [*hosted, *(each for each in encrypted if each.is_readable)]
    # Other people's backups on a shared stick must not stop the restore, so these are only listed.
    denied = backup_access.unreadable_backups(folder)
    ranked = rank_backups(encrypted, key.identity, [*own_plain, *denied])
    own = [each for each in ranked if each not in denied]
    if not own:
        with store_errors():
            backup_access.refuse_unsearchable(folder)
        raise ApiError(
            "wrong-key",
            N_("No backup in {path} belongs to {id}.", path=folder, id=key.identity.id),
            N_("The words or the secret file may be those of another identity."),
        )
    with store_errors():
        backup_access.refuse_unreadable(own[0].path)
    return Arrival(key.identity, key.has_words, own[0].path, own[0].created_ms, (*own, *denied))


def refuse_closed_folder(folder: Path) -> None:
    """Raise ApiError if permissions hide all backups in a folder. It needs no key. Blocks."""
    if not (find_backups(folder) or find_plain_backups(folder)):
        with store_errors():
            backup_access.refuse_unsearchable(folder)


def restore_of(identity: Identity, backup: Path, directory: Path) -> Restore:
    """Return the restore of a plain or encrypted backup into an empty folder."""
    is_plain = backup in find_plain_backups(backup)
    work = Restore(backup, directory) if is_plain else EncryptedRestore(backup, directory, identity)
    work.restore_members = partial(restore_parts, identity=identity)
    return work


async def take_in(
    service: "Service", arrival: Arrival, on_restored: Callable[[Restore], None] = lambda _: None
) -> AsyncGenerator[Progress]:
    """Restore the backup if there is one, and restart as the identity. Raises ApiError.

    It replaces any identity of which no message is here, even one that still waits for its feed.
    """
    identity = arrival.identity
    backup = arrival.backup
    settings = {CHECKED: identity.id} if arrival.has_words else {}
    if backup is None:
        await hand_over(service, identity, replaces_guarded=True, settings=settings)
        return
    async with service.lock(RESTORING):
        service.gate.refuse_if_handing_over()
        refuse_server(service.home)
        refuse_if_used(service, replaces_guarded=True)
        folder = await asyncio.to_thread(incoming_folder, service.home)
        try:
            with store_errors():
                work = await asyncio.to_thread(restore_of, identity, backup, folder)
                async with aclosing(in_threads(work.run())) as steps:
                    async for progress in steps:
                        yield progress
            await hand_over(
                service,
                identity,
                has_backup=True,
                is_complete=work.members is not None and work.members.can_publish,
                replaces_guarded=True,
                settings=settings,
            )
            on_restored(work)
        finally:
            if not service.gate.is_handing_over:  # a cancelled restore must not leave its secret
                await asyncio.to_thread(discard_incoming, service.home.directory)
