"""The people of a conversation and the links of a reply."""

from lichen.apps.private.rules import (
    BRANCH_MAX,
    Placed,
    conversation_id,
    others_of,
    parse_people,
    place_of_answer,
)
from lichen.feed.posts import PostContent, encode_post_content, parse_post_content
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.people.rules import believable_ms

ANNA, BERT, CARL = (feed_id_from_bytes(bytes([n]) * 32) for n in range(3))
KEYS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(30)]


def test_a_conversation_is_a_set_of_people() -> None:
    assert conversation_id([ANNA, BERT]) == conversation_id([BERT, ANNA, BERT])
    assert conversation_id([ANNA, BERT]) != conversation_id([ANNA, BERT, CARL])
    assert others_of({BERT, ANNA, CARL}, ANNA) == tuple(sorted([BERT, CARL]))
    assert others_of({ANNA}, ANNA) == (ANNA,)


def test_people_are_the_author_and_all_recipients_however_they_are_written() -> None:
    recps = [BERT, {"link": CARL, "name": "Carl"}, "nobody", 7, None]
    assert parse_people({"recps": recps}, ANNA) == {ANNA, BERT, CARL}
    assert parse_people({}, ANNA) == {ANNA}
    assert parse_people({"recps": BERT}, ANNA) == {ANNA}


def test_what_is_for_a_group_is_in_no_conversation() -> None:
    cloaked = KEYS[0].replace(".sha256", ".cloaked")
    assert parse_people({"recps": [cloaked, BERT]}, ANNA) is None
    assert parse_people({"recps": [f"ssb:identity/group/{'A' * 43}="]}, ANNA) is None


def test_a_message_is_read_back_as_it_was_written() -> None:
    for post in (
        PostContent("a"),
        PostContent("b", KEYS[0], (KEYS[1],)),
        PostContent("c", KEYS[0], tuple(KEYS[1:4])),
    ):
        assert parse_post_content(encode_post_content(post)) == post


def test_members_of_the_wrong_type_count_as_absent() -> None:
    odd = {"type": "post", "text": 7, "root": "x", "branch": [None, KEYS[0]], "contentWarning": []}
    assert parse_post_content(odd) == PostContent("", None, (KEYS[0],))
    assert parse_post_content({"type": "about", "text": "a"}) is None


def test_a_reply_branches_from_the_heads_of_its_thread() -> None:
    root = Placed(KEYS[0])
    first = Placed(KEYS[1], KEYS[0], (KEYS[0],))
    second = Placed(KEYS[2], KEYS[0], (KEYS[0],))
    beside = Placed(KEYS[3])
    messages = [root, first, beside, second]
    assert place_of_answer(messages, second) == (KEYS[0], (KEYS[2], KEYS[1]))
    assert place_of_answer(messages, root) == (KEYS[0], (KEYS[0], KEYS[1], KEYS[2]))
    assert place_of_answer(messages, beside) == (KEYS[3], (KEYS[3],))
    many = [root, *(Placed(key, KEYS[0], (KEYS[0],)) for key in KEYS[1:])]
    assert len(place_of_answer(many, root)[1]) == BRANCH_MAX


def test_a_clock_that_cannot_be_right_is_not_believed() -> None:
    assert believable_ms(1.6e12, 1.7e12) == 1.6e12
    assert believable_ms(1.8e12, 1.7e12) == 1.7e12
    assert believable_ms(5, 1.7e12) == 1.7e12
