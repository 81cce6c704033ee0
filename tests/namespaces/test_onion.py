"""Two homes behind strict routers connect by onion services, in a private Tor network."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import pytest
from homes import homes
from lichen_peer import LichenPeer
from peers import wait_until
from tor_network import Tor, tor_network

from lichen.feed.invites import FriendLink, parse_invite

pytestmark = [pytest.mark.campaign, pytest.mark.needs("router", "tor")]

WAIT_S_MAX = 300
Places = list[tuple[tuple[str, ...], Tor]]


@contextmanager
def timed(step: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    print(f"time: {step}: {time.monotonic() - began:.1f} s")


@pytest.fixture(scope="module")
def places() -> Iterator[Places]:
    """Yield the command prefix and the Tor client of each home."""
    with (
        homes("strict", "strict", "public") as (first_home, second_home, servers),
        tor_network(servers.machine, first_home.machine, second_home.machine) as clients,
    ):
        yield [(first_home.machine.within, clients[0]), (second_home.machine.within, clients[1])]


def onion_of(peer: LichenPeer) -> Any:
    return peer.call("lichen.reach")["onion"]


def published_address(peer: LichenPeer) -> str:
    wait_until(lambda: onion_of(peer)["state"] == "ready", WAIT_S_MAX)
    (address,) = onion_of(peer)["addresses"]
    return str(address)


def deliver(author: LichenPeer, reader: LichenPeer) -> None:
    sequence = author.publish_many([{"type": "post", "text": "through Tor"}])
    reader.wait_for({author.feed: sequence}, WAIT_S_MAX)


@pytest.mark.parametrize(
    "options", [("--host", "127.0.0.1"), ("--proxy", "tor")], ids=["loopback", "proxy"]
)
def test_friends_connect_by_a_link_and_again_after_restarts(
    options: tuple[str, ...], places: Places, make_lichen: Any
) -> None:
    ana, ben = (
        make_lichen(name, within=within, serving=("--no-lan", "--no-web", "--no-pubs", *options))
        for name, (within, _) in zip(("ana", "ben"), places, strict=True)
    )
    with timed("both addresses published"):
        for peer in (ana, ben):
            peer.call("lichen.setReach", {"way": "onion", "on": True})
        addresses = [published_address(peer) for peer in (ana, ben)]

    invite = ana.call("invite.friend")
    link = parse_invite(invite["link"])
    assert isinstance(link, FriendLink)
    assert (link.friend.address, link.room) == (addresses[0], None)
    with timed("link used and post delivered"):
        ben.command("join", invite["link"])
        deliver(ana, ben)
    with timed("next post"):
        deliver(ben, ana)
    wait_until(lambda: onion_of(ana)["uses"] or onion_of(ben)["uses"], WAIT_S_MAX)

    with timed("post after a kill of one peer"):
        ana.kill()
        deliver(ana.start(), ben)
    with timed("post after a restart of both peers and both Tors"):
        for process in (ana, ben, *(tor for _, tor in places)):
            process.stop()
        for process in (ana, ben, *(tor for _, tor in places)):
            process.start()
        deliver(ana, ben)
    assert [published_address(peer) for peer in (ana, ben)] == addresses
