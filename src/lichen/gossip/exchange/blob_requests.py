"""The payloads of blob calls: wants and haves, ids, and the options of a get.

Formats and error texts are those of ssb-blobs and multiblob (npm), which JavaScript peers send and
compare. In a wants object, a negative number is a want at that many hops, and a positive one is the
size of a blob that the sender has. Other keys and values are ignored. An item that is not an
object, an invalid id and too many ids are refused.
"""

from collections.abc import Mapping

import msgspec
import orjson

from lichen.feed.canonical import encode_compact
from lichen.feed.message import BlobId
from lichen.feed.refs import is_blob_id
from lichen.gossip.limits import BLOB_FRAME_BYTES, BLOBS_PER_HAS_MAX, WANTS_BYTES_MAX
from lichen.gossip.payloads import first_argument, parse_json

NOT_HERE = "could not get blob"

_SIZE_MAX = 2**53


class BlobRequest(msgspec.Struct, frozen=True):
    """The options of blobs.get or blobs.getSlice. ``end`` None means to the last byte."""

    blob: BlobId
    start: int = 0
    end: int | None = None
    size: float | None = None
    """Serve only a blob of this size."""
    bytes_max: float | None = None
    """Serve only a blob of at most this size."""

    def find_objection(self, size: int) -> str | None:
        """Return why a blob of this size is not served, None if it is."""
        is_other = self.size is not None and self.size != size
        is_bigger = self.bytes_max is not None and self.bytes_max < size
        if not is_other and not is_bigger:
            return None
        requested = "undefined" if self.size is None else encode_compact(self.size)
        return f"incorrect file length, requested:{requested} file was:{size} for file:{self.blob}"


def parse_wants(item: bytes) -> dict[BlobId, int] | None:
    """Parse a createWants item: blob to hops (negative) or size. None if it is no object."""
    if len(item) > WANTS_BYTES_MAX:
        return None
    members = parse_json(item)
    if not isinstance(members, dict):
        return None
    wants: dict[BlobId, int] = {}
    for key, value in members.items():
        number = int(value) if isinstance(value, float) and value.is_integer() else value
        is_number = isinstance(number, int) and not isinstance(number, bool)
        if is_number and number and abs(number) <= _SIZE_MAX and is_blob_id(key):
            wants[key] = number
    return wants


def encode_wants(wants: Mapping[BlobId, int]) -> bytes:
    """Encode a createWants item."""
    return orjson.dumps(wants)


def parse_ids(args: bytes) -> tuple[list[BlobId], bool] | str:
    """Parse the ids of blobs.has or blobs.size and whether they were a list, or an error."""
    values = first_argument(args)
    if isinstance(values, dict):
        values = values.get("id")
    is_list = isinstance(values, list)
    candidates = values if isinstance(values, list) else [values]
    if len(candidates) > BLOBS_PER_HAS_MAX:
        return "too many ids"
    ids: list[BlobId] = []
    for candidate in candidates:
        if not is_blob_id(candidate):
            return f"invalid id:{str(candidate)[:80] if is_list else 'null'}"
        ids.append(candidate)
    return ids, is_list


def parse_request(args: bytes, *, is_slice: bool) -> BlobRequest | str:
    """Parse the options of blobs.get or blobs.getSlice, or return an error text."""
    name = "getSlice" if is_slice else "get"
    options = first_argument(args)
    if isinstance(options, str):
        options = {"id": options}
    if not isinstance(options, dict):
        options = {}
    candidates = (options.get(key) for key in ("id", "hash", "key"))
    blob = next((candidate for candidate in candidates if candidate), None)
    if not is_blob_id(blob):
        return f"multiblob.{name}: {{id}} is mandatory"
    start = 0
    end = None
    if is_slice:
        first = _number(options.get("start"))
        last = _number(options.get("end"))
        if first is None:
            return "multiblob.getSlice: {start} must be a number"
        if last is None:
            return "multiblob.getSlice: {end} must be a number"
        start = max(0, int(first))
        end = max(0, int(last))
    size = _number(options.get("size"))
    bytes_max = _number(options.get("max"))
    return BlobRequest(blob, start, end, size, bytes_max)


def parse_haves(body: bytes, asked: int) -> list[bool]:
    """Parse the answer to a blobs.has call with ``asked`` ids; empty if it is invalid."""
    values = parse_json(body)
    if not isinstance(values, list) or len(values) != asked:
        return []
    return [bool(value) for value in values]


def parse_change(item: bytes) -> BlobId | None:
    """Parse a blobs.changes item: an id, as text or as JSON."""
    text = item.decode("utf-8", "replace").strip('"')
    return text if is_blob_id(text) else None


def split_blob(data: bytes) -> tuple[bytes, ...]:
    """Split bytes into frame-sized items."""
    return tuple(data[at : at + BLOB_FRAME_BYTES] for at in range(0, len(data), BLOB_FRAME_BYTES))


def _number(value: object) -> float | None:
    if isinstance(value, bool) or not isinstance(value, int | float) or abs(value) > _SIZE_MAX:
        return None
    return value
