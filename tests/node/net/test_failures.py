"""Every close reason in the source has a description."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

import lichen
from lichen.node.net.failures import FAILURES

pytestmark = pytest.mark.slow


SOURCE = Path(lichen.__file__).parent
ENDS = {"RemoteProtocolError": 0, "doom": 1, "close": 1, "abort": 0, "_fail": 0}
"""The calls that close a connection, with the position of their reason argument."""


def reasons_in(module: ast.Module) -> Iterator[str]:
    for call in ast.walk(module):
        if not isinstance(call, ast.Call):
            continue
        name = getattr(call.func, "attr", getattr(call.func, "id", ""))
        if name not in ENDS:
            continue
        index = min(ENDS[name], len(call.args) - 1)
        reason = call.args[index] if call.args else None
        if isinstance(reason, ast.Constant) and isinstance(reason.value, str):
            yield reason.value


def test_every_reason_has_a_description() -> None:
    reasons = {
        reason
        for package in ("wire", "gossip", "node", "api", "features")
        for path in (SOURCE / package).rglob("*.py")
        if path.name not in {"client.py", "socket_client.py"}  # only a program hangs up
        for reason in reasons_in(ast.parse(path.read_text("utf-8")))
    }
    assert {"idle", "box-tampered", "stopping", "wants-flood"} <= reasons
    assert not reasons - FAILURES.keys()
