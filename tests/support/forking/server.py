"""Imports Lichen once, then forks a process for each request. Ends with its standard input.

It must have no thread and no open database.
"""

import atexit
import gc
import io
import marshal
import os
import pkgutil
import runpy
import select
import signal
import socket
import sys
import tempfile
import threading
import time
import traceback
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any, NoReturn

PACKAGES = (
    "api",
    "appkit",
    "apps",
    "cli",
    "features",
    "library",
    "node",
    "rooms",
    "sdk",
    "store",
    "web",
)
OTHERS = (
    "anyio._backends._asyncio",
    "babel.numbers",
    "importlib.metadata",
    "jinja2.ext",
    "lichen.daemon",
    "psutil",
    "structlog",
    "tomllib",
    "unittest.mock",
    "uvicorn.protocols.http.h11_impl",
)
PROGRAMS = ("background", "highlighter", "previewer", "readme", "scaler", "testing", "worker")
"""Modules of these packages that no peer imports."""

Request = dict[str, Any]


def serve(listener: socket.socket) -> None:
    while sys.stdin not in select.select([sys.stdin, listener], [], [])[0]:
        prepare()
        connection, _ = listener.accept()
        with connection, connection.makefile("rb") as reader:
            _, streams, _, _ = socket.recv_fds(connection, 1, 3)
            with suppress(EOFError):  # the caller was killed
                fork_twice(connection, marshal.load(reader), streams)
            for stream in streams:
                os.close(stream)
        with suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass


def import_lichen() -> None:
    """Import all that a peer or a command may use."""
    for name in PACKAGES:
        package = import_module(f"lichen.{name}")
        for module in pkgutil.walk_packages(package.__path__, f"lichen.{name}."):
            if module.name.rpartition(".")[2] not in PROGRAMS:
                with suppress(Exception):  # the program that needs it reports the error
                    import_module(module.name)
    for name in OTHERS:
        import_module(name)


@cache
def prepare() -> None:
    """Do what every peer and command would repeat."""
    gc.disable()
    import_lichen()
    reuse = import_module("reuse")
    reuse.install(keeps_signatures=False)
    reuse.compile_routes()
    reuse.fill_tables()
    assert threading.active_count() == 1
    gc.freeze()
    gc.enable()


def fork_twice(connection: socket.socket, request: Request, streams: list[int]) -> None:
    """Start the program. The process in between ends, so that the caller adopts it."""
    if between := os.fork():
        if "is_from_stub" not in request:
            os.waitpid(between, 0)
        return
    try:
        between = os.getpid()
        if not (pid := os.fork()):
            while "is_from_stub" not in request and os.getppid() == between:
                time.sleep(0.001)
            become(request, streams)
        number = wait(pid, connection) if "is_from_stub" in request else pid
        connection.sendall(b"%d" % number)
    finally:
        os._exit(0)


def wait(pid: int, connection: socket.socket) -> int:
    """Return the exit code of a stub's program. If the stub is killed, so is the program."""

    def watch() -> None:
        connection.recv(1)
        os.killpg(pid, signal.SIGKILL)

    threading.Thread(target=watch, daemon=True).start()
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def become(request: Request, streams: list[int]) -> NoReturn:
    """Run the program and exit as Python does, but without freeing the modules."""
    code = 1
    try:
        enter(request, streams)
        execute([*map(os.fsdecode, request["arguments"])])
        code = 0
    except SystemExit as ended:
        if isinstance(ended.code, int | None):
            code = ended.code or 0
        else:
            print(ended.code, file=sys.stderr)
    except BaseException:  # noqa: BLE001
        traceback.print_exc()
    try:
        threading._shutdown()
        atexit._run_exitfuncs()
        sys.stdout.flush()
        sys.stderr.flush()
    except BaseException:  # noqa: BLE001
        code = 120
    os._exit(code)


def enter(request: Request, streams: list[int]) -> None:
    """Take over what a process inherits from its parent."""
    if request["has_own_session"]:
        os.setsid()
    if namespace := request.get("namespace"):
        with Path("/run/netns", namespace).open("rb") as file:
            os.setns(file, os.CLONE_NEWNET)
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM):
        usual = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
        is_ignored = request["ignored_signals"] >> (number - 1) & 1
        signal.signal(number, signal.SIG_IGN if is_ignored else usual)
    for number, name in enumerate(("stdin", "stdout", "stderr")):
        os.dup2(streams[number], number)
        old = getattr(sys, name)
        binary = os.fdopen(number, "wb" if number else "rb", closefd=False)
        new = io.TextIOWrapper(
            binary, old.encoding, old.errors, "\n", number == 2 or binary.isatty()
        )
        setattr(sys, name, new)
        setattr(sys, f"__{name}__", new)
    os.closerange(3, max(map(int, os.listdir("/proc/self/fd"))) + 1)  # noqa: PTH208
    os.chdir(request["folder"])
    os.umask(request["umask"])
    os.environb.clear()
    os.environb.update(request["variables"])
    sys.path[:1] = filter(None, os.environ.get("PYTHONPATH", "").split(os.pathsep))
    tempfile.tempdir = None
    time.tzset()


def execute(arguments: list[str]) -> None:
    """Do what ``python`` does with these arguments."""
    match arguments:
        case ["-m", module, *rest]:
            sys.argv, sys.path[:0] = [module, *rest], [os.path.realpath(".")]
            runpy.run_module(module, run_name="__main__", alter_sys=True)
        case ["-P", "-m", module, *rest]:
            sys.argv = [module, *rest]
            sys.modules.pop(module, None)
            runpy.run_module(module, run_name="__main__", alter_sys=True)
        case ["-c", program, *rest]:
            sys.argv = ["-c", *rest]
            sys.path[:0] = [""]
            main = sys.modules["__main__"] = ModuleType("__main__")
            exec(program, vars(main))
        case [script, *_]:
            sys.argv, sys.path[:0] = arguments, [os.path.realpath(f"{script}/..")]
            runpy.run_path(script, run_name="__main__")


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # pytest may need the server while it cleans up
    serve(socket.socket(fileno=int(sys.argv[1])))
