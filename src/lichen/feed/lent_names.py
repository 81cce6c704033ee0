"""What a room and a member say to each other about a name under the room's domain.

The member borrows ``ana.room.example`` once. For each TLS connection to that name the room sends it
a ticket. The member dials the room again, sends the ticket's secret in place of a handshake, and is
then connected with the browser.
"""

from enum import StrEnum
from typing import Annotated

import msgspec

from lichen.feed.rooms import is_alias

FEATURE = "lendNames"
BORROW = ("room", "borrowName")
SERVE = ("room", "serveName")
SERVING = b"true"
"""The first item of ``SERVE``. Tickets follow."""
SECRET_BYTES = 64
"""As long as the first message of a handshake, so an expired ticket fails at once as a bad one."""


class Refusal(StrEnum):
    """The errors of both calls. The member has the sentences, in its user's language."""

    NOT_LENDING = "not-lending"
    NOT_MEMBER = "not-member"
    INVALID = "name-invalid"
    TAKEN = "name-taken"
    TOO_MANY = "too-many-names"
    NOT_BORROWED = "not-borrowed"


class Loan(msgspec.Struct, frozen=True):
    """Where browsers reach a name: the answer to ``BORROW``, and the argument of ``SERVE``."""

    host: str
    port: Annotated[int, msgspec.Meta(ge=1, le=65535)]


class Ticket(msgspec.Struct, frozen=True):
    """A browser at ``ip`` that waits for the member. The secret works once."""

    secret: Annotated[bytes, msgspec.Meta(min_length=SECRET_BYTES, max_length=SECRET_BYTES)]
    ip: Annotated[str, msgspec.Meta(pattern=r"\A[0-9a-f.:]{2,45}\Z")]


def is_label(text: str) -> bool:
    """Return whether a text can begin a lent name.

    Labels such as ``xn--…`` cannot: browsers show them in other scripts, where one name can look
    like another (RFC 5890).
    """
    return is_alias(text) and text[2:4] != "--"
