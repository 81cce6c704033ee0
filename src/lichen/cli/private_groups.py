"""The SDK's look-up of a private group, whose result is JSON."""

from typing import TYPE_CHECKING

from lichen.feed.canonical import JsonValue

if TYPE_CHECKING:
    from lichen.api.client import Client


async def find_group(client: "Client", text: str) -> JsonValue:
    """Return the group with this name or id prefix, from ``groups.list``. Raises ApiError."""
    from lichen.appkit.commands.groups import resolve_group  # noqa: PLC0415 (not for --help)
    from lichen.node.values import to_json  # noqa: PLC0415 (not for --help)

    return to_json(await resolve_group(client, text))
