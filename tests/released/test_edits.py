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
        ours, theirs, letter = map(ana.publish, (post, post, post | recps))
        edit = ana.call(Edit(ours, "at 9")).message
        assert ana.content(edit["value"]["previous"])["type"] == "post-edit"
        ana.publish({"type": "post-edit", "root": theirs, "revisionRoot": theirs, "text": "at 9"})
        ana.publish({"type": "tombstone", "target": letter, **recps})
        street.sync()

        def texts(key: str) -> list[str]:
            return [each["value"]["content"]["text"] for each in mal.call(Thread(key))]

        assert (texts(ours), texts(theirs)[0]) == (["at 9"], "at 7")
        assert [each.text for each in mal.call(History(ours))] == ["at 9", "at 7"]
        assert [each.text for each in mal.call(ReadConversation([ana.id]))] == ["at 7"]

        street.update(mal)
        assert texts(ours) == texts(theirs) == ["at 9"]
        assert [each.deleted for each in mal.call(ReadConversation([ana.id]))] == [True]
