"""A feature's warnings reach ``health`` and ``doctor``, and leave the status ok."""

import json
from typing import Any

import pytest
from host_reports import run_lichen

from lichen.api.doctor import titles_of
from lichen.node.runtime.feature import Check, Feature
from lichen.node.runtime.feature_hooks import Finding

pytestmark = pytest.mark.anyio


async def test_a_feature_warns_although_it_is_not_in_use(open_peer: Any) -> None:
    findings: list[Finding] = []
    check = Check("battery", "Battery", "data", lambda _service: findings)
    feature = Feature("power", "Power", {}, {}, is_used=lambda _: False, health_checks=[check])
    async with open_peer("ana", has_lan=False, has_pubs=False) as service:
        service.features = (*service.features, feature)
        assert json.loads((await run_lichen(service, "health", "--json")).stdout) == {
            "status": "ok"
        }

        findings.append(Finding("battery", "warn", "The battery is low.", "Charge it."))
        health = await run_lichen(service, "health")
        assert (health.returncode, health.stdout) == (0, "ok\n")
        assert "The battery is low. Charge it." in health.stderr
        assert "The battery is low." in (await run_lichen(service, "doctor")).stdout
        assert titles_of(service)["battery"] == "Battery"
