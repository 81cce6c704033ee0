"""Old messages leave airtime for new ones, and still arrive."""

import pytest
from msgspec.structs import replace

from lichen.gossip.radio.budget import HOUR_S, Budget
from lichen.gossip.radio.frames import Head, encode_heads, tag_of
from lichen.gossip.radio.interface import Channel, FeedsChanged, Heard, ModemChanged
from lichen.gossip.radio.shares import Shares
from lichen.gossip.radio.station import Station
from lichen.lab.radio.air import Site
from lichen.lab.radio.newcomer import LONG_RANGE, ONE_PERCENT, Street

pytestmark = pytest.mark.slow


SOON_S = 300


def station_of(site: Site) -> Station:
    assert isinstance(site.core, Station)
    return site.core


@pytest.mark.parametrize(
    ("lacking", "size"),
    [([60], 166), ([2] * 30, 166), ([30] + [2] * 15, 166), ([0, 3], 4000)],
    ids=["one feed", "short feeds", "both", "long messages"],
)
def test_new_messages_pass_a_backlog(lacking: list[int], size: int) -> None:
    street = Street(1, lacking, size=size, loss=0)
    assert street.lose_post() < SOON_S
    assert street.introduce() < SOON_S
    assert street.catch_up() < 5 * HOUR_S
    assert street.busiest_hour_s() <= 36


def test_a_lost_post_passes_a_backlog_at_long_range() -> None:
    assert Street(1, channel=LONG_RANGE, loss=0).lose_post() < SOON_S


@pytest.mark.parametrize("channel", [LONG_RANGE, replace(ONE_PERCENT, duty_percent=0.1)])
def test_a_backlog_completes_with_a_budget_of_few_frames(channel: Channel) -> None:
    street = Street(1, [20], channel=channel)
    assert street.catch_up() < 24 * HOUR_S
    assert street.busiest_hour_s() <= 36 * channel.duty_percent


def test_a_restart_gives_the_backlog_no_more_airtime() -> None:
    street = Street(1, loss=0)
    town = street.town
    site = street.author
    feed = street.town.feeds[0]
    held = street.newcomer.feeds.held(feed)
    site.core = Station(feed, site.feeds, town.channel, town.rng, station_of(site).budget.spent)
    town.air.deliver(site, FeedsChanged(town.feeds))
    town.air.deliver(site, ModemChanged(is_ready=True))
    town.air.run(60)
    assert street.newcomer.feeds.held(feed) == held
    assert street.lose_post() < SOON_S


def test_a_station_that_pretends_to_lack_little_does_not_get_the_reserve() -> None:
    street = Street(1, [0], loss=0)
    town = street.town
    lies = [Head(tag_of(feed), len(town.written[feed]) - 3, ()) for feed in town.feeds[:2]]
    for _ in range(30):
        for site in town.air.sites:
            town.air.deliver(site, Heard(encode_heads(0xBAD, lies)[0]))
        town.air.run(20)
    assert street.lose_post() < SOON_S


def test_heads_and_short_answers_cannot_starve_a_backlog() -> None:
    shares = Shares(Budget(1, ()), 2)
    for kind in ("answer", "heads"):
        while shares.allows_at(kind, 0) == 0:
            shares.spend(kind, 0.5, 0)
    assert shares.allows_at("backlog", 0) == 0


def test_the_status_says_when_the_backlog_goes_on() -> None:
    street = Street(1, loss=0)
    air = street.town.air
    site = street.author
    street.neighbour.in_range.clear()
    status = station_of(site).status(air.now)
    assert [backlog.reason for backlog in status.outgoing] == ["budget"]
    assert status.resumes_at is not None
    feed = street.town.feeds[0]
    held = street.newcomer.feeds.held(feed)
    assert status.outgoing[0].count == site.feeds.held(feed) - held
    air.run(2 * HOUR_S, lambda: street.newcomer.feeds.held(feed) > held)
    assert 0 < air.now - status.resumes_at < 120


def test_waiting_costs_the_newcomer_little_airtime() -> None:
    street = Street(1, loss=0)
    street.town.air.run(HOUR_S / 2)
    assert station_of(street.newcomer).budget.used(street.town.air.now) < 10
