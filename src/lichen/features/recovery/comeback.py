"""Taking in an existing identity, from its recovery words, its secret file or a backup.

Coming back on a new computer takes three steps:

1. ``read_key_file`` or ``parse_key_file`` makes an ``Arrival`` from a key.
2. ``add_backup`` adds the best backup in a folder, if the owner has named one.
3. ``take_in`` restores that backup, and restarts the peer as the identity (``handover.py``).

The first two only read, so that the owner sees whose identity it is before anything changes. A
command that finds the data folder empty needs no restart, and runs ``restore_of`` itself.

An *encrypted* backup is an automatic one, which only the identity's key opens. A *plain* one is not
encrypted, and may include the secret file. A *host* runs the peers of hosted members, and its
backup folder has their backups too.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable, Generator
from contextlib import aclosing, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.features.maintenance.backup_parts import restore_parts
from lichen.features.maintenance.folders import refuse_archive, zip_file_error
from lichen.features.recovery import backup_access, words
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.handover import RESTORING, hand_over, incoming_folder, refuse_if_used
from lichen.features.recovery.restored_schedule import note_restored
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
from lichen.store.maintenance.report import Progress, RestoredMembers
from lichen.store.maintenance.restore import Restore
from lichen.words import N_, phrase_of

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

KEY_BYTES_MAX = 64 * 1024
"""How much of a file with a key or words is read."""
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
    """The folder of the chosen backup; None if the identity comes without one."""
    created_ms: float = 0
    """The date of that backup."""
    candidates: tuple[Candidate, ...] = ()
    """The backups that were considered: the chosen one first, any without permission last."""


class KeyNeeded(ApiError):  # noqa: N818 (the name states the problem)
    """The owner must give their words or secret file, since the backups do not supply the key.

    They are encrypted, have no secret file, or belong to several identities.
    """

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
    """Like ``read_key_file``, for the content of a file. ``name`` appears in errors."""
    if data.startswith(_ZIP_START):
        raise zip_file_error(name)
    data = data[:KEY_BYTES_MAX]
    try:
        return Arrival(parse_secret_file(data))
    except SecretError as error:
        # It may be a file with words. If their number is nowhere near, the error about a secret
        # file is reported. Otherwise ``read_words`` reads them, or says what is wrong with them.
        text = data.replace(b"\0", b"").decode("latin-1")  # enough of UTF-16 to count words
        # The comment in a damaged secret file has enough words to pass for recovery words.
        looks_like_secret = text.startswith("#") or '"private"' in text
        word_count = 0 if looks_like_secret else len(words.split_words(text))
        if not min(words.WALLET_COUNTS) <= word_count <= 4 * words.COUNT:
            reason = phrase_of(str(error))
            message = N_("{path} is not a secret file: {words}", path=name, words=reason)
            raise ApiError("wrong-key", message, _secret_hint()) from error
    return Arrival(words.read_words(data), has_words=True)


def _secret_hint() -> str:
    return N_("Specify the path of the file named secret of the other program.")


def add_backup(key: Arrival | None, folder: Path) -> Arrival:
    """Return ``key`` with its best backup, which is ``folder`` or lies in it. Blocks.

    The best is the one with most of the identity's own messages. But a damaged one that is newer
    than all readable ones wins, so that its restore reports the damage and the owner decides.

    If ``key`` is None, the newest secret file in the plain backups is used, provided that all
    readable backups are of that identity. Otherwise this raises ``KeyNeeded``. Other problems raise
    other kinds of ApiError.
    """
    refuse_archive(folder)
    folder = find_marked(folder)
    refuse_closed_folder(folder)
    plain = find_plain_backups(folder)
    encrypted = [] if folder in plain else find_backups(folder)
    if not (encrypted or plain or has_hosted_backups(folder)):
        # Look for a more helpful error first: a damaged backup, or a download that is still packed.
        if has_manifest(folder):
            with store_errors():
                read_manifest(folder)  # raises what is wrong with it
        with suppress(OSError):
            for download in folder.glob("lichen*.zip"):
                refuse_archive(download)
        hint = N_("Choose the folder of a backup, or the one that contains your backups.")
        raise ApiError("not-found", N_("There is no backup in {path}.", path=folder), hint)
    if key is None:
        with_secret = [
            (manifest.created_ms, path) for path, manifest in plain.items() if manifest.has_secret
        ]
        if not with_secret:
            raise KeyNeeded
        _, newest_path = max(with_secret)
        key = read_key_file(newest_path / SECRET_FILE)
        has_foreign_encrypted = any(
            backup.is_readable and not backup.belongs_to(key.identity) for backup in encrypted
        )
        if has_foreign_encrypted or len({manifest.feed for manifest in plain.values()}) > 1:
            raise KeyNeeded(SEVERAL_IDENTITIES)
    own_plain = [
        Candidate(path, manifest.created_ms, manifest.own_sequence, manifest.messages)
        for path, manifest in plain.items()
        if manifest.feed == key.identity.id and LOG_FILE in manifest.files  # a room's has no log
    ]
    if hosted := find_hosted_backups(folder, key.identity):
        # The ranking takes a backup with an unreadable header for a possible one of this identity.
        # Beside a member's backups, it is probably the host's.
        encrypted = [*hosted, *(backup for backup in encrypted if backup.is_readable)]
    # Other people's backups on a shared stick must not stop the restore, so these are only listed.
    denied = backup_access.unreadable_backups(folder)
    ranked = rank_backups(encrypted, key.identity, [*own_plain, *denied])
    own_backups = [candidate for candidate in ranked if candidate not in denied]
    if not own_backups:
        with store_errors():
            backup_access.refuse_unsearchable(folder)
        raise ApiError(
            "wrong-key",
            N_("No backup in {path} belongs to {id}.", path=folder, id=key.identity.id),
            N_("The words or the secret file may be those of another identity."),
        )
    best = own_backups[0]
    with store_errors():
        backup_access.refuse_unreadable(best.path)
    return Arrival(
        key.identity,
        has_words=key.has_words,
        backup=best.path,
        created_ms=best.created_ms,
        candidates=(*own_backups, *denied),
    )


def refuse_closed_folder(folder: Path) -> None:
    """Raise ApiError if permissions hide all backups in a folder. Blocks.

    It needs no key, so a command can call it before it asks for the words.
    """
    if not (find_backups(folder) or find_plain_backups(folder)):
        with store_errors():
            backup_access.refuse_unsearchable(folder)


def restore_of(identity: Identity, backup: Path, directory: Path) -> Restore:
    """Prepare the restore of a plain or encrypted backup into the empty ``directory``.

    Nothing is written until it is run. Its last step restores a host's members.
    """
    is_plain = backup in find_plain_backups(backup)
    work = Restore(backup, directory) if is_plain else EncryptedRestore(backup, directory, identity)
    work.restore_members = partial(_finish_restore, identity=identity)
    return work


def _finish_restore(
    backup: Path, directory: Path, identity: Identity
) -> Generator[Progress, None, RestoredMembers | None]:
    note_restored(backup, directory, identity.id)
    return (yield from restore_parts(backup, directory, identity))


async def take_in(
    service: "Service", arrival: Arrival, on_restored: Callable[[Restore], None] = lambda _: None
) -> AsyncGenerator[Progress]:
    """Restore the backup if there is one, and restart as the identity. Raises ApiError.

    It yields the progress of the restore, and passes the finished restore to ``on_restored``. It
    replaces any identity of which no message is here, even a *guarded* one, which still waits for
    its feed to come back from other peers.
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
        # ``hand_over`` checks this again. Checking now spares a long restore that would be refused.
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
                # After a planned move of a host, the old computer has stopped signing, so the
                # backup lacks no own message.
                is_complete=work.members is not None and work.members.can_publish,
                replaces_guarded=True,
                settings=settings,
            )
            on_restored(work)
        finally:
            if not service.gate.is_handing_over:  # a cancelled restore must not leave its secret
                await asyncio.to_thread(discard_incoming, service.home.directory)
