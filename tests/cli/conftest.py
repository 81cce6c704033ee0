"""Fixtures for the tests of the command line."""

from command_line import client, lichen

__all__ = ["client", "lichen"]
