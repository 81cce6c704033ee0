"""What the threads of the store report, passed on in the event loop to core and listeners."""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any

from lichen.node.context import Context
from lichen.node.private.memberships import Memberships
from lichen.store.auditor import AuditNews
from lichen.store.errors import StoreWriteFailed
from lichen.store.maintenance.trouble import Trouble
from lichen.words import phrase_of


class StoreEvents:
    """Hears the store of one peer, and tries a disk that refused to write every ``retry_s``."""

    def __init__(self, context: Context, memberships: Memberships, retry_s: float) -> None:
        self._context = context
        self._memberships = memberships
        self._retry_s = retry_s
        self._loop = asyncio.get_running_loop()
        self._is_closing = False
        self._retrying: asyncio.TimerHandle | None = None
        # What the threads of the store call.
        soon: Callable[..., Any] = self._loop.call_soon_threadsafe
        self.hear_private_rows = partial(soon, self._look_at_groups)
        self.hear_audit = partial(soon, self._tell_audit)
        self.hear_damage = partial(soon, self._tell_damage)
        self.hear_trouble = partial(soon, self._tell_trouble)

    def close(self) -> None:
        """Begin no more work on the store: the peer is closing."""
        self._is_closing = True

    def _look_at_groups(self) -> None:
        if hasattr(self._context, "shell") and not self._is_closing:
            self._memberships.written()

    def _tell_audit(self, news: AuditNews) -> None:
        if hasattr(self._context, "shell"):  # before that, the core will find it in the log
            self._context.shell.audited(news)

    def _tell_damage(self, reason: str) -> None:
        self._context.hub.tell("damaged", detail=phrase_of(reason))

    def _tell_trouble(self, trouble: Trouble | None) -> None:
        """Tell once that nothing can be written, and once that it works again; try meanwhile."""
        if trouble is None:
            self._context.hub.tell("store-works")
            return
        self._context.hub.tell("store-failed", detail=StoreWriteFailed(trouble.reason).message)
        if self._retrying is None:
            self._retrying = self._loop.call_later(self._retry_s, self._try_writing)

    def _try_writing(self) -> None:
        """Write what waits for room on the disk; the core asks for messages again by itself."""
        self._retrying = None
        if self._is_closing:
            return
        if self._context.store.local.has_unsaved:
            self._context.store.local.save_again()
        if self._context.store.trouble is not None or self._context.store.local.has_unsaved:
            self._retrying = self._loop.call_later(self._retry_s, self._try_writing)
