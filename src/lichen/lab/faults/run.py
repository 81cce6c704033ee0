"""Runs a plan: builds the world, injects the faults, lets it settle and checks it.

``run_plan`` raises nothing. Any failure, including an exception in a core, is reported in the
outcome.
"""

import msgspec

from lichen.lab.checkers.ledger import InvariantError, Ledger, Tally
from lichen.lab.checkers.liveness import CHECKS as LIVENESS
from lichen.lab.checkers.liveness import SETTLE_S, Liveness
from lichen.lab.checkers.safety import CHECKS as SAFETY
from lichen.lab.checkers.safety import Safety
from lichen.lab.faults.byzantine import TwoFaced, make_behaviour
from lichen.lab.faults.injector import Injector, next_post
from lichen.lab.faults.plan import Plan
from lichen.lab.world.peers import LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World

CHECKS = (*SAFETY, *LIVENESS)
STEPS_MAX = 3_000_000
"""The step limit of a run; more means that peers never go quiet."""


class Outcome(msgspec.Struct, frozen=True):
    """The result of running a plan."""

    seed: int
    trace_hash: str
    events: int
    virtual_s: float
    failure: str | None
    """The description of the failure, or None."""
    check: str | None
    """The checker that failed; ``exception`` if a core raised one."""


class Run:
    """One run of a plan."""

    def __init__(self, plan: Plan) -> None:
        self.plan = plan
        self.world = World(plan.seed)
        self.world.steps_max = STEPS_MAX
        self.world.sync_s = plan.sync_s
        self.world.audit_s = (plan.audit_s / 10, plan.audit_s)
        self.ledger = Ledger(self.world.feed_format)
        old = {number for number, role in plan.roles.items() if role == "old"}
        self.faulty = frozenset(plan.roles) - old
        self.safety = Safety(self.ledger, faulty=self.faulty)
        self.world.watcher = self.safety
        self.injector = Injector(self.world, self.ledger)

    @property
    def tally(self) -> Tally:
        """The checks made so far."""
        return self.safety.tally

    def run(self) -> None:
        """Run to the end. Raises ``InvariantError``, or whatever a core raises."""
        self._begin()
        for fault in self.plan.faults:
            self.world.run(fault.at_s)
            self.injector.perform(fault)
        self.world.run(self.plan.lasts_s)
        self._settle()
        self._check()

    def _begin(self) -> None:
        plan = self.plan
        world = self.world
        for number in range(plan.peers):
            role = plan.roles.get(number, "")
            kind = TwoFaced if role == "equivocate" else LabPeer
            peer = world.admit(kind(world, number, hops_max=plan.hops_max))
            peer.behaviour = make_behaviour(role, Rng(plan.seed, "crook", number))
            peer.speaks_ebt = role != "old"
        for source, target in plan.follows:
            world.peers[source].follow(world.peers[target])
        for peer, count in zip(world.peers, plan.posts, strict=True):
            for _ in range(count):
                peer.publish(next_post(peer))
        for client, server in plan.links:
            world.connect(world.peers[client], world.peers[server])

    def _settle(self) -> None:
        world = self.world
        world.heal()
        world.audit_s = (0.001, 0.05)
        for peer in world.peers:
            for end in list(peer.ends.values()):
                if end.is_stuck or end.pipe.is_behind:
                    world.break_link(end, "reset")
                end.pipe.clogged_until = 0.0
                end.pipe.bytes_per_s = world.bytes_per_s
            peer.uplink_bytes_per_s = 0.0
            peer.uplink_free_at = 0.0
            peer.slowness = 1.0
            peer.disk.is_full = False
            peer.disk.faults_left = 0
            peer.disk.write_s = world.ingest_s
            if not peer.is_up:
                peer.start()
        for client, server in self.plan.links:
            world.connect(world.peers[client], world.peers[server])
        world.run(world.now + SETTLE_S)

    def _check(self) -> None:
        liveness = Liveness(self.ledger, self.tally, self.faulty)
        peers = self.world.peers
        for peer in peers:
            if peer.number in self.faulty:
                continue
            self.safety.check_all(peer)
            liveness.check_logs(peer)
            liveness.check_truth(peer, self.safety.cuts.get(peer.number, {}))
            if peer.number in self.injector.restored:
                liveness.check_guard(peer)
        for client, server in self.plan.links:
            liveness.check_link(peers[client], peers[server])
        for (number, blob), run in self.injector.wanted.items():
            if number not in self.faulty and peers[number].run_count == run:
                liveness.check_blob(peers[number], blob)


def run_plan(plan: Plan, tally: Tally | None = None) -> Outcome:
    """Run a plan, and add its checks to ``tally``."""
    run = Run(plan)
    failure = check = None
    try:
        run.run()
    except InvariantError as broken:
        failure = str(broken)
        check = broken.check
    except Exception as error:  # noqa: BLE001 (whatever a core raises is a finding)
        failure = f"exception: {type(error).__name__}: {error}"
        check = "exception"
    if tally is not None:
        tally.add(run.tally)
    world = run.world
    return Outcome(plan.seed, world.trace_hash, world.event_count, world.now, failure, check)
