"""Methods for blobs, named as in ssb-blobs where they behave the same.

``ssb_server/blobs.py`` has the rest of ssb-blobs. Remote peers are served by the core instead.
"""

import asyncio
from collections.abc import AsyncIterator
from math import inf
from pathlib import Path

from lichen.api.call import OwnCall, own_methods
from lichen.api.requests import blobs as api
from lichen.feed.canonical import JsonValue, encode_compact
from lichen.feed.message import BlobId
from lichen.feed.refs import is_blob_id
from lichen.gossip.exchange.blob_requests import BlobRequest, parse_ids, parse_request
from lichen.gossip.limits import BLOB_FRAME_BYTES
from lichen.node.attachments.files import attach_path
from lichen.node.errors import ApiError, ServerError
from lichen.node.interface.app import Binary, Item, Method, answer, source
from lichen.node.net.blob_quota import (
    KINDS,
    QUOTA_BYTES_MAX,
    QUOTA_BYTES_MIN,
    classify_blobs,
    quota_of,
)
from lichen.node.net.blobs import ADDED, PINNED
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.store.blobs import EMPTY_BLOB
from lichen.words import N_, phrase_of


async def add_file(service: Service, request: api.AddFile) -> BlobId:
    """Store a file as a blob. Raises ApiError."""
    return await service.blobs.add_file(Path(request.path))


async def has(call: OwnCall) -> JsonValue:
    """Return whether the blob with an id is stored; for a list of ids, a list of answers."""
    ids, is_list = _ids(call)
    are_stored: list[JsonValue] = [call.service.blobs.size(blob) is not None for blob in ids]
    return are_stored if is_list else are_stored[0]


async def size(call: OwnCall) -> JsonValue:
    """Return the size of the blob with an id, or null if it is missing; for a list, a list."""
    ids, is_list = _ids(call)
    sizes: list[JsonValue] = [call.service.blobs.size(blob) for blob in ids]
    return sizes if is_list else sizes[0]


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
    stored_size = call.service.blobs.size(blob)
    objection = None if stored_size is None else request.find_objection(stored_size)
    if objection is not None:
        raise ApiError("limit", phrase_of(objection))
    if stored_size is None:
        raise ServerError(_missing(blob), "Error", "could not get blob")
    return _send_bytes(call, request, stored_size if request.end is None else request.end)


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

    With ``{nowait: true}`` as second argument it returns at once. With ``{patience: seconds}`` it
    returns false once no byte of the blob has arrived for so long. Needs a running peer.
    """
    blob = one_id(call)
    blobs = call.service.blobs
    options = call.arg(1)
    options = options if isinstance(options, dict) else {}
    if blobs.size(blob) is not None:
        return True
    if call.service.listeners is None:
        raise ApiError(
            "unreachable",
            N_("A running peer is needed to ask others."),
            N_("Start one: lichen start"),
        )
    call.service.blob_refusals.lift(blob)
    patience_s = options.get("patience")
    wait = blobs.begin_wait(patience_s if isinstance(patience_s, int | float) else inf)
    while not options.get("nowait") and (left_s := wait.left_s([blob])):
        if await wait_at_most(left_s, blobs.wait(blob)):
            return True
    return blobs.want(blob)


async def push_blob(service: Service, request: api.PushBlob) -> bool:
    """Have peers fetch a stored blob. Raises ApiError."""
    blob = _stored_id(service, request.id)
    if blob != EMPTY_BLOB:
        service.blobs.push(blob)
    return True


async def remove(call: OwnCall) -> JsonValue:
    """Delete the blob with an id, and return whether it was stored. Other peers keep theirs."""
    return await call.service.blobs.remove(one_id(call))


async def pin_blob(service: Service, request: api.PinBlob) -> bool:
    """Pin or unpin a stored blob. Raises ApiError."""
    blob = _stored_id(service, request.id)
    mark = service.blobs.mark(blob)
    if mark != ADDED and (request.is_pinned or mark in {PINNED, None}):  # added blobs always stay
        service.blobs.set_mark(blob, PINNED if request.is_pinned else None)
    return request.is_pinned


async def blob_quota(service: Service, request: api.BlobQuota) -> api.BlobUsage:
    """Change or read the quota, and return the disk usage. Raises ApiError."""
    if request.quota is not None:
        if not QUOTA_BYTES_MIN <= request.quota <= QUOTA_BYTES_MAX:
            raise ApiError(
                "usage",
                N_(
                    "The room for files is a number of bytes from {least} to {most}.",
                    least=QUOTA_BYTES_MIN,
                    most=QUOTA_BYTES_MAX,
                ),
            )
        await service.blob_quota.change(request.quota)
    sizes: dict[str, list[int]] = {kind: [] for kind in KINDS}
    for surveyed in await asyncio.to_thread(classify_blobs, service.context):
        sizes[surveyed.kind].append(surveyed.held.size)
    return api.BlobUsage(
        quota=quota_of(service.context),
        total=service.store.blobs.total_bytes,
        kinds={
            kind: api.KindUsage(len(blob_sizes), sum(blob_sizes))
            for kind, blob_sizes in sizes.items()
        },
    )


async def attach_file(service: Service, request: api.AttachFile) -> api.AttachedFile:
    """Store a file for a message. Raises ApiError."""
    attachment = await attach_path(
        service.peer_for(""), Path(request.path), is_private=request.private
    )
    return api.AttachedFile(
        link=attachment.link,
        name=attachment.name,
        type=attachment.type,
        size=attachment.size,
        markdown=attachment.markdown(request.description),
        has_location=attachment.has_location,
    )


async def list_blobs(
    service: Service, request: api.ListBlobs
) -> AsyncIterator[BlobId | api.BlobRow]:
    """Yield the stored blobs."""
    for number, (blob, size_bytes) in enumerate(service.store.blobs.sizes().items()):
        yield api.BlobRow(blob, size_bytes) if request.meta else blob
        if number % 1000 == 0:
            await asyncio.sleep(0)


def _args(call: OwnCall) -> bytes:
    return encode_compact(list(call.args)).encode("utf-8", "replace")


def _ids(call: OwnCall) -> tuple[list[BlobId], bool]:
    parsed = parse_ids(_args(call))
    if isinstance(parsed, str):
        raise ApiError("usage", phrase_of(parsed), N_("Expected format: &…=.sha256"))
    return parsed


def one_id(call: OwnCall) -> BlobId:
    """Return the blob id of a call, given bare or as ``{id}``. Raises ApiError."""
    first = call.arg()
    return _parse_id(first.get("id") if isinstance(first, dict) else first)


def _parse_id(blob: JsonValue) -> BlobId:
    if not is_blob_id(blob):
        raise ApiError(
            "usage", N_("{id} is not a blob id.", id=repr(blob)), N_("Expected format: &…=.sha256")
        )
    return blob


def _stored_id(service: Service, text: str) -> BlobId:
    blob = _parse_id(text)
    if service.blobs.size(blob) is None:
        raise _missing(blob)
    return blob


def _missing(blob: BlobId) -> ApiError:
    return ApiError(
        "not-found",
        N_("The blob {id} is not available here.", id=blob),
        N_("Ask peers for it: {command}", command=f"lichen blob want '{blob}'"),
    )


METHODS: dict[str, Method] = {
    "blobs.has": answer(has, reads="always"),
    "blobs.size": answer(size, reads="always"),
    "blobs.get": source(get, reads="always"),
    "blobs.getSlice": source(get_slice, reads="always"),
    "blobs.want": answer(want),
    "blobs.rm": answer(remove),
    **own_methods(add_file, attach_file, pin_blob, blob_quota, push_blob, list_blobs),
}
