"""Every route of the real application rejects requests from other origins."""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import pytest
from sizes import sized, sliced
from starlette.datastructures import Headers
from starlette.routing import Route

from lichen.apps import all_apps
from lichen.program.web_app import PAGES
from lichen.store.errors import StoreReadFailed
from lichen.web.forms import FormDeduplicator
from lichen.web.guard import HEADERS, find_objection, hosts_of
from lichen.web.live import Live
from lichen.web.routing import PageRoute

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
OPEN = {"/enter/{token}", "/static/{digest}/{file:path}"}
"""The routes that need no session: login, and files that are the same for everybody."""
CHECKS = {"/-/health", "/-/ready"}
SECRET_NAME = "Zephyrine"
SECRET_TEXT = "cinnabar lighthouse"


def routes_of(site: Any) -> Iterator[tuple[str, str, str]]:
    """Yield method, path to ask for, and path as declared, of everything there is."""
    segment = "A" * 43
    for route in site.server.application.starlette.routes:
        assert isinstance(route, Route | PageRoute), "the test would not see through it"
        path = re.sub(r"\{[^}]*\}", segment, route.path)
        for method in sorted(route.methods or ()):
            yield method, path, route.path


def foreign_headers(site: Any, method: str) -> Iterator[Mapping[str, str]]:
    origin = site.server.origin
    port = site.server.port
    for host in ("evil.example", f"evil.example:{port}", "127.0.0.1", f"127.0.0.1:{port + 1}", ""):
        yield {"host": host, "origin": origin}
    for other in ("http://evil.example", "null", f"http://127.0.0.1:{port + 1}", "file://", ""):
        yield {"origin": other}
        yield {"origin": other, "sec-fetch-site": "same-origin"}
    yield {"origin": f"https://127.0.0.1:{port}"}
    for relation in ("cross-site", "same-site"):
        for destination in ("iframe", "image", "script", "empty", "object", "embed", "style"):
            yield {"sec-fetch-site": relation, "sec-fetch-dest": destination}
            yield {
                "sec-fetch-site": relation,
                "sec-fetch-dest": destination,
                "sec-fetch-mode": "navigate",
            }
        if method != "GET":
            yield {
                "sec-fetch-site": relation,
                "sec-fetch-dest": "document",
                "sec-fetch-mode": "navigate",
            }
    if method not in {"GET", "HEAD"}:
        yield {}
        yield {"sec-fetch-site": "none"}
        yield {"sec-fetch-site": "cross-site", "origin": origin}


async def make_known(site: Any) -> None:
    """Give the peer a name and a post, which no stranger may see."""
    await site.call("social.setName", {"id": site.own, "name": SECRET_NAME})
    await site.call("social.post", {"text": SECRET_TEXT})


def assert_tells_nothing(site: Any, answer: Any) -> None:
    response_text = answer.text + repr(answer.headers)
    for secret in (site.own, site.own[1:10], SECRET_NAME, SECRET_TEXT):
        assert secret not in response_text, answer.url


def watch_handlers(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list that grows whenever a handler of a route is reached."""
    reached: list[str] = []
    handle = Route.handle

    async def noted(self: Route, scope: Any, receive: Any, send: Any) -> None:
        reached.append(self.path)
        await handle(self, scope, receive, send)

    monkeypatch.setattr(Route, "handle", noted)
    return reached


def watch_pages(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return a list that grows whenever a visit begins to be answered by a page or a watch."""
    reached: list[str] = []

    async def answered(*_arguments: Any) -> Any:
        reached.append("form")
        raise AssertionError("a form was handled")

    def questions(*_arguments: Any) -> Any:
        reached.append("live")
        raise AssertionError("a watch was asked")

    monkeypatch.setattr(FormDeduplicator, "answer", answered)
    monkeypatch.setattr(Live, "questions", questions)
    return reached


def test_nothing_foreign_reaches_a_route(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        await make_known(site)
        count = len(site.own_messages())
        reached = watch_handlers(monkeypatch)
        link = site.server.access.make_link(site.server.origin).url
        tried = 0
        parts = 11  # every route and every header; at full size, every pair of them
        turns: Counter[str] = Counter()
        for method, path, _declared in routes_of(site):
            turns[method] += 1
            for headers in sliced([*foreign_headers(site, method)], parts, turns[method]):
                answer = await site.browser.request(method, path, headers=headers)
                assert answer.status_code == 403, (method, path, headers)
                assert_tells_nothing(site, answer)
                assert HEADERS.items() <= dict(answer.headers).items()
                tried += 1
        assert tried > 1000 / sized(parts, 1)
        assert min(turns["GET"], turns["POST"]) >= parts
        assert reached == []
        assert (await site.browser.get(link, headers={"sec-fetch-site": "cross-site"})
                ).status_code == 403  # fmt: skip
        assert (await site.get(link)).status_code == 200, "and it is not used up by that"
        assert reached == ["/enter/{token}"]
        assert len(site.own_messages()) == count

    visit(scene)


WRONG_COOKIES = ("another peer's", "invented", "empty", "long")
"""One function refuses them for all routes, so they share the routes at the small size."""


@pytest.mark.parametrize("who", ["nobody", "ended", *WRONG_COOKIES])
def test_nobody_without_a_session_reaches_a_page(
    who: str, visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        await make_known(site)
        count = len(site.own_messages())
        name = site.server.access.cookie
        value = site.browser.cookies[name]
        cookies = {
            "nobody": {},
            "another peer's": {"lichen-AAAAAAAA": value},
            "ended": {name: value},
            "invented": {name: "x" * 43},
            "empty": {name: ""},
            "long": {name: "x" * 4000},
        }[who]
        if who == "ended":
            await site.post("/leave", {})
        site.browser.cookies.clear()
        site.browser.cookies.update(cookies)
        reached = watch_pages(monkeypatch)
        routes = [*routes_of(site)]
        if who in WRONG_COOKIES:
            routes = sized(routes[WRONG_COOKIES.index(who) :: len(WRONG_COOKIES)], routes)
        for method, path, declared in routes:
            headers = {} if method in {"GET", "HEAD"} else {"origin": site.server.origin}
            answer = await site.browser.request(method, path, headers=headers)
            status = {"GET": 403, "HEAD": 200}[method] if declared == "/enter/{token}" else 401
            assert answer.status_code == (200 if path in CHECKS else status), (method, path)
            assert_tells_nothing(site, answer)
            assert HEADERS.items() <= dict(answer.headers).items()
        for path in ("/nowhere", "/people/", "/channel", "/settings/"):
            assert (await site.get(path)).status_code == 401, "as if it were there, or not"
        assert reached == []
        assert len(site.own_messages()) == count
        assert not site.service.store.local.drafts.all()

    visit(scene)


def test_a_damaged_login_link_signs_in(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        site.browser.cookies.clear()
        link = site.server.access.make_link(site.server.origin).url
        assert (await site.get(f"{link[:-1]}/")).status_code == 403
        await site.get(f"{link.replace('/enter/', '/Enter//')}_./")
        assert site.server.access.is_session(site.browser.cookies[site.server.access.cookie])

    visit(scene)


def test_another_spelling_of_the_host_leads_nowhere_else(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        host = f"localhost:{site.server.port}"
        assert (await site.get("/guide", {"host": host.upper()})).status_code == 200
        dotted = {"host": host.replace(":", ".:")}
        moved = await site.browser.get(
            f"{site.server.origin}//evil.example?a=%2F", headers=dotted, follow_redirects=False
        )
        assert moved.headers["location"] == f"//{host}//evil.example?a=%2F"
        assert HEADERS.items() <= dict(moved.headers).items()
        form = dotted | {"origin": f"http://{dotted['host']}"}
        assert (await site.browser.post("/leave", headers=form)).status_code == 403

    visit(scene)


def test_every_page_is_a_route(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        declared = {(path, method) for method, _asked, path in routes_of(site)}
        pages = [*PAGES, *(page for app in all_apps() for page in app.pages)]
        assert {(page.path, page.method) for page in pages} <= declared
        assert {path for path, _method in declared} >= OPEN

    visit(scene)


def test_headers_are_on_every_answer(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        segment = site.own[1:44].replace("+", "-").replace("/", "_")
        expected = {
            "/": 200, "/nowhere": 404, "/people/x": 404, f"/thread/{segment}": 404,
            "/leave": 405, f"/face/{segment}.svg": 200, "/static/x/y": 404,
            "/face/x.svg": 404, f"/static/x/{'y' * 300}": 404, "/static/x/%00": 404,
            "/static/..%2f..%2fserver.py/x": 404, "/enter/": 404,
            "/%ff%fe": 404, "/enter/%00": 200,
        }  # fmt: skip
        await site.post("/welcome", {})
        answers = {path: await site.get(path) for path in expected}
        assert {path: answer.status_code for path, answer in answers.items()} == expected
        answers["POST"] = await site.post("/people", {})
        answers["PUT"] = await site.browser.put("/", headers={"origin": site.server.origin})
        answers["413"] = await site.post("/write", {"text": "x" * (8 << 20)})
        assert [answers[name].status_code for name in ("POST", "PUT", "413")] == [405, 405, 413]

        def fail(*_arguments: Any) -> Any:
            raise StoreReadFailed("bad page")

        monkeypatch.setattr(site.service.store.views.__class__, "read", fail)
        answers["500"] = await site.get("/")
        assert answers["500"].status_code == 500
        assert "cannot be read: bad page" in answers["500"].text
        for name, answer in answers.items():
            sent = dict(answer.headers)
            for header in HEADERS.keys() - {"cache-control", "content-security-policy"}:
                assert sent[header] == HEADERS[header], name
            assert "default-src" in sent["content-security-policy"], name
            assert "script-src" not in sent["content-security-policy"] or (
                "unsafe" not in sent["content-security-policy"]
            )
            assert "server" not in sent
            if answer.status_code != 200:
                assert sent["cache-control"] == "private, no-cache", name

    visit(scene)


def test_a_internal_error_reveals_nothing(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        await make_known(site)

        def fail(*_arguments: Any) -> Any:
            raise ZeroDivisionError(SECRET_TEXT)

        monkeypatch.setattr("lichen.web.access.Access.use_link", fail)
        monkeypatch.setattr("lichen.web.live.Live.events", fail)
        own = await site.get("/live")
        assert own.status_code == 500
        assert "bug in Lichen" in own.text
        assert SECRET_TEXT not in own.text
        site.browser.cookies.clear()
        answer = await site.get("/enter/x")
        assert answer.status_code == 500
        assert_tells_nothing(site, answer)
        assert HEADERS.items() <= dict(answer.headers).items()

    visit(scene)


def test_what_may_be_kept_and_what_may_not(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = await site.get("/welcome")
        static = re.findall(r'"(/static/[^"#]+)"', page.text)
        assert len(static) >= 4
        for path in static:
            response = await site.get(path)
            assert response.status_code == 200
            assert response.headers["cache-control"] == "public, max-age=31536000, immutable"
            stale = path.split("/")
            stale[2] = "0" * 12
            assert (await site.get("/".join(stale))).status_code == 404
        face = re.search(r'/face/[^"]+', page.text)
        assert face is not None
        response = await site.get(face[0])
        assert response.headers["cache-control"] == "private, max-age=31536000, immutable"
        assert response.headers["content-type"] == "image/svg+xml"
        assert page.headers["cache-control"] == "private, no-cache"

    visit(scene)


HOST = "127.0.0.1:8990"


@pytest.mark.parametrize(
    ("method", "headers"),
    [
        ("GET", {}),
        ("GET", {"sec-fetch-site": "none", "sec-fetch-mode": "navigate"}),
        ("GET", {"sec-fetch-site": "same-origin", "sec-fetch-dest": "image"}),
        (
            "GET",
            {
                "sec-fetch-site": "cross-site",
                "sec-fetch-mode": "navigate",
                "sec-fetch-dest": "document",
            },
        ),
        ("POST", {"origin": f"http://{HOST}"}),
        ("POST", {"sec-fetch-site": "same-origin"}),
        ("POST", {"origin": f"http://{HOST}", "sec-fetch-site": "same-origin"}),
    ],
)
def test_own_pages_links_and_forms_pass(method: str, headers: Mapping[str, str]) -> None:
    assert find_objection(method, Headers({"host": HOST, **headers}), {HOST}) == ""


@pytest.mark.parametrize("host", ["127.0.0.1", "localhost", "127.0.0.1:80"])
def test_browsers_leave_the_usual_port_out(host: str) -> None:
    name = host.removesuffix(":80")
    for method, headers in (("GET", {}), ("POST", {"origin": f"http://{name}"})):
        sent = Headers({"host": host, "sec-fetch-site": "same-origin", **headers})
        assert find_objection(method, sent, hosts_of(80)) == ""
        assert find_objection(method, sent, hosts_of(8080)) != ""
    foreign = Headers({"host": host, "origin": "http://127.0.0.1:8080"})
    assert find_objection("POST", foreign, hosts_of(80)) != ""
