"""Live updates for open pages, as server-sent events.

A page names its watches (``watch=NAME?ARGUMENTS``). They run when the stream opens, and again
whenever the log grows or the peer's state changes. A result is sent if it differs from the previous
one. Under load, and while views are indexed or signatures audited, they run once a second. They
wait for the views to include the newest message; otherwise a stale result would never be corrected.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import suppress
from urllib.parse import parse_qsl

import msgspec

from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, OwnVisit, Visit, Watch
from lichen.node.logs import log
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError
from lichen.web import limits

PING = b"event: ping\ndata:\n\n"
"""An event, not a comment, so that a page can notice a connection that has gone silent."""
FLOOD = "messages"
"""The topic of the notice for a large batch of messages."""


class Live:
    """The event streams of a peer's open pages."""

    def __init__(self, service: Service, apps: Sequence[App]) -> None:
        self._service = service
        self._watches = {watch.name: (watch, app.name) for app in apps for watch in app.watches}
        self._changed = asyncio.Event()
        self._is_flood = False
        self._is_closed = False
        self._open_count = 0
        self.changes = 0
        """A number that grows with each notice."""
        service.hub.listen(self._on_notice)
        service.shell.copies.on_change = service.devices.on_revoke = self._change

    @property
    def is_full(self) -> bool:
        """Return whether the limit on streams is reached."""
        return self._open_count >= limits.PAGES_LIVE_MAX

    def close(self) -> None:
        """End all streams."""
        self._is_closed = True
        self._change()

    def add(self, watch: Watch) -> None:
        """Add a watch of Lichen's own."""
        self._watches[watch.name] = (watch, OWN_PAGES)

    def questions(self, asked: Sequence[str], visit: OwnVisit) -> dict[str, tuple[Watch, Visit]]:
        """Return a page's watches by the text that requested each, except unknown or closed ones.

        The text is ``NAME?ARGUMENTS``, as in a link.
        """
        found = {}
        for text in asked[: limits.WATCHES_PER_PAGE_MAX]:
            name, _, arguments = text.partition("?")
            watch, app = self._watches.get(name, (None, ""))
            if watch is not None and (watch.is_everyday or not visit.device):
                asked_for = msgspec.structs.replace(visit, query=dict(parse_qsl(arguments)))
                found[text] = (watch, asked_for.for_app(app))
        return found

    async def events(
        self, questions: Mapping[str, tuple[Watch, Visit]], is_signed_in: Callable[[], bool]
    ) -> AsyncIterator[bytes]:
        """Yield the events of one stream until it is closed or its session ends."""
        sent: dict[str, bytes] = {}
        loop = asyncio.get_running_loop()
        is_polled = any(watch.is_polled for watch, _visit in questions.values())
        self._open_count += 1
        try:
            while not self._is_closed and is_signed_in():
                changed, asked_at = self._changed, loop.time()
                # Checked first, so that work that finishes during this round is reported.
                is_unsettled = is_polled or self._is_unsettled()
                await self._folded()
                for text, (watch, visit) in questions.items():
                    answer = await ask(watch, visit)
                    if self._is_closed or not is_signed_in():
                        return
                    if answer is not None and sent.get(text) != answer:
                        sent[text] = answer
                        yield encode_event(text, answer)
                while not await _is_set_soon(changed, is_unsettled):
                    if not is_signed_in():
                        return
                    if is_unsettled:
                        break  # even if it has just settled: send the final state
                    yield PING
                    is_unsettled = self._is_unsettled()
                # Measured from the last round, so that a change after a pause is sent at once.
                calm_s = asked_at + limits.LIVE_CALM_S_MIN - loop.time()
                await asyncio.sleep(limits.LIVE_FLOOD_S_MIN if self._is_flood else calm_s)
        finally:
            self._open_count -= 1

    def _is_unsettled(self) -> bool:
        """Return whether results can change without a notice: during indexing or an audit."""
        store = self._service.store
        return store.views.behind() is not None or store.log.unaudited_count() > 0

    async def _folded(self) -> None:
        folded = asyncio.wrap_future(self._service.store.wait_newest())
        with suppress(TimeoutError):
            await asyncio.wait_for(folded, limits.LIVE_FOLD_S_MAX)

    def _on_notice(self, notice: Notice) -> None:
        self._is_flood = notice.topic == FLOOD
        self._change()

    def _change(self) -> None:
        self.changes += 1
        self._changed.set()
        self._changed = asyncio.Event()


async def ask(watch: Watch, visit: Visit) -> bytes | None:
    """Run a watch and return its result as JSON, or None if it fails.

    A bug in one watch does not affect the others on the same page.
    """
    try:
        return msgspec.json.encode(await watch.function(visit))
    except (ApiError, StoreError) as error:
        log.warning("web-watch-failed", watch=watch.name, reason=type(error).__name__)
    except Exception:
        log.exception("web-watch-failed", watch=watch.name)
    return None


async def _is_set_soon(event: asyncio.Event, is_unsettled: bool) -> bool:
    """Wait for an event until it is time to poll or to ping, and return whether it is set."""
    with suppress(TimeoutError):
        async with asyncio.timeout(limits.LIVE_FLOOD_S_MIN if is_unsettled else limits.PING_S):
            await event.wait()
    return event.is_set()


def encode_event(text: str, answer: bytes) -> bytes:
    """Encode a server-sent event, as the HTML standard defines it."""
    return b"data: %s\n\n" % msgspec.json.encode({"watch": text, "answer": msgspec.Raw(answer)})
