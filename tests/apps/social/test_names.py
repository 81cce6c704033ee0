"""Finding people by a whole name or a prefix, nearest first."""

import sys
import unicodedata
from collections.abc import Callable
from typing import Any

import pytest

from lichen.apps.social.api import PeopleKind
from lichen.apps.social.queries.people import people
from lichen.apps.social.search import people as meant
from lichen.apps.social.search.people import people_called, people_meant
from lichen.node.errors import ApiError
from lichen.people.faces import faces
from lichen.people.names import feeds_named, names_of
from lichen.people.rules import name_skeleton, plain_name
from lichen.people.suggestions import people_named

pytestmark = pytest.mark.slow


def call(person: Any, subject: Any, name: str) -> None:
    person.write(type="about", about=subject.id, name=name)


def crowd(anna: Any, count: int, first: int = 40) -> list[Any]:
    return [type(anna)(number) for number in range(first, first + count)]


@pytest.mark.parametrize(
    "typed", ["Örjan Ä", "örjan ä", "ÖRJAN Ä", unicodedata.normalize("NFD", "örjan Ä")]
)
def test_capitals_do_not_count_in_any_alphabet(viewer: Any, anna: Any, typed: str) -> None:
    call(anna, anna, "Örjan Ä")
    viewer.receive(anna)
    assert feeds_named(viewer.store, viewer.id, typed) == {anna.id: "Örjan Ä"}


def test_names_that_only_look_alike_are_others(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    for person, name in ((anna, "Orjan"), (bert, "0rjan"), (carl, "Örjan")):
        call(person, person, name)
    viewer.receive(anna, bert, carl)
    # This holds even if none of the first candidates matches.
    for limit in (1, 50):
        names = feeds_named(viewer.store, viewer.id, "orjan", limit=limit)
        assert names == {anna.id: "Orjan"}, limit


def test_a_name_given_by_the_owner_wins_on_every_page(viewer: Any, anna: Any, bert: Any) -> None:
    low, high = sorted([anna, bert], key=lambda person: person.id)
    call(high, high, "Kim")
    call(viewer.me, low, "Kim")
    viewer.receive(high, viewer.me)
    assert feeds_named(viewer.store, viewer.id, "kim") == {low.id: "Kim"}
    assert feeds_named(viewer.store, viewer.id, "kim", after=low.id) == {}


def test_an_invisible_name_is_ignored(viewer: Any, anna: Any, bert: Any) -> None:
    call(anna, anna, "\u202e\u200b")
    call(bert, anna, "Anna\u202e  of the\tMill")
    viewer.receive(anna, bert)
    assert names_of(viewer.store, viewer.id, [anna.id]) == {anna.id: "Anna of the Mill"}
    assert faces(viewer.store, viewer.id, [anna.id])[anna.id].name == "Anna of the Mill"
    for typed in ("anna of the mill", "Anna\u202e  of the\tMill"):
        assert feeds_named(viewer.store, viewer.id, typed) == {anna.id: "Anna of the Mill"}


def test_a_renamed_person_keeps_their_own_name_unless_another_has_it(
    viewer: Any, anna: Any, bert: Any
) -> None:
    call(anna, anna, "Anna Mill")
    call(viewer.me, anna, "Bore")
    viewer.receive(anna, viewer.me)
    assert feeds_named(viewer.store, viewer.id, "anna mill") == {anna.id: "Anna Mill"}
    (person,) = people_named(viewer.store, viewer.id, "Anna Mill")
    assert (person.feed, person.is_exact) == (anna.id, True)
    call(bert, bert, "Anna Mill")
    viewer.receive(bert)
    assert feeds_named(viewer.store, viewer.id, "anna mill") == {bert.id: "Anna Mill"}
    assert feeds_named(viewer.store, viewer.id, "anna mill", after=bert.id) == {}


def test_the_index_finds_whatever_differs_by_capitals_alone() -> None:
    for sign in map(chr, range(sys.maxunicode + 1)):
        for other in {sign.upper(), sign.lower(), sign.title(), sign.casefold()} - {sign}:
            if plain_name(other) == plain_name(sign):
                assert name_skeleton(other) == name_skeleton(sign), sign


def test_the_nearest_of_many_namesakes_comes_first(
    viewer: Any, anna: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(meant, "PEOPLE_MAX", 3)
    others = crowd(anna, 5)
    friend = max(others, key=lambda person: person.id)
    for person in others:
        call(person, person, "Kim")
    viewer.receive(*others)
    viewer.relate("follow", friend)
    for typed in ("kim", "ki"):
        assert people_meant(viewer.store, viewer.id, typed)[0] == friend.id, typed
    # This holds even if many others took the name later.
    monkeypatch.setattr(meant, "CLAIMS_MAX", 2)
    oldest = others[0]
    viewer.relate("follow", oldest)
    viewer.relate("unfollow", friend)
    assert next(iter(people_called(viewer.store, viewer.id, "ki"))) == oldest.id


def test_a_short_list_reads_few_claims_but_has_follows_and_exact_names(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(meant, "CLAIMS_AT_ONCE", 2)
    call(anna, anna, "Kim")
    call(bert, bert, "Kimura")
    viewer.receive(anna, bert)
    viewer.relate("follow", bert)
    for number, person in enumerate(crowd(anna, 9)):
        call(person, person, f"Kimberly {number}")
        viewer.receive(person)
    names = people_called(viewer.store, viewer.id, "kim", limit=3)
    assert [*names.values()] == ["Kimura", "Kim", "Kimberly 5"]
    assert len(people_called(viewer.store, viewer.id, "kim")) == 11


def test_nul_and_quotes_reach_no_syntax(viewer: Any) -> None:
    for typed in ("a\0b", "\0", 'a"b', '"', "a\0"):
        assert people_called(viewer.store, viewer.id, typed) == {}


@pytest.mark.parametrize("kind", ["follows", "nearby", "followers", "blocked"])
def test_lists_by_name_are_paged_like_the_whole(
    viewer: Any, anna: Any, bert: Any, kind: PeopleKind, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.social.queries.people.NAMES_AT_ONCE", 2)
    others = crowd(anna, 12)
    names = ["Ánna", "Mary Ann", "Hannah", "anno 🌱", "", "ann", "Bert", "🌱"] * 2
    for person, name in zip(others, names, strict=False):
        if name:
            call(person, person, name)
        bert.write(type="contact", contact=person.id, following=kind == "nearby")
        person.write(type="contact", contact=viewer.id, following=True)
    call(viewer.me, others[6], "Anna too")
    viewer.receive(bert, *others, viewer.me)
    viewer.relate("follow", bert)
    if kind in {"follows", "blocked"}:
        viewer.relate("follow" if kind == "follows" else "block", *others)

    def pages(name: str) -> list[Any]:
        seen: list[Any] = []
        before = None
        while True:
            page = people(viewer.store, viewer.id, kind, name=name, before=before, limit=2)
            assert len(page.people) == 2 or page.older_before is None
            seen += [person.feed for person in page.people]
            before = page.older_before
            if before is None:
                return seen

    fitting = {others[n].id for n in (0, 1, 3, 5, 6, 8, 9, 11)}
    paged = pages("ANN")
    assert set(paged) == fitting
    assert len(paged) == len(fitting)
    whole = [person.feed for person in people(viewer.store, viewer.id, kind).people]
    assert paged == [feed for feed in whole if feed in fitting]
    assert set(pages("🌱")) == {others[n].id for n in (3, 7, 11)}
    assert pages(" ") == whole
    assert pages("zzz") == pages('"') == pages("\0") == []


def test_the_method_filters_by_name_and_refuses_bad_cursors(
    play: Callable[[Any], None], anna: Any
) -> None:
    async def scene(village: Any) -> None:
        call(anna, anna, "Anna")
        await village.receive(*anna.messages)
        await village.call("social.follow", {"id": anna.id})
        for name, count in (("an", 1), ("zz", 0)):
            answer = await village.call("social.people", {"name": name})
            assert len(answer["people"]) == count
        for bad in ({"name": [7]}, {"before": 10**30}, {"before": -1}, {"before": "x"}):
            with pytest.raises(ApiError) as refused:
                await village.call("social.people", bad)
            assert refused.value.slug == "usage"

    play(scene)
