"""The rules of a station, on the lab's channel."""

from collections.abc import Callable

import pytest
from msgspec.structs import replace

from lichen.feed.message import FeedId
from lichen.gossip.radio import frames, station
from lichen.gossip.radio.budget import HOUR_S
from lichen.gossip.radio.frames import Head, Part, tag_of
from lichen.gossip.radio.interface import FeedsChanged, Heard, ModemChanged, Status
from lichen.gossip.radio.station import Station
from lichen.lab.radio.air import Site
from lichen.lab.radio.scenarios import CHANNEL, RadioTown

pytestmark = pytest.mark.slow


FORGER = 0xBAD


def row(count: int, *, feeds: int = 3, loss: float = 0.0, duty: float = 100) -> RadioTown:
    """Return stations in a row, each in range of the next, once they have settled."""
    town = RadioTown(1, feeds, loss=loss, channel=replace(CHANNEL, duty_percent=duty))
    for _ in range(count):
        town.add(town.air.sites[-1:])
    town.air.run(2 * HOUR_S)
    return town


def status_of(town: RadioTown, site: Site) -> Status:
    assert isinstance(site.core, Station)
    return site.core.status(town.air.now)


def write_unheard(town: RadioTown, site: Site, feed: FeedId, sizes: list[int]) -> None:
    """Give a station messages that came over the internet."""
    town.written[feed] += map(town.rng.octets, sizes)
    site.feeds.lengths[feed] = len(town.written[feed])
    town.air.deliver(site, FeedsChanged([feed]))


def forge(town: RadioTown, site: Site, seconds: int, make: Callable[[int], Head | Part]) -> None:
    for second in range(0, seconds, 2):
        body = make(second)
        is_part = isinstance(body, Part)
        frame = (
            frames.encode_part(FORGER, body) if is_part else frames.encode_heads(FORGER, [body])[0]
        )
        town.air.deliver(site, Heard(frame))
        town.air.run(2)


def test_a_post_is_one_frame_at_once_and_crosses_hops() -> None:
    town = row(3)
    first, second, third = town.air.sites
    before = len(first.sent)
    town.publish(first)
    assert [len(frame) for frame in first.queue] == [176]
    town.air.run(60, lambda: town.has_all(third))
    assert town.has_all(second)
    assert town.has_all(third)
    assert len(first.sent) == before + 1


def test_long_messages_cross_hops_with_much_loss() -> None:
    town = row(3, loss=0.3)
    write_unheard(town, town.air.sites[0], town.feeds[2], [100, 6000, 400] * 4)
    town.air.run(HOUR_S)
    assert all(map(town.has_all, town.air.sites))
    assert not any(status_of(town, site).incoming for site in town.air.sites)


def test_heads_slow_down_and_a_new_station_is_greeted() -> None:
    town = row(2)
    began = town.air.now
    town.air.run(HOUR_S)
    assert 0 < town.air.airtime_s(began) < 3
    new = town.add(town.air.sites[:1])
    town.air.run(60)
    assert len(status_of(town, new).neighbours) == 1


def test_without_consent_a_station_asks_but_does_not_send() -> None:
    town = row(1)
    feed = town.feeds[0]
    author = town.air.sites[0]
    lengths = {feed: len(town.written[feed]) - 3}
    middle = town.add([author], dict(lengths))
    far = town.add([], dict(lengths))
    middle.feeds.sendable = lambda _feed: 0
    town.air.deliver(middle, FeedsChanged([feed]))
    middle.in_range.append(far)
    far.in_range.append(middle)
    town.air.run(HOUR_S)
    assert (town.has_all(middle), town.has_all(far)) == (True, False)
    del middle.feeds.sendable
    town.air.deliver(middle, FeedsChanged([feed]))
    town.air.run(120)
    assert town.has_all(far)


def test_a_listener_keeps_what_it_overhears_and_never_sends() -> None:
    town = row(1)
    town.channel = replace(CHANNEL, duty_percent=0)
    listener = town.add(list(town.air.sites))
    town.publish(town.air.sites[0], 1000)
    town.air.run(HOUR_S)
    assert (town.has_all(listener), listener.sent) == (True, [])


def test_a_feed_waits_at_a_withheld_message_and_both_ends_say_so() -> None:
    town = row(2)
    (first, second) = town.air.sites
    feed = town.feeds[0]
    secret = len(town.written[feed]) + 2
    packed = first.feeds.packed
    first.feeds.packed = lambda feed, sequence: (
        None if sequence == secret else packed(feed, sequence)
    )
    began = town.air.now
    write_unheard(town, first, feed, [100] * 4)
    town.air.run(2 * HOUR_S)
    assert second.feeds.held(feed) == secret - 1
    assert [(backlog.count, backlog.reason) for backlog in status_of(town, first).outgoing] == [
        (3, "withheld")
    ]
    assert [backlog.count for backlog in status_of(town, second).incoming] == [3]
    assert town.air.airtime_s(began) < 60
    second.feeds.lengths[feed] += 1  # from a bundle
    town.air.deliver(second, FeedsChanged([feed]))
    town.air.run(60)
    assert town.has_all(second)
    assert not status_of(town, first).outgoing


def test_a_long_backlog_is_reported_and_not_sent() -> None:
    town = row(2)
    (first, second) = town.air.sites
    began = town.air.now
    write_unheard(town, first, town.feeds[2], [100] * 201)
    town.air.run(HOUR_S)
    waiting = status_of(town, first).outgoing + status_of(town, second).incoming
    assert [(backlog.count, backlog.reason) for backlog in waiting] == [(201, "too-far")] * 2
    assert town.air.airtime_s(began) < 30


def test_a_post_waits_for_the_modem() -> None:
    town = row(2)
    first, second = town.air.sites
    town.air.deliver(first, ModemChanged(is_ready=False))
    town.publish(first)
    town.air.run(HOUR_S)
    assert [backlog.reason for backlog in status_of(town, first).outgoing] == ["modem"]
    town.air.deliver(first, ModemChanged(is_ready=True))
    town.air.run(10)
    assert town.has_all(second)


def test_forged_requests_stay_within_the_budget_and_leave_room_for_own_posts() -> None:
    town = row(2, duty=1)
    (first, second) = town.air.sites
    own = town.feeds[0]
    town.written[own][-50:] = [bytes(900)] * 50
    forge(town, first, 7200, lambda at: Head(tag_of(own), len(town.written[own]) - 1 - at % 50))
    for start, _ in first.sent:
        assert sum(end - began for began, end in first.sent if 0 <= began - start < HOUR_S) <= 36
    assert [backlog.reason for backlog in status_of(town, first).outgoing] == ["budget"]
    town.publish(first)
    town.air.run(10)
    assert town.has_all(second)


def test_forged_parts_fill_little_memory_and_the_true_message_arrives() -> None:
    town = row(2, feeds=20)
    first, second = town.air.sites

    def lie(at: int) -> Part:
        feed = town.feeds[at // 2 % 20]
        count = frames.PARTS_MAX if at % 6 else 1
        return Part(tag_of(feed), len(town.written[feed]) + 1 + at // 40 % 8, 0, count, bytes(190))

    forge(town, second, 1200, lie)
    assert isinstance(second.core, Station)
    held = sum(track.part_count() for track in second.core._tracks.values())
    assert station.PARTS_HELD_MAX / 2 < held <= station.PARTS_HELD_MAX
    town.publish(first, 500)
    town.air.run(120)
    assert town.has_all(second)
    town.air.run(3 * HOUR_S)
    assert not status_of(town, second).incoming


def test_a_station_that_never_stops_delays_an_answer_only_for_a_while() -> None:
    town = row(2)
    first, second = town.air.sites
    write_unheard(town, first, town.feeds[2], [100])
    forge(town, first, 1800, lambda _at: Part(tag_of(town.feeds[0]), 1, 0, 2, bytes(190)))
    assert town.has_all(second)


def test_feeds_with_one_tag_both_spread_and_then_cost_little() -> None:
    town = row(2)
    (first, second) = town.air.sites
    (first_feed, second_feed, _) = town.feeds
    for site in (first, second):
        site.feeds.tags[tag_of(first_feed)] = site.feeds.tags[tag_of(second_feed)] = [
            first_feed,
            second_feed,
        ]
    town.publish(first)
    town.publish(second, 700)
    town.air.run(HOUR_S)
    assert town.has_all(first)
    assert town.has_all(second)
    began = town.air.now
    town.air.run(HOUR_S)
    assert town.air.airtime_s(began) < 36


def test_a_feed_that_is_mistaken_for_another_is_asked_for_rarely() -> None:
    town = row(2)
    (first, second) = town.air.sites
    feed = town.feeds[2]
    second.feeds.add = lambda _message: False
    write_unheard(town, first, feed, [100] * 20)
    town.air.run(2 * HOUR_S)
    began = town.air.now
    town.air.run(2 * HOUR_S)
    assert town.air.airtime_s(began) < 0.03 * 2 * HOUR_S
