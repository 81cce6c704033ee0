"""The two ways in which a protocol is broken: by us, or by them.

``LocalProtocolError`` is a bug of this program and should not be caught. ``RemoteProtocolError``
is the end of one connection: its reason is counted, nothing is answered, the socket is closed.
"""

from collections.abc import Sequence

from lichen.wire.events import WireEvent


class WireError(Exception):
    """The base class of this package's errors."""


class LocalProtocolError(WireError):
    """This program asked for something that the protocol does not allow."""


class RemoteProtocolError(WireError):
    """The remote peer broke the rules; the connection is over.

    ``reason`` is a slug for counting, and ``words`` a sentence for people. ``events`` preceded the
    error in the same bytes; they are valid and must be handled first.
    """

    def __init__(self, reason: str, words: str, events: Sequence[WireEvent] = ()) -> None:
        super().__init__(f"{reason}: {words}")
        self.reason = reason
        self.words = words
        self.events = list(events)
