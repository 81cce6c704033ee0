"""Drafts last until they are published: per form, per window, and across a restart."""

import asyncio
import html
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.node.interface.paths import segment_of
from lichen.web.forms import FormDeduplicator

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def form_of(page: str) -> dict[str, str]:
    """Return the hidden fields of the form that has a draft."""
    form = re.search(r"<form [^>]*data-keep=.*?</form>", page, re.DOTALL)
    assert form is not None
    fields = re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', form[0])
    return {name: html.unescape(value) for name, value in fields}


def restart(site: Any) -> None:
    """Forget which forms were answered, as a restart of the peer does."""
    site.server.application._forms = FormDeduplicator()


def kept(site: Any) -> list[str]:
    """Return what is stored of all typed fields."""
    drafts = site.service.store.local.drafts.all()
    return sorted(draft.text for key, draft in drafts.items() if not key.endswith(" writer"))


def test_two_forms_keep_two_drafts_and_both_are_found(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        first, second = [form_of((await site.get("/write")).text) for _ in range(2)]
        await site.post("/draft", {**first, "text": "first words", "channel": "#bread"})
        await site.post("/draft", {**second, "text": "second words"})
        page = (await site.get("/write")).text
        assert ">\nsecond words</textarea>" in page
        link = re.search(r'href="([^"]+)"><bdi>first words', page)
        assert link is not None
        page = (await site.get(link[1])).text
        assert ">\nfirst words</textarea>" in page
        assert 'value="#bread"' in page
        assert form_of(page)["draft"] == first["draft"]
        anew = (await site.get("/write?anew")).text
        assert ">\n</textarea>" in anew
        assert "first words" in anew
        assert "second words" in anew
        await site.post("/write", {**first, "text": "first words"})
        page = (await site.get("/write")).text
        assert "first words" not in page
        assert ">\nsecond words</textarea>" in page

    visit(scene)


def test_a_draft_for_one_channel_is_not_shown_for_another(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        fields = form_of((await site.get("/write?channel=bread")).text)
        await site.post("/draft", {**fields, "text": "six loaves", "channel": "bread"})
        for path, is_shown in (
            ("/write?channel=Bread", True),
            ("/write", True),
            ("/write?channel=garden", False),
        ):
            page = (await site.get(path)).text
            assert (">\nsix loaves</textarea>" in page) is is_shown, path
            assert "six loaves" in page

    visit(scene)


def test_a_stale_form_does_not_overwrite_the_draft(visit: Visit) -> None:
    """Without scripts two windows can show one draft."""

    async def scene(site: Any) -> None:
        first = form_of((await site.get("/write")).text)
        look = await site.post("/write", {**first, "text": "one", "act": "preview"})
        here, there = form_of(look.text), form_of((await site.get("/write")).text)
        assert here["draft"] == there["draft"]
        await site.post("/write", {**here, "text": "one, here", "act": "preview"})
        await site.post("/write", {**there, "text": "one, there", "act": "preview"})
        assert kept(site) == ["one, here", "one, there"]

    visit(scene)


def test_a_profile_is_kept_until_it_is_saved_or_given_up(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        await site.receive(anna)
        for feed, typed in (
            (site.own, {"name": "Maren", "description": "I mend\nclocks."}),
            (anna.id, {"name": "Anna next door"}),
        ):
            path = f"/people/{segment_of(feed)}/edit"
            fields = form_of((await site.get(path)).text)
            await site.post("/draft", {**fields, **typed})
            page = (await site.get(path)).text
            assert "it is not saved yet" in page
            assert f'value="{typed["name"]}"' in page
            assert typed.get("description", "") in page
            gone = await site.post(path, {**form_of(page), "act": "forget"})
            assert typed["name"] not in (await site.get(gone.headers["location"])).text
            await site.post("/draft", {**fields, **typed})
            assert (await site.post(path, {**fields, **typed})).status_code == 303
            assert "it is not saved yet" not in (await site.get(path)).text
        assert site.service.store.local.drafts.all() == {}

    visit(scene)


def test_a_refused_form_is_kept_although_the_page_is_left(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        site.service.shell.is_guarded = True
        path = f"/people/{segment_of(site.own)}/edit"
        typed = {"name": "Maren", "description": "I mend clocks."}
        assert (
            await site.post(path, {**form_of((await site.get(path)).text), **typed})
        ).status_code == 400
        assert "I mend clocks." in (await site.get(path)).text
        await site.post("/welcome/name", {"name": "Maren H."})
        assert 'value="Maren H."' in (await site.get("/welcome")).text
        fields = form_of((await site.get("/write")).text)
        assert (await site.post("/write", {**fields, "text": "hello"})).status_code == 400
        assert ">\nhello</textarea>" in (await site.get("/write")).text

    visit(scene)


@pytest.mark.parametrize("has_restarted", [False, True])
def test_a_resubmitted_form_publishes_once(has_restarted: bool, visit: Visit) -> None:
    async def scene(site: Any) -> None:
        fields = {**form_of((await site.get("/write")).text), "text": "once", "act": "publish"}
        first = await site.post("/write", fields)
        if has_restarted:
            restart(site)
        again = await site.post("/write", fields)
        assert again.headers["location"] == first.headers["location"]
        assert len(site.own_messages()) == 1
        # A draft sent by a page that is being closed is not saved either.
        assert (await site.post("/draft", fields)).status_code == 200
        assert site.service.store.local.drafts.all() == {}
        # A new form can publish the same text again.
        await site.post("/write", {**fields, **form_of((await site.get("/write")).text)})
        assert [post["text"] for post in site.own_messages()] == ["once", "once"]
        await site.post("/write", {**fields, "text": "something else"})
        assert len(site.own_messages()) == 3

    visit(scene)


def test_drafts_of_an_earlier_version_are_resumed(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        await site.receive(anna)
        local = site.service.store.local
        for draft_key, text in (("new", "an old post"), (root, "an old reply")):
            await asyncio.wrap_future(local.drafts.save(draft_key, text, 1.0))
        for path, text in (
            ("/write", "an old post"),
            (f"/thread/{segment_of(root)}", "an old reply"),
        ):
            page = (await site.get(path)).text
            assert f">\n{text}</textarea>" in page
            assert (await site.post("/write", {**form_of(page), "text": text})).status_code == 303
        assert local.drafts.all() == {}

    visit(scene)


@pytest.mark.parametrize("field", ["text", "warning", "description"])
def test_two_devices_go_on_saving_without_overwriting(visit: Visit, field: str) -> None:
    async def scene(site: Any) -> None:
        path = f"/people/{segment_of(site.own)}/edit" if field == "description" else "/write"
        computer = form_of((await site.get(path)).text)
        await site.post("/draft", {**computer, field: "begun"})
        phone = form_of((await site.get(path)).text)
        for typed in ("begun, phone", "begun, phone again"):
            await site.post("/draft", {**phone, field: typed})
            assert kept(site) == [typed], "the phone continues the draft"
        for typed in ("begun, computer", "begun, computer again"):
            await site.post("/draft", {**computer, field: typed})
            await site.post("/draft", {**phone, field: "begun, phone last"})
            assert kept(site) == [typed, "begun, phone last"]
        await site.post("/draft", {**computer, field: ""})
        assert kept(site) == ["begun, phone last"]

    visit(scene)
