"""Replacing the identity of an open peer: stage the change, then restart.

Everything in a peer's memory belongs to one key, so the change is made between two runs.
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
from lichen.node.values import finish
from lichen.store import origin
from lichen.store.binding import read_binding, refuse_other
from lichen.store.handover import (
    INCOMING_FOLDER,
    Handover,
    discard_incoming,
    is_staged,
    stage_handover,
)
from lichen.store.maintenance.manifest import copying_to
from lichen.store.store import ABANDONED
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

RESTORING = "restoring"
"""The lock to hold from ``incoming_folder`` to the end of ``hand_over``."""


def incoming_folder(home: Home) -> Path:
    """Return the empty folder into which a backup is restored before ``hand_over``."""
    discard_incoming(home.directory)
    return home.directory / INCOMING_FOLDER


def unused_secret_name(feed: FeedId) -> str:
    """Return the name under which the secret file of a replaced identity is kept."""
    return f"secret.unused-{feed_key_bytes(feed).hex()[:8]}"


def refuse_if_used(service: "Service", *, replaces_guarded: bool = False) -> None:
    """Raise ApiError if the identity has published, or may have: it still waits for its feed."""
    is_unknown = service.shell.is_guarded and not replaces_guarded
    if is_unknown or service.store.log.received(service.keyring.id):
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
    """Make ``identity`` the owner of the data folder from the next start. Raises ApiError.

    An existing key only replaces an unused one, whose secret file is kept, and it cannot publish
    until peers were asked for its feed. A key that ``is_new`` replaces any. ``has_backup`` says
    that its backup was restored into ``incoming_folder``, and ``is_complete`` that no later
    message can exist.
    """
    service.gate.refuse_if_handing_over()
    if service.lock(RESTORING).locked() and not has_backup:
        raise ApiError("refused", N_("A backup is being restored."))
    local = service.store.local
    own = service.keyring.id
    # A browser stays signed in, even if a backup replaces local.db.
    changed = {
        SESSIONS_SETTING: local.setting(SESSIONS_SETTING),
        COOKIE_SETTING: local.setting(COOKIE_SETTING) or own,
        NEW_IDENTITY: None,
        **settings,
    }
    unused = unused_secret_name(own)
    is_in_doubt = identity.id != own or has_backup or service.shell.is_guarded
    handover = Handover(
        identity.id,
        is_guarded=is_in_doubt and not (is_new or is_complete),
        old_secret=None if is_new or identity.id == own else unused,
        settings={**changed, origin.SETTING: None, ABANDONED: None} if is_new else changed,
    )

    async def commit() -> None:
        try:
            with store_errors():
                await asyncio.to_thread(service.store.wait_published)
                if not is_new:
                    refuse_if_used(service, replaces_guarded=replaces_guarded)
                if not has_backup:
                    await asyncio.to_thread(discard_incoming, service.home.directory)
                await asyncio.to_thread(_stage, service.home.directory, handover, identity)
        finally:
            service.gate.is_handing_over = is_staged(service.home.directory)
            if service.gate.is_handing_over:
                # Answer first: closing the peer ends the caller's connection.
                asyncio.get_running_loop().call_later(0.1, service.restart)
            else:
                await asyncio.to_thread(discard_incoming, service.home.directory)

    service.gate.is_handing_over = True
    await finish(commit())


def _stage(directory: Path, handover: Handover, identity: Identity) -> None:
    theirs = read_binding(directory / INCOMING_FOLDER)
    ours = read_binding(directory)
    if theirs is not None and ours is not None:
        refuse_other(directory, ours, theirs)
    with copying_to(directory):
        stage_handover(directory, handover, encode_secret_file(identity).encode())
