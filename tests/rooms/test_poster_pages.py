"""The pages and commands of a poster, used by a steward and newcomers through a room."""

import asyncio
import html
import json
import re
import shutil
import sys
import time
from collections.abc import AsyncIterator
from contextlib import aclosing, asynccontextmanager
from typing import Any

import httpx
import pytest
from running_peers import open_peer, umask, until

from lichen.api.client import OfflineClient
from lichen.features.invites.posters.helper import Helper
from lichen.features.invites.posters.host import offer_hosting
from lichen.feed.circles import encode_entry
from lichen.feed.posters import encode_forwarded
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.program import web_server as web
from lichen.rooms.policy import Role
from lichen.words.words import DAY_S

pytestmark = pytest.mark.slow


__all__ = ["open_peer", "umask", "until"]

CONNECT = "/network/connect"
HOSTILE = "<b>Bea {name} %(x)s"


class Person:
    def __init__(self, service: Service, browser: httpx.AsyncClient) -> None:
        self.service = service
        self.id = service.keyring.id
        self.browser = browser
        self.call: Any = OfflineClient(service).call

    async def get(self, path: str) -> str:
        return (await self.browser.get(path)).text

    async def post(self, path: str, **form: str) -> httpx.Response:
        return await self.browser.post(path, data=form)

    async def ask(self, link: str, name: str) -> httpx.Response:
        return await self.post(CONNECT, address=link, confirmed="yes", name=name, note=HOSTILE)

    async def run(self, *args: str) -> Any:
        home = str(self.service.home.directory)
        command = sys.executable, "-m", "lichen", "--home", home, *args, "--json"
        process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.PIPE)
        return json.loads((await process.communicate())[0])

    def sees(self, path: str, text: str) -> Any:
        async def is_so() -> bool:
            return text in await self.get(path)

        return is_so


@pytest.fixture
def person(open_peer: Any) -> Any:
    @asynccontextmanager
    async def opened(name: str) -> AsyncIterator[Person]:
        async with open_peer(name, allows_loopback=True, has_lan=False, has_pubs=False) as service:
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


async def hang_poster(at: Any, ana: Person) -> tuple[str, str]:
    """Return the path of a new circle, and the link of its poster."""
    group = await ana.service.groups.create()
    (circle,) = await ana.service.publish(
        [{"type": "circle", "name": "<b>Mill", "recps": [group.id]}]
    )
    path = f"/circles/{segment_of(circle.key)}"
    assert "needs a room" in await ana.get(f"{path}/poster")
    at.db.members.add(ana.id, Role("moderator"))
    back = await ana.post(CONNECT, address=at.site.address, back=f"{path}/poster")
    assert "Make a poster" in back.text
    assert (await ana.post(f"{path}/poster", act="make", days="0")).status_code == 400
    assert "Last day" in (await ana.post(f"{path}/poster", act="make", days="7")).text
    return path, (await ana.call("poster.show", circle.key))["link"]


def ticked(page: str) -> list[str]:
    return re.findall(r'name="person-\d+" value="([^"]+)" checked', page)


async def test_only_those_who_were_shown_are_admitted(at: Any, person: Any, until: Any) -> None:
    async with person("ana") as ana, person("bea") as bea, person("eve") as eve:
        path, link = await hang_poster(at, ana)
        requests = f"{path}/requests"
        assert "Ask to join" in (await bea.post(CONNECT, address=link)).text
        nameless = await bea.ask(link, " ")
        assert nameless.status_code == 400
        assert bea.service.public_network.is_undecided()
        assert html.escape(HOSTILE) in nameless.text
        waiting = await bea.ask(link, HOSTILE)
        (request,) = await bea.call("poster.waiting")
        assert request["code"] in waiting.text
        assert not bea.service.public_network.is_on()
        assert "Waiting to be let in" in await bea.get("/circles")
        assert ticked(await ana.get(requests)) == [bea.id]

        await eve.ask(link, HOSTILE.upper())
        page = await ana.post(requests, act="all", shown=bea.id)
        assert ticked(page.text) == [bea.id]
        assert page.text.count("Same name") == 2
        assert "everything ever written" in page.text
        assert HOSTILE not in page.text
        assert page.headers["cache-control"] == waiting.headers["cache-control"] == "no-store"
        assert "Tick at least" in (await ana.post(requests, act="admit")).text
        admitted = await ana.post(requests, act="admit", **{"person-1": bea.id})
        assert "1 person admitted" in admitted.text
        assert ticked(admitted.text) == []

        await ana.post(requests, act="decline", **{"person-1": eve.id})
        assert "Nobody is waiting" in await ana.get(requests)
        assert eve.id in await ana.get(f"{requests}?declined=1")
        wait = waiting.url.raw_path.decode()
        await until(eve.sees(wait, "was declined"))
        form = (await eve.post(wait, act="edit")).text
        assert f'value="{html.escape(HOSTILE.upper())}"' in form
        assert f'value="{html.escape(HOSTILE)}"' in form
        assert "was declined" in (await eve.ask(link, HOSTILE.upper())).text
        assert "Waiting to be let in" in (await eve.ask(link, "Eve")).text
        assert ticked(await ana.get(requests)) == [eve.id]
        await eve.post(wait)
        assert await eve.call("poster.waiting") == []

        await until(lambda: not bea.service.peer_for("").circles.pending())
        assert (await bea.browser.get(wait)).url.path == path
        assert (await bea.post(CONNECT, address=link)).url.path == path
        assert "Stop helping" in (await bea.post(f"{path}/poster", act="offer")).text
        assert (await bea.post(f"{path}/poster", act="revoke")).status_code == 400


async def test_a_request_that_comes_after_the_last_answer_is_ticked(at: Any, person: Any) -> None:
    async with person("ana") as ana, person("bea") as bea, person("eve") as eve:
        path, link = await hang_poster(at, ana)
        await bea.ask(link, "Bea")
        admitted = await ana.post(f"{path}/requests", act="admit", **{"person-1": bea.id})
        await eve.ask(link, "Eve")
        assert ticked(await ana.get(admitted.url.raw_path.decode())) == [eve.id]


async def test_friend_links_lead_to_the_next_and_back(at: Any, person: Any) -> None:
    async with person("ana") as ana, person("bea") as bea, person("eve") as eve:
        path, _link = await hang_poster(at, ana)
        circles = ana.service.peer_for("").circles
        query = path.replace("/circles/", "?circle=")
        assert f'href="/network/invite{query}"' in await ana.get(f"/network/rooms{query}")
        for guest in (bea, eve):
            response = await ana.post(f"/network/invite{query}", **{"share-history": "on"})
            await guest.ask(re.findall(r'id="link" value="([^"]+)', response.text)[0], "")
        assert circles.unused_links(circles.joined()[0].id) == 0
        page = await ana.get("/network/requests")
        for _ in range(2):
            code = re.findall(r'name="code" value="([^"]+)', page)[0]
            page = (await ana.post("/network/requests", act="confirm", code=code)).text
        assert "Go to the circle" in page


async def test_the_only_helper_comes_back_with_its_poster(at: Any, person: Any, until: Any) -> None:
    async with person("bea") as bea:
        async with person("ana") as ana:
            path, link = await hang_poster(at, ana)
            await bea.ask(link, "Bea")
            await ana.post(f"{path}/requests", act="admit", **{"person-1": bea.id})
            await until(lambda: not bea.service.peer_for("").circles.pending())
        old = ana.service.home.directory
        old.with_name("again").mkdir()
        shutil.copy(old / "secret", old.with_name("again"))
        async with person("again") as ana:
            waiting = await ana.ask(link, "Ana")
            (room,) = re.findall(r'href="(/network/room/[^"]+)', waiting.text)
            (address,) = re.findall(r'name="address" value="([^"]+)', await ana.get(room))
            await ana.post(CONNECT, address=address)
            await until(lambda: not ana.service.peer_for("").circles.pending())


async def knock(ana: Person, number: int) -> None:
    circle: Any = await ana.service.peer_for("").circles.find("<b>Mill")
    keyring = ana.service.keyring.for_invite(bytes([number]) * 32)
    signed = keyring.sign_request(circle.poster.id, f"Flat {number}", "")
    await Helper.of(ana.service).use(signed.poster, signed.feed, encode_forwarded(signed, circle))


async def test_thirty_are_admitted_and_one_returns_after_removal(at: Any, person: Any) -> None:
    async with person("ana") as ana:
        path, _link = await hang_poster(at, ana)
        requests = f"{path}/requests"
        await asyncio.gather(*(knock(ana, number) for number in range(30)))
        (shown,) = re.findall(r'name="shown" value="([^"]+)"', await ana.get(requests))
        people = ticked((await ana.post(requests, act="all", shown=shown)).text)
        form = {f"person-{number}": feed for number, feed in enumerate(people)}
        assert "30 people admitted" in (await ana.post(requests, act="admit", **form)).text

        removed = ana.service.keyring.for_invite(bytes(32)).id
        await ana.call("circles.remove", {"circle": "<b>Mill", "people": [removed]})
        await knock(ana, 0)
        page = await ana.get(requests)
        assert "Was removed earlier" in page
        assert ticked(page) == []
        assert "Replace the poster" not in page  # they would read the new one too

        circles = ana.service.peer_for("").circles
        circle: Any = await circles.find("<b>Mill")
        for_good: Any = {"remove": [removed], "until": {removed: 0}}
        await circles.publish(encode_entry(circle.id, circle.last, for_good), circle)
        await circles.folded()
        await ana.service.groups.keys.change(circle.group)
        for page_path in ("/", path, requests, f"{path}/poster"):
            assert "Replace the poster" in await ana.get(page_path)
        assert "Replace the poster" not in (await ana.post(f"{path}/poster", act="make")).text
        assert "Replace the poster" not in await ana.get("/")


async def test_a_paired_phone_asks(at: Any, person: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.features.devices.listener.server.PORT_DEFAULT", 0)
    async with person("ana") as ana, person("bea") as bea:
        path, link = await hang_poster(at, ana)
        status = await bea.call("web.pairDevice")
        origin = status["origins"][0]
        async with httpx.AsyncClient(
            base_url=origin, verify=False, headers={"origin": origin}, follow_redirects=True
        ) as browser:
            phone = Person(bea.service, browser)
            page = await phone.post("/pair", code=status["pairing"]["code"], name="Pocket")
            await bea.call("web.confirmDevice", *re.findall(r'id="number"[^>]*>(\d+)<', page.text))
            assert "Ask to join" in (await phone.post(CONNECT, address=link)).text
            assert "Waiting to be let in" in (await phone.ask(link, "Bea")).text
        assert ticked(await ana.get(f"{path}/requests")) == [bea.id]


async def test_the_printed_link_works_until_it_is_revoked(at: Any, person: Any) -> None:
    async with person("ana") as ana, person("bea") as bea:
        path, _link = await hang_poster(at, ana)
        sheet = await ana.get(f"{path}/poster/print")
        assert "<b>Mill" not in sheet
        (printed,) = re.findall(r'<p class="to-type".*', sheet)
        typed = re.sub(r"<.*?>", " ", printed).upper()
        code = (await bea.run("join", typed, "--name", "Bea"))["code"]
        assert (await ana.run("poster", "decline", "<b>mill", code))["people"] == [bea.id]

        await ana.post(f"{path}/poster", act="revoke")
        assert "Make a poster" in await ana.get(f"{path}/poster/print")
        assert (await ana.browser.get(f"{path}/poster/code.svg")).status_code == 404


async def test_a_poster_says_why_it_takes_no_request(
    at: Any, person: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with person("ana") as ana, person("bea") as bea:
        path, link = await hang_poster(at, ana)
        with monkeypatch.context() as patch:
            patch.setattr("lichen.feed.posters.REQUESTS_MAX", 0)
            patch.setattr("lichen.features.invites.posters.service.REQUESTS_MAX", 0)
            assert "no more requests" in (await bea.ask(link, "Bea")).text
            assert "no more requests" in await ana.get(f"{path}/poster")
            assert "Replace the poster" in await ana.get("/")
        await ana.post(f"{path}/poster", act="make", days="7")
        assert "no longer valid" in (await bea.ask(link, "Bea")).text
        later = time.time() + 9 * DAY_S
        monkeypatch.setattr(time, "time", lambda: later)
        assert "has expired" in await ana.get(f"{path}/poster")
        assert "expired" in (await bea.post(CONNECT, address=link)).text


async def test_no_twin_has_the_secrets_of_a_poster(at: Any, person: Any) -> None:
    async with person("ana") as ana:
        path, link = await hang_poster(at, ana)
        circle: Any = await ana.service.peer_for("").circles.find("<b>Mill")
        token = await ana.call("lichen.createToken", {"name": "Script", "scopes": ["read-private"]})
        ana.browser.headers["authorization"] = f"Bearer {token['token']}"
        pages = [path + suffix for suffix in ("", "/poster", "/poster/print", "/minutes")]
        pages += [f"/groups/{segment_of(ana.service.groups.all()[0].root)}"]
        pages += [f"/{prefix}/{segment_of(circle.last)}" for prefix in ("thread", "message")]
        for page in pages:
            twin = await ana.browser.get(f"{page}.json")
            assert twin.status_code == 200, page
            assert link.partition("#")[2] not in twin.text.replace('","', ""), page
            assert circle.poster.token not in twin.text, page


async def test_an_absent_steward_learns_who_has_left_for_good(
    at: Any, person: Any, until: Any
) -> None:
    async with person("bea") as bea:
        async with person("ana") as ana:
            path, link = await hang_poster(at, ana)
            await bea.ask(link, "Bea")
            await ana.post(f"{path}/requests", act="admit", **{"person-1": bea.id})
            await until(lambda: not bea.service.peer_for("").circles.pending())
        await bea.post(f"{path}/leave")
        assert bea.service.groups.all()[0].is_left
    async with person("ana") as ana, person("bea") as bea, run_app_work(ana.service):
        await until(ana.sees(f"{path}/minutes", "Left:"))
        await until(lambda: not bea.service.circle_feeds.needs.fellows)


async def test_a_poster_with_room_and_host_has_both_links(
    at: Any, person: Any, monkeypatch: Any
) -> None:
    async with person("ana") as ana:
        path, link = await hang_poster(at, ana)
        monkeypatch.setattr("lichen.features.invites.posters.service.is_hosting", lambda _: True)
        await offer_hosting(ana.service, "<b>Mill", "https://ana.example/join/secret")
        for page in f"{path}/poster", f"{path}/poster/print":
            text = re.sub("</?span>| ", "", await ana.get(page))
            assert "ana.example/join/secret" in text
            assert link.partition("#")[2] in text
