"""What a caller and the server send each other: three streams and a request, then a number.

The stubs import this file for each command, so it uses only modules that load at once.
"""

import _socket
import marshal
import os
import struct

_FIXED = ("PYTHON", "LC_", "LICHEN_LANGUAGE", "TESTS_")


def fixed_at_start(variables: dict[str, str]) -> dict[str, str]:
    """Return the variables that Python reads at its start, or Lichen on import."""
    names = (name for name in variables if name.startswith(_FIXED) or name == "LANG")
    return {name: variables[name] for name in names if name != "PYTHONPATH"}


def describe(arguments: list[str], variables: dict[str, str], folder: str | None) -> dict:
    """Return the request to run Python with these arguments."""
    with open("/proc/self/status", "rb") as file:  # noqa: PTH123
        status = dict(line.split(b":", 1) for line in file)
    return {
        "arguments": [*map(os.fsencode, arguments)],
        "variables": {os.fsencode(name): os.fsencode(text) for name, text in variables.items()},
        "folder": os.fsencode(os.path.realpath(folder or ".")),
        "umask": int(status[b"Umask"], 8),
        "ignored_signals": int(status[b"SigIgn"], 16),
    }


def send(address: str, request: dict, streams: list[int]) -> _socket.socket:
    """Send a request with the descriptors of standard input, output and error."""
    connection = _socket.socket(_socket.AF_UNIX)
    connection.connect(address)
    rights = (_socket.SOL_SOCKET, _socket.SCM_RIGHTS, struct.pack("3i", *streams))
    connection.sendmsg([b"\0"], [rights])
    connection.sendall(marshal.dumps(request))
    return connection


def answer(connection: _socket.socket) -> int:
    """Wait until the server closes the connection; return the process id or the exit code."""
    try:
        return int(connection.recv(64, _socket.MSG_WAITALL))
    finally:
        connection.close()
