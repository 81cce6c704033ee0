"""Every route of the web app and of the site, as those see it who must not reach a member."""

import asyncio
import re
from typing import Any

import httpx
import pytest
from hosts import Phone, Street, text_of

from lichen.api.client import OfflineClient
from lichen.features.hosting import api, limits
from lichen.features.hosting.site import router
from lichen.features.hosting.site.member_pages import served_apps
from lichen.features.hosting.site.sessions import COOKIE
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.apps import PAGE
from lichen.program.web_app import TAKEN, WEB_APP
from lichen.web.data.twins import has_twin, twin_path

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

MARK = "zebrafinch"
CLOSED = ("/git", "/mirror", "/recovery", "/settings/hosting", "/settings/data", "/status", "/api")


def routes(street: Street) -> list[tuple[str, str]]:
    pages = [page for app in (WEB_APP, *street.service.apps) for page in app.pages]
    own = [page.path for page in router.PAGES]
    taken = [name.partition(" ")[::2] for kind, name in TAKEN if kind == PAGE]
    pairs = {*((page.method, page.path) for page in pages), *taken, ("GET", "/index.json")}
    pairs |= {(method, path) for path in own for method in ("GET", "POST")}
    return sorted(pairs - {("POST", "/leave"), ("GET", "/live")} | {("HEAD", "/live")})


async def hide(service: Any) -> dict[str, str]:
    """Give a peer private things with the mark, and return their ids by path parameter."""
    call: Any = OfflineClient(service).call
    created = await call("circles.create", {"name": MARK, "private": True})
    circle = await service.peer_for("").circles.find(created["id"])
    (post,) = await service.publish([{"type": "post", "text": MARK, "recps": [circle.group]}])
    own = service.keyring.id
    await service.publish([{"type": "post", "text": MARK, "recps": [own]}])
    (root,) = (group["root"] for group in await call("groups.list") if group["id"] == circle.group)
    return {"circle": circle.id, "group": root, "feed": own, "people": own, "": post.key}


async def walk(
    street: Street, phone: Phone, ids: dict[str, str], *methods: str, **headers: str
) -> dict[tuple[str, str], httpx.Response]:
    responses = {}
    for method, route in routes(street):
        if method in methods or not methods:
            path = re.sub("{([^}]*)}", lambda m: segment_of(ids.get(m[1], ids[""])), route)
            responses[method, route] = await phone.http.request(
                method, path, headers=headers, follow_redirects=False
            )
    return responses


def marked(answers: dict[tuple[str, str], httpx.Response]) -> set[str]:
    return {route for (_, route), response in answers.items() if MARK in response.text}


def opened(answers: dict[tuple[str, str], httpx.Response]) -> set[str]:
    return {route for (_, route), response in answers.items() if response.status_code < 400}


async def test_nobody_reaches_a_member_or_the_host(street: Street) -> None:
    bea, cy, nobody = await street.join("Bea"), await street.join("Cy"), await street.phone()
    ids, of_host = await hide(bea.service), await hide(street.service)
    for phone in bea, cy:
        await phone.sends("/settings/public-network", on="yes")
    attached = await bea.http.post("/files", files={"files": ("a.txt", MARK.encode())})
    ids["blob"] = re.findall(r"&\S+\.sha256", attached.json()["markdown"])[0]
    await bea.sends("/draft", text=MARK, draft="a" * 16)
    feed = bea.member.record.feed
    log = bea.service.store.log
    await street.until(lambda: cy.service.store.log.received(feed) == log.received(feed))

    own = await walk(street, bea, ids, "GET")
    assert {"/circles/{circle}", "/private/{people}", "/blob/{blob}", "/write"} <= marked(own)
    assert not [route for route in opened(own) if route.startswith(CLOSED)]
    assert not [key for key, e in own.items() if str(street.service.home.directory) in e.text]
    assert not [key for key, e in own.items() if re.search("(?i)(this|your) computer", e.text)]

    for answers in await walk(street, cy, of_host, "GET"), await walk(street, cy, ids):
        assert not marked(answers)
        assert not [key for key, response in answers.items() if response.status_code == 500]
    for phone in bea, cy:
        search_page = (await phone.http.post("/search", data={"q": MARK})).text
        assert (segment_of(ids["circle"]) in search_page) == (phone is bea)

    answers = await walk(street, nobody, ids)
    entrances = {"/sign-in", "/switch", "/new-address", "/arrive", "/on-wifi", "/reachable"}
    assert opened(answers) == entrances | {"/pair", "/pair/{token}", "/pairing", "/pairing/state"}
    assert not [key for key, e in answers.items() if re.search("Ana|Bea|Mill", text_of(e))]
    forged = cy.http.cookies[COOKIE].replace(cy.member.folder.name, bea.member.folder.name)
    assert (await nobody.http.get("/", headers={"cookie": f"{COOKIE}={forged}"})).status_code == 401

    sibling = {"origin": street.origin.replace("ana.", "dan."), "sec-fetch-site": "same-site"}
    answers = await walk(street, bea, ids, **sibling)
    assert {response.status_code for response in answers.values()} == {403}

    await street.ask(api.RemoveMember("Bea"))
    answers = await walk(street, bea, ids)
    assert not marked(answers)
    assert opened(answers) <= {e.path for e in router.PAGES}


async def test_no_twin_has_the_link_of_the_poster(street: Street) -> None:
    pages = [page for app in (WEB_APP, *street.service.apps) for page in app.pages]
    paths = {page.path for page in pages if has_twin(page)}
    chosen = [path for path in paths if path.startswith(("/circles", "/settings/hosting"))]
    async with street.browser() as browser:
        for path in ("/", *chosen):
            twin = await browser.get(twin_path(re.sub("{.*?}", segment_of(street.circle), path)))
            assert street.link.rpartition("/")[2] not in twin.text, path
        assert "Mill Lane" in (await browser.get("/settings/hosting.json")).text


async def test_live_queries_are_the_members_own(street: Street) -> None:
    bea = await street.join("Bea")
    served = {watch.name for app in served_apps(street.service) for watch in app.watches}
    every = {watch.name for app in (WEB_APP, *street.service.apps) for watch in app.watches}
    closed = sorted(every - served)
    assert {"web.network", "git.used"} <= set(closed)
    async with bea.http.stream("GET", "/live?stream=a") as stream:
        lines = stream.aiter_lines()
        while await anext(lines):  # the first ping
            pass
        watches = {"watches": [*closed, "web.state"]}
        assert (await bea.http.post("/live?stream=a", json=watches)).is_success
        while "Hosted by" not in (line := await anext(lines)):
            assert not line.startswith("data:")
        await street.ask(api.RemoveMember("Bea"))
        assert not [line async for line in lines if line.startswith("data:")]


async def test_a_member_dials_nothing_here_and_uploads_within_limits(
    street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("LICHEN_ALLOW_LOOPBACK", "1")
    bea, dialled = await street.join("Bea"), []
    async with await asyncio.start_server(lambda _, w: dialled.append(w.close()), "127.0.0.1") as s:
        port = s.sockets[0].getsockname()[1]
        address = f"net:127.0.0.1:{port}~shs:{'A' * 43}="
        for typed in address, f"http://127.0.0.1:{port}/join?invite=x":
            assert (await bea.http.post("/network/connect", data={"address": typed})).is_error
    assert not dialled

    before = bea.service
    files = {"files": ("a.bin", bytes(10**6))}
    await street.ask(api.StartHosting(quota_bytes=10**6))
    await street.until(lambda: bea.member.service not in (None, before))
    refused = await bea.http.post("/files", files=files, data={"in-public": "yes"})
    assert "does not fit" in refused.json()["fault"]
    monkeypatch.setattr(limits, "UPLOAD_BYTES_MAX", 500_000)
    assert "0.5 MB for all photos" in text_of(await bea.http.post("/files", files=files))
