"""Every route, as an unpaired device, a paired one, a revoked one and another origin."""

import re
from collections.abc import Iterator
from typing import Any

import pytest

from lichen.api.tokens import create_token
from lichen.features.recovery import pages as recovery
from lichen.node.interface.paths import segment_of
from lichen.program.web_app import WEB_APP
from lichen.web.access import FEEDS_SETTING, feed_url

pytestmark = pytest.mark.slow


NAME = "Zephyrine"
CLOSED = {
    *(f"{page.method} {page.path}" for page in recovery.PAGES),
    "POST /people/{feed}/move",
    *(f"GET /{kind}/people/{{feed}}" for kind in ("atom", "subscribe")),
    *(f"GET /{kind}/channel/{{channel:path}}" for kind in ("atom", "subscribe")),
    *(f"GET /{kind}/thread/{{message}}" for kind in ("atom", "subscribe")),
    "GET /atom/blob/{blob}",
    "GET /git/{repo}.git/info/refs",
    "POST /git/{repo}.git/git-upload-pack",
    "GET /git/{repo}/source.zip",
    "GET /circles/{circle}/minutes.csv",
    "GET /market/export",
    *(f"GET /market/export/{file}" for file in ("entries.csv", "deals.csv", "due.ics")),
    "GET /market/export/expenses.csv",
    "GET /market/export/market.jsonld",
    "GET /moderation/{feed}/remove",
    "POST /moderation/{feed}/remove",
    "GET /storage",
    "POST /storage",
    "POST /network/forget",
    "GET /link",
    "GET /mirror",
    "POST /mirror",
    "GET /mirror/{feed}",
    "GET /network/invitations",
    "POST /network/invitations",
    "POST /circles/{circle}/invitation",
    "POST /network/lan",
    "POST /network/neighbours",
    "GET /network/radio",
    "POST /network/radio",
    "GET /network/reach",
    "POST /network/reach",
    "POST /publishing",
    "POST /quit",
    "POST /settings",
    "GET /settings/privacy",
    "GET /settings/quit",
    "GET /settings/storage",
    "GET /settings/data",
    "POST /settings/data",
    "GET /settings/data/feed.zip",
    "GET /settings/data/messages.jsonl.gz",
    "GET /settings/devices",
    "POST /settings/devices",
    "GET /settings/devices/code.svg",
    "GET /settings/hosting",
    "POST /settings/hosting",
    *(
        f"{method} /settings/hosting/{page}"
        for method in ("GET", "POST")
        for page in ("anywhere", "move", "phones", "question", "take-over", "wifi", "words")
    ),
    "POST /status/trust",
    "GET /welcome/start",
    "POST /welcome/start",
}
"""The pages that a device must not get. Opening one of them is a decision, so it is listed here."""


def routes_of(site: Any) -> Iterator[tuple[str, str, str]]:
    """Yield method, path to ask for, and declared path of all routes on loopback."""
    for route in site.server.application.starlette.routes:
        path = re.sub(r"\{[^}]*\}", "A" * 43, route.path.replace("{feed}", segment_of(site.own)))
        for method in sorted(route.methods - {"HEAD"}):
            yield method, path, route.path


def without_token(page: str) -> str:
    return re.sub(r'name="once" value="[^"]*"', "", page)


def test_strangers_and_revoked_devices_get_one_page_everywhere(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": NAME})
        await site.post("/settings", {"language": "de"})
        revoked = await phones.paired(site)
        await site.call("lichen.revokeDevice", "Pocket")
        stranger = phones.beside(revoked)
        local = site.service.store.local
        # What opens the listener on loopback means nothing here.
        token, _ = await create_token(local, "all", 0, ["admin"])
        session = "; ".join(f"{name}={value}" for name, value in site.browser.cookies.items())
        stolen = {"authorization": f"Bearer {token}", "cookie": f"{session}; __Host-{session}"}
        login = site.server.open_link().url.removeprefix(site.server.origin)
        others = [("GET", login, ""), ("GET", feed_url(local, "", "/atom/channel/a"), "")]

        expected = without_token((await stranger.get("/")).text)
        assert "Connect to your Lichen" in expected
        assert NAME not in expected
        assert site.own[1:8] not in expected
        for phone, headers in ((stranger, stolen), (revoked, {})):
            async with phone.client() as client:
                client.headers.update({"origin": phone.origin, **headers})
                for method, path, _ in [*routes_of(site), *others]:
                    got = await client.request(method, path)
                    assert (got.status_code, got.headers.get("set-cookie")) == (401, None), path
                    is_for_scripts = path in {"/live", "/-/poll"}
                    assert is_for_scripts or without_token(got.text) == expected, path
        assert site.own_messages() == []

    visit(scene)


def test_a_paired_device_gets_the_everyday_routes_only(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        pages = {
            f"{page.method} {page.path}": page
            for app in (WEB_APP, *site.service.apps)
            for page in app.pages
        }
        assert {name for name, page in pages.items() if not page.is_everyday} == CLOSED
        await site.post("/welcome/name", {"name": NAME})
        phone, home = await phones.paired(site), site.service.home
        private = re.search(r'"private": "([^"]{20})', home.secret.read_text())
        assert private is not None
        async with phone.client() as client:
            client.headers["origin"] = phone.origin
            for method, path, declared in routes_of(site):
                if declared in {"/live", "/-/poll", "/leave"}:
                    continue
                got, name = await client.request(method, path), f"{method} {declared}"
                is_face = declared == "/face/{feed}.svg"
                assert (got.headers["cache-control"] == "no-store") != is_face, name
                assert "frame-ancestors 'none'" in got.headers["content-security-policy"], name
                assert ("Only on the computer</h1>" in got.text) == (name in CLOSED) or (
                    name not in pages
                ), name
                if name in pages:
                    assert got.status_code not in {401, 500}, name
                else:  # a twin, a method or a login link; a page may take it for a name
                    assert got.headers["content-type"].startswith("text/html"), name
                for hidden in (private[1], str(home.directory), "token="):
                    assert hidden not in got.text, name
        assert site.service.store.local.setting(FEEDS_SETTING) is None, "no token was made"

    visit(scene)


def test_a_device_is_offered_nothing_that_is_closed_to_it(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/welcome/name", {"name": NAME})
        phone = await phones.paired(site)
        closed = re.compile("|".join(re.sub(r"\{[^}]*\}", "[^/]+", route) for route in CLOSED))
        async with phone.client() as client:
            for method, path, declared in routes_of(site):
                if method == "GET" and declared != "/live" and not path.endswith(".json"):
                    page = (await client.get(path)).text
                    offered = [f"GET {to}" for to in re.findall(r'href="([^"?#]*)', page)]
                    forms = re.findall(r'method="post" action="([^"?#]*)', page)
                    offered += [f"POST {to}" for to in forms]
                    assert [link for link in offered if closed.fullmatch(link)] == [], path
                    assert "this computer" not in page.lower(), path

    visit(scene)


def test_the_offer_to_be_found_does_not_call_a_phone_this_computer(
    visit: Any, phones: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        monkeypatch.setattr(type(service.lan), "mode", "listen")
        monkeypatch.setattr(type(service.circle_feeds), "computers", lambda _feeds: {site.own})
        phone = await phones.paired(site)
        async with phone.client() as client:
            page = (await client.get("/network")).text
        assert 'id="beeps"' in page
        assert "this computer" not in page.lower()

    visit(scene)


def test_another_origin_is_refused_everywhere(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone = await phones.paired(site)
        host = phone.origin.removeprefix("https://")
        foreign = (
            {"origin": "https://evil.example"},
            {"origin": f"http://{host}"},
            {"origin": site.server.origin},
            {"sec-fetch-site": "same-site"},
            {"host": "evil.example", "origin": "https://evil.example", "x-forwarded-host": host},
            {"host": f"127.0.0.1:{site.server.port}", "forwarded": f"host={host}"},
        )
        cookie = {"cookie": "; ".join(f"{name}={value}" for name, value in phone.cookies.items())}
        async with phone.client() as client:
            for number, (method, path, _) in enumerate([*routes_of(site), ("POST", "/pair", "")]):
                for headers in (foreign[0], foreign[number % len(foreign)]):
                    got = await client.request(method, path, headers=headers | cookie)
                    assert got.status_code == 403, (path, headers)
                    assert got.headers["content-type"].startswith("text/plain")
        assert await phone.is_paired()
        forged = {"x-forwarded-host": "evil.example", "x-forwarded-proto": "http"}
        assert "evil.example" not in (await phone.get("/gatherings/calendar", **forged)).text
        site.browser.cookies.clear()
        assert (await site.get("/people", cookie)).status_code == 401, "nor the other way round"

    visit(scene)


def test_a_device_cannot_watch_the_pairing(visit: Any, phones: Any) -> None:
    async def scene(site: Any) -> None:
        phone, path = await phones.paired(site), "/live?stream=a"
        async with phone.client() as client, client.stream("GET", path) as live:
            events = (line async for line in live.aiter_lines() if line)
            assert [await anext(events), await anext(events)] == ["event: ping", "data:"]
            headers = {"origin": phone.origin}
            await client.post(path, json={"watches": ["web.devices", "web.state"]}, headers=headers)
            assert "web.state" in await anext(events)
            assert (await site.post(path, {})).status_code == 404, "another session"
            await client.post(
                path,
                json={"watches": ["web.devices", "web.state", "web.publishing"]},
                headers=headers,
            )
            assert "web.publishing" in await anext(events)

    visit(scene)
