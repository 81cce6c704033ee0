"""A feature's warnings reach ``health`` and ``doctor``, and make neither fail."""

import asyncio
import json
import subprocess
import sys
from typing import Any

import forking
import pytest

from lichen.api.doctor import titles_of
from lichen.node.runtime.feature import Check, Feature
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.anyio


async def lichen(service: Service, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "lichen", "--home", str(service.home.directory), *arguments]
    options = {"input": "", "capture_output": True, "text": True, "check": True, "timeout": 60}
    return await asyncio.to_thread(forking.run, command, **options)


async def test_a_feature_warns_although_it_is_not_in_use(open_peer: Any) -> None:
    found: list[Finding] = []
    check = Check("battery", "Battery", "data", lambda _service: found)
    feature = Feature("power", "Power", {}, {}, is_used=lambda _service: False, warnings=[check])
    async with open_peer("ana", has_lan=False, has_pubs=False) as service:
        service.features = (*service.features, feature)
        assert json.loads((await lichen(service, "health", "--json")).stdout) == {"status": "ok"}

        found.append(Finding("battery", "warn", "The battery is low.", "Charge it."))
        health = await lichen(service, "health")
        assert health.stdout == "ok\n"
        assert "The battery is low. Charge it." in health.stderr
        assert "The battery is low." in (await lichen(service, "doctor")).stdout
        assert titles_of(service)["battery"] == "Battery"
