"""The pages of groups, from an invitation to leaving."""

import html
import re
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit

import msgspec
import pytest

from lichen.api.client import OfflineClient
from lichen.apps.groups import news
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.people.abouts import encode_follow
from lichen.words import N_

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
SECRET = "the heron stands by the weir"


def path_of(member: Any) -> str:
    return f"/groups/{segment_of(member.group.root)}"


async def join(site: Any, *members: Any) -> None:
    """Receive the members' messages, and accept their invitation."""
    await site.receive(*(person.writer for person in members))
    answer = await site.post(f"{path_of(members[0])}/invitation", {"act": "accept"})
    assert answer.headers["location"] == path_of(members[0])


async def create(site: Any, name: str, **fields: str) -> str:
    """Start a group; return its path."""
    answer = await site.post("/groups/new", {"act": "begin", "name": name, **fields})
    return str(answer.headers["location"])


async def say(site: Any, path: str, text: str, **fields: str) -> Any:
    return await site.post(path, {"text": text, "act": "send", **fields})


async def stream(site: Any, name: str, **request: Any) -> list[Any]:
    return [item async for item in OfflineClient(site.service).source(name, request)]


def count_in(page: Any) -> int:
    match = re.search(r'data-watch="[^"]*groups.unread"( hidden)?>(\d+)<', page.text)
    assert match is not None
    return int(match[2])


def test_the_form_for_a_new_group_explains_groups(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        assert 'href="/groups/new"' in (await site.get("/private")).text
        assert "Whoever joins later can read everything" in (await site.get("/groups/new")).text

    visit(scene)


def test_a_group_is_created_with_a_name_and_selected_people(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        anna.write(type="about", about=anna.id, name="Anna")
        bert.write(type="about", about=bert.id, name="Bert")
        await site.receive(anna, bert)
        field = f"to-{segment_of(anna.id)}"
        search = await site.post("/groups/new", {"name": "Kin", "act": "find", "find": "anna"})
        assert f'name="{field}" value="yes">' in search.text
        assert 'value="Kin"' in search.text
        assert 'value="anna"' in search.text
        second_search = await site.post(
            "/groups/new", {"act": "find", "find": "Bert", field: "yes"}
        )
        assert f'name="{field}" value="yes" checked>' in second_search.text
        path = await create(site, "Kin", **{field: "yes"})
        page = (await site.get(path)).text
        assert re.search(r"<bdi>Kin</bdi></h1>.*2 members can read this", page)
        (group,) = await site.call("groups.list")
        assert (group["name"], set(group["members"])) == ("Kin", {site.own, anna.id})
        assert all(isinstance(content, str) for content in site.own_messages())

    visit(scene)


def test_a_group_without_a_name_is_refused(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        answer = await site.post("/groups/new", {"act": "begin", "name": " \u202e ", "text": "Hi"})
        assert answer.status_code == 400
        assert "A group needs a name." in answer.text
        assert ">\nHi</textarea>" in answer.text
        assert site.own_messages() == []

    visit(scene)


def test_a_failed_invitation_is_reported_and_creates_no_second_group(
    visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna")
        await site.receive(anna)
        people = {f"to-{segment_of(feed)}": "yes" for feed in (site.own, anna.id)}
        answer = await site.post("/groups/new", {"act": "begin", "name": "Kin", **people})
        assert answer.status_code == 400
        assert "This person is in the group already." in answer.text
        (group,) = await site.call("groups.list")
        path = f"/groups/{segment_of(group['root'])}"
        assert f'action="{path}/invite"' in answer.text
        fields = {"act": "invite", f"to-{segment_of(anna.id)}": "yes"}
        assert (await site.post(f"{path}/invite", fields)).headers["location"] == f"{path}/people"
        (group,) = await site.call("groups.list")
        assert group["members"] == [site.own, anna.id]
        bert = {"group": group["id"], "people": [writer(2).id]}
        with pytest.raises(ApiError, match="characters too long"):
            await site.call("groups.invite", {**bert, "text": "word " * 2000})
        await site.call("groups.invite", {**bert, "text": "half a pair \ud83d"})
        nobody = await site.post(f"{path}/invite", {"act": "invite"})
        assert "Choose at least one person to invite." in nobody.text

    visit(scene)


@pytest.mark.main_path("groups")
def test_only_members_read_threads_and_replies(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = await create(site, "Kin")
        answer = await say(site, path, f"# News\n\n{SECRET}")
        assert urlsplit(answer.headers["location"]).path == path
        page = (await site.get(path)).text
        assert f"<p>{SECRET}</p>" in page
        thread = answer.headers["location"].replace("#m-", "/thread/")
        answer = await say(site, thread, "Where does it stand?")
        assert urlsplit(answer.headers["location"]).path == thread
        page = (await site.get(thread)).text
        assert page.index(SECRET) < page.index("Where does it stand?")
        (group,) = await site.call("groups.list")
        (listed_thread,) = await stream(site, "groups.threads", group=group["id"])
        root, reply = listed_thread["messages"]
        assert (listed_thread["count"], reply["root"]) == (2, root["key"])
        assert all(isinstance(content, str) for content in site.own_messages())

    visit(scene)


def test_a_name_becomes_a_mention_and_an_ambiguous_one_is_queried(
    visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        other = writer(2)
        for namesake in (anna, other):
            namesake.write(type="about", about=namesake.id, name="Anna")
            await site.receive(namesake)
        await site.service.publish(
            [
                {"type": "contact", "contact": namesake.id, "following": True}
                for namesake in (anna, other)
            ]
        )
        path = await create(site, "Kin")
        count = len(site.own_messages())
        question = await say(site, path, "Thank you, @Anna and @Zoe")
        assert "This is not sent yet." in question.text
        assert "Not recognised as a mention:" in question.text
        assert len(site.own_messages()) == count
        sent = await say(site, path, "Thank you, @Anna", **{"who Anna": anna.id})
        assert sent.status_code == 303
        (group,) = await site.call("groups.list")
        assert group["last"]["text"] == f"Thank you, [@Anna]({anna.id})"
        message = {"group": group["id"], "text": "@Anna"}
        with pytest.raises(ApiError, match="Several people match @Anna"):
            await site.call("groups.write", message)
        look = await site.call("groups.write", {**message, "dryRun": True})
        assert look["named"][0]["isOpen"]
        written = await site.call("groups.write", {**message, "mentions": {"Anna": other.id}})
        opened = await site.call("get", {"id": written["message"]["key"], "private": True})
        assert [mention["link"] for mention in opened["content"]["mentions"]] == [other.id]

    visit(scene)


def test_a_file_is_previewed_and_encrypted(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = await create(site, "Kin")
        count = len(site.own_messages())
        fields = {"text": "The list", "act": "send"}
        looked = await site.post(path, fields, files={"files": ("list.txt", SECRET.encode())})
        assert "As they will see it" in looked.text
        assert len(site.own_messages()) == count
        text = re.search(r"<textarea[^>]*>\n(.*?)</textarea>", looked.text, re.DOTALL)
        assert text is not None
        attached = re.search(r'name="attached" value="([^"]+)"', looked.text)
        assert attached is not None
        await say(site, path, html.unescape(text[1]), attached=html.unescape(attached[1]))
        (group,) = await site.call("groups.list")
        assert re.search(r"\[list.txt\]\(&.*\?unbox=.*\.boxs\)", group["last"]["text"])
        assert 'download="list.txt"' in (await site.get(path)).text
        blobs = site.service.home.directory / "blobs"
        files = [file.read_bytes() for file in blobs.rglob("*") if file.is_file()]
        assert files
        assert not any(SECRET.encode() in data for data in files)

    visit(scene)


def test_an_invitation_says_who_sends_it_and_who_started_the_group(
    visit: Visit, member: Any, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        anna.writer.write(type="about", about=anna.id, name="Anna")
        bert.writer.write(type="about", about=bert.id, name="Bert")
        anna.invite(bert.id)
        anna.say(SECRET)
        bert.invite(site.own, text="Kin\n\nCome **in**")
        await site.service.publish([encode_follow(bert.id)])
        await site.receive(anna.writer, bert.writer)
        listed = await site.get("/groups")
        assert count_in(listed) == 1
        assert "Kin Come" in listed.text
        moved = await site.get(path_of(anna))
        page = (await site.get(moved.headers["location"])).text
        assert re.search(r"<bdi>Bert</bdi></a> invites you.", page)
        assert re.search(r"<bdi>Anna</bdi></a> started the group.", page)
        assert "<strong>in</strong>" in page
        assert SECRET not in page
        assert (await site.get(f"{path_of(anna)}/people")).status_code == 404
        await join(site, anna)
        assert SECRET in (await site.get(path_of(anna))).text
        assert path_of(anna) in (await site.get("/private")).text
        people = (await site.get(f"{path_of(anna)}/people")).text
        assert "started the group" in people
        assert people.count("invited by") == 2
        carl = writer(3)
        carl.write(type="about", about=carl.id, name="Carl")
        await site.receive(carl)
        search = await site.post(f"{path_of(anna)}/invite", {"act": "find", "find": "carl"})
        assert "1 person cannot be invited" in search.text
        assert "does not follow whoever created the group" in search.text
        assert f'name="to-{segment_of(carl.id)}"' not in search.text

    visit(scene)


def test_a_declined_invitation_can_be_sent_again_and_accepted(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        path = f"{path_of(anna)}/invitation"
        await site.service.publish([encode_follow(anna.id)])
        for _ in range(2):
            anna.invite(site.own)
            await site.receive(anna.writer)
            assert count_in(await site.get("/groups")) == 1
            answer = await site.post(path, {"act": "decline"})
            assert answer.headers["location"] == "/groups"
            page = await site.get("/groups")
            assert "No open invitations" in page.text
            assert count_in(page) == 0
        assert path in page.text.partition("Declined invitations")[2]
        assert "You declined this invitation." in (await site.get(path)).text
        await site.call("groups.decline", {"group": anna.group.id})
        assert len(site.own_messages()) == 3
        await join(site, anna)
        assert "Declined invitations" not in (await site.get("/groups")).text

    visit(scene)


def test_a_decline_that_names_no_invitation_answers_those_before_it(
    visit: Visit, member: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        anna.invite(site.own)
        await site.receive(anna.writer)
        decline = {"type": "group/decline", "group": anna.group.id}
        await site.call("private.publish", decline, [site.own])
        assert await site.call("groups.invitations") == []
        await site.call("groups.accept", {"group": anna.group.id})
        assert len(await site.call("groups.list")) == 1

    visit(scene)


def test_only_people_who_have_not_written_can_be_invited_again(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        cleo = member(3, anna.group)
        anna.invite(site.own, bert.id, cleo.id)
        bert.say("Here")
        cleo.writer.write(type="contact", contact=anna.id, following=True)
        await join(site, anna, bert, cleo)
        search = await site.post(f"{path_of(anna)}/invite", {"act": "find", "find": cleo.id})
        assert "has not written yet" in search.text
        await site.call("groups.invite", {"group": anna.group.id, "people": [cleo.id]})
        with pytest.raises(ApiError, match="already"):
            await site.call("groups.invite", {"group": anna.group.id, "people": [bert.id]})

    visit(scene)


def test_leaving_lists_what_is_unsettled(visit: Visit) -> None:
    async def open_in_group(_peer: Any, _group: str) -> list[Any]:
        return [N_("You owe {what}.", what="<8 h>")]

    async def scene(site: Any) -> None:
        first, *others = site.service.apps
        site.service.apps = [msgspec.structs.replace(first, open_in_group=open_in_group), *others]
        path = f"{await create(site, 'Kin')}/leave"
        assert "You owe &lt;8 h&gt;." in (await site.get(path)).text
        assert (await site.post(path, {})).status_code == 400
        with pytest.raises(ApiError, match="You owe"):
            await site.call("groups.leave", {"group": "Kin"})
        await site.post(path, {"anyway": "on"})
        assert (await site.call("groups.list"))[0]["left"] is True

    visit(scene)


def test_unread_groups_come_first_and_are_counted_until_they_are_read(
    visit: Visit, member: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2)
        roots = []
        for inviter, text in ((anna, "from anna"), (bert, "from bert")):
            inviter.invite(site.own)
            roots.append(inviter.say(text))
            await join(site, inviter)
        assert count_in(await site.get("/people")) == 2
        await site.get(f"{path_of(bert)}/thread/{segment_of(roots[1])}")
        assert count_in(await site.get("/people")) == 1
        page = (await site.get("/groups")).text
        assert page.index("from anna") < page.index("from bert")
        await site.get(path_of(anna))
        assert count_in(await site.get("/people")) == 0
        anna.say("and again")
        await site.receive(anna.writer)
        assert count_in(await site.get("/people")) == 1
        assert count_in(await site.get(path_of(anna))) == 0

    visit(scene)


def test_what_only_looks_like_a_message_to_the_group_is_not_in_it(
    visit: Visit, member: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        anna.invite(site.own)
        anna.say("for all of us")
        anna.whisper(site.own, "for you alone")
        await join(site, anna)
        page = (await site.get(path_of(anna))).text
        assert "for all of us" in page
        assert "for you alone" not in page

    visit(scene)


def test_whoever_writes_with_a_key_that_was_passed_on_is_no_member(
    visit: Visit, member: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        carl = member(3, anna.group)
        anna.invite(site.own)
        anna.say("from anna")
        await join(site, anna)
        assert "not a member" not in (await site.get(path_of(anna))).text
        carl.say("from carl")
        await site.receive(carl.writer)
        page = (await site.get(path_of(anna))).text
        assert page.count("not a member") == 1
        (marked,) = (article for article in page.split("<article") if "not a member" in article)
        assert "<p>from carl</p>" in marked

    visit(scene)


def test_leaving_is_final_and_ends_writing_but_not_reading(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        anna.invite(site.own)
        anna.say(SECRET)
        await join(site, anna)
        page = (await site.get(f"{path_of(anna)}/leave")).text
        assert "Leaving is final: nobody can invite you to this group again." in page
        await site.post(f"{path_of(anna)}/leave", {})
        page = (await site.get(path_of(anna))).text
        assert SECRET in page
        assert "You are no longer in this group." in page
        assert "<textarea" not in page
        answer = await say(site, path_of(anna), "One more thing")
        assert answer.status_code == 400
        assert "You are no longer in this group." in answer.text

    visit(scene)


def test_malformed_paths_and_forms_are_refused_with_a_reason(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = await create(site, "Kin")
        count = len(site.own_messages())
        nobody = "A" * 43
        for wrong in (
            "/groups/x",
            f"/groups/{nobody}",
            f"{path}/thread/{nobody}",
            f"{path}/thread/x",
        ):
            for answer in (await site.get(wrong), await say(site, wrong, "Hello")):
                assert answer.status_code in {400, 404}, wrong
                assert '<div class="notice' in answer.text
        assert "A message needs a text." in (await say(site, path, " \n ")).text
        assert (await site.get(f"{path}?before=x-9&after=-1")).status_code == 200
        assert (await site.post(f"{path}/people", {"name": "\x07"})).status_code == 400
        long = await say(site, path, "word " * 2000)
        assert long.status_code == 400
        assert long.text.count("word ") >= 2000
        assert "characters too long." in long.text
        (group,) = await site.call("groups.list")
        for text in ("half a pair \ud83d", "word " * 2000):
            with pytest.raises(ApiError) as refused:
                await site.call("groups.write", {"group": group["id"], "text": text})
            assert refused.value.slug == "invalid"
        assert len(site.own_messages()) == count

    visit(scene)


def test_what_is_measured_as_short_enough_can_be_published(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await create(site, "Kin")
        (group,) = await site.call("groups.list")
        request = {"group": group["id"], "dryRun": True}
        fits = 1
        too_long = 8192
        while too_long - fits > 1:
            middle = (fits + too_long) // 2
            try:
                await site.call("groups.write", {**request, "text": "a" * middle})
                fits = middle
            except ApiError:
                too_long = middle
        assert fits > 5000
        await site.call("groups.write", {**request, "text": "a" * fits, "dryRun": False})
        (group,) = await site.call("groups.list")
        assert group["last"]["text"] == "a" * fits

    visit(scene)


def test_programs_may_refer_to_a_group_by_a_unique_name(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await create(site, "Kin")
        written = await site.call("groups.write", {"group": "kin", "text": "Hello"})
        assert written["people"] == []
        await create(site, "KIN")
        with pytest.raises(ApiError, match="Several groups are called kin"):
            await site.call("groups.write", {"group": "kin", "text": "Hello"})
        for nothing in ("", 7, "folk"):
            with pytest.raises(ApiError, match="You are in no group"):
                await site.call("groups.leave", {"group": nothing})

    visit(scene)


def test_text_by_others_is_escaped(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        evil = '"><script>alert(1)</script>{{ 7 * 7 }}'
        anna.writer.write(type="about", about=anna.id, name=evil)
        anna.invite(site.own, text=evil)
        await site.service.publish([encode_follow(anna.id)])
        link = "[x](javascript:alert(1)) ![y](https://example.org/y)"
        root = anna.say(f"{evil} {link}", contentWarning=evil)
        anna.say(f"{evil} {link}", root=root, branch=root)
        anna.say(type="about", about=anna.group.root, name=evil)
        await site.receive(anna.writer)
        before = [await site.get("/groups"), await site.get(f"{path_of(anna)}/invitation")]
        await join(site, anna)
        path = path_of(anna)
        paths = ["/groups", path, f"{path}/thread/{segment_of(root)}"]
        paths += [f"{path}/{name}" for name in ("people", "invite", "leave")]
        for page in [*before, *[await site.get(page_path) for page_path in paths]]:
            assert page.status_code == 200
            assert html.escape("<script>alert(1)</script>{{ 7 * 7 }}") in page.text
            assert "<script>alert" not in page.text
            assert 'href="javascript' not in page.text
            assert 'src="https://example.org' not in page.text

    visit(scene)


def test_a_resubmitted_form_publishes_only_once(
    visit: Visit,
) -> None:
    async def scene(site: Any) -> None:
        path = await create(site, "Kin")
        count = len(site.own_messages())
        first = await say(site, path, "Once", since=str(count), once="a")
        again = await say(site, path, "Once", since=str(count), once="b")
        assert first.headers["location"] == again.headers["location"]
        assert len(site.own_messages()) == count + 1

    visit(scene)


def test_a_draft_is_saved_per_thread_until_it_is_sent(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = await create(site, "Kin")
        since = str(len(site.own_messages()))
        typed = {"text": "half a thought", "draft": "word", "since": since}
        assert (await site.post(f"{path}/draft", typed)).status_code == 200
        page = (await site.get(path)).text
        assert ">\nhalf a thought</textarea>" in page
        assert 'name="continues" value="word"' in page
        other = await create(site, "Folk")
        assert "half a thought" not in (await site.get(other)).text
        await say(site, path, "half a thought", draft="word", since=since)
        assert "half a thought</textarea>" not in (await site.get(f"{path}?write")).text
        await site.post(f"{path}/draft", typed)
        assert "half a thought</textarea>" not in (await site.get(f"{path}?write")).text

    visit(scene)


def test_private_text_is_stored_in_no_other_file(visit: Visit, member: Any, tmp_path: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        anna.invite(site.own, text=SECRET)
        anna.say(SECRET)
        await join(site, anna)
        path = path_of(anna)
        await site.post(path, {"text": SECRET, "act": "preview"})
        await site.post(f"{path}/draft", {"text": SECRET, "draft": "word", "since": "9"})
        await say(site, path, SECRET)
        await site.post(f"{path}/people", {"name": SECRET})
        assert (await site.get(path)).text.count(SECRET) >= 3

    visit(scene)
    holding = [
        file.name
        for file in tmp_path.rglob("*")
        if file.is_file() and SECRET.encode() in file.read_bytes()
    ]
    assert [name for name in holding if not name.startswith("private.db")] == []


def test_messages_of_blocked_people_are_left_out(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        anna = member(1)
        bert = member(2, anna.group)
        anna.invite(site.own, bert.id)
        root = anna.say("from anna")
        bert.say("from bert", root=root, branch=root)
        bert.say(type="about", about=anna.group.root, name="Bertland")
        await join(site, anna, bert)
        await site.call("social.block", {"id": bert.id})
        page = (await site.get(path_of(anna))).text
        assert "from anna" in page
        assert "from bert" not in page
        assert "Bertland" not in page
        assert "1 message is hidden" in page

    visit(scene)


def test_invitations_of_unknown_people_are_requests(
    visit: Visit, member: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.node.private.groups.OFFERS_MAX", 2)

    async def scene(site: Any) -> None:
        anna, *others = map(member, range(1, 5))
        await site.service.publish([encode_follow(anna.id)])
        for inviter in (anna, *others):
            inviter.invite(site.own, anna.id, text="Come")
            inviter.write_to(site.own, "We are in one group now")
            await site.receive(inviter.writer)
        page = await site.get("/groups")
        assert (count_in(page), page.text.count("invites you to a group")) == (1, 1)
        listed = await site.call("groups.invitations")
        marks = [(group["invitedBy"], group["isRequest"]) for group in listed]
        assert marks == [(anna.id, False), (others[2].id, True), (others[1].id, True)]
        peer = site.service.peer_for("groups")
        assert [(entry.author, entry.is_request) for entry in await news.items(peer, 0)] == marks

        await join(site, others[2])
        assert others[2].id not in [entry.author for entry in await news.items(peer, 0)]
        chats = await site.call("private.conversations")
        known = {chat["people"][0] for chat in chats if not chat["isRequest"]}
        assert known == {anna.id, others[2].id}

    visit(scene)
