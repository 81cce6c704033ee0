"""The menu of a message: its entries, and their state."""

import re
from collections.abc import Callable
from typing import Any

from lichen.node.interface.paths import segment_of

Visit = Callable[[Any], None]


async def entries(site: Any, key: str) -> list[str]:
    page = (await site.get(f"/message/{segment_of(key)}/menu")).text
    labels = re.findall(r'class="menu-item[^>]*>(.*?)</(?:a|button|summary)>', page)
    return [re.sub("<[^>]*>", "", label) for label in labels]


def test_the_menu_offers_what_fits_the_message_and_follows_its_state(
    visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        own = (await site.call("social.post", {"text": "Mine"}))["message"]["key"]
        other = writer(1)
        reply = other.write(type="post", text="Theirs", root=own, branch=own)
        await site.receive(other)
        common = ["Add bookmark", "Tags", "Follow the thread", "Mute the thread", "Copy link"]
        assert await entries(site, own) == [*common, "Edit", "Delete", "Technical details"]
        *first, block, _details = await entries(site, reply)
        assert (first, block[:15]) == (common, "Mute or block @")

        path = f"/message/{segment_of(reply)}"
        marked = await site.post(f"{path}/bookmark?menu", {})
        assert marked.headers["location"].startswith(f"{path}/menu")
        await site.post(f"/activity/thread/{segment_of(own)}", {"state": "muted"})
        assert {"Remove bookmark", "Unmute the thread"} <= {*await entries(site, reply)}
        await site.post(f"/message/{segment_of(own)}/delete", {})
        assert not {"Edit", "Delete"} & {*await entries(site, own)}
        assert (await site.get(f"{path}/menu")).headers["cache-control"] == "no-store"

    visit(scene)
