"""Fixtures for the tests of the peer's features."""

from command_line import client, lichen
from running_peers import author, link_up, open_calls, open_peer, process, start, umask, until

__all__ = [
    "author",
    "client",
    "lichen",
    "link_up",
    "open_calls",
    "open_peer",
    "process",
    "start",
    "umask",
    "until",
]
