"""Plans drawn from seeds: the real core under faults, with every checker active.

``LICHEN_LAB_SEEDS`` sets their number; ``make campaign-lab`` runs many more.
"""

import os

import msgspec
import pytest
from sizes import sized

from lichen.lab.checkers.ledger import InvariantError, Tally
from lichen.lab.faults.fuzz import fuzz
from lichen.lab.faults.injector import Injector
from lichen.lab.faults.plan import ROLES, draw_plan
from lichen.lab.faults.run import CHECKS

pytestmark = pytest.mark.slow


SEEDS = int(os.environ.get("LICHEN_LAB_SEEDS", sized("30", "75")))


def test_all_plans_pass_and_every_checker_had_something_to_check() -> None:
    done = fuzz(range(SEEDS))
    assert done.fault is None, done.fault
    assert done.runs == SEEDS
    assert set(done.looks) == set(CHECKS)


def test_a_campaign_in_which_a_checker_never_ran_fails() -> None:
    done = fuzz(range(1))
    assert not done.failures
    assert done.fault is not None
    assert done.fault.startswith("These checkers never had anything to check")


def test_a_tally_counts_checks_and_raises_on_a_violation() -> None:
    tally = Tally()
    tally.hold("one", True, "fine")
    with pytest.raises(InvariantError, match="two: not fine"):
        tally.hold("two", False, "not fine")
    assert tally.idle(("one", "two", "three")) == ["three"]


def test_plans_use_every_role_and_every_kind_of_fault() -> None:
    plans = [draw_plan(seed) for seed in range(200)]
    assert {role for plan in plans for role in plan.roles.values()} == set(ROLES)
    kinds = {fault.kind for plan in plans for fault in plan.faults}
    assert kinds == {name for name in vars(Injector) if name[0] != "_" and name != "perform"}
    assert all(len(plan.roles) <= max(1, plan.peers // 3) for plan in plans)


def test_the_json_of_a_drawn_plan_has_its_times_even_if_they_are_the_defaults() -> None:
    plans = [msgspec.to_builtins(draw_plan(seed)) for seed in range(20)]
    assert {plan["sync_s"] for plan in plans} == {1.0, 20.0}
    assert {plan["audit_s"] for plan in plans} == {0.05, 1.0, 5.0}


def test_a_peer_that_forks_on_purpose_ignores_the_proof() -> None:
    assert "equivocate" in draw_plan(177).roles.values()
    assert not fuzz([177]).failures
