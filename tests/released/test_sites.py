"""Computers at a host's site, in circles where somebody still runs a release.

That release is a7f43747, which serves only browsers, unless a test names another.
"""

from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest
from ports import reserve_port
from public_sites import AUTHORITY, own_address
from releases import Release
from replay import Machine, until

from lichen.apps.circles import api as circles
from lichen.apps.groups import api as groups
from lichen.features.hosting import api as hosting
from lichen.feed.sites import site_address
from lichen.library import CallError
from street import Neighbour, Street, sync

RELEASE = Release("a7f43747")


@pytest.fixture
def machine(tmp_path: Path) -> Iterator[Machine]:
    """Return a machine whose peers dial and trust the sites on loopback."""
    AUTHORITY.cert_pem.write_to_path(tmp_path / "authority.pem")
    with Machine(tmp_path) as machine:
        machine.environment["SSL_CERT_FILE"] = str(tmp_path / "authority.pem")
        machine.environment["LICHEN_ALLOW_LOOPBACK"] = "1"
        machine.environment["RELEASED_LOCAL_NAMES"] = "1"
        yield machine


def details(peer: Neighbour, circle: str) -> circles.CircleDetails:
    return peer.call(circles.GetCircle(circle))


def found_circle(steward: Neighbour, *members: Neighbour) -> str:
    circle = steward.call(circles.Create("Mill Lane", private=True)).id
    steward.call(circles.Invite(circle, [member.id for member in members]))
    sync(steward, *members)
    for member in members:
        member.call(groups.AcceptInvitation(details(steward, circle).group))
        member.call(circles.Join(circle))
    until(lambda: all(details(member, circle).role == "member" for member in members))
    sync(steward, *members)
    return circle


def open_site(machine: Machine, host: Neighbour) -> str:
    host.publish({"type": "about", "about": host.id, "name": "Hana"})
    port = machine.enter_context(reserve_port())
    address = own_address(machine.folder, "mill.localhost", port)
    return host.call(hosting.StartHosting(address)).site.origin


def start_laptop(machine: Machine) -> Neighbour:
    """Return a peer that knows nobody."""
    return Street(machine).add("laptop")


def test_a_released_site_serves_only_browsers_but_counts_as_answering(machine: Machine) -> None:
    street = Street(machine)
    host = street.add("host", RELEASE)
    standby = street.add("standby")
    circle = found_circle(host, standby)
    open_site(machine, host)
    link = host.client.call("poster.make", circle)["host_link"]
    host.call(circles.NameDeputy(circle, standby.id))
    with pytest.raises(CallError, match="works only in a browser"):
        start_laptop(machine).client.call("lichen.join", link)

    with street.apart(standby):  # a connection would count as an answer too
        until(lambda: not standby.client.call("conn.peers"))
        assert standby.call(hosting.CheckTakeOver(circle)).host_answers
        assert not standby.client.call("conn.peers")
    host.close()
    until(lambda: not standby.client.call("conn.peers"))
    assert not standby.call(hosting.CheckTakeOver(circle)).host_answers


def test_a_released_steward_admits_a_laptop_that_asks_at_the_site(machine: Machine) -> None:
    street = Street(machine)
    steward = street.add("steward", RELEASE)
    host = street.add("host")
    circle = found_circle(steward, host)
    origin = open_site(machine, host)
    host.call(hosting.HostPoster(circle))
    street.sync()
    steward.client.call("poster.make", circle)
    street.sync()
    link = host.call(hosting.HostPoster(circle)).link

    laptop = start_laptop(machine)
    laptop.client.call("poster.ask", link, {"name": "Eve"})
    [request] = until(lambda: steward.client.call("poster.requests", circle))
    assert (request["feed"], request["name"], request["host"]) == (laptop.id, "Eve", None)
    steward.client.call("poster.admit", circle, [laptop.id], {"shareHistory": True})
    until(lambda: not laptop.client.call("poster.waiting"))

    group = details(steward, circle).group
    for writer, reader in (laptop, steward), (steward, laptop):
        key = writer.publish({"type": "post", "text": "Hello", "recps": [group]})
        sync(writer, reader)
        assert key in [thread.root for thread in reader.call(groups.ListThreads(group))]
        assert laptop.id in details(reader, circle).members
    addresses = [peer["address"] for peer in laptop.client.call("conn.peers")]
    assert addresses == [site_address(origin, host.id)]


def test_the_removal_of_a_stolen_key_is_read_like_any_other(machine: Machine) -> None:
    street = Street(machine)
    steward = street.add("steward")
    removed = street.add("removed")
    reader = street.add("reader", RELEASE)
    for is_stolen in False, True:
        circle = found_circle(steward, removed, reader)
        before = steward.clock()[steward.id]
        steward.call(circles.RemoveForGood(circle, [removed.id], is_replaced=is_stolen))
        wait_for_new_key(reader, circle)
        contents = [reader.content(e.key) for e in reader.client.feed(steward.id, after=before)]
        assert any(content.get("stolen") for content in contents) == is_stolen
        seen = details(reader, circle)
        assert ({*seen.members}, seen.notes) == ({steward.id, reader.id}, [])
        key = reader.publish({"type": "post", "text": "After the removal", "recps": [seen.group]})
        street.sync()
        # The steward's own keys come from an index, which may be behind the reader's.
        assert until(partial(steward.content, key))["text"] == "After the removal"
        assert not removed.content(key)
        assert events(reader, circle)[-2:] == ["excluded", "key"]


def events(peer: Neighbour, circle: str) -> list[str]:
    return [entry.event for entry in peer.call(circles.Minutes(circle))]


def wait_for_new_key(peer: Neighbour, circle: str) -> None:
    until(lambda: "key" in events(peer, circle))
