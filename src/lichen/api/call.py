"""The call object of the peer's own methods, with the parsing of its arguments."""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Any, TypeVar

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.methods import typed_methods
from lichen.node.runtime.service import Service
from lichen.words import N_

Options = TypeVar("Options")


class OwnCall(Call):
    """A call with access to the whole ``Service``, which the methods of apps do not get."""

    __slots__ = ("service",)

    def __init__(
        self,
        service: Service,
        args: Sequence[JsonValue] = (),
        items: AsyncIterator[Item] | None = None,
    ) -> None:
        super().__init__(service.peer_for(""), args, items)
        self.service = service

    def arg(self, position: int = 0) -> JsonValue:
        """Return an argument, or None if it is missing."""
        return self.args[position] if position < len(self.args) else None

    def options_as(self, kind: type[Options], *, strict: bool = False) -> Options:
        """Return the options as a struct. Raises ApiError."""
        try:
            return msgspec.convert(self.options(), kind, strict=strict)
        except ValueError as error:
            words = N_("An option is not valid: {reason}.", reason=error)
            raise ApiError("usage", words) from error

    def path(self, method: str) -> str:
        """Return the option ``path``. Raises ApiError."""
        path = self.options().get("path")
        if not isinstance(path, str):
            raise ApiError("usage", N_("{method} takes the path of a file.", method=method))
        return path

    def switch(self, method: str, change: Callable[[bool], None]) -> None:
        """Call ``change`` if the argument is true or false. Raises ApiError unless it is null."""
        if isinstance(chosen := self.arg(), bool):
            change(chosen)
        elif chosen is not None:
            raise ApiError("usage", N_("{method} takes true or false.", method=method))


OwnHandler = Callable[[Service, Any], Awaitable[object] | AsyncIterator[object]]


def own_methods(*handlers: OwnHandler) -> dict[str, Method]:
    """Return a method for each ``async def name(service, request)``; see ``method_table``."""
    return typed_methods(handlers, lambda call: call.service)
