"""The names of emoji are shown as emoji, in posts and chats and in what quotes them."""

import pytest

from lichen.text.chat import chat_words
from lichen.text.excerpts import first_line
from lichen.web.text.markdown import PATHS, render


@pytest.mark.parametrize(
    ("typed", "shown"),
    [
        ("Hello :smile:", "Hello 😄"),
        (":+1::white_check_mark:, **:tada:** :unknown:", "👍✅, 🎉 :unknown:"),
    ],
)
def test_names_are_shown_as_emoji(typed: str, shown: str) -> None:
    assert first_line(typed) == chat_words(typed) == shown
    for is_chat in (False, True):
        page = render(typed, PATHS, is_chat=is_chat)
        assert page.replace("<strong>", "").replace("</strong>", "") == f"<p>{shown}</p>\n"


@pytest.mark.parametrize(
    "typed",
    [
        "`:smile:`",
        "```\n:smile:\n```",
        "[:smile:](https://example.org)",
        "https://example.org/a-:smile:",
        r"\:smile:",
        "10:30:45, 1:100:2 and std::smile::new",
    ],
)
@pytest.mark.parametrize("is_chat", [False, True])
def test_code_links_and_times_stay(typed: str, is_chat: bool) -> None:
    page = render(typed, PATHS, is_chat=is_chat)
    assert page.isascii()
    assert ":smile:" in page
