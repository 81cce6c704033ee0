"""Holds back what the peer would sign by itself, after a restore, an import or a copy.

The guard lifts itself on evidence that is no proof, and only the owner knows what they published
last. So background work signs nothing until the owner has published here, or confirmed.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar

import msgspec

from lichen.feed.message import FeedId
from lichen.node.consent import naming, sent_form
from lichen.node.first_message import unwarned
from lichen.node.items import sent_item
from lichen.node.values import to_json
from lichen.node.wishes import heeding
from lichen.store.local import Local

SETTING = "awaits-owner"
_CAUSE: ContextVar[str | None] = ContextVar("automatic", default=None)


@contextmanager
def automatic(link: str = "") -> Iterator[None]:
    """Mark a block, and the tasks that it starts, as work that the peer does by itself.

    ``link`` identifies the friend link that the work carries out, if any.
    """
    token = _CAUSE.set(link)
    try:
        # It outlives the form that happened to wake it.
        with sent_form(None), naming(None), sent_item(None), unwarned(None), heeding(None):
            yield
    finally:
        _CAUSE.reset(token)


def is_automatic() -> bool:
    """Return whether the running task is work that the peer does by itself."""
    return _CAUSE.get() is not None


class _Wait(msgspec.Struct, frozen=True):
    feed: FeedId
    links: tuple[str, ...] = ()
    """Those that the owner has made or used during the wait."""


class AutomaticSigning:
    """Whether the peer waits for its owner before it signs by itself. Saved in local.db."""

    __slots__ = ("_local", "_own")

    def __init__(self, local: Local, own: FeedId) -> None:
        self._local = local
        self._own = own

    @property
    def awaits_owner(self) -> bool:
        """Whether the owner has neither published nor confirmed since the guard was lifted."""
        return self._wait() is not None

    def is_requested(self) -> bool:
        """Return whether the running task carries out a link that ``allow_link`` has exempted."""
        wait = self._wait()
        return wait is not None and _CAUSE.get() in wait.links

    def hold(self) -> None:
        """Begin to wait for the owner."""
        self._local.set_setting(SETTING, to_json(_Wait(self._own)))

    def allow_link(self, link: str) -> None:
        """Exempt a link that the owner makes or uses now, which is a request to publish."""
        if (wait := self._wait()) and _CAUSE.get() is None:
            self._local.set_setting(SETTING, to_json(_Wait(self._own, (*wait.links, link))))

    def resume(self) -> None:
        """End the wait."""
        if self.awaits_owner:
            self._local.set_setting(SETTING, None)

    def _wait(self) -> _Wait | None:
        if saved := self._local.setting(SETTING):
            with suppress(msgspec.ValidationError):
                wait = msgspec.convert(saved, _Wait)
                return wait if wait.feed == self._own else None  # else the owner has moved
        return None
