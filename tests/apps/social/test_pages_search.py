"""The search page and its method, on a real peer."""

import asyncio
import html
import json
import re
from collections.abc import Callable
from typing import Any
from urllib.parse import parse_qs, quote

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api as circles
from lichen.apps.social.pages import search
from lichen.apps.social.search import results
from lichen.apps.social.search.service import SearchResult, search_messages
from lichen.apps.social.search.view import SearchView
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.store.views.cursors import ViewProgress
from lichen.web.data.readonly import PublicScriptPeer
from lichen.web.frame import folding_state
from lichen.words import words_for

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
Play = Callable[[Any], None]
EVIL = [
    "<script>alert(1)</script> stone",
    '"><img src=x onerror=alert(1)> stone',
    "upon a stone <script>alert(2)</script>",
    "stone <mark>fake</mark> </mark></p>",
    "[stone](javascript:alert(1)) &lt;b&gt;",
    "stone \u202egnirts\x1b[31m {{ 7 * 7 }} {% raw %}",
]


async def page_of(site: Any, query: str, more: str = "") -> str:
    answer = await site.get(f"/search?q={quote(query, safe='')}{more}")
    assert answer.status_code == 200
    return str(answer.text)


def test_messages_are_found_by_their_words(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="Anna Ofen")
        root = anna.write(type="post", text="The wall\n\nEvery **stone** counts", channel="stones")
        anna.write(type="post", text="stone upon stone", root=root)
        await site.receive(anna)
        page = await page_of(site, "stone")
        assert page.count("<mark>stone</mark>") == 3
        assert "in “The wall”" in page
        assert f"/thread/{segment_of(root)}" in page
        assert '<a class="chip" href="/channel/stones">' in page
        people = await page_of(site, "ofen")
        assert "<h2>People</h2>" in people
        assert "Anna Ofen" in people
        assert "No results" in await page_of(site, "unheard")
        assert "No results" in await page_of(site, "author:anna unheard")

    visit(scene)


def test_results_are_not_called_complete_while_indexing(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="stone")
        await site.receive(anna)
        assert "No results</h2>" in await page_of(site, "unheard")
        behind = ViewProgress(SearchView.name, 7, 12_345)
        views = site.service.store.views.__class__
        monkeypatch.setattr(views, "progress", lambda _views: [behind])
        page = await page_of(site, "unheard")
        assert "No results so far" in page
        assert "No results</h2>" not in page
        watched = re.search(r'data-watch="(web.folding[^"]*)">', page)
        assert watched is not None
        assert "7 of 12,345 messages are indexed." in page
        views_asked = parse_qs(watched[1].partition("?")[2])["views"][0]
        monkeypatch.setattr(views, "progress", lambda _views: [ViewProgress("index", 7, 12_345)])
        assert folding_state(site.service, words_for("en"), *views_asked.split(",")) is None, (
            "what the search is not read from may be behind"
        )

    visit(scene)


def test_found_text_is_inert(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="about", about=anna.id, name="<b onclick=x>stone")
        for text in EVIL:
            anna.write(type="post", text=text, channel='<i>"stone')
            anna.write(type="<u>stone", title=text, contentWarning=text)
        await site.receive(anna)
        for query in ("stone", '"stone script"', "stone <script>", "<i>", "author:<b", "OR <mark>"):
            page = await page_of(site, query)
            main = page[page.index("<main") :]
            assert not re.search(r"<(script|img (?!class)|b onclick|i>|u>)", main), query
            assert "javascript:" not in re.sub(r">[^<]*<", "><", main)
            assert main.count("<mark>") == main.count("</mark>")
        page = await page_of(site, "stone")
        assert html.escape("<script>alert(1)</script>") in page
        assert "{{ 7 * 7 }}" in page
        assert "\u202e" not in page
        assert "\x1b" not in page

    visit(scene)


def test_no_text_breaks_a_page(visit: Visit, writer: Any) -> None:
    half = "a" * 29 + "🌿"

    async def scene(site: Any) -> None:
        anna = writer(1)
        # Cut to thirty UTF-16 units, as channels are, its last character is half of one.
        key = anna.write(type="post", text="hello there", channel=half)
        await site.receive(anna)
        await site.call("social.follow", {"id": anna.id})
        thread = f"/thread/{segment_of(key)}"
        for path in ("/", thread, f"/channel/{quote(half)}", "/search?q=hello"):
            page = await site.get(path)
            assert page.status_code == 200, path
            assert "hello" in page.text
        for query in (half, f"channel:{half}", "a\0b", 'author:"a\0b"', "author:a\0b", "\0"):
            await page_of(site, query)
        moved = await site.get(f"/search?q={quote('#' + half)}")
        assert moved.headers["location"] == f"/channel/{'a' * 29}"

    visit(scene)


def test_a_short_word_is_no_beginning_of_an_id(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        keys = [anna.write(type="post", text=f"oh {n}") for n in range(3)]
        await site.receive(anna)
        for key in keys:
            assert "Ids that begin like this" not in await page_of(site, key[1:3])
            assert "Ids that begin like this" in await page_of(site, key[:3])
            assert "Ids that begin like this" in await page_of(site, key[1:5])
        assert "<h2>People</h2>" not in await page_of(site, anna.id[1:4])
        assert "<h2>People</h2>" in await page_of(site, anna.id[:4])

    visit(scene)


def test_the_nearest_stand_first_among_people(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        people = [writer(number) for number in range(1, 14)]
        for person in people:
            person.write(type="about", about=person.id, name="Kim")
        await site.receive(*people)
        friend = max(people, key=lambda person: person.id)
        await site.call("social.follow", {"id": friend.id})
        segments = re.findall(r'class="name" href="/people/([^"]+)"', await page_of(site, "kim"))
        assert segments[0] == segment_of(friend.id)

    visit(scene)


def test_added_operators_are_outside_an_unclosed_phrase(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="two bales")
        await site.receive(anna)
        closed = quote('"two bales" is:reply')
        assert f"/search?q={closed}" in await page_of(site, '"two bales')
        page = await page_of(site, "🌱")
        assert "You can only search for words and numbers" in page
        assert "No results" not in page

    visit(scene)


def test_pages_are_links(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        keys = [anna.write(type="post", text=f"stone {n}") for n in range(45)]
        await site.receive(anna)
        seen: list[str] = []
        path = "/search?q=stone"
        while path:
            page = (await site.get(path)).text
            seen += re.findall(r'class="time" href="/thread/([^#"]+)#', page)
            more = re.search(r'href="([^"]+)" rel="next"', page)
            path = html.unescape(more[1]) if more else ""
        assert seen == [segment_of(key) for key in reversed(keys)]
        for after in ("x", "n1-0-0", "%00"):
            assert (await site.get(f"/search?q=stone&after={after}")).status_code == 200
        assert "No more results" in await page_of(site, "stone", "&after=n0-0-0")

    visit(scene)


def test_an_invalid_query_is_explained(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        page = await page_of(site, "-stone")
        assert "only says what to exclude" in page
        assert 'role="alert"' in page
        assert 'value="-stone"' in page
        assert "No results" not in page
        assert "Private messages" in await page_of(site, "stone is:private")
        for query in ("author:", "a*", '"', "OR", "*", "-", "x " * 90, "type:<b>", "after:2025-99"):
            await page_of(site, query)

    visit(scene)


def test_only_the_page_shows_a_private_match_unasked(visit: Visit) -> None:
    async def scene(site: Any) -> None:
        await site.call("publish", {"type": "post", "text": "marzipan piglet", "recps": [site.own]})
        await site.call("publish", {"type": "post", "text": "rye"})
        page = await page_of(site, "marzipan")
        assert " piglet" in page
        assert "Add is:private" not in page
        twin = (await site.get("/search.json?q=marzipan")).text
        assert "There are results in your private messages." in twin
        assert "piglet" not in twin
        assert "piglet" in (await site.get("/search.json?q=marzipan+is:private")).text
        assert "No results" in await page_of(site, "rye is:private")
        for query, has_private in (("marzipan", True), ("rye", False), ("marzipan -piglet", False)):
            answer = await site.call("social.search", {"query": query})
            assert (answer["hasPrivate"], len(answer["notes"])) == (has_private, has_private)

        app = next(app for app in site.service.apps if app.name == "social")
        seen = await search_messages(PublicScriptPeer(site.service, app), "marzipan")
        assert isinstance(seen, SearchResult)
        assert seen.has_private is None, "a token for public data learns nothing"

    visit(scene)


def test_private_and_public_matches_are_paged_in_one_order(
    visit: Visit, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(results, "WINDOW", 13)

    async def numbers(site: Any, path: str) -> list[int]:
        page = await site.get(path)
        assert page.headers["cache-control"] == "no-store"
        seen = [*map(int, re.findall(r"stone</mark> (\d+)", page.text))]
        more = re.search(r'href="([^"]+)" rel="next"', page.text)
        return seen + (await numbers(site, html.unescape(more[1])) if more else [])

    async def scene(site: Any) -> None:
        for number in range(45):
            readers = {"recps": [site.own]} if number % 3 == 0 or number > 28 else {}
            await site.service.publish([{"type": "post", "text": f"stone {number}", **readers}])
        await site.receive()
        assert await numbers(site, "/search?q=stone") == [*reversed(range(45))]
        assert sorted(await numbers(site, "/search?q=stone+sort:best")) == [*range(45)]

    visit(scene)


def test_a_match_is_named_after_its_circle(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        client = OfflineClient(site.service)
        outsider = writer(1)
        circle = (await circles.Create("<Mill>", True).call(client)).id
        await circles.Ask("proposal", "A ladder?", circle=circle).call(client)
        outsider.write(type="post", text="ladder for sale", circle=circle)
        await site.receive(outsider)
        page = await page_of(site, "ladder")
        assert "for sale" in page
        assert page.count("&lt;Mill&gt;") == page.count("&lt;Mill&gt;</bdi> · Private") == 1
        assert "abstain" not in page
        assert "Mill" not in (await site.get("/search.json?q=ladder")).text

        await site.service.publish([{"type": "post", "text": "my ladder"}] * results.LIMIT_DEFAULT)
        await site.receive()
        page = await page_of(site, "ladder")
        assert page.index("A ladder?") < page.index("my <mark>")
        (more,) = re.findall(r'href="([^"]+)" rel="next"', page)
        page = (await site.get(html.unescape(more))).text
        assert "for sale" in page
        assert "A ladder?" not in page

    visit(scene)


def test_hidden_matches_are_pointed_out(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="marzipan")
        await site.receive(anna)
        await site.call("social.block", anna.id)
        assert "Hidden messages were not searched" in await page_of(site, "marzipan")

    visit(scene)


def test_an_id_in_a_query_does_not_redirect(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        key = anna.write(type="post", text="stone")
        await site.receive(anna)
        assert segment_of(key) in await page_of(site, f"author:{anna.id} stone")
        assert "No results" in await page_of(site, "#bread stone")
        assert (await site.get(f"/search?q={quote('#bread')}")).status_code == 303

    visit(scene)


def test_slow_prefix_matching_does_not_delay_the_page(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    real = search.search_messages

    async def search_then_hurry(*args: Any, **options: Any) -> Any:
        answer = await real(*args, **options)
        monkeypatch.setattr(search, "SLOW_S_MAX", 0.01)  # the search has the same timeout
        return answer

    async def never(*_args: Any) -> list[str]:
        await asyncio.Event().wait()
        raise AssertionError

    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="stone")
        await site.receive(anna)
        monkeypatch.setattr(search, "search_messages", search_then_hurry)
        monkeypatch.setattr(search, "_ids_with_prefix", never)
        assert "<mark>stone</mark>" in await page_of(site, "stone")

    visit(scene)


def test_what_takes_long_can_be_waited_for(
    visit: Visit, writer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    real = search.search_messages

    async def slow(*args: Any, **options: Any) -> Any:
        await asyncio.sleep(0.2)
        return await real(*args, **options)

    async def scene(site: Any) -> None:
        anna = writer(1)
        anna.write(type="post", text="stone")
        await site.receive(anna)
        monkeypatch.setattr(search, "search_messages", slow)
        monkeypatch.setattr(search, "SLOW_S_MAX", 0.01)
        page = await page_of(site, "stone")
        assert "This is taking a while." in page
        (path,) = re.findall(r'href="([^"]+&amp;wait)"', page)
        assert "<mark>stone</mark>" in (await site.get(html.unescape(path))).text

    visit(scene)


# The method


def test_the_method_answers_with_messages_and_excerpts(play: Play, anna: Any) -> None:
    async def scene(village: Any) -> None:
        keys = [anna.write(type="post", text=f"A stone, number {n}") for n in range(3)]
        await village.receive(*anna.messages)
        answer = await village.call("social.search", {"query": "stone", "limit": 2})
        assert len(answer["found"]) == 2
        assert (answer["count"], answer["isCountWhole"], answer["notes"]) == (3, True, [])
        assert (answer["folded"], answer["total"]) == (3, 3)
        first = answer["found"][0]
        assert first["message"]["value"]["author"] == anna.id
        ((begin, end),) = first["excerpt"]["marks"]
        assert first["excerpt"]["text"][begin:end] == "stone"
        options = {"query": "stone", "after": answer["after"]}
        rest = await village.call("social.search", options)
        assert rest["after"] is None
        found_keys = [hit["message"]["key"] for hit in answer["found"] + rest["found"]]
        assert sorted(found_keys) == sorted(keys)
        assert json.dumps(answer)

    play(scene)


def test_the_method_refuses_with_a_hint(play: Play) -> None:
    async def scene(village: Any) -> None:
        for options, reason in (
            ({"query": " "}, "Enter something to search for"),
            ({"query": "a*"}, "too many words"),
            ({"query": "x", "limit": 0}, "whole number"),
            ({"query": "x", "after": "y"}, "not a valid position in a response"),
        ):
            with pytest.raises(ApiError, match=reason) as refused:
                await village.call("social.search", options)
            assert refused.value.slug == "usage"
            assert refused.value.hint or "whole" in reason

    play(scene)


@pytest.mark.parametrize("is_private", [False, True])
def test_questions_circles_and_gatherings_are_found(visit: Visit, is_private: bool) -> None:
    async def scene(site: Any) -> None:
        async def publish(**content: Any) -> Any:
            recps = {"recps": [site.own]} if is_private else {}
            return (await site.call("publish", content | recps))["key"]

        details = {"type": "chooseOne", "choices": ["Lentils", 7, None]}
        poll = await publish(type="poll", title="Supper", body="Saturday", details=details)
        gathering = await publish(type="gathering", title="Picnic")
        expected = {
            "supper saturday lentils": poll,
            "tie": await publish(type="poll-resolution", root=poll, body="A tie", choices=[0]),
            "mill": await publish(type="circle", name="Mill Lane"),
            "picnic": gathering,
            "blankets": await publish(type="about", about=gathering, description="Blankets"),
            "odd": await publish(type="poll", title="Odd", body=[], details={"choices": "x"}),
        }
        await publish(type="about", about=poll, name="Nickname", description="Other")
        await site.receive()
        scope, other = ("is:private", "") if is_private else ("", "is:private")
        for query, key in expected.items():
            hits = (await site.call("social.search", {"query": f"{query} {scope}"}))["found"]
            assert [hit["message"]["key"] for hit in hits] == [key], query
            assert not (await site.call("social.search", {"query": f"{query} {other}"}))["found"]
        assert not (await site.call("social.search", {"query": "nickname is:private"}))["found"]
        assert "<mark>Lentils</mark>" in await page_of(site, f"lentils {scope}")
        link = f'href="/gatherings/{segment_of(gathering)}"'
        assert link in await page_of(site, f"picnic {scope}")

    visit(scene)
