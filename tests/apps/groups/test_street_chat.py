"""A circle's chat and search: cards, hidden messages, joins and mentions."""

import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


class Street:
    """Ana's circle with two Marias and the owner, who has the public network off."""

    def __init__(self, site: Any, member: Any) -> None:
        self.site = site
        self.ana = ana = member(1)
        self.cruz = member(2, ana.group)
        self.neil = member(3, ana.group)
        self.people = {ana: "Ana Lopez", self.cruz: "Maria Cruz", self.neil: "Maria O\u2019Neil"}
        self.path = f"/groups/{segment_of(ana.group.root)}"
        ana.say(type="about", about=ana.group.root, name="Mill Lane")
        self.circle = self.last = ana.say(type="circle", name="Mill Lane")
        ana.invite(site.own, self.cruz.id, self.neil.id, text="Mill Lane")
        for house_number, (neighbour, name) in enumerate(self.people.items(), 13):
            fields = {"nickname": name, "host": None, "profile": {"place": str(house_number)}}
            neighbour.say(type="circle-member", circle=self.circle, joined=True, **fields)
        self.record(add=[self.cruz.id, self.neil.id, site.own])

    def record(self, **changes: Any) -> None:
        position = {"circle": self.circle, "root": self.circle, "after": self.last}
        self.last = self.ana.say(type="circle", **position, **changes)

    async def join(self) -> None:
        await self.receive()
        await self.site.call("groups.accept", {"group": self.ana.group.id})
        await self.site.service.peer_for("groups").circles.join(self.circle)
        await self.receive()
        self.site.service.store.local.set_setting("public-network", False)

    async def receive(self) -> None:
        await self.site.receive(*(person.writer for person in self.people))

    async def page(self, path: str = "") -> str:
        page = await self.site.get(path if path.startswith("/") else self.path + path)
        assert page.status_code == 200
        return str(page.text)


def words_in(markup: str) -> str:
    return " ".join(re.sub(r"<[^>]*>|[\u2066-\u2069]", "", markup).split())


def line_of(page: str, key: str) -> str:
    return page.partition(f'id="m-{segment_of(key)}"')[2].partition("</article>")[0]


def test_a_hidden_message_shows_only_on_request(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        street = Street(site, member)
        rude = street.cruz.say("You turnip")
        reply = street.neil.say("Steady on", root=rude, branch=rude, quote=rude)
        own = street.cruz.say(type="circle", name="Mine")
        street.cruz.say(type="circle", circle=own, root=own, after=own, hide={reply: True})
        last = street.cruz.say("Turnip, I said")
        await street.join()
        unread = (await site.call("groups.list", {}))[0]["unread"]
        street.record(hide={rude: True, last: True, own: True})
        await street.receive()
        (group,) = await site.call("groups.list", {})
        assert group["unread"] == unread - 2
        assert (group["last"]["text"], group["last"]["hiddenBy"]) == ("", street.ana.id)
        key = segment_of(rude)
        for path in (f"?answer={key}", f"{street.path}/thread/{key}", ".json", "/private"):
            assert "urnip" not in await street.page(path), path
        assert "No results" in await street.page("/search?q=turnip")
        assert (await site.call("social.search", {"query": "turnip is:private"}))["count"] == 0
        page = await street.page(f"?show={key}")
        assert words_in(page).count("Ana Lopez hid a message as steward.") == 2
        assert "You turnip" in line_of(page, rude)
        assert "The steward hid this message. Steady on" in words_in(line_of(page, reply))
        assert "I said" not in page
        assert "Hide for everybody" not in page

        street.record(hide={rude: False})
        await street.receive()
        has = ".".join(re.findall('data-stamp="([^"]+)', page))
        part = (await site.post(f"{street.path}?part=1", {"act": "lines", "has": has})).text
        assert "You turnip" in line_of(part, reply)
        assert re.findall('data-version="[^"]+', part)[0] not in page

    visit(scene)


def test_cards_and_what_search_finds(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        street = Street(site, member)
        cruz = street.cruz
        party = cruz.say(type="gathering", title="Party", location="The green")
        cruz.say(type="about", about=party, branch=[party], location="Baker\u2019s green")
        terms = {"side": "have", "way": "lend", "title": "Ladder", "circle": street.circle}
        offer = cruz.say(type="market/offer", expires=4_000_000_000_000, **terms)
        public = cruz.writer.write({"type": "gathering", "title": "Ladder fair"})
        cards = [cruz.say("To lend: Ladder", card=offer), street.ana.say("Off", card=party)]
        forged = [street.neil.say("Plain", card=party), street.ana.say("Plain", card=offer)]
        missing = f"%{'A' * 43}=.sha256"
        forged += [cruz.say("Plain", card=card) for card in (public, cards[0], missing, [1])]
        await street.join()
        page = await street.page()
        assert [key for key in (*cards, *forged) if "chat-card" in line_of(page, key)] == cards
        assert all("<p>Plain</p>" in line_of(page, key) for key in forged)
        form = {"act": "lines", "has": ".".join(re.findall('data-stamp="([^"]+)', page))}
        assert "chat-bubble" not in (await site.post(f"{street.path}?part=1", form)).text
        cruz.say(type="about", about=party, branch=[party], title="Feast")
        await street.receive()
        assert "Feast" in line_of((await site.post(f"{street.path}?part=1", form)).text, party)
        for query, key in (("green", party), ("baker's", party), ("ladder", offer)):
            search_page = await street.page(f"/search?q={query}")
            assert (
                search_page.count('<article class="grow">'),
                segment_of(key) in search_page,
            ) == (1, True)
            assert not re.search("fair|Search tips|#channels|were searched", search_page)
        for query in ("o'neil", "o\u02bcneil", "%2315"):
            search_page = words_in(await street.page(f"/search?q={query}"))
            assert ("Neil · No." in search_page, "Cruz" in search_page) == (True, False)

    visit(scene)


def test_joins_mentions_and_the_bell(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        street = Street(site, member)
        street.cruz.say(f"[@Bea]({site.own}) [@Ana]({street.ana.id}) parcel at #gate")
        await street.join()
        page = await street.page()
        assert re.search(r"Maria Cruz · No\.\W+14\W+Maria O.Neil.{,50} joined\.", words_in(page))
        assert re.findall('class="at me"[^>]*>([^<]*)', page) == ["@Bea"]
        assert "/channel/" not in page
        profile = f"/circles/{segment_of(street.circle)}/people/{segment_of(street.ana.id)}"
        assert f'href="{profile}" class="at"' in page

        form = {"text": "@ana and @Maria, thanks"}
        assert "Who is @Maria?" in words_in((await site.post(street.path, form)).text)
        await site.post(street.path, {**form, "who Maria": street.neil.id})
        (group,) = await site.call("groups.list", {})
        wanted = f"[@ana]({street.ana.id}) and [@Maria]({street.neil.id}), thanks"
        assert group["last"]["text"] == wanted

        assert f'href="/activity{street.path}"' in page
        assert "bell-off" not in page
        await site.post(f"/activity{street.path}", {"level": "off"})
        for path in ("", "/private"):
            assert "Notifications are limited" in await street.page(path)

        stranger = member(4)
        stranger.writer.write({"type": "about", "about": stranger.id, "name": "Maria"})
        await site.receive(stranger.writer)
        offered = re.findall('name="to-([^"]*)', await street.page("/private/new?name=Maria"))
        assert offered == [segment_of(person.id) for person in (street.cruz, street.neil)]

    visit(scene)


def test_plain_spellings_and_contact_links(visit: Visit, member: Any) -> None:
    async def scene(site: Any) -> None:
        street = Street(site, member)
        feed = street.cruz.id
        fields = {"nickname": "Jürgen", "host": None, "profile": {"text": "<b> 07700 900123"}}
        street.cruz.say(type="circle-member", circle=street.circle, joined=True, **fields)
        await street.join()
        await site.post(street.path, {"text": "@Jurgen @juergen @Jorgen"})
        (group,) = await site.call("groups.list", {})
        assert group["last"]["text"] == f"[@Jurgen]({feed}) [@juergen]({feed}) @Jorgen"
        page = await street.page(f"/circles/{segment_of(street.circle)}/people/{segment_of(feed)}")
        assert '&lt;b&gt; <a href="tel:07700900123"' in page

    visit(scene)
