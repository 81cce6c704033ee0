"""Empty objects in public contents: they are valid, but end a feed for the Go implementations.

go-ssb, whose verifier scuttlego shares, indents ``{}`` differently from JavaScript. The signature
then fails, and no later message can follow. Empty lists and encrypted contents are not affected.
"""

from collections.abc import Mapping

from lichen.feed.canonical import JsonValue
from lichen.feed.formats.publishable import is_private

WARNING = "go-ssb and Planetary stop reading a feed at a public message with an empty object ({})"
"""For logs, which are not translated."""


def has_empty_object(content: object) -> bool:
    """Return whether a content is public, and has an empty object at any depth."""
    if not isinstance(content, Mapping) or is_private(dict(content)):
        return False
    values = [*content.values()]
    while values:
        value = values.pop()
        if isinstance(value, Mapping):
            if not value:
                return True
            values += value.values()
        elif isinstance(value, list | tuple):
            values += value
    return False


def without_empty_objects(content: JsonValue) -> JsonValue:
    """Leave the empty objects out of a public content, and those that become empty by that."""
    return _pruned(content) if has_empty_object(content) else content


def _pruned(value: JsonValue) -> JsonValue:
    if isinstance(value, dict):
        return {name: pruned for name, child in value.items() if (pruned := _pruned(child)) != {}}
    if isinstance(value, list):
        return [pruned for child in value if (pruned := _pruned(child)) != {}]
    return value
