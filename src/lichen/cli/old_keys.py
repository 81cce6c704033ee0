"""``--anyway``, and the warning that an old key can read; see ``node/old_keys.py``."""

from typing import TYPE_CHECKING

import click

from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.words import WORDS
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError
from lichen.node.old_keys import ANYWAY, OLD_READERS, has_moved, old_key_warning
from lichen.words import Phrase

if TYPE_CHECKING:
    from lichen.api.client import Client


class WarningClient:
    """A client that applies ``--anyway``, and warns if a result says that an old key can read.

    It wraps the client of every command, so that no command has to look for the warning.
    """

    def __init__(self, out: Output, client: "Client") -> None:
        self._out = out
        self._client = client
        self._warned: set[str] = set()

    def __getattr__(self, name: str) -> object:
        return getattr(self._client, name)

    async def call(self, name: str, *args: JsonValue) -> JsonValue:
        """Call an async method. Raises ApiError."""
        try:
            result = await self._client.call(name, *args)
        except ApiError as error:
            if not (is_about_old_key(error) and _has_anyway()):
                raise
            # Not sent at once: the command's other calls may take no such argument.
            result = await self._client.call(name, *args, {ANYWAY: True})
        await self._warn(result[0] if isinstance(result, list) and result else result)
        return result

    async def _warn(self, result: JsonValue) -> None:
        moves = result.get(OLD_READERS) if isinstance(result, dict) else None
        old_keys = sorted(moves.keys() - self._warned) if isinstance(moves, dict) else []
        self._warned.update(old_keys)
        names = Names(self._client)
        await names.learn(old_keys)
        for old_key in old_keys:
            self._out.alert(WORDS.translate(old_key_warning(names.name(old_key))))


def is_about_old_key(error: ApiError) -> bool:
    """Return whether an error refuses to write to a key whose move was accepted."""
    return isinstance(error.message, Phrase) and error.message.template == has_moved("").template


def _has_anyway() -> bool:
    context = click.get_current_context(silent=True)
    source = context.get_parameter_source(ANYWAY) if context else None
    return source is click.core.ParameterSource.COMMANDLINE
