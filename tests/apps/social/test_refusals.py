"""Every method refuses an unpublishable content, and dry runs give the same error."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


Play = Callable[[Any], None]
BROKEN = "“text” has a broken character after “Hello ”"
NO_FEED = "recipient 1 in “recps” is not a feed id"
PRIVATE = "it has “recps”, but would not be encrypted here"


@pytest.mark.parametrize(
    ("members", "reason", "acting_reason"),
    [
        ({"text": "Hello \ud83d"}, BROKEN, BROKEN),
        ({"text": "hi", "recps": ["@a"]}, NO_FEED, PRIVATE),
    ],
)
def test_every_way_in_refuses_and_says_why(
    members: Any, reason: str, acting_reason: str, play: Play
) -> None:
    """``publish`` would encrypt a content with ``recps``; the actions of this app never do."""
    content = {"type": "post", **members}

    async def scene(village: Any) -> None:
        for method, request, reason_here in (
            ("publish", content, reason),
            ("lichen.publishMany", [content], reason),
            ("social.post", members, acting_reason),
            ("social.post", {**members, "dryRun": True}, acting_reason),
        ):
            with pytest.raises(ApiError) as caught:
                await village.call(method, request)
            assert caught.value.slug == "invalid", method
            assert caught.value.message == f"Content 1 cannot be published: {reason_here}.", method
        assert await village.own_count() == 0

    play(scene)


def test_names_and_votes_are_checked_as_well(play: Play, anna: Any) -> None:
    async def scene(village: Any) -> None:
        key = anna.write(type="post", text="hello")
        await village.receive(*anna.messages)
        for method, options in (
            ("social.setProfile", {"description": "half \ud83d"}),
            ("social.vote", {"id": key, "recps": [anna.id]}),
            ("social.follow", {"id": anna.id, "recps": [anna.id], "dryRun": True}),
        ):
            with pytest.raises(ApiError, match=r"Content 1 cannot be published: .+\."):
                await village.call(method, options)
        assert await village.own_count() == 0

    play(scene)
