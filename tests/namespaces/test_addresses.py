"""Friends without a room find each other again after a router has got a new address."""

from collections.abc import Callable
from typing import Any

import pytest
from homes import Kind, homes
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.needs("router")]

SERVING = ("--no-lan", "--no-web", "--no-pubs")
WAIT_S_MAX = 60


def hosts_saved_by(peer: Any) -> list[str]:
    return [entry["address"].split(":")[1] for entry in peer.call("conn.addresses")]


def test_a_friend_learns_the_new_outer_address(make_lichen: Callable[..., Any]) -> None:
    kind = Kind("cooperative", settings=("max_lifetime=4",))
    with homes(kind, "public") as (home, outside):
        router = home.router
        assert router is not None
        ana = make_lichen("ana", within=home.machine.within, serving=SERVING)
        ben = make_lichen("ben", within=outside.machine.within, serving=SERVING)
        for peer in (ana, ben):
            peer.call("lichen.setReach", {"way": "mapping", "on": True, "waitS": WAIT_S_MAX})

        ben.call("lichen.join", ana.call("invite.friend")["link"])
        wait_until(lambda: hosts_saved_by(ana) == [outside.machine.host], WAIT_S_MAX)
        assert hosts_saved_by(ben) == [router.outer]
        assert ana.call("lichen.reach")["mapping"]["uses"]

        outer = router.change_outer()
        wait_until(lambda: hosts_saved_by(ben) == [outer], WAIT_S_MAX)
        assert not ana.call("lichen.reach")["mapping"]["uses"]

        ben.stop()
        ben.start()  # on another port, so only he can dial
        wait_until(lambda: ana.call("lichen.reach")["mapping"]["uses"], WAIT_S_MAX)
        ana.publish({"type": "post", "text": "From my new address"})
        ben.wait_for({ana.feed: 2})
