"""The methods that take in an existing identity, and report what of it has come back."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import aclosing
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from lichen.api.call import OwnCall
from lichen.features.maintenance.service import restore_result
from lichen.features.recovery.handover import refuse_if_used
from lichen.features.recovery.progress import read_returned
from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Method, answer, source
from lichen.node.later import later
from lichen.node.values import to_json

if TYPE_CHECKING:
    from lichen.features.recovery import comeback
    from lichen.store.maintenance.restore import Restore
else:
    comeback = later("lichen.features.recovery.comeback")


class _Import(msgspec.Struct, frozen=True, rename="camel"):
    secret: str
    backup: str = ""
    has_words: bool = False
    replaces_guarded: bool = False


async def import_identity(call: OwnCall) -> AsyncIterator[JsonValue]:
    """Restart as an existing identity, in place of one that has no message here.

    Takes ``{secret, backup, hasWords, replacesGuarded}``: the text of a secret file, the path of a
    backup to restore, whether the owner has the recovery words, and whether to give up an identity
    that still waits for its feed. Yields the progress of the restore as ``{stage, count, total}``.
    Its last record also has ``done``, ``backup``, ``manifest`` and ``linksClosed``.
    """
    options = call.options_as(_Import)
    refuse_if_used(call.service, replaces_guarded=options.replaces_guarded)
    identity = comeback.parse_key_file(options.secret.encode(errors="replace"), "secret").identity
    arrival = comeback.Arrival(identity, options.has_words)
    if options.backup:
        arrival = await asyncio.to_thread(comeback.add_backup, arrival, Path(options.backup))
    restored: list[Restore] = []
    async with aclosing(comeback.take_in(call.service, arrival, restored.append)) as steps:
        async for progress in steps:
            yield to_json(progress)
    for work in restored:
        yield {
            "stage": "restore",
            "count": 1,
            "total": 1,
            **restore_result(work, call.service.home),
        }


async def identity_status(call: OwnCall) -> JsonValue:
    """Return what of the own identity has come back, and request its missing blobs.

    ``asked`` are the peers whose part of the own feed has arrived, ``unaware`` connected ones that
    do not keep it, and ``pubs`` the addresses of joined pubs that are not connected. ``isUnknown``
    means that two peers were asked and no own message came. ``sequence`` counts the own messages;
    ``newest`` is ``{key, timestamp, text, kind}`` or null. While ``isGuarded``, ``holders`` are the
    peers that have it and nothing newer. ``follows``, ``circles`` and ``private`` (messages) are
    counts. ``blobs`` are here, of the latest ``blobsNamed`` by own messages.

    The newest message is decrypted only with ``{private: true}``, and while anything waits.
    """
    decrypts = call.options().get("private") is True
    return to_json(await read_returned(call.service, decrypts=decrypts))


METHODS: dict[str, Method] = {
    "lichen.importIdentity": source(import_identity),
    "lichen.identityStatus": answer(identity_status),
}
