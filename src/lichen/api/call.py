"""The call that the peer's own methods get."""

from collections.abc import (
    AsyncIterator,
    Sequence,
)

from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, Item
from lichen.node.service import Service


class OwnCall(Call):
    """A call as the peer's own methods get it."""

    __slots__ = ("service",)

    def __init__(
        self,
        service: Service,
        args: Sequence[JsonValue] = (),
        items: AsyncIterator[Item] | None = None,
    ) -> None:
        super().__init__(service.peer_for(""), args, items)
        self.service = service

    def for_app(self, app: str) -> Call:
        """Return the call as a method of an app gets it."""
        return Call(self.service.peer_for(app), self.args, self.items)
