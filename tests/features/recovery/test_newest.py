"""How the newest own message is described, by which the owner recognises it."""

import re
from pathlib import Path

from lichen.apps import all_apps
from lichen.features.recovery.progress import newest_own
from lichen.feed.group_access import ADD, EXCLUDE, INIT
from lichen.sdk.testing import peers

FORMATS = Path(__file__).parents[3] / "docs" / "reference" / "messages.md"


def test_an_about_is_described_by_its_subject() -> None:
    with peers(2) as (host, guest):

        def described() -> tuple[object, str]:
            newest = newest_own(guest._service.peer_for(""))
            assert newest
            return newest.kind, newest.text

        key = host.publish({"type": "gathering"}).key
        host.publish({"type": "about", "about": key, "title": "Scuttle camp"})
        guest.publish({"type": "about", "about": key, "attendee": {"link": guest.id}})
        assert described() == ("Gathering", "Scuttle camp")
        guest.publish({"type": "about", "about": guest.id, "name": "moth"})
        assert described() == ("A name, picture or description", "")


def test_no_built_in_type_is_shown_as_it_is_written() -> None:
    documented = {*re.findall(r'type: "([^"]+)"', FORMATS.read_text("utf-8"))}
    types = {ADD, EXCLUDE, INIT, *documented} - {"state"}  # an item of a call, not a message
    for app in all_apps():
        types.update(kind.type for kind in app.kinds)
        types.update(
            *(getattr(view, "types", None) or () for view in (*app.views, *app.private_views))
        )
    assert {"group/join", "git-update"} < types
    with peers(1) as (owner,):
        raw = []
        for message_type in sorted(types):
            key = owner.publish({"type": message_type}).key
            newest = newest_own(owner._service.peer_for(""))
            assert newest
            assert newest.key == key
            if newest.kind == message_type:
                raw.append(message_type)
        assert raw == []
