"""Profiles: names and their sources, relations in both directions, and lists of people."""

import random
from typing import Any

import pytest

from lichen.apps.social.queries import profiles
from lichen.apps.social.queries.people import people
from lichen.apps.social.queries.profiles import OtherName, Some, open_profile
from lichen.apps.social.queries.reactions import Reaction, own_vote, reactions
from lichen.feed.refs import blob_id_from_bytes
from lichen.people.abouts import encode_block, encode_follow, encode_unfollow
from lichen.people.faces import Face, Lookalike, faces, lookalikes
from lichen.people.network import Relation, SocialNetwork, network_of

pytestmark = pytest.mark.slow


BLOB = blob_id_from_bytes(b"\4" * 32)
OTHER_BLOB = blob_id_from_bytes(b"\5" * 32)


def about(person: Any, subject: Any, **fields: Any) -> None:
    person.write(type="about", about=subject.id, **fields)


def follow(person: Any, *others: Any) -> None:
    for other in others:
        person.write(**encode_follow(other.id))


def crowd(anna: Any, count: int, first: int = 40) -> list[Any]:
    return [type(anna)(number) for number in range(first, first + count)]


def test_face_prefers_my_name_then_theirs_then_others(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    about(bert, anna, name="annie", image=BLOB)
    about(carl, anna, name="annie")
    viewer.receive(bert, carl)
    viewer.relate("follow", carl)
    network = network_of(viewer.store, viewer.id)

    def face() -> Face:
        return faces(viewer.store, viewer.id, [anna.id], network=network)[anna.id]

    assert face() == Face(
        "annie",
        BLOB,
        False,
        namers=(carl.id, bert.id),
        namer_count=2,
        source="others",
        public_name="annie",
        image_source="others",
    )
    about(anna, anna, name="Anna", image={"link": OTHER_BLOB, "size": 1})
    viewer.receive(anna)
    assert face() == Face(
        "Anna",
        OTHER_BLOB,
        True,
        own_name="Anna",
        source="owner",
        public_name="Anna",
        image_source="owner",
    )
    about(viewer.me, anna, name="sister")
    viewer.receive(viewer.me)
    assert face() == Face(
        "sister",
        OTHER_BLOB,
        False,
        is_petname=True,
        own_name="Anna",
        source="mine",
        public_name="sister",
        image_source="owner",
    )


def test_face_of_nobody(viewer: Any, anna: Any) -> None:
    assert faces(viewer.store, viewer.id, [anna.id]) == {anna.id: Face(None, None, False)}
    assert faces(viewer.store, viewer.id, []) == {}


def test_faces_of_a_page_take_few_queries(
    viewer: Any, anna: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    others = crowd(anna, 30)
    for other in others:
        about(other, other, name="x", image=BLOB)
    viewer.receive(*others)
    statements: list[str] = []
    read = type(viewer.store.views).read
    monkeypatch.setattr(
        type(viewer.store.views),
        "read",
        lambda self, sql, b=(): statements.append(sql) or read(self, sql, b),
    )
    by_feed = faces(viewer.store, viewer.id, [other.id for other in others])
    assert {face.name for face in by_feed.values()} == {"x"}
    assert len(statements) == 5  # the network, names, pictures, look-alikes, former names
    about(anna, anna, name="anna")
    anna.write(type="about", about=others[0].id, name={"remove": True})
    others[1].write(type="about", about=others[1].id, name={"remove": True})
    about(anna, others[1], name="one")
    viewer.receive(anna, others[1])
    statements.clear()
    by_feed = faces(viewer.store, viewer.id, [anna.id, others[0].id, others[1].id])
    assert [face.name for face in by_feed.values()] == ["anna", "x", "one"]
    assert by_feed[others[1].id].namers == (anna.id,)
    # Other people's claims are queried only where needed: for one name and one picture.
    assert len(statements) == 7


def test_names_are_cleaned_to_one_line(viewer: Any, anna: Any) -> None:
    about(anna, anna, name="a\u202eb\n\x00c  d" + "x" * 500)
    viewer.receive(anna)
    name = faces(viewer.store, viewer.id, [anna.id])[anna.id].name
    assert name is not None
    assert name.startswith("ab c dxxx")
    assert len(name) == 120
    about(anna, anna, name="\u202e\u200b")
    viewer.receive(anna)
    assert faces(viewer.store, viewer.id, [anna.id])[anna.id].name is None


def test_profile_says_who_calls_them_what_nearest_first(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    far, further = crowd(anna, 2)
    viewer.relate("follow", carl)
    follow(carl, bert)
    about(far, anna, name="Pilot")
    about(further, anna, name="Pilot")
    about(bert, anna, name="Aurelio")
    about(carl, anna, name="Grandpa")
    about(anna, anna, name="harbour", description="I answer slowly.", image=BLOB)
    about(viewer.me, anna, name="Grandad")
    viewer.receive(anna, bert, carl, far, further, viewer.me)
    profile = open_profile(viewer.store, viewer.id, anna.id)
    assert profile.face.name == profile.petname == "Grandad"
    assert (profile.own_name, profile.image) == ("harbour", BLOB)
    assert profile.description == "I answer slowly."
    both = tuple(sorted([far.id, further.id]))
    assert profile.other_names == (
        OtherName("Grandpa", (carl.id,), 1),
        OtherName("Aurelio", (bert.id,), 1),
        OtherName("Pilot", both, 2),
    )


def test_what_blocked_people_call_somebody_is_not_listed(viewer: Any, anna: Any, bert: Any) -> None:
    about(bert, anna, name="annoying")
    viewer.receive(bert)
    viewer.relate("block", bert)
    assert open_profile(viewer.store, viewer.id, anna.id).other_names == ()


def test_other_names_are_bounded(viewer: Any, anna: Any) -> None:
    others = crowd(anna, profiles.OTHER_NAMES_MAX + 5)
    for number, other in enumerate(others):
        about(other, anna, name=f"name {number}")
    viewer.receive(*others)
    profile = open_profile(viewer.store, viewer.id, anna.id)
    assert len(profile.other_names) == profiles.OTHER_NAMES_MAX


def test_relations_go_both_ways_and_are_counted(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    viewer.relate("follow", anna, bert, carl)
    follow(anna, viewer.me, bert, carl)
    follow(bert, viewer.me, anna)
    follow(carl, anna)
    anna.write(**encode_follow(anna.id))  # following oneself has no effect
    viewer.receive(anna, bert, carl)
    profile = open_profile(viewer.store, viewer.id, anna.id)
    assert profile.relation == Relation("follows", "follows")
    assert (profile.follows, profile.followers) == (3, 3)
    assert profile.in_common == Some(1, (bert.id,))
    assert profile.followed_by == Some(2, tuple(sorted([bert.id, carl.id])))
    carl.write(**encode_block(bert.id))
    bert.write(**encode_unfollow(viewer.id))
    bert.write(**encode_block(viewer.id))
    viewer.receive(bert, carl)
    profile = open_profile(viewer.store, viewer.id, bert.id)
    assert profile.relation == Relation("follows", "blocks")
    assert profile.blocked_by == Some(1, (carl.id,))


def test_friends_in_common_follow_each_other_on_both_sides(viewer: Any, anna: Any) -> None:
    common, fan, idol, acquaintance = crowd(anna, 4)
    viewer.relate("follow", common, fan, idol, acquaintance)
    follow(anna, common, idol, acquaintance)
    follow(common, viewer.me, anna)
    follow(fan, viewer.me, anna)  # whom anna does not follow
    follow(idol, viewer.me)  # who does not follow anna
    follow(acquaintance, anna)  # who does not follow me
    viewer.receive(anna, common, fan, idol, acquaintance)
    assert open_profile(viewer.store, viewer.id, anna.id).in_common == Some(1, (common.id,))


def test_profile_of_a_stranger_is_empty_and_of_oneself_has_no_petname(
    viewer: Any, anna: Any
) -> None:
    profile = open_profile(viewer.store, viewer.id, anna.id)
    assert profile.relation == Relation("none", "none")
    assert (profile.last_heard_ms, profile.message_count) == (None, 0)
    assert (profile.description, profile.other_names, profile.is_forked) == (None, (), False)
    about(viewer.me, viewer.me, name="me")
    viewer.receive(viewer.me)
    own = open_profile(viewer.store, viewer.id, viewer.id)
    assert (own.petname, own.own_name) == (None, "me")
    assert (own.face.is_own_name, own.face.is_petname) == (True, False)
    assert own.message_count == 1
    assert own.last_heard_ms == viewer.store.log.since(0, 1)[0].received_ms


def test_people_i_follow_are_paged_the_last_followed_first(viewer: Any, anna: Any) -> None:
    others = crowd(anna, 5)
    about(others[1], others[1], name="Zoe")
    follow(others[1], viewer.me)
    viewer.receive(*others)
    viewer.relate("follow", *others)
    viewer.relate("unfollow", others[2])
    viewer.relate("follow", others[2])
    first = people(viewer.store, viewer.id, limit=3)
    assert [person.feed for person in first.people] == [others[n].id for n in (2, 4, 3)]
    assert first.people[0].relation == Relation("follows", "none")
    rest = people(viewer.store, viewer.id, before=first.older_before, limit=3)
    assert [person.feed for person in rest.people] == [others[1].id, others[0].id]
    assert rest.people[0].relation == Relation("follows", "follows")
    assert rest.people[0].face.name == "Zoe"
    assert rest.older_before is None


def test_people_nearby_are_introduced_by_those_i_follow(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    once, twice, blocked = crowd(anna, 3)
    follow(anna, twice, once, blocked, bert, viewer.me)
    follow(bert, twice)
    follow(carl, crowd(anna, 1, first=90)[0])
    viewer.receive(anna, bert, carl)
    viewer.relate("follow", anna, bert)
    viewer.relate("block", blocked)
    page = people(viewer.store, viewer.id, "nearby")
    assert [(person.feed, person.introduced_by) for person in page.people] == [
        (twice.id, (bert.id, anna.id)),
        (once.id, (anna.id,)),
    ]


def test_followers_and_blocked(viewer: Any, anna: Any, bert: Any, carl: Any) -> None:
    follow(anna, viewer.me)
    follow(carl, bert)
    viewer.receive(anna, carl)
    viewer.relate("follow", carl)
    viewer.relate("block", bert)
    (follower,) = people(viewer.store, viewer.id, "followers").people
    assert (follower.feed, follower.relation) == (anna.id, Relation("none", "follows"))
    (blocked,) = people(viewer.store, viewer.id, "blocked").people
    assert (blocked.feed, blocked.relation.mine) == (bert.id, "blocks")
    assert blocked.introduced_by == (carl.id,)


@pytest.mark.parametrize("kind", ["follows", "followers", "nearby", "blocked"])
@pytest.mark.parametrize("seed", range(6))
def test_pages_of_people_hold_everybody_once_despite_new_contacts(
    viewer: Any, seed: int, kind: Any
) -> None:
    rng = random.Random(seed)
    crew = crowd(viewer.me, 8)
    friends = crew[:3]

    def speak(count: int) -> set[Any]:
        involved = set()
        for _ in range(count):
            source = rng.choice([viewer.me, *friends])
            target = rng.choice([person for person in [viewer.me, *crew] if person is not source])
            encode = rng.choice([encode_follow, encode_follow, encode_unfollow, encode_block])
            source.write(**encode(target.id))
            involved |= {source.id, target.id}
        viewer.receive(viewer.me, *friends, one_by_one=True)
        return involved

    viewer.relate("follow", *friends)
    speak(30)
    whole = [person.feed for person in people(viewer.store, viewer.id, kind).people]
    assert sorted(whole) == sorted(_expected(viewer, kind))
    seen: list[Any] = []
    changed: set[Any] = set()
    before = None
    while True:
        page = people(viewer.store, viewer.id, kind, before=before, limit=2)
        seen += [person.feed for person in page.people]
        before = page.older_before
        if before is None:
            break
        if seed % 2:
            changed |= speak(1)
    assert len(seen) == len(set(seen))
    if kind == "nearby" and viewer.id in changed:
        return  # whoever is followed or left meanwhile changes who introduces whom
    assert [feed for feed in seen if feed not in changed] == [f for f in whole if f not in changed]


def _expected(viewer: Any, kind: str) -> set[Any]:
    """Return who belongs on all pages, from the whole graph."""
    edges = {(contact.source, contact.target): contact.value for contact in viewer.store.contacts()}
    followed = {
        target for (source, target), value in edges.items() if source == viewer.id and value == 1
    }
    blocked = {t for (s, t), value in edges.items() if s == viewer.id and value == -1}
    if kind == "follows":
        return followed
    if kind == "blocked":
        return blocked
    if kind == "followers":
        return {s for (s, t), value in edges.items() if t == viewer.id and value == 1}
    near = {t for (s, t), value in edges.items() if s in followed and value == 1}
    return near - followed - blocked - {viewer.id}


@pytest.mark.parametrize(
    "other", ["harbour_pi1ot", "Harbour Pilot", "hárbour_p\u0456lot", "HARBOURPILOT"]
)
def test_names_that_look_alike_are_flagged(viewer: Any, anna: Any, bert: Any, other: str) -> None:
    about(anna, anna, name="harbour_pilot")
    about(bert, bert, name=other)
    viewer.receive(anna, bert)
    assert lookalikes(viewer.store, viewer.id, anna.id) == [Lookalike(bert.id, other)]
    assert lookalikes(viewer.store, viewer.id, bert.id) == [Lookalike(anna.id, "harbour_pilot")]


def test_names_that_differ_or_do_not_count_are_no_lookalikes(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    about(anna, anna, name="Anna")
    about(bert, bert, name="Hannah")
    about(bert, carl, name="anna")
    about(carl, carl, name="Carl")
    viewer.receive(anna, bert, carl)
    assert lookalikes(viewer.store, viewer.id, anna.id) == []
    assert lookalikes(viewer.store, viewer.id, viewer.id) == []


def test_reactions_are_counted_by_expression_without_blocked_and_withdrawn(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    root = anna.write(type="post", text="x")

    def like(person: Any, value: int = 1, expression: str = "") -> None:
        person.write(type="vote", vote={"link": root, "value": value, "expression": expression})

    like(anna, 1, "Like")
    like(bert, 1, "Yup")
    like(carl, 1, "\U0001f33f")
    like(viewer.me, 1, "\U0001f33f")
    liar, fickle = crowd(anna, 2)
    like(liar, 1, "spam")
    like(fickle)
    like(fickle, 0)
    viewer.receive(anna, bert, carl, viewer.me, liar, fickle)
    viewer.relate("block", liar)
    by_message = reactions(viewer.store, viewer.id, [root])
    assert by_message == {
        root: (
            Reaction("", 2, tuple(sorted([anna.id, bert.id])), is_mine=False),
            Reaction("\U0001f33f", 2, (viewer.id, carl.id), is_mine=True),
        )
    }
    assert own_vote(viewer.store, viewer.id, root) == (1, "\U0001f33f")
    assert own_vote(viewer.store, bert.id, anna.messages[-1].key) is None


def test_the_network_is_read_from_the_contacts(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    viewer.relate("follow", anna, carl)
    viewer.relate("block", bert)
    viewer.relate("unfollow", carl)
    assert network_of(viewer.store, viewer.id) == SocialNetwork(
        viewer.id, frozenset({anna.id}), frozenset({bert.id})
    )
