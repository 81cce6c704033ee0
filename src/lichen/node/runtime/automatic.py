"""Holds back what the peer would sign by itself, after a restore, an import or a copy.

A peer that lacks its owner's newest message would fork the feed by signing another one with the
same sequence. The *guard* therefore blocks publishing until other peers have confirmed that the
feed is complete. That is no proof, and only the owner knows what they published last. So once the
guard has lifted itself, background work still signs nothing until the owner has published here, or
confirmed.

Background work runs within ``automatic``, and ``AutomaticSigning`` saves whether it has to wait.
The gate (``node/signing/gate.py``) asks both before each message.

A *link* is an invitation, or a request to join. Background work carries it out later, but the owner
has asked for that by making or using it. So such work is exempt if the owner did so during the
wait.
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
_LINK_ID: ContextVar[str | None] = ContextVar("automatic", default=None)
"""None outside automatic work. Within it, the link that it carries out, or "" for none."""


@contextmanager
def automatic(link: str = "") -> Iterator[None]:
    """Mark a block, and the tasks that it starts, as work that the peer does by itself.

    ``link`` identifies the friend link that the work carries out, if any.
    """
    token = _LINK_ID.set(link)
    try:
        # Background work outlives the form or call that happened to wake it, so it must not inherit
        # their rules: consent, private names, the outbox item, the first warning, and wishes.
        with sent_form(None), naming(None), sent_item(None), unwarned(None), heeding(None):
            yield
    finally:
        _LINK_ID.reset(token)


def is_automatic() -> bool:
    """Return whether the running task is work that the peer does by itself."""
    return _LINK_ID.get() is not None


class _Wait(msgspec.Struct, frozen=True):
    """The saved wait for the owner."""

    feed: FeedId
    """The identity for which it began. It does not apply to a later one in the same folder."""
    links: tuple[str, ...] = ()
    """The links that the owner has made or used during the wait."""


class AutomaticSigning:
    """Whether the peer waits for its owner before it signs by itself. Saved in local.db."""

    __slots__ = ("_local", "_own")

    def __init__(self, local: Local, own: FeedId) -> None:
        self._local = local
        self._own = own

    @property
    def awaits_owner(self) -> bool:
        """Whether the owner has neither published nor confirmed since the guard was lifted."""
        return self._saved_wait() is not None

    def is_requested(self) -> bool:
        """Return whether the running task carries out a link that ``allow_link`` has exempted."""
        wait = self._saved_wait()
        return wait is not None and _LINK_ID.get() in wait.links

    def hold(self) -> None:
        """Begin to wait for the owner. The shell calls it when the guard is lifted."""
        self._local.set_setting(SETTING, to_json(_Wait(self._own)))

    def allow_link(self, link: str) -> None:
        """Exempt a link that the owner makes or uses now, which is a request to publish.

        It does nothing if there is no wait, or within automatic work, which must not exempt itself.
        """
        if (wait := self._saved_wait()) and _LINK_ID.get() is None:
            self._local.set_setting(SETTING, to_json(_Wait(self._own, (*wait.links, link))))

    def resume(self) -> None:
        """End the wait, because the owner has published or confirmed."""
        if self.awaits_owner:
            self._local.set_setting(SETTING, None)

    def _saved_wait(self) -> _Wait | None:
        """Return the wait; None if there is none, it is unreadable, or the owner has a new key."""
        if saved := self._local.setting(SETTING):
            with suppress(msgspec.ValidationError):
                wait = msgspec.convert(saved, _Wait)
                return wait if wait.feed == self._own else None
        return None
