"""“I am moving away”: what a newcomer sees afterwards, who may begin it, and interruptions."""

import html
import re
from collections import Counter
from typing import Any

import httpx
import pytest
from hosts import Phone, Street, text_of

from lichen.api.client import OfflineClient
from lichen.appkit.moving_away import read_plan
from lichen.features.hosting import api, wording
from lichen.node.errors import ApiError
from lichen.node.interface.paths import message_of, segment_of
from lichen.node.runtime import limits
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.quota import Quota
from lichen.node.runtime.service import Service
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

PATH = "/circles/moving-away"
PHONE = "020 7946 0958"
KEY = "spare key under the blue pot"
POST = "Away until May"


async def call(service: Service, *arguments: Any) -> Any:
    return await OfflineClient(service).call(*arguments)


def group_of(street: Street) -> str:
    circle = street.service.peer_for("").circles.get(street.circle)
    assert circle is not None
    return circle.readers


def chat_path(street: Street) -> str:
    group = street.service.groups.get(group_of(street))
    assert group is not None
    return f"/groups/{segment_of(group.root)}"


def fields_of(page: httpx.Response) -> dict[str, str]:
    """Return what the form sends once its required box is ticked."""
    pairs = re.findall(r'<input [^>]*name="(circle|sure)" value="([^"]*)"', page.text)
    return {"act": "begin", **{name: html.unescape(value) for name, value in pairs}}


async def move_away(phone: Phone, path: str = PATH, **more: str) -> str:
    await phone.reads(path)
    return await phone.sends(PATH, **fields_of(phone.page), **more)


async def settle_in(street: Street, service: Service) -> tuple[str, str]:
    """Give a member a profile, an edited offer, a post and a shift. Return the offer and rota."""
    circle = street.circle
    await call(service, "circles.setProfile", {"circle": circle, "place": "12b", "text": PHONE})
    terms = {"circle": circle, "title": "Ladder", "way": "lend", "text": KEY}
    first = (await call(service, "market.add", terms))["id"]
    offer = (await call(service, "market.add", {**terms, "replaces": first}))["id"]
    await service.groups.publish({"type": "post", "text": POST}, group_of(street))
    async with street.browser() as ana:
        rota = {"kind": "sign-up", "title": "Bar", "options": "9.7.2071 18:00", "act": "ask"}
        poll_page = await ana.post("/questions/new", data={"circle": circle, **rota})
    poll = message_of(poll_page.url.path.rpartition("/")[2])
    await street.until(lambda: service.store.log.get(poll))
    await call(service, "polls.answer", {"id": poll, "choices": [0]})
    return offer, poll_page.url.path


async def seen_by_newcomer(street: Street, leaver: str, offer: str) -> str:
    """Admit somebody, and return the text of every page that could show the leaver's things."""
    cy = await street.join("Cy")
    last = street.service.store.log.received(leaver)
    await street.until(lambda: cy.service.store.log.received(leaver) == last)
    circle = f"/circles/{segment_of(street.circle)}"
    paths = (
        "/",
        f"{circle}/people",
        f"{circle}/people/{segment_of(leaver)}",
        chat_path(street),
        f"/market/circles/{segment_of(street.circle)}",
        f"/market/offers/{segment_of(offer)}",
        *(f"/search?q={term}" for term in ("spare", "7946", "until")),
    )
    await cy.service.groups.memberships.caught_up()
    return " ".join([await cy.reads(path) for path in paths])


def signed_since(service: Service, feed: Any, sequence: int) -> list[str]:
    """Return the kinds of a feed's later messages, as another member reads them."""
    log = service.store.log
    later = log.run(feed, sequence + 1, log.received(feed), 10**9)
    opened = [service.peer_for("").private.get(message.key) for message in later]
    return ["profile" if "profile" in e.content else str(e.content["type"]) for e in opened if e]


async def test_changing_host_leaves_everything_in_sight(street: Street) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    offer, _rota = await settle_in(street, bea.service)
    await bea.move_out()
    seen = await seen_by_newcomer(street, feed, offer)
    assert [text for text in (PHONE, "12b", KEY, POST) if text not in seen] == []
    async with street.browser() as ana:
        assert "Bea is still in Mill Lane" in text_of(await ana.get("/settings/hosting"))


@pytest.mark.parametrize("deletes_posts", [True, False])
async def test_a_newcomer_sees_nothing_of_it(street: Street, *, deletes_posts: bool) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    offer, rota = await settle_in(street, bea.service)
    form = await bea.reads(PATH)
    assert "become free for others: Bar" in form
    assert "Ana stops hosting you" in form
    assert "What stays on other computers" in form
    assert "Tick the box" in await bea.sends(PATH, act="begin")
    async with street.browser() as ana:
        await street.until(lambda: _shows(ana, rota, "Bea"))
        assert '<progress value="1" max="1"' in (await ana.get(rota)).text

    await move_away(bea, **({"posts": "on"} if deletes_posts else {}))
    await street.until(lambda: bea.member.record.state == "left")
    assert "You have left the circle" in await bea.reads("/wait")
    assert len((await bea.words()).split()) == 24
    assert (await bea.http.get("/account/backup.zip")).content.startswith(b"PK")
    await street.until(lambda: _has_no_circle(street, "Bea"))
    row = await street.ask(api.DeleteMember("Bea"))
    assert "still in" not in words_for("en").translate(wording.deletion_warning(row))

    seen = await seen_by_newcomer(street, feed, offer)
    assert [text for text in (PHONE, "12b", KEY, "Ladder") if text in seen] == []
    assert (POST not in seen) == deletes_posts
    async with street.browser() as ana:
        assert '<progress value="0" max="1"' in (await ana.get(rota)).text


async def _shows(browser: httpx.AsyncClient, path: str, text: str) -> bool:
    return text in text_of(await browser.get(path))


async def _has_no_circle(street: Street, name: str) -> bool:
    return not (await street.ask(api.ListMembers(name)))[0].circles


async def test_a_restart_after_each_message_signs_none_twice(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    await settle_in(street, bea.service)
    before = bea.service.store.log.received(feed)
    signed: list[object] = []

    def fail_once_it_is_stored(quota: Quota, messages: object) -> None:
        if quota is not street.service.quota:
            signed.append(messages)
            raise ApiError("failed", "killed")

    monkeypatch.setattr(Quota, "charge", fail_once_it_is_stored)
    await move_away(bea, posts="on")
    for _ in range(6):
        await street.until(lambda: signed)
        await street.restart(signed.clear)
    await street.until(lambda: bea.member.record.state == "left")
    assert signed_since(street.service, feed, before) == [
        "profile",
        "market/offer-state",
        "drop-content-request",
        "drop-content-request",
        "circle-member",
        "group/exclude-member",
    ]


async def test_many_posts_are_deleted_beyond_the_daily_limit(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    bea = await street.join("Bea")
    service = bea.service
    feed = bea.member.record.feed
    for number in range(30):
        await service.groups.publish({"type": "post", "text": str(number)}, group_of(street))
    monkeypatch.setattr(limits, "DAILY_BYTES_MAX", 1)
    await service.groups.publish({"type": "post", "text": "last"}, group_of(street))
    with pytest.raises(ApiError, match="more than"):
        await service.groups.publish({"type": "post", "text": "refused"}, group_of(street))
    before = service.store.log.received(feed)
    await move_away(bea, posts="on")
    await street.until(lambda: bea.member.record.state == "left")
    assert Counter(signed_since(street.service, feed, before))["drop-content-request"] == 31


async def test_a_steward_with_a_computer_hands_over_first(street: Street) -> None:
    bea = await street.join("Bea")
    own = street.service.keyring.id
    await settle_in(street, street.service)
    before = street.service.store.log.received(own)
    async with street.browser() as ana, run_app_work(street.service):
        assert PATH in (await ana.get("/settings/data")).text
        page = await ana.get(PATH)
        assert "Hand it over to another member first." in text_of(page)
        assert "sure" not in fields_of(page)
        assert (await ana.post(PATH, data={"act": "begin", "sure": "on"})).status_code == 400
        assert street.service.store.log.received(own) == before

        heir = bea.member.record.feed
        await street.call("circles.handOver", {"circle": street.circle, "to": heir})
        page = await ana.get(PATH)
        assert "The people whom you host stay" in text_of(page)
        assert "stops hosting you" not in text_of(page)
        for _ in range(2):
            await ana.post(PATH, data={**fields_of(page), "posts": "on"})
        await street.until(lambda: _shows(ana, f"{PATH}?begun", "You have left the circle"))
        assert "You are in no private circle" in text_of(await ana.get(PATH))
    last = street.service.store.log.received(own)
    await street.until(lambda: bea.service.store.log.received(own) == last)
    chat = await bea.reads(chat_path(street))
    assert [text for text in (POST, "Ladder") if text in chat] == []
    assert PHONE not in await bea.reads(f"/circles/{segment_of(street.circle)}/people")


async def test_somebody_in_another_circle_stays_hosted(street: Street) -> None:
    bea = await street.join("Bea")
    await bea.reads(PATH)
    outdated = fields_of(bea.page)
    choir = (await call(bea.service, "circles.create", {"name": "Choir", "private": True}))["id"]
    await call(bea.service, "market.add", {"circle": choir, "title": "Music stand"})
    assert "Something has changed" in await bea.sends(PATH, **outdated)
    assert "Which circle are you leaving?" in await bea.reads(PATH)
    path = f"{PATH}?circle={segment_of(street.circle)}"
    assert "You stay in your other circles: Choir" in await bea.reads(path)
    await move_away(bea, path)
    await street.until(lambda: _shows(bea.http, f"{PATH}?begun", "You have left the circle"))
    assert bea.member.record.state == "active"
    assert "Music stand" in await bea.reads(f"/market/circles/{segment_of(choir)}")


async def test_a_new_browser_waits_three_days(street: Street) -> None:
    bea = await street.join("Bea")
    await bea.reads(PATH)
    linked = await street.phone()
    await linked.sends((await street.ask(api.SignInMember("Bea"))).link)
    assert "can do this only from" in await linked.sends(PATH, **fields_of(bea.page))
    assert read_plan(bea.service.peer_for("circles")) is None


async def test_on_the_wifi_the_host_confirms_the_deleting(wifi: Street) -> None:
    bea = await wifi.join("Bea")
    feed = bea.member.record.feed
    await settle_in(wifi, bea.service)
    before = bea.service.store.log.received(feed)
    with pytest.raises(ApiError, match="has not asked"):
        await wifi.ask(api.ConfirmDeleting("Bea"))
    assert "waits for your host" not in await bea.reads("/")
    assert "Your host has to confirm" in await move_away(bea, posts="on")
    assert "Your move waits for your host to confirm." in await bea.reads("/")
    assert "This cannot be undone" in await bea.sends(PATH, act="stop")
    await move_away(bea, posts="on")
    await wifi.ask(api.ConfirmDeleting("Bea", agrees=False))
    await move_away(bea, posts="on")
    await wifi.restart()
    await wifi.until(lambda: bea.member.service)
    assert bea.service.store.log.received(feed) == before

    async with wifi.browser() as ana:
        assert "waits for you to confirm" in text_of(await ana.get("/"))
        assert "first ask them in person" in text_of(await ana.get("/settings/hosting"))
        form = {"act": "confirm-deleting", "member": bea.member.folder.name}
        assert "Tick the box" in text_of(await ana.post("/settings/hosting", data=form))
        confirmed = await ana.post("/settings/hosting", data={**form, "sure": "on"})
        assert "are now being deleted" in text_of(confirmed)
    await wifi.until(lambda: bea.member.record.state == "left")
    assert signed_since(wifi.service, feed, before).count("drop-content-request") == 2


async def test_a_loan_is_listed_and_a_shared_chat_is_kept(street: Street) -> None:
    bea = await street.join("Bea")
    drill = {"circle": street.circle, "title": "Drill", "way": "lend"}
    offer = (await street.call("market.add", drill))["id"]
    await street.until(lambda: bea.service.store.log.get(offer))
    deal = (await call(bea.service, "market.accept", {"offer": offer}))["id"]
    await street.until(lambda: street.service.store.log.get(deal))
    await street.call("market.step", {"id": deal, "act": "agree"})
    await street.until(lambda: _shows(bea.http, PATH, "You still have to return “Drill” to"))
    assert "Leave although this is not settled" in await bea.reads(PATH)

    await call(bea.service, "circles.create", {"name": "Garden", "group": group_of(street)})
    path = f"{PATH}?circle={segment_of(street.circle)}"
    assert "but stay in the chat" in await bea.reads(path)
    await move_away(bea, path)
    await street.until(lambda: _shows(bea.http, f"{PATH}?begun", "You have left the circle"))
    await bea.service.groups.publish({"type": "post", "text": POST}, group_of(street))


async def test_a_leaver_no_longer_counts_as_going(street: Street) -> None:
    bea = await street.join("Bea")
    party = {"circle": street.circle, "title": "Party", "start": "2071-07-09 18:00", "zone": "UTC"}
    key = (await street.call("gatherings.create", party))["id"]
    await street.until(lambda: bea.service.store.log.get(key))
    await call(bea.service, "gatherings.attend", {"id": key})
    feed = bea.member.record.feed
    log = bea.service.store.log
    await street.until(lambda: street.service.store.log.received(feed) == log.received(feed))
    assert (await street.call("gatherings.get", {"id": key}))["attendeeCount"] == 2
    member = bea.member
    await move_away(bea)
    await street.until(lambda: member.record.state == "left")
    assert (await street.call("gatherings.get", {"id": key}))["attendeeCount"] == 1


async def test_the_page_lists_what_the_leaver_organises(street: Street) -> None:
    bea = await street.join("Bea")
    party = {"circle": street.circle, "start": "2071-07-09 18:00", "zone": "UTC"}
    await street.call("gatherings.create", {**party, "title": "Street fair"})
    await call(bea.service, "gatherings.create", {**party, "title": "My birthday"})
    rota = {"circle": street.circle, "kind": "sign-up", "title": "Cakes", "options": ["Lemon = 2"]}
    poll = (await call(bea.service, "polls.ask", {**rota, "zone": "UTC"}))["id"]
    await call(bea.service, "polls.answer", {"id": poll, "choices": [0], "guest": "Pablo"})
    page = await bea.reads(PATH)
    assert re.search(r"Lemon.*Pablo.*You organise these.*My birthday.*Cakes", page, re.DOTALL)
    assert "Street fair" not in page


async def test_a_leaver_is_not_awaited_at_the_site(street: Street) -> None:
    bea = await street.join("Bea")
    member = bea.member
    await move_away(bea)
    await street.until(lambda: member.record.state == "left")
    for session in member.sessions.all():
        member.sessions.revoke(session)
    (row,) = await street.ask(api.ListMembers("Bea"))
    assert not row.needs_address


async def test_a_poster_does_not_wait_for_a_host_who_has_left(street: Street) -> None:
    bea = await street.join("Bea")
    feed = bea.member.record.feed
    await street.call("circles.handOver", {"circle": street.circle, "to": feed})
    circles = bea.service.peer_for("").circles
    async with street.browser() as ana, run_app_work(street.service):
        await ana.post(PATH, data=fields_of(await ana.get(PATH)))
        await street.until(lambda: circles.get(street.circle).remaining() == [feed])
    poster = await call(bea.service, "poster.show", street.circle)
    assert (poster["needs_host"], poster["awaited_hosts"]) == (True, [])
