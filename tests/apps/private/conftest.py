"""Fixtures that write private messages as other programs do, and follow their authors."""

import json
import os
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.private.cutoff import first_use_ms
from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.people.abouts import encode_follow


@pytest.fixture
def seal() -> Callable[..., Any]:
    """Return a function that writes a private message as a writer, and returns its id."""

    def write(writer: Any, feeds: list[str], **content: Any) -> Any:
        body = {"recps": feeds, "type": "post", **content}
        if body["recps"] is None:
            del body["recps"]
        box = box1(
            json.dumps(body).encode(),
            [writer.id, *feeds],
            nonce=os.urandom(24),
            one_time_secret=os.urandom(32),
            body_key=os.urandom(32),
        )
        return writer.write(json.loads(encode_boxed(Boxed(BoxKind.BOX1, box))))

    return write


@pytest.fixture
def follow() -> Callable[..., Any]:
    """Return a coroutine function with which the owner of a new identity follows some writers."""

    async def publish(site: Any, *writers: Any) -> None:
        first_use_ms(site.service.peer_for("private"))  # else the identity counts as imported
        await site.service.publish([encode_follow(person.id) for person in writers])

    return publish
