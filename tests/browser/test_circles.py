"""Circles between real peers, by clicking: with scripts, without them, and by keyboard.

``test_pages.py`` audits each kind of page. The audits here are of states that its village lacks.
"""

from audit import audit_page
from peers import CALL_S_MAX
from playwright.sync_api import Locator, Page, expect
from scenes import befriend

from windows import NARROW, MakeWebPeer, OpenWindow, WebPeer, Window

HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60
TABS_MAX = 20
REASON = "Add a reason to your answer"


def start_friends(make_web_peer: MakeWebPeer, *names: str) -> list[WebPeer]:
    """Start peers with these names. The first is a friend of the others, and connected to them."""
    first, *others = peers = [make_web_peer() for _name in names]
    for peer, name in zip(peers, names, strict=True):
        peer.publish({"type": "about", "about": peer.feed, "name": name})
    for peer in others:
        befriend(first, peer)
        peer.connect(first.address)
    deliver(*peers)
    return peers


def deliver(*peers: WebPeer) -> None:
    """Wait until each of these peers has indexed all messages of the others."""
    clock = {peer.feed: peer.received(peer.feed) for peer in peers}
    for peer in peers:
        peer.wait_for(clock)
        peer.wait_until_ready(CALL_S_MAX)


def control(page: Page, name: str) -> Locator:
    """Return the first link or button with this name in the main part of a page."""
    main = page.get_by_role("main")
    return main.get_by_role("link", name=name).or_(main.get_by_role("button", name=name)).first


def click(page: Page, *names: str) -> None:
    """Click links and buttons in turn, and wait for the page that each leads to."""
    for name in names:
        with page.expect_navigation():
            control(page, name).click()


def press(page: Page, *names: str) -> None:
    """Do the same as ``click`` with Tab and Enter."""
    for name in names:
        page.keyboard.press("Tab")
        page.keyboard.press("Enter")  # skips the menu
        for _tab in range(TABS_MAX):
            page.keyboard.press("Tab")
            if control(page, name).and_(page.locator(":focus")).count():
                break
        with page.expect_navigation():
            expect(control(page, name)).to_be_focused()
            page.keyboard.press("Enter")


def ask(page: Page, kind: str, fields: dict[str, str]) -> None:
    """Ask a question from the page of a circle."""
    click(page, "Ask a question", kind)
    for label, text in fields.items():
        page.get_by_label(label).fill(text)
    with page.expect_navigation():
        page.get_by_role("button", name="Ask", exact=True).click()


def answer_of(page: Page, name: str) -> Locator:
    """Return the row of somebody's answer."""
    return page.locator("#question-answers li").filter(has_text=name)


def menu_number(page: Page) -> Locator:
    """Return the number beside Circles in the menu."""
    return page.get_by_role("navigation").get_by_role("link", name="Circles").locator(".count")


def test_three_neighbours_decide_and_pledge(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peers = start_friends(make_web_peer, "Ana", "Ben", "Cy")
    ana, cy = open_window(peers[0]), open_window(peers[2])
    ben = open_window(peers[1], java_script_enabled=False)
    ben.page.set_viewport_size(NARROW)
    found_and_admit(ana, ben, cy)

    cy.page.goto("about:blank")
    cy.peer.stop()
    decide(ana, ben)
    click(ana.page, "Mill Lane")
    ask(ana.page, "Pledge", {"Title": "Clear the stream", "Steps": "3"})
    ana.page.get_by_text("Only if certain people take part").click()
    ana.page.get_by_role("checkbox", name="Ben").press("Enter")  # promises nothing
    click(ana.page, "I will if 3 do")
    deliver(ana.peer, ben.peer)
    ben.go("/circles")
    click(ben.page, "Clear the stream", "I will if 3 do")
    expect(ana.page.get_by_text("1 more person is needed to make 3.")).to_be_visible()

    cy.peer.start().connect(ana.peer.address)
    deliver(*peers)
    cy.go("/circles")
    expect(menu_number(cy.page)).to_have_text("1")
    press(cy.page, "Clear the stream")
    expect(cy.page.get_by_text("Your answer would make it enough for 3 people.")).to_be_visible()
    press(cy.page, "I will if 3 do")
    for page in (ana.page, cy.page):
        expect(page.locator("#question-state")).to_contain_text("Met at 3 people")
    deliver(*peers)
    ana.reload()
    audit_page(ana.page)
    ben.go("/circles")
    click(ben.page, "Clear the stream", "I have done my part")
    expect(answer_of(cy.page, "Ben")).to_contain_text("Done")
    click(cy.page, "Mill Lane", "A bench")
    expect(cy.page.locator("#question-state")).to_contain_text("Passed")
    expect(cy.page.locator("#question-state")).to_contain_text("has checked the count")


def found_and_admit(ana: Window, *others: Window) -> None:
    ana.go("/circles")
    audit_page(ana.page)
    click(ana.page, "Start a circle")
    ana.page.get_by_label("Name of the circle").fill("Mill Lane")
    ana.page.get_by_role("radio", name="Public").check()
    click(ana.page, "Start the circle")
    for window in others:
        deliver(ana.peer, window.peer)
        window.go("/circles")
        click(window.page, "Mill Lane", "Ask to join")
        expect(window.page.get_by_text("You have asked to join.")).to_be_visible()
    expect(menu_number(ana.page)).to_have_text("2")
    click(ana.page, "2 requests to join")
    click(ana.page, "Admit all", "Mill Lane")
    expect(control(others[-1].page, "3 members")).to_be_visible()


def decide(ana: Window, ben: Window) -> None:
    page = ana.page
    ask(page, "Proposal", {"Title": "A bench", "Description": HOSTILE})
    page.locator("summary", has_text=REASON).click()
    page.get_by_label(REASON).fill("My kne")
    page.get_by_role("heading", level=1).click()
    deliver(ana.peer, ben.peer)
    ben.go("/circles")
    click(ben.page, "A bench", "I agree")  # an answer takes two clicks
    expect(answer_of(ben.page, "Ben")).to_contain_text("I agree")
    expect(answer_of(page, "Ben")).to_contain_text("I agree")
    expect(page.locator("#option-0 .num")).to_have_text("1")
    expect(page.get_by_label(REASON)).to_have_value("My kne")
    page.get_by_label(REASON).fill(HOSTILE)
    click(page, "I agree")
    expect(answer_of(page, "Ana")).to_contain_text(HOSTILE)
    click(page, "Close the question", "Close anyway")
    expect(page.locator("#question-state")).to_contain_text("Passed")
    audit_page(page)


def test_a_private_circle_finds_a_date(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    peers = start_friends(make_web_peer, "Ana", "Ben")
    ana, ben = (open_window(peer).page for peer in peers)
    ana.goto(f"{peers[0].origin}/circles/new")
    ana.get_by_label("Name of the circle").fill("Quince eaters")
    ana.get_by_text("Whom to invite").click()
    ana.get_by_role("checkbox", name="Ben").check()
    click(ana, "Start the circle")
    deliver(*peers)
    ben.goto(f"{peers[1].origin}/circles")
    click(ben, "Look at it", "Accept", "Ask to join")
    expect(control(ana, "2 members")).to_be_visible()

    ask(ana, "Finding a date", {"Title": "Quince supper", "Dates": "2099-05-17 18:30\n2099-05-18"})
    ana.get_by_role("radio", name="Yes").first.check()
    ana.get_by_role("heading", level=1).click()
    click(ben, "Quince supper")
    ben.get_by_role("radio", name="If need be").first.check()
    click(ben, "Send my answer")
    expect(ana.locator("#option-0")).to_contain_text("Ben (if need be)")
    expect(ana.get_by_role("radio", name="Yes").first).to_be_checked()
    click(ana, "Send my answer", "Change the question")
    audit_page(ana)
    ana.get_by_label("Add dates").fill("2099-05-19 10-12")
    click(ana, "Save changes", "Close the question", "Close anyway", "New gathering")
    expect(ana.get_by_label("Starts")).to_have_value("2099-05-17T18:30")
    click(ana, "Publish")
    expect(ana.get_by_text("Only the group sees your answer.")).to_be_visible()

    expect(ben.locator("#question-state")).to_contain_text("Chosen")
    click(ben, "Discussion")
    ben.get_by_role("textbox", name="Your text").fill("I bring quince jelly.")
    ben.get_by_role("button", name="Send encrypted").click()
    expect(ben.get_by_role("article").filter(has_text="quince jelly")).to_be_visible()
    deliver(*peers)
    click(ana, "Quince eaters", "Quince supper", "Discussion")
    expect(ana.get_by_role("article").filter(has_text="quince jelly")).to_be_visible()

    ana.goto(f"{peers[0].origin}/circles")
    click(ana, "Quince eaters", "2 members", "Change", "Remove for good")
    audit_page(ana)
    click(ana, "Remove for good")
    expect(control(ana, "1 member")).to_be_visible()
    signed = [text for peer in peers for _key, text in peer.messages(peer.feed)]
    assert [text for text in signed if "quince" in text.lower()] == []
