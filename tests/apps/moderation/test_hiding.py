"""The pure rule of what is hidden."""

from typing import Any

import pytest

from lichen.lab.world.peers import lab_feed_id
from lichen.people.mutes import Choices, Mute, has_word, hidden_people, parse_choices, plain_words

ME, TROLL, *OTHERS = map(lab_feed_id, range(102))


@pytest.mark.parametrize(("followed", "needed"), [(3, 3), (14, 3), (15, 4), (49, 4), (50, 8)])
def test_only_followed_people_count_towards_the_threshold(followed: int, needed: int) -> None:
    follows = frozenset(OTHERS[:followed])
    strangers = OTHERS[50:]
    assert not hidden_people(ME, follows, Choices(), {TROLL: OTHERS[: needed - 1] + strangers})
    causes = hidden_people(ME, follows, Choices(), {TROLL: OTHERS[:needed] + strangers})
    assert set(causes[TROLL].by) == set(OTHERS[:needed])


def test_own_choices_come_before_those_of_others() -> None:
    follows = frozenset(OTHERS[:5])
    friend = OTHERS[4]
    exempt = OTHERS[9]
    blockers = dict.fromkeys((ME, TROLL, friend, exempt), OTHERS[:4])
    chosen = Choices({TROLL: Mute()}, lists=frozenset(OTHERS[:1]), shown=frozenset({exempt, TROLL}))
    causes = hidden_people(ME, follows, chosen, blockers)
    assert {feed: cause.kind for feed, cause in causes.items()} == {TROLL: "mute"}


@pytest.mark.parametrize(
    ("word", "content", "is_found"),
    [
        ("cat", {"text": "My _CAT_!"}, True),
        ("cat", {"text": "Educate cats"}, False),
        ("Straße zu", {"contentWarning": "STRASSE\r\n zu"}, True),
        ("c++", {"title": "C++20"}, True),
        ("#bread", {"channel": "Bread"}, True),
        ("#bread", {"text": "bread"}, False),
        ("選挙", {"text": "明日は選挙です"}, True),
        ("7", {"text": 7, "channel": [7]}, False),
    ],
)
def test_words(word: str, content: Any, is_found: bool) -> None:
    assert has_word(content, [plain_words(word)]) == is_found


def test_odd_facts_count_as_absent() -> None:
    odd: Any = {"": {"state": "muted"}, "a": 7, "b": {"state": "muted", "until": [], "reason": 1}}
    assert parse_choices(lambda _kind: odd, 0) == Choices(words={"b": Mute()})
