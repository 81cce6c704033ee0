"""Edits, deletions and reactions in conversations count only for the original's readers."""

import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import apsw
import pytest
from commanding import run_command
from hypothesis import given
from hypothesis import strategies as st

from lichen.api.client import OfflineClient
from lichen.apps.activity import news
from lichen.apps.private import api
from lichen.apps.social.search.view import PrivateSearchView
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.sdk import FoldRow
from lichen.store.views.private import PrivateRevisionsView, PrivateVotesView

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]
DELETION = "drop-content-request"
FILE = f"&{'A' * 43}=.sha256"


def vote(key: str, expression: str = "", value: int = 1) -> dict[str, Any]:
    return {"type": "vote", "vote": {"link": key, "value": value, "expression": expression}}


async def read(site: Any, *people: Any) -> list[Any]:
    request = api.ReadConversation([person.id for person in people])
    return [message async for message in request.stream(OfflineClient(site.service))]


async def found(site: Any, query: str) -> list[str]:
    answer = await site.call("social.search", {"query": f"is:private {query}"})
    return [hit["message"]["key"] for hit in answer["found"]]


def test_only_the_author_revises_and_only_for_the_same_readers(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        cleo = writer(3)
        peer = site.service.peer_for("")
        three = [site.own, anna.id, bert.id]
        key = seal(anna, three, text="heron")
        note = seal(anna, three, type="note", text="heron")
        public = anna.write(type="post", text="heron")
        for change in (
            {"type": "edit", "original": key, "text": "forged"},
            {"type": DELETION, "hash": key},
        ):
            anna.write(change)
            seal(bert, three, **change)
            seal(anna, [site.own], **change)
            seal(anna, [*three, cleo.id], **change)
        seal(anna, three, type=DELETION, hash=public)
        seal(anna, three, type=DELETION, hash=note)
        await site.receive(anna, bert)
        (post,) = await read(site, anna, bert)
        assert (post.text, post.edited, post.deleted) == ("heron", False, False)
        assert peer.private.get(note).content["text"] == "heron"
        assert b"heron" in peer.log.get(public).data
        assert (await found(site, "heron"), await found(site, "forged")) == ([key], [])

        for text in ("stork", "crane"):
            seal(anna, three[::-1], type="edit", original=key, text=text)
        await site.receive(anna)
        (post,) = await read(site, anna, bert)
        assert (post.text, post.edited, post.deleted) == ("crane", True, False)
        assert [await found(site, word) for word in ("heron", "stork", "crane")] == [[], [], [key]]
        (listed,) = await site.call("private.conversations")
        assert (listed["unread"], listed["last"]["text"]) == (1, "crane")

    visit(scene)


def test_a_deleted_text_is_left_only_in_the_raw_message(
    visit: Visit, writer: Any, seal: Any, follow: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(news, "AGE_S_MAX", 1e10)

    async def scene(site: Any) -> None:
        anna = writer(1)
        peer = site.service.peer_for("")
        await follow(site, anna)
        seal(anna, [site.own], text="Hello")
        more = {"contentWarning": "heron", "mentions": [{"link": FILE, "name": "heron"}]}
        key = seal(anna, [site.own], text=f"![heron]({FILE})", **more)
        before = seal(anna, [site.own], type="edit", original=key, text="heron, earlier")
        seal(anna, [site.own], **vote(key))
        seal(anna, [site.own], type=DELETION, hash=key)
        after = seal(anna, [site.own], type="edit", original=key, text="heron, later")
        await site.receive(anna)
        response = (await site.get("/activity/news?after=0&update=0")).json()
        assert response["news"]["count"] == 1
        for version in (key, before, after):
            assert peer.private.get(version).is_deleted
            assert "heron" not in str(peer.private.get(version).content)
        _hello, post = await read(site, anna)
        assert (post.text, post.deleted, post.reactions) == ("", True, None)
        assert await found(site, "heron") == []
        thread = await site.browser.get(f"/thread/{segment_of(key)}", follow_redirects=True)
        assert "Hello" in thread.text
        for page in (thread, await site.get("/private")):
            assert "heron" not in page.text
            assert "A" * 43 not in page.text
        assert "heron" in (await site.call("get", {"id": key, "private": True}))["content"]["text"]

    visit(scene)


def test_each_reader_has_one_reaction(visit: Visit, writer: Any, seal: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        cleo = writer(3)
        peer = site.service.peer_for("")
        three = [site.own, anna.id, bert.id]
        key = seal(anna, three, text="heron")
        seal(bert, three, **vote(key, "😮"))
        seal(bert, three, **vote(key, "Like"))
        await site.receive(bert)  # before the message
        assert peer.private.reactions([key]) == {}
        seal(anna, three, **vote(key, "🌱"))
        seal(anna, [site.own], **vote(key, "other readers"))
        anna.write(vote(key, "public"))
        seal(cleo, [*three, cleo.id], **vote(key, "outsider"))
        await site.receive(anna, cleo)
        assert peer.private.reactions([key]) == {key: {"": [bert.id], "🌱": [anna.id]}}

        await site.call("private.markRead")
        changes = peer.private.changes()
        # Some programs omit the reader from the recipients.
        seal(anna, three, **vote(key, value=0), recps=[anna.id, bert.id])
        await site.receive(anna)
        assert peer.private.changes() > changes
        (post,) = await read(site, anna, bert)
        assert post.reactions == {"": [bert.id]}
        assert [
            conversation["unread"] for conversation in await site.call("private.conversations")
        ] == [0]
        await site.call("social.block", {"id": bert.id})
        assert peer.private.reactions([key]) == {}

    visit(scene)


def test_public_methods_and_routes_encrypt_to_the_same_readers(
    visit: Visit, writer: Any, seal: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        peer = site.service.peer_for("")
        annas_post = seal(anna, [site.own, bert.id], text="Hi")
        closed = seal(anna, [bert.id], text="")
        await site.receive(anna)
        sent = await site.call("private.write", {"people": [anna.id, bert.id], "text": "heron"})
        ours = sent["message"]["key"]
        for method, members, slug in (
            ("edit", {"id": annas_post, "text": "x"}, "refused"),
            ("delete", {"id": annas_post}, "refused"),
            ("edit", {"id": ours, "text": " "}, "usage"),
            ("edit", {"id": ours, "text": "x" * 8000, "dryRun": True}, "invalid"),
            ("edit", {"id": ours, "text": "\ud83d"}, "invalid"),
            ("vote", {"id": ours, "recps": [anna.id], "allowPrivate": True}, "usage"),
            ("vote", {"id": ours, "expression": "two\nlines", "allowPrivate": True}, "usage"),
            ("vote", {"id": ours}, "usage"),
            ("vote", {"id": closed, "allowPrivate": True}, "not-found"),
        ):
            with pytest.raises(ApiError) as refused:
                await site.call(f"social.{method}", members)
            assert refused.value.slug == slug, (method, members)
        for method, members in (
            ("vote", {"id": annas_post, "expression": "🌱", "allowPrivate": True}),
            ("vote", {"id": annas_post, "value": 0}),
            ("edit", {"id": ours, "text": "crane"}),
        ):
            look = await site.call(f"social.{method}", {**members, "dryRun": True})
            done = await site.call(f"social.{method}", members)
            assert peer.private.get(done["message"]["key"]).content == look["content"]
            assert look["content"]["recps"] == sorted([site.own, anna.id, bert.id])
            assert (await site.call(f"social.{method}", members))["already"]
        await site.post(f"/message/{segment_of(annas_post)}/react", {"value": "1"})
        await site.post(f"/message/{segment_of(ours)}/delete", {})
        first, second = await read(site, anna, bert)
        assert (first.reactions, second.deleted) == ({"": [site.own]}, True)
        for method in ("edit", "vote"):
            with pytest.raises(ApiError, match="was deleted"):
                await site.call(
                    f"social.{method}", {"id": ours, "text": "again", "allowPrivate": True}
                )
        assert [type(content) for content in site.own_messages()] == [str] * 6
        assert (await site.get(f"/message/{segment_of(annas_post)}?reactions")).is_redirect

    visit(scene)


def test_commands_change_and_show_a_private_post(tmp_path: Path, writer: Any) -> None:
    def lichen(*arguments: str) -> str:
        ended = run_command(tmp_path / "home", *arguments)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout

    anna = writer(1).id
    key = lichen("post", "--to", anna, "heron").strip()
    lichen("edit", key, "crane")
    lichen("react", key, "🌱")
    head, text, reaction = lichen("private", anna).strip().splitlines()
    assert ("  edited  " in head, text, reaction[:6]) == (True, "    crane", "  [🌱] ")
    assert json.loads(lichen("react", key, "--undo", "--dry-run"))["vote"]["value"] == 0
    lichen("delete", key)
    for output in (lichen("private", anna), lichen("private")):
        assert "deleted by its author" in output
        assert "crane" not in output


FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(2)]
QUERIES = (
    "SELECT * FROM private_votes",
    "SELECT * FROM private_revisions",
    "SELECT * FROM private_search_times",
    *(f"SELECT rowid FROM private_search('word{number}')" for number in range(14)),
)


def row(number: int, feed: int, content: dict[str, Any], original: Any = None) -> FoldRow:
    key = msg_id_from_bytes(bytes([number]) * 32)
    kind = content["type"]
    return FoldRow(number, key, FEEDS[feed], number, 1.0, 2.0, content, kind, original=original)


def folded(*batches: list[FoldRow]) -> list[list[Any]]:
    db = apsw.Connection(":memory:")
    for view in (PrivateVotesView(), PrivateRevisionsView(), PrivateSearchView()):
        db.execute(view.schema)
        for batch in batches:
            view.fold(db, batch)
    return [sorted(db.execute(sql), key=repr) for sql in QUERIES]


@given(
    st.lists(
        st.tuples(st.sampled_from(["vote", "edit", DELETION]), st.integers(0, 1)), max_size=10
    ),
    st.randoms(),
)
def test_order_and_repetition_do_not_matter(written: list[Any], rng: random.Random) -> None:
    rows = [row(feed + 1, feed, {"type": "post", "text": f"word{feed}"}) for feed in (0, 1)]
    for number, (kind, feed) in enumerate(written, 3):
        if kind == "vote":
            content = vote(rng.choice(rows[:2]).key, f"word{number}", rng.randrange(2))
            rows.append(row(number, feed, {**content, "recps": rng.sample(FEEDS, 1)}))
        else:
            rows.append(row(number, feed, {"type": kind, "text": f"word{number}"}, rows[feed]))
    again = [*rows, *rng.sample(rows, len(rows) // 2)]
    rng.shuffle(again)
    middle = len(again) // 2
    assert folded(again[:middle], again[middle:]) == folded(rows)
