"""No method publishes against a member that asks for privacy or a dry run."""

import asyncio
import re
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from lichen.api import publishers
from lichen.api.methods import methods_of
from lichen.apps import all_apps
from lichen.library import CallError, connect
from lichen.node.runtime.automatic import automatic
from lichen.sdk import ApiError, Peer, Request, finish, method_table

pytestmark = pytest.mark.slow


OTHERS = """
activity.dismissRequests activity.hook activity.list activity.markRead activity.notifyChat
activity.openRequest activity.requests activity.threads add backlinks.read blobs.attach
blobs.changes blobs.createWants blobs.pin blobs.rm blobs.room blobs.want bookmarks.list circles.get
circles.list circles.minutes circles.people circles.previewLeave circles.previewReplacement
conn.connect conn.disconnect
conn.forget createWriteStream del ebt.block ebt.request friends.stream gatherings.reminders
git.defaultBranch git.forget git.forks git.get git.issues.list git.issues.missing git.issues.read
git.list git.log
git.open git.pulls.diff git.pulls.locate git.quota git.releases.list git.status git.sync git.who
gossip.add
gossip.changes gossip.connect gossip.disable gossip.disconnect gossip.enable gossip.ping
gossip.reconnect gossip.remove groups.invitations groups.isHost groups.list groups.members
groups.messages groups.threads groups.unsettled groups.writeAnyway host.checkTakeOver invite.preview
invite.refuse invite.revoke lichen.addRadio lichen.allowPrivateLink lichen.answerHostQuestion
lichen.backUpNow lichen.backup lichen.checkHostMove lichen.circleSites lichen.closeHostAddress
lichen.compact lichen.confirmDeleting
lichen.confirmOnlyCopy lichen.continueBranch lichen.createToken lichen.deleteMember
lichen.endHosting lichen.feedLimit lichen.fsck lichen.hear lichen.hostOnWifi lichen.hostPoster
lichen.hostQuestion lichen.hostedMembers lichen.hosting lichen.identityStatus lichen.importFile
lichen.importIdentity lichen.inviteMember lichen.lan lichen.lastMove lichen.liftGuard
lichen.makeBundle lichen.makeClock lichen.metered lichen.moveHost lichen.noteMemberWords
lichen.noteMovedOut lichen.noteWordsChecked lichen.previewMove lichen.proxy lichen.pubs
lichen.readBundle lichen.rebuild lichen.removeMember lichen.removeRadio lichen.restoreMembers
lichen.revokeDevice lichen.revokeToken lichen.saveSetting lichen.setBackups lichen.setHops
lichen.setReach lichen.shares lichen.signInMember lichen.startHosting lichen.stepAside lichen.stop
lichen.storage lichen.sync lichen.tellStrangers lichen.trust lichen.trustWifi links2.read
market.accounts.list market.accounts.statement market.deal market.export market.mine market.thing
market.expenses.get market.expenses.list market.expenses.people market.expenses.settle
mirror.add mirror.copies mirror.list mirror.quota mirror.remove moderation.hidden moderation.preview
moderation.previewBlock moderation.previewRemoval moderation.settings polls.get polls.list
invitation.end invitation.nearby invitation.show
poster.cancel poster.requests poster.show private.conversations private.markRead private.messages
private.read query.read rebuild replicate.block replicate.changes replicate.request rooms.attendants
rooms.signIn rooms.signOut social.channels social.hasPublicNetwork social.home social.undoTime
"""
"""The methods that are not read-only, and publish never, or only when they are given a change."""
POST: Any = {"type": "post", "text": "door code"}
DRY_RUNS = ("dryRun", "dry_run", "dry-run", "isDryRun")
USES_GIT = pytest.mark.unix("git hosting does not work on Windows")


def members_of(method: Any) -> tuple[str, ...]:
    return getattr(method.request, "__struct_encode_fields__", ())


async def refusal(site: Any, name: str, *args: Any) -> ApiError:
    before = site.own_messages()
    with pytest.raises(ApiError) as caught:
        await site.call(name, *args)
    assert site.own_messages() == before, name
    return caught.value


def test_every_method_is_known_to_publish_or_not() -> None:
    methods = methods_of(all_apps())
    changing = {name for name, method in methods.items() if method.reads != "always"}
    assert changing - {*OTHERS.split()} == publishers.PUBLISHING
    untyped = {name for name in publishers.PUBLISHING if methods[name].request is None}
    assert untyped == publishers.UNTYPED.keys()


def test_recommended_calls_exist() -> None:
    methods = methods_of(all_apps())
    for refused, calls in [*publishers.PRIVATE_CALLS.items(), *publishers.PREVIEWS.items()]:
        assert refused in methods
        for call in calls.split("; "):
            name, *members = re.findall(r"[\w.]+", re.sub(r": \w+", "", call))
            assert "type" in members or {*members} <= {*members_of(methods[name])}, call


@USES_GIT
def test_every_publisher_refuses_a_dry_run_that_it_would_ignore(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        for name in publishers.PUBLISHING - {"blobs.add"}:  # a sink; see the test of the socket
            for member in {*DRY_RUNS} - {*members_of(site.service.methods[name])}:
                error = await refusal(site, name, POST, {member: True})
                assert error.message == f"{name} would ignore {member} and publish."
        error = await refusal(site, "social.post", {"text": "x", "dry_run": True})
        assert "social.post {dryRun: true}" in error.hint
        await site.call("git.create", {"name": "notes"})
        await site.call("git.who", {"repo": "notes", "dry_run": True})
        change = {"repo": "notes", "add": [writer(1).id], "dry_run": True}
        assert "git.who {dryRun: true}" in (await refusal(site, "git.who", change)).hint
        error = await refusal(site, "git.star", {"repo": "notes", "dryRun": True})
        assert "no dry run" in error.hint

    visit(scene)


@USES_GIT
def test_privacy_is_refused_with_the_right_call(visit: Any, writer: Any, tmp_path: Path) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        key = (await site.call("publish", POST))["key"]
        await site.call("circles.create", {"name": "Lane", "private": True})
        await site.call("git.create", {"name": "notes"})
        (tmp_path / "file").write_text("door code")
        wishes = {"private": True, "is_private": 1, "public": False, "to": [other]}
        wishes |= {"recps": [other], "group": "Lane", "circle": "Lane"}
        wishes |= {"recipient": other, "visibility": "private"}
        wishes |= {"people": [other], "readers": [other], "circleId": "Lane"}
        calls = [
            ("social.post", {"text": "x"}, "private.write"),
            ("social.block", {"id": other}, "moderation.block"),
            ("social.follow", {"id": other}, "cannot be chosen"),
            ("social.setName", {"id": other, "name": "x"}, "social.setPrivateName"),
            ("tags.set", {"id": key, "tag": "x"}, "bookmarks.set"),
            ("git.create", {"name": "x"}, "recps"),
            ("git.issues.create", {"repo": "notes", "title": "x"}, "private.write"),
            ("articles.publish", {"title": "x", "text": "x"}, "private.write"),
            ("circles.create", {"name": "x"}, "private: true"),
            ("polls.ask", {"kind": "proposal", "title": "x"}, "group"),
            ("market.add", {"side": "have", "title": "x"}, "circle"),
            ("blobs.addFile", {"path": str(tmp_path / "file")}, "blobs.attach"),
            ("publish", POST, "recps"),
            ("lichen.publishMany", [POST | {"recps": [other]}, POST], "recps"),
        ]
        for name, first, right in calls:
            for member in wishes.keys() - members_of(site.service.methods[name]):
                error = await refusal(site, name, first, {member: wishes[member]})
                assert (error.slug, right in error.hint) == ("usage", True), (name, error.words)
            if name not in publishers.TAKE_RECPS and isinstance(first, dict):
                assert (await refusal(site, name, first | {"recps": [other]})).hint, name
        await refusal(site, "publish", {"content": POST, "private": True})
        error = await refusal(site, "social.post", {"text": "x", "recps": [other]})
        assert (error.slug, "private.write" in error.hint) == ("invalid", True)

    visit(scene)


@USES_GIT
def test_calls_with_a_right_result_still_work(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        await site.call("circles.create", {"name": "Town"})
        content = POST | {"private": True, "to": [other], "dryRun": True}
        nothing = {"private": False, "to": [], "group": "", "circle": None, "dry_run": "false"}
        for name, members, kinds in [
            ("publish", content, [dict]),
            ("lichen.publishMany", [content], [dict]),
            ("publish", {"content": POST, "recps": [other], "private": True}, [str]),
            ("social.post", {"text": "x", "colour": "red", "public": True, **nothing}, [dict]),
            ("social.post", {"text": "x", "circle": "Town"}, [dict]),
            ("social.post", {"text": "x", "dryRun": True, "dry_run": True}, []),
            ("social.home", {"private": True, "dryRun": True}, []),
            ("private.write", {"text": "x", "people": [other], "private": True}, [str]),
            ("git.create", {"name": "notes", "recps": [], "private": True}, [str]),
            ("git.issues.create", {"repo": "notes", "title": "x", "private": True}, [str]),
            ("social.block", {"id": other}, [dict]),
            ("moderation.block", {"id": other, "private": True, "encrypt": True}, [dict, str]),
        ]:
            count = len(site.own_messages())
            await site.call(name, members)
            assert [*map(type, site.own_messages()[count:])] == kinds, (name, members)

    visit(scene)


def test_an_ignored_private_id_or_bare_argument_is_refused(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        other = writer(1).id
        public = (await site.call("publish", POST))["key"]
        private = (await site.call("publish", POST | {"recps": [site.own]}))["key"]
        group = (await site.call("groups.create", {"name": "Lane"}))["id"]
        for member in ("id", "quote", "replyTo", "message", "anything"):
            for value in (private, group, [{"link": private}]):
                error = await refusal(site, "social.post", {"text": "x", member: value})
                assert "private.write" in error.hint
        for key in (public, private):
            error = await refusal(site, "social.post", key, {"text": "x"})
            assert error.message == "social.post would ignore argument 1 and publish."
        await refusal(site, "social.follow", other, False)
        await refusal(site, "social.follow", writer(2).id, {"id": other})
        await refusal(site, "publish", POST, [other])
        count = len(site.own_messages())
        await site.call("social.post", {"text": "x", "seen": public}, None)
        await site.call("social.follow", other, {"person": other})
        await site.call("publish", POST, "surplus")
        await site.call("publish", {"content": POST | {"root": public}})
        await site.call("private.publish", POST, [other])
        assert len(site.own_messages()) == count + 5

    visit(scene)


def test_named_people_must_be_the_readers(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ada = writer(1).id
        bob = writer(2).id
        await site.call("groups.create", {"name": "Street", "people": [ada, bob]})
        await site.call("circles.create", {"name": "Lane", "private": True})
        chat = {"group": "Street", "text": "x"}
        letter = {"people": [ada], "text": "x"}
        for member in ("to", "recps", "people", "person"):
            for more in ({}, {"dryRun": True}):
                error = await refusal(site, "groups.write", chat | more | {member: [ada]})
                assert error.message == f"groups.write would ignore {member} and publish."
                await site.call("groups.write", chat | more | {member: [bob, ada]})
        assert (
            "ignore group"
            in (await refusal(site, "private.write", letter | {"group": "Lane"})).message
        )
        error = await refusal(site, "groups.create", {"name": "x", "to": [ada]})
        assert error.hint.endswith("groups.create {people}")
        await site.call("groups.create", {"name": "x", "people": [ada], "to": ada})
        await site.call("private.write", letter | {"recps": [site.own, {"link": ada}]})

    visit(scene)


@USES_GIT
def test_a_dry_run_is_refused_like_the_real_call(visit: Any, writer: Any) -> None:
    async def outcome(site: Any, name: str, members: Any) -> str:
        try:
            await site.call(name, members)
        except ApiError as error:
            return error.message
        return ""

    async def scene(site: Any) -> None:
        other = writer(1).id
        await site.call("circles.create", {"name": "Lane", "private": True})
        await site.call("git.create", {"name": "notes"})
        event = {"title": "x", "start": "2099-01-01 10:00", "zone": "UTC"}
        for name, members, is_refused in [
            ("social.post", {"text": "x", "to": [other]}, True),
            ("social.block", {"id": other, "private": True}, True),
            ("social.unfollow", {"id": other, "colour": "red"}, False),
            ("gatherings.create", event | {"private": True}, True),
            ("gatherings.create", event | {"private": True, "circle": "Lane"}, False),
            ("gatherings.create", event | {"to": [other], "circle": "Lane"}, True),
            ("git.who", {"repo": "notes", "add": [other], "private": True}, True),
            ("moderation.block", {"id": other, "private": True, "encrypt": True}, False),
        ]:
            tried = await outcome(site, name, members | {"dryRun": True})
            assert (tried, bool(tried)) == (await outcome(site, name, members), is_refused), name

    visit(scene)


def test_a_wish_counts_at_any_depth(visit: Any, writer: Any) -> None:
    async def scene(site: Any) -> None:
        ada = writer(1).id
        for wish in ({"private": True}, {"to": [ada]}, {"dry_run": True}):
            for options in (wish, {"more": wish}, [wish]):
                await refusal(site, "social.post", {"text": "x", "options": options})
                await refusal(site, "publish", {"content": POST, "options": options})
        letter = {"people": [ada], "text": "x"}
        await refusal(site, "private.write", letter | {"options": {"to": [writer(2).id]}})
        await site.call("private.write", letter | {"options": {"private": True, "to": [ada]}})
        await site.call("social.post", {"text": "x", "options": {"private": False, "retries": 2}})
        await site.call("publish", POST | {"options": {"private": True}})
        assert [*map(type, site.own_messages())] == [str, dict, dict]

    visit(scene)


@USES_GIT
def test_an_empty_audience_does_not_mean_public(visit: Any) -> None:
    async def scene(site: Any) -> None:
        poll = {"kind": "proposal", "title": "x"}
        event = {"title": "x", "start": "2099-01-01 10:00", "zone": "UTC"}
        for name, members in [
            ("git.create", {"name": "x", "recps": ""}),
            ("polls.ask", poll | {"to": [""]}),
            ("social.post", {"text": "x", "root": ""}),
            ("social.post", {"text": "x", "root": "", "dryRun": True}),
            ("gatherings.create", event | {"poll": ""}),
            ("circles.create", {"name": "x", "group": ""}),
            ("circles.create", {"name": "x", "continues": ""}),
            ("publish", POST | {"recps": []}),
            ("publish", {"content": POST, "recps": []}),
        ]:
            await refusal(site, name, members)
        for place in ("circle", "group", "conversation"):
            await site.post("/questions/new", poll | {"act": "ask", place: ""})
            assert site.own_messages() == [], place
        await site.post("/questions/new", poll | {"act": "ask"})
        await site.call("circles.create", {"name": "Town", "group": None})
        # The reference of 0.5.0 gives these defaults.
        await site.call("polls.ask", poll | {"title": "y", "to": []})
        await site.call("git.create", {"name": "x", "circle": ""})
        await site.call("market.add", {"side": "have", "title": "x", "replaces": ""})
        count = len(site.own_messages())
        await site.call("polls.ask", poll | {"to": [], "circle": "Town"})
        assert (site.own_messages()[0]["type"], len(site.own_messages())) == ("poll", count + 1)
        await site.call("circles.create", {"name": "Lane", "private": True, "group": None})
        await site.call("articles.publish", {"title": "x", "text": "x", "recps": []})

    visit(scene)


def test_the_query_of_a_url_is_not_dropped(visit: Any) -> None:
    async def scene(site: Any) -> None:
        grant = await site.call("lichen.createToken", {"name": "x", "scopes": ["call:social.post"]})
        headers = {"authorization": f"Bearer {grant['token']}"}
        site.browser.cookies.clear()

        async def status(query: str) -> Any:
            url = f"/api/v1/social.post?{query}"
            return (await site.browser.post(url, json={"text": "x"}, headers=headers)).status_code

        for query in ("private=true", "private", "dryRun=true", "dry_run=1", "to=Al", "channel=y"):
            assert (await status(query), site.own_messages()) == (400, []), query
        assert await status("private=0&dryRun=false&text=x&trace=7") == 200

    visit(scene)


class Sow(Request[None]):
    METHOD = "seeds.sow"


@pytest.mark.parametrize("member", ["private", "dryRun"])
def test_a_new_method_cannot_forget_or_hide_the_refusal(visit: Any, member: str) -> None:
    async def sow(peer: Peer, _request: Sow) -> None:
        with suppress(ApiError):
            await peer.publish([lambda _made: POST])

    async def scene(site: Any) -> None:
        site.service.methods.update(method_table(sow))
        assert member in (await refusal(site, Sow.METHOD, {member: True})).message
        await site.call(Sow.METHOD)
        assert site.own_messages() == [POST]

    visit(scene)


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_a_wish_binds_unfinished_work_but_no_background_work(
    visit: Any, is_cancelled: bool
) -> None:
    started = asyncio.Event()
    ended = asyncio.Event()
    tasks = []

    async def later(peer: Peer) -> None:
        started.set()
        await ended.wait()
        with automatic():
            await peer.publish([{"type": "duty"}])
        with suppress(ApiError):
            await peer.publish([POST])

    async def sow(peer: Peer, _request: Sow) -> None:
        tasks.append(asyncio.create_task(later(peer)))
        if is_cancelled:
            await finish(ended.wait())

    async def scene(site: Any) -> None:
        site.service.methods.update(method_table(sow))
        call = asyncio.create_task(site.call(Sow.METHOD, {"private": True}))
        await started.wait()
        if is_cancelled:
            call.cancel()
        await asyncio.wait([call])
        ended.set()
        await tasks[0]
        assert site.own_messages() == [{"type": "duty"}, *([] if is_cancelled else [POST])]

    visit(scene)


def test_the_socket_and_http_refuse_too(open_peer: Any, visit: Any) -> None:
    async def over_socket() -> None:
        async with open_peer() as service, connect(service.home.directory) as client:
            for name in ("social.post", "attended.social.post"):
                with pytest.raises(CallError, match="would ignore private"):
                    await client.call(name, {"text": "x", "private": True})
            for member in ("private", "dryRun"):
                with pytest.raises(CallError, match=f"would ignore {member}"):
                    await client.sink("blobs.add", {member: True}, items=[b"door code"])

    async def scene(site: Any) -> None:
        grant = await site.call("lichen.createToken", {"name": "x", "scopes": ["publish"]})
        headers = {"authorization": f"Bearer {grant['token']}"}
        site.browser.cookies.clear()
        body = [POST, {"private": True}]
        answer = await site.browser.post("/api/v1/publish", json=body, headers=headers)
        assert (answer.status_code, site.own_messages()) == (400, [])

    asyncio.run(over_socket())
    visit(scene)


@USES_GIT
def test_no_method_publishes_plain_text_about_a_private_message(visit: Any) -> None:
    subjects = {
        "id",
        "root",
        "message",
        "repo",
        "offer",
        "poll",
        "replaces",
        "continues",
        "comment",
    }

    async def scene(site: Any) -> None:
        lane = (await site.call("circles.create", {"name": "Lane", "private": True}))["id"]
        town = (await site.call("circles.create", {"name": "Town"}))["id"]
        arguments = dict.fromkeys(
            ("name", "text", "title", "tag", "reason", "description"), "secret"
        )
        arguments |= {"side": "have", "start": "2099-01-01 10:00", "zone": "UTC"}
        keys = [lane, (await site.call("publish", POST | {"recps": [site.own]}))["key"]]
        for name, more in [
            ("git.create", {"recps": []}),
            ("git.issues.create", {"repo": "secret"}),
            ("polls.ask", {"kind": "proposal"}),
            ("market.add", {}),
            ("gatherings.create", {}),
        ]:
            keys.append((await site.call(name, arguments | more | {"circle": lane}))["id"])
        count = len(site.own_messages())
        for name in sorted(publishers.PUBLISHING):
            for member in subjects.intersection(members_of(site.service.methods[name])):
                for members in (arguments, {"circle": town}, arguments | {"circle": town}):
                    for key in keys:
                        with suppress(ApiError):
                            await site.call(name, members | {member: key})
            assert not [
                content for content in site.own_messages()[count:] if type(content) is dict
            ], name
        assert len(site.own_messages()) > count

    visit(scene)


def test_a_public_name_of_a_private_message_can_only_be_taken_back(visit: Any) -> None:
    async def scene(site: Any) -> None:
        key = (await site.call("publish", POST | {"recps": [site.own]}))["key"]
        await site.call("publish", {"type": "about", "about": key, "name": "old"})
        error = await refusal(site, "social.setName", {"id": key, "name": "new", "dryRun": True})
        assert (error.slug, "name --private" in error.hint) == ("usage", True)
        for members in ({"description": "x"}, {"image": f"&{'A' * 43}=.sha256"}):
            error = await refusal(site, "social.setProfile", {"id": key, **members})
            assert "is private" in error.message
        assert "message" in await site.call("social.setProfile", {"id": key, "name": None})

    visit(scene)
