"""Refuses to publish the key of a private file or message, unless the user allows it.

A link to an encrypted file or message carries its key, after "unbox". Whoever pastes it into a
public message lets everybody open it, and that cannot be taken back. So ``Service`` passes the
contents that it publishes through ``KeyGuard.publishing``.

``allow`` is a separate step, so it works the same for every command, page and program. It covers
one publication, and is stored as a setting because each command may be a new process.
"""

import time
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import NoReturn

from lichen.feed.boxes.links import reveals_key
from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.sealing import Sequel
from lichen.feed.message import Message, Reason
from lichen.node.errors import ApiError
from lichen.store.local import Local
from lichen.words import N_

ALLOWED_S = 600
"""How long the permission lasts; longer than a post can be delayed."""
_SETTING = "private-link-allowed-at"

Content = JsonValue | Sequel[JsonValue]
"""A content, or a sequel: a function that makes one from the messages signed before it."""


class KeyRefused(ApiError):  # noqa: N818 (named like the errors of the store)
    """Public content contains a private key. The key is not quoted, as errors may be logged."""

    def __init__(self) -> None:
        super().__init__(
            "refused",
            N_(
                "This was not published: it contains a link that lets everybody open a private "
                "file or message."
            ),
            N_(
                "Remove the link with “unbox” in it, or attach the file again. To publish the link "
                "anyway, first run: lichen allow-private-link"
            ),
        )


class KeyGuard:
    """Checks the public contents of one peer for the keys of private files and messages."""

    def __init__(self, local: Local) -> None:
        self._local = local
        self.refusal_count = 0
        """Lets the web app notice a refusal even if a page has caught the error."""

    @property
    def is_allowed(self) -> bool:
        """Return whether the user has allowed such a publication within ``ALLOWED_S``."""
        allowed_at = self._local.setting(_SETTING)
        # A time in the future, after the clock was set back, must not make the permission last
        # longer.
        return isinstance(allowed_at, int) and 0 <= time.time() - allowed_at <= ALLOWED_S

    def allow(self, is_allowed: bool = True) -> None:
        """Allow the next publication that contains a key, or withdraw the permission."""
        self._local.set_setting(_SETTING, int(time.time()) if is_allowed else None)

    def check(self, contents: Iterable[JsonValue]) -> bool:
        """Return whether contents reveal a key; raise ``KeyRefused`` if that is not allowed."""
        if not any(map(reveals_key, contents)):
            return False
        if not self.is_allowed:
            self._refuse()
        return True

    @contextmanager
    def publishing(self, contents: Sequence[Content]) -> Iterator[list[Content]]:
        """Yield the contents to sign. Raises ``KeyRefused`` if one has a key that is not allowed.

        If the block publishes a key, the permission is used up. If it fails, the permission stays.

        A sequel can only be checked when it runs, in the store's writer thread, where only
        ``ContentError`` rejects a batch. That reaches the block as an ApiError, and is replaced by
        ``KeyRefused``.
        """
        has_key = self.check(content for content in contents if not callable(content))
        is_allowed = self.is_allowed

        def checked(sequel: Sequel[JsonValue], signed: Sequence[Message]) -> JsonValue:
            nonlocal has_key
            content = sequel(signed)
            has_key |= reveals_key(content)
            if has_key and not is_allowed:
                raise ContentError(Reason.CONTENT)
            return content

        try:
            yield [
                partial(checked, content) if callable(content) else content for content in contents
            ]
        except ApiError:
            if has_key and not is_allowed:
                self._refuse()
            raise
        if has_key:
            self.allow(is_allowed=False)

    def _refuse(self) -> NoReturn:
        self.refusal_count += 1
        raise KeyRefused from None
