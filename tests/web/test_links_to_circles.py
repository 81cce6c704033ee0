"""Invites, and the addresses of circles on other peers, in posts and chats."""

import re
from urllib.parse import urlencode

import pytest

from lichen.web.text.markdown import PATHS, PathLinks, render

CIRCLE = f"/circles/_a_-{'A' * 39}"
SHORT = f"https://room.example/join/me#{'a' * 28}"
FULL = "ssb:experimental?action=add-friend&name=_Ana_{}&address=net%3Ahost%3A1~shs%3AAA%3D"


def connect(address: str) -> str:
    return f"/network/connect?{urlencode({'address': address})}"


@pytest.mark.parametrize("is_chat", [False, True])
@pytest.mark.parametrize("text", ["{}", "Come in ({}).", "[Come in]({})"])
@pytest.mark.parametrize(
    ("link", "path"),
    [
        (f"http://127.0.0.1:8123{CIRCLE}", CIRCLE),
        (f"http://localhost:8123{CIRCLE}#board", CIRCLE),
        (f"https://192.168.1.4:8443{CIRCLE}/minutes?before=3", CIRCLE),
        ("https://example.org/circles/crop", "https://example.org/circles/crop"),
        (SHORT, connect(SHORT)),
        (FULL.format("&title=Mill"), connect(FULL.format("&title=Mill"))),
        (FULL.format("&note=Hi&title=Mill&group=g"), connect(FULL.format("&group=g"))),
    ],
)
def test_a_link_leads_to_this_peer(link: str, path: str, text: str, is_chat: bool) -> None:
    assert re.findall('href="(.*?)"', render(text.format(link), PATHS, is_chat=is_chat)) == [path]


def test_other_sites_keep_the_link() -> None:
    assert f'href="{SHORT}"' in render(SHORT, PathLinks())
