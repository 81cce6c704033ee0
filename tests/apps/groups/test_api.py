"""The typed requests of private groups."""

from collections.abc import Callable
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.appkit.private_requests import WriteToGroup
from lichen.apps.groups import api
from lichen.node.errors import ApiError

Visit = Callable[[Any], None]
SECRET = "the heron stands by the weir"


@pytest.mark.parametrize(
    ("request_type", "members", "wrong"),
    [
        (api.CreateGroup, {"name": [SECRET]}, "name"),
        (api.CreateGroup, {"name": SECRET, "people": SECRET}, "people"),
        (api.LeaveGroup, {"group": None}, "group"),
        (api.LeaveGroup, {"group": SECRET, "anyway": "no"}, "anyway"),
        (api.ListInvitations, {"declined": "no"}, "declined"),
        (api.ListThreads, {"group": SECRET, "limit": 1.5}, "limit"),
        (WriteToGroup, {"group": "Kin", "text": {SECRET: 1}}, "text"),
        (WriteToGroup, {"group": "Kin", "text": SECRET, "asWritten": "no"}, "asWritten"),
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
        group = await site.call("groups.create", {"name": 1984, "people": None, "text": None})
        assert (group["name"], group["invitedBy"], group["last"]) == ("1984", None, None)
        members = {"group": 1984, "text": 7, "root": None, "recps": [group["id"]]}
        preview = await site.call("groups.write", {**members, "dryRun": 1})
        content = {"type": "post", "text": "7", "recps": [group["id"]]}
        assert preview == {"content": content, "group": group["id"], "people": [], "readerCount": 1}
        sent = await site.call("groups.write", {**members, "dryRun": 0})
        assert list(sent) == ["message", "group", "people", "readerCount"]
        assert sent["message"]["value"]["content"].endswith(".box2")

    visit(scene)


def test_no_repr_shows_private_text(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        create = api.CreateGroup(SECRET)
        write = WriteToGroup(SECRET, text=SECRET)
        group, sent = await create.call(client), await write.call(client)
        threads = [thread async for thread in api.ListThreads(group.id).stream(client)]
        assert (group.name, threads[0].messages[0].text) == (SECRET, SECRET)
        assert SECRET not in repr((create, write, group, sent, threads))

    visit(scene)
