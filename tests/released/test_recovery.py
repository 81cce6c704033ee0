"""Requests for shares and a move that a release has begun are finished.

Anna and Ben have each lost their key, and have collected Cleo's share. Fay has moved to a new key.
"""

import pytest
from releases import Release, since
from replay import Machine

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("d883760c"), ids=str, scope="module"),
]


@pytest.mark.parametrize(("owner", "keeper"), [("anna", "fay"), ("ben", "anna")])
def test_a_second_share_brings_the_key_back(
    release: Release, shared_machine: Machine, owner: str, keeper: str
) -> None:
    """Fay has got her share under the key from before her move."""
    ids = release.ids
    request = ids[f"{owner}_request"]
    ((answer,),) = shared_machine.outputs(
        keeper, ["shares", "answer", ids[owner], "--yes", "<<<", request]
    )
    (asked,), _, (identity,) = shared_machine.outputs(
        f"{owner}-lost",
        ["shares", "ask"],
        ["shares", "collect", "--yes", "<<<", answer["answer"]],
        ["whoami"],
    )
    assert asked["request"] == request
    assert identity["id"] == ids[owner]


@pytest.mark.parametrize("home", ["fay", "fay-moving"])
def test_the_new_key_has_what_the_old_one_had(
    release: Release, shared_machine: Machine, home: str
) -> None:
    ids = release.ids
    (move,), messages, letters, bookmarks, (published,) = shared_machine.outputs(
        home,
        ["identity", "move"],
        ["log", "--author", ids["fay"]],
        ["private", ids["anna"]],
        ["bookmark", "list"],
        ["post", "Moved"],
    )
    assert (move["old"], move["new"], move["isClaimed"]) == (ids["old_fay"], ids["fay"], True)
    contents = [message["value"]["content"] for message in messages]
    claim, *public = (content for content in contents if isinstance(content, dict))
    assert (claim["type"], claim["from"]) == ("identity-move", ids["old_fay"])
    assert ids["anna"] in [content.get("contact") for content in public]
    assert "garden" in [content.get("channel") for content in public]
    assert [letter["text"] for letter in letters] == ["Welcome, Fay"]
    assert [bookmark["id"] for bookmark in bookmarks] == [ids["post"]]
    value = published["message"]["value"]
    assert (value["author"], value["previous"]) == (ids["fay"], messages[-1]["key"])
