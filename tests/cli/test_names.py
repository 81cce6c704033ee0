"""``lichen name`` and ``lichen names``, against a fake client."""

from typing import Any

from lichen.apps.social.api import Named, SubjectNames, UsedName
from lichen.cli.exits import Exit
from lichen.feed.refs import blob_id_from_bytes, feed_id_from_bytes
from lichen.node.values import to_json
from lichen.sdk import Published

ANNA = feed_id_from_bytes(bytes(32))
BLOB = blob_id_from_bytes(bytes(32))


def test_a_private_name_is_given_and_taken_back(lichen: Any, client: Any) -> None:
    client.answers["social.setPrivateName"] = to_json(Published(content={}))
    assert "everybody" not in lichen("name", "--private", "--dry-run", ANNA, "aunt").err
    lichen("name", "--private", "--remove", ANNA)
    assert lichen("name", "--private", ANNA).code == Exit.USAGE
    assert [options["name"] for (options,) in client.asked("social.setPrivateName")] == [
        "aunt",
        None,
    ]


def test_a_thing_is_found_by_its_name(lichen: Any, client: Any) -> None:
    name = UsedName("map", "circle", 3, [ANNA])
    client.answers |= {
        "social.byName": [],
        "lichen.resolve": [],
        "social.thingsByName": to_json([Named(BLOB, "map")]),
        "social.namesOf": to_json(SubjectNames(BLOB, [name], [])),
        "social.names": {ANNA: "anna"},
    }
    out = lichen("names", "map").out
    assert client.asked("social.namesOf") == [({"id": BLOB},)]
    assert out.startswith("map: used by anna")
    assert out.endswith("and 2 more\n")
