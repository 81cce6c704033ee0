"""Keeps the own feed readable for the Go implementations; see ``feed.empty_objects``.

go-ssb fails to verify a public message that contains an empty object, ``{}``, and then accepts no
later message of that feed. So what Lichen itself composes loses its empty objects. What programs
and installed apps publish is signed as given, with a warning, because only they know whether an
empty object means something.
"""

from collections.abc import Iterable

from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.empty_objects import WARNING, has_empty_object, without_empty_objects
from lichen.feed.formats.sealing import Sequel
from lichen.feed.message import Message
from lichen.node.logs import log


def composed(content: JsonValue | Sequel[JsonValue]) -> JsonValue | Sequel[JsonValue]:
    """Return what to sign for a content of a built-in app or feature.

    A ``Sequel`` is a function that makes a content from the messages signed before it in the same
    transaction. Its result is cleaned when it is called.
    """
    if callable(content):
        return lambda signed: without_empty_objects(content(signed))
    return without_empty_objects(content)


def warn_of_empty_objects(messages: Iterable[Message]) -> None:
    """Log the first of these messages that go-ssb rejects; it reads none after that one."""
    for message in messages:
        # The search spares most messages the parsing, but it also matches braces within a string.
        if b"{}" in message.content and has_empty_object(parse_json(message.content)):
            log.warning("empty-object-published", key=message.key, detail=WARNING)
            return
