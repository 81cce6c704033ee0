"""The JSON text of a setting in ``local.db``.

A path that is not UTF-8 has lone surrogates, which msgspec neither writes nor reads.
"""

import json

import msgspec

from lichen.feed.canonical import JsonValue


def encode_setting(value: JsonValue) -> str:
    """Return the text of a value."""
    try:
        return msgspec.json.encode(value).decode()
    except UnicodeEncodeError:
        return json.dumps(value)


def parse_setting(text: str) -> JsonValue:
    """Return the value of a text. Raises ``msgspec.DecodeError``."""
    try:
        value: JsonValue = json.loads(text)
    except ValueError as error:
        raise msgspec.DecodeError(str(error)) from error
    return value
