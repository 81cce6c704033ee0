"""Drafts of private messages are saved early, encrypted, and never overwritten."""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
HALF = "half a thought about Anna"


def path_to(person: Any) -> str:
    return f"/private/{segment_of(person.id)}"


def form_in(page: Any) -> dict[str, str]:
    """Return what the form of a conversation would send."""
    fields = dict(re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', page.text))
    typed = re.search(r'<textarea id="text"[^>]*>\n(.*?)</textarea>', page.text, re.DOTALL)
    assert typed is not None
    return {**fields, "text": typed[1]}


def test_what_is_typed_is_there_again_until_it_is_sent(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        path = path_to(anna)
        form = form_in(await site.get(path))
        await site.post(f"{path}/draft", {**form, "text": HALF})
        listed = (await site.get("/private")).text
        assert HALF in listed
        again = form_in(await site.get(path))
        assert again["text"] == HALF
        assert form_in(await site.get(path_to(writer(2))))["text"] == ""
        await site.post(f"{path}/draft", {**again, "text": f"{HALF} and more"})
        assert len(drafts(site)) == 1, "it takes the place of the one it continues"
        again = form_in(await site.get(path))
        await site.post(path, {**again, "act": "send"})
        assert drafts(site) == []
        assert form_in(await site.get(path))["text"] == ""
        # The page may save its text once more after it was sent.
        await site.post(f"{path}/draft", again)
        assert drafts(site) == []

    visit(scene)


def drafts(site: Any) -> list[str]:
    return [draft.value["text"] for draft in site.service.peer_for("private").private.drafts.all()]


def test_two_windows_never_overwrite_each_other(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = path_to(writer(1))
        first = form_in(await site.get(path))
        await site.post(f"{path}/draft", {**first, "text": "begun"})
        first_form, second_form = [form_in(await site.get(path)) for _window in range(2)]
        await site.post(f"{path}/draft", {**first_form, "text": "begun here"})
        await site.post(f"{path}/draft", {**second_form, "text": "begun there"})
        # The first window is still open, too.
        await site.post(f"{path}/draft", {**first, "text": "begun anew"})
        assert sorted(drafts(site)) == ["begun anew", "begun here", "begun there"]
        page = (await site.get(path)).text
        other = re.search(r'href="([^"]+)#write" dir="auto">begun here<', page)
        assert other is not None
        assert form_in(await site.get(other[1]))["text"] == "begun here"
        await site.post(f"{path}/draft", {**second_form, "text": " "})
        assert sorted(drafts(site)) == ["begun anew", "begun here"]

    visit(scene)


def test_a_draft_that_was_sent_before_a_restart_is_dropped(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        path = path_to(writer(1))
        form = {**form_in(await site.get(path)), "text": "Once"}
        await site.post(path, {**form, "act": "send"})
        private = site.service.peer_for("private").private
        value = {"people": [writer(1).id], "text": "Once", "since": int(form["since"])}
        private.drafts.save("private left", value, 1.0)
        assert form_in(await site.get(path))["text"] == ""
        assert drafts(site) == []

    visit(scene)


def test_neither_the_text_nor_the_people_can_be_read_on_the_disk(
    visit: Visit, writer: Any, tmp_path: Path
) -> None:
    anna = writer(1)

    async def scene(site: Any) -> None:
        await site.post(f"{path_to(anna)}/draft", {"draft": "a", "text": HALF})
        site.service.peer_for("private").private.drafts.save("odd", {"text": "\ud800"}, 1.0)
        assert "\ufffd" in drafts(site)
        long = await site.post(f"{path_to(anna)}/draft", {"draft": "b", "text": "a" * 60_000})
        assert long.status_code >= 400
        assert "too long for a draft" in long.text
        assert not [
            draft_key for draft_key in site.service.store.local.drafts.all() if anna.id in draft_key
        ]

    visit(scene)
    for file in tmp_path.rglob("*"):
        if file.is_file():
            assert HALF.encode() not in file.read_bytes(), file
            if "local.db" in file.name:
                assert anna.id.encode() not in file.read_bytes()


def test_drafts_of_another_identity_are_unreadable(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        private = site.service.peer_for("private").private
        private.drafts.save("private a", {"text": HALF}, 1.0)
        ((draft_key, draft),) = site.service.store.local.drafts.all().items()
        site.service.store.local.drafts.save(draft_key, "AAAA" + draft.text, 2.0)
        assert private.drafts.all() == []
        assert private.drafts.get("private a") is None
        site.service.store.local.drafts.save(draft_key, "no base64", 2.0)
        assert private.drafts.all() == []

    visit(scene)


def test_only_a_signed_in_browser_gets_the_draft_key(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        response = await site.get("/private/key")
        assert len(response.content) == 32
        assert response.headers["cache-control"] == "no-store"
        await site.post("/leave", {})
        site.browser.cookies.clear()
        refused = await site.get("/private/key")
        assert refused.status_code == 401
        assert response.content not in refused.content

    visit(scene)
