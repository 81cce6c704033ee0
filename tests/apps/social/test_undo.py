"""A post from a page is held before it is signed; whatever happens then, its text is not lost."""

import asyncio
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.social import holds
from lichen.apps.social.pages import drafts
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
FORM = {
    "text": "Clay :brick:",
    "warning": "Mud",
    "channel": "oven",
    "emoji": "1",
    "since": "0",
    "once": "a",
}
POST = {"type": "post", "text": "Clay 🧱", "channel": "oven", "contentWarning": "Mud"}


async def hold(site: Any, **fields: str) -> str:
    await site.post("/settings/writing", {"seconds": "300"})
    return str((await site.post("/write?hold", FORM | fields)).headers["location"])


async def press(site: Any, path: str, act: str) -> str:
    return str((await site.post(path, {"act": act}, follow_redirects=True)).text)


def typed_in(page: str) -> list[str]:
    return re.findall(r">\n(.*)</textarea>", page) + re.findall(r'"warning" value="(.*?)"', page)


def texts_kept(site: Any) -> list[str]:
    drafts = site.service.store.local.drafts.all().values()
    return [draft.text for draft in drafts if "Clay" in draft.text]


def test_the_peer_signs_by_itself_what_was_not_undone(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        assert await site.call("social.undoTime") == {"seconds": 10}
        peer = site.service.peer_for("social")
        await holds.Hold("", 0, lambda: peer.publish([{"type": "undone"}])).stop()
        monkeypatch.setattr(holds, "WAIT_S", 0.05)
        path = (await site.post("/write?hold", FORM)).headers["location"]
        while (await site.get(path)).status_code != 303:  # noqa: ASYNC110 (as a browser asks)
            await asyncio.sleep(0.01)
        assert (site.own_messages(), texts_kept(site)) == ([POST], [])
        assert "Too late to undo" in await press(site, path, "undo")

    visit(scene)


def test_undo_gives_the_draft_back(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        path = await hold(site)
        page = (await site.get("/write")).text
        assert path in page
        assert typed_in(page) == ["", ""], "the composer is free for another text"
        for twin in (f"{path}.json", "/write.json"):
            assert "Clay" not in (await site.get(twin)).text
        for _ in range(2):
            assert typed_in(await press(site, path, "undo")) == ["Clay 🧱", "Mud"]
        assert "was not published" in await press(site, path, "now")
        assert path not in (await site.get("/write")).text
        assert site.own_messages() == []

    visit(scene)


def test_a_reply_is_undone_into_its_thread(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        root = (await site.call("social.post", {"text": "Which earth?"}))["message"]["key"]
        path = await hold(site, root=root, answers=root)
        page = (await site.get(f"/thread/{segment_of(root)}")).text
        assert 'action="/write?hold"' in page
        assert path in page
        page = await press(site, path, "undo")
        assert typed_in(page) == ["Clay 🧱", "Mud"]
        assert f'name="answers" value="{root}"' in page

    visit(scene)


def test_a_form_sent_twice_holds_one_text(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        (path,) = set(await asyncio.gather(*(hold(site, once=once) for once in "aabc")))
        await site.post("/draft", FORM)
        assert texts_kept(site) == ["Clay 🧱"]
        await asyncio.gather(press(site, path, "now"), hold(site, once="d"))
        await press(site, path, "now")
        assert (await hold(site, once="e")).startswith("/thread/")
        assert (site.own_messages(), texts_kept(site)) == ([POST], [])
        assert (await hold(site, warning="Dust")).startswith("/write/held/")

    visit(scene)


def test_after_a_restart_it_is_a_draft(visit: Visit) -> None:
    async def before(site: Any) -> None:
        async with run_app_work(site.service):
            await hold(site)
            (held,) = holds.holds_of(site.service.peer_for("social")).values()
        assert not held.is_pending

    async def after(site: Any) -> None:
        page = (await site.get("/write")).text
        assert "Lichen stopped before it was signed." in page
        assert typed_in(page) == ["Clay 🧱", "Mud"]
        await hold(site)
        assert (site.own_messages(), texts_kept(site)) == ([], ["Clay 🧱"])

    visit(before)
    visit(after)


def test_what_was_signed_just_before_a_crash_is_no_draft(visit: Visit) -> None:
    async def before(site: Any) -> None:
        path = await hold(site)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(drafts, "drop", lambda *_: None)
            await press(site, path, "now")

    async def after(site: Any) -> None:
        page = (await site.get("/write")).text
        assert "Your post is published." in page
        assert typed_in(page) == ["", ""]

    visit(before)
    visit(after)


def test_a_failure_at_signing_is_shown_and_loses_nothing(visit: Visit) -> None:
    async def fail(*_: object) -> None:
        raise StoreError("the disk is gone")

    async def scene(site: Any) -> None:
        await site.call("social.post", {"text": "At once"})
        path = await hold(site)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(Service, "publish", fail)
            assert "disk is gone" in await press(site, path, "now")
        assert "disk is gone" in (await site.get("/")).text
        assert typed_in(await press(site, path, "undo")) == ["Clay 🧱", "Mud"]
        assert "disk is gone" not in (await site.get("/")).text

    visit(scene)


def test_bad_input_is_refused_before_the_wait(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        monkeypatch.setattr(holds, "PENDING_MAX", 1)
        await hold(site)
        for text, warning, notice in (
            ("x" * 500_000, "", "characters too long"),
            ("x" * 7750, "w" * 200, "characters too long"),
            ("x", "w" * 201, "at most 200 characters"),
            ("x", "", "Too many posts are waiting."),
        ):
            page = (await site.post("/write?hold", FORM | {"text": text, "warning": warning})).text
            assert notice in page
            assert typed_in(page) == [text, warning]
        for seconds in ("", "-1", "301", "1.5", "9" * 5000):
            assert (await site.post("/settings/writing", {"seconds": seconds})).status_code == 400
        assert (await site.post("/write/held/nothing", {"act": "now"})).status_code == 404

    visit(scene)


def test_programs_and_the_setting_off_publish_at_once(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await site.post("/write", {"text": "As :brick: is", "act": "publish"})
        await site.post("/settings/writing", {"seconds": "0"})
        await site.post("/write?hold", FORM)
        assert site.own_messages() == [{"type": "post", "text": "As :brick: is"}, POST]

    visit(scene)
