"""Methods for blobs, named as in ssb-blobs where they behave the same.

``ssb_server/blobs.py`` has the rest of ssb-blobs. Remote peers are served by the core instead.
"""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

from lichen.api.call import OwnCall
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import BlobId
from lichen.feed.refs import is_blob_id
from lichen.gossip.exchange.blob_requests import BlobRequest, parse_ids, parse_request
from lichen.gossip.limits import BLOB_FRAME_BYTES
from lichen.node.attachments.files import attach_path
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Binary, Item, Method, answer, source
from lichen.node.net.blob_quota import KINDS, QUOTA_BYTES_MAX, QUOTA_BYTES_MIN, quota_of, survey
from lichen.node.net.blobs import ADDED, PINNED
from lichen.node.values import to_json
from lichen.store.blobs import EMPTY_BLOB
from lichen.words import N_, phrase_of


async def add_file(call: OwnCall) -> JsonValue:
    """Store the file ``{path}`` as a blob, have peers fetch it, and return its id."""
    return await call.service.blobs.add_file(Path(call.path("blobs.addFile")))


async def has(call: OwnCall) -> JsonValue:
    """Return whether the blob with an id is stored; for a list of ids, a list of answers."""
    ids, is_list = _ids(call)
    found: list[JsonValue] = [call.service.blobs.size(blob) is not None for blob in ids]
    return found if is_list else found[0]


async def size(call: OwnCall) -> JsonValue:
    """Return the size of the blob with an id, or null if it is missing; for a list, a list."""
    ids, is_list = _ids(call)
    found: list[JsonValue] = [call.service.blobs.size(blob) for blob in ids]
    return found if is_list else found[0]


def get(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the bytes of a blob. Takes its id, or ``{key, size, max}`` to check its size."""
    return _stream(call, is_slice=False)


def get_slice(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the bytes of a blob from ``start`` up to ``end``. Takes ``{key, start, end}``."""
    return _stream(call, is_slice=True)


def _stream(call: OwnCall, *, is_slice: bool) -> AsyncIterator[Item]:
    request = parse_request(_args(call), is_slice=is_slice)
    if isinstance(request, str):
        raise ApiError("usage", phrase_of(request))
    blob = request.blob
    found = call.service.blobs.size(blob)
    objection = None if found is None else request.find_objection(found)
    if objection is not None:
        raise ApiError("limit", phrase_of(objection))
    if found is None:
        raise ServerError(_missing(blob), "Error", "could not get blob")
    return _send_bytes(call, request, found if request.end is None else request.end)


async def _send_bytes(call: OwnCall, request: BlobRequest, end: int) -> AsyncIterator[Item]:
    at = request.start
    while at < end:
        upto = min(at + BLOB_FRAME_BYTES, end)
        data = await call.service.blobs.read(request.blob, at, upto)
        if data is None:
            raise ServerError(_missing(request.blob), "Error", "could not get blob")
        if not data:
            return
        yield Binary(data)
        at += len(data)


async def want(call: OwnCall) -> JsonValue:
    """Ask peers for the blob with an id, and return true once it is stored.

    With ``{nowait: true}`` as second argument it returns at once. Needs a running peer.
    """
    blob = one_id(call)
    blobs = call.service.blobs
    options = call.arg(1)
    is_waiting = not (isinstance(options, dict) and options.get("nowait"))
    if blobs.size(blob) is not None:
        return True
    if call.service.listeners is None:
        raise ApiError(
            "unreachable",
            N_("A running peer is needed to ask others."),
            N_("Start one: lichen start"),
        )
    if is_waiting:
        await blobs.wait(blob)
    return is_waiting or blobs.want(blob)


async def push(call: OwnCall) -> JsonValue:
    """Have peers fetch the stored blob with an id, and return true."""
    blob = _stored_id(call)
    if blob != EMPTY_BLOB:
        call.service.blobs.push(blob)
    return True


async def remove(call: OwnCall) -> JsonValue:
    """Delete the blob with an id, and return whether it was stored. Other peers keep theirs."""
    return await call.service.blobs.remove(one_id(call))


async def pin(call: OwnCall) -> JsonValue:
    """Protect the blob with an id from deletion by the quota, and return whether it is pinned.

    ``{id, isPinned: false}`` unpins it.
    """
    blob = _stored_id(call)
    is_pinned = call.options().get("isPinned", True) is not False
    mark = call.service.blobs.mark(blob)
    if mark != ADDED and (is_pinned or mark in {PINNED, None}):  # added blobs always stay
        call.service.blobs.set_mark(blob, PINNED if is_pinned else None)
    return is_pinned


async def quota_usage(call: OwnCall) -> JsonValue:
    """Return the disk usage of blobs: ``{quota, total, kinds: {KIND: {count, size}}}``.

    ``{quota}`` first sets the quota in bytes, and deletes blobs to meet it. The kinds are
    ``followed``, ``near`` and ``others``, and the undeletable ``own``, ``pinned`` and ``private``.
    """
    quota = call.options().get("quota")
    if quota is not None:
        if not isinstance(quota, int) or not QUOTA_BYTES_MIN <= quota <= QUOTA_BYTES_MAX:
            raise ApiError(
                "usage",
                N_(
                    "The room for files is a number of bytes from {least} to {most}.",
                    least=QUOTA_BYTES_MIN,
                    most=QUOTA_BYTES_MAX,
                ),
            )
        await call.service.blob_quota.change(quota)
    kinds: dict[str, dict[str, int]] = {kind: {"count": 0, "size": 0} for kind in KINDS}
    for each in await asyncio.to_thread(survey, call.service.context):
        kinds[each.kind]["count"] += 1
        kinds[each.kind]["size"] += each.held.size
    total = call.service.store.blobs.total_bytes
    return {"quota": quota_of(call.service.context), "total": total, "kinds": to_json(kinds)}


async def attach(call: OwnCall) -> JsonValue:
    """Store a file for a message. Takes ``{path, private, description}``.

    Returns ``{link, name, type, size, markdown, hasLocation}``. A picture is scaled down and loses
    its location and camera data; ``hasLocation`` is true for a recording that contains a location.
    ``private`` encrypts the file. Peers get it once a message that links it is published.
    """
    options = call.options()
    path, description = call.path("blobs.attach"), options.get("description")
    made = await attach_path(call.peer, Path(path), is_private=bool(options.get("private")))
    markdown = made.markdown(description if isinstance(description, str) else "")
    return {
        "link": made.link,
        "name": made.name,
        "type": made.type,
        "size": made.size,
        "markdown": markdown,
        "hasLocation": made.has_location,
    }


async def ls(call: OwnCall) -> AsyncIterator[Item]:
    """Stream the ids of the stored blobs; with ``{meta: true}``, ``{id, size}`` of each."""
    with_size = bool(call.options().get("meta"))
    for number, (blob, found) in enumerate(call.service.store.blobs.sizes().items()):
        yield {"id": blob, "size": found} if with_size else blob
        if number % 1000 == 0:
            await asyncio.sleep(0)


def _args(call: OwnCall) -> bytes:
    return encode_compact(list(call.args)).encode("utf-8", "replace")


def _ids(call: OwnCall) -> tuple[list[BlobId], bool]:
    asked = parse_ids(_args(call))
    if isinstance(asked, str):
        raise ApiError("usage", phrase_of(asked), N_("Expected format: &…=.sha256"))
    return asked


def one_id(call: OwnCall) -> BlobId:
    """Return the blob id of a call, given bare or as ``{id}``. Raises ApiError."""
    first = call.arg()
    blob = first.get("id") if isinstance(first, dict) else first
    if not is_blob_id(blob):
        raise ApiError(
            "usage", N_("{id} is not a blob id.", id=repr(blob)), N_("Expected format: &…=.sha256")
        )
    return blob


def _stored_id(call: OwnCall) -> BlobId:
    if call.service.blobs.size(blob := one_id(call)) is None:
        raise _missing(blob)
    return blob


def _missing(blob: BlobId) -> ApiError:
    return ApiError(
        "not-found",
        N_("The blob {id} is not available here.", id=blob),
        N_("Ask peers for it: {command}", command=f"lichen blob want '{blob}'"),
    )


METHODS: dict[str, Method] = {
    "blobs.addFile": answer(add_file),
    "blobs.has": answer(has, reads="always"),
    "blobs.size": answer(size, reads="always"),
    "blobs.get": source(get, reads="always"),
    "blobs.getSlice": source(get_slice, reads="always"),
    "blobs.want": answer(want),
    "lichen.pushBlob": answer(push),
    "blobs.rm": answer(remove),
    "blobs.attach": answer(attach),
    "blobs.pin": answer(pin),
    "blobs.room": answer(quota_usage),
    "lichen.listBlobs": source(ls, reads="always"),
}
