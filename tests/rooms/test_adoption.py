"""Which is newer, a pub's database or its feed: the rule, without a running pub."""

import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest

from lichen.feed.identity import generate_identity
from lichen.gossip.exchange.replication import BLOCK, FOLLOW, UNFOLLOW
from lichen.rooms import adoption
from lichen.rooms.adoption import FeedSummary, Relation
from lichen.rooms.database import ServerDatabase
from lichen.rooms.policy import Role
from lichen.rooms.site import Site
from lichen.store.maintenance.servers import prepare_restored_server
from lichen.store.server_files import PUB_FILE

PUB, ANNA = (generate_identity(bytes([number]) * 32).id for number in (1, 2))
STATES = {FOLLOW: "member", BLOCK: "banned", UNFOLLOW: "stranger"}


def open_pub(folder: Path, kind: str = "pub") -> ServerDatabase:
    db = ServerDatabase(folder / PUB_FILE)
    db.settings.put("site", Site(kind, PUB, "http://localhost", "localhost", 8008))
    return db


@pytest.fixture
def db(tmp_path: Path) -> Iterator[ServerDatabase]:
    """Return a database that has applied ten messages, the last of which follows Anna."""
    with closing(open_pub(tmp_path)) as opened:
        apply(opened, FOLLOW, sequence=10)
        yield opened


def apply(db: ServerDatabase, value: int, *, sequence: int, signed_s: float = 0) -> None:
    adoption.apply_feed(db, FeedSummary(sequence, {ANNA: Relation(value, sequence, signed_s)}))


def state_of_anna(db: ServerDatabase) -> str:
    is_member = db.members.role(ANNA) is not None
    is_banned = db.members.is_banned(ANNA)
    assert not (is_member and is_banned)
    return "member" if is_member else "banned" if is_banned else "stranger"


@pytest.mark.parametrize("first", STATES)
@pytest.mark.parametrize("second", STATES)
def test_each_later_message_overrules_the_database(
    db: ServerDatabase, first: int, second: int
) -> None:
    apply(db, first, sequence=11)
    apply(db, second, sequence=12)
    assert state_of_anna(db) == STATES[second]
    assert (adoption.applied_sequence(db), db.unpublished.numbers()) == (12, {})


@pytest.mark.parametrize("value", STATES)
@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ("ban", "banned"),
        ("remove", "stranger"),
        ("remove add", "member"),
        ("ban unban", "stranger"),
    ],
)
def test_an_unpublished_change_holds_until_it_is_published(
    db: ServerDatabase, changes: str, state: str, value: int
) -> None:
    for change in changes.split():
        getattr(db.members, change)(ANNA)
    apply(db, value, sequence=11)
    assert state_of_anna(db) == state
    db.unpublished.forget(db.unpublished.numbers()[ANNA])
    apply(db, value, sequence=12)
    assert state_of_anna(db) == STATES[value]


def test_a_change_during_publishing_stays_unpublished(db: ServerDatabase) -> None:
    db.members.remove(ANNA)
    published = db.unpublished.numbers()[ANNA]
    db.members.ban(ANNA)
    db.unpublished.forget(published)
    apply(db, UNFOLLOW, sequence=11)
    assert state_of_anna(db) == "banned"


@pytest.mark.parametrize("is_at_once", [True, False], ids=["at once", "one by one"])
@pytest.mark.parametrize(("change", "value"), [("ban", BLOCK), ("remove", UNFOLLOW)])
@pytest.mark.parametrize("signed_after_s", [-60, 60])
def test_a_change_in_a_copy_yields_once_a_later_message_has_published_it(
    db: ServerDatabase, change: str, value: int, signed_after_s: int, is_at_once: bool
) -> None:
    getattr(db.members, change)(ANNA)
    signed_s = time.time() + signed_after_s
    same = {(ANNA, value): signed_s * 1000}
    follow = {(ANNA, FOLLOW): signed_s * 1000}
    if is_at_once:
        follow |= same
    else:
        adoption.apply_feed(db, FeedSummary(11, {ANNA: Relation(value, 11, signed_s)}, {}, same))
    adoption.apply_feed(db, FeedSummary(12, {ANNA: Relation(FOLLOW, 12, signed_s)}, {}, follow))
    assert state_of_anna(db) == ("member" if signed_after_s > 0 else STATES[value])


def test_a_later_ban_ends_the_role_sessions_and_invites(db: ServerDatabase) -> None:
    db.members.add(ANNA, Role.ADMIN)  # a role is no change that the feed lacks
    token = db.sessions.begin(ANNA)
    db.invites.create(ANNA)
    apply(db, FOLLOW, sequence=11)
    assert db.members.role(ANNA) is Role.ADMIN
    apply(db, BLOCK, sequence=12)
    assert (db.members.role(ANNA), db.sessions.owner(token), db.invites.all()) == (None, None, [])


@pytest.mark.parametrize(
    ("sequence", "is_repeated", "state"),
    [(11, False, "banned"), (12, False, "member"), (12, True, "banned")],
    ids=["message in the backup", "message after the backup", "ban after the restore"],
)
def test_a_change_in_a_backup_yields_only_to_messages_after_that_backup(
    db: ServerDatabase, tmp_path: Path, sequence: int, is_repeated: bool, state: str
) -> None:
    db.members.ban(ANNA)
    prepare_restored_server(tmp_path / PUB_FILE, PUB_FILE, own_sequence=11)
    if is_repeated:
        db.members.ban(ANNA)
    apply(db, FOLLOW, sequence=sequence)
    assert state_of_anna(db) == state


@pytest.mark.parametrize(("signed_after_s", "state"), [(-60, "banned"), (60, "member")])
def test_the_time_decides_for_a_ban_that_a_release_made(
    db: ServerDatabase, signed_after_s: int, state: str
) -> None:
    db.members.adopt(ANNA, is_member=False, is_banned=True)
    db.settings.put(adoption.APPLIED, "")
    apply(db, FOLLOW, sequence=11, signed_s=time.time() + signed_after_s)
    assert state_of_anna(db) == state


def test_a_later_profile_yields_to_an_unpublished_one(db: ServerDatabase) -> None:
    adoption.apply_feed(db, FeedSummary(11, profile={"name": "Mill", "description": "Since 2016"}))
    db.settings.change({"name": "Old Mill"})
    adoption.apply_feed(db, FeedSummary(12, profile={"name": "New Mill", "description": "Be kind"}))
    policy = db.settings.policy
    assert (policy.name, policy.description) == ("Old Mill", "Be kind")


def test_a_room_keeps_no_list_of_former_members(tmp_path: Path) -> None:
    with closing(open_pub(tmp_path, "room")) as room:
        room.members.add(ANNA)
        room.members.remove(ANNA)
        assert room.unpublished.numbers() == {}


def test_the_adoption_is_not_logged_but_later_changes_are(db: ServerDatabase) -> None:
    assert (state_of_anna(db), db.unlogged.after(0)) == ("member", [])
    apply(db, UNFOLLOW, sequence=11)
    assert [change.event for change in db.unlogged.after(0)] == ["removed"]
