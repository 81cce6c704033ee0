"""A hosted member presses everything and always declines, and nothing of hers is readable."""

import sqlite3
from contextlib import ExitStack, closing
from pathlib import Path

import orjson
import pytest
from audit import audit_page
from chromium import find_browser
from peers import wait_until
from PIL import Image
from playwright.sync_api import Browser, Page, expect
from ports import reserve_port
from presses import Presser
from public_sites import own_address, trusting

from lichen.apps import all_apps
from lichen.feed.media_types import media_type
from lichen.node.interface.paths import segment_of
from windows import FLAGS, NARROW, MakeWebPeer, WebPeer, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

SLOW_MS = 90_000
"""For a step in which a member's peer starts."""


def test_no_button_publishes(browser: Browser, make_web_peer: MakeWebPeer, tmp_path: Path) -> None:
    picture = tmp_path / "door.png"
    Image.new("RGB", (8, 8), "red").save(picture)
    with ExitStack() as stack:
        ana = make_web_peer()
        ana.call("social.introduce", "Ana")
        address = own_address(tmp_path, "ana.localhost", stack.enter_context(reserve_port()))
        fields = {"domain": address.domain, "certificate": address.certificate}
        origin = ana.call("lichen.startHosting", {"address": fields})["site"]["origin"]
        circle = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
        # A browser caches no script of a site whose certificate it merely ignores.
        flags = [*FLAGS, trusting(Path(address.certificate))]
        browser = browser.browser_type.launch(executable_path=find_browser(), args=flags)
        stack.callback(browser.close)
        settings = {"viewport": NARROW, "service_workers": "block", "reduced_motion": "reduce"}
        phone = stack.enter_context(new_context(browser, **settings)).new_page()
        bea = join(phone, ana, circle)
        assert not readable(ana, ana.feed)
        post, *others = map(segment_of, fill_the_street(ana, circle))
        wait_until(lambda: phone.goto(f"{origin}/thread/{post}") and "Hello" in phone.content())

        presser = Presser(phone, origin, [segment_of(bea), post, *others], others[:1])
        presser.explore(["/"])
        pages = (page for app in all_apps() for page in app.pages if page.is_everyday)
        typed = [page.path for page in pages if page.method == "GET" and "{" not in page.path]
        presser.explore(
            [
                *typed,
                "/write?anew",
                f"/people/{segment_of(bea)}/edit",
                f"/thread/{post}",
                f"/questions/{others[0]}",
            ]
        )
        while presser.last:
            step = presser.last.pop(0)
            presser.take(step)
            if step.key.startswith("/leave "):
                phone.goto(ana.call("lichen.signInMember", {"member": bea})["link"])
                with phone.expect_navigation():
                    phone.locator("main .do").click()
                presser.rest()
            elif "move-out" not in step.key:
                presser.explore([])

        print(len(presser.pressed), "Declined:", *presser.declined, sep="\n")
        assert readable(ana, bea) == []
        assert not any(kind.startswith("image/") for kind in kinds_of_blobs(ana))
        assert kinds_of_blobs(ana), "a picture was uploaded"
        for path in ("/write", "script /message/", "script /questions/", "/circles/new", "/edit"):
            assert any(path in key for key in presser.declined), path

        # The same checks do find what somebody agrees to.
        phone.context.clear_cookies()
        cy = join(phone, ana, circle, "Cy")
        publish_a_picture(phone, origin, picture)
        wait_until(lambda: readable(ana, cy))
        assert any(kind.startswith("image/") for kind in kinds_of_blobs(ana))


def join(phone: Page, host: WebPeer, circle: str, name: str = "Bea") -> str:
    """Return the feed of a new member."""
    phone.goto(host.call("poster.make", circle)["host_link"])
    expect(phone.get_by_role("main")).to_contain_text("Ana")
    phone.get_by_label("Your name").fill(name)
    phone.get_by_role("button", name="Ask to join").click()
    code = phone.locator(".number").inner_text()
    wait_until(lambda: host.call("poster.requests", circle))
    host.call("poster.admit", circle, [code], {"shareHistory": True})
    phone.locator("main a[href^='/groups/']").first.wait_for(state="attached", timeout=SLOW_MS)
    return next(
        member["feed"] for member in host.call("lichen.hostedMembers") if member["name"] == name
    )


def fill_the_street(ana: WebPeer, circle: str) -> list[str]:
    """Return the ids of a public post, a public question, and some things in the circle."""
    group = ana.call("circles.get", circle)["group"]
    chat = ana.call("publish", {"type": "post", "text": "The lane is icy", "recps": [group]})
    question = {"kind": "proposal", "title": "A bench?", "until": "7d"}
    created = [
        ana.call("polls.ask", question),
        ana.call("polls.ask", {**question, "circle": circle}),
        ana.call(
            "gatherings.create", {"title": "Party", "start": "tomorrow 15:00", "circle": circle}
        ),
        ana.call("market.add", {"way": "lend", "title": "Ladder", "circle": circle}),
    ]
    post = ana.call("publish", {"type": "post", "text": "Hello, world"})
    return [post["key"], *(subject["id"] for subject in created), chat["key"]]


def publish_a_picture(phone: Page, origin: str, picture: Path) -> None:
    phone.goto(f"{origin}/write?anew")
    phone.locator("#files").set_input_files(picture)
    phone.get_by_role("button", name="Add it anyway").click()
    phone.locator("[data-list] img").wait_for()
    phone.get_by_role("button", name="Publish", exact=True).click()
    phone.locator("#consent").wait_for()
    audit_page(phone)
    phone.get_by_role("button", name="Publish for everybody").click()
    phone.get_by_role("button", name="Publish now").click()


def readable(host: WebPeer, feed: str) -> list[object]:
    """Return a feed's unencrypted contents in any log on the host's computer."""
    sql = "SELECT data FROM messages JOIN feeds USING (feed_no) WHERE feed = ?"
    contents = []
    for path in host.home.rglob("log.db"):
        with closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db:
            contents += [orjson.loads(data)["content"] for (data,) in db.execute(sql, [feed])]
    assert contents
    return [content for content in contents if not isinstance(content, str)]


def kinds_of_blobs(host: WebPeer) -> set[str]:
    files = (path for path in host.home.rglob("sha256/*/*") if path.is_file())
    return {media_type(file.read_bytes()) for file in files}
