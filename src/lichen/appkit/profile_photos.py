"""Reads and stores the encrypted photo of a member's profile in a private circle.

A file is stored as a *blob*, named by its hash. The link to an encrypted one is its id with the key
that decrypts it (``UnboxLink``).
"""

import os

from lichen.feed.boxes.blobs import box_blob, unbox_blob
from lichen.feed.boxes.links import UnboxLink, parse_unbox_link
from lichen.feed.refs import is_blob_id
from lichen.node.attachments.files import not_a_picture, prepare_face
from lichen.node.interface.peer import Peer


def read_photo(peer: Peer, text: str) -> bytes:
    """Return the stored picture that a blob id or a link with a key names. Thread-safe.

    Raises ApiError if it is not stored here, or cannot be decrypted.
    """
    link = parse_unbox_link(text)
    blob = link.target if link else text
    data = peer.blobs.beginning(blob, peer.blobs.bytes_max) if is_blob_id(blob) else None
    if data and link:
        data = unbox_blob(data, link.key)
    if not data:
        raise not_a_picture()
    return data


async def store_photo(peer: Peer, data: bytes) -> UnboxLink:
    """Store a picture as a small square, encrypted and not yet shared. Raises ApiError.

    Each call uses a new key, so that no two circles share a file.
    """
    key = os.urandom(32)
    boxed = box_blob(await prepare_face(data), key)
    return UnboxLink(await peer.blobs.add(boxed, is_shared=False, is_encrypted=True), key)
