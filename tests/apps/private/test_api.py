"""The typed requests of private conversations."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.appkit.private_requests import WritePrivately
from lichen.apps.private import api
from lichen.node.errors import ApiError

Visit = Callable[[Any], None]
SECRET = "the heron stands by the weir"


@pytest.mark.parametrize(
    ("request_type", "members", "wrong"),
    [
        (WritePrivately, {"people": SECRET}, "people"),
        (WritePrivately, {"people": [], "text": [SECRET]}, "text"),
        (WritePrivately, {"people": [], "text": SECRET, "dryRun": "no"}, "dryRun"),
        (WritePrivately, {"people": [], "mentions": [SECRET]}, "mentions"),
        (api.ReadConversation, {"limit": 1}, "people"),
        (api.ListConversations, {"limit": "1"}, "limit"),
        (api.MarkRead, {"people": {SECRET: 1}}, "people"),
    ],
)
def test_a_wrong_type_names_the_member_and_quotes_nothing(
    request_type: Any, members: dict[str, Any], wrong: str
) -> None:
    with pytest.raises(ApiError, match=rf"`{wrong}\b") as raised:
        request_type.parse([members])
    assert raised.value.slug == "usage"
    assert SECRET not in f"{raised.value!r} {raised.value.__cause__!r}"


def test_loose_forms_work_and_recps_makes_nothing_public(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(1).id]
        members = {"people": people, "text": 7, "root": None, "recps": people}
        preview = await site.call("private.write", {**members, "dryRun": 1})
        readers = sorted([site.own, *people])
        content = {"type": "post", "text": "7", "private": True, "to": readers, "recps": readers}
        unreachable = {people[0]: "no-route"}
        assert preview == {"content": content, "people": people, "unreachable": unreachable}
        sent = await site.call("private.write", {**members, "dryRun": 0})
        assert list(sent) == ["message", "people", "unreachable"]
        assert sent["people"] == people
        assert sent["message"]["value"]["content"].endswith(".box")

    visit(scene)


def test_no_repr_shows_private_text(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        request = WritePrivately([site.own], text=SECRET)
        sent, listed = await request.call(client), await api.ListConversations().call(client)
        assert listed[0].last is not None
        assert listed[0].last.text == SECRET
        assert SECRET not in repr((request, sent, listed, listed[0].last))

    visit(scene)


def test_half_a_surrogate_pair_breaks_no_list(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        seal(anna, [site.own], text="half \ud83d")
        await site.receive(anna)
        (listed,) = await site.call("private.conversations")
        assert listed["last"]["text"].startswith("half ")

    visit(scene)
