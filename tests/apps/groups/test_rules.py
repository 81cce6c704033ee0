"""Parsing the messages of groups, and the rules for replies and names."""

from typing import Any

import pytest

from lichen.apps.groups.content import encode_name, parse_added, parse_name
from lichen.apps.groups.rules import BRANCH_MAX, Claim, branch_of_answer, choose_name
from lichen.feed.posts import PostContent, encode_post_content, parse_post_content
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes

ANNA, BERT = (feed_id_from_bytes(bytes([n]) * 32) for n in range(2))
KEYS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(30)]
GROUP = KEYS[0].replace(".sha256", ".cloaked")
TANGLES = {"group": {"root": KEYS[1], "previous": [KEYS[1]]}}


def test_a_message_is_read_back_as_it_was_written() -> None:
    for post in (
        PostContent("a"),
        PostContent("b", KEYS[0], (KEYS[1],)),
        PostContent("c", KEYS[0], tuple(KEYS[1:4])),
    ):
        assert parse_post_content(encode_post_content(post)) == post


def test_members_of_the_wrong_type_count_as_absent() -> None:
    odd: Any = {"type": "post", "text": 7, "root": [], "branch": [None, KEYS[0]]}
    assert parse_post_content({**odd, "contentWarning": {}}) == PostContent("", None, (KEYS[0],))
    assert parse_post_content({"type": "vote", "text": "a"}) is None


@pytest.mark.parametrize("subject", [KEYS[1], {"link": KEYS[1]}, GROUP])
def test_a_name_may_refer_to_the_id_or_the_root_of_a_group(subject: Any) -> None:
    content: Any = {**encode_name(KEYS[1], " Kin\u202e  folk\x07"), "about": subject}
    assert parse_name({**content, "tangles": TANGLES}, GROUP) == "Kin folk"


@pytest.mark.parametrize(
    "content",
    [
        {"about": KEYS[2], "name": "a"},
        {"about": ANNA, "name": "a"},
        {"name": "a"},
        {"about": GROUP, "name": ["a"]},
        {"about": GROUP, "name": " \x07 "},
        {"about": GROUP, "type": "post", "name": "a"},
    ],
)
def test_an_about_of_something_else_names_no_group(content: Any) -> None:
    assert parse_name({"type": "about", "tangles": TANGLES, **content}, GROUP) is None


def test_the_last_name_counts_until_it_is_taken_back() -> None:
    assert parse_name({"type": "about", "about": GROUP, "name": {"remove": True}}, GROUP) == ""
    assert choose_name([Claim("Kin", 1), Claim("Folk", 3), Claim("", 5)]) == "Folk"
    assert choose_name([Claim("", 5)]) == ""
    assert choose_name([]) == ""


def test_an_addition_to_another_group_is_ignored() -> None:
    content: Any = {
        "type": "group/add-member",
        "version": "v1",
        "groupKey": "A" * 43 + "=",
        "root": KEYS[1],
        "recps": [GROUP, ANNA, BERT],
        "tangles": {**TANGLES, "members": TANGLES["group"]},
    }
    assert parse_added(content, GROUP) == (ANNA, BERT)
    assert parse_added(content, KEYS[2].replace(".sha256", ".cloaked")) == ()
    assert parse_added({**content, "recps": [GROUP, "x"]}, GROUP) == ()


def test_a_reply_branches_from_the_heads_of_its_thread() -> None:
    root, first, second, third = KEYS[:4]
    causes = {root: [], first: [root], second: [root], third: [first, root]}
    assert branch_of_answer(root, causes) == (third, second)
    assert branch_of_answer(root, {}) == (root,)
    many = {root: [], **{key: [root] for key in KEYS[1:]}}
    assert len(branch_of_answer(root, many)) == BRANCH_MAX
