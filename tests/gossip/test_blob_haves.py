"""Blobs of a peer that announces new ones but does not answer wants, as ssb-blobs can."""

from typing import Any

import pytest

from lichen.feed.message import BlobId
from lichen.feed.refs import blob_id_from_bytes
from lichen.gossip import events
from lichen.gossip.limits import (
    HAVES_REMEMBERED_FRIEND_MAX,
    HAVES_REMEMBERED_STRANGER_MAX,
    WANT_ANSWER_S,
    WANT_RENEWALS_MAX,
)

pytestmark = pytest.mark.slow


FRIEND = 1
OTHER_FRIEND = 2
STRANGER = 9


def blob_id(number: int) -> BlobId:
    return blob_id_from_bytes(number.to_bytes(32, "big"))


BLOB = blob_id(1)
OLDER_BLOB = blob_id(2)


def requested(peer: Any, emitted: list[Any]) -> list[tuple[int, str]]:
    """Return the connection and the blob of each blobs.get."""
    return [(connection, blob) for connection, _call, blob in peer.gets(emitted)]


def renewals(peer: Any, emitted: list[Any]) -> list[int]:
    """Return the numbers of our createWants calls."""
    return [
        call.call for call in peer.probe.opened(emitted) if call.name == ("blobs", "createWants")
    ]


def test_an_announced_blob_is_fetched_only_once_it_is_wanted(peer: Any) -> None:
    friend = peer.connect(FRIEND)
    peer.say(friend, {BLOB: 5})
    peer.probe.wait(10)
    assert peer.gets(peer.probe.everything) == []
    assert requested(peer, peer.want(BLOB)) == [(friend, BLOB)]


@pytest.mark.parametrize("asker", [FRIEND, OTHER_FRIEND], ids=["pushed", "forwarded"])
def test_an_announced_blob_is_fetched_for_a_friend(peer: Any, asker: int) -> None:
    connections = {number: peer.connect(number) for number in (FRIEND, OTHER_FRIEND)}
    peer.say(connections[FRIEND], {BLOB: 5})
    after_want = peer.say(connections[asker], {BLOB: -1})
    assert requested(peer, after_want) == [(connections[FRIEND], BLOB)]


def test_a_stranger_learns_nothing_by_announcing(peer: Any) -> None:
    stranger = peer.connect(STRANGER)
    peer.say(stranger, {BLOB: 5, OLDER_BLOB: -1})
    emitted = [*peer.want(BLOB), *peer.probe.wait(2 * WANT_ANSWER_S)]
    assert (peer.notices(emitted), peer.gets(emitted), renewals(peer, emitted)) == ([], [], [])
    after_naming = peer.probe.dispatch(events.BlobsNamed((BLOB,), {}))
    assert requested(peer, after_naming) == [(stranger, BLOB)]


def test_an_announced_blob_over_the_size_limit_is_not_fetched(peer: Any) -> None:
    peer.say(peer.connect(FRIEND), {BLOB: 2**40})
    assert peer.gets(peer.want(BLOB)) == []


def test_an_unanswered_want_is_repeated_after_a_new_call(peer: Any) -> None:
    friend = peer.connect(FRIEND)
    peer.say(friend, {BLOB: 5})
    peer.want(OLDER_BLOB)
    emitted = peer.probe.wait(WANT_ANSWER_S)
    (call,) = renewals(peer, emitted)
    assert peer.notices(emitted) == [(friend, {OLDER_BLOB: -1})]
    assert peer.probe.errors(emitted) == [], "the earlier call stays open"
    answered = peer.probe.say(friend, {OLDER_BLOB: 7}, call=call)
    assert requested(peer, answered) == [(friend, OLDER_BLOB)]


@pytest.mark.parametrize(
    "item",
    [
        b"{}",
        b'{"%s":-1}\n' % BLOB.encode(),
        b'{"%s":5,"%s":7}' % (BLOB.encode(), OLDER_BLOB.encode()),
    ],
    ids=["no announcement", "go-ssb", "an answer"],
)
def test_other_peers_are_not_called_again(peer: Any, item: bytes) -> None:
    friend = peer.connect(FRIEND)
    peer.want(OLDER_BLOB)
    peer.say(friend, item)
    assert renewals(peer, peer.probe.wait(5 * WANT_ANSWER_S)) == []


@pytest.mark.parametrize(("ends_call", "expected_count"), [(True, 1), (False, WANT_RENEWALS_MAX)])
def test_new_calls_are_limited(peer: Any, ends_call: bool, expected_count: int) -> None:
    friend = peer.connect(FRIEND)
    peer.want(OLDER_BLOB)
    calls = []
    for number in range(10, 20):
        peer.say(friend, {blob_id(number): 5})
        for call in renewals(peer, peer.probe.wait(WANT_ANSWER_S)):
            calls.append(call)
            if ends_call:
                peer.probe.end(friend, peer.wants_calls[friend])
            peer.wants_calls[friend] = call
    assert len(calls) == expected_count


def test_a_million_announced_blobs_take_little_memory_and_hide_none(peer: Any) -> None:
    friend = peer.connect(FRIEND)
    stranger = peer.connect(STRANGER)
    for start in range(0, 1_000_000, 10_000):
        haves = dict.fromkeys(map(blob_id, range(start, start + 10_000)), 5)
        peer.say(friend, haves)
    peer.say(stranger, haves)
    assert peer.gets(peer.probe.everything) == []
    blobs = peer.probe.node._state.blobs
    assert len(blobs.peers[friend].haves) == HAVES_REMEMBERED_FRIEND_MAX
    assert len(blobs.peers[stranger].haves) == HAVES_REMEMBERED_STRANGER_MAX

    newest = blob_id(999_999)
    assert requested(peer, peer.want(newest)) == [(friend, newest)]
    assert peer.gets(peer.want(BLOB)) == []
    assert len(renewals(peer, peer.probe.wait(WANT_ANSWER_S))) == 1
