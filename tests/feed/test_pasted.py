"""Pasted ids and addresses are found; invites and links of rooms are told apart from them."""

from urllib.parse import quote

import pytest

from lichen.feed.pasted import (
    PASTED_CHARACTERS_MAX,
    clean_pasted,
    feed_in,
)
from lichen.feed.uris import to_uri

KEY = "+MDEgxFBU1cqQ/gsr1m0ISOda5K3F3B60Rg9yudbYNc="
FEED = f"@{KEY}.ed25519"
SEED = "MahyBYQuHb2DaDvLOUYuwKgdveCymUOfCW6YG299xF8="
ADDRESS = f"net:a.example:8008~shs:{KEY}"
OLDER = f"a.example:8008:{FEED}"


@pytest.mark.parametrize("thing", [FEED, f"%{KEY}.sha256", f"&{KEY}.sha256", ADDRESS, OLDER])
@pytest.mark.parametrize(
    "dress",
    ["{}", " {}\n", "<{}>", '"{}",', "'{}'", "\u201e{}\u201c.", "({})", "`{}`", "See {}, please"],
)
def test_a_whole_one_is_found_in_any_wrapping(thing: str, dress: str) -> None:
    assert clean_pasted(dress.format(thing)) == thing


@pytest.mark.parametrize("thing", [FEED, ADDRESS])
def test_a_line_break_in_the_middle_is_left_out(thing: str) -> None:
    assert clean_pasted(f"{thing[:30]}\n  {thing[30:]}") == thing


@pytest.mark.parametrize(
    ("text", "meant"),
    [
        (to_uri(FEED), FEED),
        (f"ssb:address/multiserver?multiserverAddress={quote(ADDRESS, safe='')}", ADDRESS),
        (f"https://viewer.example/{quote(FEED, safe='')}", FEED),
        (f"[@anna]({FEED})", FEED),
        (f"&{KEY}.sha256?unbox=abc", f"&{KEY}.sha256"),
        ("%gc5zm0…", "%gc5zm0"),
        ("%gc5zm0...", "%gc5zm0"),
        ("@WkSO…q2Y=.ed25519", "@WkSO…q2Y=.ed25519"),
        ("Anna (@8UlX9W…)", "@8UlX9W"),
        (" anna ", "anna"),
        ("@J.", "@J."),
        ("@anna (work)", "@anna (work)"),
        ("ssb:nonsense", "ssb:nonsense"),
    ],
)
def test_what_is_meant(text: str, meant: str) -> None:
    assert clean_pasted(text) == meant


def test_a_long_text_is_left_alone() -> None:
    text = "x " * PASTED_CHARACTERS_MAX + FEED
    assert clean_pasted(text) == text


def test_whose_address_it_is() -> None:
    assert feed_in(ADDRESS) == feed_in(OLDER) == FEED
    assert feed_in("anna") is None
    assert feed_in("@anna") is None
