"""Runs ``git receive-pack`` on a scratch repository, with this process as its ``proc-receive``.

The hook is a shell script that forwards its input and output through two pipes, so a push starts
Python only once. The protocol is in githooks(5). A ref that bypassed it would change only in the
scratch repository, so the ``update`` hook refuses such refs.
"""

import os
import subprocess
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

_SETTINGS = (
    "receive.advertisePushOptions=true",
    "receive.procReceiveRefs=refs",
    "receive.unpackLimit=1",
    "receive.autogc=false",
    "core.hooksPath=hooks",
    "core.fsync=none",
)


class Hook:
    """The hook's side of one push."""

    def __init__(self, incoming: BinaryIO, outgoing: BinaryIO) -> None:
        self._incoming, self._outgoing = incoming, outgoing

    def receive(self) -> tuple[list[list[str]], list[str]]:
        """Return the old value, new value and name of each ref, and the push options."""
        greeting = self._read()
        if not greeting:  # nothing to push
            return [], []
        has_options = "push-options" in greeting[0]
        self.write(["version=1\0push-options" if has_options else "version=1"])
        commands = [line.split(" ", 2) for line in self._read()]
        return commands, self._read() if has_options else []

    def write(self, lines: Iterable[str]) -> None:
        """Send lines, followed by a flush packet."""
        for line in lines:
            data = line.encode("utf-8", "surrogateescape")
            self._outgoing.write(b"%04x%b" % (len(data) + 4, data))
        self._outgoing.write(b"0000")
        self._outgoing.flush()

    def _read(self) -> list[str]:
        lines = []
        while size := int(self._incoming.read(4) or b"0", 16):
            lines.append(
                self._incoming.read(size - 4).decode("utf-8", "surrogateescape").rstrip("\n")
            )
        return lines


@contextmanager
def receive_pack(path: Path, environment: Mapping[str, str]) -> Iterator[Hook]:
    """Run ``receive-pack`` on standard input and output, and wait for it after the block."""
    (incoming, to_us), (from_us, outgoing) = os.pipe(), os.pipe()
    _write_hook(path, "proc-receive", f"cat /dev/fd/{from_us} &\nexec cat >/dev/fd/{to_us}")
    _write_hook(path, "update", "exit 1")
    command = [
        "git",
        *(word for each in _SETTINGS for word in ("-c", each)),
        "receive-pack",
        str(path),
    ]
    with (
        subprocess.Popen(command, env=environment, pass_fds=(to_us, from_us)),  # noqa: S603 (our path)
        os.fdopen(incoming, "rb") as reader,
        os.fdopen(outgoing, "wb") as writer,
    ):
        os.close(to_us)
        os.close(from_us)
        yield Hook(reader, writer)


def _write_hook(path: Path, name: str, commands: str) -> None:
    script = path / "hooks" / name
    script.parent.mkdir(exist_ok=True)
    script.write_text(f"#!/bin/sh\n{commands}\n")
    script.chmod(0o700)
