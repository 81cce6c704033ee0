"""A reply to one message of a thread names that message, and the form shows its author."""

import html
import re
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.social.queries.threads import BRANCH_MAX, count_replies_after
from lichen.apps.social.queries.timeline import home_page
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


Visit = Callable[[Any], None]


def form_of(page: str) -> dict[str, str]:
    """Return the hidden fields of the composer on a page."""
    form = re.search(r'<form class="composer" .*?</form>', page, re.DOTALL)
    assert form is not None
    fields = re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', form[0])
    return {name: html.unescape(value) for name, value in fields}


def link_to_answer(page: str, key: str) -> str:
    link = re.search(rf'id="m-{segment_of(key)}".*?href="([^"]+)#reply"', page, re.DOTALL)
    assert link is not None
    return html.unescape(link[1])


@pytest.mark.parametrize(
    ("answered", "branch"),
    [("early", ["early", "late"]), ("late", "late"), ("root", ["root", "late"])],
)
def test_the_answered_message_is_in_branch(
    answered: str, branch: str | list[str], visit: Visit, writer: Any
) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        bert = writer(2)
        root = anna.write(type="post", text="root")
        early = anna.write(type="post", text="an *early* question", root=root, branch=root)
        late = bert.write(type="post", text="late", root=root, branch=early)
        await site.receive(anna, bert)
        keys = {"root": root, "early": early, "late": late}
        thread = (await site.get(f"/thread/{segment_of(root)}")).text
        assert "Replying to" not in thread
        page = (await site.get(link_to_answer(thread, keys[answered]))).text
        fields = form_of(page)
        assert (fields["root"], fields["answers"]) == (root, keys[answered])
        look = (await site.post("/write", {**fields, "text": "hello", "act": "preview"})).text
        for markup in (page, look):
            assert "Replying to <a" in markup
            if answered == "early":
                assert ">an early question</blockquote>" in markup
        sent = await site.post("/write", {**form_of(look), "text": "hello"})
        assert sent.status_code == 303
        (post,) = site.own_messages()
        expected = keys[branch] if isinstance(branch, str) else [keys[name] for name in branch]
        assert (post["root"], post["branch"]) == (root, expected)

    visit(scene)


def test_switching_to_a_thread_reply_keeps_the_text(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        first = anna.write(type="post", text="one", root=root, branch=root)
        second = anna.write(type="post", text="two", root=root, branch=first)
        await site.receive(anna)
        fields = form_of(
            (await site.get(f"/thread/{segment_of(first)}?answer={segment_of(first)}")).text
        )
        back = await site.post("/write", {**fields, "text": "half a thought", "act": "thread"})
        assert site.own_messages() == []
        page = (await site.get(back.headers["location"])).text
        assert ">\nhalf a thought</textarea>" in page
        assert "Replying to" not in page
        assert "answers" not in form_of(page)
        await site.post("/write", {**form_of(page), "text": "half a thought"})
        assert site.own_messages()[-1]["branch"] == second

    visit(scene)


def test_a_draft_remembers_whom_it_answers(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        reply = anna.write(type="post", text="one", root=root, branch=root)
        await site.receive(anna)
        path = f"/thread/{segment_of(root)}"
        fields = form_of((await site.get(f"{path}?answer={segment_of(reply)}")).text)
        await site.post("/draft", {**fields, "text": "to one"})
        assert form_of((await site.get(path)).text)["answers"] == reply
        other = form_of((await site.get(f"{path}?answer={segment_of(root)}")).text)
        assert other["answers"] == root, "what was pressed last counts"
        for wrong in ("x", "%", segment_of(reply)[:-1]):
            assert "answers" not in form_of((await site.get(f"{path}?answer={wrong}")).text)

    visit(scene)


def test_an_answer_in_a_side_thread_stays_there(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        aside = anna.write(type="post", text="aside", root=root, branch=root)
        inner = anna.write(type="post", text="inner", root=aside, fork=root, branch=aside)
        await site.receive(anna)
        page = (await site.get(f"/thread/{segment_of(aside)}?side")).text
        for answered, branch in ((inner, inner), (aside, None)):
            fields = form_of((await site.get(link_to_answer(page, answered))).text)
            await site.post("/write", {**fields, "text": "here"})
            post = site.own_messages()[-1]
            assert (post["root"], post["fork"]) == (aside, root)
            assert post["branch"] == branch or post["branch"][0] == answered

    visit(scene)


def test_a_thread_with_many_heads_can_be_answered(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        anna = writer(1)
        root = anna.write(type="post", text="root")
        # An author's second reply follows their first, so each head needs another author.
        others = [writer(number) for number in range(2, 2 * BRANCH_MAX + 5)]
        ends = [other.write(type="post", text="end", root=root, branch=root) for other in others]
        await site.receive(anna, *others)
        for query in ("", f"?answer={segment_of(ends[0])}"):
            fields = form_of((await site.get(f"/thread/{segment_of(root)}{query}")).text)
            assert (await site.post("/write", {**fields, "text": "all"})).status_code == 303
        whole, to_one_end = site.own_messages()
        assert sorted(whole["branch"]) == sorted(ends[-BRANCH_MAX:])
        assert to_one_end["branch"][0] == ends[0]
        assert len(to_one_end["branch"]) == BRANCH_MAX

    visit(scene)


def test_a_deleted_reply_is_not_unread_and_its_form_warns(visit: Visit, writer: Any) -> None:
    async def scene(site: Any) -> None:
        async def counts() -> tuple[int, int, int, bool]:
            peer = site.service.peer_for("social")
            return (
                home_page(peer, site.own).cards[0].unread_count,
                count_replies_after(peer, site.own, root, 0),
                (await site.call("activity.list", {}))["unread"]["reply"],
                "new-word" in (await site.get("/")).text,
            )

        anna = writer(1)
        root = (await site.service.publish([{"type": "post", "text": "Mine"}]))[0].key
        reply = anna.write(type="post", text="Oops", root=root)
        await site.receive(anna)
        assert await counts() == (1, 1, 1, True)
        anna.write(type="tombstone", target=reply)
        await site.receive(anna)
        assert await counts() == (0, 0, 0, False)

        path = f"/thread/{segment_of(root)}"
        warning = "its author has deleted"
        page = (await site.get(path)).text
        assert "new-word" not in page
        assert warning not in page
        assert warning in (await site.get(f"{path}?answer={segment_of(reply)}")).text
        await site.call("social.delete", {"id": root})
        assert warning in (await site.get(path)).text

    visit(scene)
