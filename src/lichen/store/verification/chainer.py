"""The client of the worker process, which speeds up large batches but is never required.

Python computes in one thread at a time, and parsing and chaining are over half the cost of
ingesting a message. So with a second core and a large batch, another process (``worker``) does that
half while this one verifies signatures and writes. The first large batch starts it without waiting
for it, and it exits after ``IDLE_S`` without requests. Answers arrive in the order of the requests.
If it cannot start or dies, pending and future work is done in this process.
"""

import subprocess
import sys
import threading
from collections import deque
from collections.abc import Callable, Sequence
from concurrent.futures import Future
from contextlib import suppress
from typing import BinaryIO, TypeVar

import msgspec

from lichen.feed.formats import FeedFormat
from lichen.feed.message import Candidate, RawMessage
from lichen.store.verification.signatures import cores
from lichen.store.verification.worker import (
    BEGIN,
    LENGTH_BYTES,
    LINES,
    RECORDS,
    TEXTS,
    VERIFY,
    Chained,
    chain_block,
    chain_records,
    chain_texts,
    verify_texts,
)
from lichen.system.processes import NO_WINDOW, kill_child, widen_pipe

WORTH_MESSAGES = 64
"""The smallest batch worth sending: fewer messages are chained before an answer returns."""
VERIFYING_MAX = 2
"""Pending requests that keep the process busy. With more, the writer would end up waiting."""
IDLE_S = 10.0
"""Idle time after which the process is stopped, to free its 30 MB."""
STOP_S_MAX = 2.0
"""How long the process may take to exit."""
PIPE_BYTES = 1 << 20
"""Pipe capacity, where it can be set, so that a block passes without blocking."""
COMMAND = (sys.executable, "-P", "-m", "lichen.store.verification.worker")

Got = TypeVar("Got")


class _Request:
    """A request, with the function that does the same work in this process."""

    __slots__ = ("body", "do_here", "future", "kind")

    def __init__(self, kind: bytes, body: bytes, do_here: Callable[[], Chained]) -> None:
        self.kind = kind
        self.body = body
        self.do_here = do_here
        self.future: Future[Chained] = Future()
        self.future.set_running_or_notify_cancel()


_write_texts = msgspec.msgpack.Encoder().encode
_read_chained = msgspec.msgpack.Decoder(Chained).decode


class Chainer:
    """Chains batches and blocks of lines in a worker process that starts on demand.

    ``is_alone`` disables the process; by default it is disabled on a single core. ``on_notice``
    gets a message if the process is lost.
    """

    def __init__(
        self,
        feed_format: FeedFormat,
        hmac_key: bytes | None = None,
        *,
        is_alone: bool | None = None,
        on_notice: Callable[[str], None] | None = None,
        command: Sequence[str] = COMMAND,
    ) -> None:
        self._feed_format = feed_format
        self._hmac_key = hmac_key
        self._on_notice = on_notice
        self._command = command
        self._changed = threading.Condition()
        self._waiting: deque[_Request] = deque()
        self._owed: deque[_Request] = deque()
        self._process: subprocess.Popen[bytes] | None = None
        self._threads: tuple[threading.Thread, ...] = ()
        self.is_ready = False
        """Whether the process is running and takes requests."""
        self._is_closing = False
        self._is_lost = cores() < 2 if is_alone is None else is_alone

    def start(self) -> None:
        """Start the process ahead of heavy work."""
        with self._changed:
            self._start()

    def chain_lines(self, block: bytes) -> Future[Chained] | None:
        """Submit a block of lines; None if the process is not ready."""
        with self._changed:
            if not self.is_ready:
                return None
            return self._ask(LINES, block, lambda: chain_block(block, self._feed_format))

    def chain_records(self, records: Sequence[bytes]) -> Future[Chained] | None:
        """Submit records of ssb-db2; None if the process is not ready."""
        with self._changed:
            if not self.is_ready:
                return None
            body = _write_texts(records)
            return self._ask(RECORDS, body, lambda: chain_records(records, self._feed_format))

    def verify(self, texts: Sequence[bytes]) -> Future[Chained] | None:
        """Submit texts to chain and verify; None if the process is busy or not ready."""
        with self._changed:
            is_busy = len(self._owed) + len(self._waiting) >= VERIFYING_MAX
            if is_busy or self._is_closing or not self.is_ready:
                return None
            body = _write_texts(texts)
            return self._ask(VERIFY, body, lambda: verify_texts(texts, self._feed_format))

    def pass_on(
        self,
        batch: Sequence[Candidate],
        onward: Callable[[Sequence[Candidate]], Future[Got]],
    ) -> Future[Got]:
        """Chain a batch in the process if that pays, then pass it to ``onward``.

        Batches keep their order. Messages that the process rejects are passed on unchanged, since
        the reason is still to be found.
        """
        with self._changed:
            chained = self._take(batch)
        if chained is None:
            return onward(batch)
        answer: Future[Got] = Future()

        def go_on(done: Future[Chained]) -> None:
            try:
                merged = self._merge(batch, done.result())
                onward(merged).add_done_callback(lambda passed: _copy(passed, answer))
            except Exception as error:  # noqa: BLE001 (passed to the future)
                answer.set_exception(error)

        chained.add_done_callback(go_on)
        return answer

    def close(self) -> None:
        """Wait for pending requests, and stop the process."""
        with self._changed:
            self._is_closing = True
            self._changed.notify_all()
        for thread in self._threads:
            thread.join()

    def _merge(self, batch: Sequence[Candidate], chained: Chained) -> list[Candidate]:
        """Replace each candidate with its chained message, if author and sequence match."""
        name = self._feed_format.name
        return [
            found
            if found is not None
            and found.author == candidate.author
            and found.sequence == candidate.sequence
            and candidate.format == name
            else candidate
            for candidate, found in zip(batch, chained.found(), strict=True)
        ]

    # Under the lock

    def _take(self, batch: Sequence[Candidate]) -> Future[Chained] | None:
        is_behind = bool(self._owed or self._waiting)
        if not all(isinstance(each, RawMessage) for each in batch):
            return None
        if not is_behind:
            if len(batch) < WORTH_MESSAGES:
                return None
            if not self.is_ready:
                self._start()
                return None
        texts = [each.data for each in batch]
        return self._ask(TEXTS, _write_texts(texts), lambda: chain_texts(texts, self._feed_format))

    def _ask(self, kind: bytes, body: bytes, do_here: Callable[[], Chained]) -> Future[Chained]:
        request = _Request(kind, body, do_here)
        self._waiting.append(request)
        self._changed.notify_all()
        return request.future

    def _start(self) -> None:
        if self._process is not None or self._is_lost or self._is_closing:
            return
        try:
            process = subprocess.Popen(  # noqa: S603 (this program itself)
                self._command,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL,
                creationflags=NO_WINDOW,
            )
        except OSError as error:
            self._lose(str(error))
            return
        assert process.stdin is not None, "a pipe was requested"
        assert process.stdout is not None, "a pipe was requested"
        for pipe in (process.stdin, process.stdout):
            widen_pipe(pipe.fileno(), PIPE_BYTES)
        self._process = process
        self._threads = (
            threading.Thread(target=self._send, args=(process, process.stdin), daemon=True),
            threading.Thread(target=self._receive, args=(process, process.stdout), daemon=True),
        )
        for thread, name in zip(self._threads, ("chainer-send", "chainer"), strict=True):
            thread.name = name
            thread.start()

    def _lose(self, reason: str) -> None:
        self._is_lost = True
        self.is_ready = False
        if self._on_notice is not None and not self._is_closing:
            self._on_notice(
                f"The process that reads messages is gone ({reason}); all goes on without it."
            )

    # In the sending thread

    def _send(self, process: "subprocess.Popen[bytes]", pipe: BinaryIO) -> None:
        with suppress(OSError), pipe:
            _write_request(pipe, BEGIN, self._hmac_key or b"")
            while (request := self._next(process)) is not None:
                _write_request(pipe, request.kind, request.body)
        with self._changed:
            owes_nothing = not self._owed
        if owes_nothing:
            # It may still be starting; do not wait for that.
            kill_child(process)

    def _next(self, process: "subprocess.Popen[bytes]") -> _Request | None:
        """Return the next request to send; None if the process may exit."""
        with self._changed:
            while process is self._process and not self._is_lost:
                if self._waiting and self.is_ready:
                    request = self._waiting.popleft()
                    self._owed.append(request)
                    return request
                if self._is_closing and not self._waiting:
                    return None
                is_notified = self._changed.wait(IDLE_S)
                if not is_notified and self.is_ready and not self._waiting and not self._owed:
                    self.is_ready = False
                    return None
        return None

    # In the receiving thread

    def _receive(self, process: "subprocess.Popen[bytes]", pipe: BinaryIO) -> None:
        with pipe:
            has_started = _read_answer(pipe) is not None
            with self._changed:
                self.is_ready = has_started
                self._changed.notify_all()
            while (body := _read_answer(pipe)) is not None:
                request = self._owed[0]
                try:
                    request.future.set_result(_read_chained(body))
                except msgspec.MsgspecError:
                    _do_here(request)
                with self._changed:
                    self._owed.popleft()
        with suppress(subprocess.TimeoutExpired):
            process.wait(STOP_S_MAX)
        process.kill()
        process.wait()
        with self._changed:
            self._process = None
            if self.is_ready or self._owed or self._waiting or not has_started:
                self._lose(f"exit {process.returncode}")
            self._changed.notify_all()
        self._do_what_is_owed()

    def _do_what_is_owed(self) -> None:
        while True:
            with self._changed:
                queue = self._owed or self._waiting
                if not queue:
                    return
                request = queue[0]
            _do_here(request)
            with self._changed:
                queue.popleft()


def _do_here(request: _Request) -> None:
    try:
        request.future.set_result(request.do_here())
    except Exception as error:  # noqa: BLE001 (passed to the future)
        request.future.set_exception(error)


def _copy(done: Future[Got], answer: Future[Got]) -> None:
    error = done.exception()
    if error is None:
        answer.set_result(done.result())
    else:
        answer.set_exception(error)


def _write_request(pipe: BinaryIO, kind: bytes, body: bytes) -> None:
    pipe.write(len(body).to_bytes(LENGTH_BYTES, "little") + kind)
    pipe.write(body)
    pipe.flush()


def _read_answer(pipe: BinaryIO) -> bytes | None:
    head = pipe.read(LENGTH_BYTES)
    if len(head) < LENGTH_BYTES:
        return None
    length = int.from_bytes(head, "little")
    body = pipe.read(length)
    return body if len(body) == length else None
