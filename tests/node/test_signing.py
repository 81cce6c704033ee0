"""The rules of signing over all facts, and the gate that applies them."""

import asyncio
import re
from itertools import product
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

import lichen
from lichen.node.errors import ApiError
from lichen.node.signing.rules import CERTAIN, Facts, Reason, Request, why_not_sign
from lichen.node.signing.source import Source

FLAGS = [name for name in Facts.__struct_fields__ if name != "question"]
ALL_FACTS = [
    Facts(question=question, **dict(zip(FLAGS, values, strict=True)))
    for question in (None, "elsewhere", "removals")
    for values in product((False, True), repeat=len(FLAGS))
]
EASIEST = Request(is_requested=True, is_for_group=False, is_about_members=True)


def test_a_key_that_may_have_signed_elsewhere_signs_nothing() -> None:
    harmless = {"awaits_owner", "repeats_removal", "is_member"}
    for facts in ALL_FACTS:
        if why_not_sign(facts, EASIEST) is None:
            assert {name for name in FLAGS if getattr(facts, name)} <= harmless
            assert facts.question != "elsewhere"


def test_a_certain_reason_does_not_depend_on_the_request() -> None:
    hardest = Request(is_duty=True, minutes="lacking")
    for facts in ALL_FACTS:
        if (reason := why_not_sign(facts, hardest)) in CERTAIN:
            assert why_not_sign(facts, EASIEST) is reason


def test_after_a_return_only_a_requested_duty_signs() -> None:
    facts = Facts(awaits_owner=True)
    assert why_not_sign(facts, Request(is_duty=True)) is Reason.AWAITS_OWNER
    assert why_not_sign(facts, Request(is_duty=True, is_requested=True)) is None


@pytest.mark.anyio
async def test_a_fact_that_changes_after_the_refresh_still_counts(open_peer: Any) -> None:
    class Late(Source):
        is_guarded = False

        def add_facts(self, facts: Facts) -> Facts:
            return replace(facts, is_guarded=self.is_guarded)

        async def refresh(self, request: Request) -> Request:
            asyncio.get_running_loop().call_soon(setattr, self, "is_guarded", True)
            return request

    async with open_peer("ana", listens=False) as ana:
        ana.gate.register(Late())
        with pytest.raises(ApiError, match="Publishing is paused"):
            await ana.publish([{"type": "post", "text": "Hello"}])
        assert ana.store.log.received(ana.keyring.id) == 0


def test_only_the_gate_has_the_store_sign() -> None:
    source = Path(lichen.__file__).parent
    callers = [
        path.relative_to(source).as_posix()
        for path in source.rglob("*.py")
        if re.search(rb"store\.publish\(", path.read_bytes())
    ]
    assert callers == ["node/signing/gate.py"]
