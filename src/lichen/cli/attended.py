"""Asks on a terminal before the first message after an identity was restored, imported or copied.

See ``node/first_message.py``.
"""

from collections.abc import AsyncIterator
from typing import TYPE_CHECKING

from lichen.cli.output import Output
from lichen.cli.prompt import is_agreed
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.first_message import ATTENDED, UNWARNED

if TYPE_CHECKING:
    from lichen.api.client import Client


class AttendedClient:
    """Shows the warning of a refused call, and repeats the call if the person accepts it."""

    def __init__(self, out: Output, client: "Client") -> None:
        self.is_live = client.is_live
        self._out = out
        self._client = client
        self._prefix = ATTENDED

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        try:
            return await self._client.call(self._prefix + name, *args)
        except ApiError as error:
            self._ask(error)
        return await self._client.call(name, *args)

    async def source(self, name: str, *args: JsonValue) -> AsyncIterator[JsonValue]:
        """Call a source method and yield its items. Raises ApiError."""
        try:
            async for item in self._client.source(self._prefix + name, *args):
                yield item
        except ApiError as error:
            self._ask(error)
            async for item in self._client.source(name, *args):
                yield item

    def binary(self, name: str, *args: JsonValue) -> AsyncIterator[bytes]:
        """Call a source method whose items are bytes. Raises ApiError."""
        return self._client.binary(name, *args)

    def _ask(self, error: ApiError) -> None:
        """Raise ApiError unless the call is to be repeated."""
        if error.message != UNWARNED:
            raise error
        if error.hint:
            for line in WORDS.translate(error.hint).splitlines():
                self._out.alert(line)
            if not is_agreed(_("Publish anyway? [y/N]")):
                raise ApiError("refused", _("Nothing was published."))
        self._prefix = ""
