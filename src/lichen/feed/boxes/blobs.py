"""Private attachments: encrypted blobs whose key is in the message that links to them.

The blob is a box stream with that key and a nonce that counts from zero, as ssb-blob-files and
git-ssb write it: boxes of at most 4096 bytes, each after a header with its length, then a goodbye
that reveals truncation. Those programs use the file's hash as the key, so the same file always
gives the same blob, and anyone who has the file can see who else stores it. A new random key for
each blob reveals nothing, and those programs can still read it.
"""

from nacl.bindings import crypto_secretbox_easy, crypto_secretbox_open_easy
from nacl.exceptions import CryptoError

from lichen.feed.boxes.hidden import BoxError, check_size

BLOB_BYTES_MAX = 5 * 1024 * 1024
"""Most peers reject blobs of this size or more, boxed or not."""
PLAIN_BYTES_MAX = 5_199_665
"""The longest file that still fits into a blob when it is boxed."""
BODY_BYTES_MAX = 4096
_TAG_BYTES = 16
_HEADER_BYTES = 34
FIRST_BOX_BYTES = _HEADER_BYTES + BODY_BYTES_MAX
_GOODBYE = bytes(18)


def box_blob(plain: bytes, key: bytes, bytes_max: int = PLAIN_BYTES_MAX) -> bytes:
    """Box a file of at most ``bytes_max``; ``key`` is 32 random bytes, used only once."""
    check_size("the key of a blob", key, 32)
    if len(plain) > bytes_max:
        raise BoxError(f"a private file has at most {bytes_max} bytes")
    boxes: list[bytes] = []
    number = 0
    for start in range(0, len(plain), BODY_BYTES_MAX):
        body = plain[start : start + BODY_BYTES_MAX]
        body_box = crypto_secretbox_easy(body, _nonce(number + 1), key)
        header = len(body).to_bytes(2, "big") + body_box[:_TAG_BYTES]
        boxes += [crypto_secretbox_easy(header, _nonce(number), key), body_box[_TAG_BYTES:]]
        number += 2
    boxes.append(crypto_secretbox_easy(_GOODBYE, _nonce(number), key))
    return b"".join(boxes)


def unbox_blob(data: bytes, key: bytes) -> bytes | None:
    """Open a boxed blob; None if the key is wrong or the data was altered."""
    if len(key) != 32:
        return None
    bodies: list[bytes] = []
    start = number = 0
    try:
        while True:
            body_at = start + _HEADER_BYTES
            if body_at > len(data):
                return None
            header = crypto_secretbox_open_easy(data[start:body_at], _nonce(number), key)
            if header == _GOODBYE:
                return b"".join(bodies) if body_at == len(data) else None
            start = body_at + int.from_bytes(header[:2], "big")
            body_box = header[2:] + data[body_at:start]
            bodies.append(crypto_secretbox_open_easy(body_box, _nonce(number + 1), key))
            number += 2
    except CryptoError:
        return None


def unbox_beginning(data: bytes, key: bytes) -> bytes | None:
    """Decrypt the first box of a blob; None if it does not open.

    The first ``FIRST_BOX_BYTES`` of the blob are enough.
    """
    try:
        header = crypto_secretbox_open_easy(data[:_HEADER_BYTES], _nonce(0), key)
        if header == _GOODBYE:
            return b""
        end = _HEADER_BYTES + int.from_bytes(header[:2], "big")
        return crypto_secretbox_open_easy(header[2:] + data[_HEADER_BYTES:end], _nonce(1), key)
    except CryptoError:
        return None


def plain_size(boxed: int) -> int:
    """Return the size of the file inside a boxed blob of this size."""
    rest = max(0, boxed - _HEADER_BYTES)
    boxes = -(-rest // (_HEADER_BYTES + BODY_BYTES_MAX))
    return max(0, rest - boxes * _HEADER_BYTES)


def _nonce(number: int) -> bytes:
    return number.to_bytes(24, "big")
