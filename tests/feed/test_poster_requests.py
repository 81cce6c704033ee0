"""Which forwarded requests count, who is a helper, and links that are typed from paper."""

from typing import Any

import pytest
from msgspec.structs import replace

from lichen.feed import posters
from lichen.feed.circles import read_circle
from lichen.feed.identity import generate_identity
from lichen.feed.invites import parse_invite
from lichen.feed.refs import msg_id_from_bytes
from lichen.feed.short_links import ShortLink
from lichen.feed.statements import Statement
from lichen.node.runtime.keyring import Keyring

KEYS = [Keyring(generate_identity(bytes([n]) * 32), bytes(32)) for n in range(7)]
ANA, BEN, CY, DEE, POSTER, *NEW = (identity.id for identity in KEYS)
IDS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(9)]
TERMS = {"id": POSTER, "until": 1, "room": POSTER, "token": "t"}


def circle_with(*helpers: Any, **changes: Any) -> Any:
    root: Any = {"type": "circle", "add": [BEN, CY, DEE], "poster": TERMS}
    offer = {"type": "circle-member", "circle": IDS[0], "door": True}
    entry = {"type": "circle", "circle": IDS[0], "after": IDS[0], **changes}
    messages = [(ANA, root), (ANA, entry), *((helper, offer) for helper in helpers)]
    return read_circle(
        IDS[0], [Statement(IDS[n], by, n, c, "", n) for n, (by, c) in enumerate(messages)]
    )


def forwarded(helper: Any, number: int = 5, **lies: Any) -> Statement:
    content = posters.encode_forwarded(KEYS[number].sign_request(POSTER, "Bea", ""), circle_with())
    return Statement(IDS[8], helper, 1, content | lies, f"{ANA} {helper}")


def test_helpers_are_the_steward_and_two_who_agree() -> None:
    assert circle_with(NEW[0], DEE, CY, BEN).helpers() == [ANA, DEE, CY]
    assert circle_with(DEE, BEN, doors=[BEN, CY]).helpers() == [ANA, BEN]
    assert circle_with(DEE, steward=CY).helpers() == [CY, DEE, ANA]
    assert circle_with(DEE, remove=[DEE]).helpers() == [ANA]


@pytest.mark.parametrize("value", [5, "x", [[]], {}, {"id": []}, NEW[1]])
def test_a_helper_can_change_nothing(value: Any) -> None:
    circle = circle_with(BEN, poster=value, doors=value, names=value)
    assert posters.open_requests(circle, [forwarded(BEN)], 0)
    for name in ("feed", "name", "note", "poster", "signature"):
        assert not posters.open_requests(circle, [forwarded(BEN, **{name: value})], 0)


def test_requests_are_limited_by_helper_number_and_time() -> None:
    circle = circle_with(BEN, poster=None)
    flood = [forwarded(BEN)] * posters.REQUESTS_MAX
    assert not posters.open_requests(circle, [forwarded(CY)], 0)
    assert [*posters.open_requests(circle, [*flood, forwarded(BEN, 6)], 0)] == NEW[:1]
    assert [*posters.open_requests(circle, [*flood, forwarded(ANA, 6)], 0)] == NEW
    assert not posters.open_requests(circle, flood, posters.GRACE_MS + 1)


def test_a_helper_whose_clock_is_ahead_hides_no_correction() -> None:
    first = replace(forwarded(BEN), received_no=1, claimed_ms=900, received_ms=10)
    second = replace(forwarded(ANA), received_no=2, claimed_ms=20, received_ms=20)
    assert posters.open_requests(circle_with(BEN), [first, second], 0)[NEW[0]].statement == second


def test_a_former_member_forwards_only_for_the_posters_of_their_time() -> None:
    circle = circle_with(BEN, remove=[BEN], poster=TERMS | {"id": NEW[1]})
    later = posters.encode_forwarded(KEYS[5].sign_request(NEW[1], "Bea", ""), circle)
    assert posters.open_requests(circle, [forwarded(BEN)], 0)
    assert posters.open_requests(circle, [forwarded(ANA, 5, **later)], 0)
    assert not posters.open_requests(circle, [forwarded(BEN, 5, **later)], 0)


def test_a_poster_is_full_once_all_its_helpers_are() -> None:
    anas, bens = ([forwarded(helper)] * posters.REQUESTS_MAX for helper in (ANA, BEN))
    assert not posters.is_full(circle_with(BEN), anas)
    assert posters.is_full(circle_with(BEN), anas + bens)
    assert posters.is_full(circle_with(BEN, poster=TERMS | {"token": "", "doors": [ANA]}), anas)


def test_a_typed_link_is_understood() -> None:
    link = ShortLink("https://room.example", "ol" * 13)
    assert parse_invite(f"Room.example/join/me#01OL olol%20{link.text[-20:]}") == link
