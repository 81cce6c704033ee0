"""A contrast that passed earlier does not hide a later violation."""

import pytest
from audit import audit_page

from windows import MakeWebPeer, OpenWindow

pytestmark = pytest.mark.slow


FAULTS = (
    "text.style.color = '#ccc'",
    "text.parentElement.style.background = '#444'",
    "text.parentElement.style.opacity = 0.2",
    "text.style.color = '#111'",  # only in the dark
)
ADD_PLAIN_LINK = """(text) => {
  const link = Object.assign(document.createElement("a"), { href: "/", textContent: "rye" });
  link.style.cssText = "text-decoration: none; font-weight: inherit; color: #111";
  text.append(link);
}"""


def test_a_faint_post_is_found(open_window: OpenWindow, make_web_peer: MakeWebPeer) -> None:
    peer = make_web_peer()
    peer.publish({"type": "post", "text": "Bread is ready."})
    peer.wait_until_ready(60)
    window = open_window(peer)
    window.go("/")
    audit_page(window.page)
    for fault in FAULTS:
        window.go("/")
        window.page.get_by_text("Bread is ready.").evaluate(f"(text) => {{ {fault} }}")
        with pytest.raises(AssertionError, match="color-contrast"):
            audit_page(window.page)
    window.go("/")
    window.page.get_by_text("Bread is ready.").evaluate(ADD_PLAIN_LINK)
    with pytest.raises(AssertionError, match="link-in-text-block"):
        audit_page(window.page)
