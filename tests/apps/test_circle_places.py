"""Groups, conversations, posts, the menu and blocks, as they meet circles and other apps."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from lichen.appkit.private_requests import ListGroups, WritePrivately
from lichen.apps.groups.api import AcceptInvitation, CreateGroup, ListThreads
from lichen.apps.private.api import ListConversations, ReadConversation
from lichen.sdk import N_, App, Composer, Kind
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import Page, Shown, Visit, circle_parts, message_at, segment_of

pytestmark = pytest.mark.slow


TEMPLATES = {
    "parts.html": '{% extends "web/layout.html" %}{% block page %}'
    "{% for part in parts %}{% include part.template %}{% endfor %}{% endblock %}",
    "kind.html": "<p>Riddle no. {{ entry.content.number }}</p>",
}
WARNING = "You are in a circle with them"


async def show_parts(visit: Visit) -> Shown:
    circle = await visit.peer.circles.find(message_at(visit)) if visit.path else None
    parts: list[Any] = await circle_parts(visit, circle)
    faces = {feed: face for part in parts for feed, face in part.data.get("faces", {}).items()}
    return Shown("riddles/parts.html", {"circle": circle, "parts": parts, "faces": faces})


def riddle_path(key: str) -> str:
    return f"/riddles/{segment_of(key)}"


RIDDLES = App(
    name="riddles",
    package="lichen_riddles",
    pages=(Page("/parts", show_parts), Page("/parts/{message}", show_parts)),
    kinds=(
        Kind(
            "riddle",
            N_("Riddle"),
            lambda content: str(content["title"]),
            "riddles/kind.html",
            riddle_path,
            in_groups=True,
        ),
        Kind("riddle-hint", N_("Hint"), lambda _content: "A hint"),
    ),
    composers=(Composer("/riddles/new", N_("Pose a riddle"), "plus", ("group", "conversation")),),
)


@pytest.fixture
def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[RunningPeer]]:
    folder = tmp_path / "lichen_riddles" / "templates"
    folder.mkdir(parents=True)
    (folder.parent / "__init__.py").touch()
    for name, text in TEMPLATES.items():
        (folder / name).write_text(text)
    monkeypatch.syspath_prepend(tmp_path)
    with peers(2, apps=[RIDDLES]) as running:
        yield running


def main_of(peer: RunningPeer, path: str) -> str:
    page = peer.get(path)
    assert page.status == 200
    return page.text.partition("<main")[2].partition("</main>")[0]


def found(steward: RunningPeer, *members: RunningPeer, **fields: Any) -> str:
    """Found a circle whose members have asked and were admitted."""
    circle = steward.publish({"type": "circle", "name": "Mill Lane", **fields}).key
    about = {"circle": circle, "root": circle, **fields}
    for member in members:
        member.publish({"type": "circle-member", "joined": True, **about})
    steward.publish({"type": "circle", "after": circle, "add": [e.id for e in members], **about})
    return circle


def test_another_apps_message_starts_a_thread_in_a_group(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    group = ana.call(CreateGroup("Kin", [bo.id]))
    bo.call(AcceptInvitation(group.id))
    path = f"/groups/{segment_of(group.root)}"
    to = {"recps": [group.id]}
    key = ana.publish({"type": "riddle", "title": "Who <b>flies?", "number": 7, **to}).key
    hint = ana.publish({"type": "riddle-hint", **to}).key
    ana.publish({"type": "riddle", "title": "Part of it", "root": key, **to})
    ana.publish({"type": "unheard-of", **to})
    ana.publish({"type": "git-repo", "name": "on its own pages", **to})

    (summary,) = bo.call(ListGroups())
    assert (summary.unread, summary.last and summary.last.key) == (1, key)
    assert [(thread.root, thread.count) for thread in bo.call(ListThreads(group.id))] == [(key, 1)]
    page = main_of(bo, path)
    assert "Riddle no. 7" in page
    assert f'href="{riddle_path(key)}"' in page
    assert f'action="/riddles/new"><input type="hidden" name="group" value="{group.id}">' in page
    assert "Riddle: Who &lt;b&gt;flies?" in main_of(bo, "/groups")
    assert "Riddle: Who <b>flies?" in bo.run("group", "show", "kin").stdout
    assert bo.get(f"/thread/{segment_of(key)}").path == riddle_path(key)
    assert bo.get(f"{path}/thread/{segment_of(hint)}").status == 404

    thread = bo.post(f"{path}/thread/{segment_of(key)}", {"text": "A heron", "act": "send"}).text
    assert thread.index("Riddle no. 7") < thread.index("A heron")
    assert bo.call(ListGroups())[0].unread == 0
    assert [(thread.root, thread.count) for thread in ana.call(ListThreads(group.id))] == [(key, 2)]

    ana.publish({"type": "riddle", "number": 8, **to})  # its title raises
    assert "Riddle no. 8" in main_of(bo, path)
    bo.call("moderation.block", {"id": ana.id, "private": True})
    assert "Riddle no." not in main_of(bo, path)


def test_a_conversation_can_consist_of_another_apps_message(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    to: dict[str, Any] = {"recps": sorted([ana.id, bo.id])}
    ana.publish({"type": "riddle-hint", **to})
    assert bo.call(ListConversations()) == []
    key = ana.publish({"type": "riddle", "title": "Who flies?", "number": 7, **to}).key
    ana.publish({"type": "riddle-hint", **to})

    (summary,) = bo.call(ListConversations())
    assert (summary.unread, summary.last and summary.last.type) == (1, "riddle")
    assert "Riddle: Who flies?" in main_of(bo, "/private")
    page = main_of(bo, f"/private/{segment_of(ana.id)}")
    assert "Riddle no. 7" in page
    assert f'href="{riddle_path(key)}"' in page
    assert f'name="conversation" value="{" ".join(to["recps"])}"' in page
    assert bo.get(f"/thread/{segment_of(key)}").path == riddle_path(key)
    assert "flies" not in bo.get("/").text + bo.get(f"/people/{segment_of(ana.id)}").text

    bo.call(WritePrivately([ana.id], text="Good morning"))
    bo.call(WritePrivately([ana.id], text="A heron", root=key))
    assert [message.root for message in ana.call(ReadConversation([bo.id]))] == [None, None, key]
    assert len(ana.call(ListConversations())) == 1


def test_a_group_leads_to_its_circle_and_gives_it_a_chat(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    group = ana.call(CreateGroup("Kin", [bo.id]))
    path = f"/groups/{segment_of(group.root)}"
    to = {"recps": [group.id]}
    circle = found(ana, **to)
    link = f'href="/circles/{segment_of(circle)}"'
    assert f'href="{path}/invitation"' in main_of(bo, "/parts")

    accepted = bo.post(f"{path}/invitation", {"act": "accept"})
    assert (accepted.path, link in accepted.text) == (path, True)
    assert "/invitation" not in main_of(bo, "/parts")

    ana.publish({"type": "post", "text": "Supper at eight", **to})
    row = main_of(bo, f"/parts/{segment_of(circle)}")
    assert re.search(rf'href="{path}#new">.*>Supper at eight<.*"count">1<', row, re.DOTALL)
    assert "<h2>Posts" not in row


def test_a_public_circle_shows_the_visible_posts_of_members(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    circle = found(ana)
    page = f"/parts/{segment_of(circle)}"
    assert "All posts" not in main_of(ana, page)
    for author, text in ((ana, "Mine"), (bo, "An outsider's news")):
        author.publish({"type": "post", "text": text, "root": circle})
    assert "Mine" in main_of(ana, page)
    assert "news" not in main_of(ana, page)

    pond = ana.publish({"type": "circle", "name": "Pond", "add": [bo.id]}).key
    page = f"/parts/{segment_of(pond)}"
    for text in ("Fresh news", "A spoiler", "Regretted"):
        last = bo.publish({"type": "post", "text": text, "root": pond}).key
    bo.post(f"/message/{segment_of(last)}/delete", {})
    ana.call("moderation.mute", {"word": "spoiler"})
    assert re.findall(r'dir="auto">([^<]*)</a>', main_of(ana, page)) == ["Fresh news"]
    ana.call("moderation.mute", {"id": bo.id})
    assert "Fresh news" not in main_of(ana, page)


def test_answers_and_minutes_are_no_replies(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    circle = found(ana, bo)
    reply = bo.publish({"type": "post", "text": "Hello", "root": circle, "branch": circle}).key
    for type_ in ("position", "poll-close"):
        bo.publish({"type": type_, "root": circle, "branch": reply})
    assert main_of(ana, f"/thread/{segment_of(circle)}").count("<article") == 2
    answer: Any = ana.call("social.post", {"text": "Welcome", "root": circle})
    assert answer["message"]["value"]["content"]["branch"] in (reply, [reply])


def test_blocking_a_fellow_member_is_preceded_by_a_warning(pair: list[RunningPeer]) -> None:
    ana, bo = pair
    who = segment_of(bo.id)
    pages = (f"/people/{who}", f"/moderation/{who}", f"/moderation/{who}/remove")
    bo.publish({"type": "circle", "name": "Unasked", "add": [ana.id]})
    assert not any(WARNING in main_of(ana, path) for path in pages)
    found(ana, bo)
    assert all(WARNING in main_of(ana, path) for path in pages)
    assert json.loads(ana.run("block", bo.id, "--dry-run", "--json").stdout)
    done = ana.run("block", bo.id)
    assert (done.returncode, WARNING in done.stderr) == (0, True)
    assert "Blocked by you" in main_of(ana, pages[1])
