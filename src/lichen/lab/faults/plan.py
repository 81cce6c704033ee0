"""A plan describes a simulation as a value: peers, follows, links and timed faults.

Everything else follows from the seed, so removing a fault changes only what that fault caused.
Failing plans are saved as JSON and replayed by the tests.
"""

from pathlib import Path

import msgspec

PLAN_BYTES_MAX = 1_000_000
"""The size limit of a saved plan. A plan of an hour takes a tenth of it."""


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
    sync_s: float = 1.0
    """How long messages of other feeds stay unflushed."""
    audit_s: float = 0.05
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
