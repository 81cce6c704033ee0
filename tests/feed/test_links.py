"""Web links are repaired by their shape, and other paths are left alone."""

from urllib.parse import parse_qs, unquote

import pytest
from damaged_links import damaged

from lichen.feed.links import (
    ONES_MAX,
    LinkShape,
    base32_readings,
    find_alias,
    is_shared_in_part,
    plain_host,
    repair_link,
    repair_shared,
)

SHAPES = (
    LinkShape("/short/me"),
    LinkShape("/sign-in", 12),
    LinkShape("/enter", 8, is_base64=True),
    LinkShape("/join", 6, parameter="invite"),
)
ID = "aB-_" * 10 + "c_A"


def split(target: str) -> tuple[str, str]:
    """Return a path and query as a server gets them."""
    path, _, query = target.partition("?")
    return unquote(path), query


@pytest.mark.parametrize("link", ["/short/me", "/sign-in/abc234def567", "/enter/_aB-cD-_"])
def test_a_secret_in_the_path_is_repaired(link: str) -> None:
    assert {repair_link(*split(variant), SHAPES)[0] for variant in damaged(link)} == {link}


@pytest.mark.parametrize(
    "link",
    [
        "/SIGN-IN/ABC234DEF567",
        "/sign\u2011in/abc2-34de-f567",
        "/signin/abc234def567.Thanks",
        "/sign-in/\uff41bc234def567",
    ],
)
def test_a_typed_secret_is_repaired(link: str) -> None:
    assert repair_link(link, "edit", SHAPES) == ("/sign-in/abc234def567", "edit")


def test_a_secret_in_the_query_is_repaired() -> None:
    more = ("/JOIN?INVITE=ABC123", "/join?fbclid=1&amp;invite=abc123", "/join%3Finvite%3Dabc123")
    for variant in (*damaged("/join?invite=abc123"), *more):
        path, query = repair_link(*split(variant), SHAPES)
        assert (path, parse_qs(query)["invite"]) == ("/join", ["abc123"]), variant
    assert repair_link("/join/", "invite=abc123.&to=me", SHAPES)[1] == "invite=abc123&to=me"


def test_a_secret_is_not_completed_from_a_tracking_parameter() -> None:
    assert repair_link("/sign-in/abc&utm_source=mail", "a=1", SHAPES) == ("/sign-in/abc", "a=1")


@pytest.mark.parametrize("path", [f"/questions/{ID}", f"/circles/{ID}"])
def test_a_shared_link_is_repaired(path: str) -> None:
    assert {repair_shared(split(variant)[0]) for variant in damaged(path)} == {path}
    assert [is_shared_in_part(variant) for variant in (path, path[:-1], f"{path[:25]}…")] == [
        0,
        1,
        1,
    ]


@pytest.mark.parametrize(
    "target",
    [
        *("/", "/sign-in", "/sign-in/", "/sign-inside/abc", "/x/enter/abc", "/join?to=me"),
        *("/joined?invite=abc.", "/join?uninvite=abc.", "/circles/new", "/channel/Wait.../"),
        *(f"/questions/{ID}.json", f"/circles/{ID}/minutes.csv", f"/circles/{ID}x"),
        *(f"/git/{ID}/raw?path=A.", "//elsewhere.test/enter/abc"),
    ],
)
def test_other_paths_keep_their_meaning(target: str) -> None:
    path, query = split(target)
    assert repair_link(path, query, SHAPES) == (path, query)
    assert repair_shared(path) == path
    assert not is_shared_in_part(path)


@pytest.mark.parametrize("path", ["/anna-b", "/alias/anna-b", "/ALIAS/ANNA-B"])
def test_an_alias_is_found(path: str) -> None:
    assert {find_alias(split(variant)[0]) for variant in damaged(path)} == {"anna-b"}
    assert find_alias(f"{path}.png") == find_alias(f"{path}/more") == ""


@pytest.mark.parametrize(
    ("sent", "meant"),
    [
        ("Ana.Example.:443", "ana.example"),
        ("ana.example.:8443", "ana.example:8443"),
        ("[::1]:4430", "[::1]:4430"),
    ],
)
def test_a_host_gets_its_usual_spelling(sent: str, meant: str) -> None:
    assert plain_host(sent) == meant


def test_digits_that_base32_lacks_are_read_as_letters() -> None:
    assert base32_readings("a082") == ["aob2"]
    assert base32_readings("1a1") == ["lal", "lai", "ial", "iai"]
    assert len(base32_readings("1" * 12)) == 2**ONES_MAX
    assert "1" not in "".join(base32_readings("1" * 12))
