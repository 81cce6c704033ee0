"""The links that a host can name."""

import pytest

from lichen.feed.hosts import HostOffer, is_join_link


@pytest.mark.parametrize("origin", ["https://ana.example", "https://join:8443", "https://[::1]:8"])
def test_a_join_link_has_an_origin(origin: str) -> None:
    link = f"{origin}/join/aB3-_"
    assert is_join_link(link)
    assert HostOffer(None, link).origin == origin


@pytest.mark.parametrize(
    "link",
    [
        "http://ana.example/join/a",
        "javascript:https://ana.example/join/a",
        "https://ana.example@mal.example/join/a",
        "https://\u0430na.example/join/a",
        "https://ana.example/join/",
        "https://ana.example/join/a\n",
        "https://ana.example/join/a?b",
        "https://ana.example/join/" + "a" * 129,
    ],
)
def test_other_links_are_refused(link: str) -> None:
    assert not is_join_link(link)
