"""A key that was used elsewhere: the warning, the progress, and the typed override."""

import asyncio
import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from home_notices import told_on_home

from lichen.api.client import OfflineClient
from lichen.api.pause import SENTENCES
from lichen.apps.circles import api as circles
from lichen.apps.circles.polls import actions
from lichen.feed.message import FeedState
from lichen.gossip.effects import SaveGuard
from lichen.node.interface.paths import segment_of
from lichen.node.signing.status import DUTIES_WAIT, GUARD_WAITS
from lichen.program.commands import allow_publishing as identity

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]

OVERRIDE_WORDS = SENTENCES["guard"]


def test_it_is_reported_wherever_one_publishes(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        await site.receive(anna)
        person = f"/people/{segment_of(anna.id)}"
        paths = ("/write", f"/thread/{segment_of(root)}", "/people", person, f"{person}/edit",
                 f"/people/{segment_of(site.own)}/edit", "/welcome", "/")  # fmt: skip
        await site.post("/welcome", {})
        for is_guarded in (False, True):
            site.service.shell.is_guarded = is_guarded
            for path in paths:
                page = (await site.get(path)).text
                assert ("Publishing is paused" in page) is is_guarded, path
                assert ('href="/publishing"' in page) is is_guarded, path
                assert ("No other computer can be asked yet." in page) is is_guarded, path

    visit(scene)


def test_the_override_takes_the_words_of_the_terminal(visit: Visit) -> None:
    assert OVERRIDE_WORDS == identity.OVERRIDE_WORDS

    async def scene(site: Any) -> None:
        assert "You can publish" in (await site.get("/publishing")).text
        site.service.shell.core._state.own_feed.raise_guard(0.0)
        site.service.shell.is_guarded = True
        page = (await site.get("/publishing")).text
        assert OVERRIDE_WORDS in page
        assert "into two versions for good" in page
        for wrong in ("", "yes", OVERRIDE_WORDS[:-1]):
            refused = await site.post("/publishing", {"words": wrong})
            assert refused.status_code == 400
            assert "nothing has changed" in refused.text
            assert f'value="{wrong}"' in refused.text
            assert site.service.shell.is_guarded
        answer = await site.post("/publishing", {"words": f" {OVERRIDE_WORDS.upper()}. "})
        assert answer.headers["location"] == "/publishing"
        assert "You can publish" in (await site.get("/publishing")).text
        assert (await site.post("/write", {"text": "hello"})).status_code == 303

    visit(scene)


def test_a_copy_and_a_fork_are_reported_on_every_page_until_the_owner_decides(
    visit: Any, tmp_path: Path
) -> None:
    async def original(site: Any) -> None:
        await site.service.publish([{"type": "post", "text": "shared"}])

    async def copied(site: Any) -> None:
        await decide(site, "this data folder is a copy", "This is the only copy")
        store = site.service.store
        (own_post,) = await site.service.publish([{"type": "post", "text": "mine"}])
        rival = site.service.format.create(
            b'{"type":"post"}', site.service.keyring.identity, FeedState(1, own_post.previous), 1.0
        )
        await asyncio.wrap_future(store.ingest([rival]))
        await decide(site, "your messages have split", "continue this branch")
        assert (await site.service.publish([{"type": "post", "text": "mine"}]))[
            0
        ].previous == own_post.key

    async def decide(site: Any, notice: str, sentence: str) -> None:
        for path in ("/people", "/settings", "/publishing"):
            assert notice in (await site.get(path)).text
        banner = (await site.get("/people")).text.partition('id="pause"')[2].partition("</div>")[0]
        assert banner.count("Publishing is paused") == 1
        for page in (await site.get("/status"), await site.post("/write", {"text": "Hello"})):
            assert page.text.count(notice) == 1
            assert 'href="/publishing"' in page.text
        assert (await site.get("/-/health")).json() == {"status": "paused"}
        assert (await site.post("/publishing", {"words": "yes"})).status_code == 400
        await site.post("/publishing", {"words": sentence})
        assert notice not in (await site.get("/settings")).text

    visit(original)
    shutil.copytree((tmp_path / "site").rename(tmp_path / "old"), tmp_path / "site")
    visit(copied)


def test_pages_and_methods_agree_and_home_lists_the_duties(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def says(site: Any, state: str, *sentences: str) -> None:
        client: Any = OfflineClient(site.service)
        publishing = (await client.call("status"))["publishing"]
        assert (publishing["state"], publishing["words"]) == (state, " ".join(sentences))
        assert publishing["words"] in [
            finding["words"] for finding in await client.call("lichen.doctor")
        ]
        welcome, home = (await site.get("/welcome")).text, await site.get("/")
        assert all(sentence in welcome for sentence in sentences)
        assert "Close a question · A bench?" in await told_on_home(site)
        assert ("A secret" in home.text, home.headers["cache-control"]) == (True, "no-store")
        page = await site.get("/publishing")
        assert ("My last words" in page.text, page.headers["cache-control"]) == (True, "no-store")
        assert "My last words" not in str(await client.call("lichen.identityStatus"))

    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        shell = site.service.shell
        for title, is_private in (("A bench?", False), ("A secret", True)):
            circle = (await circles.Create("Mill", is_private).call(client)).id
            await circles.Ask("proposal", title, circle=circle).call(client)
        note = {"type": "post", "text": "My last words", "recps": [site.own]}
        (last,) = await site.service.publish([note])
        shell.is_guarded = True
        monkeypatch.setattr(actions, "now_ms", lambda: last.timestamp + 30 * 86_400_000)
        await says(site, "guarded", GUARD_WAITS, "No other computer can be asked yet.")
        shell._perform(SaveGuard(False, ()))
        await site.post("/publishing", {"last": last.previous})  # from an outdated page
        await says(site, "unconfirmed", DUTIES_WAIT)
        await site.post("/publishing", {"last": last.key})
        assert "Close a question" not in await told_on_home(site)
        assert "Nothing prevents you" in (await site.get("/publishing")).text

    visit(scene)
