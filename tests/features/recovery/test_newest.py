"""How the newest own message is described, by which the owner recognises it."""

from lichen.features.recovery.progress import newest_own
from lichen.sdk.testing import peers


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
