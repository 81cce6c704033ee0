"""Live updates of open pages: nearby peers, incoming messages, and reconnecting."""

import re
import socket
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import lichen_peer
import pytest
from audit import audit_page
from held_download import held_download
from peers import wait_until
from playwright.sync_api import Route, expect
from ports import reserve_udp_port
from sizes import sized
from village import Person, Village, bring

from lichen.feed.addresses import NetAddress, encode_address
from lichen.wire.discovery import encode_plain
from windows import MakeWebPeer, OpenWindow, WebPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


IMPORTED = 2000
ENTRY = "A long diary, of which every day says the same. " * 20
IS_BELOW_A_BANNER = """(button) => {
  const banner = document.createElement("div");
  banner.style.blockSize = "8rem";
  document.querySelector("main").prepend(banner);
  return button.getBoundingClientRect().top >= banner.getBoundingClientRect().bottom;
}"""
MARK_ANSWERED = 'addEventListener("answer", (event) => (event.target.dataset.answered = ""))'


def test_a_neighbour_comes_and_goes_without_a_reload(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    here = make_web_peer()
    there = make_web_peer()
    there.publish({"type": "about", "about": there.feed, "name": "Tove"})
    here.follow(there.feed)
    network = open_window(here)
    home = open_window(here)
    network.go("/network")
    home.go("/")
    for window in (network, home):
        expect(window.page.locator(".bar-state")).to_have_text("Not connected")
    expect(network.page.get_by_role("heading", name="Nobody is connected")).to_be_visible()

    there.connect(here.address)
    for window in (network, home):
        expect(window.page.locator(".bar-state")).to_have_text("1 connection, up to date")
    expect(network.page.get_by_role("heading", name="Connected to one computer")).to_be_visible()
    expect(network.page.get_by_role("table")).to_contain_text("incoming")
    expect(home.page.locator("#near")).to_contain_text("connected")

    network.page.get_by_label("Invite or address").fill("net:typed-so-far")
    network.page.get_by_label("Invite or address").blur()
    there.stop()
    expect(home.page.locator("#near")).to_contain_text("Nobody right now")
    expect(home.page.locator(".bar-state")).to_have_text("Not connected")
    expect(network.page.locator(".bar-state")).to_have_text("Not connected")
    assert network.page.get_by_label("Invite or address").input_value() == "net:typed-so-far"


def test_a_page_finds_its_peer_again_after_a_restart(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peer = make_web_peer()
    author = Person(90, "Runa")
    folder = peer.home.parent
    peer.follow(author.id)
    author.post(1000, "Before the pause.")
    bring(peer, folder / "before.jsonl", author)
    window = open_window(peer)
    window.go("/")
    expect(window.page.get_by_text("Before the pause.")).to_be_visible()
    origin = peer.origin
    peer.stop()
    peer.start()
    assert peer.origin == origin
    author.post(500, "After the pause.")
    bring(peer, folder / "after.jsonl", author)
    fresh = window.page.locator("[data-watch^='social.fresh']")
    expect(fresh).to_have_text("1 new")
    assert fresh.evaluate(IS_BELOW_A_BANNER)
    fresh.click()
    expect(window.page.get_by_text("After the pause.")).to_be_visible()


def test_catching_up_says_how_far_it_is(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    reader = make_web_peer()
    carrier = make_web_peer()
    author = Person(91, "Sixten")
    for number in range(IMPORTED):
        author.post(1000 + number, f"{number}. {ENTRY}")
    bring(carrier, carrier.home.parent / "diary.jsonl", author)
    carrier.publish({"type": "contact", "contact": author.id, "following": True})
    wait_until(lambda: carrier.unaudited() == 0)  # before that it would offer less
    reader.follow(author.id)
    reader.publish({"type": "post", "text": "Something to read meanwhile."})
    window = open_window(reader)
    window.go("/")
    port = int(re.findall(r":(\d+)~", carrier.address)[0])
    # Pause half-way, so that what the page shows does not depend on timing.
    with held_download(port, IMPORTED * len(ENTRY) // 2) as relay:
        reader.connect(carrier.address.replace(f":{port}~", f":{relay}~"))
        progress_text = window.page.locator("[data-watch='web.sync'] [data-text]")
        expect(progress_text).to_have_text(re.compile(r"^[\d,]{3,} of about 2,0\d\d messages\."))
        expect(window.page.locator(".bar-state")).to_have_text("1 connection, catching up")
    reader.wait_for({author.id: IMPORTED + 1})
    expect(window.page.locator("[data-watch='web.sync']")).to_be_hidden()
    expect(window.page.locator(".bar-state")).to_have_text("1 connection, up to date")
    expect(window.page.locator("[data-watch^='social.fresh']")).to_have_text("99 new and more")


class HeldWebPeer(WebPeer):
    """A peer whose audit stops after a thousand messages until it is released."""

    @property
    def program(self) -> tuple[str, ...]:  # type: ignore[override]
        return (str(Path(lichen_peer.__file__).parent / "held_audit.py"), str(self.home / "let-go"))


@pytest.mark.parametrize("has_scripts", [True, False])
def test_a_signature_is_not_checked_yet_until_it_is(
    open_window: OpenWindow, make_web_peer: MakeWebPeer, has_scripts: bool
) -> None:
    peer = make_web_peer(HeldWebPeer)
    author = Person(92, "Solveig")
    peer.follow(author.id)
    for number in range(IMPORTED):
        author.post(1000 * (IMPORTED - number), f"Number {number}.")
    bring(peer, peer.home.parent / "many.jsonl", author)
    assert peer.unaudited() > 0
    window = open_window(peer, java_script_enabled=has_scripts)
    window.go("/")
    marks = window.page.locator(".unchecked")
    expect(marks.first).to_have_text("not checked yet")
    expect(window.page.get_by_text(f"Number {IMPORTED - 1}.")).to_be_visible()
    if has_scripts:
        audit_page(window.page)
        message = open_window(peer)
        message.page.goto(peer.origin + str(marks.first.get_attribute("href")))
        signature_state = message.page.locator("dt:has-text('Signature') + dd")
        expect(signature_state).to_contain_text("not checked yet.")
        audit_page(message.page)
    (peer.home / "let-go").touch()
    wait_until(lambda: peer.unaudited() == 0)
    if has_scripts:
        expect(signature_state).to_have_text("checked and valid")
    else:
        window.reload()
    expect(marks).to_have_count(0)


class LanPeer(WebPeer):
    """A peer whose local network is this machine's loopback address, and nothing else."""

    program = (str(Path(__file__).parent / "lan_peer.py"),)


@pytest.fixture
def ports() -> Iterator[tuple[int, int]]:
    """Return the ports for plain and for signed announcements."""
    with reserve_udp_port() as plain, reserve_udp_port() as signed:
        yield plain, signed


def test_somebody_nearby_is_connected_only_when_asked(
    open_window: OpenWindow,
    make_web_peer: MakeWebPeer,
    monkeypatch: pytest.MonkeyPatch,
    ports: tuple[int, int],
) -> None:
    monkeypatch.setenv("LICHEN_TEST_LAN_PORTS", " ".join(map(str, ports)))
    here = make_web_peer(LanPeer, serving=("--host", "127.0.0.1"))
    there = make_web_peer()
    window = open_window(here)
    window.go("/network")
    expect(window.page.get_by_text("You are not announced.")).to_be_visible()
    expect(window.page.get_by_text("Nobody found on this Wi-Fi right now")).to_be_visible()
    port = int(there.address.split(":")[2].split("~")[0])
    announced = encode_plain(encode_address(NetAddress("127.0.0.1", port, there.feed)))

    def announce() -> None:
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sender:
            sender.sendto(announced, ("127.0.0.1", ports[0]))

    announce()
    nearby = window.page.get_by_role("listitem").filter(has_text=there.feed[:8]).last
    expect(nearby).to_be_visible()
    assert here.connected() == []
    audit_page(window.page)
    announce()  # the first may have expired during the audit
    nearby.get_by_role("button", name="Connect", exact=True).click()
    expect(window.page.locator(".bar-state")).to_contain_text("1 connection")
    assert here.connected() == [there.feed]
    assert urlsplit(window.page.url).path == "/network"

    window.page.get_by_role("button", name="Be visible on this Wi-Fi").click()
    expect(window.page.get_by_text("People on this Wi-Fi can see you.")).to_be_visible()
    audit_page(window.page)
    window.page.get_by_role("link", name="Change").click()
    window.page.locator("#lan").get_by_role("button", name="Off").click()
    expect(window.page.locator("#lan").get_by_role("button", pressed=True)).to_have_text("Off")
    window.go("/network")
    expect(window.page.get_by_text("Local discovery is off.")).to_be_visible()


def test_what_was_not_sorted_in_stays_in_its_place_when_it_is(
    open_window: OpenWindow, village: Village
) -> None:
    window = open_window(village.peer)
    window.page.add_init_script(MARK_ANSWERED)
    behind = {"text": "12 of 900 messages are indexed.", "value": 12, "max": 900}
    answers: list[object] = [None, behind, None]

    def answer(route: Route) -> None:
        body = route.request.post_data_json or {}
        watches = [watch for watch in body.get("watches", ()) if watch.startswith("web.folding")]
        updates = [
            {"watch": watch, "answer": answer, "digest": ""}
            for answer in answers
            for watch in watches
        ]
        route.fulfill(json=updates)

    for path in sized(("/",), ("/", "/search?q=bread")):
        for answer_count in (1, 2, 3):
            window.page.unroute_all()
            window.page.route("**/live?*", lambda route: route.abort())
            window.page.route("**/-/poll", answer)
            del answers[answer_count:]
            window.go(path)
            notice = window.page.locator("[data-watch^='web.folding']")
            if answer_count == 1:
                expect(notice).to_have_attribute("data-answered", "")
                expect(notice).to_be_hidden()
            elif answer_count == 2:
                expect(notice.locator("[data-during]")).to_contain_text("12 of 900 messages")
                expect(notice.locator("[data-done]")).to_be_hidden()
                height = notice.bounding_box()["height"]
            else:
                expect(notice.locator("[data-done]")).to_contain_text("indexed now. Show them")
                expect(notice.locator("[data-during]")).to_be_hidden()
                assert notice.bounding_box()["height"] == height, "nothing below has moved"
                audit_page(window.page)
                notice.get_by_role("link", name="Show them").click()
                expect(notice).to_be_visible()
            answers[:] = [None, behind, None]
        assert urlsplit(window.page.url).path == path.partition("?")[0]
