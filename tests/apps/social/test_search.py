"""Searching a real store: what is found, in which order, by pages, and what is not shown."""

import json
import random
import time
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import apsw
import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.apps.social.queries.channels import channels_beginning
from lichen.apps.social.search import people as meant
from lichen.apps.social.search import results, service, view
from lichen.apps.social.search.people import people_called, people_meant
from lichen.apps.social.search.query import InvalidQuery
from lichen.apps.social.search.service import SearchResult, run_search
from lichen.apps.social.search.view import SearchView
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.message import FeedState, MsgId
from lichen.feed.refs import feed_id_from_bytes, msg_id_from_bytes
from lichen.store.views import FoldRow

pytestmark = pytest.mark.slow


FEEDS = [feed_id_from_bytes(bytes([n]) * 32) for n in range(3)]
DAY_MS = 86_400_000.0
BEGAN_MS = 1_500_000_000_000.0
"""July 2017."""


def say(person: Any, day: float, text: str = "", **members: Any) -> MsgId:
    """Write something on a day after ``BEGAN_MS``."""
    last = person.messages[-1] if person.messages else None
    state = None if last is None else FeedState(last.sequence, last.key)
    content = {"type": "post", **({"text": text} if text else {}), **members}
    message = ClassicFormat().create(
        json.dumps(content).encode(), person.identity, state, BEGAN_MS + day * DAY_MS
    )
    person.messages.append(message)
    return message.key


def asked(viewer: Any, text: str, **options: Any) -> SearchResult:
    answer = run_search(viewer.store, viewer.id, text, time.time(), **options)
    assert isinstance(answer, SearchResult), answer
    return answer


def found(viewer: Any, text: str, **options: Any) -> list[MsgId]:
    return [hit.entry.key for hit in asked(viewer, text, **options).answer.found]


def pages(viewer: Any, text: str, limit: int) -> Iterator[list[MsgId]]:
    after = ""
    while True:
        answer = asked(viewer, text, after=after, limit=limit).answer
        yield [hit.entry.key for hit in answer.found]
        if answer.after is None:
            return
        after = answer.after


def joined(steps: Iterable[list[MsgId]]) -> list[MsgId]:
    return [key for step in steps for key in step]


# The view


@st.composite
def logs(draw: st.DrawFn) -> list[FoldRow]:
    words = st.sampled_from(["stone", "wall", "石垣", "Straße", "#bread", "\ue000r", "x" * 300])
    texts = st.lists(words, max_size=4).map(" ".join)
    contents = st.fixed_dictionaries(
        {"type": st.sampled_from(["post", "about", "vote", "gathering"])},
        optional={
            "text": texts,
            "title": texts,
            "name": st.sampled_from(["anna", None, 7]),
            "channel": st.sampled_from(["Bread", "", 3]),
            "root": st.sampled_from([msg_id_from_bytes(bytes(32)), "x", None]),
            "mentions": st.lists(st.sampled_from([*FEEDS, "#oven", {"link": FEEDS[0]}, 5])),
        },
    )
    rows = []
    for number in range(1, draw(st.integers(1, 12)) + 1):
        content: Any = draw(contents | st.just("private.box"))
        kind = content["type"] if isinstance(content, dict) else None
        feed = draw(st.sampled_from(FEEDS))
        key = msg_id_from_bytes(number.to_bytes(32, "big"))
        at_ms = draw(st.sampled_from([0.0, BEGAN_MS, -1.0, 1e300]))
        rows.append(FoldRow(number, key, feed, number, at_ms, BEGAN_MS + 5000, content, kind))
    return rows


def folded(slices: Sequence[Sequence[FoldRow]]) -> tuple[list[Any], ...]:
    db = apsw.Connection(":memory:")
    db.execute(SearchView.schema)
    for rows in slices:
        with db:
            SearchView().fold(db, rows)
    db.execute("CREATE VIRTUAL TABLE words USING fts5vocab('search', 'instance')")
    db.execute("INSERT INTO search(search) VALUES('integrity-check')")
    db.execute("CREATE VIRTUAL TABLE names USING fts5vocab('search_names', 'instance')")
    db.execute("INSERT INTO search_names(search_names) VALUES('integrity-check')")
    return (
        db.execute("SELECT term, doc, offset FROM words ORDER BY 2, 3, 1").fetchall(),
        db.execute("SELECT term, doc, offset FROM names ORDER BY 2, 3, 1").fetchall(),
        db.execute("SELECT * FROM search_times ORDER BY 1").fetchall(),
        db.execute("SELECT * FROM search_spans ORDER BY 1").fetchall(),
    )


@given(logs(), st.integers(0, 2**32))
def test_order_slices_and_repetition_change_nothing(rows: list[FoldRow], seed: int) -> None:
    rng = random.Random(seed)
    shuffled = rows + rng.sample(rows, rng.randrange(len(rows) + 1))
    rng.shuffle(shuffled)
    slices = []
    while shuffled:
        count = rng.randint(1, 5)
        slices.append(shuffled[:count])
        shuffled = shuffled[count:]
    assert folded(slices) == folded([rows])


def test_no_text_is_kept(viewer: Any, anna: Any, tmp_path: Path) -> None:
    say(anna, 1, "a sentence of several words in a row")
    viewer.receive(anna)
    viewer.store.close()
    files = [path.read_bytes() for path in (tmp_path / "viewer").glob("views.db*")]
    assert files
    assert not any(b"several words in" in data for data in files)


# What is found


def test_words_phrases_beginnings_and_exclusions(viewer: Any, anna: Any) -> None:
    wall = say(anna, 1, "The wall by the sluice: every **stone** was carried by two")
    hay = say(anna, 2, "Two bales of hay, or straw")
    bales = say(anna, 3, "bales, two of them, of STRAW")
    viewer.receive(anna)
    assert found(viewer, "stone") == [wall]
    assert found(viewer, '"two bales"') == [hay]
    assert found(viewer, "bales two") == [bales, hay]
    assert found(viewer, "hay OR stone") == [hay, wall]
    assert found(viewer, "straw -hay") == [bales]
    assert found(viewer, "slui*") == [wall]
    assert found(viewer, "slui") == []
    assert found(viewer, "unheard") == []
    assert found(viewer, "") == []


def test_the_newest_by_what_authors_say_come_first(viewer: Any, anna: Any, bert: Any) -> None:
    late = say(anna, 300, "stone")
    early = say(bert, 1, "stone")
    middle = say(bert, 200, "stone")
    future = say(anna, 1_000_000, "stone")
    viewer.receive(anna)
    viewer.receive(bert)
    # A timestamp in the future is replaced by the time of receipt.
    assert found(viewer, "stone") == [future, late, middle, early]


def test_operators(viewer: Any, anna: Any, bert: Any) -> None:
    anna.write(type="about", about=anna.id, name="Ánna of the Ovens")
    bert.write(type="about", about=bert.id, name="Bert")
    first = say(anna, 1, "stone", channel="Bread")
    reply = say(bert, 2, f"stone, I say [@me]({viewer.id})", root=first, branch=first,
                mentions=[{"link": viewer.id, "name": "me"}, {"link": "#oven"}])  # fmt: skip
    picture = say(bert, 3, f"stone ![a](&{'A' * 43}=.sha256)")
    talk = say(bert, 4, type="gathering", title="stone talk")
    viewer.receive(anna, bert)
    everything = [talk, picture, reply, first]
    for text, expected in {
        "stone": everything,
        f"stone author:{anna.id}": [first],
        "stone author:bert": [talk, picture, reply],
        "stone author:ann": [first],
        "stone author:ovens": [first],
        f"stone author:{bert.id[1:9]}": [talk, picture, reply],
        "stone -author:bert": [first],
        "stone author:bert author:anna": everything,
        "stone author:nobody": [],
        "stone #bread": [first],
        "channel:oven": [reply],
        "mentions:me": [reply],
        f"mentions:{viewer.id} is:reply": [reply],
        "stone is:reply": [reply],
        "stone is:post": [picture, reply, first],
        "stone has:image": [picture],
        "type:gathering": [talk],
        "stone after:2017-07-16": [talk, picture, reply],
        "stone before:2017-07-16": [first],
        "before:2017-07-17 after:2017-07-16": [reply],
        "is:private stone": [],
        "bread": [first],
    }.items():
        assert found(viewer, text) == expected, text


def test_who_is_unknown_leaves_nothing_out_and_adds_nothing(
    viewer: Any, anna: Any, bert: Any
) -> None:
    keys = [say(anna, 2, "bread"), say(bert, 1, "bread")]
    anna.write(type="about", about=anna.id, name="Anna")
    viewer.receive(anna, bert)
    assert found(viewer, "bread -author:zzz") == keys
    assert found(viewer, "author:zzz OR bread") == keys
    assert found(viewer, "author:anna author:zzz") == keys[:1]
    assert found(viewer, "bread author:zzz") == found(viewer, "mentions:zzz") == []
    assert str(asked(viewer, "bread -author:zzz").notes[0]) == "Nobody here is called zzz."


def test_notes_on_results(viewer: Any, anna: Any, bert: Any) -> None:
    anna.write(type="about", about=anna.id, name="Same")
    bert.write(type="about", about=bert.id, name="Same")
    viewer.receive(anna, bert)
    assert asked(viewer, "author:same").notes == ("same matches 2 people; all are included.",)
    assert asked(viewer, "author:nobody x").notes == ("Nobody here is called nobody.",)
    assert "Private" in asked(viewer, "is:private x").notes[0]
    viewer.relate("block", anna)
    assert "You block" in asked(viewer, f"author:{anna.id}").notes[0]
    assert isinstance(run_search(viewer.store, viewer.id, "a*", 0), InvalidQuery)


def test_a_query_without_words_gets_a_note(viewer: Any, anna: Any) -> None:
    say(anna, 1, "bread 🌱")
    viewer.receive(anna)
    for text in ("🌱", "?!", "OR", "-"):
        (note,) = asked(viewer, text).notes
        assert "You can only search for words and numbers" in note, text
    assert len(found(viewer, "🌱 bread")) == 1


def test_a_name_with_too_many_matches_gets_a_note(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    for person in (anna, bert):
        person.write(type="about", about=person.id, name="Kim")
    viewer.receive(anna, bert)
    assert str(asked(viewer, "author:kim").notes[0]) == "kim matches 2 people; all are included."
    for module in (service, meant):
        monkeypatch.setattr(module, "PEOPLE_MAX", 2)
    assert "kim matches 2 people or more" in str(asked(viewer, "author:kim").notes[0])


def test_the_best_have_the_words_more_often(viewer: Any, anna: Any) -> None:
    much = say(anna, 1, "stone on stone on stone")
    say(anna, 2, "a stone, and many other words that say nothing of it at all " * 3)
    viewer.receive(anna)
    assert found(viewer, "stone sort:best")[0] == much
    assert found(viewer, "stone")[0] != much
    assert next(pages(viewer, "stone sort:best", 1)) == [much]
    assert len(joined(pages(viewer, "stone sort:best", 1))) == 2


# By pages


@pytest.mark.parametrize("limit", [1, 3, 7, 50])
def test_pages_are_whole_and_stable(
    viewer: Any, anna: Any, bert: Any, limit: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(results, "WINDOW", 10)
    rng = random.Random(limit)
    keys = [say(rng.choice([anna, bert]), rng.randrange(100), f"stone {n}") for n in range(30)]
    viewer.receive(anna, bert, one_by_one=True)
    seen: list[MsgId] = []
    for page in pages(viewer, "stone", limit):
        seen += page
        # What arrives in between shifts nothing.
        say(anna, rng.randrange(200), "stone, later")
        viewer.receive(anna)
    assert sorted(seen) == sorted(keys)
    fresh = found(viewer, "stone later", limit=1)
    assert not set(fresh) & set(keys)


def test_pages_of_the_best_are_whole_whatever_arrives_and_changes_what_is_best(
    viewer: Any, anna: Any, bert: Any
) -> None:
    rng = random.Random(1)
    texts = [
        " ".join([*rng.choices(["stone", "hay"], k=3), *["x"] * rng.randrange(30)])
        for _ in range(40)
    ]
    keys = [say(anna, day, text) for day, text in enumerate(texts)]
    viewer.receive(anna)
    seen: list[MsgId] = []
    for page in pages(viewer, "stone OR hay sort:best", 7):
        seen += page
        for _ in range(20):
            say(bert, rng.randrange(100), "stone stone stone")
        viewer.receive(bert)
        # Others may ask meanwhile.
        found(viewer, "hay sort:best")
    assert sorted(seen) == sorted(keys)


def test_the_order_within_a_window_is_that_of_time(viewer: Any, anna: Any) -> None:
    days = random.Random(4).sample(range(500), 40)
    keys = {day: say(anna, day, "stone") for day in days}
    viewer.receive(anna)
    assert joined(pages(viewer, "stone", 7)) == [keys[day] for day in sorted(days, reverse=True)]


def test_a_foreign_cursor_restarts_the_search(viewer: Any, anna: Any) -> None:
    key = say(anna, 1, "stone")
    viewer.receive(anna)
    for after in ("x", "n1", "b1-1-1", "n99999999999999999999-1-1", "n1-1-1\n", "n-1-1-1"):
        assert found(viewer, "stone", after=after) == [key], after


def test_much_that_may_not_be_shown_is_looked_through_in_steps(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(results, "WINDOW", 5)
    key = say(anna, 1, "stone")
    for day in range(60):
        say(bert, day, "stone")
    viewer.receive(anna, bert)
    viewer.relate("block", bert)
    monkeypatch.setattr(results, "_author_numbers_json", lambda _feeds: "[-1]")
    steps = list(pages(viewer, "stone", 10))
    assert len(steps) > 1
    assert joined(steps) == [key]


@pytest.mark.parametrize("seed", range(3))
def test_dates_are_found_in_whatever_order_messages_came(
    viewer: Any, anna: Any, bert: Any, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    for module in (view, results):
        monkeypatch.setattr(module, "SPAN_BITS", 2)
    monkeypatch.setattr(results, "WINDOW", 10)
    rng = random.Random(seed)
    days = {
        say(rng.choice([anna, bert]), day := rng.randrange(40), "stone"): day for _ in range(60)
    }
    viewer.receive(anna, bert)
    for _ in range(8):
        first, last = sorted(rng.sample(range(42), 2))
        dates = [time.strftime("%Y-%m-%d", time.localtime(BEGAN_MS / 1000 + 86_400 * day))
                 for day in (first, last)]  # fmt: skip
        steps = list(pages(viewer, f"stone after:{dates[0]} before:{dates[1]}", 7))
        assert len(set(joined(steps))) == len(joined(steps))
        assert set(joined(steps)) == {key for key, day in days.items() if first <= day < last}


# What is not shown


def test_what_blocked_people_wrote_is_left_out(viewer: Any, anna: Any, bert: Any) -> None:
    key = say(anna, 1, "stone")
    say(bert, 2, "stone")
    viewer.receive(anna, bert)
    viewer.relate("block", bert)
    answer = asked(viewer, "stone").answer
    assert [hit.entry.key for hit in answer.found] == [key]
    assert answer.count == 1
    viewer.relate("unfollow", bert)
    assert len(found(viewer, "stone")) == 2


def test_an_outdated_name_or_description_is_not_found(viewer: Any, anna: Any) -> None:
    anna.write(type="about", about=anna.id, name="Stone", description="I carry stones")
    anna.write(type="about", about=anna.id, description="I carry hay")
    viewer.receive(anna)
    assert len(found(viewer, "stone")) == 1
    anna.write(type="about", about=anna.id, name="Hay")
    viewer.receive(anna)
    assert found(viewer, "stone") == []
    assert found(viewer, "stones") == []
    assert len(found(viewer, "hay")) == 1
    # Somebody else's description of her is not outdated by hers.
    viewer.me.write(type="about", about=anna.id, description="hard as a stone")
    viewer.receive(viewer.me)
    assert len(found(viewer, "stone")) == 1


def test_a_name_alone_is_found_among_people(viewer: Any, anna: Any) -> None:
    anna.write(type="about", about=anna.id, name="Stone")
    viewer.receive(anna)
    assert found(viewer, "stone") == []
    assert people_called(viewer.store, viewer.id, "stone") == {anna.id: "Stone"}


def test_stale_index_rows_are_not_found(viewer: Any, anna: Any) -> None:
    gone = say(anna, 1, "stone")
    stays = say(anna, 2, "stone")
    viewer.receive(anna)
    number = viewer.number(gone)
    with apsw.Connection(str(viewer.store.directory / "log.db")) as log:
        row = log.execute("SELECT * FROM messages WHERE received_no = ?", (number,)).get
        assert row
        log.execute("DELETE FROM messages WHERE received_no = ?", (number,))
    assert found(viewer, "stone") == [stays]
    with apsw.Connection(str(viewer.store.directory / "views.db")) as views:
        # As if the number had gone to a message of another time.
        views.execute("UPDATE search_times SET written_s = written_s + 1")
    assert found(viewer, "stone") == []


def test_a_content_warning_precedes_the_text(viewer: Any, anna: Any) -> None:
    root = say(anna, 1, "The wall", contentWarning="about stones")
    say(anna, 2, "heavy", root=root)
    viewer.receive(anna)
    heavy, care = asked(viewer, "heavy OR wall").answer.found
    assert (care.care, care.excerpt.text) == ("about stones", "The wall")
    assert heavy.thread_title == "about stones"


def test_results_report_indexing_progress(viewer: Any, anna: Any, monkeypatch: Any) -> None:
    say(anna, 1, "stone")
    viewer.receive(anna)
    answer = asked(viewer, "stone").answer
    assert (answer.folded, answer.total) == (1, 1)
    behind = SimpleNamespace(name=SearchView.name, folded=0, total=1)
    monkeypatch.setattr(type(viewer.store.views), "progress", lambda _views: [behind])
    answer = asked(viewer, "stone").answer
    assert (answer.folded, answer.total) == (0, 1)


# People and channels


def test_people_are_found_by_any_word_of_the_name_that_counts(
    viewer: Any, anna: Any, bert: Any, carl: Any
) -> None:
    anna.write(type="about", about=anna.id, name="Ánna of the Ovens")
    bert.write(type="about", about=bert.id, name="Ovid")
    bert.write(type="about", about=carl.id, name="Oven of Carl")
    carl.write(type="about", about=carl.id, name="Carl")
    viewer.receive(anna, bert, carl)
    me = viewer.id
    assert people_called(viewer.store, me, "ov") == {anna.id: "Ánna of the Ovens", bert.id: "Ovid"}
    assert people_called(viewer.store, me, "anna of") == {anna.id: "Ánna of the Ovens"}
    assert people_called(viewer.store, me, "!") == {}
    assert people_meant(viewer.store, me, "@Carl") == (carl.id,)
    assert people_meant(viewer.store, me, "me") == (me,)
    assert people_meant(viewer.store, me, "zz") == ()


def test_channels_by_their_beginning(viewer: Any, anna: Any) -> None:
    for channel in ("bread", "breakfast", "brew", "x", "bread"):
        say(anna, 1, "a", channel=channel)
    viewer.receive(anna)
    assert channels_beginning(viewer.store, "Brea") == ["bread", "breakfast"]
    assert channels_beginning(viewer.store, "#br") == ["bread", "breakfast", "brew"]
    assert channels_beginning(viewer.store, "z") == []
    assert channels_beginning(viewer.store, "...") == []
