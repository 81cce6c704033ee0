"""Ana's computer is lost, her deputy Dan takes the street over, and then it starts again."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import orjson
import pytest
from audit import audit_page
from peers import wait_until
from playwright.sync_api import Browser, Page, expect
from ports import reserve_port
from public_sites import own_address

from lichen.node.interface.paths import segment_of
from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer, deliver, new_context

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows cannot host")]

NAMES = ("Bea", "Cy", "Eve")
QUESTION = "Shall we buy a ladder?"
SLOW_MS = 90_000
"""For a step in which a member's peer starts."""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


def test_the_street_outlives_its_host(
    browser: Browser,
    make_web_peer: MakeWebPeer,
    open_window: OpenWindow,
    tmp_path: Path,
    stack: ExitStack,
) -> None:
    ana = make_web_peer()
    dan = make_web_peer()
    old_site = open_site(ana, "Ana", tmp_path, stack)
    new_site = open_site(dan, "Dan", tmp_path, stack)
    old = found_the_street(ana, dan)
    settings = {"viewport": NARROW, "ignore_https_errors": True}
    phones = {n: stack.enter_context(new_context(browser, **settings)).new_page() for n in NAMES}
    poster = ana.call("poster.make", old)["host_link"]
    for name, phone in phones.items():
        code = ask_to_join(phone, poster, name)
        wait_until(lambda: ana.call("poster.requests", old))
        ana.call("poster.admit", old, [code], {"shareHistory": True})
    ana.call("polls.ask", {"kind": "proposal", "title": QUESTION, "circle": old, "until": "7d"})
    agree(phones["Bea"])
    old_keys = [member["feed"] for member in ana.call("lichen.hostedMembers")]
    wait_until(lambda: all(map(dan.received, old_keys)))
    deliver(ana, dan)
    second_line = dan.call("lichen.hostPoster", {"circle": old})["link"]
    ana.kill()

    laptop = open_window(dan, viewport=NARROW).page
    wait_until(lambda: not dan.connected())
    laptop.goto(f"{dan.origin}/circles/{segment_of(old)}/sites")
    sees(laptop, old_site, new_site)
    audit(laptop)
    laptop.goto(f"{dan.origin}/circles/{segment_of(old)}")
    laptop.get_by_role("link", name="Take over").click()
    sees(laptop, "lose their private chats", new_site)
    audit(laptop)
    laptop.get_by_role("button", name="Take the street over").click()
    laptop.wait_for_url("**/poster")
    new = dan.call("circles.get", "Mill Lane")["id"]
    for name, phone in phones.items():
        code = ask_to_join(phone, second_line, name, was_here=True)
        wait_until(lambda: dan.call("poster.requests", new))
        laptop.goto(f"{dan.origin}/circles/{segment_of(new)}/requests")
        laptop.locator(".applicant", has_text=code).get_by_role("checkbox").check()
        laptop.get_by_role("button", name="Admit", exact=True).click()
        sees(laptop, f"In place of {name}")
        laptop.get_by_role("button", name="Admit in their place").click()
        sees(laptop, "1 person admitted")
        laptop.goto("about:blank")  # the empty list would reload itself at the next request
    for phone in phones.values():
        agree(phone)
    wait_until(lambda: poll_in(dan, new)["answerCount"] == len(NAMES))
    dan.call("polls.close", {"id": poll_in(dan, new)["id"], "anyway": True})
    members = dan.call("circles.get", new)["members"]

    ana.start()
    ana.connect(dan.address)
    deliver(ana, dan)
    for phone in phones.values():
        wait_until(lambda phone=phone: phone.goto(old_site) and phone.locator("#replaced").count())
        phone.locator("#replaced").get_by_role("link", name="What to do").click()
        sees(phone, "with a new identity", new_site)
    audit(phone)
    phone.get_by_role("link", name=new_site).click()
    sees(phone, "Mill Lane")
    wait_until(lambda: ana.feed in dan.call("circles.get", new)["members"])
    deliver(ana, dan)
    for peer in ana, dan:
        assert peer.call("circles.get", new)["members"] == [*members, ana.feed]
        result = poll_in(peer, new)
        assert (result["state"], result["answerCount"]) == ("checked", len(NAMES))
        assert result["verdict"]["name"] == "passed"
        assert peer.call("lichen.health")["status"] == "ok"
        assert {member["state"] for member in peer.call("lichen.hostedMembers")} == {"active"}
    wait_until(lambda: all(ana.messages(feed) == dan.messages(feed) for feed in old_keys))


def open_site(host: WebPeer, name: str, folder: Path, stack: ExitStack) -> str:
    """Return the origin of a new site. Browsers resolve its name to loopback by themselves."""
    host.publish({"type": "about", "about": host.feed, "name": name})
    address = own_address(folder, f"{name.lower()}.localhost", stack.enter_context(reserve_port()))
    fields = {"domain": address.domain, "certificate": address.certificate}
    return str(host.call("lichen.startHosting", {"address": fields})["site"]["origin"])


def found_the_street(ana: WebPeer, dan: WebPeer) -> str:
    """Return a circle with Ana as its steward, and Dan as her deputy."""
    ana.follow(dan.feed)
    dan.follow(ana.feed)
    ana.connect(dan.address)
    deliver(ana, dan)
    circle: str = ana.call("circles.create", {"name": "Mill Lane", "private": True})["id"]
    ana.call("circles.invite", {"circle": circle, "people": [dan.feed]})
    deliver(ana, dan)
    dan.command("circle accept", "Mill Lane")
    wait_until(lambda: dan.feed in ana.call("circles.get", circle)["members"])
    ana.call("circles.nameDeputy", {"circle": circle, "deputy": dan.feed})
    return circle


def ask_to_join(phone: Page, link: str, name: str, *, was_here: bool = False) -> str:
    """Return the number of the request."""
    phone.goto(link)
    if was_here:
        phone.get_by_role("link", name="I was here before").click()
        expect(phone.get_by_label("Ask for my old place")).to_be_checked()
    phone.get_by_label("Your name").fill(name)
    phone.get_by_role("button", name="Ask to join").click()
    return phone.locator(".number").inner_text()


def agree(phone: Page) -> None:
    """Wait to be let in, and agree to the proposal on Home."""
    button = phone.locator(".poll-card", has_text=QUESTION).locator("[aria-pressed]").first
    button.wait_for(timeout=SLOW_MS)
    phone.reload()  # a tap just as the circle arrives on Home is not always taken
    with phone.expect_response(
        lambda response: response.request.method == "POST" and "/live" not in response.url,
        timeout=SLOW_MS,
    ):
        button.click(timeout=SLOW_MS)
    expect(button).to_have_attribute("aria-pressed", "true")


def sees(page: Page, *texts: str) -> None:
    for text in texts:
        expect(page.get_by_role("main")).to_contain_text(text, use_inner_text=True)


def audit(page: Page) -> None:
    page.wait_for_load_state()
    audit_page(page)
    page.set_viewport_size(NARROW)


def poll_in(peer: WebPeer, circle: str) -> Any:
    (poll_json,) = peer.source("polls.list", {"circle": circle})
    return orjson.loads(poll_json)
