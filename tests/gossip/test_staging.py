"""Nearby peers: listed for the user, dialled only if known, and expired when unseen."""

from typing import Any

import pytest

from lichen.feed.content import Contact
from lichen.feed.message import FeedId
from lichen.gossip import effects, events
from lichen.gossip.connections.nearby import CARRIER_S, CARRIERS_BURST_MAX
from lichen.gossip.connections.staging import local_address
from lichen.gossip.events import Address
from lichen.gossip.limits import STAGED_ADDRESSES_MAX, STAGED_PEERS_MAX, STAGED_S_MAX
from lichen.lab.world.peers import lab_feed_id

STRANGER = 9
FRIEND = 1


def address(number: int, host: str = "192.168.1.7", port: int = 8008) -> str:
    return f"net:{host}:{port}~shs:{lab_feed_id(number)[1:45]}"


def seen(
    number: int, *, verified: bool = True, mutual: bool = False, **endpoint: Any
) -> events.PeerSeen:
    return events.PeerSeen(address(number, **endpoint), lab_feed_id(number), verified, mutual)


def staged(probe: Any) -> list[FeedId]:
    return [staged.peer for staged in probe.node.snapshot().staged]


def topics(probe: Any, emitted: list[Any] | None = None) -> list[tuple[str, FeedId | None]]:
    return [
        (notice.topic, notice.peer)
        for notice in probe.of(effects.Notify, emitted)
        if notice.topic.startswith("nearby")
    ]


def test_a_stranger_is_shown_and_not_dialled(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    assert topics(probe) == [("nearby", probe.ids[STRANGER])]
    assert staged(probe) == [probe.ids[STRANGER]]
    probe.dispatch(seen(STRANGER), after_s=2.0)
    assert topics(probe) == [], "they are news once"
    assert probe.of(effects.Dial, probe.everything + probe.wait(5.0)) == []
    (stranger,) = probe.node.snapshot().staged
    assert (stranger.address, stranger.is_verified) == (address(STRANGER), True)
    assert stranger.seen_at == probe.now - 5.0


def test_an_unseen_peer_expires(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    probe.dispatch(seen(STRANGER), after_s=6.0)
    assert topics(probe, probe.wait(STAGED_S_MAX - 0.5)) == []
    assert staged(probe) == [probe.ids[STRANGER]]
    assert topics(probe, probe.wait(0.5, step_s=0.5)) == [("nearby-gone", probe.ids[STRANGER])]
    assert staged(probe) == []
    assert probe.node._state.timers.next_at() is None


def test_the_timer_alone_expires_a_peer(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    (wake,) = probe.of(effects.WakeAt)
    assert wake.at == probe.now + STAGED_S_MAX
    probe.dispatch(events.Woke(), after_s=STAGED_S_MAX)
    assert topics(probe) == [("nearby-gone", probe.ids[STRANGER])]


def test_a_followed_peer_is_dialled_and_not_saved(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(FRIEND))
    assert probe.of(effects.Dial) == [effects.Dial(address(FRIEND), probe.ids[FRIEND])]
    assert probe.of(effects.SaveAddress, probe.everything) == []
    assert [entry.source for entry in probe.node.snapshot().addresses] == ["lan"]


def test_every_part_of_an_announced_address_counts(make_probe: Any) -> None:
    probe = make_probe()
    places = [address(FRIEND, host=host) for host in ("10.0.0.1", "10.0.0.2")]
    parts = [places[0].replace("net:", "ws://"), address(FRIEND, host="8.8.8.8"), *places]
    probe.dispatch(events.PeerSeen(";".join(parts), probe.ids[FRIEND], is_verified=True))
    dialled = probe.of(effects.Dial) + probe.of(effects.Dial, probe.wait(2.0))
    assert {dial.address for dial in dialled} == set(places)


def test_asking_for_a_nearby_peer_dials_all_its_addresses(make_probe: Any) -> None:
    probe = make_probe()
    nearby_addresses = [address(STRANGER, host=host) for host in ("10.0.0.1", "10.0.0.2")]
    for nearby_address in nearby_addresses:
        probe.dispatch(events.PeerSeen(nearby_address, probe.ids[STRANGER], is_verified=True))
    probe.dispatch(events.AddressAdded(Address(nearby_addresses[1], probe.ids[STRANGER])))
    assert [dial.address for dial in probe.of(effects.Dial)] == [nearby_addresses[1]]
    probe.dispatch(events.DialFailed(nearby_addresses[1], "connection-refused"))
    assert [dial.address for dial in probe.of(effects.Dial)] == [nearby_addresses[0]]


FRIENDS_FOLLOW = Contact(lab_feed_id(FRIEND), lab_feed_id(STRANGER), 1, 1)


@pytest.mark.parametrize("hops_max", [1, 2])
@pytest.mark.parametrize("verified", [True, False])
@pytest.mark.parametrize("mutual", [True, False])
def test_a_friends_friend_is_dialled_if_it_signed_and_we_are_seen_anyway(
    make_probe: Any, hops_max: int, verified: bool, mutual: bool
) -> None:
    probe = make_probe(hops_max=hops_max, contacts=(FRIENDS_FOLLOW,))
    probe.dispatch(seen(STRANGER, verified=verified, mutual=mutual))
    assert bool(probe.of(effects.Dial)) == (hops_max == 2 and verified and mutual)


def test_the_plain_twin_of_a_signed_announcement_changes_nothing(make_probe: Any) -> None:
    probe = make_probe(hops_max=2, contacts=(FRIENDS_FOLLOW,))
    probe.dispatch(seen(STRANGER, mutual=True))
    probe.dispatch(events.DialFailed(address(STRANGER), "connection-refused"))
    probe.dispatch(seen(STRANGER, verified=False, mutual=True))
    assert [entry.failures for entry in probe.node.snapshot().addresses] == [1]


@pytest.mark.parametrize("verified", [True, False])
@pytest.mark.parametrize("is_met", [True, False])
def test_a_forged_announcement_reveals_no_member_of_a_group(
    make_probe: Any, verified: bool, is_met: bool
) -> None:
    probe = make_probe()
    member = probe.ids[STRANGER]
    probe.dispatch(events.MembersChanged((member,)))
    if is_met:
        probe.dispatch(events.ClockRecalled(member, {member: 1}))
    probe.dispatch(seen(STRANGER, verified=verified, mutual=True))
    assert bool(probe.of(effects.Dial)) == (verified and is_met)


def test_a_friends_friend_cannot_make_us_dial_without_bound(make_probe: Any) -> None:
    probe = make_probe(hops_max=2, contacts=(FRIENDS_FOLLOW,))
    dialled = set()
    for port in range(1, 501):
        for dial in probe.of(
            effects.Dial, probe.dispatch(seen(STRANGER, mutual=True, port=port), after_s=0.1)
        ):
            dialled.add(dial.address)
            probe.dispatch(events.DialFailed(dial.address, "connection-refused"))
    assert CARRIERS_BURST_MAX <= len(dialled) <= CARRIERS_BURST_MAX + 50 / CARRIER_S + 1
    probe.dispatch(seen(FRIEND))
    assert effects.Dial(address(FRIEND), probe.ids[FRIEND]) in probe.of(effects.Dial)


def test_a_follow_counts_from_the_next_announcement(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    follow = Contact(probe.own, probe.ids[STRANGER], 1, 90)
    probe.dispatch(events.Ingested(None, 1, (), contacts=(follow,)))
    probe.dispatch(seen(STRANGER), after_s=1.0)
    assert len(probe.of(effects.Dial)) == 1
    unfollow = Contact(probe.own, probe.ids[STRANGER], -2, 91)
    probe.dispatch(events.DialFailed(address(STRANGER), "no"))
    probe.dispatch(events.Ingested(None, 1, (), contacts=(unfollow,)))
    probe.dispatch(seen(STRANGER), after_s=0.1)
    assert probe.of(effects.Dial, probe.wait(9.0)) == []
    assert probe.node.snapshot().addresses == ()


def test_announcements_do_not_cut_the_back_off_short(make_probe: Any) -> None:
    probe = make_probe()
    dials = []
    for _ in range(60):
        probe.dispatch(seen(FRIEND), after_s=2.0)
        for dial in probe.of(effects.Dial):
            dials.append(probe.now)
            probe.dispatch(events.DialFailed(dial.address, "connection-refused"))
    assert 4 <= len(dials) <= 9
    (status,) = probe.node.snapshot().addresses
    assert status.failures == len(dials)
    assert status.last_error == "connection-refused"
    assert status.next_at is not None
    assert status.next_at > probe.now
    probe.wait(STAGED_S_MAX, step_s=0.5)
    assert probe.node.snapshot().addresses == (), "who has left is not dialled any more"


def test_a_peer_is_listed_only_while_it_is_not_connected(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(STRANGER, is_client=False)
    probe.dispatch(seen(STRANGER))
    assert topics(probe) == []
    assert staged(probe) == []
    assert [peer.source for peer in probe.node.snapshot().peers] == ["called-us"]
    probe.dispatch(events.Disconnected(connection, "closed-by-peer"))
    assert staged(probe) == [probe.ids[STRANGER]]


def test_only_the_user_gives_consent_to_dial(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    entry = events.Address(address(STRANGER), probe.ids[STRANGER])
    probe.dispatch(events.AddressAdded(entry))
    assert len(probe.of(effects.Dial)) == 1
    assert [save.source for save in probe.of(effects.SaveAddress)] == ["lan"]
    connected = events.Connected(1, probe.ids[STRANGER], True, address(STRANGER), {})
    probe.dispatch(connected)
    assert [peer.source for peer in probe.node.snapshot().peers] == ["lan"]


def test_own_blocked_and_early_announcements_are_ignored(make_probe: Any) -> None:
    ids = make_probe().ids
    probe = make_probe(contacts=(Contact(ids[0], ids[STRANGER], -1, 90),))
    probe.dispatch(seen(0))
    probe.dispatch(seen(STRANGER))
    assert staged(probe) == []
    from lichen.gossip.node import Node  # noqa: PLC0415

    early = Node(
        probe.own, probe.log, probe.node._lifecycle._schedule._rng, probe.node._state.parse
    )
    assert early.handle(seen(STRANGER), 1.0) == []


def test_a_block_takes_a_peer_away(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER))
    block = Contact(probe.own, probe.ids[STRANGER], -1, 90)
    probe.dispatch(events.Ingested(None, 1, (), contacts=(block,)))
    assert topics(probe, probe.wait(1.0, step_s=0.2)) == [("nearby-gone", probe.ids[STRANGER])]
    assert staged(probe) == []


def test_a_dismissed_peer_is_not_dialled_until_asked_for(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(FRIEND))
    probe.dispatch(events.Connected(1, probe.ids[FRIEND], True, address(FRIEND), {}))
    probe.dispatch(events.PeerDismissed(probe.ids[FRIEND]))
    assert probe.closed() == ["dismissed"]
    emitted = []
    for _ in range(50):
        emitted += probe.dispatch(seen(FRIEND), after_s=2.0)
    assert probe.of(effects.Dial, emitted) == []
    assert [entry.next_at for entry in probe.node.snapshot().addresses] == [None]
    probe.dispatch(events.AddressAdded(events.Address(address(FRIEND), probe.ids[FRIEND])))
    assert len(probe.of(effects.Dial)) == 1


def test_a_dial_that_reaches_a_dismissed_peer_is_closed(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(FRIEND))
    probe.dispatch(events.PeerDismissed(probe.ids[FRIEND]))
    probe.dispatch(events.Connected(1, probe.ids[FRIEND], True, address(FRIEND), {}))
    assert probe.closed() == ["dismissed"]


def test_a_forgotten_address_is_neither_kept_nor_dialled(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(events.Address(address(STRANGER), probe.ids[STRANGER])))
    probe.dispatch(events.DialFailed(address(STRANGER), "no-answer"))
    probe.dispatch(events.AddressForgotten(address(STRANGER)))
    assert probe.of(effects.ForgetAddress) == [effects.ForgetAddress(address(STRANGER))]
    assert probe.node.snapshot().addresses == ()
    assert probe.of(effects.Dial, probe.wait(100.0)) == []


def test_a_saved_address_is_tried_at_once_when_its_peer_comes_near(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(events.Address(address(STRANGER), probe.ids[STRANGER])))
    for _ in range(8):
        while not probe.of(effects.Dial):
            probe.dispatch(events.Woke(), after_s=1.0)
        probe.dispatch(events.DialFailed(address(STRANGER), "no-answer"))
    assert probe.of(effects.Dial, probe.wait(20.0)) == []
    probe.dispatch(seen(STRANGER))
    assert len(probe.of(effects.Dial)) == 1
    probe.dispatch(events.DialFailed(address(STRANGER), "no-answer"))
    probe.wait(STAGED_S_MAX + 1)
    assert len(probe.node.snapshot().addresses) == 1, "it is still in the book"


def test_what_the_peer_signed_comes_before_what_others_say(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(seen(STRANGER, host="10.0.0.1"))
    for last in range(2, 60):
        probe.dispatch(seen(STRANGER, host=f"10.0.0.{last}", verified=False), after_s=0.1)
    (staged,) = probe.node.snapshot().staged
    assert (staged.address, staged.is_verified) == (address(STRANGER, host="10.0.0.1"), True)
    staging = probe.node._lifecycle.nearby.staging
    hosts = [nearby_address.split(":")[1] for nearby_address in staging._peers[probe.ids[STRANGER]]]
    assert hosts == [f"10.0.0.{last}" for last in range(1, STAGED_ADDRESSES_MAX + 1)]
    for last in range(60, 64):
        probe.dispatch(seen(STRANGER, host=f"10.0.0.{last}"), after_s=0.1)
    hosts = [nearby_address.split(":")[1] for nearby_address in staging._peers[probe.ids[STRANGER]]]
    assert hosts == [f"10.0.0.{last}" for last in range(60, 64)]


def test_a_flood_of_strangers_does_not_displace_friends(make_probe: Any) -> None:
    probe = make_probe()
    for number in range(100, 100 + STAGED_PEERS_MAX + 50):
        probe.dispatch(seen(number))
    assert len(staged(probe)) == STAGED_PEERS_MAX
    probe.dispatch(seen(FRIEND))
    assert len(probe.of(effects.Dial)) == 1
    assert len(staged(probe)) == STAGED_PEERS_MAX
    assert probe.ids[FRIEND] in staged(probe)


@pytest.mark.parametrize(
    "host",
    ["127.0.0.1", "8.8.8.8", "0.0.0.0", "224.0.0.1", "255.255.255.255", "a.example", "localhost",
     "::1", "::", "ff02::1", "::ffff:127.0.0.1", "::ffff:10.0.0.1", "fe80::1%eth0", "2001:4860::1"],
)  # fmt: skip
def test_only_addresses_of_a_local_network_count(make_probe: Any, host: str) -> None:
    assert local_address(address(STRANGER, host=host), lab_feed_id(STRANGER)) is None
    probe = make_probe()
    probe.dispatch(seen(STRANGER, host=host))
    assert staged(probe) == []


@pytest.mark.parametrize(
    "host", ["10.1.2.3", "172.16.0.1", "192.168.0.9", "169.254.3.4", "fd00::7"]
)
def test_private_addresses_are_normalised(host: str) -> None:
    peer = lab_feed_id(STRANGER)
    assert local_address(address(STRANGER, host=host), peer) == address(STRANGER, host=host)
    assert local_address(f"{host}:8008:{peer}", peer) == address(STRANGER, host=host)
    assert local_address(address(STRANGER, host=host), lab_feed_id(1)) is None
    assert local_address(address(STRANGER, host=host, port=0), peer) is None


def test_last_error_is_reported_and_cleared(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(events.AddressAdded(events.Address("lab:5", probe.ids[5])))

    def status() -> Any:
        (only,) = probe.node.snapshot().addresses
        return only

    assert status().is_dialling
    probe.dispatch(events.DialFailed("lab:5", "connection-refused"))
    assert (status().last_error, status().failures) == ("connection-refused", 1)
    connection = probe.connect(5)
    assert status().last_error is None
    assert status().next_at is None
    probe.dispatch(events.Disconnected(connection, "connection-reset"))
    assert status().last_error == "connection-reset"
    assert status().source == "address"
    probe.wait(5.0)
    assert status().is_dialling
    probe.wait(31.0)
    assert status().last_error == "no-answer"


def test_messages_behind_counts_what_peers_claim_and_we_lack(make_probe: Any) -> None:
    probe = make_probe()
    probe.hold(1, 3)
    probe.connect_ebt(5, {1: 2 * 10, 2: 2 * 4})
    snapshot = probe.node.snapshot()
    assert (snapshot.feeds_behind, snapshot.messages_behind) == (2, 7 + 4)
    probe.connect_ebt(6)
    probe.say(events.ConnectionId(2), {probe.ids[1]: 2 * 12, probe.ids[STRANGER]: 2 * 50})
    assert probe.node.snapshot().messages_behind == 9 + 4
    probe.dispatch(events.Disconnected(events.ConnectionId(1), "gone"))
    assert probe.node.snapshot().messages_behind == 9


@pytest.mark.parametrize("is_public", [True, False])
def test_an_announcement_reveals_no_private_circle(make_probe: Any, is_public: bool) -> None:
    probe = make_probe()
    probe.dispatch(events.FellowsChanged({probe.ids[STRANGER]: is_public}))
    emitted = probe.dispatch(seen(STRANGER)) + probe.wait(5.0)
    assert bool(probe.of(effects.Dial, emitted)) == is_public


def heard(number: int, lasts_s: float = 60.0, **endpoint: Any) -> events.FellowHeard:
    return events.FellowHeard(address(number, **endpoint), lab_feed_id(number), lasts_s)


def test_an_answer_to_a_beep_is_dialled_and_not_saved(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(heard(STRANGER))
    assert probe.of(effects.Dial) == [effects.Dial(address(STRANGER), probe.ids[STRANGER])]
    assert probe.of(effects.SaveAddress, probe.everything) == []


@pytest.mark.parametrize("place", [{"host": "8.8.8.8"}, {"host": "127.0.0.1"}, {"port": 0}])
def test_an_answer_leads_nowhere_but_the_local_network(make_probe: Any, place: Any) -> None:
    probe = make_probe()
    probe.dispatch(heard(STRANGER, **place))
    assert (probe.of(effects.Dial), staged(probe)) == ([], [])


def test_an_answer_lasts_as_long_as_it_says_and_delays_no_other_expiry(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(heard(STRANGER, lasts_s=60.0))
    probe.wait(STAGED_S_MAX + 1)
    probe.dispatch(seen(FRIEND))
    probe.wait(STAGED_S_MAX + 1)
    assert staged(probe) == [probe.ids[STRANGER]]
    probe.wait(40.0)
    assert staged(probe) == []


@pytest.mark.parametrize("is_dialling", [True, False])
def test_no_address_of_the_last_network_is_dialled_on_the_next(
    make_probe: Any, is_dialling: bool
) -> None:
    probe = make_probe()
    probe.dispatch(heard(STRANGER))
    if not is_dialling:
        probe.dispatch(events.DialFailed(address(STRANGER), "connection-refused"))
    emitted = probe.dispatch(events.LocalNetworkLeft())
    emitted = emitted + probe.dispatch(events.NetworkChanged(is_online=True))
    assert staged(probe) == []
    assert probe.of(effects.Dial, emitted + probe.wait(50.0)) == []
    probe.dispatch(heard(STRANGER))
    assert probe.of(effects.Dial), "it may have been the same network"


def test_forged_announcements_do_not_undo_an_answer(make_probe: Any) -> None:
    probe = make_probe()
    for number in range(100, 100 + STAGED_PEERS_MAX):
        probe.dispatch(seen(number, verified=False))
    probe.dispatch(heard(STRANGER))
    probe.dispatch(events.DialFailed(address(STRANGER), "connection-refused"))
    probe.dispatch(seen(STRANGER, verified=False))
    for port in range(1, 2 * STAGED_ADDRESSES_MAX):
        probe.dispatch(seen(STRANGER, verified=False, port=port))
    dials = probe.of(effects.Dial, probe.wait(5.0))
    assert {dial.address for dial in dials} == {address(STRANGER)}
