"""Lichen and a JavaScript peer read each other's article, tag and edit."""

import json

import pytest
from peers import wait_until
from scenes import SYNC_S_MAX, MakePeer, befriend

pytestmark = pytest.mark.slow


def test_articles_tags_and_edits_go_both_ways(make_peer: MakePeer) -> None:
    lichen = make_peer("lichen")
    other = make_peer("modern")
    befriend(lichen, other)
    lichen.connect(other.address)

    def publish(**content: object) -> str:
        other.publish(content)
        return other.messages(other.feed)[-1][0]

    article = publish(type="blog", title="Walk", summary="", blog=other.add_blob(b"# Hills"))
    post = publish(type="post", text="eight")
    tag = publish(type="tag", version=1)
    publish(type="edit", original=post, text="nine")
    publish(type="about", about=tag, name="walks")
    use = {"type": "tag", "version": 1, "tagged": True, "message": article, "root": tag}
    used = publish(**use, branch=[])
    lichen.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)
    wait_until(
        lambda: lichen.call("articles.get", {"id": article})["text"] == "# Hills", SYNC_S_MAX
    )
    wait_until(lambda: post in str(lichen.call("social.search", {"query": "nine"})), SYNC_S_MAX)

    ours = lichen.call("social.post", {"text": "one"})["message"]["key"]
    lichen.call("social.edit", {"id": ours, "text": "two"})
    lichen.call("tags.set", {"id": article, "tag": "walks"})
    lichen.call("articles.publish", {"title": "Oven", "text": "Clay"})
    other.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)
    *_, edit, tagged, blog = (
        json.loads(text)["content"] for _, text in other.messages(lichen.feed)
    )
    assert edit == {"type": "edit", "original": ours, "text": "two"}
    assert tagged == {**use, "branch": [used]}
    other.want_blob(blog["blog"])
    wait_until(lambda: other.has_blob(blog["blog"]), SYNC_S_MAX)
    assert (blog["type"], blog["title"], other.blob(blog["blog"])) == ("blog", "Oven", b"Clay")
