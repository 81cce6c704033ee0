"""The groups of an identity from which the owner has moved."""

from collections.abc import Callable
from typing import Any

import pytest
from earlier import move

from lichen.feed.moves import encode_move
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
WARNING = "Whoever has your old key can read this chat"


def test_a_group_is_history_until_the_new_identity_joins(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        anna.invite(site.own)
        anna.say("Before the move")
        await site.receive(anna.writer)
        group = anna.group.id
        path = f"/groups/{segment_of(anna.group.root)}"
        await site.call("groups.accept", {"group": group})
        await site.call("groups.write", {"group": group, "text": "Mine"})
        await site.get(path)
        old = await move(site)
        peer, page = site.service.peer_for("groups"), (await site.get(path)).text
        assert all(text in page for text in ("Before the move", "Your old identity was in this"))
        assert (page.count("from your old identity"), "<textarea" in page) == (1, False)
        assert await site.call("groups.invitations", {}) == []
        for writing in peer.groups.publish, peer.groups.publish_after_leaving:
            with pytest.raises(ApiError, match="this group"):
                await writing({"type": "post", "text": "No"}, group)

        anna.invite(site.own)
        await site.receive(anna.writer)
        assert "Before the move" in (await site.get(path)).text
        assert WARNING in (await site.get(f"{path}/invitation")).text
        await site.post(f"{path}/invitation", {"act": "accept"})
        (listed,) = await site.call("groups.list", {})
        assert (listed["left"], listed["isExposed"], listed["unread"]) == (False, True, 0)
        await site.call("groups.write", {"group": group, "text": "Back again"})
        page = (await site.get(path)).text
        assert all(text in page for text in ("Back again", WARNING))
        assert anna.id in peer.known()
        assert old.id not in peer.known(), "a thief is no fellow member"

    visit(scene)


def test_a_group_warns_of_a_member_who_has_moved(visit: Visit, member: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        new = writer(2)
        anna.invite(site.own)
        new.write(encode_move(anna.writer.identity, new.id))
        await site.receive(anna.writer, new)
        await site.call("groups.accept", {"group": anna.group.id})
        path = f"/groups/{segment_of(anna.group.root)}"
        warning = "may have the old key"
        assert warning not in (await site.get(path)).text
        await site.call("social.answerMove", anna.id, new.id, "accept")
        assert warning in (await site.get(path)).text

    visit(scene)


def test_an_own_group_and_envelopes_stay_readable(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        group = await site.call("groups.create", {"name": "Family"})
        await site.call("groups.write", {"group": group["id"], "text": "Mine"})
        direct = anna.write_to(site.own, "In an envelope")
        await site.receive(anna.writer)
        await move(site)
        (listed,) = await site.call("groups.list", {})
        assert (listed["name"], listed["isEarlier"], listed["left"]) == ("Family", True, True)
        assert (listed["last"]["text"], listed["last"]["earlier"]) == ("Mine", "from")
        assert site.service.peer_for("").private.get(direct).is_earlier

    visit(scene)
