"""Posters with a host, and what pages say of the people who join that way."""

import html
import re
from collections.abc import AsyncIterator
from contextlib import aclosing, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import orjson
import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import duties
from lichen.apps.circles.app import APP
from lichen.features.hosting.records import Terms, save_terms
from lichen.features.invites.join import befriend
from lichen.features.invites.posters import admissions
from lichen.features.invites.posters.host import (
    enter_admitted,
    forward_hosted,
    has_entered,
    offer_hosting,
    sign_request,
)
from lichen.features.invites.qr import qr_svg
from lichen.feed.identity import generate_identity
from lichen.feed.invites import FriendLink, PeerAddress
from lichen.feed.posters import SignedRequest
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.home import Hosted
from lichen.node.runtime.host_link import HostLinks
from lichen.node.runtime.service import Service
from lichen.people.mentions import resolve
from lichen.program import web_server as web
from lichen.web.data.readonly import PublicScriptPeer

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

LINK = "https://ana.example/join/secret"
BEA, CY, DAN = (generate_identity(bytes([n]) * 32) for n in (1, 2, 3))


class Person:
    def __init__(self, service: Service, browser: httpx.AsyncClient) -> None:
        self.service = service
        self.id = service.keyring.id
        self.browser = browser
        self.peer = service.peer_for("circles")
        self.call: Any = OfflineClient(service).call

    async def reads(self, path: str) -> str:
        page = (await self.browser.get(path)).raise_for_status().text
        return " ".join(html.unescape(re.sub("<[^>]*>|[\u2068\u2069]", "", page)).split())


class Street:
    """Ana's private circle, and its poster without a room."""

    def __init__(self, ana: Person, key: Any, until: Any, link_up: Any) -> None:
        self.ana = ana
        self.id = key
        self.until = until
        self.link_up = link_up
        self.path = f"/circles/{segment_of(key)}"

    @property
    def circle(self) -> Any:
        return self.ana.peer.circles.get(self.id)

    def request(self, identity: Any, name: str) -> SignedRequest:
        return sign_request(identity, self.circle.poster.id, name, "")

    async def reaches(self, host: Person, request: SignedRequest, state: str) -> None:
        async def is_so() -> bool:
            return await forward_hosted(host.service, self.id, request) == state

        await self.until(is_so)

    async def admit(self, host: Person, request: SignedRequest) -> None:
        await self.ana.call("poster.admit", self.id, [request.code], {"shareHistory": True})
        await self.reaches(host, request, "admitted")

    async def begin(self, member: Person, name: str) -> None:
        request = member.service.keyring.sign_request(self.circle.poster.id, name, "")
        await offer_hosting(self.ana.service, self.id, LINK)
        await self.reaches(self.ana, request, "waiting")
        await self.admit(self.ana, request)
        await enter_admitted(member.service, self.ana.service, self.id, request)

    async def connect(self, member: Person) -> None:
        if not member.peer.host:
            await self.link_up(member.service, self.ana.service)
        await self.until(lambda: has_entered(member.service, self.id))
        await self.sync(member)

    async def sync(self, member: Person) -> None:
        logs = self.ana.peer.log, member.peer.log
        await self.until(
            lambda: all(
                logs[0].received(f) == logs[1].received(f) for f in (member.id, self.ana.id)
            )
        )
        for person in self.ana, member:
            await person.service.circle_feeds.settle()


@pytest.fixture
def person(open_peer: Any, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setattr(admissions, "RETRY_S", 600)  # only events may lead on

    @asynccontextmanager
    async def opened(name: str, **settings: Any) -> AsyncIterator[Person]:
        async with open_peer(name, has_lan=False, has_pubs=False, **settings) as service:
            with web._listen(0) as listener:
                server = web.WebServer(service, listener)
                browser = httpx.AsyncClient(
                    transport=httpx.ASGITransport(server.application.asgi),
                    base_url=server.origin,
                    headers={"origin": server.origin},
                    follow_redirects=True,
                )
                async with aclosing(server), browser:
                    await browser.get(server.access.make_link(server.origin).url)
                    yield Person(service, browser)

    return opened


@pytest.fixture
async def street(person: Any, until: Any, link_up: Any) -> AsyncIterator[Street]:
    async with person("ana") as ana:
        await ana.service.publish([{"type": "about", "about": ana.id, "name": "Ana"}])
        key = (await ana.call("circles.create", {"name": "Lane", "private": True}))["id"]
        with pytest.raises(ApiError, match="needs a room"):
            await ana.call("poster.make", key)
        save_terms(ana.service.home.directory, Terms())
        await ana.call("poster.make", key)
        yield Street(ana, key, until, link_up)


async def test_a_poster_leads_to_the_host_who_agreed_to_it(street: Street) -> None:
    ana = street.ana
    path = f"{street.path}/poster"
    early = street.request(BEA, "Bea")
    late = street.request(CY, "Cy")
    assert "until a host has agreed" in await ana.reads(path)
    await street.reaches(ana, early, "revoked")
    await ana.call("circles.create", {"name": "Square"})
    with pytest.raises(ApiError, match="names would be public"):
        await offer_hosting(ana.service, "Square", LINK)
    with pytest.raises(ApiError, match="not the link"):
        await offer_hosting(ana.service, "Lane", "http://ana.example/join/secret")

    before = ana.peer.log.received(ana.id)
    for _ in range(2):
        await offer_hosting(ana.service, "Lane", LINK)
        await street.reaches(ana, early, "waiting")
    assert ana.peer.log.received(ana.id) == before + 2
    assert (await ana.browser.get(f"{path}/code.svg")).text == qr_svg(LINK)
    for page in path, f"{path}/print":
        assert "the computer of Ana" in await ana.reads(page)

    replaced = await ana.call("poster.make", "Lane")
    assert (replaced["host_link"], replaced["needs_host"]) == ("", True)
    await street.reaches(ana, late, "revoked")
    await street.admit(ana, early)
    await offer_hosting(ana.service, "Lane", "")
    assert (street.circle.hosts, street.circle.host_origins()) == ({}, ["https://ana.example"])
    await ana.call("circles.remove", "Lane", [BEA.id])
    await street.reaches(ana, early, "declined")
    assert not street.circle.host_origins()


async def test_a_host_who_is_not_the_steward(street: Street, person: Any) -> None:
    ana = street.ana
    async with person("cy") as cy:
        await street.begin(cy, "Cy")
        await street.connect(cy)
        await offer_hosting(ana.service, "Lane", "")
        await offer_hosting(cy.service, "Lane", "https://cy.example/join/secret")
        await street.reaches(cy, request := street.request(DAN, "Dan"), "waiting")
        await street.sync(cy)
        assert (await ana.call("poster.show", "Lane"))["host"] == cy.id
        await offer_hosting(ana.service, "Lane", LINK)
        assert street.circle.poster_hosts() == [ana.id, cy.id]
        page = await ana.reads(f"{street.path}/requests")
        assert "hosted by Cy" in page
        assert "Cy can read all that they can" in page

        await ana.call("poster.decline", "Lane", [request.code])
        await street.reaches(cy, request, "declined")
        await street.admit(cy, request)

        await offer_hosting(ana.service, "Lane", "")
        assert (await ana.call("poster.make", "Lane"))["awaited_hosts"] == [cy.id]
        assert "once Cy has agreed" in await ana.reads(f"{street.path}/poster")
        await street.sync(cy)
        assert "waits for you to agree" in await cy.reads("/")
        assert "Ana has made a poster" in await cy.reads("/activity")
        await offer_hosting(cy.service, "Lane", "https://cy.example/join/secret")
        assert "waits for you to agree" not in await cy.reads("/")
        await offer_hosting(ana.service, "Lane", LINK)
    assert (await ana.call("circles.get", "Lane"))["hosted"] == {DAN.id: cy.id}
    chat = await ana.reads(f"/private/{segment_of(DAN.id)}")
    assert "Cy can read it too" in chat
    assert "Only you two" not in chat
    assert "hosted by Cy, who can then read it too" in await ana.reads("/groups/new")
    removal = f"{street.path}/members/{segment_of(cy.id)}/removal"
    assert "does not shut out Cy" in await ana.reads(removal)
    await ana.browser.post(removal)
    assert "does not shut out Cy" in await ana.reads(street.path)
    assert street.circle.poster_hosts() == [ana.id]


@pytest.mark.unix("Windows cannot host")
async def test_a_member_is_known_only_in_private(
    street: Street, person: Any, tmp_path: Path
) -> None:
    ana = street.ana
    terms = Hosted(ana.id, "Ana", "Bae", 10**8, tmp_path / "shared")
    question = {"kind": "choice", "title": "Paint", "options": ["Red", "Blue"], "circle": "Lane"}
    poll = (await ana.call("polls.ask", question))["id"]
    async with person("bea", hosted=terms) as bea:
        assert "Write down your recovery words" not in await bea.reads("/"), "at an IP address"
        await street.begin(bea, "Bae")
    profile = f"/people/{segment_of(bea.id)}"
    links = HostLinks(ana.service)
    async with person("bea", hosted=terms) as bea, links.connect(bea.service):
        await street.connect(bea)
        assert "Everybody can read what you enter" in await bea.reads(f"{profile}/edit")
        assert (await bea.browser.post(f"{profile}/edit", data={"nickname": " "})).is_error
        await bea.browser.post(f"{profile}/edit", data={"nickname": "Bea"})
        await bea.call("polls.answer", {"id": poll, "choices": ["Red"]})
        link = FriendLink(friend=PeerAddress(ana.service.addresses()[0], ana.id), seed=bytes(32))
        with pytest.raises(ApiError, match="follow your host"):
            await befriend(bea.service, link, None, joins_circle=False)
        assert not await duties.describe(bea.peer)
        await street.sync(bea)
        for reader in ana, bea:
            assert "hosted by" not in await reader.reads(f"{street.path}/minutes")
            assert "hosted by Ana" in await reader.reads(street.path + profile)
            question = await reader.reads(f"/questions/{segment_of(poll)}")
            assert "1 answer came through Ana's computer" in question
            face = (await PublicScriptPeer(reader.service, APP).faces([bea.id]))[bea.id]
            assert (face.name, face.host) == (None, None)
    assert resolve(ana.peer, ana.id, "@Bea", None, [bea.id]).text == "@Bea"
    assert bea.id in resolve(ana.peer, ana.id, "@Bea", None, [bea.id], is_private=True).text
    for form, is_named in ({}, False), ({"chat": f"/private/{segment_of(bea.id)}"}, True):
        (suggestion,) = (await ana.browser.post("/suggest", data={"typed": "@be", **form})).json()
        assert ("Bea" in suggestion["text"] + suggestion["plain"]) == is_named

    async with person("bea") as bea:  # on her own computer
        await street.connect(bea)
        assert not await duties.describe(bea.peer)
        assert (await bea.call("polls.get", poll))["hosts"] == [{"host": ana.id, "count": 1}]
        await bea.call("polls.answer", {"id": poll, "choices": ["Blue"]})
        assert not (await bea.call("polls.get", poll))["hosts"]
        await street.sync(bea)
        face = (await ana.peer.faces([bea.id]))[bea.id]
        assert (face.name, face.host) == ("Bea", None)
        own = [bea.peer.log.at(bea.id, n + 1) for n in range(bea.peer.log.received(bea.id))]
        assert all(isinstance(orjson.loads(message.data)["content"], str) for message in own)
