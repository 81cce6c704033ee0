"""Base classes for methods that take one object of options, or the value of a setting."""

from collections.abc import Sequence
from typing import Self

import msgspec
from msgspec import inspect

from lichen.api.requests import OwnRequest, OwnStreamRequest
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.requests import BaseRequest, type_info, wrong_call
from lichen.words import N_


class _Options[Result](BaseRequest[Result]):
    """Takes one object, or else only the positional members.

    A boolean member is the truth of any value, as in the options of ssb-db.
    """

    @classmethod
    def options_in(cls, args: Sequence[JsonValue]) -> dict[str, JsonValue]:
        """Return the options of a call, before their types are checked."""
        if args and isinstance(args[0], dict):
            return args[0]
        return dict(zip(cls.POSITIONAL, args, strict=False))

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the arguments of a call. Raises ApiError, naming the member."""
        options = cls.options_in(args)
        info = type_info(cls)
        assert isinstance(info, inspect.StructType), "a request is a struct"
        members: dict[str, JsonValue] = {}
        for field in info.fields:
            name = field.encode_name
            if name in options and isinstance(field.type, inspect.BoolType):
                members[name] = bool(options[name])
            elif options.get(name) is not None:
                _check_type(name, options[name], field.type)
                members[name] = options[name]
        try:
            return msgspec.convert(members, cls)
        except msgspec.ValidationError as error:
            raise wrong_call(cls.METHOD, error) from error

    def to_args(self) -> list[JsonValue]:
        """Return one object, because options after a bare argument would be ignored."""
        return BaseRequest.to_args(self)


def _check_type(name: str, value: JsonValue, wanted: inspect.Type) -> None:
    """Raise ApiError, in translatable words, if a text or a number is of another type."""
    choices = wanted.types if isinstance(wanted, inspect.UnionType) else (wanted,)
    kinds = {type(choice) for choice in choices}
    if inspect.FloatType in kinds:
        if type(value) not in {int, float}:
            raise ApiError("usage", N_("{name} must be a number.", name=name))
    elif inspect.IntType in kinds and type(value) is not int:
        raise ApiError("usage", N_("{name} must be a whole number.", name=name))
    elif inspect.StrType in kinds and not isinstance(value, str):
        raise ApiError("usage", N_("{name} must be a text.", name=name))


class OptionsRequest[Result](_Options[Result], OwnRequest[Result]):
    """A request that is one object of options, for one ``Result``."""


class OptionsStreamRequest[Result](_Options[Result], OwnStreamRequest[Result]):
    """A request that is one object of options, for any number of ``Result``."""


class SettingRequest[Result](OwnRequest[Result], forbid_unknown_fields=True):
    """A request that reads a setting, after changing it if a value is given.

    It refuses unknown members: a misspelt one would leave the setting as it is, without an error.
    """

    READS = "without arguments"

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for the first argument. Raises ApiError."""
        return super().parse(args[:1])


class SwitchRequest[Result](SettingRequest[Result]):
    """A request for a setting that is on or off."""

    POSITIONAL = ("on",)

    on: bool | None = None
    """True or false changes the setting before it is read; null only reads it."""

    @classmethod
    def parse(cls, args: Sequence[JsonValue]) -> Self:
        """Return the request for true, false or null. Raises ApiError."""
        try:
            return super().parse(args)
        except ApiError as error:
            message = N_("{method} takes true or false.", method=cls.METHOD)
            raise ApiError("usage", message) from error
