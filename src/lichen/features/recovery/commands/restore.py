"""The steps of ``lichen restore``: choose the backup, and fill an empty or unused folder."""

from pathlib import Path

from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.features.maintenance.api import Restored
from lichen.features.maintenance.commands.maintenance import show_progress, watch_progress
from lichen.features.maintenance.folders import refuse_archive
from lichen.features.maintenance.service import restore, restore_result
from lichen.features.recovery import comeback
from lichen.features.recovery.api.handover import ImportIdentity
from lichen.features.recovery.backup_access import refuse_unreadable
from lichen.features.recovery.backup_folder import find_marked
from lichen.features.recovery.commands.choice import choose_backup, choose_plain_backup
from lichen.features.recovery.commands.handover import wait_for_identity
from lichen.features.recovery.commands.words import ask_identity
from lichen.features.recovery.handover import unused_secret_name
from lichen.features.recovery.unused_folder import KeylessRestore, refuse_server, unused_identity
from lichen.feed.identity import Identity, encode_secret_file
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.home import write_secret
from lichen.store.maintenance.encrypted import (
    Verification,
    earlier_backup,
    find_backups,
)
from lichen.store.maintenance.files import SECRET_FILE
from lichen.store.maintenance.hosted_backups import has_hosted_backups
from lichen.store.maintenance.manifest import find_plain_backups, read_manifest
from lichen.store.maintenance.restore import Restore, not_empty, refuse_used_target
from lichen.store.server_files import SERVER_FILES


async def restore_backup(session: Session, path: Path, words_file: Path | None) -> Restored:
    """Restore a backup, or the best one in a folder, and return the result. Raises ApiError."""
    refuse_archive(path)
    refuse_server(session.home)
    unused = unused_identity(session.home)
    if unused is None:
        with store_errors():
            refuse_used_target(session.home.directory)  # before anybody types the words
    path = find_marked(path)
    comeback.refuse_closed_folder(path)
    plain = find_plain_backups(path)
    if is_shared := len({each.feed for each in plain.values()}) > 1:
        session.out.info(WORDS.translate(comeback.SEVERAL_IDENTITIES))
    if path in plain or not (is_shared or find_backups(path) or has_hosted_backups(path)):
        result = await _restore_plain(session, choose_plain_backup(session.out, path), unused)
    else:
        result = await _restore_best(session, path, ask_identity(session, words_file), unused)
    if unused and (kept := session.home.directory / unused_secret_name(unused.id)).exists():
        words = _("This folder had an identity with no message here. Its key is kept in {path}")
        session.out.warning(words.format(path=kept))
    return result


async def _restore_plain(session: Session, backup: Path, unused: Identity | None) -> Restored:
    if backup in find_plain_backups(backup):
        with store_errors():
            refuse_unreadable(backup)
    if unused is None:
        return await watch_progress(session.out, restore(backup, session.home))
    with store_errors():
        manifest = read_manifest(backup)
        if not manifest.files.keys().isdisjoint(SERVER_FILES):  # no server runs in a peer's folder
            raise not_empty(session.home.directory)
    if manifest.has_secret:
        identity = comeback.read_key_file(backup / SECRET_FILE).identity
        return await _replace_identity(session, backup, identity)
    if manifest.feed == unused.id:
        return await _replace_identity(session, backup, unused)
    work = KeylessRestore(backup, session.home)
    return await watch_progress(session.out, restore(work, session.home))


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
        if error.slug != Exit.DAMAGED.slug or not out.can_ask():
            raise
        if (earlier := earlier_backup(backup, identity)) is None:
            raise
        out.warning(error.translate(WORDS)[0])
        if not out.confirm(_("Restore the one before it, {path}?").format(path=earlier)):
            raise
    return await fill(session, earlier, identity)


async def _fill_empty(session: Session, backup: Path, identity: Identity) -> Restored:
    work = comeback.restore_of(identity, backup, session.home.directory)
    result = await watch_progress(session.out, restore(work, session.home))
    if not session.home.secret.exists():
        write_secret(session.home, identity)
    return result


async def _replace_identity(session: Session, backup: Path, identity: Identity) -> Restored:
    request = ImportIdentity(encode_secret_file(identity), str(backup), replaces_guarded=True)
    async with session.client() as client:
        result = await show_progress(session.out, request.stream(client))
    await wait_for_identity(session, identity.id)
    return result or _result_from_backup(session, backup, identity)


def _result_from_backup(session: Session, backup: Path, identity: Identity) -> Restored:
    """Describe a restore by its backup, for a peer of an older release, which sends no result."""
    work = Restore(backup, session.home.directory)
    with store_errors():
        if backup in find_plain_backups(backup):
            work.manifest = read_manifest(backup)
        else:
            check = Verification(backup, identity)
            for _progress in check.run():  # the manifest comes last
                pass
            work.manifest = check.manifest
    return restore_result(work, session.home)
