"""The typed methods take and return what released peers and programs expect."""

from typing import Any

import msgspec
import pytest

from lichen.features.invites import api
from lichen.lab.world.peers import lab_feed_id
from lichen.node.errors import ApiError
from lichen.node.values import to_json

FEED = lab_feed_id(1)


@pytest.mark.parametrize("consent", [None, False, 1, "true", "yes"])
def test_only_true_joins_a_circle(consent: Any) -> None:
    assert api.Join.parse([" link\n", consent]) == api.Join("link", joins_circle=False)


@pytest.mark.parametrize(
    ("sent", "args"),
    [
        (api.Join("link", joins_circle=True), ["link", True]),
        (api.PreviewLink("caf\udce9"), ["caf\udce9"]),
        (api.RegisterAlias("", "anna", publish=True), ["", "anna", True]),
        (api.LeaveRoom("hall"), ["hall"]),
        (api.SignInToRoom(), []),
        (api.InviteFriend(name="", share_history=True), [{"name": "", "shareHistory": True}]),
    ],
)
def test_requests_travel_in_their_released_form(sent: Any, args: list[Any]) -> None:
    assert sent.to_args() == args
    assert type(sent).parse(args) == sent


def test_texts_are_stripped_and_further_arguments_ignored() -> None:
    assert api.RevokeAlias.parse([None, " anna ", False]) == api.RevokeAlias("", "anna")


@pytest.mark.parametrize("kind", [api.LeaveRoom, api.RevokeLink])
def test_a_number_does_not_stand_for_the_only_room_or_link(kind: Any) -> None:
    with pytest.raises(ApiError, match="Expected `str`"):
        kind.parse([5])


@pytest.mark.parametrize(("given", "publishes"), [("false", False), (None, False), (1, True)])
def test_an_alias_is_published_only_on_request(given: Any, publishes: bool) -> None:
    assert api.RegisterAlias.parse(["", "anna", given]).publish is publishes


def test_a_result_without_a_code_omits_it() -> None:
    assert to_json(api.Joined("peer", FEED)) == {"kind": "peer", "peer": FEED, "name": ""}


def test_the_link_of_a_peer_without_circles_is_read() -> None:
    released = {
        "id": FEED,
        "link": "ssb:secret",
        "note": "",
        "created_s": 1.5,
        "expires_s": 2.5,
        "used_by": None,
        "uses_left": 1,
        "state": "open",
    }
    link = msgspec.convert(released, api.FriendLinkRow)
    assert to_json(link) == released | {"circle": None, "awaits": None, "short_link": ""}
    assert "secret" not in repr(link)
