"""The steps of ``lichen restore``: choose the backup, and fill an empty or unused folder.

``restore_command.py`` calls ``restore_backup``, and reports the result. A *plain* backup is
unencrypted, and may include the secret file. An encrypted one is opened by the recovery words,
which are also the key. Of several backups, the *best* is the one with most of the owner's messages.

There are two kinds of target. An empty data folder is filled directly, by this process. A folder
with an *unused* identity, one that has no message there, may have a running peer. So the backup
goes through the method ``ImportIdentity``, after which the peer restarts as the backup's identity.
Only if that identity's key is not at hand does this process restore it (``KeylessRestore``). The
unused key is kept in a file. Any other data folder is refused.
"""

from pathlib import Path

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.api import Restored
from lichen.features.maintenance.commands.progress import watch_progress
from lichen.features.maintenance.folders import refuse_archive
from lichen.features.maintenance.service import restore
from lichen.features.recovery import comeback
from lichen.features.recovery.api.handover import ImportIdentity
from lichen.features.recovery.backup_access import refuse_unreadable
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.commands.choice import choose_backup, choose_plain_backup
from lichen.features.recovery.commands.handover import IdentityChange
from lichen.features.recovery.commands.words import ask_identity
from lichen.features.recovery.handover import unused_secret_name
from lichen.features.recovery.unused_folder import KeylessRestore, refuse_server, unused_identity
from lichen.feed.identity import Identity, encode_secret_file
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.home import write_secret
from lichen.store.maintenance.encrypted import (
    earlier_backup,
    find_backups,
)
from lichen.store.maintenance.files import SECRET_FILE
from lichen.store.maintenance.hosted_backups import has_hosted_backups
from lichen.store.maintenance.manifest import find_plain_backups, read_manifest
from lichen.store.maintenance.restore import not_empty, refuse_used_target
from lichen.store.server_files import SERVER_FILES


async def restore_backup(session: Session, path: Path, words_file: Path | None) -> Restored:
    """Restore a backup, or the best one in a folder, and return the result. Raises ApiError."""
    # A ZIP file must be unpacked first. The key of a room or pub is in use even without a message,
    # so a server's folder never counts as unused.
    refuse_archive(path)
    refuse_server(session.home)
    unused = unused_identity(session.home)
    if unused is None:
        with store_errors():
            refuse_used_target(session.home.directory)  # before anybody types the words
    # ``path`` may be a whole disk, with the automatic backups in a subfolder that has a marker
    # file.
    path = find_marked(path)
    # If permissions hide the backups, say so instead of finding none.
    comeback.refuse_closed_folder(path)
    plain_backups = find_plain_backups(path)
    has_several_identities = len({manifest.feed for manifest in plain_backups.values()}) > 1
    if has_several_identities:
        session.out.info(WORDS.translate(comeback.SEVERAL_IDENTITIES))
    # The words open encrypted backups, among them those that a host made of the members whose peers
    # it runs. They also say whose backup to take. A plain backup that is named directly needs none.
    needs_words = path not in plain_backups and (
        has_several_identities or find_backups(path) or has_hosted_backups(path)
    )
    if not needs_words:
        restored = await _restore_plain(session, choose_plain_backup(session.out, path), unused)
    else:
        restored = await _restore_best(session, path, ask_identity(session, words_file), unused)
    # No such file is written if the backup is of the folder's own identity.
    if unused and (old_secret := session.home.directory / unused_secret_name(unused.id)).exists():
        template = _("This folder had an identity with no message here. Its key is kept in {path}")
        session.out.warning(template.format(path=old_secret))
    return restored


async def _restore_plain(session: Session, backup: Path, unused: Identity | None) -> Restored:
    """Restore a plain backup. ``unused`` is the identity to replace; None in an empty folder."""
    # Report missing permissions, which would otherwise look like damage. If ``backup`` is no backup
    # at all, the restore or ``read_manifest`` reports that below.
    if backup in find_plain_backups(backup):
        with store_errors():
            refuse_unreadable(backup)
    if unused is None:
        return await watch_progress(session.out, restore(backup, session.home))
    with store_errors():
        manifest = read_manifest(backup)
        # The backup of a room or pub needs an empty folder: no server runs in that of a peer.
        if not manifest.files.keys().isdisjoint(SERVER_FILES):
            raise not_empty(session.home.directory)
    if manifest.has_secret:
        identity = comeback.read_key_file(backup / SECRET_FILE).identity
        return await _replace_identity(session, backup, identity)
    # The folder already has the backup's key, so the backup needs no secret file.
    if manifest.feed == unused.id:
        return await _replace_identity(session, backup, unused)
    # No key is at hand for ``ImportIdentity``. So no peer may run, and the folder does not open
    # until the owner has added the secret file.
    keyless_restore = KeylessRestore(backup, session.home)
    return await watch_progress(session.out, restore(keyless_restore, session.home))


async def _restore_best(
    session: Session, folder: Path, identity: Identity, unused: Identity | None
) -> Restored:
    """Restore the identity's best backup; if it is damaged, offer an earlier one."""
    out = session.out
    fill = _fill_empty if unused is None else _replace_identity
    backup = choose_backup(out, comeback.Arrival(identity), folder).candidates[0].path
    try:
        return await fill(session, backup, identity)
    except ApiError as error:
        # An earlier backup may lack messages, so it is taken only if a person agrees, and only
        # once.
        if error.slug != Exit.DAMAGED.slug or not out.can_ask():
            raise
        if (earlier := earlier_backup(backup, identity)) is None:
            raise
        out.warning(error.translate(WORDS)[0])
        if not out.confirm(_("Restore the one before it, {path}?").format(path=earlier)):
            raise
    return await fill(session, earlier, identity)


async def _fill_empty(session: Session, backup: Path, identity: Identity) -> Restored:
    """Restore an identity's backup into an empty data folder, and add its secret file."""
    planned_restore = comeback.restore_of(identity, backup, session.home.directory)
    restored = await watch_progress(session.out, restore(planned_restore, session.home))
    # The restore of an encrypted backup writes the secret file itself. A plain backup may lack it.
    if not session.home.secret.exists():
        write_secret(session.home, identity)
    return restored


async def _replace_identity(session: Session, backup: Path, identity: Identity) -> Restored:
    """Have the peer restore a backup, and restart as its identity in place of the unused one."""
    # The unused identity is replaced even if it is guarded: still waiting for its own messages.
    request = ImportIdentity(encode_secret_file(identity), str(backup), replaces_guarded=True)
    change = IdentityChange(session)
    async with session.client() as client:
        restored = await watch_progress(session.out, request.stream(client))
    # The request has only staged the change, which happens when the folder is next opened.
    await change.wait_for(identity.id)
    return restored
