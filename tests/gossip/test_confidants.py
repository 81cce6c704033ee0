"""What is hidden from strangers: wanted and held blobs, and the members of private groups."""

import hashlib
from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.events import BlobsSought, FeedsSought
from lichen.wire.events import Answer, CallKind

DATA = b"a picture"
HELD = blob_id_from_bytes(hashlib.sha256(DATA).digest())
WANTED = blob_id_from_bytes(b"\1" * 32)
FRIEND = 1
FAR = 7
MEMBER = 8
OTHER = 9
"""``FAR`` is a friend of the friend; nobody follows ``MEMBER``."""


@pytest.fixture
def peer(make_probe: Any, make_blob_probe: Any) -> Any:
    probe = make_probe(follows=1, hops_max=2, keeps_blobs=True)
    follow(probe, FRIEND, FAR)
    probe.hold(MEMBER, 3)
    probe.dispatch(events.MembersChanged((probe.ids[MEMBER],)))
    probe.blobs.add(DATA)
    probe.dispatch(events.BlobWanted(WANTED))
    return make_blob_probe(probe)


def follow(probe: Any, source: int, target: int, value: int = 1) -> list[Any]:
    contact = Contact(probe.ids[source], probe.ids[target], value, len(probe.everything) + 10)
    return [*probe.dispatch(events.Ingested(None, 0, (), contacts=(contact,))), *probe.wait(1)]


def address(probe: Any, source: str = events.FROM_ADDRESS) -> events.Address:
    return events.Address(f"lab:{OTHER}", probe.ids[OTHER], source=source)


def ask(probe: Any, connection: int, *name: str, argument: Any, kind: CallKind) -> list[Any]:
    number = -100 - len(probe.everything)
    args = orjson.dumps([argument])
    return list(probe.call(connection, *name, args=args, kind=kind, number=number))


def answer(probe: Any, connection: int, *name: str, argument: Any = None) -> Any:
    emitted = ask(probe, connection, *name, argument=argument, kind=CallKind.ASYNC)
    return orjson.loads(probe.commands(Answer, emitted)[0].body)


def learnt(peer: Any, number: int) -> set[str]:
    """Connect a peer that tries every call; return the calls that revealed something."""
    probe = peer.probe
    member = peer.probe.ids[MEMBER]
    connection = peer.connect(number)
    disclosures = {"wants": WANTED in peer.notices()[0][1]}
    disclosures["asked"] = bool(peer.gets(peer.say(connection, {WANTED: 5})))
    disclosures["offer"] = (connection, {HELD: len(DATA)}) in peer.notices(
        peer.say(connection, {HELD: -1})
    )
    disclosures["has"] = answer(probe, connection, "blobs", "has", argument=HELD)
    disclosures["size"] = answer(probe, connection, "blobs", "size", argument=HELD)
    got = ask(probe, connection, "blobs", "get", argument=HELD, kind=CallKind.SOURCE)
    disclosures["get"] = bool(probe.of(effects.ReadBlob, got))
    disclosures["clock"] = member in answer(probe, connection, "ebt", "clock")
    options = {"id": member}
    emitted = ask(probe, connection, "createHistoryStream", argument=options, kind=CallKind.SOURCE)
    disclosures["history"] = bool(probe.runs(emitted))
    disclosures["history calls"] = any(
        member.encode() in call.args for call in probe.opened(emitted)
    )
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3}]', number=-2)
    disclosures["notes"] = MEMBER in probe.notes(call=-2)
    return {name for name, is_told in disclosures.items() if is_told}


HAVE = {"offer", "has", "size", "get"}
WANT = {"wants", "asked"}
ALL = HAVE | WANT | {"clock", "history", "history calls", "notes"}


@pytest.mark.parametrize(
    ("number", "expected"), [(FRIEND, ALL), (MEMBER, ALL), (FAR, set()), (OTHER, set())]
)
def test_only_followed_people_and_members_learn(peer: Any, number: int, expected: Any) -> None:
    assert learnt(peer, number) == expected


def test_a_fellow_member_of_a_circle_learns_nothing(peer: Any) -> None:
    fellow = peer.probe.ids[OTHER]
    peer.probe.dispatch(FeedsSought("circles", {fellow: 1e9}, 1e9))
    peer.probe.dispatch(events.FellowsChanged({fellow: True}))
    assert learnt(peer, OTHER) == set()


@pytest.mark.parametrize("source", [events.FROM_ADDRESS, events.FROM_INVITE])
def test_a_peer_whose_address_the_user_entered_learns(peer: Any, source: str) -> None:
    peer.probe.dispatch(events.AddressAdded(address(peer.probe, source)))
    assert learnt(peer, OTHER) == ALL


def test_an_announced_pub_learns_nothing(peer: Any) -> None:
    offered = events.Address("lab:9", peer.probe.ids[OTHER], False, events.FROM_PUB)
    peer.probe.dispatch(events.AddressesOffered((offered,)))
    assert learnt(peer, OTHER) == set()


def test_a_pub_from_an_imported_address_book_learns_nothing(peer: Any) -> None:
    book = (address(peer.probe, events.FROM_IMPORT),)
    peer.probe.dispatch(events.Started((), book, 2, False, members=(peer.probe.ids[MEMBER],)))
    assert learnt(peer, OTHER) == set()


def test_an_address_that_turns_out_to_be_a_room_learns_no_more(peer: Any) -> None:
    peer.probe.dispatch(events.AddressAdded(address(peer.probe)))
    connection = peer.connect(OTHER)
    assert answer(peer.probe, connection, "blobs", "has", argument=HELD) is True
    peer.probe.dispatch(events.RoomsChanged((peer.probe.ids[OTHER],)))
    assert answer(peer.probe, connection, "blobs", "has", argument=HELD) is False


def test_a_room_learns_nothing(peer: Any) -> None:
    peer.probe.dispatch(events.RoomsChanged((peer.probe.ids[OTHER],)))
    peer.probe.dispatch(events.AddressAdded(address(peer.probe, events.FROM_INVITE)))
    assert learnt(peer, OTHER) == set()


@pytest.mark.parametrize(
    ("event", "expected"),
    [
        (events.DisclosureChanged(tells_all=True), ALL),
        (events.DisclosureChanged(offers_all=True), HAVE),
        (events.BlobsNamed((HELD, WANTED), {}), HAVE | WANT),
        (events.BlobsOffered("app", (HELD, WANTED)), HAVE),
    ],
)
def test_what_is_for_anybody(peer: Any, event: Any, expected: set[str]) -> None:
    peer.probe.dispatch(event)
    assert learnt(peer, OTHER) == expected


def test_only_the_recipient_gets_the_file_of_a_private_message(peer: Any) -> None:
    peer.probe.dispatch(events.BlobsNamed((), {HELD: (peer.probe.ids[OTHER],)}))
    assert learnt(peer, FAR) == set()
    assert learnt(peer, OTHER) == HAVE


def test_what_a_mirror_keeps_is_no_secret(peer: Any) -> None:
    member = peer.probe.ids[MEMBER]
    peer.probe.dispatch(BlobsSought("mirror", {WANTED: member}, {member: 1e9}, 1e9))
    peer.probe.dispatch(FeedsSought("mirror", {member: 1e9}, 1e9))
    assert learnt(peer, OTHER) == ALL - HAVE


def test_a_link_does_not_disclose_that_a_friend_wants_the_file(peer: Any) -> None:
    linked = blob_id_from_bytes(b"\2" * 32)
    peer.probe.dispatch(events.BlobsNamed((linked,), {}))
    friend = peer.connect(FRIEND)
    stranger = peer.connect(OTHER)
    assert peer.notices(peer.say(friend, {linked: -1})) == [(friend, {linked: -2})]
    assert not peer.gets(peer.say(stranger, {linked: 5}))
    wanted = peer.want(linked)
    assert (stranger, {linked: -1}) in peer.notices(wanted)
    assert peer.gets(wanted)


def test_a_stranger_does_not_see_the_owner_open_a_file_that_the_mirror_lacks(peer: Any) -> None:
    large = blob_id_from_bytes(b"\2" * 32)
    member = peer.probe.ids[MEMBER]
    friend = peer.connect(FRIEND)
    stranger = peer.connect(OTHER)
    peer.probe.dispatch(BlobsSought("mirror", {large: member}, {member: 100}, 100))
    assert not peer.gets(peer.say(stranger, {large: 1000}))
    emitted = peer.probe.dispatch(events.BlobWanted(large))
    assert (peer.notices(emitted), peer.gets(emitted)) == ([], [])
    assert peer.gets(peer.say(friend, {large: 1000}))


@pytest.mark.parametrize("is_early", [True, False])
@pytest.mark.parametrize("number", [OTHER, FRIEND])
@pytest.mark.parametrize("why", ["private circle", "question in a group", "public circle"])
def test_notes_of_unchanged_feeds_show_a_stranger_only_public_circles(
    peer: Any, why: str, number: int, is_early: bool
) -> None:
    probe = peer.probe
    far = peer.probe.ids[FAR]
    probe.hold(FAR, 3)
    probe.dispatch(events.MembersChanged((far,)))
    wish: events.Event = events.FellowsChanged({far: why == "public circle"})
    if why == "question in a group":
        wish = events.ComparisonsWanted((far,))
    if is_early:
        probe.dispatch(wish)
    emitted = probe.say(probe.connect(number, saved={far: 3}), {})
    if not is_early:
        emitted = probe.dispatch(wish)
    assert (FAR in probe.notes(emitted)) == (number == FRIEND or why == "public circle")


def test_a_waiting_stranger_is_notified_once_a_blob_is_offered(peer: Any) -> None:
    connection = peer.connect(OTHER)
    assert peer.notices(peer.say(connection, {HELD: -1})) == []
    assert peer.notices(peer.probe.dispatch(events.BlobPushed(HELD))) == []
    peer.probe.dispatch(events.BlobsOffered("app", (HELD,)))
    assert peer.notices() == [(connection, {HELD: len(DATA)})]
    peer.probe.dispatch(events.BlobsOffered("app", (), (HELD,)))
    assert answer(peer.probe, connection, "blobs", "has", argument=HELD) is False


def test_a_waiting_stranger_learns_of_a_pushed_blob_that_a_message_links_twice(peer: Any) -> None:
    connection = peer.connect(OTHER)
    peer.say(connection, {HELD: -1})
    peer.probe.dispatch(events.BlobPushed(HELD))
    peer.probe.dispatch(events.BlobsNamed((HELD, HELD), {}))
    assert peer.notices() == [(connection, {HELD: len(DATA)})]


@pytest.mark.parametrize("way", ["follow", "address"])
def test_a_change_applies_to_an_open_connection(peer: Any, way: str) -> None:
    probe = peer.probe
    connection = peer.connect(OTHER)
    probe.call(connection, "ebt", "replicate", args=b'[{"version":3}]', number=-2)
    probe.say(connection, {probe.ids[MEMBER]: 0, probe.ids[500]: 0}, call=-2)
    assert (probe.notes(call=-2), probe.runs()) == ({MEMBER: -1, 500: -1}, [])
    is_follow = way == "follow"
    entry = address(probe)
    emitted = follow(probe, 0, OTHER) if is_follow else probe.dispatch(events.AddressAdded(entry))
    assert peer.notices(emitted) == [(connection, {WANTED: -1})]
    assert probe.runs(emitted) == [(MEMBER, 1, 3)]
    forgotten = events.AddressForgotten(entry.address)
    emitted = follow(probe, 0, OTHER, -2) if is_follow else probe.dispatch(forgotten)
    assert probe.notes(emitted, call=-2)[MEMBER] == -1
    assert answer(probe, connection, "blobs", "has", argument=HELD) is False


def test_a_member_is_hidden_for_as_long_as_nobody_follows_it(make_probe: Any) -> None:
    probe = make_probe(follows=1, hops_max=2)
    probe.connect_ebt(OTHER)
    assert probe.notes(probe.dispatch(events.MembersChanged((probe.ids[MEMBER],)))) == {}
    assert probe.notes(probe.grow(MEMBER)) == {}
    assert probe.notes(follow(probe, FRIEND, MEMBER))[MEMBER] >= 0
    assert probe.notes(follow(probe, FRIEND, MEMBER, -2)) == {MEMBER: -1}


def test_a_former_member_whose_feed_an_app_keeps_privately_is_hidden_too(make_probe: Any) -> None:
    probe = make_probe(follows=1)
    rooms = {probe.ids[MEMBER]: 1e9}
    probe.dispatch(FeedsSought("market", rooms, 1e9, is_private=True))
    for number, is_told in ((OTHER, False), (FRIEND, True), (MEMBER, True)):
        before = len(probe.everything)
        probe.connect_ebt(number)
        assert (MEMBER in probe.notes(probe.everything[before:])) == is_told, number
    assert MEMBER in probe.notes(probe.dispatch(FeedsSought("mirror", rooms, 1e9)))
