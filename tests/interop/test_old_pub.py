"""A pub that starts in the folder of a real ssb-server keeps its members, bans and name."""

import json
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from lichen_peer import split_line
from lichen_room import LichenRoom
from peers import wait_until

from lichen.api.pause import SENTENCES
from lichen.feed.identity import generate_identity

pytestmark = pytest.mark.slow


IDS = [generate_identity(bytes([number]) * 32).id for number in range(25)]
MEMBERS = IDS[:20]
BLOCKED = IDS[20:22]
(LEFT, SECRET, NEW) = IDS[22:]
DESCRIPTION = "Since 2016.\n\n" + "Be kind. " * 100


def contact(feed: str, **fields: object) -> dict[str, object]:
    return {"type": "contact", "contact": feed, **fields}


def contents(pub: LichenRoom) -> list[Any]:
    lines = run_command(pub.home, "export").stdout.split("\n")[:-1]
    values = (json.loads(split_line(line)[1]) for line in lines)
    return [value["content"] for value in values if value["author"] == pub.feed]


def listed(pub: LichenRoom) -> tuple[set[str], set[str], str]:
    with pub.book() as db:
        members = {member.id for member in db.members.all()}
        return members, {ban.id for ban in db.members.bans()}, db.settings.name


@pytest.fixture
def old(make_peer: Any, tmp_path: Path) -> LichenRoom:
    """Return a pub that is not started yet, in a folder that ssb-server has written."""
    server = make_peer("legacy")
    server.publish_many(
        [
            {"type": "about", "about": server.feed, "name": "First", "description": DESCRIPTION},
            *(contact(feed, following=True, pub=True) for feed in (*IDS[:-2], server.feed)),
            *(contact(feed, blocking=True) for feed in BLOCKED),
            contact(LEFT, following=False),
            contact(SECRET, blocking=True, recps=[server.feed]),
            {"type": "about", "about": server.feed, "name": "The Old Mill"},
            {"type": "about", "about": MEMBERS[0], "name": "Somebody else"},
        ]
    )
    wait_until(lambda: len(server.messages(server.feed)) == 31)
    server.stop()
    pub = LichenRoom(tmp_path / "pub", "pub")
    server.home.rename(pub.home)
    return pub


def test_it_adopts_once_and_signs_nothing_across_kills(old: LichenRoom) -> None:
    with old as pub:
        wait_until(lambda: f"lichen allow-publishing --home {pub.home}" in pub.printed)
        before = contents(pub)
        assert (len(before), listed(pub)) == (31, (set(), set(), "127.0.0.1"))
        assert isinstance(before[-3], str), "the private block is encrypted"
    assert run_command(pub.home, "allow-publishing", SENTENCES["guard"]).returncode == 0

    # The last write of the adoption fails, which leaves what a kill at that moment would.
    with pub.book() as db:
        db._db.run(
            "CREATE TRIGGER stop BEFORE INSERT ON settings WHEN new.name = 'about'"
            " BEGIN SELECT raise(FAIL, 'stopped'); END"
        )
    with pub:
        wait_until(lambda: "pub.db cannot be used" in pub.printed)
    assert (contents(pub), listed(pub)) == (before, (set(), set(), "127.0.0.1"))
    with pub.book() as db:
        db._db.run("DROP TRIGGER stop")

    with pub:
        wait_until(lambda: listed(pub) == (set(MEMBERS), set(BLOCKED), "The Old Mill"))
        run_command(pub.home, "pub", "set", "--name", "The Mill")
        wait_until(lambda: pub.metric("messages") > 31)
    renamed = {"type": "about", "about": pub.feed, "name": "The Mill", "description": DESCRIPTION}
    assert contents(pub) == [*before, renamed]

    run_command(pub.home, "pub", "remove", MEMBERS[0])
    with pub:
        wait_until(lambda: pub.metric("messages") > 32)
    assert contents(pub)[32:] == [contact(MEMBERS[0], following=False, blocking=False, pub=True)]


def test_what_the_operator_sets_while_it_waits_wins(old: LichenRoom) -> None:
    with old as pub:
        with pub.book() as db:
            db.members.ban(MEMBERS[0])
            db.members.add(BLOCKED[0])
            db.members.add(NEW)
            db.settings.change({"members": 5})
        run_command(pub.home, "allow-publishing", SENTENCES["guard"])
        wait_until(lambda: pub.metric("messages") >= 34)
        members = {*MEMBERS[1:], BLOCKED[0], NEW}
        assert listed(pub) == (members, {MEMBERS[0], BLOCKED[1]}, "The Old Mill")
    signed = {content["contact"]: content["following"] for content in contents(pub)[31:]}
    assert signed == {MEMBERS[0]: False, BLOCKED[0]: True, NEW: True}
