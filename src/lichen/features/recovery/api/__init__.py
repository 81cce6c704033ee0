"""The requests and results of recovery. No result has a key, its words or a share in clear."""

from collections.abc import Sequence
from typing import Self

import msgspec

from lichen.api.requests import OwnRequest
from lichen.feed.canonical import JsonValue
from lichen.node.interface.requests import Result, members_in, wrong_call


class PrivateRequest(OwnRequest[Result], kw_only=True):
    """A request whose result has private parts if the caller asks for them."""

    private: bool = False
    """Include what is private. Any value but true counts as false."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the first argument of a call. Raises ApiError.

        Null does not stand for a default, or ``claim: null`` would publish the claim of a move.
        """
        members = members_in(args[:1], ())
        members["private"] = members.get("private") is True
        try:
            return msgspec.convert(members, cls, strict=False)
        except ValueError as error:
            raise wrong_call(cls.METHOD, error) from error
