"""What the library raises. A wrong argument is a plain ``ValueError`` or ``TypeError``."""

import re

from lichen.wire.events import CallEnded

_match_missing = re.compile(
    r"method:.* is not in list of allowed methods|no (?:async|sync|source|sink|duplex):"
).match
_NO_BLOB = "could not get blob"
"""The start of the error for a missing blob, to which JavaScript servers give no name."""


class LichenError(Exception):
    """Any failure of a server, a connection or an embedded peer."""


class ConnectError(LichenError, ConnectionError):
    """No connection was made."""


class DisconnectedError(LichenError, ConnectionError):
    """The connection is closed. A call that was under way may have had its effect."""


class CallTimeoutError(LichenError, TimeoutError):
    """The server was silent for too long. The call may still have its effect."""


class AnswerError(LichenError):
    """The server sent something other than what the method promises."""


class OverrunError(LichenError):
    """A stream was ended because too much of it was left unread."""


class _NamedError(LichenError):
    def __init__(self, message: str, name: str = "Error") -> None:
        super().__init__(message)
        self.name = name


class StartError(_NamedError):
    """An embedded peer cannot start; ``name`` is the cause, such as ``locked``."""


class CallError(_NamedError):
    """The server answered with an error; ``name`` is the server's name for it."""


class NotFoundError(CallError):
    """The server does not have the message or blob."""


class MissingMethodError(CallError):
    """The server has no method of that name and kind, or does not offer it to this key."""


def error_of(end: CallEnded) -> CallError | None:
    """Return the error with which a call ended; None for a normal end."""
    text = end.error
    name = end.error_name
    if text is None:
        return None
    if _match_missing(text):
        return MissingMethodError(text, name)
    if name in {"not-found", "NotFoundError"} or text.startswith(_NO_BLOB):
        return NotFoundError(text, name)
    return CallError(text, name)
