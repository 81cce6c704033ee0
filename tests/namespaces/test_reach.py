"""Port mapping as a person switches it, in a home whose router cooperates."""

from collections.abc import Callable
from typing import Any

import pytest
from homes import homes
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.needs("router")]

SERVING = ("--no-lan", "--no-web", "--no-pubs")


def test_the_router_is_asked_only_while_that_is_chosen(make_lichen: Callable[..., Any]) -> None:
    with homes("cooperative", "public") as (home, outside):
        router = home.router
        assert router is not None
        ana = make_lichen("ana", within=home.machine.within, serving=SERVING)
        ben = make_lichen("ben", within=outside.machine.within, serving=SERVING)
        assert "request received" not in router.printed

        (address,) = ana.call("lichen.setReach", {"way": "mapping", "on": True, "waitS": 60})[
            "mapping"
        ]["addresses"]
        assert address.startswith(f"net:{router.outer}:")
        assert ana.call("status")["reach"]["mapping"]["uses"] == []
        ana.follow(ben.feed)
        ben.connect(address)
        wait_until(lambda: ana.call("lichen.reach")["mapping"]["uses"], 30)

        ana.stop()
        assert router.mappings() == []
        ana.start()
        wait_until(router.mappings, 30)

        ana.call("lichen.proxy", "socks5://127.0.0.1:1")
        wait_until(lambda: not router.mappings(), 30)
        assert ana.call("lichen.reach")["mapping"]["cause"] == "proxy"
        ana.call("lichen.proxy", "off")
        wait_until(router.mappings, 30)

        ana.call("lichen.setReach", {"way": "mapping", "on": False})
        wait_until(lambda: not router.mappings(), 30)
