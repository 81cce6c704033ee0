"""A Home without a circle repeats the offers of the welcome."""

import pytest

from lichen.sdk.testing import peers

OFFERS = ('data-watch="web.nearby"', "Paste a link", "Start a circle", "Try the demo")


@pytest.mark.parametrize("is_public", ["yes", "no"])
def test_home_offers_the_same_until_there_is_a_circle(is_public: str) -> None:
    with peers(1) as (ana,):
        ana.post("/settings/public-network", {"on": is_public})
        ana.post("/welcome/name", {"name": "Ana"})
        for path in ("/welcome", "/"):
            page = ana.get(path)
            assert page.path == path
            assert [offer for offer in OFFERS if offer not in page.text] == []
            assert "welcome.css" in page.text
        ana.call("circles.create", {"name": "Mill Lane", "private": True})
        assert "Try the demo" not in ana.get("/").text
