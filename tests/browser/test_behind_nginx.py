"""Phones behind nginx: set up as the guide says, and so that no stream of events gets through."""

import io
import re
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from nginx import SITE, run_nginx
from peers import wait_until
from PIL import Image
from playwright.sync_api import Browser, Page, Request, expect
from ports import HOST, reserve_port

from lichen.feed.boxes.blobs import box_blob
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.devices import Devices
from windows import NARROW, MakeWebPeer, WebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("nginx")]

NAME = "anna.localhost"
"""Browsers resolve it to loopback by themselves."""
PHOTOS = 100
URL_CHARACTERS_MAX = 300
NOTE_ABSENCE = 'document.addEventListener("peer", () => (window.wasAway = true))'
COUNT_LOADED = """async (picture, number) => {
  const load = (_, at) => fetch(`${picture.src}${picture.src.includes("?") ? "&" : "?"}copy=${at}`);
  const outcomes = await Promise.allSettled(Array.from({ length: number }, load));
  return outcomes.filter((each) => each.value?.ok).length;
}"""
"""Requests copies of a picture all at once."""


class Site(NamedTuple):
    """A site behind a proxy, with a cookie for it and the chat between its user and ``friend``."""

    port: int
    own_port: int
    cookies: list[Any]
    feed: str
    friend: WebPeer

    @property
    def origin(self) -> str:
        return f"https://{NAME}:{self.port}"

    @property
    def config(self) -> str:
        """Return the guide's configuration with this site's ports."""
        config = SITE.replace("listen [::]:443 ssl;", "").replace(":8992", f":{self.own_port}")
        return config.replace("listen 443", f"listen {HOST}:{self.port}")

    def send(self, *texts: str) -> None:
        readers = [self.feed, self.friend.feed]
        self.friend.publish_many([{"type": "post", "text": t, "recps": readers} for t in texts])


OpenChat = Callable[[Site, str], tuple[Page, list[Request]]]


@pytest.fixture(scope="module")
def device(make_web_peer: MakeWebPeer) -> Iterator[Site]:
    anna = make_web_peer()
    cleo = make_web_peer()
    anna.follow(cleo.feed)
    cleo.follow(anna.feed)
    anna.connect(cleo.address)
    with reserve_port() as port, reserve_port() as own_port:
        origin = f"https://{NAME}:{port}"
        anna.command(
            "devices address", "--url", origin, "--behind-proxy", f"--listen-port={own_port}"
        )
        anna.call("web.pairDevice")
        Devices(anna.home / "devices").add("secret", "Pocket", 0)
        cookie = {"name": "__Host-a", "value": "secret", "url": origin, "secure": True}
        yield Site(port, own_port, [cookie], anna.feed, cleo)


@pytest.fixture(scope="module")
def member(
    make_web_peer: MakeWebPeer, browser: Browser, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Site]:
    anna = make_web_peer()
    anna.publish({"type": "about", "about": anna.feed, "name": "Anna"})
    circle = anna.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    with reserve_port() as port, reserve_port() as own_port:
        anna.command(
            "host start", f"--domain={NAME}:{port}", "--behind-proxy", f"--listen-port={own_port}"
        )
        anna.call("poster.make", circle)
        site = Site(port, own_port, [], "", anna)
        with (
            run_nginx(tmp_path_factory.mktemp("nginx"), site.config),
            new_context(browser, ignore_https_errors=True) as context,
        ):
            page = context.new_page()
            page.goto(anna.call("lichen.hostPoster", {"circle": circle})["link"])
            page.locator("[name=name]").fill("Bea")
            page.keyboard.press("Enter")
            wait_until(lambda: anna.call("poster.requests", circle))
            feed = anna.call("lichen.hostedMembers")[0]["feed"]
            anna.call("poster.admit", circle, [feed], {"shareHistory": True})
            expect(page.locator(".bar-state")).to_contain_text("Hosted by")
            cookies = context.cookies()
        yield site._replace(cookies=cookies, feed=feed)


@pytest.fixture
def open_chat(browser: Browser, tmp_path: Path) -> Iterator[OpenChat]:
    """Return a function that starts nginx, opens a chat, and collects the requests of its page."""

    def open_one(site: Site, config: str) -> tuple[Page, list[Request]]:
        stack.enter_context(run_nginx(tmp_path, config))
        settings = {"ignore_https_errors": True, "viewport": NARROW}
        context = stack.enter_context(new_context(browser, **settings))
        context.add_cookies(site.cookies)
        context.add_init_script(NOTE_ABSENCE)
        page = context.new_page()
        requests: list[Request] = []
        page.on("request", lambda request: requests.append(request))  # noqa: PLW0108
        page.on("pageerror", lambda error: faults.append(str(error)))
        page.clock.install()
        page.goto(f"{site.origin}/private/{segment_of(site.friend.feed)}")
        return page, requests

    faults: list[str] = []
    with ExitStack() as stack:
        yield open_one
    assert faults == []


def with_stream(config: str, lines: str) -> str:
    """Return a configuration in which the path of the stream has other settings."""
    (location,) = re.findall(r"location / \{.*?\}", config, re.DOTALL)
    changed = location.replace("location /", "location = /live")
    return config.replace(location, location + changed.replace("proxy_buffering off;", lines))


def receives(page: Page, site: Site, text: str) -> None:
    site.send(text)
    expect(page.get_by_text(text, exact=True)).to_be_visible()


def link_to(box: bytes, key: bytes) -> str:
    blob = b64encode(sha256(box).digest()).decode()
    return f"![A photo](&{blob}.sha256?unbox={b64encode(key).decode()}.boxs)"


def polls(requests: list[Request]) -> int:
    return sum(
        '"waits":true' in (request.post_data or "") for request in requests if "poll" in request.url
    )


@pytest.mark.parametrize("kind", ["device", "member"])
def test_a_large_photo_and_a_hundred_missing_ones(
    request: pytest.FixtureRequest, open_chat: OpenChat, kind: str
) -> None:
    site: Site = request.getfixturevalue(kind)
    page, requests = open_chat(site, site.config)
    photo = io.BytesIO()
    Image.new("RGB", (1200, 1000), "green").save(photo, "PNG", compress_level=0)
    assert photo.tell() > 3 << 20
    file: Any = {"name": "garden.png", "mimeType": "image/png", "buffer": photo.getvalue()}
    page.locator("input[type=file]").first.set_input_files(file)
    page.get_by_role("button", name="Send encrypted").click()
    expect(page.locator("#chat-lines .mine .photo img")).not_to_have_js_property("naturalWidth", 0)

    small = io.BytesIO()
    Image.new("RGB", (8, 8)).save(small, "PNG")
    keys = [bytes([number]) * 32 for number in range(PHOTOS)]
    boxes = [box_blob(small.getvalue(), key) for key in keys]
    links = [link_to(box, key) for box, key in zip(boxes, keys, strict=True)]
    site.send(*("\n".join(links[first : first + 10]) for first in range(0, PHOTOS, 10)))
    missing = page.locator(".pic.waiting")
    expect(missing).to_have_count(PHOTOS)
    requests.clear()
    page.reload()
    receives(page, site, "Did they arrive?")
    assert max(len(request.url) for request in requests) < URL_CHARACTERS_MAX
    for unwanted in ("watch=", "has="):
        assert not [request.url for request in requests if unwanted in request.url]
    site.friend.add_blob(boxes[-1])
    expect(missing).to_have_count(PHOTOS - 1)
    assert polls(requests) == 0


@pytest.mark.parametrize("kind", ["device", "member"])
def test_pictures_over_http2(
    request: pytest.FixtureRequest, open_chat: OpenChat, kind: str
) -> None:
    site: Site = request.getfixturevalue(kind)
    config = site.config.replace(" ssl;", " ssl http2; http2_max_concurrent_streams 250;")
    page, _requests = open_chat(site, config)
    photo = io.BytesIO()
    Image.new("RGB", (80, 80), "red").save(photo, "PNG")
    file: Any = {"name": "door.png", "mimeType": "image/png", "buffer": photo.getvalue()}
    page.locator("input[type=file]").first.set_input_files(file)
    page.get_by_role("button", name="Send encrypted").click()
    picture = page.locator("#chat-lines .mine .photo img").last
    expect(picture).to_have_js_property("naturalWidth", 80)
    assert picture.evaluate(COUNT_LOADED, 2 * PHOTOS) == 2 * PHOTOS


@pytest.mark.parametrize(("kind", "status"), [("device", 503), ("member", 403)])
def test_a_refused_stream(
    request: pytest.FixtureRequest, open_chat: OpenChat, kind: str, status: int
) -> None:
    site: Site = request.getfixturevalue(kind)
    page, requests = open_chat(site, with_stream(site.config, f"return {status};"))
    receives(page, site, "Is it refused?")
    assert polls(requests) > 0
    requests.clear()
    receives(page, site, "It is.")
    assert not [request.url for request in requests if "/live?" in request.url]
    assert not page.evaluate("window.wasAway")
    with page.expect_request("**/live?*"):
        page.clock.fast_forward("05:00")


def test_a_stream_that_is_held_back(device: Site, open_chat: OpenChat) -> None:
    buffering = "proxy_buffering on; proxy_ignore_headers X-Accel-Buffering;"
    page, requests = open_chat(device, with_stream(device.config, buffering))
    for text in ("Is it held back?", "So it is."):
        receives(page, device, text)
    assert polls(requests) > 0
    assert not page.evaluate("window.wasAway")


def test_refused_polls_slow_down_and_recover(device: Site, open_chat: OpenChat) -> None:
    page, requests = open_chat(device, with_stream(device.config, "return 502;"))
    page.route("**/-/poll", lambda route: route.fulfill(status=429))
    wait_until(lambda: page.clock.fast_forward(1000) or polls(requests) >= 4)
    requests.clear()
    page.clock.pause_at(page.evaluate("Date.now()") / 1000 + 10)
    for _ in range(30):
        page.clock.fast_forward(2000)
    assert polls(requests) <= 4
    page.unroute("**/-/poll")
    page.clock.resume()
    device.send("Still there?")
    wait_until(lambda: page.clock.fast_forward(2000) or page.get_by_text("Still there?").count())
