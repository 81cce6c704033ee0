"""The encrypted photo of a profile."""

import os

from lichen.feed.boxes.blobs import box_blob, unbox_blob
from lichen.feed.boxes.links import UnboxLink, parse_unbox_link
from lichen.feed.refs import is_blob_id
from lichen.node.attachments.files import not_a_picture, prepare_face
from lichen.node.interface.peer import Peer


def read_photo(peer: Peer, text: str) -> bytes:
    """Return the stored file that a link names. Raises ApiError. Thread-safe."""
    link = parse_unbox_link(text)
    blob = link.target if link else text
    data = peer.blobs.beginning(blob, peer.blobs.bytes_max) if is_blob_id(blob) else None
    if data and link:
        data = unbox_blob(data, link.key)
    if not data:
        raise not_a_picture()
    return data


async def store_photo(peer: Peer, data: bytes) -> UnboxLink:
    """Store a small square under a new key, so that no two circles share a file."""
    key = os.urandom(32)
    boxed = box_blob(await prepare_face(data), key)
    return UnboxLink(await peer.blobs.add(boxed, is_shared=False, is_encrypted=True), key)
