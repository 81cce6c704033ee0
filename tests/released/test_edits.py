"""Edits and deletions beside a peer of the release d883760c, and after its update."""

from pathlib import Path

from releases import Release
from replay import Machine

from lichen.apps.private.api import ReadConversation
from lichen.apps.social.api import Edit, History, Thread
from street import Street


def test_the_release_sees_one_edit_and_its_update_sees_all(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", Release("d883760c"))
        post = {"type": "post", "text": "at 7"}
        recps = {"recps": [ana.id, mal.id]}
        our_post, their_post, letter = map(ana.publish, (post, post, post | recps))
        edit = ana.call(Edit(our_post, "at 9")).message
        assert ana.content(edit["value"]["previous"])["type"] == "post-edit"
        ana.publish(
            {"type": "post-edit", "root": their_post, "revisionRoot": their_post, "text": "at 9"}
        )
        ana.publish({"type": "tombstone", "target": letter, **recps})
        street.sync()

        def texts(key: str) -> list[str]:
            return [message["value"]["content"]["text"] for message in mal.call(Thread(key))]

        assert (texts(our_post), texts(their_post)[0]) == (["at 9"], "at 7")
        assert [revision.text for revision in mal.call(History(our_post))] == ["at 9", "at 7"]
        assert [message.text for message in mal.call(ReadConversation([ana.id]))] == ["at 7"]

        street.update(mal)
        assert texts(our_post) == texts(their_post) == ["at 9"]
        assert [message.deleted for message in mal.call(ReadConversation([ana.id]))] == [True]
