"""Replacing the identity of an open peer: stage the change, then restart.

Everything in a peer's memory belongs to one key, so the change is made between two runs. To *stage*
it is to write the new secret and settings into the folder ``INCOMING_FOLDER``, ending with one file
that commits them. Whoever opens the data folder next carries the change out
(``store/handover.py``), even after a crash.

``comeback.py`` uses this for an existing key, and ``move.py`` for a new one. An existing key may
have signed messages elsewhere, and publishing without them would fork its feed. So it starts
*guarded*: it cannot publish until other peers have been asked for that feed.
"""

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, encode_secret_file
from lichen.feed.message import FeedId
from lichen.feed.refs import feed_key_bytes
from lichen.node.errors import ApiError, store_errors
from lichen.node.runtime.home import (
    COOKIE_SETTING,
    NEW_IDENTITY,
    SESSIONS_SETTING,
    Home,
    identity_exists,
)
from lichen.node.tasks import finish
from lichen.store import origin
from lichen.store.binding import read_binding, refuse_other
from lichen.store.handover import (
    INCOMING_FOLDER,
    Handover,
    discard_incoming,
    is_staged,
    stage_handover,
)
from lichen.store.local import BEEPS_BY_DEFAULT
from lichen.store.maintenance.manifest import copying_to
from lichen.store.store import ABANDONED
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

RESTORING = "restoring"
"""The lock to hold from ``incoming_folder`` to the end of ``hand_over``."""


def incoming_folder(home: Home) -> Path:
    """Return the folder into which to restore a backup before ``hand_over``.

    What an earlier attempt has left there is deleted.
    """
    discard_incoming(home.directory)
    return home.directory / INCOMING_FOLDER


def unused_secret_name(feed: FeedId) -> str:
    """Return the name under which the secret file of a replaced identity is kept."""
    return f"secret.unused-{feed_key_bytes(feed).hex()[:8]}"


def refuse_if_used(service: "Service", *, replaces_guarded: bool = False) -> None:
    """Raise ApiError if the identity has published, or may have, because it is guarded.

    With ``replaces_guarded``, only messages that are stored here count.
    """
    may_have_published = service.shell.is_guarded and not replaces_guarded
    if may_have_published or service.store.log.received(service.keyring.id):
        raise identity_exists(service.home)


async def hand_over(
    service: "Service",
    identity: Identity,
    *,
    is_new: bool = False,
    has_backup: bool = False,
    is_complete: bool = False,
    replaces_guarded: bool = False,
    settings: Mapping[str, JsonValue] = {},
) -> None:
    """Make ``identity`` the owner of the data folder, and restart the peer. Raises ApiError.

    An existing key replaces only an identity that passes ``refuse_if_used``, whose secret file is
    kept under another name. The options are:

        is_new       the key was just made for a move. It replaces any identity, whose secret file
                     is deleted, and is not guarded
        has_backup   a backup was restored into ``incoming_folder``; the caller holds ``RESTORING``
        is_complete  no own message can be newer than that backup, so no guard is needed
        settings     written to local.db with the change; None deletes a setting
    """
    service.gate.refuse_if_handing_over()
    if service.lock(RESTORING).locked() and not has_backup:
        raise ApiError("refused", N_("A backup is being restored."))
    local = service.store.local
    own_id = service.keyring.id
    # A browser stays signed in, even if a backup replaces local.db.
    changed_settings = {
        SESSIONS_SETTING: local.setting(SESSIONS_SETTING),
        COOKIE_SETTING: local.setting(COOKIE_SETTING) or own_id,
        NEW_IDENTITY: None,
        **settings,
    }
    if is_new:
        # Both concern the old feed: the record by which a copy of the data folder is detected, and
        # the abandoned branches of a fork.
        changed_settings |= {origin.SETTING: None, ABANDONED: None}
        # The owner is the same, so their computer goes on beeping or stays silent, as before.
        changed_settings[BEEPS_BY_DEFAULT] = local.setting(BEEPS_BY_DEFAULT)
    unused_name = unused_secret_name(own_id)
    # Taking in the present key again, without a backup, does not put its feed in doubt.
    may_lack_messages = identity.id != own_id or has_backup or service.shell.is_guarded
    handover = Handover(
        identity.id,
        is_guarded=may_lack_messages and not (is_new or is_complete),
        old_secret=None if is_new or identity.id == own_id else unused_name,
        settings=changed_settings,
    )

    async def commit() -> None:
        try:
            with store_errors():
                # A message that is still being written would make the identity a used one.
                await asyncio.to_thread(service.store.wait_published)
                if not is_new:
                    refuse_if_used(service, replaces_guarded=replaces_guarded)
                # A backup that an earlier attempt left there would be taken in with this change.
                if not has_backup:
                    await asyncio.to_thread(discard_incoming, service.home.directory)
                await asyncio.to_thread(_stage, service.home.directory, handover, identity)
        finally:
            # The disk decides: staging may have failed after the committing file was written.
            service.gate.is_handing_over = is_staged(service.home.directory)
            if service.gate.is_handing_over:
                # Answer first: closing the peer ends the caller's connection.
                asyncio.get_running_loop().call_later(0.1, service.restart)
            else:
                await asyncio.to_thread(discard_incoming, service.home.directory)

    # From here on, the gate refuses to sign with the old key.
    service.gate.is_handing_over = True
    await finish(commit())  # it runs to its end even if the caller is cancelled


def _stage(directory: Path, handover: Handover, identity: Identity) -> None:
    """Commit the change on disk, unless its backup is of another Scuttlebutt network. Blocks."""
    backup_network = read_binding(directory / INCOMING_FOLDER)
    own_network = read_binding(directory)
    if backup_network is not None and own_network is not None:
        refuse_other(directory, own_network, backup_network)
    with copying_to(directory):
        stage_handover(directory, handover, encode_secret_file(identity).encode())
