"""Mutation tests of the lab: each planted bug must make some plan fail.

Every test run covers the bugs that are quick to find. The campaign covers all, with up to
``LICHEN_LAB_SEEDS`` plans each, and must find at least 95 %.
"""

import itertools
import os
import runpy
from pathlib import Path

import pytest
from sizes import sliced

from lichen.lab.checkers.ledger import Tally
from lichen.lab.faults.fuzz import shrink
from lichen.lab.faults.plan import Fault, Plan, draw_plan
from lichen.lab.faults.run import run_plan

pytestmark = pytest.mark.slow


BUGS = runpy.run_path(str(Path(__file__).parent / "planted_bugs.py"))["BUGS"]
SEEDS_QUICK = 60
SEEDS = int(os.environ.get("LICHEN_LAB_SEEDS", "1000"))
RARE = {
    "clocks_are_trusted_after_a_crash",
    "a_block_is_never_lifted",
    "a_lost_source_stays_in_the_table",
    "a_lower_claim_is_not_believed",
    "the_rest_of_a_long_feed_is_forgotten",
    "a_blocked_peer_is_sent_what_was_ready",
    "a_failed_write_is_forgotten",
    "a_stalled_blob_is_waited_for",
    "another_peer_is_not_asked_after_a_failed_audit",
    "old_peers_get_no_new_messages",
    "the_hash_of_a_blob_is_not_checked",
    "what_was_sent_counts_as_received",
}
"""Bugs that need more plans than an ordinary test run has time for."""
FOUND_SHARE = 0.95
LIKELY_SEEDS = {
    "blocks_are_ignored_when_feeds_are_shared": 3,
    "a_refusal_is_never_taken_back": 3,
    "audited_messages_are_not_announced": 4,
    "an_unfollowed_feed_is_exchanged_further": 4,
    "a_pipe_is_filled_without_end": 4,
    "the_chain_is_not_checked": 4,
    "the_signature_is_not_checked": 5,
    "nobody_is_blamed_for_a_failed_audit": 5,
    "distrust_is_forgotten_with_the_run": 5,
    "an_audit_finds_nothing": 5,
    "stalls_are_not_checked": 9,
    "a_new_block_changes_nothing": 20,
    "blocked_peers_are_let_in": 20,
    "a_drained_pipe_is_not_noticed": 21,
    "nothing_is_handed_over": 71,
    "a_failed_blob_is_not_tried_again": 55,
    "what_waits_for_its_audit_is_forgotten_with_the_run": 52,
}
"""Late seeds that once found a bug, which are tried first. If one goes stale, replace it."""


def plans_until_found(seeds: int) -> int | None:
    """Return how many plans it takes until one fails."""
    return next((seed + 1 for seed in range(seeds) if run_plan(draw_plan(seed)).failure), None)


def failing_plan(bug: str, seeds: int) -> Plan | None:
    """Return a plan that fails, trying at most ``seeds`` plans."""
    likely = LIKELY_SEEDS.get(bug, 0)
    order = [likely, *(seed for seed in range(seeds) if seed != likely)][:seeds]
    return next((plan for plan in map(draw_plan, order) if run_plan(plan).failure), None)


def test_there_are_enough_bugs_to_say_something() -> None:
    assert len(BUGS) - len(RARE) >= 20
    assert set(BUGS) >= RARE


def test_every_bug_patches_code_that_exists() -> None:
    """Otherwise only the campaign would notice that a rare bug's method was renamed."""
    outdated = []
    for name, plant in BUGS.items():
        with pytest.MonkeyPatch.context() as patch:
            try:
                plant(patch)
            except AttributeError:
                outdated.append(name)
    assert outdated == []


@pytest.mark.parametrize("name", sliced([name for name in BUGS if name not in RARE], 2))
def test_a_planted_bug_is_found(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    BUGS[name](monkeypatch)
    assert failing_plan(name, SEEDS_QUICK) is not None


@pytest.mark.campaign
def test_nearly_all_planted_bugs_are_found_in_a_campaign() -> None:
    runs_by_bug: dict[str, int | None] = {}
    for name, plant in BUGS.items():
        with pytest.MonkeyPatch.context() as patch:
            plant(patch)
            runs_by_bug[name] = plans_until_found(SEEDS)
        print(f"{name}: {runs_by_bug[name] or 'not found'}", flush=True)
    missed = [name for name, runs in runs_by_bug.items() if runs is None]
    assert len(missed) <= (1 - FOUND_SHARE) * len(BUGS), missed


def test_a_claim_that_was_taken_back_and_is_still_believed_shows(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    everybody = tuple(itertools.permutations(range(3), 2))
    plan = Plan(
        seed=1,
        peers=3,
        hops_max=2,
        follows=everybody,
        links=((0, 1), (1, 2)),
        roles={},
        posts=(5, 5, 5),
        faults=(Fault(8.0, "detour", 1, 2, 20),),
    )
    assert run_plan(plan).failure is None
    BUGS["a_lower_claim_is_not_believed"](monkeypatch)
    assert (run_plan(plan).check or "").startswith("same")


def test_a_failing_plan_is_shrunk(monkeypatch: pytest.MonkeyPatch) -> None:
    BUGS["a_new_block_changes_nothing"](monkeypatch)
    plan = failing_plan("a_new_block_changes_nothing", 200)
    assert plan is not None
    small = shrink(plan)
    assert run_plan(small).check == run_plan(plan).check
    assert len(small.faults) <= 10 < len(plan.faults)


def test_planted_bugs_are_gone_afterwards() -> None:
    assert run_plan(draw_plan(1), Tally()).failure is None
