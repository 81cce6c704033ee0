"""Computers that met nearby for a circle stay apart once they share none."""

from typing import Any

import pytest

from lichen.gossip import events
from lichen.gossip.effects import Dial
from lichen.gossip.limits import PARTING_S


@pytest.mark.parametrize("was_asked_for", [True, False])
@pytest.mark.parametrize("is_still_fellow", [True, False])
def test_only_a_fellow_is_dialled_again_after_hanging_up(
    make_probe: Any, is_still_fellow: bool, was_asked_for: bool
) -> None:
    """A newcomer's first connection with the steward may be the one that the request asked for."""
    probe = make_probe(follows=0)
    peer = probe.ids[1]
    address = f"net:192.168.1.1:8008~shs:{peer[1:45]}"
    connection = events.ConnectionId(101)
    probe.dispatch(events.SitesChanged({}, frozenset(), frozenset([peer])))
    probe.dispatch(events.PartnersChanged("circles", (peer,)))
    probe.dispatch(events.FellowHeard(address, peer, 10 * PARTING_S))
    if was_asked_for:
        probe.dispatch(events.AddressAdded(events.Address(address, peer, False, events.FROM_LAN)))
    probe.dispatch(events.Connected(connection, peer, True, address, {}))
    if not is_still_fellow:
        probe.dispatch(events.SitesChanged({}, frozenset(), frozenset()))
        probe.dispatch(events.PartnersChanged("circles", ()))
    probe.wait(PARTING_S - 1)

    effects = [
        *probe.dispatch(events.Disconnected(connection, "closed-by-peer")),
        *probe.wait(10.0),
    ]
    assert any(isinstance(effect, Dial) for effect in effects) is is_still_fellow
