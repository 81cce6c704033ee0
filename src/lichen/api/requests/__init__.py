"""The typed requests of Lichen's own methods: base classes here, the core's in the modules.

They differ from the requests of apps in how they travel, because released peers and programs are at
the other end. Commands import them, so none of these modules may import a peer.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Self

import msgspec
from msgspec import inspect

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import (
    BaseRequest,
    Request,
    StreamRequest,
    is_nullable,
    members_in,
    result_type,
    type_info,
    with_lists,
    wrong_call,
)
from lichen.words import N_

Number = int | float
"""A number that stays whole in JSON. A member of type ``float`` would turn 1 into 1.0."""


class Record(msgspec.Struct, frozen=True, rename="camel"):
    """A result. Every member is sent, as null if it is None, unless it is ``msgspec.UNSET``.

    A member that the last release omits needs a default, since a command may meet such a peer.
    """


class WithSecrets:
    """A base for results of which some members grant more than read access."""

    __slots__ = ()

    def secret_members(self) -> tuple[str, ...]:
        """Return the names of the members that the JSON twin of a page gives as null."""
        raise NotImplementedError


class _Own[Result](BaseRequest[Result]):
    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError, naming the member.

        Null counts as absent unless the member's type includes it. Numbers and booleans may be
        given as texts. A class with ``forbid_unknown_fields`` takes its members and types only.
        """
        members = members_in(args, cls.POSITIONAL)
        is_strict = cls.__struct_config__.forbid_unknown_fields
        info = type_info(cls)
        assert isinstance(info, inspect.StructType), "a request is a struct"
        for field in info.fields:
            is_null = members.get(field.encode_name) is None
            if is_null and not is_strict and not is_nullable(field.type):
                members.pop(field.encode_name, None)
        try:
            return msgspec.convert(members, cls, strict=is_strict)
        except (msgspec.ValidationError, UnicodeError) as error:
            raise wrong_call(cls.METHOD, error) from error

    def to_args(self) -> list[JsonValue]:
        """Return the positional members bare, as released peers need them, and then the others."""
        members = msgspec.to_builtins(self, enc_hook=str)
        args = [members.pop(name, None) for name in self.POSITIONAL]
        if members:
            args.append(members)
        while args and args[-1] is None:
            args.pop()
        return [with_lists(arg) for arg in args]

    def _type_of(self, record: Mapping[str, JsonValue]) -> Any:
        """Return the type of a result. A stream that mixes structs without a tag overrides this."""
        return result_type(type(self))

    def _parse_result(self, value: JsonValue) -> Result:
        wanted = self._type_of(value if isinstance(value, dict) else {})
        try:
            result: Result = msgspec.convert(value, wanted)
        except msgspec.ValidationError as error:  # the peer may be of another version
            message = N_(
                "The answer to {method} cannot be read: {reason}.", method=self.METHOD, reason=error
            )
            raise ApiError("failed", message) from error
        return result


class OwnRequest[Result](_Own[Result], Request[Result]):
    """The request of one of Lichen's own methods that returns one ``Result``."""


class OwnStreamRequest[Result](_Own[Result], StreamRequest[Result]):
    """The request of one of Lichen's own methods that yields any number of ``Result``."""
