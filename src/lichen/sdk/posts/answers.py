"""What a method answers that publishes a public message."""

from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.net.runs import encode_key_value
from lichen.store.log import Stored


def published(stored: Stored | None) -> dict[str, JsonValue]:
    """Return ``{message}``, or ``{already: true}`` if there was nothing to publish."""
    if stored is None:
        return {"already": True}
    return {"message": parse_json(encode_key_value(stored))}
