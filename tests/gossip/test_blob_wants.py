"""Who wants which blob, what is passed on, and what is pushed."""

import hashlib
from typing import Any

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.feed.message import BlobId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import effects, events
from lichen.gossip.limits import (
    WANTS_OWN_MAX,
)
from lichen.wire.events import (
    CallKind,
)

DATA = bytes(range(256)) * 1000
STRANGER = 9
THEIRS = -50
"""The number of a peer's createWants here, as the probe gives it."""


def blob_of(data: bytes) -> BlobId:
    return blob_id_from_bytes(hashlib.sha256(data).digest())


BLOB = blob_of(DATA)
MANY = [blob_of(b"%d" % number) for number in range(7000)]


def test_a_node_without_blobs_neither_asks_nor_serves(make_probe: Any) -> None:
    probe = make_probe()
    connection = probe.connect(1)
    assert not [call for call in probe.opened() if call.name[0] == "blobs"]
    probe.call(connection, "blobs", "createWants", kind=CallKind.SOURCE)
    assert probe.errors() == ["method:blobs,createWants is not in list of allowed methods"]
    probe.dispatch(events.BlobWanted(BLOB))


def test_the_first_object_is_all_that_is_wanted_even_if_nothing(peer: Any) -> None:
    first = peer.connect(1)
    assert peer.notices() == [(first, {})]
    peer.want(BLOB)
    assert peer.notices() == [(first, {BLOB: -1})]
    second = peer.connect(2)
    assert peer.notices() == [(second, {BLOB: -1})]
    assert peer.want(BLOB) == [], "wanting twice says nothing new"


def test_a_want_of_a_stored_blob_is_answered_and_not_forwarded(peer: Any) -> None:
    blob = peer.probe.blobs.add(DATA)
    peer.probe.dispatch(events.BlobsNamed((blob,), {}))
    stranger = peer.connect(STRANGER)
    peer.say(stranger, {blob: -1, blob_of(b""): -1})
    assert peer.notices() == [(stranger, {blob: len(DATA)})]
    peer.want(blob)
    assert peer.notices() == []


@pytest.mark.parametrize(("hops", "forwarded"), [(-1, -2), (-2, -3), (-3, None), (-9, None)])
def test_wants_of_friends_go_on_as_far_as_sympathy(
    peer: Any, hops: int, forwarded: int | None
) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.say(first, {BLOB: hops})
    expected = (
        [] if forwarded is None else [(first, {BLOB: forwarded}), (second, {BLOB: forwarded})]
    )
    assert sorted(peer.notices()) == expected
    peer.say(second, {BLOB: len(DATA)})
    assert len(peer.gets()) == len(expected) / 2


def test_a_stranger_makes_us_fetch_nothing(peer: Any) -> None:
    stranger = peer.connect(STRANGER)
    other = peer.connect(8)
    friend = peer.connect(1)
    peer.say(stranger, {BLOB: -1})
    peer.say(other, {BLOB: len(DATA)})
    assert peer.notices() == []
    for name, args in (("has", [BLOB]), ("get", [{"key": BLOB}])):
        kind = CallKind.ASYNC if name == "has" else CallKind.SOURCE
        number = -60 - len(name)
        peer.probe.call(stranger, "blobs", name, args=orjson.dumps(args), kind=kind, number=number)
    peer.say(friend, {BLOB: len(DATA)})
    assert peer.gets(peer.probe.everything) == []
    assert peer.probe.node.snapshot().blobs_wanted == 0


def test_a_stranger_that_is_followed_is_helped_and_helped_no_more_when_it_is_not(
    peer: Any,
) -> None:
    probe = peer.probe
    friend = peer.connect(1)
    stranger = peer.connect(STRANGER)
    peer.say(stranger, {BLOB: -1})
    follow = Contact(probe.own, probe.ids[STRANGER], 1, 50)
    emitted = probe.dispatch(events.Ingested(None, 0, (), contacts=(follow,))) + probe.wait(1)
    assert (friend, {BLOB: -2}) in peer.notices(emitted)
    unfollow = Contact(probe.own, probe.ids[STRANGER], -2, 51)
    probe.dispatch(events.Ingested(None, 0, (), contacts=(unfollow,)))
    probe.wait(1)
    assert probe.node.snapshot().blobs_wanted == 0
    probe.dispatch(events.BlobStored(probe.blobs.add(DATA), len(DATA)))
    assert peer.notices() == []


def test_the_nearest_want_counts_and_an_echo_does_not(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    third = peer.connect(3)
    peer.say(first, {BLOB: -2})
    assert (third, {BLOB: -3}) in peer.notices()
    peer.say(second, {BLOB: -1})
    assert (third, {BLOB: -2}) in peer.notices()
    for connection, hops in ((third, -1), (third, -2), (first, -3)):
        peer.say(connection, {BLOB: hops})
        assert peer.notices() == []
    peer.want(BLOB)
    assert (third, {BLOB: -1}) in peer.notices()


def test_an_echo_does_not_keep_a_want_alive(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.say(first, {BLOB: -1})
    assert (second, {BLOB: -2}) in peer.notices()
    peer.say(second, {BLOB: -3})
    peer.probe.dispatch(events.Disconnected(first, "gone"))
    assert peer.probe.node.snapshot().blobs_wanted == 0
    peer.want(BLOB)
    peer.say(second, {BLOB: -2})
    for blob in MANY[:WANTS_OWN_MAX]:
        peer.want(blob)
    assert BLOB not in peer.probe.node._state.blobs.wants, "the oldest was forgotten"


def test_a_new_blob_is_announced_to_the_peers_that_wanted_it(peer: Any) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    third = peer.connect(STRANGER)
    peer.probe.dispatch(events.BlobsOffered("test", (BLOB,)))
    peer.say(first, {BLOB: -1})
    peer.say(third, {BLOB: -1})
    peer.say(second, {BLOB: len(DATA)})
    ((connection, call, _blob),) = peer.gets()
    emitted = peer.transfer(connection, call, DATA)
    assert sorted(peer.notices(emitted)) == [(first, {BLOB: len(DATA)}), (third, {BLOB: len(DATA)})]
    assert peer.probe.of(effects.Notify, emitted) == [], "nobody here wanted it"
    assert peer.probe.node.snapshot().blobs_wanted == 0


def test_the_user_is_notified_of_a_wanted_blob(peer: Any) -> None:
    supplier = peer.connect(1)
    peer.want(BLOB)
    peer.say(supplier, {BLOB: len(DATA)})
    ((connection, call, blob),) = peer.gets()
    assert (connection, blob) == (supplier, BLOB)
    emitted = peer.transfer(connection, call, DATA)
    assert [notice.detail for notice in peer.probe.of(effects.Notify, emitted)] == [BLOB]
    assert peer.probe.blobs.held[BLOB] == DATA


def test_a_get_names_key_and_limit_as_javascript_peers_do(peer: Any) -> None:
    connection = peer.connect(1)
    peer.want(BLOB)
    peer.say(connection, {BLOB: 5})
    (opened,) = peer.probe.opened()
    assert opened.kind is CallKind.SOURCE
    assert orjson.loads(opened.args) == [{"key": BLOB, "max": 5242880}]


def test_a_peer_that_listens_later_gets_all_wants(peer: Any) -> None:
    connection = peer.connect(1, listens=False)
    held = peer.probe.blobs.add(b"late")
    peer.want(BLOB)
    peer.say(connection, {held: -1})
    assert peer.notices() == []
    peer.probe.call(connection, "blobs", "createWants", kind=CallKind.SOURCE, number=THEIRS)
    assert peer.notices() == [(connection, {BLOB: -1})]
    peer.say(connection, {held: -1})
    assert peer.notices() == [(connection, {held: 4})]


def test_a_blob_wanted_by_a_silent_peer_is_announced_once_it_listens(
    peer: Any,
) -> None:
    connection = peer.connect(1, listens=False)
    peer.say(connection, {BLOB: -3})
    peer.probe.blobs.add(DATA)
    peer.probe.dispatch(events.BlobStored(BLOB, len(DATA)))
    peer.probe.call(connection, "blobs", "createWants", kind=CallKind.SOURCE, number=THEIRS)
    assert peer.notices() == [(connection, {BLOB: len(DATA)})]


def test_wants_wait_while_the_pipe_is_full_and_are_merged(peer: Any) -> None:
    connection = peer.connect(1)
    for blob in MANY[:900]:
        peer.probe.blobs.held[blob] = b"x"
    emitted = []
    for _ in range(40):
        emitted += peer.say(connection, dict.fromkeys(MANY[:900], -1))
    objects = len(peer.notices(emitted))
    assert objects < 10
    emitted = peer.probe.dispatch(events.Drained(connection, 0))
    assert [len(notice) for _, notice in peer.notices(emitted)] == [900]


def test_a_push_is_announced_until_three_friends_have_it(peer: Any) -> None:
    probe = peer.probe
    peer.connect(1)
    probe.blobs.add(DATA)
    probe.dispatch(events.BlobsNamed((BLOB,), {}))
    emitted = probe.dispatch(events.BlobPushed(BLOB))
    assert [notice for _, notice in peer.notices(emitted)] == [{BLOB: -1}, {BLOB: len(DATA)}]
    assert probe.of(effects.SavePush) == [effects.SavePush(BLOB, ())]
    for number in (STRANGER, 2, 2, 3, 4):
        connection = peer.connect(number)
        assert peer.notices() == [(connection, {BLOB: -1}), (connection, {BLOB: len(DATA)})]
        peer.say(connection, {BLOB: len(DATA)})
    assert [save.peers for save in probe.of(effects.SavePush, probe.everything)] == [
        (),
        (probe.ids[2],),
        (probe.ids[2], probe.ids[3]),
        None,
    ]
    connection = peer.connect(5)
    assert peer.notices() == [(connection, {})]
    assert peer.gets(probe.everything) == [], "what is here is not fetched"


def test_the_size_of_a_push_goes_only_to_peers_that_got_the_want(peer: Any) -> None:
    friend = peer.connect(1)
    peer.connect(STRANGER)
    peer.probe.blobs.add(DATA)
    peer.probe.dispatch(events.BlobsOffered("added", (BLOB,)))
    peer.probe.dispatch(events.BlobPushed(BLOB))
    assert peer.notices() == [(friend, {BLOB: -1}), (friend, {BLOB: len(DATA)})]


def test_a_forwarded_push_is_followed_by_its_size_once_the_blob_is_here(peer: Any) -> None:
    author = peer.connect(1)
    friend = peer.connect(2)
    peer.connect(STRANGER)
    assert (friend, {BLOB: -2}) in peer.notices(peer.say(author, {BLOB: -1}))
    ((_, call, _),) = peer.gets(peer.say(author, {BLOB: len(DATA)}))
    notices = peer.notices(peer.transfer(author, call, DATA))
    assert dict(notices) == {author: {BLOB: len(DATA)}, friend: {BLOB: len(DATA)}}


def test_the_oldest_push_gives_way(peer: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("lichen.gossip.exchange.blobs.PUSHES_MAX", 2)
    for blob in MANY[:3]:
        peer.probe.dispatch(events.BlobPushed(blob))
    assert effects.SavePush(MANY[0], None) in peer.probe.of(effects.SavePush)
    connection = peer.connect(1)
    assert peer.notices() == [(connection, {MANY[1]: -1, MANY[2]: -1})]


def test_pushes_go_on_in_the_next_run_and_end_with_the_blob(
    make_probe: Any, make_blob_probe: Any
) -> None:
    probe = make_probe(keeps_blobs=True, pushes=((BLOB, ()),))
    assert probe.of(effects.SavePush) == [], "what was read is not written again"
    peer = make_blob_probe(probe)
    connection = peer.connect(1)
    assert peer.notices() == [(connection, {BLOB: -1})]
    probe.dispatch(events.BlobRemoved(BLOB))
    assert probe.of(effects.SavePush) == [effects.SavePush(BLOB, None)]
    peer.connect(2)
    assert peer.notices()[-1][1] == {}
