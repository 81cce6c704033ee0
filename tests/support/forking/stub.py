"""Stands in for an installed script that git or a shell starts, and has the server run it."""

import os
import sys

import protocol


def main(address: str, fixed: dict[str, str], script: str) -> None:
    command = [script, *sys.argv[1:]]
    if protocol.fixed_at_start(os.environ) != fixed:
        os.execv(script, command)
    request = protocol.describe(command, os.environ, None)
    connection = protocol.send(
        address, request | {"has_own_session": True, "is_from_stub": True}, [0, 1, 2]
    )
    code = protocol.answer(connection)
    os._exit(code if code >= 0 else 128 - code)
