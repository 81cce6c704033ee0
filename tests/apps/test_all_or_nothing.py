"""An action with several messages is one transaction, so that a kill leaves no part of it."""

from typing import Any

import pytest

from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service


@pytest.mark.parametrize(("what", "count"), [("group", 4), ("gathering", 3), ("tag", 3)])
def test_one_transaction_has_all_messages(
    visit: Any, writer: Any, monkeypatch: pytest.MonkeyPatch, what: str, count: int
) -> None:
    publish = Service.publish_sealed
    sizes = []

    async def counting(service: Service, texts: Any) -> Any:
        sizes.append(len(texts))
        return await publish(service, texts)

    async def scene(site: Any) -> None:
        anna = writer(1)
        post = anna.write(type="post", text="Bread")
        await site.receive(anna)
        monkeypatch.setattr(Service, "publish_sealed", counting)
        await site.call(
            *{
                "group": ("groups.create", {"name": "Kin", "people": [anna.id]}),
                "gathering": ("gatherings.create", {"title": "Swap", "start": "tomorrow 6pm"}),
                "tag": ("tags.set", {"id": post, "tag": "recipes"}),
            }[what]
        )
        assert sizes == [count]

    visit(scene)


def test_an_invitation_that_is_too_long_begins_no_group(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        with pytest.raises(ApiError):
            await site.call(
                "groups.create", {"name": "Kin", "people": [writer(1).id], "text": "x" * 9000}
            )
        assert site.own_messages() == []

    visit(scene)
