"""Forwards events from the store's threads to the core and the hub, in the event loop.

The store writes and verifies in threads of its own, but the core (which makes the protocol's
decisions) and the hub (which notifies the user) may only be used in the event loop. ``Service``
gives the store the ``on_…`` callbacks of this module, which any thread may call. They can come
while the store still opens, when the context has no shell yet.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any

from lichen.node.private.memberships import Memberships
from lichen.node.runtime.context import Context
from lichen.store.auditor import AuditNews
from lichen.store.errors import StoreWriteFailed
from lichen.store.maintenance.trouble import Trouble
from lichen.words import phrase_of


class StoreEvents:
    """Handles the events of one store, and retries failed writes every ``retry_s``."""

    def __init__(self, context: Context, memberships: Memberships, retry_s: float) -> None:
        self._context = context
        self._memberships = memberships
        self._retry_s = retry_s
        self._loop = asyncio.get_running_loop()
        self._is_closing = False
        self._retrying: asyncio.TimerHandle | None = None
        in_loop: Callable[..., Any] = self._loop.call_soon_threadsafe
        self.on_private_rows = partial(in_loop, self._refresh_groups)
        """Decrypted messages were indexed, which may have changed the owner's groups."""
        self.on_audit = partial(in_loop, self._report_audit)
        """The background verification of signatures has a result."""
        self.on_damage = partial(in_loop, self._report_damage)
        """A database was found to be damaged."""
        self.on_trouble = partial(in_loop, self._report_trouble)
        """Writing fails, as on a full disk; or, with None, it works again."""

    def close(self) -> None:
        """Start no more work on the store, because the peer is closing."""
        self._is_closing = True

    def _refresh_groups(self) -> None:
        if hasattr(self._context, "shell") and not self._is_closing:
            self._memberships.refresh_if_changed()

    def _report_audit(self, news: AuditNews) -> None:
        if hasattr(self._context, "shell"):  # before that, the core will find it in the log
            self._context.shell.audited(news)

    def _report_damage(self, reason: str) -> None:
        self._context.hub.notify("damaged", detail=phrase_of(reason))

    def _report_trouble(self, trouble: Trouble | None) -> None:
        """Notify once when writing fails and once when it works again; retry in between."""
        if trouble is None:
            self._context.hub.notify("store-works")
            return
        self._context.hub.notify("store-failed", detail=StoreWriteFailed(trouble.reason).message)
        if self._retrying is None:
            self._retrying = self._loop.call_later(self._retry_s, self._try_writing)

    def _try_writing(self) -> None:
        """Retry the unsaved changes of local.db, until all are saved and writing works.

        Received messages need no retry here: the core requests them again by itself.
        """
        self._retrying = None
        if self._is_closing:
            return
        if self._context.store.local.has_unsaved:
            self._context.store.local.save_again()
        if self._context.store.trouble is not None or self._context.store.local.has_unsaved:
            self._retrying = self._loop.call_later(self._retry_s, self._try_writing)
