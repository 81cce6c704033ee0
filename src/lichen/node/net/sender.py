"""Sends to connected peers in the core's order, while runs are read in a thread.

The core (``gossip.Node``) does no I/O, and the shell passes its effects for sending on to
``Sender``. A *command* is ready to be sent. A *run* is a range of messages or of a blob that must
first be read from the store (``runs.py``). What comes after a run for the same peer has to wait for
it, or the end of a stream could overtake its items. Other peers do not wait.

Commands are only queued on their link. The shell calls ``flush`` when it has handled all events, so
that they leave together.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Mapping
from concurrent.futures import Executor
from functools import partial

import msgspec

from lichen.feed.message import FeedId
from lichen.gossip import effects, events
from lichen.gossip.events import ConnectionId, Event
from lichen.node.logs import log
from lichen.node.net.links import Link
from lichen.node.net.runs import Run, is_short, read_run, report_run
from lichen.store.errors import StoreError
from lichen.store.store import Store
from lichen.wire.events import BodyType, Command, SendItems

Outgoing = Command | Run | effects.AwaitDrain
"""The effects for one peer that must stay in order."""
_Span = tuple[FeedId, int, int, effects.MessageForm]
"""What a run of messages contains, whoever gets it: the feed, first and last sequence, and form."""


class Remote(msgspec.Struct):
    """A connected peer. While a run is being read for it, later ``commands`` wait in order."""

    connection: ConnectionId
    link: Link
    commands: deque[Outgoing] = msgspec.field(default_factory=deque)
    is_sending_run: bool = False


class Sender:
    """Passes commands and runs to links, and reports to the core what was sent."""

    def __init__(
        self,
        remotes: Mapping[ConnectionId, Remote],
        store: Store,
        readers: Executor,
        deliver: Callable[[Event], None],
    ) -> None:
        self._remotes = remotes
        self._store = store
        self._readers = readers
        self._deliver = deliver
        self._loop = asyncio.get_running_loop()
        self._unflushed: dict[Link, None] = {}
        """The links with queued commands, as an ordered set."""
        self._last_read: tuple[_Span, SendItems] | None = None
        """The last short run, until the next flush: a pub sends each message to all members."""

    def flush(self) -> None:
        """Flush the links that have pending commands."""
        self._last_read = None
        dirty, self._unflushed = self._unflushed, {}
        for link in dirty:
            link.flush()

    def forget(self, link: Link) -> None:
        """Stop flushing a lost link."""
        self._unflushed.pop(link, None)

    def send(self, connection: ConnectionId, command: Outgoing) -> None:
        """Send after everything queued before; do nothing if the peer is gone."""
        remote = self._remotes.get(connection)
        if remote is None:
            return
        if remote.is_sending_run:
            remote.commands.append(command)
        elif isinstance(command, Run):
            self._send_run(remote, command)
        elif isinstance(command, effects.AwaitDrain):
            # The core waits for space. A full link reports that itself when it has drained.
            remote.link.flush()
            if not remote.link.is_full:
                self._deliver(events.Drained(connection, remote.link.queued_bytes))
        else:
            remote.link.perform(command)
            self._unflushed[remote.link] = None

    def _send_run(self, remote: Remote, run: Run) -> None:
        remote.is_sending_run = True
        if isinstance(run, effects.SendMessages) and is_short(run):
            # A short run is in memory, so a thread would only add delay.
            self._run_was_read(remote, run, partial(self._read_short_run, run))
            return
        future = self._readers.submit(read_run, self._store, run)
        future.add_done_callback(
            lambda finished: self._loop.call_soon_threadsafe(
                self._run_was_read, remote, run, finished.result
            )
        )

    def _read_short_run(self, run: effects.SendMessages) -> SendItems:
        span = (run.feed, run.first, run.last, run.form)
        if self._last_read is None or self._last_read[0] != span:
            self._last_read = (span, read_run(self._store, run))
        _, cached = self._last_read
        return SendItems(run.call, cached.body_type, cached.items)

    def _run_was_read(self, remote: Remote, run: Run, read: Callable[[], SendItems]) -> None:
        """Send a run and what has waited behind it, and report the run to the core.

        ``read`` returns the run's items, or raises the error of reading them.
        """
        remote.is_sending_run = False
        if remote.connection not in self._remotes:  # the peer has left meanwhile
            return
        try:
            sent = read()
        except StoreError as error:
            log.warning("run-unreadable", reason=str(error))
            # The core still needs its report, which then says that nothing was sent.
            sent = SendItems(run.call, BodyType.JSON, ())
        if sent.items:
            remote.link.perform(sent)
            remote.link.flush()
        # If another run is among these, ``send`` queues the rest again behind it.
        waiting, remote.commands = remote.commands, deque()
        for command in waiting:
            self.send(remote.connection, command)
        self._deliver(report_run(run, sent, remote.link.queued_bytes))
