"""The rules of silence, exclusion and keys in a group."""

import random
from itertools import product
from math import inf
from typing import Any

import pytest

from lichen.feed.boxes.groups import GroupId
from lichen.feed.boxes.later_keys import SWITCH, LaterKey, encode_keys, parse_keys
from lichen.feed.group_access import (
    ADD,
    EXCLUDE,
    INIT,
    Access,
    Record,
    Rules,
    Visibility,
    read_access,
    silenced,
    superfluous,
)
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import msg_id_from_bytes
from lichen.feed.statements import Statement

ANA, BEN, CY, MAL, NEW, ZED = (generate_identity(bytes([n]) * 32).id for n in range(6))
GROUP = GroupId("%" + "A" * 43 + "=.cloaked")


class Street:
    """Ana's group and its circle with Ben, Cy and Mal. Sequences rise across all feeds."""

    def __init__(self) -> None:
        self.records: list[Record] = []
        self.write(ANA, INIT)
        self.write(ANA, ADD, people=[ANA, BEN, CY, MAL])
        self.id = self.last = self.write(ANA, "circle", add=[BEN, CY, MAL])

    def write(self, author: FeedId, kind: str, under: str = "", **content: Any) -> MsgId:
        sequence = len(self.records) + 1
        key = msg_id_from_bytes(sequence.to_bytes(32))
        statement = Statement(key, author, sequence, {"type": kind, **content}, GROUP)
        self.records.append(Record(statement, under))
        return key

    def enter(self, **changes: Any) -> None:
        self.last = self.write(ANA, "circle", circle=self.id, after=self.last, **changes)

    def remove_mal(self) -> None:
        self.enter(remove=[MAL], until={MAL: 3})
        self.enter(key="one", until={})

    @property
    def access(self) -> Access:
        return read_access(random.Random(1).sample(self.records, len(self.records)))

    def visibility(
        self, author: FeedId, kind: str = "post", at: int = 99, under: str = ""
    ) -> Visibility:
        return self.access.rules.visibility(author, at, under, kind)


@pytest.fixture
def street() -> Street:
    return Street()


def test_an_exclusion_counts_only_of_its_author_or_with_the_minutes(street: Street) -> None:
    street.enter(remove=[BEN])
    street.write(MAL, EXCLUDE, people=[ANA, BEN])
    street.write(CY, EXCLUDE, people=[ANA, CY])
    assert street.access.left == {CY}
    street.remove_mal()
    assert street.access.left == {CY, MAL}
    assert street.access.unannounced() == [MAL]
    street.write(ANA, EXCLUDE, people=[MAL])
    assert street.access.unannounced() == []


@pytest.mark.parametrize("founder", [ANA, MAL])
def test_another_circle_silences_nobody(street: Street, founder: FeedId) -> None:
    street.write(founder, "circle", remove=[BEN], until={BEN: 0}, key="theirs")
    assert street.visibility(BEN) is Visibility.SHOWN
    assert street.access.keys == ()


def test_a_removal_for_good_keeps_the_past_and_cannot_be_undone(street: Street) -> None:
    street.remove_mal()
    street.enter(add=[MAL])
    assert street.visibility(MAL, at=3) is Visibility.SHOWN
    assert street.visibility(MAL, at=4) is Visibility.SILENCED
    assert street.visibility(MAL, "circle-member") is Visibility.IGNORED
    assert street.access.served_by(ANA) == [BEN, CY]


def test_only_people_whom_a_member_invited_can_ask_to_join(street: Street) -> None:
    street.remove_mal()
    street.write(BEN, ADD, people=[NEW])
    street.write(MAL, ADD, people=[ZED])
    street.write(ZED, ADD, people=[ZED])
    assert street.visibility(NEW, "circle-member") is Visibility.SHOWN
    assert street.visibility(NEW) is Visibility.SILENCED
    assert street.visibility(ZED, "circle-member") is Visibility.UNINVITED


def test_who_loses_the_vote_is_silenced_only_by_the_next_key(street: Street) -> None:
    street.remove_mal()
    street.enter(remove=[CY])
    assert street.visibility(CY) is Visibility.SHOWN
    street.enter(key="two", until={CY: 50})
    assert street.visibility(CY, at=50) is Visibility.SHOWN
    assert street.visibility(CY, at=51) is Visibility.SILENCED


def test_a_feed_has_one_key_at_a_time(street: Street) -> None:
    street.write(BEN, SWITCH, key="one")
    street.write(BEN, SWITCH, key="two")
    street.write(BEN, SWITCH, "one", key="")
    assert street.visibility(BEN, at=3) is street.visibility(BEN, under="one") is Visibility.SHOWN
    for at, key in (3, "one"), (99, ""), (99, "two"):
        assert street.visibility(BEN, "poll-close", at, key) is Visibility.VOID
    assert street.visibility(BEN, "position") is Visibility.SILENCED


def test_a_deputy_admits_anybody_but_the_removed(street: Street) -> None:
    street.remove_mal()
    street.enter(deputy=BEN)
    street.write(BEN, "circle", continues=street.id, add=[NEW, MAL])
    street.write(CY, "circle", continues=street.id, add=[ZED])
    assert [feed for feed in (NEW, MAL, ZED) if not street.visibility(feed)] == [NEW]
    assert (street.access.served_by(BEN), street.access.served_by(CY)) == ([NEW], [])
    street.write(BEN, ADD, people=[ZED, MAL])
    assert street.access.served_by(BEN) == [NEW, ZED]
    street.enter(deputy=CY)
    assert street.visibility(NEW) is Visibility.SHOWN
    street.enter(remove=[BEN])
    assert street.visibility(NEW) is not Visibility.SHOWN
    assert street.access.served_by(BEN) == []


def test_the_newcomers_of_a_removed_deputy_stay_once_a_member_has_followed(street: Street) -> None:
    street.enter(deputy=BEN)
    new = street.write(BEN, "circle", continues=street.id, add=[NEW])
    street.enter(remove=[BEN])
    street.remove_mal()
    assert NEW not in street.access.members()
    street.write(CY, "circle-member", circle=new, joined=True)
    assert NEW in street.access.members()
    assert street.visibility(NEW) is Visibility.SHOWN


def test_a_key_that_a_deputy_has_replaced_is_not_awaited(street: Street) -> None:
    street.enter(deputy=BEN)
    street.write(BEN, "circle", continues=street.id, add=[NEW], remove=[CY], replaces={NEW: CY})
    assert CY not in (*street.access.awaited(), *street.access.served_by(ANA))
    street.enter(deputy=None)
    assert CY in street.access.awaited()


def test_a_removed_steward_of_a_continuation_admits_nobody(street: Street) -> None:
    street.enter(deputy=BEN)
    new = street.write(BEN, "circle", continues=street.id, add=[MAL], steward=MAL)
    street.remove_mal()
    street.write(MAL, "circle", circle=new, after=new, add=[ZED])
    assert street.access.members() == [ANA, BEN, CY]
    assert street.visibility(ZED) is Visibility.UNINVITED


def test_the_rules_do_not_depend_on_superfluous_records(street: Street) -> None:
    street.remove_mal()
    street.write(MAL, SWITCH, key="")
    street.write(BEN, SWITCH, key="one")
    needed = [*street.records]
    kinds = (SWITCH, ADD, EXCLUDE, "circle", "circle-member", "poll-close")
    rest = [street.write(MAL, kind, key="two", people=[ZED], circle=street.id) for kind in kinds]
    assert superfluous(street.records, street.access.rules) == rest
    assert read_access(needed).rules == street.access.rules


def test_the_inviter_sends_the_keys_if_a_newcomer_cannot_know_the_steward(street: Street) -> None:
    street.remove_mal()
    street.write(BEN, ADD, people=[ZED])
    street.enter(add=[NEW, ZED])
    assert street.access.served_by(BEN) == []
    street.enter(steward=NEW)
    assert street.access.served_by(BEN) == [ZED]


@pytest.mark.parametrize("junk", [None, 1.5, "", [[]], {"a": {}}, {MAL: -1}, True])
def test_malformed_records_change_nothing(street: Street, junk: Any) -> None:
    names = ("key", "until", "remove", "people", "circle", "continues", "deputy", "reads")
    for kind in ("circle", "circle-member", "poll-close", SWITCH, ADD, EXCLUDE):
        street.write(MAL, kind, **dict.fromkeys(names, junk))
    assert street.visibility(BEN) is street.visibility(MAL) is Visibility.SHOWN


def test_a_silenced_answer_loses_its_texts(street: Street) -> None:
    street.write(MAL, "position", reason="rude", guest="rude", details={"choice": 1})
    left = silenced(street.records[-1].statement)
    assert left is not None
    assert left.is_silenced
    assert left.content == {"type": "position", "guest": "?", "details": {"choice": 1}}
    assert [silenced(record.statement) for record in street.records[:3]] == [None] * 3


def test_a_secret_is_another_key_in_another_group() -> None:
    key = LaterKey(GROUP, bytes(32))
    (content,) = encode_keys([key], [], ANA)
    assert parse_keys(content) == [key]
    (copied,) = parse_keys({**content, "group": GROUP.replace("A", "E")})
    assert copied.hash != key.hash
    assert copied.recipient != key.recipient


def test_rules_give_the_same_visibilities_as_far_as_they_are_said_to_agree() -> None:
    ranges: list[Any] = [
        {},
        {BEN: {"": (1, 2), "a": (3, inf)}},
        {BEN: {"": (1, 3), "a": (4, inf)}},
        {BEN: {"": (1, 2), "b": (3, inf)}},
        {BEN: {"": (1, 2), "a": (3, 4), "b": (5, inf)}},
    ]
    limits: list[Any] = [{}, {BEN: 3}, {BEN: inf}]
    people = frozenset[FeedId](), frozenset({BEN})
    kinds = [*product(("", "a", "b"), ("post", "position", "circle-member"))]
    every = [Rules(*fields) for fields in product(ranges, limits, (0, inf), people, people)]
    judged = [
        (rules, [[rules.visibility(BEN, no, *kind) for kind in kinds] for no in range(1, 7)])
        for rules in every
    ]
    for (old, before), (new, after) in product(judged, repeat=2):
        last = int(min(old.agrees_until(new, BEN), 6))
        assert before[:last] == after[:last]
    assert Rules(ranges[1]).agrees_until(Rules(ranges[4]), BEN) == 4
    assert Rules(ranges[1]).agrees_until(Rules(ranges[4]), CY) == inf
