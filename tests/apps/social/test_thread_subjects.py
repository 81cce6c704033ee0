"""A thread says what was answered, whatever the type of its root."""

import re
from collections.abc import Awaitable, Callable
from html import unescape
from typing import Any

import pytest
from structlog.testing import capture_logs

from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Callable[[Any], Awaitable[None]]], None]


def text_in(page: str, tag: str) -> str:
    match = re.search(rf"<{tag}\b[^>]*>(.*?)</{tag}>", page, re.DOTALL)
    assert match is not None
    return unescape(match[1]).replace("\u2068", "").replace("\u2069", "")


async def thread_page(site: Any, root: str) -> str:
    answer = await site.get(f"/thread/{segment_of(root)}?answer={segment_of(root)}")
    assert answer.status_code == 200
    return str(answer.text)


def test_heading_and_quote_say_what_the_root_is(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        about = anna.write(type="about", about=anna.id, name="Anna")
        bert.write(type="about", about=bert.id, name="<b>Bert")
        short = f"{about[:8]}…"
        contents: dict[str, dict[str, Any]] = {
            "Anna followed <b>Bert": {"type": "contact", "contact": bert.id, "following": True},
            "Anna blocked <b>Bert": {"type": "contact", "contact": bert.id, "blocking": True},
            "Anna stopped following or blocking <b>Bert": {"type": "contact", "contact": bert.id},
            "Anna changed their profile": {"type": "about", "about": anna.id, "description": "Hi"},
            f"Anna reacted to {short}": {"type": "vote", "vote": {"link": about, "value": 1}},
            "Anna subscribed to #rye": {"type": "channel", "channel": "rye", "subscribed": True},
            "Anna announced the public server a.example": {
                "type": "pub",
                "address": {"host": "a.example"},
            },
            "Anna chose the web address an on a server": {"type": "room/alias", "alias": "an"},
            "Gathering": {"type": "gathering"},
            "Best flour?": {"type": "poll", "title": "Best flour?"},
            "A message of the type “chess_invite”": {"type": "chess_invite"},
        }
        roots = {subject: anna.write(content) for subject, content in contents.items()}
        await site.receive(anna, bert)
        for subject, root in {**roots, "Anna chose the name Anna": about}.items():
            page = await thread_page(site, root)
            assert (text_in(page, "h1"), text_in(page, "blockquote")) == (subject, subject)
            assert "<b>Bert" not in page

    visit(scene)


def test_a_card_names_whom_a_follow_is_about(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        bert.write(type="about", about=bert.id, name="Bert")
        root = anna.write(type="contact", contact=bert.id, following=False)
        await site.receive(anna, bert)
        await site.call("social.post", {"text": "Why?", "root": root})
        assert f'blocking <a class="name" href="/people/{segment_of(bert.id)}"><bdi>Bert' in (
            (await site.get("/")).text
        )

    visit(scene)


def test_a_gathering_has_the_title_that_its_host_gave_last(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        root = anna.write(type="gathering")
        anna.write(type="about", about=root, title="Oven party")
        anna.write(type="about", about=root, title="Oven supper")
        anna.write(type="about", about=root, location="Yard")
        bert.write(type="about", about=root, title="Cancelled")
        await site.receive(anna, bert)
        await site.call("social.post", {"text": "I bring rye", "root": root})
        assert text_in(await thread_page(site, root), "h1") == "Oven supper"
        assert ">Oven supper</bdi></a>" in (await site.get("/")).text

    visit(scene)


def test_a_malformed_root_is_shown_by_its_type(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        members = ("contact", "about", "vote", "channel", "address", "alias", "name", "attendee")
        roots = [
            anna.write({"type": kind, **dict.fromkeys(members, value)})
            for kind in ("contact", "about", "vote", "channel", "pub", "room/alias")
            for value in (None, [1], {"link": 1, "host": []}, {"link": "@<i>"}, "@<i>")
        ]
        await site.receive(anna)
        with capture_logs() as logs:
            for root in roots:
                page = await thread_page(site, root)
                assert text_in(page, "h1")
                assert "<i>" not in page
        assert not logs

    visit(scene)
