"""A release's choices for the local network, and a request by open invitation.

These commands start no peer, so nothing is sent on the machine's network.
"""

import pytest
from releases import Release, since
from replay import Machine

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str, scope="module"),
]


@pytest.mark.parametrize(("home", "origin"), [("laptop", "saved"), ("newcomer", "default")])
def test_circles_may_still_find_the_computer(
    shared_machine: Machine, home: str, origin: str
) -> None:
    ((setting,),) = shared_machine.outputs(home, ["config", "get", "lan"])
    assert "circles" in setting.values()
    assert setting["origin"] == origin


def test_the_request_waits_on_both_computers(release: Release, shared_machine: Machine) -> None:
    ids = release.ids
    ((waiting,),) = shared_machine.outputs("guest", ["poster", "waiting"])
    assert (waiting["circle"], waiting["code"]) == (ids["camp"], ids["guest_code"])
    (request,), _, left = shared_machine.outputs(
        "steward",
        ["poster", "requests", ids["camp"]],
        ["poster", "admit", ids["camp"], ids["guest_code"], "--share-history"],
        ["poster", "requests", ids["camp"]],
    )
    assert (request["feed"], request["name"], request["note"]) == (ids["guest"], "Guest", "Tent 4")
    assert left == []
