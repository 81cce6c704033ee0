"""Extra feeds and blobs that a holder replicates beyond the follow graph."""

from math import inf
from typing import Any

import pytest

from lichen.feed.message import BlobId
from lichen.gossip.events import BlobsSought, BlobStored, FeedsSought
from lichen.lab.world.peers import lab_feed_id
from lichen.wire.packets import missing_method

FAR = lab_feed_id(9)
ONE, TWO = (BlobId(f"&{letter * 43}=.sha256") for letter in "AE")


@pytest.mark.parametrize("is_total", [False, True])
def test_a_feed_pauses_at_its_quota(make_probe: Any, is_total: bool) -> None:
    probe = make_probe()
    messages = [probe.message(9, sequence) for sequence in range(1, 9)]
    quota = 3 * len(messages[0])
    sought = (
        FeedsSought("a", {FAR: inf}, quota) if is_total else FeedsSought("a", {FAR: quota}, inf)
    )
    probe.dispatch(sought)
    connection = probe.connect_ebt(1, {9: 16})
    probe.give(connection, *messages)
    assert probe.notes()[9] % 2 == 1
    probe.ingest()
    assert (probe.log.received(FAR), probe.node.snapshot().feeds_forked) == (3, 0)
    probe.connect_ebt(2, {9: 0})
    assert probe.runs() == [(9, 1, 3)]
    probe.dispatch(sought)
    assert probe.notes() == {9: 6}
    probe.give(connection, *messages[3:])
    probe.dispatch(sought)  # the holder has not seen what waits for the store
    assert probe.notes() == {}


def test_a_history_stream_pauses_too(make_probe: Any) -> None:
    probe = make_probe()
    probe.dispatch(FeedsSought("a", {FAR: 1}, inf))
    connection = probe.connect(1)
    probe.end(connection, 1, missing_method(("ebt", "replicate")))
    (call,) = (request.call for request in probe.opened() if FAR.encode() in request.args)
    probe.give(connection, probe.message(9, 1), probe.message(9, 2), call=call)
    assert (probe.errors(), probe.opened()) == ([None], [])
    probe.ingest()
    probe.dispatch(FeedsSought("b", {FAR: inf}, inf))
    assert b'"seq":2' in probe.opened()[0].args
    probe.dispatch(FeedsSought("a", {}, inf))
    assert FAR in probe.node.wanted()


def test_nothing_is_fetched_for_the_author_of_an_extra_feed(peer: Any) -> None:
    peer.probe.dispatch(FeedsSought("a", {FAR: inf}, inf))
    peer.say(peer.connect(9), {ONE: -1})
    assert peer.probe.node.snapshot().blobs_wanted == 0


def test_a_holder_withdraws_only_its_own_wants(peer: Any) -> None:
    connection = peer.connect(1)
    peer.probe.dispatch(BlobsSought("a", {ONE: FAR, TWO: FAR}, {FAR: inf}, inf))
    assert peer.notices() == [(connection, {ONE: -1, TWO: -1})]
    peer.want(TWO)
    peer.probe.dispatch(BlobsSought("a", {}, {}, inf))
    peer.say(connection, {ONE: 5, TWO: 5})
    assert [blob for *_, blob in peer.gets()] == [TWO]


@pytest.mark.parametrize(("quota", "total"), [(9, inf), (inf, 9)])
def test_a_blob_is_fetched_only_if_it_fits(peer: Any, quota: float, total: float) -> None:
    first = peer.connect(1)
    second = peer.connect(2)
    peer.probe.dispatch(BlobsSought("a", {ONE: FAR, TWO: FAR}, {FAR: quota}, total))
    assert len(peer.gets(peer.say(first, {ONE: 5}))) == 1
    assert peer.gets(peer.say(second, {TWO: 5})) == []
    assert peer.gets(peer.probe.dispatch(BlobsSought("a", {TWO: FAR}, {FAR: quota}, total))) == []
    assert peer.gets(peer.probe.dispatch(BlobStored(ONE, 5))) == []
    assert [blob for *_, blob in peer.gets(peer.want(TWO))] == [TWO]
