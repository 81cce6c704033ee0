"""A pub whose identity followed the station and blocked the listener before it became a pub.

The release has adopted these two as a member and a ban. The operator has then banned Fay.
"""

from contextlib import closing
from pathlib import Path
from typing import Any

import apsw
import pytest
from releases import Release, since
from replay import LOOPBACK, Machine, until

from lichen.api.pause import SENTENCES

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("release", since("f7ebb7a9"), ids=str)
def test_bans_hold_until_the_operator_lifts_them(release: Release, machine: Machine) -> None:
    ids = release.ids

    def run(*words: str) -> Any:
        return machine.outputs("old-pub", words)[0]

    def new_contents() -> list[Any]:
        messages = run("log", "--author", ids["old_pub"])[ids["old_pub_sequence"] :]
        return [message["value"]["content"] for message in messages]

    def has_feed_of_pub(home: str, address: str) -> bool:
        """Return whether a peer gets the pub's messages when it follows the pub and syncs."""
        machine.outputs(home, ["follow", ids["old_pub"]])
        with machine.peer(home) as peer:
            peer.answer_call("lichen.sync", {"peers": [address]})
            return bool(peer.call("getVectorClock").get(ids["old_pub"]))

    with machine.server("old-pub", "pub", "start", *LOOPBACK) as pub:
        address = pub.started["address"]
        assert [member["id"] for member in run("pub", "members")] == [ids["station"]]
        bans = {ban["id"]: ban["comment"] for ban in run("pub", "bans")}
        assert bans == {ids["listener"]: "", ids["fay"]: "Noise"}
        assert has_feed_of_pub("station", address)
        assert not has_feed_of_pub("listener", address)

        # This is the only new message, so the start has neither repeated nor undone anything.
        run("pub", "unban", ids["listener"])
        (unblock,) = until(new_contents)
        assert (unblock["contact"], unblock["blocking"]) == (ids["listener"], False)
        assert has_feed_of_pub("listener", address)


def _contacts_after_start(machine: Machine, home: str, ids: dict[str, Any]) -> dict[str, Any]:
    """Start a pub, and return the ``following`` of each contact message that it signs then."""

    def new_contents() -> list[Any]:
        (messages,) = machine.outputs(home, ["log", "--author", ids["old_pub"]])
        return [message["value"]["content"] for message in messages[ids["old_pub_sequence"] :]]

    # The pub publishes its name after its members.
    with machine.server(home, "pub", "start", *LOOPBACK, "--name", "The new pub"):
        until(lambda: any(content["type"] == "about" for content in new_contents()))
    return {content["contact"]: content["following"] for content in new_contents()[:-1]}


def _run_sql(database: Path, sql: str) -> None:
    """Change a database as 0.5.0 would, which recorded no unpublished changes."""
    with closing(apsw.Connection(str(database))) as db:
        db.execute(sql)


@pytest.mark.parametrize("release", [Release("f7ebb7a9")], ids=str)
def test_a_removal_just_before_the_upgrade_is_published(release: Release, machine: Machine) -> None:
    _run_sql(machine.folder / "old-pub" / "pub.db", "DELETE FROM members")
    contacts = _contacts_after_start(machine, "old-pub", release.ids)
    assert contacts == {release.ids["station"]: False}


@pytest.mark.parametrize("release", [Release("f7ebb7a9")], ids=str)
def test_an_old_copy_of_the_database_undoes_nothing(release: Release, machine: Machine) -> None:
    """The backups of 0.5.0 lack ``pub.db``, and a copy of that file lacks its newest rows."""
    ids = release.ids
    copy = (machine.folder / "old-pub" / "pub.db").rename(machine.folder / "pub.db")
    _run_sql(copy, "DELETE FROM members; DELETE FROM bans WHERE comment = 'Noise'")
    backup = str(machine.folder / "pub-backup")
    machine.outputs("old-pub", ["backup", backup, "--with-secret"])
    machine.outputs("restored-pub", ["restore", backup], ["allow-publishing", SENTENCES["guard"]])
    copy.rename(machine.folder / "restored-pub" / "pub.db")

    assert _contacts_after_start(machine, "restored-pub", ids) == {}
    members, bans = machine.outputs("restored-pub", ["pub", "members"], ["pub", "bans"])
    assert [member["id"] for member in members] == [ids["station"]]
    assert {ban["id"] for ban in bans} == {ids["listener"], ids["fay"]}
