"""Lichen for other Python programs: a client for any SSB server, and a peer to embed.

The names below and ``blocking`` are the public interface; docs/reference/library.md describes them.
"""

from lichen.feed.canonical import JsonValue
from lichen.library.client import Client
from lichen.library.connections import connect
from lichen.library.embedded import Peer
from lichen.library.errors import (
    AnswerError,
    CallError,
    CallTimeoutError,
    ConnectError,
    DisconnectedError,
    LichenError,
    MissingMethodError,
    NotFoundError,
    OverrunError,
    StartError,
)
from lichen.library.streams import Duplex, Stream
from lichen.library.values import Item, Message

__all__ = [
    "AnswerError",
    "CallError",
    "CallTimeoutError",
    "Client",
    "ConnectError",
    "DisconnectedError",
    "Duplex",
    "Item",
    "JsonValue",
    "LichenError",
    "Message",
    "MissingMethodError",
    "NotFoundError",
    "OverrunError",
    "Peer",
    "StartError",
    "Stream",
    "connect",
]
