"""Live updates for open pages, as server-sent events or by long polling.

A *watch* is a named query of an app. A page names its watches (``NAME?ARGUMENTS``), and
``application.py`` gives it a *stream* for them. They run at once, and again after each *notice*:
the peer's report of a new message or another change. A *round* runs those that are due, and sends
each result that differs from the previous one.

A round first waits for the *views* (the indexes of messages) to include the newest message;
otherwise a stale result would never be corrected. Under load, and while views are indexed or
signatures verified in the background, watches run once a second.

A *poll* is a stream that ends with its first results, for a page whose events do not get through a
proxy. The page says which results it has, so nothing is kept between polls, and a lost response
loses nothing.

What somebody waits for runs at once. After a *receipt*, by which another peer confirms own
messages, that is the delivery marks under them. After any other change, it is the page's other
watches. The rest runs a moment later, so the *counters* of the menu, which cost most, take a
message, its receipts and its read mark in one round. A watch may read anything, so it is left out
only if it declares ``ignores_chat``, and the change is no more than chatting.
"""

import asyncio
import hashlib
import math
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Hashable, Mapping, Sequence
from contextlib import aclosing, suppress
from functools import partial
from urllib.parse import parse_qsl

import msgspec

from lichen.appkit.mentions import mention_kind
from lichen.node.errors import ApiError
from lichen.node.interface.app import App
from lichen.node.interface.page import OWN_PAGES, OwnVisit, Visit, Watch
from lichen.node.logs import log
from lichen.node.runtime.hub import Notice
from lichen.node.runtime.service import Service
from lichen.node.tasks import wait_at_most
from lichen.store.errors import StoreError
from lichen.web import limits

PING = b"event: ping\ndata:\n\n"
"""An event, not a comment, so that a page can notice a connection that has gone silent."""
FLOOD = "messages"
"""The topic of the notice for a large batch of messages."""
COPIES = "web.copies"
"""The watch of the delivery marks."""
CATCH_UP = "web.catch_up"
"""The watch of the progress bar. Counters would delay it, since they wait for the views."""
MEMBER_STREAMS_MAX = 8
"""The most streams for a peer that runs on a host's computer, beside many others.

That allows a few tabs, and the streams that a sleeping phone has left open.
"""
DIGEST_BYTES = 8
"""The size of a result's digest: enough to tell a watch's result from its previous one."""

Questions = Mapping[str, tuple[Watch, Visit]]
"""The watches of a page with their arguments, by the text that requested each."""


class Subscription(msgspec.Struct, frozen=True):
    """The body of a request that names a page's watches."""

    watches: list[str] = []
    digests: dict[str, str] = {}
    """For a poll: the digests of the results that the page has, by watch."""
    waits: bool = False
    """For a poll: if no result differs, it waits for a change."""


class Update(msgspec.Struct, frozen=True):
    """A new result of a watch."""

    watch: str
    """The text with which the page has named the watch."""
    answer: msgspec.Raw
    """The result as JSON."""
    digest: str


class _Stream:
    """The watches of one page: what each has sent, and when it runs next."""

    def __init__(self, questions: Questions, digests: Mapping[str, str]) -> None:
        self.questions: Questions = {}
        self.sent = dict(digests)
        """The digest of each watch's last result."""
        self.woken = asyncio.Event()
        self._due_at: dict[str, float] = {}
        """When each watch runs next, by the event loop's clock; infinite if it is not planned."""
        self._clock = asyncio.get_running_loop().time
        self.subscribe(questions)

    def subscribe(self, questions: Questions) -> None:
        """Replace the watches. The new ones are due at once."""
        self.questions = questions
        self.sent = {text: digest for text, digest in self.sent.items() if text in questions}
        self._due_at = {text: self._due_at.get(text, self._clock()) for text in questions}
        self.woken.set()

    def affected(self, *, is_chat: bool) -> dict[str, Watch]:
        """Return the watches whose results a change can affect.

        ``is_chat`` says that the change is only a chat message, its read mark or a receipt.
        """
        watches = ((text, watch) for text, (watch, _visit) in self.questions.items())
        return {text: watch for text, watch in watches if not (is_chat and watch.ignores_chat)}

    def schedule(self, text: str, delay_s: float) -> None:
        """Make a watch due within a delay, or with an earlier round that is planned anyway."""
        now = self._clock()
        planned = (due_at for due_at in self._due_at.values() if due_at > now)
        self._due_at[text] = min(self._due_at[text], now + delay_s, *planned)
        self.woken.set()

    def take_due(self) -> Questions:
        """Return the watches that are due. A change from now on makes them due again."""
        # The next round comes only after a pause, and would be late for those due within it.
        soon = self._clock() + limits.LIVE_CALM_S_MIN
        due = {
            text: question
            for text, question in self.questions.items()
            if self._due_at[text] <= soon
        }
        self._due_at |= dict.fromkeys(due, math.inf)
        return due

    def schedule_polled(self, is_unsettled: bool) -> None:
        """Schedule all watches for a second from now if results can change without a notice.

        They can while the peer is unsettled (``Live._is_unsettled``), or if a watch ``is_polled``.
        """
        if is_unsettled or any(watch.is_polled for watch, _visit in self.questions.values()):
            for text in self.questions:
                self.schedule(text, limits.LIVE_FLOOD_S_MIN)

    async def until_due(self, is_open: Callable[[], bool]) -> None:
        """Wait until a watch is due, or the stream is to end."""
        while is_open():
            idle_s = min(self._due_at.values(), default=math.inf) - self._clock()
            if idle_s <= 0:
                return
            self.woken.clear()
            await wait_at_most(None if idle_s == math.inf else idle_s, self.woken.wait())


class Live:
    """The event streams of a peer's open pages."""

    def __init__(self, service: Service, apps: Sequence[App]) -> None:
        self._service = service
        self._watches = {watch.name: (watch, app.name) for app in apps for watch in app.watches}
        self._counters = {place.watch for app in apps for place in app.places}
        self._streams: dict[_Stream, Hashable] = {}
        """The open streams, each with the key by which its page can change it, or None."""
        self._is_flood = False
        """The latest notice was of a large batch of messages."""
        self._is_closed = False
        self.changes = 0
        """The number of calls of ``_on_change``. The menu's cached counters depend on it."""
        service.hub.listen(self._on_notice)
        service.shell.copies.on_change = partial(self._on_change, is_chat=True, is_receipt=True)
        # This wakes the streams, so that those of the revoked device end.
        service.devices.on_revoke = self._on_change

    @property
    def is_full(self) -> bool:
        """Return whether the limit on streams is reached."""
        is_hosted = self._service.settings.hosted is not None
        return len(self._streams) >= (MEMBER_STREAMS_MAX if is_hosted else limits.PAGES_LIVE_MAX)

    def close(self) -> None:
        """End all streams."""
        self._is_closed = True
        self._on_change()

    def add(self, watch: Watch) -> None:
        """Add the watch of a counter that no app declares, such as the sum of two others."""
        self._watches[watch.name] = (watch, OWN_PAGES)
        self._counters.add(watch.name)

    def refresh(self, *, is_chat: bool) -> None:
        """Run the watches of all pages again soon, after a change that has no notice.

        Such a change is a saved setting or read mark. See ``_Stream.affected`` for ``is_chat``.
        """
        for stream in self._streams:
            for text in stream.affected(is_chat=is_chat):
                stream.schedule(text, limits.LIVE_LATER_S)

    def questions(self, texts: Sequence[str], visit: OwnVisit) -> Questions:
        """Return a page's watches by the text that requested each.

        The text is ``NAME?ARGUMENTS``, as in a link. Unknown watches are left out, and so are those
        that are closed to a paired device (not ``is_everyday``). Counters come last, so that they
        do not delay the page's own results.
        """
        questions = {}
        for text in sorted(texts[: limits.WATCHES_PER_PAGE_MAX], key=self._counters.__contains__):
            name, _, arguments = text.partition("?")
            watch, app = self._watches.get(name, (None, ""))
            if watch is not None and (watch.is_everyday or not visit.device):
                watch_visit = msgspec.structs.replace(visit, query=dict(parse_qsl(arguments)))
                questions[text] = (watch, watch_visit.for_app(app))
        return questions

    def subscribe(self, key: Hashable, questions: Questions) -> bool:
        """Replace the watches of the stream with this key, and return whether there is one."""
        streams = [stream for stream, stream_key in self._streams.items() if stream_key == key]
        for stream in streams:
            stream.subscribe(questions)
        return bool(streams)

    async def events(self, is_signed_in: Callable[[], bool], key: Hashable) -> AsyncIterator[bytes]:
        """Yield the events of one stream until it is closed or its session ends.

        It begins with a ping, by which the page sees that events get through. The page then sends
        its watches, which ``subscribe`` passes to the stream with the same ``key``.
        """
        is_open = partial(self._is_open, is_signed_in)
        stream = _Stream({}, {})
        clock = asyncio.get_running_loop().time
        self._streams[stream] = key
        try:
            if is_open():
                yield PING
            while is_open():
                round_began_at = clock()
                had_watches = bool(stream.questions)
                async with aclosing(self._run_due(stream, is_open)) as updates:
                    async for update in updates:
                        yield encode_event(update.watch, bytes(update.answer))
                if not is_open():
                    return
                while not await wait_at_most(limits.PING_S, stream.until_due(is_open)):
                    if not is_open():
                        return
                    yield PING
                    # Indexing may have begun meanwhile, without a notice.
                    stream.schedule_polled(self._is_unsettled())
                # A stream that has just got its first watches answers them without a pause.
                if had_watches:
                    await self._pause_between_rounds(round_began_at)
        finally:
            del self._streams[stream]

    async def poll(
        self, questions: Questions, is_signed_in: Callable[[], bool], subscription: Subscription
    ) -> list[Update]:
        """Return the results that a page lacks; empty if none has changed in time.

        At the limit on streams, it does not wait for a change.
        """
        is_open = partial(self._is_open, is_signed_in)
        stream = _Stream(questions, subscription.digests)
        clock = asyncio.get_running_loop().time
        ends_at = clock() + (limits.POLL_S_MAX if subscription.waits and not self.is_full else 0)
        self._streams[stream] = None
        try:
            while is_open():
                round_began_at = clock()
                updates = [update async for update in self._run_due(stream, is_open)]
                left_s = ends_at - clock()
                if updates or left_s <= 0:
                    return updates
                if not await wait_at_most(left_s, stream.until_due(is_open)):
                    break
                await self._pause_between_rounds(round_began_at)
            return []
        finally:
            del self._streams[stream]

    def _is_open(self, is_signed_in: Callable[[], bool]) -> bool:
        return not self._is_closed and is_signed_in()

    async def _run_due(
        self, stream: _Stream, is_open: Callable[[], bool]
    ) -> AsyncGenerator[Update]:
        """Run the watches that are due, and yield the results that have changed."""
        due = stream.take_due()
        if due:
            await self._wait_for_views()
        # Checked first, so that work that finishes during this round is reported.
        is_unsettled = self._is_unsettled()
        for text, (watch, visit) in due.items():
            # While the peer catches up on the owner's circles, their counts are too low. Watches
            # that need them rest, and run again in a later round.
            if self._service.context.catch_up.progress is not None:
                is_unsettled = True
                delays_progress_bar = CATCH_UP in stream.questions and text in self._counters
                if delays_progress_bar or watch.needs_circles == "always":
                    # The result is then sent even if it is unchanged, because the page may have
                    # failed to fetch its part meanwhile.
                    stream.sent.pop(text, None)
                    continue
            answer = await ask(watch, msgspec.structs.replace(visit, now=time.time()))
            # The session may have ended while the watch ran, or the page may have dropped the
            # watch.
            if not is_open():
                return
            if answer and text in stream.questions:
                digest = hashlib.blake2b(answer, digest_size=DIGEST_BYTES).hexdigest()
                if stream.sent.get(text) != digest:
                    stream.sent[text] = digest
                    yield Update(text, msgspec.Raw(answer), digest)
        stream.schedule_polled(is_unsettled)

    async def _pause_between_rounds(self, round_began_at: float) -> None:
        """Pause between rounds. A change long after the last one is sent at once."""
        calm_s = round_began_at + limits.LIVE_CALM_S_MIN - asyncio.get_running_loop().time()
        await asyncio.sleep(limits.LIVE_FLOOD_S_MIN if self._is_flood else calm_s)

    def _is_unsettled(self) -> bool:
        """Return whether results can change without a notice.

        They can while messages are indexed, or while their signatures are verified (*audited*).
        """
        store = self._service.store
        if self._service.context.catch_up.check():
            return True
        return store.views.behind() is not None or store.log.unaudited_count() > 0

    async def _wait_for_views(self) -> None:
        """Wait, for a limited time, until the newest message is indexed."""
        newest = self._service.store.wait_newest()
        if not newest.done():
            await wait_at_most(limits.LIVE_FOLD_S_MAX, asyncio.wrap_future(newest))

    def _on_notice(self, notice: Notice) -> None:
        self._is_flood = notice.topic == FLOOD
        # Without open pages, the message need not be decrypted.
        self._on_change(is_chat=bool(self._streams) and self._is_chat(notice))

    def _is_chat(self, notice: Notice) -> bool:
        """Return whether a notice is of a private post among known people, and no mention.

        Known people are those whom the owner follows or shares a circle or group with. The posts of
        others, and mentions, also show up outside their chat.
        """
        if notice.key is None or notice.type != "private":
            return False
        peer = self._service.peer_for("")
        with suppress(ApiError, StoreError):
            if (opened := peer.private.get(notice.key)) and opened.content.get("type") == "post":
                is_known = peer.known() >= {opened.stored.author, *opened.recps}
                return is_known and not mention_kind(peer, opened)
        return False

    def _on_change(self, *, is_chat: bool = False, is_receipt: bool = False) -> None:
        """Schedule the affected watches of all streams, as the module's docstring describes."""
        self.changes += 1
        for stream in self._streams:
            stream.woken.set()  # its session may have ended
            for text, watch in stream.affected(is_chat=is_chat).items():
                is_delivery_mark = watch.name == COPIES
                if is_receipt:
                    is_awaited = is_delivery_mark
                else:
                    is_awaited = not (is_delivery_mark or text in self._counters)
                stream.schedule(text, 0 if is_awaited else limits.LIVE_LATER_S)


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


def encode_event(text: str, answer: bytes) -> bytes:
    """Encode a server-sent event, as the HTML standard defines it."""
    return b"data: %s\n\n" % msgspec.json.encode({"watch": text, "answer": msgspec.Raw(answer)})
