"""JSON values of structs and phrases.

The local API sends plain JSON values, so the results of methods pass through ``to_json``. A
``Phrase`` is an English text that also keeps its template and values, so that it can be translated
later.
"""

import json
from typing import cast

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.words import Phrase


def to_json(value: object) -> JsonValue:
    """Return a struct, or anything made of structs, as a plain JSON value.

    A ``Phrase`` becomes its English text, and a number that is not finite becomes None.
    """
    try:
        return cast(
            "JsonValue", msgspec.json.decode(msgspec.json.encode(value, enc_hook=_plain_text))
        )
    except UnicodeEncodeError:  # a message can have a lone surrogate, which msgspec refuses
        text = json.dumps(msgspec.to_builtins(value, enc_hook=_plain_text))
        # JSON has no NaN or infinity. msgspec writes null for them, so do the same here.
        return cast("JsonValue", json.loads(text, parse_constant=lambda _not_finite: None))


def _plain_text(value: object) -> str:
    assert isinstance(value, Phrase), "everything else is a struct or made of plain values"
    return str(value)


def phrase_json(text: str) -> JsonValue:
    """Return a phrase as JSON, so that a client can translate it; None for a plain text."""
    return to_json(text.to_json()) if isinstance(text, Phrase) else None
