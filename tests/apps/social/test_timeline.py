"""Cards are ordered by the last post of a followed person, and each thread appears once."""

import random
from typing import Any

import pytest

from lichen.apps.social.api import Reason
from lichen.apps.social.queries import cards, timeline
from lichen.apps.social.queries.entries import Gap
from lichen.apps.social.queries.timeline import channel_page, count_fresh, home_page, profile_page
from lichen.feed.refs import msg_id_from_bytes, msg_key_bytes
from lichen.people.network import SocialNetwork
from lichen.sdk.entries import Entry, read_entry

pytestmark = pytest.mark.slow


NOWHERE = msg_id_from_bytes(b"\x11" * 32)


def post(person: Any, text: str = "text", **members: Any) -> Any:
    return person.write(type="post", text=text, **members)


def reply(person: Any, root: Any, text: str = "reply", **members: Any) -> Any:
    return person.write(type="post", text=text, root=root, branch=root, **members)


def threads_on(page: Any) -> list[Any]:
    return [card.thread for card in page.cards]


def test_home_has_what_i_and_those_i_follow_wrote(viewer: Any, anna: Any, bert: Any) -> None:
    viewer.relate("follow", anna)
    followed = post(anna)
    stranger = post(bert)
    own = post(viewer.me)
    viewer.receive(anna, bert, viewer.me)
    page = home_page(viewer.store, viewer.id)
    assert threads_on(page) == [own, followed]
    assert stranger not in threads_on(page)
    assert page.older_before is None
    assert page.newest_no == viewer.number(own)
    assert page.cards[0].reason == Reason("wrote", (viewer.id,))


def test_empty_home(viewer: Any, anna: Any) -> None:
    post(anna)
    viewer.receive(anna)
    assert home_page(viewer.store, viewer.id) == cards.Timeline((), None, 0)
    assert count_fresh(viewer.store, viewer.id, 0) == 0


def test_only_replies_by_followed_people_bump(viewer: Any, anna: Any, bert: Any, carl: Any) -> None:
    viewer.relate("follow", anna, carl)
    old = post(anna, "old")
    new = post(anna, "new")
    viewer.receive(anna)
    reply(bert, old)
    viewer.receive(bert)
    assert threads_on(home_page(viewer.store, viewer.id)) == [new, old]
    answer = reply(carl, old)
    viewer.receive(carl)
    page = home_page(viewer.store, viewer.id)
    assert threads_on(page) == [old, new]
    assert page.cards[0].newest_no == viewer.number(answer)
    assert page.cards[0].reason == Reason("replied", (carl.id,))
    assert page.cards[0].reply_count == 2


def test_thread_of_a_stranger_is_there_when_somebody_followed_replied(
    viewer: Any, anna: Any, bert: Any
) -> None:
    viewer.relate("follow", anna)
    root = post(bert)
    reply(anna, root)
    viewer.receive(bert, anna)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert card.thread == root
    assert card.root.feed == bert.id


def test_a_blocked_feed_neither_starts_nor_bumps_nor_shows(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    viewer.relate("follow", anna, carl)
    viewer.relate("block", bert)
    hidden = post(bert, "spite")
    visible = post(anna, "shown")
    reply(carl, hidden)
    reply(bert, visible, "spite")
    last = reply(carl, visible, "kind")
    viewer.receive(anna, bert, carl)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert card.thread == visible
    assert [entry.key for entry in card.replies] == [last]
    assert (card.reply_count, card.hidden_count) == (1, 1)
    assert count_fresh(viewer.store, viewer.id, 0) == 1


def test_missing_root_is_a_gap(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    answer = reply(anna, NOWHERE)
    viewer.receive(anna)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert card.root == Gap(NOWHERE)
    assert [entry.key for entry in card.replies] == [answer]
    assert card.reply_count == 1


def test_root_that_only_begins_like_another_means_that_one(
    viewer: Any, anna: Any, bert: Any
) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    alike = msg_id_from_bytes(msg_key_bytes(root)[:-1] + b"x")
    answer = reply(bert, alike)
    missing = reply(anna, NOWHERE)
    viewer.receive(anna, bert)
    unknown, known = home_page(viewer.store, viewer.id).cards
    assert (unknown.root, unknown.thread) == (Gap(NOWHERE), NOWHERE)
    assert [entry.key for entry in unknown.replies] == [missing]
    assert known.thread == root
    assert [entry.key for entry in known.replies] == [answer]


def test_card_shows_the_last_two_replies_in_reading_order(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    first = reply(bert, root, "one")
    second = carl.write(type="post", text="two", root=root, branch=first)
    three = anna.write(type="post", text="three", root=root, branch=second)
    viewer.receive(anna, carl, bert)  # received in the wrong order
    (card,) = home_page(viewer.store, viewer.id).cards
    assert [entry.key for entry in card.replies] == [second, three]


def test_repliers_are_named_newest_first_and_at_most_three(viewer: Any, anna: Any) -> None:
    people = [type(anna)(number) for number in range(20, 25)]
    viewer.relate("follow", *people)
    root = post(anna)
    viewer.receive(anna)
    for person in people:
        reply(person, root)
        viewer.receive(person)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert card.reason.feeds == tuple(person.id for person in people[:1:-1])


def test_unread_counts_others_posts_after_the_mark(viewer: Any, anna: Any, bert: Any) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    first = reply(bert, root)
    viewer.receive(anna, bert)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert (card.unread_count, card.read_to_no) == (2, 0)
    viewer.store.local.read_marks.mark_read(root, viewer.number(first))
    reply(bert, root)
    reply(viewer.me, root)
    viewer.receive(bert, viewer.me)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert (card.unread_count, card.read_to_no) == (1, viewer.number(first))
    assert card.thread_no == viewer.store.log.last_no


def test_a_side_thread_is_separate_and_bumps_no_other(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    answer = reply(anna, root)
    newer = post(anna)
    anna.write(type="post", text="aside", root=answer, fork=root, branch=answer)
    viewer.receive(anna)
    page = home_page(viewer.store, viewer.id)
    assert threads_on(page) == [answer, newer, root]
    assert page.cards[0].root.place.root == root


def test_only_posts_bump(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    newer = post(anna)
    anna.write(type="vote", vote={"link": root, "value": 1}, root=root, branch=root)
    anna.write(type="chess_move", root=root, branch=root)
    viewer.receive(anna)
    page = home_page(viewer.store, viewer.id)
    assert threads_on(page) == [newer, root]
    assert page.cards[1].reply_count == 0


@pytest.mark.parametrize("seed", range(6))
def test_pages_hold_each_thread_once_in_order(viewer: Any, anna: Any, seed: int) -> None:
    rng = random.Random(seed)
    people = [type(anna)(number) for number in range(30, 36)]
    followed = people[:3]
    blocked = people[3]
    viewer.relate("follow", *followed)
    viewer.relate("block", blocked)
    roots: list[Any] = []
    for _ in range(120):
        person = rng.choice(people)
        if roots and rng.random() < 0.6:
            reply(person, rng.choice(roots))
        else:
            roots.append(post(person))
        viewer.receive(person)
    newest: dict[Any, int] = {}
    authors = {}
    for stored in viewer.store.log.since(0, 1000):
        entry = read_entry(stored)
        if entry.type == "post":
            authors[entry.key] = entry.feed
            if entry.feed in {person.id for person in followed}:
                newest[entry.place.root or entry.key] = entry.received_no
    expected = [
        thread
        for thread in sorted(newest, key=lambda thread: -newest[thread])
        if authors[thread] != blocked.id
    ]
    for limit in (1, 3, 50):
        seen: list[Any] = []
        before = None
        while True:
            page = home_page(viewer.store, viewer.id, before=before, limit=limit)
            assert len(page.cards) <= limit
            seen += threads_on(page)
            before = page.older_before
            if before is None:
                break
        assert seen == expected


def test_what_arrives_between_pages_shifts_nothing(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    roots = [post(anna, str(number)) for number in range(6)]
    viewer.receive(anna)
    first = home_page(viewer.store, viewer.id, limit=2)
    assert threads_on(first) == [roots[5], roots[4]]
    post(anna, "fresh")
    reply(anna, roots[0])
    viewer.receive(anna)
    second = home_page(viewer.store, viewer.id, before=first.older_before, limit=10)
    assert threads_on(second) == [roots[3], roots[2], roots[1]]  # roots[0] is on top now
    assert count_fresh(viewer.store, viewer.id, first.newest_no) == 2


def test_silent_people_are_found_however_long_ago_they_wrote(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.social.queries.bumps.ROWS_FIRST", 2)
    viewer.relate("follow", anna)
    old = post(anna)
    viewer.receive(anna)
    for number in range(60):
        post(bert, str(number))
    viewer.receive(bert)
    page = home_page(viewer.store, viewer.id, limit=1)
    assert threads_on(page) == [old]
    assert page.older_before is None


def test_own_posts_are_not_fresh(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    viewer.receive(anna)
    after = viewer.store.log.last_no
    reply(viewer.me, root)
    viewer.receive(viewer.me)
    assert count_fresh(viewer.store, viewer.id, after) == 0


def test_fresh_threads_are_counted_once_and_not_endlessly(viewer: Any, anna: Any) -> None:
    viewer.relate("follow", anna)
    root = post(anna)
    reply(anna, root)
    viewer.receive(anna)
    assert count_fresh(viewer.store, viewer.id, 0) == 1
    for number in range(timeline.FRESH_MAX + 5):
        post(anna, str(number))
    viewer.receive(anna)
    assert count_fresh(viewer.store, viewer.id, 0) == timeline.FRESH_MAX


def test_channel_has_named_and_tagged_posts(viewer: Any, anna: Any, bert: Any, carl: Any) -> None:
    viewer.relate("block", carl)
    in_channel = post(anna, "a", channel="Gar Den")
    other = post(anna, "b")
    tagged = reply(bert, other, "c", mentions=[{"link": "#garden"}])
    post(carl, "spite", channel="garden")
    reply(carl, in_channel, "spite", channel="garden")
    viewer.receive(anna, bert, carl)
    page = channel_page(viewer.store, viewer.id, "#Garden")
    assert threads_on(page) == [other, in_channel]
    assert page.cards[0].newest_no == viewer.number(tagged)
    assert page.cards[0].reason == Reason("channel", ())
    assert channel_page(viewer.store, viewer.id, "#").cards == ()


def test_channel_pages_hold_each_thread_once(
    viewer: Any, anna: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.social.queries.bumps.CHUNK_ROWS", 3)
    rng = random.Random(4)
    roots: list[Any] = []
    last: dict[Any, int] = {}
    for number in range(40):
        if roots and rng.random() < 0.6:
            root = rng.choice(roots)
            reply(anna, root, channel="x")
        else:
            root = post(anna, channel="x")
            roots.append(root)
        last[root] = number
    viewer.receive(anna)
    seen: list[Any] = []
    before = None
    while True:
        page = channel_page(viewer.store, viewer.id, "x", before=before, limit=4)
        seen += threads_on(page)
        before = page.older_before
        if before is None:
            break
    assert seen == sorted(roots, key=lambda root: -last[root])


def test_profile_has_the_threads_somebody_began(viewer: Any, anna: Any, bert: Any) -> None:
    roots = [post(anna, str(number)) for number in range(5)]
    reply(anna, post(bert))
    viewer.receive(anna, bert)
    first = profile_page(viewer.store, viewer.id, anna.id, limit=3)
    assert threads_on(first) == roots[:1:-1]
    second = profile_page(viewer.store, viewer.id, anna.id, before=first.older_before, limit=3)
    assert threads_on(second) == roots[1::-1]
    assert second.older_before is None


def test_profile_of_a_blocked_feed_can_be_looked_at(viewer: Any, anna: Any) -> None:
    root = post(anna)
    viewer.receive(anna)
    viewer.relate("block", anna)
    assert threads_on(profile_page(viewer.store, viewer.id, anna.id)) == [root]


def test_people_of_a_page_are_authors_repliers_and_mentioned(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    viewer.relate("follow", anna)
    root = post(bert, mentions=[{"link": carl.id, "name": "c"}, {"link": "#x"}])
    reply(anna, root)
    viewer.receive(bert, anna)
    assert cards.people_of(home_page(viewer.store, viewer.id)) == {anna.id, bert.id, carl.id}


def test_a_network_can_be_passed_in(viewer: Any, anna: Any) -> None:
    root = post(anna)
    viewer.receive(anna)
    network = SocialNetwork(viewer.id, frozenset({anna.id}))
    assert threads_on(home_page(viewer.store, viewer.id, network=network)) == [root]


def test_flooded_thread_has_a_card_with_all_replies_counted(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(cards, "CARD_ROWS_MAX", 20)
    viewer.relate("follow", anna)
    root = post(anna)
    for number in range(50):
        reply(bert, root, str(number))
    viewer.receive(anna, bert)
    (card,) = home_page(viewer.store, viewer.id).cards
    assert card.reply_count == 50
    assert [entry.text for entry in card.replies if isinstance(entry, Entry)] == ["48", "49"]


@pytest.mark.parametrize("limit", [-3, 0, 10**9])
def test_odd_limits_do_no_harm(viewer: Any, limit: int) -> None:
    for number in range(3):
        post(viewer.me, str(number))
    viewer.receive(viewer.me)
    page = home_page(viewer.store, viewer.id, limit=limit)
    assert len(page.cards) == (1 if limit < 1 else 3)
