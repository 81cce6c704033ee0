"""The backups of the room and the pub, each made while it ran.

Ben is a member of both and Cleo a moderator, and Dan is banned. The pub has a picture, and has
deleted another file. Ben has an alias in the room.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from releases import Release, since
from replay import LOOPBACK, Machine, Server

from lichen.api.pause import SENTENCES

pytestmark = [pytest.mark.slow, pytest.mark.parametrize("release", since("f2fa3fa7"), ids=str)]


@contextmanager
def restored(release: Release, machine: Machine, kind: str) -> Iterator[Server]:
    """Run a restored server, after checking what rooms and pubs have in common."""
    ids = release.ids
    machine.outputs("restored", ["restore", f"{kind}-backup"])
    with machine.server("restored", kind, "start", *LOOPBACK) as server:
        members, bans, (invite,), (settings,) = machine.outputs(
            "restored", *([kind, name] for name in ("members", "bans", "invites", "set"))
        )
        assert server.started["id"] == ids[kind]
        roles = {member["id"]: member["role"] for member in members}
        assert roles == {ids["ben"]: "member", ids["cleo"]: "moderator"}
        assert [(ban["id"], ban["comment"]) for ban in bans] == [(ids["dan"], "Advertising")]
        assert (settings["name"], settings["invites"]) == ("Village", 7)
        assert invite["note"] == "Neighbours"
        assert server.http.get("/" + ids[f"{kind}_invite"].split("/", 3)[3]).status_code == 200
        assert "Harvest is in September." in server.http.get("/notice/news").text
        yield server


def test_the_room_is_restored(release: Release, machine: Machine) -> None:
    with restored(release, machine, "room") as room:
        assert room.http.get("/alias/ben?encoding=json").json()["userId"] == release.ids["ben"]
        assert "cloud" in str(machine.outputs("restored", ["room", "names"]))


def test_the_pub_is_restored(release: Release, machine: Machine) -> None:
    ids = release.ids
    feeds = [["log", "--author", ids[name], "--limit", "500"] for name in ("pub", "ben")]
    own_messages, bens_messages = machine.outputs("pub", *feeds)
    with restored(release, machine, "pub"):
        machine.outputs(
            "restored",
            ["allow-publishing", SENTENCES["guard"]],
            ["blob", "get", ids["blob"], "--output", "copy.png"],
        )
        # A file that is merely absent could still be refused, so there would be something to do.
        ((again,),) = machine.outputs("restored", ["pub", "delete", ids["deleted_blob"], "--yes"])
        assert again["isEmpty"]
        assert machine.outputs("restored", *feeds) == [own_messages, bens_messages]
    assert len(bens_messages) >= ids["clock"][ids["ben"]]
    picture, copy = (machine.folder / name for name in ("picture.png", "copy.png"))
    assert copy.read_bytes() == picture.read_bytes()
    machine.outputs("restored", ["fsck", "--full", "--blobs"])
