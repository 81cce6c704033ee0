"""A plan describes a simulation as a value: peers, follows, links and timed faults.

Everything else follows from the seed, so removing a fault changes only what that fault caused.
Failing plans are saved as JSON and replayed by the tests.
"""

import itertools
from pathlib import Path
from typing import Final

import msgspec

from lichen.lab.world.rng import Rng

PLAN_BYTES_MAX = 1_000_000
"""The size limit of a saved plan. A plan of an hour takes a tenth of it."""

ROLES: Final = (
    "mute",
    "lie",
    "withhold",
    "replay",
    "garbage",
    "forge",
    "lower",
    "splice",
    "equivocate",
    "old",
)
"""The roles of peers that are not ordinary."""

_WEIGHTS: Final = {
    "publish": 10,
    "burst": 3,
    "start": 4,
    "crash": 1,
    "stop": 1,
    "restore": 1,
    "tear": 1,
    "relapse": 1,
    "cut": 2,
    "heal": 2,
    "sever": 1,
    "cut_one_way": 1,
    "freeze": 1,
    "connect": 3,
    "clog": 1,
    "swizzle": 1,
    "slow": 1,
    "slow_peer": 1,
    "fill": 1,
    "empty": 1,
    "spoil": 2,
    "detour": 1,
    "follow": 1,
    "unfollow": 1,
    "block": 1,
    "unblock": 1,
    "change_hops": 1,
    "see": 2,
    "dismiss": 1,
    "forget_address": 1,
    "push_blob": 1,
    "keep_blob": 1,
    "want_blob": 3,
    "remove_blob": 1,
}
"""How often each kind of fault is drawn. The plan of a seed also depends on their order."""
_KINDS: Final = tuple(kind for kind, weight in _WEIGHTS.items() for _ in range(weight))


_ON_LINKS: Final = frozenset(
    {"cut", "sever", "relapse", "cut_one_way", "freeze", "connect", "clog", "slow", "detour"}
)
"""The faults that apply to a link."""


class Fault(msgspec.Struct, frozen=True, omit_defaults=True):
    """A fault at a time. ``kind`` names a method of ``injector.Injector``.

    ``first`` and ``second`` are numbers of peers, ``count`` whatever the kind needs.
    """

    at_s: float
    kind: str
    first: int = 0
    second: int = 0
    count: int = 0


class Plan(msgspec.Struct, frozen=True, omit_defaults=True):
    """A complete simulation."""

    seed: int
    peers: int
    hops_max: int
    follows: tuple[tuple[int, int], ...]
    links: tuple[tuple[int, int], ...]
    """Who dials whom."""
    roles: dict[int, str]
    """The special peers: a kind of faulty peer, or ``old`` for one without EBT."""
    posts: tuple[int, ...]
    """How many messages each peer has written before the start."""
    faults: tuple[Fault, ...]
    lasts_s: float = 60.0
    """When the faults end and the world starts to settle."""
    # Computed, because msgspec omits a value that is the very object of its default, and Python
    # shares equal literals within a module. The JSON of a drawn plan always has both members.
    sync_s: float = float("1.0")
    """How long messages of other feeds stay unflushed."""
    audit_s: float = float("0.05")
    """How long a step of an audit may take."""


def write_plan(path: Path, plan: Plan) -> None:
    """Write a plan as JSON."""
    text = msgspec.json.format(msgspec.json.encode(plan), indent=1)
    path.write_bytes(text + b"\n")


def read_plan(path: Path) -> Plan:
    """Read a plan. Raises ValueError."""
    data = path.read_bytes()
    if len(data) > PLAN_BYTES_MAX:
        raise ValueError(f"{path} is too long for a plan")
    return msgspec.json.decode(data, type=Plan)


def draw_plan(seed: int, faults: int = 40) -> Plan:
    """Return the plan of a seed: a small, mostly honest world with many overlapping faults."""
    rng = Rng(seed, "plan")
    peers = rng.between(2, 6)
    roles = _draw_roles(rng, peers)
    pairs = list(itertools.combinations(range(peers), 2))
    links = rng.sample(pairs, rng.between(min(peers - 1, len(pairs)), len(pairs)))
    links = [pair if rng.happens(0.5) else pair[::-1] for pair in links]
    density = rng.pick((0.4, 0.7, 1.0, 1.0))
    follows = [pair for pair in itertools.permutations(range(peers), 2) if rng.happens(density)]
    drawn_faults: list[Fault] = []
    at_s = 2.0
    blocks = rng.happens(0.5)
    for _ in range(faults):
        at_s += rng.exponential(1.2)
        fault = _draw_fault(rng, round(at_s, 3), peers, links, tuple(roles))
        if blocks or fault.kind not in {"block", "unblock"}:
            drawn_faults.append(fault)
    drawn_faults += _draw_time_faults(Rng(seed, "time"), peers, at_s)
    drawn_faults.sort(key=lambda fault: fault.at_s)
    return Plan(
        seed=seed,
        peers=peers,
        hops_max=rng.pick((1, 2, 2, 3)),
        follows=tuple(follows),
        links=tuple(links),
        roles=roles,
        posts=tuple(rng.between(0, 30) for _ in range(peers)),
        faults=tuple(drawn_faults),
        lasts_s=round(at_s + 5.0, 3),
        sync_s=rng.pick((1.0, 1.0, 20.0)),
        audit_s=rng.pick((0.05, 1.0, 5.0)),
    )


def _draw_time_faults(rng: Rng, peers: int, end_s: float) -> list[Fault]:
    """Return changes of delay and clock jumps, which only some plans have."""
    return [
        Fault(round(rng.within(2.0, end_s), 3), kind, rng.below(peers), count=rng.pick(by))
        for kind, by in (("lag", (3, 10, 30)), ("jump", (5, 700, 100_000)))
        if rng.happens(0.2)
    ]


def _draw_roles(rng: Rng, peers: int) -> dict[int, str]:
    """Return the roles: at most a third of the peers are faulty, and in half the plans none."""
    if rng.happens(0.5):
        return {}
    count = rng.between(1, max(1, peers // 3))
    return {
        number: rng.pick((*ROLES, "withhold", "lower"))
        for number in rng.sample(range(peers), count)
    }


def _draw_fault(
    rng: Rng,
    at_s: float,
    peers: int,
    links: list[tuple[int, int]],
    roles: tuple[int, ...],
) -> Fault:
    kind = rng.pick(_KINDS)
    first = rng.below(peers)
    second = (first + 1 + rng.below(peers - 1)) % peers
    count = 0
    if kind in _ON_LINKS:
        first, second = rng.pick(links)
        count = rng.between(1, 15)
    elif kind == "burst":
        count = rng.between(2, 300)
    elif kind in {"swizzle", "slow_peer", "spoil"}:
        count = rng.between(1, 10)
    elif kind in {"restore", "change_hops"}:
        count = rng.between(0, 3)
    elif kind == "keep_blob":
        first = rng.pick(roles) if roles else first
        second = second if second != first else (first + 1) % peers
        count = rng.between(1, 50_000)
    elif kind == "push_blob":
        count = rng.between(1, rng.pick((10_000, 200_000, 1_500_000)))
    elif kind in {"want_blob", "remove_blob"}:
        count = rng.below(8)
    return Fault(at_s, kind, first, second, count)
