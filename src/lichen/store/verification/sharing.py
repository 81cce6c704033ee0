"""What the stores of hosted members share: one worker process, and the signatures found valid.

Neither passes data from one store to another. Each request to the worker has its own answer, and a
signature counts as verified only for somebody who presents the very same text.
"""

import hashlib
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import FeedId
from lichen.store.verification.chainer import Chainer

REMEMBERED_MAX = 100_000
"""Valid signatures that are remembered: some 12 MB."""

_valid: set[bytes] = set()
_lock = threading.Lock()
_chainers: dict[bytes | None, Chainer] = {}
_users = Counter[Chainer]()


class SharedFormat(ClassicFormat):
    """The classic format, which verifies a text once for all its instances in this process."""

    __slots__ = ()

    def is_signed(self, author: FeedId, data: bytes) -> bool:
        """Verify the signature of a text, unless that has been done."""
        # Not the message's id, which different texts can share.
        text = author.encode() + data
        network = self._hmac_key or b""
        digest = hashlib.blake2b(text, digest_size=31, key=network).digest()
        if digest in _valid:
            return True
        if not super().is_signed(author, data):
            return False
        if len(_valid) >= REMEMBERED_MAX:
            _valid.clear()
        _valid.add(digest)
        return True


@contextmanager
def shared_chainer(hmac_key: bytes | None) -> Iterator[Chainer]:
    """Lend the one chainer of a network. Its last user closes it."""
    with _lock:
        chainer = _chainers.setdefault(hmac_key, Chainer(SharedFormat(hmac_key), hmac_key))
        _users[chainer] += 1
    try:
        yield chainer
    finally:
        with _lock:
            _users[chainer] -= 1
            if is_last := not _users[chainer]:
                del _chainers[hmac_key], _users[chainer]
        if is_last:
            chainer.close()
