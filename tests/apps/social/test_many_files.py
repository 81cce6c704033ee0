"""A post that is too large because of its files says so."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError

LINKS = [f"![]({blob_id_from_bytes(bytes([number]) * 32)})" for number in range(60)]


def test_the_larger_cause_is_named_and_the_advice_works(play: Callable[[Any], None]) -> None:
    async def scene(village: Any) -> None:
        async def post(text: str, links: list[str]) -> None:
            await village.call("social.post", {"text": "\n\n".join([text, *links])})

        with pytest.raises(ApiError, match="characters too long"):
            await post("a" * 7600, LINKS[:2])
        with pytest.raises(ApiError, match="too many files") as caught:
            await post("Look", LINKS)
        surplus = int(re.findall(r"Remove (\d+) files", caught.value.hint)[0])
        with pytest.raises(ApiError, match="too many files"):
            await post("Look", LINKS[surplus - 1 :])
        await post("Look", LINKS[surplus:])

    play(scene)
