"""Decides which commands can be forked, and makes ``subprocess`` ask the server for them."""

import ctypes
import inspect
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import cached_property
from pathlib import Path
from typing import Any

from forking import protocol

PR_SET_CHILD_SUBREAPER = 36
RARE_OPTIONS = {
    **dict.fromkeys(("executable", "preexec_fn", "gid", "gids", "uid")),
    "shell": False,
    "pass_fds": (),
    "umask": -1,
    "process_group": -1,
}
"""Options of ``Popen`` that need a real start, with their defaults."""
PIPE_ENDS = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")

_execute_child = subprocess.Popen._execute_child
_SIGNATURE = inspect.signature(_execute_child)


class _Forkable(list[Any]):
    """A command to which it does not matter that Lichen is imported already."""


def spawn(command: Sequence[Any], **options: Any) -> subprocess.Popen[Any]:
    """Like ``subprocess.Popen``."""
    return subprocess.Popen(_Forkable(command), **options)


def run(command: Sequence[Any], *, check: bool, **options: Any) -> subprocess.CompletedProcess[Any]:
    """Like ``subprocess.run``."""
    return subprocess.run(_Forkable(command), check=check, **options)


class Server(ExitStack):
    """The server of one process of pytest. It imports Lichen when it is first asked."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.is_used = True
        self._folder = folder
        self._variables = dict(os.environ)
        self._fixed = protocol.fixed_at_start(self._variables)
        self._lock = threading.Lock()
        self.address = self._start("socket")

    @cached_property
    def _address_for_namespaces(self) -> str:
        """The address of a second server, for programs that run in a network namespace.

        ``support/startup`` decides on import whether to hide the machine's network from a peer.
        This server runs in an empty namespace, so nothing is hidden from its forks.
        """
        return self._start("namespaces", prefix=("unshare", "--net"))

    def _start(self, name: str, prefix: Sequence[str] = ()) -> str:
        """Start a server process, and return the path of its socket."""
        address = str(self._folder / name)
        with socket.create_server(address, family=socket.AF_UNIX) as listener:
            self.enter_context(
                subprocess.Popen(
                    [*prefix, sys.executable, "-m", "forking.server", str(listener.fileno())],
                    cwd=Path(__file__).parent.parent,
                    env=self._variables,
                    stdin=subprocess.PIPE,
                    pass_fds=[listener.fileno()],
                )
            )
        return address

    def write_stub(self, script: Path, stub: Path) -> None:
        """Write a program that has this server run a script."""
        stub.write_text(
            f"#!{Path(sys.executable).resolve()} -IS\n"
            f"import sys; sys.path.append({str(Path(__file__).parent)!r}); import stub\n"
            f"stub.main{self.address, self._fixed, str(script)!r}\n"
        )
        stub.chmod(0o700)

    def execute_child(self, process: subprocess.Popen[Any], *arguments: Any) -> None:
        """Replace the method of ``Popen`` that runs once the pipes exist."""
        call = _SIGNATURE.bind(process, *arguments).arguments
        variables = os.environ if call["env"] is None else call["env"]
        namespace, command = _split_namespace(call["args"])
        if not self._can_fork(command, call, variables):
            _execute_child(process, *arguments)
            return
        ends = (call["p2cread"], call["c2pwrite"], call["errwrite"])
        streams = [number if end == -1 else end for number, end in enumerate(ends)]
        request = protocol.describe(command[1:], variables, call["cwd"])
        request["has_own_session"] = call["start_new_session"]
        request["namespace"] = namespace
        with self._lock, _adopting():
            address = self._address_for_namespaces if namespace else self.address
            process.pid = protocol.answer(protocol.send(address, request, streams))
        process._child_created = True
        process._close_pipe_fds(*(call[name] for name in PIPE_ENDS))

    def _can_fork(
        self, command: Any, call: Mapping[str, Any], variables: Mapping[str, str]
    ) -> bool:
        match command:
            case [sys.executable, "-m", "lichen", *_]:
                pass
            case [sys.executable, "-P", "-m", "lichen.store.verification.worker"]:
                pass
            case _Forkable([sys.executable, first, *_]) if (
                first in {"-m", "-c"} or str(first)[0] != "-"
            ):
                pass
            case _:
                return False
        is_usual = all(call[name] == default for name, default in RARE_OPTIONS.items())
        return self.is_used and is_usual and protocol.fixed_at_start(variables) == self._fixed


def _split_namespace(command: Any) -> tuple[str | None, Any]:
    """Return the network namespace that ``ip netns exec`` names, if any, and the command in it."""
    match command:
        case ["ip", "netns", "exec", namespace, *rest]:
            return namespace, _Forkable(rest) if isinstance(command, _Forkable) else rest
        case _:
            return None, command


@contextmanager
def _adopting() -> Iterator[None]:
    """Become the parent of orphans for a moment. Others would stay as zombies."""
    prctl = ctypes.CDLL(None).prctl
    assert prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
    try:
        yield
    finally:
        prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)
