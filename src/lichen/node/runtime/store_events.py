"""Forwards events from the store's threads to the core and the hub, in the event loop."""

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
        # The callbacks for the store's threads.
        soon: Callable[..., Any] = self._loop.call_soon_threadsafe
        self.on_private_rows = partial(soon, self._refresh_groups)
        self.on_audit = partial(soon, self._report_audit)
        self.on_damage = partial(soon, self._report_damage)
        self.on_trouble = partial(soon, self._report_trouble)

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
        """Retry unsaved local changes; the core requests messages again by itself."""
        self._retrying = None
        if self._is_closing:
            return
        if self._context.store.local.has_unsaved:
            self._context.store.local.save_again()
        if self._context.store.trouble is not None or self._context.store.local.has_unsaved:
            self._retrying = self._loop.call_later(self._retry_s, self._try_writing)
