"""Every way of publishing refuses the key of a private file, unless the user confirms."""

import re
from collections.abc import Callable
from html import unescape
from typing import Any
from urllib.parse import quote

import pytest

from lichen.feed.boxes.links import reveals_key
from lichen.node.runtime import key_guard
from lichen.node.runtime.key_guard import KeyRefused

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
BLOB = f"&{'A' * 43}=.sha256"
KEY = f"ab+/{'c' * 38}A="
LINK = f"{BLOB}?unbox={KEY}.boxs"
TEXT = f"> [a.txt]({LINK})"
POST = {"type": "post", "text": TEXT}


@pytest.mark.parametrize(
    "value",
    [
        TEXT,
        quote(LINK, safe=""),
        LINK.replace("=", "\\="),
        LINK.replace("=", "&#61;"),
        LINK.replace("+", " "),
        LINK.replace("&", "%"),
        f"http://127.0.0.1:8990/blob/{'A' * 43}?unbox={quote(KEY, safe='')}",
        {LINK: 1},
        [{"link": BLOB, "query": {"unbox": f"{KEY}.boxs"}}],
        [{"link": BLOB, "key": KEY}],
    ],
)
def test_a_key_is_found_however_it_is_written(value: Any) -> None:
    assert reveals_key({"type": "any", "member": value})
    assert not reveals_key({"type": "any", "member": value, "recps": ["somebody"]})


@pytest.mark.parametrize(
    "value",
    [BLOB, "a link ends in ?unbox=KEY and that is all there is to say about it", {"key": KEY}],
)
def test_other_contents_pass(value: Any) -> None:
    assert not reveals_key({"type": "any", "member": value})


def test_every_method_refuses_until_the_user_confirms_once(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        first = await site.call("publish", {"type": "post", "text": "harmless"})
        for method, argument in [
            ("publish", POST),
            ("lichen.publishMany", [{"type": "post", "text": "harmless"}, POST]),
            ("social.post", {"text": TEXT}),
            ("social.edit", {"id": first["key"], "text": TEXT}),
            ("articles.publish", {"title": "A", "summary": "B", "text": f"`{LINK}`"}),
            ("gatherings.create", {"title": "A", "start": "2040-01-01 10:00", "description": TEXT}),
        ]:
            before = site.own_messages()
            with pytest.raises(KeyRefused) as caught:
                await site.call(method, argument)
            assert KEY not in caught.value.words
            assert site.own_messages() == before
            assert await site.call("lichen.allowPrivateLink", True) is True
            await site.call(method, argument)
            assert site.own_messages() != before
            assert await site.call("lichen.allowPrivateLink") is False
        with pytest.raises(KeyRefused):
            await site.call("social.post", {"text": TEXT, "dryRun": True})
        await site.call("publish", {**POST, "recps": [site.own]})

    visit(scene)


def test_the_permission_runs_out(visit: Visit, monkeypatch: pytest.MonkeyPatch) -> None:
    async def scene(site: Any) -> None:
        await site.call("lichen.allowPrivateLink", True)
        monkeypatch.setattr(key_guard, "ALLOWED_S", -1)
        with pytest.raises(KeyRefused):
            await site.call("publish", POST)

    visit(scene)


def test_a_form_asks_and_loses_nothing(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        form = {"text": TEXT, "act": "publish", "once": "a"}
        confirmation = await site.post("/write", form)
        assert (confirmation.status_code, "Publish with the link" in confirmation.text) == (
            403,
            True,
        )
        held = re.findall(r'type="hidden" name="([^"]*)" value="([^"]*)"', confirmation.text)
        assert {name: unescape(value) for name, value in held} == form
        again = await site.post("/write", {**form, "private-link": "change"})
        assert f"{TEXT}</textarea>" in unescape(again.text)
        assert site.own_messages() == []
        await site.post("/write", {**form, "private-link": "publish"})
        assert [content["text"] for content in site.own_messages()] == [TEXT]

    visit(scene)


def test_settings_choose_what_strangers_are_reported(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        for value, expected in (("on", True), ("off", False)):
            await site.post("/settings", {"strangers": value})
            assert await site.call("lichen.tellStrangers") is expected
            page = await site.get("/settings/privacy")
            assert re.search(f'name="strangers" value="{value}" aria-pressed="true"', page.text)

    visit(scene)
