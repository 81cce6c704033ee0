"""How the peer's own methods get the ``Service``: with a typed request, or in a call object."""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from typing import Any

from lichen.feed.canonical import JsonValue
from lichen.node.interface.app import Call, Item, Method
from lichen.node.interface.methods import typed_methods
from lichen.node.interface.peer import Peer
from lichen.node.runtime.service import Service


class OwnCall(Call):
    """A call with access to the whole ``Service``, which the methods of apps do not get."""

    __slots__ = ("query", "service")

    def __init__(
        self,
        service: Service,
        args: Sequence[JsonValue] = (),
        items: AsyncIterator[Item] | None = None,
    ) -> None:
        self.service = service
        self.query: Sequence[tuple[str, JsonValue]] = ()
        """The query of an HTTP call. No method reads it, but it may hold a wish."""
        super().__init__(self.peer_for(""), args, items)

    @property
    def reads_private(self) -> bool:
        """Whether the caller may learn anything from private messages."""
        return True

    def peer_for(self, app: str) -> Peer:
        """Return the ``Peer`` with which an app answers this caller."""
        return self.service.peer_for(app)

    def arg(self, position: int = 0) -> JsonValue:
        """Return an argument, or None if it is missing."""
        return self.args[position] if position < len(self.args) else None


OwnHandler = Callable[[Service, Any], Awaitable[object] | AsyncIterator[object]]


def own_methods(*handlers: OwnHandler) -> dict[str, Method]:
    """Return a method for each ``async def name(service, request)``; see ``method_table``."""
    return typed_methods(handlers, lambda call: call.service)
