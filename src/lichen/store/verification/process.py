"""The client of the worker process, which speeds up heavy work but is never required.

Python computes in one thread at a time, so with a second core another process (``worker``) takes
over what needs no key and writes nothing. The first large piece of work starts it without waiting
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
from typing import Any, BinaryIO

from lichen.store.verification.signatures import cores
from lichen.store.verification.worker import BEGIN, LENGTH_BYTES
from lichen.system.processes import NO_WINDOW, kill_child, widen_pipe

IDLE_S = 10.0
"""Idle time after which the process is stopped, to free its 30 MB."""
STOP_S_MAX = 2.0
"""How long the process may take to exit."""
PIPE_BYTES = 1 << 20
"""Pipe capacity, where it can be set, so that a block passes without blocking."""
COMMAND = (sys.executable, "-P", "-m", "lichen.store.verification.worker")


class _Request[Got]:
    """A request, how to read its answer, and how to do the same work in this process."""

    __slots__ = ("body", "do_here", "future", "kind", "read")

    def __init__(
        self, kind: bytes, body: bytes, read: Callable[[bytes], Got], do_here: Callable[[], Got]
    ) -> None:
        self.kind = kind
        self.body = body
        self.read = read
        self.do_here = do_here
        self.future: Future[Got] = Future()
        self.future.set_running_or_notify_cancel()


class WorkerProcess:
    """A worker process that starts on demand; ``first_body`` is the body of its first request.

    ``is_alone`` disables the process; by default it is disabled on a single core. ``on_notice``
    gets a message if the process is lost.
    """

    def __init__(
        self,
        first_body: bytes,
        is_alone: bool | None,
        on_notice: Callable[[str], None] | None,
        command: Sequence[str],
    ) -> None:
        self._first_body = first_body
        self._on_notice = on_notice
        self._command = command
        self._changed = threading.Condition()
        self._waiting: deque[_Request[Any]] = deque()
        self._owed: deque[_Request[Any]] = deque()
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

    def ask[Got](
        self, kind: bytes, body: bytes, read: Callable[[bytes], Got], do_here: Callable[[], Got]
    ) -> Future[Got] | None:
        """Submit a request; None if the process is not ready."""
        with self._changed:
            if self._is_closing or not self.is_ready:
                return None
            return self._queue(kind, body, read, do_here)

    def close(self) -> None:
        """Wait for pending requests, and stop the process."""
        with self._changed:
            self._is_closing = True
            self._changed.notify_all()
        for thread in self._threads:
            thread.join()

    # Under the lock

    def _queue[Got](
        self, kind: bytes, body: bytes, read: Callable[[bytes], Got], do_here: Callable[[], Got]
    ) -> Future[Got]:
        request = _Request(kind, body, read, do_here)
        self._waiting.append(request)
        self._changed.notify_all()
        return request.future

    def _count_pending(self, kind: bytes) -> int:
        return sum(request.kind == kind for request in (*self._owed, *self._waiting))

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

    def _send(self, process: subprocess.Popen[bytes], pipe: BinaryIO) -> None:
        with suppress(OSError), pipe:
            _write_request(pipe, BEGIN, self._first_body)
            while (request := self._next(process)) is not None:
                _write_request(pipe, request.kind, request.body)
        with self._changed:
            owes_nothing = not self._owed
        if owes_nothing:
            # It may still be starting; do not wait for that.
            kill_child(process)

    def _next(self, process: subprocess.Popen[bytes]) -> _Request[Any] | None:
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

    def _receive(self, process: subprocess.Popen[bytes], pipe: BinaryIO) -> None:
        with pipe:
            has_started = _read_answer(pipe) is not None
            with self._changed:
                self.is_ready = has_started
                self._changed.notify_all()
            while (body := _read_answer(pipe)) is not None:
                request = self._owed[0]
                try:
                    request.future.set_result(request.read(body))
                except ValueError, EOFError:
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


def _do_here(request: _Request[Any]) -> None:
    try:
        request.future.set_result(request.do_here())
    except Exception as error:  # noqa: BLE001 (passed to the future)
        request.future.set_exception(error)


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
