"""Monoculture: a bug stops one kind of peer, a room vanishes, an attacker owns the addresses.

All people run the real core, in the community of the acceptance tests. Kinds, rooms
(``failures.rooms``) and the attacker (``failures.eclipse``) are models. A delivery is a message
that a running carrier of its feed has stored in time.

1. The largest kind crashes, and some survivors write at that moment. Kinds are mixed at random, or
   belong to stretches of the ring that few friendships span. The crashed peers are started again
   before the next case. With one kind, all are assumed to crash, also if that kind is Lichen. That
   leaves no survivors, so only shares of all people can be compared.
2. Everybody is in the room of their stretch of the ring, as friends invite each other, and in a
   second one that is drawn by size. The n-th largest stretch has 1/n of the size of the first. Only
   the largest room vanishes, because each further one needs a world of its own. Its cost is the
   share of the deliveries of the same authors that worked before, and now fail. One server is
   assumed to take all deliveries with it. Its users cannot dial each other, so one case denies
   that to Lichen too.
3. Victims lose their friends' links for a moment, and later restart. For half of them only one
   friend answers. Their links are inspected one and two minutes after each of these events. The
   baseline dials at random, for victims with the same follows.
"""

from collections.abc import Iterator, Sequence
from itertools import accumulate, cycle
from math import nan
from typing import Final, NamedTuple

from lichen.lab.acceptance import community
from lichen.lab.acceptance.harness import Baseline, Figure, offer_shuffled, percent, populate
from lichen.lab.baselines.neighbours import RandomNeighbours
from lichen.lab.failures.eclipse import CASES, Eclipse
from lichen.lab.failures.rooms import Rooms
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World

DEADLINE_S: Final = 60.0
"""The time that a delivery or a repair may take, as after a hijack."""
SHARES: Final = (25, 50, 90)
"""The percentage of the largest kind: of four quarters, of 50/50 and of 90/10."""
HALF: Final = 50
"""The largest share for which survivors must stay connected."""
STRETCHES: Final = 40
"""The stretches into which clustered kinds divide the ring.

Of 1,000 people each has 25, twice the distance that a friendship spans.
"""
ROOMS: Final = 10
"""The number of rooms. The largest stretch then has a third of the people, and the smallest 3 %."""
HIDDEN: Final = 0.8
"""The share of peers that nobody can dial except through a room."""
PEERS_PER_VICTIM: Final = 125
"""With 1,000 peers, this gives one victim for each of ``CASES``.

A victim's 128 links cost as much as dozens of peers.
"""
PEACE_S: Final = 20.0
"""The time for which a victim runs before the attack, and the attack before the break."""
BREAK_S: Final = 5.0
"""How long a victim cannot reach its friends: long enough for the attacker to take their slots."""
ONE_KIND = "one kind"
SERVER = "one server"
RANDOM = "random dialler"


class Crash(NamedTuple):
    """What works after one kind has crashed, in percent."""

    survivors_connected: float
    survivors_delivered: float
    all_connected: float


class RoomLoss(NamedTuple):
    """The deliveries that fail without a room, in percent."""

    of_working: float
    of_all: float


class Attack(NamedTuple):
    """The outcome of an eclipse attack, in percent."""

    surrounded: float
    from_answering: float
    """Delivered posts of the friends that a victim can dial."""
    from_all: float
    """Delivered posts of all people whom a victim follows."""


def _deliver(world: World, authors: Sequence[LabPeer], people: Sequence[LabPeer]) -> list[bool]:
    """Let authors write; return for each of their carriers whether it has the message in time."""
    written = [(author, author.publish()) for author in authors]
    world.run(world.now + DEADLINE_S)
    return [
        peer.has(author) == sequence
        for author, sequence in written
        for peer in people
        if peer is not author and peer.wants(author.id)
    ]


def _pick_authors(world: World, people: Sequence[LabPeer]) -> list[LabPeer]:
    return world.rng.sample(people, min(len(people), community.AUTHORS))


def _connected(peers: Sequence[LabPeer]) -> int:
    """Return the size of the largest group that working links join."""
    unseen = set(peers)
    largest = 0
    while unseen:
        group = [unseen.pop()]
        for peer in group:
            ends = peer.ends.values()
            neighbours = unseen & {
                end.other.owner for end in ends if end.is_open and not end.is_stuck
            }
            unseen -= neighbours
            group += neighbours
        largest = max(largest, len(group))
    return largest


def stop_kind(world: World, share: int, *, is_clustered: bool) -> Crash:
    """Crash one kind, and let some survivors write."""
    peers = world.peers
    size = len(world.peers)
    groups = STRETCHES if is_clustered else size
    ranks = world.rng.sample(range(groups), groups)
    ranked = sorted(peers, key=lambda peer: ranks[peer.number * groups // size])
    count = size * share // 100
    community._remove(ranked[:count])
    survivors = ranked[count:]
    delivered = _deliver(world, _pick_authors(world, survivors), survivors)
    connected = _connected(survivors)
    of_survivors = 100 * connected / len(survivors) if survivors else nan
    return Crash(of_survivors, percent(delivered), 100 * connected / size)


def _restart(world: World) -> None:
    for peer in world.peers:
        if not peer.is_up:
            world.after(world.rng.within(0.0, 10.0), peer.start)
    world.run(world.now + DEADLINE_S)


def lose_room(
    seed: int, size: int, rooms_per_peer: int, count: int = ROOMS, hidden: float = HIDDEN
) -> RoomLoss:
    """Put everybody in ``rooms_per_peer`` rooms, and let the largest vanish."""
    follows = community.draw_follows(seed, size)
    world = populate(seed, follows, [None] * size)
    people = list(world.peers)
    rng = world.rng
    rooms = Rooms(world, range(size + 1, size + 1 + count))
    ends = list(accumulate(1 / rank for rank in range(1, count + 1)))
    homes = [rooms.servers[sum(end <= ends[-1] * n / size for end in ends)] for n in range(size)]
    public = set(rng.sample(range(size), size - round(size * hidden)))
    for peer, home in zip(people, homes, strict=True):
        friends = follows[peer.number] - {size}
        known = friends.union(*(follows[friend] for friend in friends))
        known.update(rng.sample(range(size), min(size, community.STRANGERS)))
        offer_shuffled(peer, [people[n] for n in sorted(known & public - {peer.number})])
        second = rng.pick([room for room in homes if room is not home] or [home])
        at = rng.within(0.0, 10.0)
        world.at(at, peer.start)
        world.at(at, rooms.join, peer, (home, second)[:rooms_per_peer])
    world.run(community.SETTLE_S)
    authors = _pick_authors(world, people)
    before = _deliver(world, authors, people)
    rooms.vanish(max(rooms.servers, key=lambda room: len(room.ends)))
    after = _deliver(world, authors, people)
    lost = [not has for had, has in zip(before, after, strict=True) if had]
    return RoomLoss(percent(lost), 100 - percent(after))


def _victim_count(world: World) -> int:
    return max(1, len(world.peers) // PEERS_PER_VICTIM)


def surround(world: World, eclipse: Eclipse, core: Baseline) -> Attack:
    """Attack some newcomers, while the people whom they follow write."""
    models = Rng(world.seed, "victims").sample(world.peers, _victim_count(world))
    victims = [eclipse.add_victim(like, core, case) for like, case in zip(models, cycle(CASES))]
    pairs = [(victim, friend) for victim in victims for friend in eclipse.friends[victim]]
    follows = [(victim, author) for victim in victims for author in eclipse.followed[victim]]
    surrounded: set[LabPeer] = set()
    from_answering: list[bool] = []
    from_all: list[bool] = []

    def observe() -> None:
        world.run(world.now + DEADLINE_S)
        surrounded.update(filter(eclipse.is_surrounded, victims))
        _deliver(world, list(dict.fromkeys(author for _, author in follows)), ())
        surrounded.update(filter(eclipse.is_surrounded, victims))
        from_all.extend(victim.has(author) == author.has(author) for victim, author in follows)
        from_answering.extend(victim.has(friend) == friend.has(friend) for victim, friend in pairs)

    for victim in victims:
        world.after(PEACE_S, eclipse.attack, victim)
    world.run(world.now + 2 * PEACE_S)
    for pair in pairs:
        world.cut(*pair)
    world.after(BREAK_S, world.heal)
    observe()
    for victim in victims:
        victim.stop()
        victim.start()
        eclipse.attack(victim)
    observe()
    for victim in victims:
        victim.stop()
    return Attack(100 * len(surrounded) / len(victims), percent(from_answering), percent(from_all))


def _crash_figures(kinds: dict[tuple[int, str], Crash]) -> Iterator[Figure]:
    nobody = {ONE_KIND: 0.0}
    no_case = {ONE_KIND: nan}
    for (share, mix), crash in kinds.items():
        case = f"{share} % stop, kinds {mix}"
        bound = 95.0 if share <= HALF else None
        name = f"{case}: of all people, connected"
        yield Figure(name, "%", crash.all_connected, rivals=nobody, assumed=(ONE_KIND,))
        name = f"{case}: survivors connected"
        yield Figure(name, "%", crash.survivors_connected, at_least=bound, rivals=no_case)
    for case, shares in (("up to half", SHARES[:-1]), (f"{SHARES[-1]} %", SHARES[-1:])):
        least = min(
            crash.survivors_delivered for (share, _), crash in kinds.items() if share in shares
        )
        yield Figure(f"{case} stop: deliveries between survivors", "%", least, rivals=no_case)


def _loss(name: str, lost: float, at_most: float | None = None) -> Figure:
    return Figure(name, "%", lost, at_most, rivals={SERVER: 100.0}, assumed=(SERVER,))


def measure(seed: int, size: int) -> Result:
    """Run the three parts."""
    two_rooms = lose_room(seed, size, 2)
    one_room = lose_room(seed, size, 1)
    all_hidden = lose_room(seed, size, 1, hidden=1.0)
    world = community.settle(seed, size, None)
    eclipse = Eclipse(world)
    attack = surround(world, eclipse, None)
    random = surround(world, eclipse, RandomNeighbours)
    kinds = {}
    for share in SHARES:
        for mix in ("mixed", "clustered"):
            _restart(world)
            kinds[share, mix] = stop_kind(world, share, is_clustered=mix == "clustered")
    figures = [
        *_crash_figures(kinds),
        _loss("the largest room vanishes: deliveries lost", two_rooms.of_working, at_most=1.0),
        _loss("the same with one room each", one_room.of_working),
        _loss("of all deliveries, fail without it: two rooms each", two_rooms.of_all),
        _loss("of all deliveries, fail without it: one room each", one_room.of_all),
        _loss("the same if nobody can be dialled directly", all_hidden.of_all),
        Figure("victims of false addresses", "", _victim_count(world)),
        Figure(
            "99 % of addresses are an attacker's: victims surrounded",
            "%",
            attack.surrounded,
            at_most=0.0,
            rivals={RANDOM: random.surrounded},
        ),
        Figure(
            "posts that reach them, of friends whom they can dial",
            "%",
            attack.from_answering,
            at_least=99.0,
            rivals={RANDOM: random.from_answering},
        ),
        Figure(
            "posts that reach them, of all whom they follow",
            "%",
            attack.from_all,
            rivals={RANDOM: random.from_all},
        ),
    ]
    bars = {
        f"{share} % stop, {mix}: people": (crash.all_connected, 0.0)
        for (share, mix), crash in kinds.items()
    } | {
        "room lost, two each: deliveries": (100 - two_rooms.of_all, 0.0),
        "room lost, one each: deliveries": (100 - one_room.of_all, 0.0),
        "the same, no direct dials: deliveries": (100 - all_hidden.of_all, 0.0),
        "99 % false addresses: deliveries": (attack.from_all, random.from_all),
    }
    ours, baseline = zip(*bars.values(), strict=True)
    series = {"Lichen": ours, f"{ONE_KIND} (assumed), {SERVER} (assumed), {RANDOM}": baseline}
    label = "people connected, or deliveries made, after 60 s (% of all)"
    return Result(figures, Chart("failure", label, list(bars), dict(series)))


SCENARIO: Final = Scenario(
    "Monoculture",
    measure,
    1_000,
    12,
    terms={
        "stop, kinds mixed": "crash at random",
        "stop, kinds clustered": "crash in groups",
        "stop, mixed: people": "crash at random: people connected",
        "stop, clustered: people": "crash in groups: people connected",
        "stop": "crash",
        "one kind": "one program",
        "of all people, connected": "people connected, of everybody",
        "of all deliveries, fail without it": "all deliveries that fail without that room",
        "room lost, two each": "largest room lost, two rooms each",
        "room lost, one each": "largest room lost, one room each",
        "no direct dials": "without direct connections",
    },
)
