"""The requests and results of recovery. No result has a key, its words or a share in clear.

A request is a struct that names its API method. Its ``parse`` builds it from the JSON arguments of
a call, whose first is usually an object of *members*. The handlers are in ``service/``.
"""

from collections.abc import Sequence
from typing import Self

import msgspec

from lichen.api.requests import OwnRequest
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import members_in, wrong_call


def first_object(args: Sequence[JsonValue]) -> dict[str, JsonValue]:
    """Return a copy of the first argument if it is an object, else an empty one."""
    return members_in(args[:1], ())


def parse_members[Parsed](members: dict[str, JsonValue], kind: type[Parsed], method: str) -> Parsed:
    """Convert members to the request ``kind``. Raises ApiError, which names ``method``.

    Unlike in other requests, null does not stand for a default. A change of identity cannot be
    undone, and ``claim: null`` must not publish the claim of a move.
    """
    try:
        return msgspec.convert(members, kind, strict=False)
    except ValueError as error:
        raise wrong_call(method, error) from error


class PrivateRequest[Result](OwnRequest[Result], kw_only=True):
    """A request whose result has private parts if the caller asks for them."""

    private: bool = False
    """Include what is private. Any value but true counts as false."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the first argument of a call. Raises ApiError."""
        members = first_object(args)
        members["private"] = members.get("private") is True
        return parse_members(members, cls, cls.METHOD)
