"""Lichen composes no empty object in public. Those of others are signed, with a warning."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest
from go_ssb import is_verifiable
from hypothesis import given
from hypothesis import strategies as st
from structlog.testing import capture_logs

from lichen import Peer
from lichen.feed.circles import CIRCLE
from lichen.feed.empty_objects import WARNING, has_empty_object, without_empty_objects
from lichen.node.interface.app import App

CLEAN = {"type": "test", "list": [], "text": "{}", "items": [0, None]}
GIVEN = CLEAN | {"items": [0, {}, None], "outer": {"inner": {}}}
VALUES = st.recursive(
    st.sampled_from([None, 0, "", "{}"]),
    lambda inner: st.lists(inner) | st.dictionaries(st.sampled_from("ab"), inner),
    max_leaves=6,
)


@given(VALUES)
def test_only_what_go_ssb_rejects_is_changed(value: Any) -> None:
    content = {"type": "test", "value": value}
    changed = without_empty_objects(content)
    assert is_verifiable(changed)
    assert (changed != content) == has_empty_object(content) == (not is_verifiable(content))
    private = content | {"recps": ["@"]}
    assert without_empty_objects(private) is private


def test_only_built_in_apps_and_features_lose_them(visit: Any) -> None:
    async def scene(site: Any) -> None:
        service = site.service
        key = (await site.call("publish", {"type": CIRCLE, "name": "Choir"}))["key"]
        await site.receive()
        service.apps = [*service.apps, App("chess", "lichen_chess")]
        for app, signed in ("", CLEAN), ("market", CLEAN), ("chess", GIVEN):
            peer = service.peer_for(app)
            with capture_logs() as logged:
                await peer.publish([GIVEN, lambda _made: GIVEN])
                await peer.circles.publish(GIVEN, peer.circles.get(key))
            assert site.own_messages()[-3:] == [signed, signed, signed | {"circle": key}]
            assert [entry["detail"] for entry in logged] == [WARNING] * 2 * (signed is GIVEN)

    visit(scene)


def test_the_library_and_the_server_warn(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    async def scene() -> None:
        async with Peer(tmp_path) as peer:
            await peer.publish_many([CLEAN, GIVEN | {"recps": [peer.id]}])
            assert WARNING not in caplog.text
            for key in (await peer.publish(GIVEN)).key, *await peer.publish_many([GIVEN]):
                assert (await peer.get(key)).content == GIVEN
                assert key in caplog.text
            assert caplog.messages.count(WARNING) == 2

    asyncio.run(scene())


def test_the_command_warns_once_and_succeeds(lichen: Any, tmp_path: Path) -> None:
    home = ("--home", str(tmp_path / "home"))
    assert lichen("whoami", *home).code == 0
    contents = json.dumps([CLEAN, GIVEN, GIVEN]).encode()
    for options in ["--dry-run"], []:
        ended = lichen("publish", "--json", *home, *options, stdin=contents)
        assert (ended.code, len(ended.lines)) == (0, 3)
        assert json.loads(ended.err)["warning"].startswith("Content 2 has an empty object.")
