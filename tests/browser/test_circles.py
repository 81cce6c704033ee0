"""A public circle between real peers: with scripts, without them, and by keyboard.

``test_street.py`` plays a private circle, and ``test_pages.py`` audits each kind of page. The
audits here are of states that both lack.
"""

import pytest
from phones import Phone
from playwright.sync_api import Locator, expect
from scenes import befriend

from windows import MakeWebPeer, OpenWindow, deliver

pytestmark = pytest.mark.slow


HOSTILE = '"><img src=x onerror=alert(1)>' + "W" * 60
REASON = "Add a reason to your answer"


def test_three_neighbours_decide_and_pledge(
    open_window: OpenWindow, make_web_peer: MakeWebPeer
) -> None:
    peers = [make_web_peer() for _ in range(3)]
    for peer, name in zip(peers, ("Ana", "Ben", "Cy"), strict=True):
        peer.publish({"type": "about", "about": peer.feed, "name": name})
    for peer in peers[1:]:
        befriend(peers[0], peer)
        peer.connect(peers[0].address)
    ana = Phone(open_window(peers[0]))
    ben = Phone(open_window(peers[1], java_script_enabled=False))
    cy = Phone(open_window(peers[2]), by_keyboard=True)
    found_and_admit(ana, ben, cy)
    decide(ana, ben)
    pledge(ana, ben, cy)


def found_and_admit(ana: Phone, *others: Phone) -> None:
    ana.follow(circles_tab(ana))
    ana.audit()
    ana.follow("Start a circle")
    ana.fill("Name of the circle", "Mill Lane")
    ana.tap("Who can read it")
    ana.tap(ana.main.get_by_role("radio", name="Public"))
    ana.follow("Start the circle")
    for phone in others:
        deliver(ana.peer, phone.peer)
        phone.follow(circles_tab(phone), "Mill Lane", "Ask to join")
        phone.sees("Waiting for Ana to admit you.")
    expect(circles_tab(ana).locator(".count")).to_have_text("2")
    ana.follow("2 people want to join", "Admit all", "Mill Lane")
    others[-1].sees("3 members")


def decide(ana: Phone, ben: Phone) -> None:
    question = {"kind": "proposal", "title": "A bench", "body": HOSTILE, "circle": "Mill Lane"}
    ana.peer.call("polls.ask", question)
    ana.home()
    ana.follow("A bench")
    ana.tap(REASON)
    ana.fill(REASON, "My kne")
    ana.tap(ana.main.get_by_role("heading", level=1))
    deliver(ana.peer, ben.peer)
    ben.home()
    ben.follow("A bench", "I agree")  # it has a description, so its row has no buttons
    expect(answer_of(ana, "Ben")).to_contain_text("I agree")
    expect(ana.main.locator(".poll-count").first).to_have_text("1")
    expect(ana.main.get_by_label(REASON)).to_have_value("My kne")
    ana.fill(REASON, HOSTILE)
    ana.tap("I agree")
    expect(answer_of(ana, "Ana")).to_contain_text(HOSTILE)
    ana.follow("Close the question", "Close anyway")
    ana.sees("Passed")
    ana.audit()


def pledge(ana: Phone, ben: Phone, cy: Phone) -> None:
    ana.follow("Mill Lane")
    ana.act("Ask a question", "Pledge")
    ana.fill("Title", "Clear the stream")
    ana.fill("How many must take part", "3")
    ana.follow("Ask")
    ana.tap("Only if certain people take part")
    ana.main.get_by_role("checkbox", name="Ben").press("Enter")  # promises nothing
    ana.tap("I will if 3 do")
    deliver(ana.peer, ben.peer)
    ben.home()
    ben.answer("Clear the stream", 0)
    ana.sees("1 more person is needed to make 3.")
    cy.sees("1 more person is needed to make 3.")
    expect(circles_tab(cy).locator(".count")).to_have_text("1")
    cy.answer("Clear the stream", 0)
    for phone in ana, cy:
        phone.sees("Met at 3 people")
    ana.audit()
    deliver(ana.peer, ben.peer, cy.peer)
    ben.page.reload()  # without scripts, his answer has led to the pledge itself
    ben.follow("I have done my part")
    expect(answer_of(ana, "Ben")).to_contain_text("Done")


def answer_of(phone: Phone, name: str) -> Locator:
    return phone.main.locator("#question-answers li", has_text=name)


def circles_tab(phone: Phone) -> Locator:
    return phone.page.get_by_role("navigation", name="Main menu").locator('[href="/circles"]')
