"""JSON values of structs and phrases, and work that outlives its caller."""

import asyncio
import json
from collections.abc import Coroutine
from typing import cast

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.words import Phrase


def to_json(value: object) -> JsonValue:
    """Return a struct, or anything made of structs, as a plain JSON value."""
    try:
        return cast(
            "JsonValue", msgspec.json.decode(msgspec.json.encode(value, enc_hook=_plain_text))
        )
    except UnicodeEncodeError:  # a message can have a lone surrogate, which msgspec refuses
        text = json.dumps(msgspec.to_builtins(value, enc_hook=_plain_text))
        return cast("JsonValue", json.loads(text, parse_constant=lambda _not_finite: None))


def _plain_text(value: object) -> str:
    assert isinstance(value, Phrase), "everything else is a struct or made of plain values"
    return str(value)


def phrase_json(text: str) -> JsonValue:
    """Return a phrase as JSON, so that a client can translate it; None for a plain text."""
    return to_json(text.to_json()) if isinstance(text, Phrase) else None


async def finish[Got](work: Coroutine[None, None, Got]) -> Got:
    """Await a coroutine, which runs to completion even if the caller is cancelled."""
    task = asyncio.get_running_loop().create_task(work)
    task.add_done_callback(_retrieve_exception)
    return await asyncio.shield(task)


def _retrieve_exception[Got](task: asyncio.Task[Got]) -> None:
    if not task.cancelled():
        task.exception()
