"""Ana follows "Set up your street", and Bea joins with only a phone. Certificates are checked.

Her first phone lacks all that the oldest supported browsers lack, except notifications.
"""

import io
import json
import re
import sys
import zipfile
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from old_browser import PEER_PROGRAM, assert_old, make_old
from peers import JsPeer, PeerError, wait_until
from PIL import Image
from playwright.sync_api import Browser, Page, expect

from windows import NARROW, WebPeer, new_context, whole_text

sys.path.append(str(Path(__file__).parent.parent / "namespaces"))

from hosted_street import BLOCKS, HostedStreet, audit, block_with, launch, sees
from webkit import WebKit, open_webkit

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("root", "pebble")]

STREET = "Mill Lane"
PARTY = "Street party"
ONLY_HERE = "this key publishes only here and I have its newest message"
SLOW_MS = 90_000
"""For a step in which a member's peer starts or stops."""


@pytest.fixture
def stack() -> Iterator[ExitStack]:
    with ExitStack() as opened:
        yield opened


@pytest.mark.needs("router", "whole-chromium", "js", "js-programs", "js-lint")
def test_through_a_room_in_chromium(
    browser: Browser, tmp_path: Path, stack: ExitStack, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(WebPeer, "program", PEER_PROGRAM)
    story = Story(HostedStreet(tmp_path, stack, has_room=True), browser, stack)
    poster = story.ana_prints_the_poster()
    story.bea_asks_and_is_admitted(poster)
    story.she_answers_the_poll()
    story.she_sends_a_photo()
    story.she_uses_the_menu_of_a_message()
    story.she_is_notified()
    story.she_gets_a_new_phone()
    story.ana_sees_her_member()
    story.her_links_pass_the_audit()
    witness = story.a_javascript_peer_fetches_her_feed()
    backup = story.she_moves_out()
    story.she_writes_from_her_computer(backup, witness)
    assert story.faults == []


@pytest.mark.needs("webkit")
def test_with_a_domain_in_webkit(tmp_path: Path, stack: ExitStack) -> None:
    street = HostedStreet(tmp_path, stack, has_room=False)
    poster = street.link_in(street.follow_guide("host setup --domain"))
    assert street.link_in(street.follow_guide("host setup\n")) == poster
    with open_webkit(street.mobile, tmp_path / "webkit", street.pebble.root) as phone:
        use_the_main_pages(street, phone, poster)
        replace_the_computer(street, phone)
        end_hosting(street, phone)


@pytest.mark.vital
def test_every_block_of_the_guide_is_followed() -> None:
    commands = re.findall(r'follow_guide\("(.*?)"', Path(__file__).read_text("utf-8"))
    assert {block_with(command.replace("\\n", "\n")) for command in commands} == set(BLOCKS)


class Story:
    """The steps in Chromium, in their order."""

    def __init__(self, street: HostedStreet, browser: Browser, stack: ExitStack) -> None:
        self.street = street
        self.ana = street.ana
        self.stack = stack
        self.faults: list[str] = []
        self.words = self.feed = ""
        street.pebble.trust_in(street.folder)
        self.browser = stack.enter_context(launch(browser, street.mobile, street.folder))
        self.laptop, self.phone = self.new_phone(), self.new_phone()
        make_old(self.phone, keep=("Notification", "PushManager", "pushManager"))

    def new_phone(self) -> Page:
        settings = {"viewport": NARROW, "is_mobile": True, "has_touch": True}
        page = new_context(self.browser, permissions=["notifications"], **settings).new_page()
        page.on("pageerror", lambda error: self.faults.append(str(error)))
        return page

    def ana_prints_the_poster(self) -> str:
        street = self.street
        laptop = self.laptop
        link = street.link_in(street.follow_guide("host setup --invite"))
        output = street.follow_guide("devices site")
        ask_for_a_date(street)
        laptop.goto(json.loads(output.splitlines()[-1])["pairing"]["links"][0])
        laptop.get_by_label("A name for this device").fill("Laptop")
        tap(laptop, "Connect")
        self.ana.call("web.confirmDevice", laptop.locator("#number").inner_text())
        tap(laptop, "Actions", "Invite people", "Poster", "Print")
        expect(laptop.locator(".paper .to-type")).to_have_text(link)
        laptop.close()
        return link

    def bea_asks_and_is_admitted(self, poster: str) -> None:
        phone = self.phone
        assert "Pebble" in phone.goto(poster).security_details()["issuer"]
        sees(phone, STREET, "could read your private messages and write as you")
        audit(phone)
        assert members(self.street) == []
        phone.locator("[name=name]").fill("Bea")
        tap(phone, "Add a house number or a note")
        phone.locator("[name=note]").fill("Number 12")
        tap(phone, "Ask to join")
        number = phone.locator(".number").inner_text()
        audit(phone)
        self.feed = members(self.street)[0]["feed"]
        assert "Number 12" in admit(self.street, number)
        phone.wait_for_url(f"{self.street.origin}/", timeout=SLOW_MS)

    def she_answers_the_poll(self) -> None:
        row = self.phone.locator(".poll-card", has_text=PARTY).locator(".poll-row").nth(1)
        row.tap()
        expect(row).to_have_attribute("aria-pressed", "true")
        wait_until(lambda: totals(self.street) == [0, 1])
        audit(self.phone)

    def she_sends_a_photo(self) -> None:
        phone = self.phone
        photo = io.BytesIO()
        Image.effect_noise((1600, 1200), 80).convert("RGB").save(photo, "JPEG")
        with phone.expect_navigation():
            tap(phone, "Chat")
        file: Any = {"name": "yard.jpg", "mimeType": "image/jpeg", "buffer": photo.getvalue()}
        phone.locator("input[capture]").set_input_files(file)
        phone.get_by_label("What does this picture show?").fill("Gravel")
        phone.get_by_label("Your text").fill("We can use my yard.")
        tap(phone, "Send encrypted")
        picture = phone.get_by_role("log").get_by_alt_text("Gravel")
        wait_until(lambda: picture.evaluate("(picture) => picture.naturalWidth"))
        wait_until(lambda: "my yard" in chat(self.street))
        (blob,) = set(re.findall(r"!\[Gravel\]\((&\S+?\.sha256)", chat(self.street)))
        self.ana.call("blobs.want", blob)
        wait_until(lambda: self.ana.has_blob(blob))
        self.ana.command("group write", STREET, "Thank you!")
        sees(phone, "Thank you!")

    def she_uses_the_menu_of_a_message(self) -> None:
        phone = self.phone
        assert_old(phone)
        expect(phone.locator(".popup:visible")).to_have_count(0)
        assert phone.locator(".chat-scroll").bounding_box()["height"] > NARROW["height"] / 2
        thanks = phone.get_by_role("article").filter(has_text="Thank you!")
        thanks.get_by_role("button", name="Options for this message").tap()
        tap(phone, "👍")
        expect(thanks.locator(".chat-reactions")).to_contain_text("👍")
        expect(phone.locator(".popup:visible")).to_have_count(0)

    def she_is_notified(self) -> None:
        phone = self.phone
        service = self.street.start_push_service()
        phone.add_init_script(service.init_script)
        phone.goto(f"{self.street.origin}/activity/settings")
        phone.get_by_label("Show names and text").check()
        tap(phone, "Turn on notifications")
        sees(phone, "Notifications are on")
        assert service.read()["title"] == "Notifications work."
        phone.goto("about:blank")
        self.ana.command("group write", STREET, "Who has a ladder?")
        notification = service.read()
        assert (notification["title"], notification["body"]) == (
            "Ana · Mill Lane",
            "Who has a ladder?",
        )

    def she_gets_a_new_phone(self) -> None:
        old = self.phone
        new = self.new_phone()
        origin = self.street.origin
        old.goto(f"{origin}/account")
        tap(old, "Write down my words", "Show my words")
        self.words = whole_text(old.locator(".recovery-words"))
        audit(old)
        tap(old, "Check my words")
        sees(old, "from your paper")
        audit(old)
        paper = dict(re.findall(r"(\d+)\.\s+(\w+)", self.words))
        for field in old.get_by_role("main").get_by_role("textbox").all():
            field.fill(paper[field.get_attribute("name").removeprefix("word-")])
        tap(old, "Check")
        sees(old, "Written down and checked")
        assert members(self.street)[0]["hasWords"]

        new.goto(f"{origin}/account")
        audit(new)
        new.locator("[name=words]").fill(self.words)
        tap(new, "Sign in")
        sees(new, "Hosted by Ana")
        audit(new)
        new.locator("#sessions").get_by_role("button", name="Sign out").tap()
        sees(old, "Ask your host for a sign-in link")
        old.close()
        self.phone = new

    def ana_sees_her_member(self) -> None:
        with launch(self.browser, self.street.computer, self.street.folder) as browser:
            page = new_context(browser).new_page()
            page.goto(self.ana.link())
            page.wait_for_url(f"{self.ana.origin}/")
            page.goto(f"{self.ana.origin}/settings/hosting")
            sees(page, "Leads here", "No backup is on another disk")
            page.locator("#members summary", has_text="Bea").click()
            audit(page)

    def her_links_pass_the_audit(self) -> None:
        sign_in = self.ana.command("host sign-in", "Bea")[0]["link"]
        move_here = self.ana.command("host invite", "Cy")[0]["link"]
        with self.new_phone() as page:
            for link in sign_in, move_here, f"{move_here}?words":
                assert page.goto(link).ok
                audit(page)

    def a_javascript_peer_fetches_her_feed(self) -> JsPeer:
        within, host = self.street.server
        witness = JsPeer("modern", self.street.folder / "witness", within=within, host=host)
        self.stack.callback(witness.kill)
        witness.start().follow(self.feed)
        self.ana.connect(witness.address)
        witness.wait_for({self.feed: self.ana.received(self.feed)})
        contents = [json.loads(text)["content"] for _key, text in witness.messages(self.feed)]
        assert {type(content) for content in contents} == {str}, "all are encrypted"
        return witness

    def she_moves_out(self) -> Path:
        phone = self.phone
        backup = self.street.folder / "download"
        tap(phone, "Change host")
        phone.get_by_label("no longer read or write here").check()
        audit(phone)
        tap(phone, "Change host")
        expect(phone.get_by_role("main")).to_contain_text("no longer hosts you", timeout=SLOW_MS)
        audit(phone)
        with phone.expect_download(timeout=SLOW_MS) as download:
            tap(phone, "Download my backup")
        with zipfile.ZipFile(download.value.path()) as archive:
            archive.extractall(backup)
        tap(phone, "Show my words")
        assert whole_text(phone.locator(".recovery-words")) == self.words
        assert members(self.street)[0]["state"] == "left"
        return backup

    def she_writes_from_her_computer(self, backup: Path, witness: JsPeer) -> None:
        bea = self.street.peer("bea", self.street.mobile)
        bea.command("restore", str(backup), "--words", "-", input_text=self.words)
        assert bea.start().feed == self.feed
        hosted = self.ana.messages(self.feed)
        with pytest.raises(PeerError, match="refused"):
            bea.command("post", "Too early")
        bea.command("allow-publishing", ONLY_HERE)
        bea.command("post", "From my own computer")
        self.ana.call("conn.disconnect", witness.feed)  # so that it has one source of her feed
        wait_until(lambda: not witness.connected())
        bea.connect(witness.address)
        witness.wait_for({self.feed: bea.received(self.feed)})
        accepted = witness.messages(self.feed)
        assert accepted[: len(hosted)] == hosted
        assert "From my own computer" in str(accepted[len(hosted) :])
        wait_until(lambda: "my yard" in str(bea.command("group show", STREET)))

        # Only now: ssb-ebt would ask both peers, and ssb-db2 drops a batch with a duplicate.
        bea.call("lichen.join", self.ana.call("invite.friend", {})["link"], True)
        bea.command("group write", STREET, "I am still here.")
        wait_until(lambda: "I am still here." in chat(self.street))


def use_the_main_pages(street: HostedStreet, phone: WebKit, poster: str) -> None:
    ask_for_a_date(street)
    phone.go(poster)
    phone.sees("could read your private messages")
    phone.fill("#name", "Bea")
    phone.follow("main button.do")
    phone.sees("You may be asked for this number")
    admit(street, phone.text(".number"))
    phone.sees(PARTY)
    phone.tap(".poll-row")
    phone.find(".poll-row[aria-pressed=true]")
    wait_until(lambda: totals(street) == [1, 0])
    phone.go(street.origin)  # the answer changes the row of the chat
    phone.follow("#circle-chat a")
    phone.sees(STREET)
    phone.fill("#text", "Hello, street")
    phone.tap("[data-send]")
    wait_until(lambda: "Hello, street" in chat(street))
    street.ana.command("group write", STREET, "Welcome, Bea")
    phone.sees("Welcome, Bea")
    phone.tap(".chat-line:last-of-type .chat-more")
    phone.tap(".popup.open .react")
    phone.find(".chat-reactions .react.mine")
    street.follow_guide("host start --members")
    assert "Bea" in street.follow_guide("host status")
    phone.go(f"{street.origin}/account")
    phone.sees("of 500")


def replace_the_computer(street: HostedStreet, phone: WebKit) -> None:
    street.ana.command("identity backups now")
    phone.go("about:blank")
    street.ana.kill()
    street.ana = street.peer("restored", street.computer).start()
    street.follow_guide("restore")
    wait_until(lambda: street.ana.command("host status")[0]["site"]["isOpen"])
    phone.go(street.link_in(street.follow_guide("host sign-in")))
    phone.follow("main button.do")
    phone.sees("Ana has to confirm first")
    assert "Bea" in street.follow_guide("host answer")
    street.ana.command("host answer removals no")
    street.ana.command("allow-publishing", ONLY_HERE)
    phone.sees("Nothing is sent until")  # without a reload
    phone.go(street.origin)
    phone.follow("#must-confirm a")
    phone.sees("Is this the last thing that you published?")
    phone.tap("[name=sure]")
    phone.follow("main button.do")
    wait_until(lambda: street.ana.command("host members")[0]["state"] == "active")


def end_hosting(street: HostedStreet, phone: WebKit) -> None:
    street.follow_guide("host end")
    phone.go(street.link_in(street.follow_guide("host invite")))
    phone.sees("at your old host")
    assert street.ana.command("host members") == []
    assert "restored: 0" in street.follow_guide("host restore"), "the deleted stay deleted"


def tap(page: Page, *names: str) -> None:
    main = page.get_by_role("main")
    for name in map(re.compile, names):
        link, button = (main.get_by_role(role, name=name) for role in ("link", "button"))
        link.or_(button).or_(main.locator("summary", has_text=name)).first.tap()


def ask_for_a_date(street: HostedStreet) -> None:
    dates = ("--date", "2031-05-17 14:00", "--date", "2031-05-18 14:00")
    street.ana.command("poll new date", PARTY, "--circle", "mill", *dates)


def totals(street: HostedStreet) -> list[int]:
    (poll,) = map(json.loads, street.ana.source("polls.list"))
    return [option["total"] for option in poll["options"]]


def admit(street: HostedStreet, number: str) -> str:
    wait_until(lambda: street.ana.call("circles.get", "mill")["posterRequests"])
    street.in_place_of["123-456"] = re.sub(r"\D", "", number)
    return street.follow_guide("poster admit")


def members(street: HostedStreet) -> list[Any]:
    return street.ana.call("lichen.hostedMembers")


def chat(street: HostedStreet) -> str:
    return str(street.ana.command("group show", STREET))
