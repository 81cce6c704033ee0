"""Fixtures for the tests of the running peer."""

from running_peers import author, link_up, open_calls, open_peer, process, start, umask, until

__all__ = ["author", "link_up", "open_calls", "open_peer", "process", "start", "umask", "until"]
