"""Which scripted peers one core dials, retains and drops."""

import random
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from functools import cache
from math import inf

import orjson
import pytest

from lichen.feed.content import Contact
from lichen.gossip import effects, events, limits
from lichen.gossip.connections.schedule import CHANCES_MAX
from lichen.gossip.events import Address, ConnectionId
from lichen.gossip.node import Node
from lichen.lab.world.formats import encode_message, parse_message
from lichen.lab.world.memory import MemoryLog
from lichen.lab.world.peers import lab_feed_id
from lichen.node.neighbours.reasons import STRANGER, describe_feeds
from lichen.wire.events import BodyType, CallEnded, ItemsReceived, OpenCall

pytestmark = pytest.mark.slow


HOUR_S = 3600.0
DAY_S = 86400.0
ABSENT = 99
"""A friend without an address, who follows ``FEEDS``."""
FEEDS = range(100, 140)
STRANGERS = range(20, 40)

feed = cache(lab_feed_id)


def address(number: int) -> Address:
    return Address(f"lab:{number}", feed(number))


class Scene:
    """Peer 0 and those who are ``up``, each with the feeds that it carries besides its own."""

    def __init__(
        self,
        up: Mapping[int, Collection[int]],
        *,
        friends: Iterable[int] = (),
        saved: Iterable[int] = (),
        follows: Mapping[int, Iterable[int]] | None = None,
    ) -> None:
        self.up = dict(up)
        self.silent: set[int] = set()
        self.now = 0.0
        self.wake_at = inf
        self.links: dict[int, ConnectionId] = {}
        self.dials: list[int] = []
        self.opened = 0
        self.node = Node(feed(0), MemoryLog(feed(0)), random.Random(1), parse_message)
        graph = {0: [ABSENT, *friends], ABSENT: FEEDS, **(follows or {})}
        edges = [Contact(feed(a), feed(b), 1, 1) for a, followed in graph.items() for b in followed]
        self.dispatch(events.Started(tuple(edges), tuple(map(address, saved)), 2, is_guarded=False))

    def dispatch(self, *incoming: events.Event) -> None:
        queue = list(incoming)
        for event in queue:
            for effect in self.node.handle(event, self.now):
                queue += self._perform(effect)

    def _perform(self, effect: effects.Effect) -> list[events.Event]:
        match effect:
            case effects.WakeAt(at):
                self.wake_at = at
            case effects.Close(connection):
                self.links = {n: link for n, link in self.links.items() if link != connection}
            case effects.Send(connection, OpenCall(call, ("whoami",))):
                if connection not in map(self.links.get, self.silent):
                    return [events.FromPeer(connection, CallEnded(call, "no"))]
            case effects.Dial(text):
                number = int(text.split("~")[0].rpartition(":")[2])
                self.dials.append(number)
                if number in self.silent:
                    return []
                return (
                    self.open(number, text)
                    if number in self.up
                    else [events.DialFailed(text, "no")]
                )
        return []

    def open(self, number: int, text: str) -> list[events.Event]:
        self.opened += 1
        connection = self.links[number] = ConnectionId(self.opened)
        notes = orjson.dumps({feed(feed_number): 0 for feed_number in (number, *self.up[number])})
        return [
            events.Connected(connection, feed(number), True, text, {}),
            self.says(number, notes),
        ]

    def says(self, number: int, item: bytes) -> events.Event:
        return events.FromPeer(self.links[number], ItemsReceived(1, BodyType.JSON, [item]))

    def offer(self, numbers: Iterable[int], *, is_met: bool = False) -> None:
        for number in numbers if is_met else ():
            self.dispatch(events.ClockRecalled(feed(number), {feed(n): 1 for n in self.up[number]}))
        self.dispatch(events.AddressesOffered(tuple(map(address, numbers))))

    def lose(self, *numbers: int) -> None:
        self.dispatch(*[events.Disconnected(self.links.pop(number), "reset") for number in numbers])

    def run(self, seconds: float) -> list[int]:
        """Wake the core only when it asks for it; return whom it dialled."""
        end = self.now + seconds
        before = len(self.dials)
        while self.wake_at <= end:
            self.now, self.wake_at = max(self.now, self.wake_at), inf
            self.dispatch(events.Woke())
            assert self.wake_at > self.now
        self.now = end
        return self.dials[before:]

    def whys(self) -> Counter[str]:
        choices = self.node.choices(self.now)
        return Counter(choice.why for choice in (*choices.links, *choices.candidates))


@pytest.fixture(autouse=True)
def _without_pings(monkeypatch: pytest.MonkeyPatch) -> None:
    """These peers send no pings, and stay connected all the same."""
    monkeypatch.setattr("lichen.gossip.connections.lifecycle.IDLE_S_MAX", 10_000 * DAY_S)
    monkeypatch.setattr("lichen.gossip.calls.ping.Pings.connected", lambda *_: None)


def among_strangers(*friends: int) -> Scene:
    """Return a peer whose slots are taken by strangers who carry everything."""
    scene = Scene(dict.fromkeys(STRANGERS, (*FEEDS, *friends)), friends=friends)
    scene.offer(STRANGERS)
    scene.run(60)
    assert len(scene.links) == len(scene.dials) == 8
    return scene


@pytest.mark.parametrize(("noted_max", "is_dialled"), [(10_000, True), (300, False)])
def test_an_unknown_peer_is_dialled_for_a_feed_without_a_carrier(
    monkeypatch: pytest.MonkeyPatch, noted_max: int, is_dialled: bool
) -> None:
    monkeypatch.setattr("lichen.gossip.connections.neighbours.NOTED_FEEDS_MAX", noted_max)
    scene = Scene({**dict.fromkeys(STRANGERS, FEEDS[:39]), FEEDS[39]: []})
    scene.offer(STRANGERS)
    scene.run(60)
    scene.offer([FEEDS[39]])
    scene.run(60)
    assert (FEEDS[39] in scene.links, len(scene.links)) == (is_dialled, 8)


def test_scarce_feeds_count_and_not_many_feeds() -> None:
    scene = Scene({**dict.fromkeys(STRANGERS, FEEDS[:30]), 50: [138], 51: [139]})
    scene.offer(scene.up, is_met=True)
    assert set(scene.dials[1:3]) == {50, 51}, "a first carrier counts more than a second"
    assert scene.whys() == {"covers": 2, "spare": 6, "not-needed": 14}
    choices = scene.node.choices(scene.now)
    assert (choices.feeds_wanted, choices.feeds_single, choices.feeds_uncovered) == (42, 2, 10)
    assert scene.node.snapshot().addresses == ()


def test_a_stranger_who_calls_is_said_to_be_no_source() -> None:
    stranger = STRANGERS[0]
    scene = Scene({1: FEEDS[:5], stranger: FEEDS[:5]}, friends=[1])
    scene.offer([1])
    _as_client, notes = scene.open(stranger, "")
    scene.dispatch(events.Connected(scene.links[stranger], feed(stranger), False, "", {}), notes)
    descriptions = [describe_feeds(link) for link in scene.node.choices(scene.now).links]
    assert [STRANGER in description for description in descriptions] == [False, True]


def test_an_unknown_peer_is_judged_by_the_follow_graph() -> None:
    scene = Scene(dict.fromkeys(FEEDS, ()), follows={117: [ABSENT]})
    scene.offer(FEEDS)
    assert scene.dials[0] == 117


def test_a_better_known_peer_replaces_a_link_once_it_answers() -> None:
    scene = among_strangers()
    before = set(scene.links)
    scene.up[50] = [ABSENT]
    scene.silent.add(50)
    scene.offer([50], is_met=True)
    scene.run(40)
    assert set(scene.links) == before
    scene.silent.clear()
    assert scene.run(600) == [50]
    assert 50 in scene.links
    assert len(scene.links) == 8


def test_one_new_neighbour_a_day() -> None:
    scene = among_strangers()
    for _ in range(3):
        before = set(scene.dials)
        (new,) = scene.run(DAY_S)
        assert new in scene.links.keys() - before
        assert len(scene.links) == 8


@pytest.mark.parametrize("jump_s", [-DAY_S, 365 * DAY_S])
def test_a_clock_that_jumps_causes_no_burst(jump_s: float) -> None:
    scene = among_strangers()
    scene.now += max(jump_s, 0)  # only the time of day can go back
    scene.dispatch(events.ClockSet(jump_s * 1000))
    scene.run(HOUR_S)
    assert len(scene.dials) <= 9
    scene.lose(min(scene.links))
    scene.run(1)
    assert len(scene.links) == 8


def test_a_friend_keeps_a_slot_however_little_it_carries() -> None:
    scene = among_strangers(1, 2)
    scene.up[1] = ()
    scene.offer([1, 2])
    assert len(scene.links) == 8
    scene.dispatch(events.LinksChanged(is_metered=True))
    scene.run(2 * DAY_S)
    assert len(scene.links) == 4
    assert scene.whys()["friend"] == scene.dials.count(1) == 1
    scene.up[2] = scene.up.pop(1)
    scene.lose(1)
    assert 2 in scene.links
    scene.dispatch(events.LinksChanged(is_metered=False))
    scene.run(1)
    assert len(scene.links) == 8


def test_callers_cannot_keep_the_first_friend_out() -> None:
    scene = Scene({1: ()}, friends=[1])
    scene.node.limit_connections(len(FEEDS))
    scene.dispatch(*[events.Connected(ConnectionId(n), feed(n), False, "", {}) for n in FEEDS])
    scene.offer([1])
    assert scene.whys() == {"friend": 1, "called-us": len(FEEDS) - 1}


def test_of_equal_peers_the_local_one_is_taken() -> None:
    friends = range(1, 10)
    scene = Scene(dict.fromkeys(friends, friends), friends=friends)
    scene.offer(friends[:8])
    scene.run(60)
    scene.dispatch(events.PeerSeen(f"net:192.168.1.9:9~shs:{feed(9)[1:-8]}", feed(9), True))
    assert 9 in scene.links
    assert len(scene.links) == 8


def test_links_that_the_user_asks_for_may_exceed_the_limit() -> None:
    scene = among_strangers()
    requested = range(50, 60)
    scene.up |= dict.fromkeys(requested, ())
    scene.dispatch(*[events.AddressAdded(address(number)) for number in requested])
    scene.run(DAY_S)
    scene.lose(50)
    scene.run(1)
    assert scene.links.keys() >= set(requested)
    assert len(scene.links) == len(requested) + limits.CHOSEN_LINKS_MIN


def test_rooms_take_no_slot_and_one_exchange_reaches_all_saved() -> None:
    scene = Scene(dict.fromkeys(STRANGERS, ()), saved=STRANGERS)
    scene.dispatch(events.RoomsChanged((feed(min(set(STRANGERS) - set(scene.links))),)))
    assert len(scene.links) == 9
    assert all(entry.next_at is None for entry in scene.node.snapshot().addresses)
    scene.dispatch(events.LinksChanged(dials_all=True), events.LinksChanged(dials_all=True))
    scene.dispatch(events.LinksChanged(dials_all=False))
    assert len(scene.links) == len(STRANGERS)
    scene.dispatch(events.LinksChanged(dials_all=False))
    assert scene.whys() == {"room": 1, "asked": 8, "not-needed": 11}


@pytest.mark.parametrize("are_friends", [True, False])
def test_irreplaceable_peers_without_a_slot_take_turns(are_friends: bool) -> None:
    peers = range(1, 13)
    up = dict.fromkeys(peers, ())
    scene = Scene(up, friends=peers) if are_friends else Scene(up, saved=peers)
    scene.offer(peers)
    scene.run(60)
    assert set(scene.dials) == set(peers)
    left_out = set(peers) - set(scene.links)
    assert len(left_out) == 4
    dials = scene.run(HOUR_S)
    assert left_out <= set(dials)
    assert len(dials) < 10


def test_turns_are_rare_when_empty_feeds_make_them_costly() -> None:
    peers = range(1, 13)
    scene = Scene(dict.fromkeys(peers, ()), friends=peers, follows={ABSENT: range(1000, 2100)})
    scene.offer(peers)
    scene.run(HOUR_S)
    assert 8 <= len(scene.run(DAY_S)) <= 20


def test_a_friend_who_returns_is_heard_although_others_carry_its_feed() -> None:
    scene = among_strangers(1, 2)
    scene.up[1] = ()
    scene.offer([1, 2])
    scene.run(HOUR_S)
    scene.up[2] = ()
    opened = scene.opened
    assert 2 in scene.run(limits.FRIEND_WAIT_S_MAX)
    assert scene.opened > opened


def test_a_peer_that_brought_messages_gets_its_slot_back() -> None:
    scene = among_strangers()
    bringer = min(scene.links)
    scene.dispatch(scene.says(bringer, encode_message(feed(100), 1, {"type": "post"})))
    scene.lose(bringer)
    assert len(scene.links) == 7
    carried = scene.up.pop(bringer)
    scene.run(5)
    assert len(scene.links) == 8
    scene.up[bringer] = carried
    scene.run(60)
    assert bringer in scene.links


def test_a_flapping_friend_or_network_does_not_multiply_other_dials() -> None:
    scene = Scene({1: ()}, friends=[1, 2])
    scene.offer([1, 2, *range(1000, 1300)])
    scene.run(HOUR_S)
    scene.dials.clear()
    for _ in range(30):
        scene.lose(1)
        scene.run(15)
    assert scene.dials.count(2) <= 2
    for _ in range(10):
        scene.dispatch(events.NetworkChanged(is_online=True))
    assert len(scene.dials) < 2 * limits.SCOUTS_BURST_MAX


def test_a_peer_that_answers_too_late_gets_no_slot() -> None:
    scene = Scene(dict.fromkeys(STRANGERS, ()))
    scene.silent.add(20)
    scene.offer([20])
    scene.offer(STRANGERS)
    scene.run(2)
    scene.dispatch(*scene.open(20, "lab:20"))
    assert 20 not in scene.links
    assert len(scene.links) == 8


def test_a_peer_that_was_always_too_late_comes_before_one_without_news() -> None:
    numbers = range(20, 30)
    scene = Scene(dict.fromkeys(numbers, ()))
    scene.silent.add(20)
    scene.offer([20], is_met=True)
    scene.offer(numbers, is_met=True)
    scene.run(2)
    scene.dispatch(*scene.open(20, "lab:20"))
    scene.lose(min(scene.links))
    scene.dispatch(*scene.open(20, "lab:20"))
    scene.silent.clear()
    scene.run(300)
    assert 20 not in scene.links
    scene.lose(min(scene.links))
    assert 20 in scene.links


@pytest.mark.parametrize("reset", [events.Resumed(), events.NetworkChanged(is_online=True)])
def test_waits_grow_to_three_hours_and_ten_minutes(reset: events.Event) -> None:
    scene = Scene({}, friends=[1], saved=[20])
    scene.offer([1, 21])
    scene.run(DAY_S / 2)
    dials = Counter(scene.run(DAY_S))
    assert 144 <= dials[1] <= 192
    assert {dials[20], dials[21]} <= {8, 9, 10}
    scene.offer([21])
    assert scene.whys() == {"failed": 3}, "to be offered again resets nothing"
    scene.dispatch(reset)
    assert set(scene.run(30)) == {1, 20, 21}


def test_a_flapping_link_is_dialled_less_often_until_it_brings_news() -> None:
    scene = Scene({20: FEEDS})
    scene.offer([20])
    while scene.now < DAY_S / 2 or not scene.links:
        scene.lose(*scene.links)
        assert scene.whys() == {"nothing-new": 1}
        scene.run(20)
    assert len(scene.dials) < 12
    scene.dispatch(scene.says(20, encode_message(feed(100), 1, {"type": "post"})))
    scene.lose(20)
    assert scene.run(1) == [20]


def test_after_all_are_gone_nobody_waits_and_friends_come_first() -> None:
    scene = Scene(dict.fromkeys(STRANGERS[:8], FEEDS), friends=[1], saved=[50])
    scene.offer([1, *scene.up])
    scene.run(DAY_S / 2)
    scene.up = {1: (), 50: ()}
    scene.dials = []
    scene.lose(*scene.links)
    assert scene.dials[0] == 1
    assert set(scene.links) == {1, 50}


def test_after_sleep_silent_links_do_not_hold_their_slots() -> None:
    scene = among_strangers()
    scene.silent = set(scene.links)
    scene.dispatch(events.Resumed())
    scene.run(limits.SILENT_S + limits.NEXT_ADDRESS_S)
    assert len(scene.links.keys() - scene.silent) == len(scene.links) == 8


def test_ten_thousand_addresses_cost_few_dials_and_hide_no_friend() -> None:
    scene = Scene({1: ()}, friends=[1])
    scene.offer(range(1000, 11_500))
    scene.run(1000)
    assert len(set(scene.dials)) == len(scene.dials), "untried ones move up"
    assert limits.OFFERS_LISTED_MAX < len(scene.dials) < limits.SCOUTS_BURST_MAX + 12
    scene.offer([1])
    assert set(scene.links) == {1}
    choices = scene.node.choices(scene.now)
    assert (choices.addresses, len(choices.candidates)) == (10_000, 50)


def test_offers_displace_neither_a_saved_address_nor_one_that_answered() -> None:
    scene = Scene({20: ()}, saved=[50])
    scene.offer([20])
    before = scene.node.snapshot().addresses
    scene.dispatch(
        events.AddressesOffered(tuple(Address(f"lab:{n}", feed(20)) for n in range(41, 51)))
    )
    assert scene.node.snapshot().addresses == before
    scene.lose(20)
    scene.run(60)
    assert 20 in scene.links
    scene.dispatch(events.AddressForgotten("lab:20"))
    scene.lose(20)
    assert 20 not in scene.run(HOUR_S)


def brings_news(scene: Scene, number: int) -> None:
    post = encode_message(feed(100 + number - STRANGERS[0]), 1, {"type": "post"})
    scene.dispatch(scene.says(number, post))


def test_a_peer_that_brought_news_is_redialled_soon_for_some_links_without() -> None:
    scene = Scene({20: FEEDS})
    scene.offer([20])
    brings_news(scene, 20)
    for _ in range(CHANCES_MAX):
        scene.lose(20)
        assert scene.run(90) == [20]
    scene.lose(20)
    assert scene.run(HOUR_S) == []


def test_peers_that_bring_news_leave_a_slot_to_another_twice_an_hour(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(limits, "NEW_NEIGHBOUR_S", 10_000 * DAY_S)
    scene = among_strangers()
    useful = list(scene.links)
    for number in useful:
        brings_news(scene, number)
    scene.dials = []
    for _ in range(7):
        scene.run(limits.LASTING_S / 8)
        scene.lose(next(number for number in useful if number in scene.links))
    assert len(set(scene.dials) - set(useful)) == 2


def test_a_link_that_is_reset_after_sleep_is_redialled_at_once() -> None:
    scene = among_strangers()
    number = next(iter(scene.links))
    brings_news(scene, number)
    scene.up = {number: FEEDS}
    scene.dispatch(events.Resumed())
    scene.lose(number)
    assert number in scene.links


def test_friends_take_turns_although_the_other_slots_were_asked_for() -> None:
    friends = range(1, 7)
    requested = STRANGERS[:4]
    scene = Scene(dict.fromkeys((*friends, *requested), (*friends, *FEEDS)), friends=friends)
    scene.dispatch(*[events.AddressAdded(address(number)) for number in requested])
    scene.offer(friends)
    scene.run(HOUR_S)
    assert set(scene.dials) == {*friends, *requested}
    assert len(scene.links) == 9
