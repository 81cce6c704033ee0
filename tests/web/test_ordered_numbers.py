"""Right-to-left text keeps the groups of a phone number in typed order, also without a link."""

import re

import pytest
from markupsafe import escape

from lichen.web.text.contact_links import contact_links, ordered_numbers
from lichen.web.text.markdown import PATHS, render


def ordered_in(markup: str) -> list[str]:
    return re.findall('<bdo dir="ltr">(.*?)</bdo>', markup)


@pytest.mark.parametrize(
    ("text", "numbers"),
    [
        ("رقمي 0100 123 4567 تحويلة 12", ["0100 123 4567"]),
        ("رقمي ٠١٠٠ ١٢٣ ٤٥٦٧ تحويلة ١٢", ["٠١٠٠ ١٢٣ ٤٥٦٧"]),  # noqa: RUF001 (Arabic digits)
        ("رقمي +20 0100-123-4567/68 <b>", ["+20 0100-123-4567/68"]),
        ("عندي 123 4567 18:30", ["123 4567"]),
        ("من 10:00 - 12:00 أو 9-12 14-18 أو 2026 - 2027 أو 12/01/2027", []),
        ("Call 0100 123 4567 ext. 12", []),
    ],
)
def test_a_number_without_a_link_runs_from_left_to_right(text: str, numbers: list[str]) -> None:
    in_chat = render(text, PATHS, is_chat=True)
    for markup in in_chat, contact_links(text), escape(ordered_numbers(text)):
        assert ordered_in(markup) == numbers
        assert "<b>" not in markup


def test_a_linked_number_needs_this_only_in_a_preview() -> None:
    text = "رقمي 0100 123 4567"
    assert ordered_in(ordered_numbers(text)) == ["0100 123 4567"]
    for markup in render(text, PATHS, is_chat=True), contact_links(text):
        assert 'href="tel:01001234567"' in markup
        assert not ordered_in(markup)
