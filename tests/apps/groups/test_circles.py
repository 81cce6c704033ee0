"""A private circle as one thing: its invitation, its chat, and its row under Chats."""

import re
from collections.abc import Callable
from types import SimpleNamespace
from typing import Any

import pytest

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles.api import GetCircle
from lichen.apps.groups import work
from lichen.apps.groups.pages.invitations import watch_waiting
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.people.abouts import encode_follow
from lichen.sdk.testing import peers

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
ACCEPT = {"act": "accept"}


def chat_of(member: Any) -> str:
    return f"/groups/{segment_of(member.group.root)}"


def page_of(circle: str) -> str:
    return f"/circles/{segment_of(circle)}"


def words_of(page: Any) -> str:
    """Return what a page shows or reads aloud."""
    labels = re.findall(r'(?:aria-label|placeholder|title)="([^"]*)"', page.text)
    return " ".join([*re.sub(r"<[^>]*>", " ", page.text).split(), *labels])


def name_group(creator: Any, name: str) -> None:
    creator.say(type="about", about=creator.group.root, name=name)


def ask(member: Any, circle: str, founder: Any) -> None:
    member.say(type="circle-member", circle=circle, joined=True, founder=founder.id)


def joined(site: Any) -> list[str]:
    return [circle.id for circle in site.service.peer_for("groups").circles.joined()]


async def receive(site: Any, *members: Any) -> None:
    await site.service.publish([encode_follow(person.id) for person in members])
    await site.receive(*(person.writer for person in members))


def test_one_press_joins_and_a_second_signs_nothing(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        name_group(ana, "Mill Lane")
        circle = ana.say(type="circle", name="Mill Lane")
        ana.invite(member(2).id)
        ana.invite(site.own, member(3).id, text="Mill Lane")
        ana.say(type="circle", circle=circle, after=circle, name="<i>Mill Road")
        await receive(site, ana)
        path = f"{chat_of(ana)}/invitation"
        count = len(site.own_messages())
        for page_path in ("/", "/private", "/circles", path):
            page = await site.get(page_path)
            assert "invites you to the circle &lt;i&gt;Mill Road" in words_of(page), page_path
            assert f'action="{path}"' in page.text
        for _ in range(2):
            assert (await site.post(path, ACCEPT)).headers["location"] == page_of(circle)
            assert (joined(site), len(site.own_messages())) == ([circle], count + 2)
        await site.call("circles.leave", {"circle": circle})
        peer = site.service.peer_for("groups")
        await work.on_sync(peer)
        assert (joined(site), peer.note(work.JOINING)) == ([], None)
        form = await site.get((await site.get(f"{chat_of(ana)}/leave")).headers["location"])
        assert "Leave for good" in form.text
        assert "stay in the chat" not in form.text

    visit(scene)


def test_an_invitation_that_has_changed_is_shown_again(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        ana.invite(site.own)
        await receive(site, ana)
        path = f"{chat_of(ana)}/invitation"
        count = len(site.own_messages())

        async def form() -> dict[str, str]:
            (seen,) = re.findall(r'name="seen" value="(\w+)"', (await site.get(path)).text)
            return {**ACCEPT, "seen": seen}

        for_group = await form()
        circle = ana.say(type="circle", name="Mill Lane")
        await site.receive(ana.writer)
        assert (await site.post(path, for_group)).headers["location"] == path
        assert len(site.own_messages()) == count
        await site.post(path, await form())
        assert joined(site) == [circle]

    visit(scene)


def test_other_readers_are_named_before_anything_is_signed(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        uncle = member(2)
        uncle.writer.write(type="about", about=uncle.id, name="Otto")
        name_group(ana, "Family")
        ana.invite(uncle.id, text="Family")
        ana.say(type="circle", name="Kitchen")
        garden = ana.say(type="circle", name="Garden")
        ana.invite(site.own, text="Garden")
        await receive(site, ana, uncle)
        path = f"{chat_of(ana)}/invitation"
        count = len(site.own_messages())
        assert (await site.post(path, ACCEPT)).headers["location"] == path
        assert "including Otto ." in words_of(await site.get(path))
        with pytest.raises(ApiError, match="including Otto"):
            await site.call("groups.acceptCircle", {"circle": "gar"})
        assert len(site.own_messages()) == count
        await site.post(path, {**ACCEPT, "anyway": "yes"})
        assert joined(site) == [garden]
        assert "<bdi>Family</bdi></h1>" in (await site.get(chat_of(ana))).text
        await site.call("groups.write", {"group": "Family", "text": "Supper"})
        assert "Family · Private" in words_of(await site.get("/search?q=supper"))
        assert "Leave for good" not in (await site.get(f"{page_of(garden)}/settings")).text
        await site.post(f"{page_of(garden)}/leave", {"anyway": "on"})
        assert joined(site) == [garden]

    visit(scene)


@pytest.mark.parametrize("surprise", ["", "reader", "name", "cancel"])
def test_a_circle_that_arrives_after_a_restart_is_joined_if_it_is_as_shown(
    visit: Visit, member: Any, surprise: str
) -> None:
    ana = member(1)
    ben = member(2, ana.group)
    path = f"{chat_of(ana)}/invitation"
    circles = []

    async def watched(site: Any) -> object:
        query = {"of": segment_of(ana.group.root)}
        asking: Any = SimpleNamespace(peer=site.service.peer_for("groups"), query=query)
        return await watch_waiting(asking)

    async def before(site: Any) -> None:
        await receive(site, ana)
        name_group(ana, "Mill Lane")
        if surprise == "reader":
            ana.invite(member(3).id)
        circles.append(ana.say(type="circle", name="Mill Lane"))
        ask(ben, circles[0], ana)
        ben.invite(site.own, text="Choir" if surprise == "name" else "Mill Lane")
        await receive(site, ben)
        assert (await site.post(path, ACCEPT)).headers["location"] == path
        assert "You join as soon as" in (await site.get("/private")).text
        assert 'data-waiting="waiting"' in (await site.get(path)).text
        assert await watched(site) == {"text": "waiting"}
        if surprise == "cancel":
            await site.post(path, {"act": "decline"})

    async def after(site: Any) -> None:
        await site.receive(ana.writer)
        await work.on_sync(site.service.peer_for("groups"))
        assert joined(site) == ([] if surprise else circles)
        assert await watched(site) is None
        if surprise in {"reader", "name"}:
            assert 'value="accept"' in (await site.get(path)).text
            await site.post(path, {**ACCEPT, "anyway": "yes"})
        if surprise != "cancel":
            assert (await site.get(path)).headers["location"] == page_of(circles[0])

    visit(before)
    visit(after)


def test_invitation_and_chat_follow_a_deputy_but_no_namesake(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        ana = member(1)
        ben = member(2, ana.group)
        mal = member(3, ana.group)
        name_group(ana, "Mill Lane")
        old = ana.say(type="circle", name="Mill Lane", add=[ben.id, mal.id], deputy=ben.id)
        ana.invite(ben.id, mal.id)
        ask(ben, old, ana)
        mal.say(type="circle", name="Mill Lane", continues=old, add=[ben.id, site.own])
        new = ben.say(type="circle", name="Mill Lane", continues=old)
        ben.invite(site.own, text="Mill Lane")
        await receive(site, ana, mal, ben)
        assert (await site.call("groups.acceptCircle", {"circle": "mill"}))["circle"] == new
        assert f'heading" href="{page_of(new)}"' in (await site.get(chat_of(ana))).text

    visit(scene)


def test_chats_are_one_list_with_the_newest_first(
    visit: Visit, member: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.private.queries.LISTED_MAX", 2)

    async def scene(site: Any) -> None:
        ana = member(1)
        ana.invite(site.own)
        ana.say("line one")
        await receive(site, ana)
        await site.call("groups.accept", {"group": ana.group.id})
        await site.call("private.write", {"people": [ana.id], "text": "line two"})
        await site.call("circles.create", {"name": "Choir", "private": True})
        await site.call("groups.write", {"group": "Choir", "text": "line three"})
        first, second = [(await site.get(f"/private?after={n}")).text for n in (0, 2)]
        assert re.findall(r">line (\w+)<", first + second) == ["three", "two", "one"]
        assert '"private.unread,groups.unread">1<' in first
        assert 'href="/groups/new"' in first
        (newest,) = re.findall(r'name="newest" value="(\d+)"', first)
        ana.say("unseen")
        await site.receive(ana.writer)
        await site.post("/private/read", {"newest": newest})
        assert [listed["unread"] for listed in await site.call("groups.list")] == [1, 0]

    visit(scene)


def test_a_member_of_a_circle_never_meets_the_word_group() -> None:
    with peers(2) as (ana, ben):
        created: Any = ana.call(
            "circles.create", {"name": "Mill", "private": True, "people": [ben.id]}
        )
        circle = {"circle": created["id"]}
        home = page_of(created["id"])
        accepted = ben.run("circle", "accept", "mill")
        assert accepted.stdout.strip() == created["id"]
        assert "accepted the invitation" in accepted.stderr
        ana.call("circles.admit", {**circle, "people": [ben.id]})
        ana.call("circles.change", {**circle, "name": "Mill Road"})
        ben.get(home)
        poll: Any = ana.call("polls.ask", {**circle, "kind": "proposal", "title": "A ladder?"})
        (group,) = ben.call(ListGroups())
        assert group.unread == 1
        ben.post(f"/questions/{segment_of(poll['id'])}/card", {"choice": "0"})
        assert ben.call(ListGroups())[0].unread == 0

        chat = f"/groups/{segment_of(group.root)}"
        page = ben.get(chat).text
        assert f'href="{home}"><bdi>Mill Road</bdi>' in page
        assert (
            f'"/questions/new"><input type="hidden" name="circle" value="{created["id"]}"' in page
        )
        assert '<a href="/private" aria-current="page">' in page
        pages = [ben.get(f"{chat}/{suffix}") for suffix in ("people", "invite", "leave")]
        assert all(response.path.startswith(f"{home}/") for response in pages)
        paths = [
            "/",
            "/private",
            "/groups",
            "/circles",
            "/activity",
            "/search?q=ladder",
            home,
            chat,
        ]
        paths += [
            f"/questions/{segment_of(poll['id'])}",
            f"/moderation/{segment_of(ana.id)}/remove",
        ]
        pages += map(ben.get, paths)
        pages += [
            ben.post(form_path, circle) for form_path in ("/questions/new", "/gatherings/compose")
        ]
        assert "Hand it over" in ana.post(f"{home}/leave", {"anyway": "on"}).text
        ben.call("circles.create", {"name": "Shed", "group": group.id})
        pages.append(ben.post(f"{home}/leave", {}))
        assert "You are also in Shed" in pages[-1].text
        pages += [ben.post(f"{home}/leave", {"anyway": "on"}) for _ in range(2)]
        assert "no longer in this circle" in ben.get("/private").text
        assert ben.call(GetCircle(created["id"])).role == "outsider"
        pages.append(ben.post(chat, {"act": "send", "text": "Hello?"}))
        # The menu of Chats offers to start one.
        texts = [words_of(response).replace("New group", "") for response in pages]
        assert re.findall(r"(?i).{0,50}\bgroups?\b", "\n".join(texts)) == []
