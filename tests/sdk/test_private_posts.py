"""The order of the posts in a conversation or in a thread of a group."""

from hypothesis import given
from hypothesis import strategies as st

from lichen.appkit.private_posts import causal_order
from lichen.feed.message import MsgId
from lichen.feed.refs import msg_id_from_bytes

KEYS = [msg_id_from_bytes(bytes([n]) * 32) for n in range(8)]
keys = st.sampled_from(KEYS)


def test_a_reply_follows_its_parent_and_the_others_keep_their_order() -> None:
    root, answer, later, other = KEYS[:4]
    assert causal_order({later: [root, answer], answer: [root], root: [], other: []}) == KEYS[:4]
    assert causal_order({root: [], other: [], answer: [root]}) == [root, other, answer]


@given(st.dictionaries(keys, st.lists(keys, max_size=3)))
def test_no_message_is_lost_or_doubled_whatever_it_claims(causes: dict[MsgId, list[MsgId]]) -> None:
    assert sorted(causal_order(causes)) == sorted(causes)
