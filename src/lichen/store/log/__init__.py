"""The log: all messages in order of receipt, and the clock in memory.

Messages are appended, or truncated from the end of a feed, so each feed is a chain without gaps.
Two validly signed messages with the same sequence are stored separately as proof of a fork, which
ends the feed. ``Log`` reads, from any thread; ``LogWriter`` belongs to the writer thread.
"""

from lichen.store.log.reader import Log, Stored, StoredFork
from lichen.store.log.writer import LOG_SCHEMA, LogWriter

__all__ = [
    "LOG_SCHEMA",
    "Log",
    "LogWriter",
    "Stored",
    "StoredFork",
]
