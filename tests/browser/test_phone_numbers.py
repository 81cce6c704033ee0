"""Where the groups of a phone number stand in an Arabic message, and in its previews."""

import pytest
from playwright.sync_api import Locator, Route, expect

from lichen.node.interface.paths import segment_of
from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


GROUPS = ["0100", "123", "4567"]
ARABIC_GROUPS = [
    "".join(chr(ord("\N{ARABIC-INDIC DIGIT ZERO}") + int(digit)) for digit in group)
    for group in GROUPS
]
LEFT_EDGES = """(element, groups) => groups.map((group) => {
  const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
  while (walker.nextNode() && !walker.currentNode.data.includes(group));
  const range = new Range(), node = walker.currentNode;
  range.setStart(node, node.data.indexOf(group));
  range.setEnd(node, node.data.indexOf(group) + group.length);
  return range.getBoundingClientRect().left;
})"""


def assert_left_to_right(element: Locator, groups: list[str]) -> None:
    expect(element).to_contain_text(" ".join(groups))
    first, second, third = element.evaluate(LEFT_EDGES, groups)
    assert first < second < third


def test_the_groups_keep_their_order(make_web_peer: MakeWebPeer, open_window: OpenWindow) -> None:
    window = open_window(make_web_peer())
    page = window.page
    held: list[Route] = []
    for groups, ending in (GROUPS, "تحويلة 12"), (ARABIC_GROUPS, "تحويلة 12"), (ARABIC_GROUPS, ""):
        text = f"رقمي {' '.join(groups)} {ending}".strip()
        window.go(f"/private/{segment_of(window.peer.feed)}")
        count = page.get_by_role("article").count()
        page.route("**/*?part=1", lambda route: held.append(route), times=1)  # noqa: PLW0108
        page.get_by_label("Your text").fill(text)
        page.get_by_role("button", name="Send encrypted").click()
        assert_left_to_right(page.locator("[data-outbox] .voice"), groups)
        while not held:
            page.wait_for_timeout(10)
        held.pop().continue_()
        expect(page.get_by_role("article")).to_have_count(count + 1)
        assert_left_to_right(page.get_by_role("article").last.locator(".voice"), groups)
        window.go("/private")
        assert_left_to_right(page.locator(".last-line"), groups)
