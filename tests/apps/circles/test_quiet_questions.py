"""What Home and a question's page show of questions, and what they leave out."""

import re
from collections.abc import Callable
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, text_of, until
from msgspec.structs import replace

from lichen.apps.circles import api, rules
from lichen.apps.circles.content import PollMessages, SignedAnswer, Vote
from lichen.apps.circles.currencies import with_unit
from lichen.apps.circles.input import parse_amount, parse_new_poll
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.apps.circles.polls.host_answers import could_decide_result
from lichen.sdk import ApiError, FeedId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of
from lichen.words import words_for

NOW_MS = 1_900_000_000_000


def buttons_on(peer: RunningPeer, path: str) -> dict[str, int]:
    """Return the titles under "Waiting for you", each with the number of its buttons."""
    waiting = peer.get(path).text.partition("Waiting for you")[2].partition("circle-open")[0]
    rows = waiting.split('class="poll-title">')[1:]
    return {
        row.partition("<")[0]: row.count('class="poll-row') - ("poll-rows" in row) for row in rows
    }


def test_a_row_takes_taps_only_if_it_shows_all_that_an_answer_needs() -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        days = [f"2071-01-0{day}" for day in range(1, 6)]
        ask(ana, circle, "sign-up", *days, title="Rota")
        ask(ana, circle, "proposal", title="Plain")
        ask(ana, circle, "proposal", title="Described", body="It costs 900.")
        ask(ana, circle, "proposal", title="Veto", rule="consent")
        ask(ana, circle, "date", *days[:2], title="Two dates")
        ask(ana, circle, "date", *days, title="Five dates")
        ask(ana, circle, "choice", "Red", "Whatever the painter has left over", title="Long")
        ask(ana, circle, "pledge", "3", title="People")
        ask(ana, circle, "pledge", "£3", title="Money")
        assert buttons_on(ana, circle_path(circle)) == {
            **dict.fromkeys(["Described", "Veto", "Five dates", "Long", "Money"], 0),
            "Rota": 3,
            "Plain": 3,
            "Two dates": 2,
            "People": 1,
        }


def test_an_answered_question_stops_waiting_and_a_finished_one_leaves_after_a_week(
    skip_days: Callable[[float], None],
) -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        path = circle_path(circle)
        key = ask(ana, circle, "proposal", title="Bench", until="30d")
        answer(ana, key, 0)
        assert "Waiting for you" not in text_of(ana.get(path))
        assert re.search("Open questions Bench 1 of 1 answered", text_of(ana.get(path)))

        skip_days(10)
        ana.call(api.ClosePoll(key, anyway=True))
        skip_days(6.9)
        assert "Closed questions Bench Passed" in text_of(ana.get(path))
        skip_days(0.2)
        assert poll_path(key) not in ana.get(path).text
        assert "Bench" in text_of(ana.get(f"{path}/questions?list=closed"))
        assert "Bench" in ana.get(f"{path}.json").text


def test_only_a_row_of_several_taps_stays_and_leads_back_home() -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        path = circle_path(circle)
        vote = ask(ana, circle, "choice", "Red", "Blue", title="Paint")
        assert 'name="back"' not in ana.get(path).text.partition("Paint")[0].rpartition("<form")[2]
        ana.post(poll_path(vote), {"tap": "", "choice": "1"})
        assert re.search('value="1"\\s+aria-pressed="true"', ana.get(poll_path(vote)).text)

        answer(ana, ask(ana, circle, "sign-up", "Cake", "Tea", title="Party"), 0)
        assert buttons_on(ana, path) == {"Party": 2}
        assert f'name="back" value="{path}#row-' in ana.get(path).text
        assert "Paint" not in text_of(ana.get("/"))


def test_a_closed_proposal_says_its_result_once() -> None:
    with peers(1) as (ana,):
        key = ask(ana, found_circle(ana, is_private=True), "proposal")
        answer(ana, key, 0)
        ana.call(api.ClosePoll(key, anyway=True))
        assert text_of(ana.get(poll_path(key))).count("Passed") == 1


def test_a_new_pledge_says_that_nothing_is_pledged() -> None:
    with peers(1) as (ana,):
        key = ask(ana, found_circle(ana, is_private=True), "pledge", "£120")
        assert "Nothing is pledged towards £120 yet." in text_of(ana.get(poll_path(key)))
        answer(ana, key, 0, amount="20.50")
        assert "Another £99.50 would reach £120." in text_of(ana.get(poll_path(key)))


@pytest.mark.parametrize(
    ("language", "unit", "written"),
    [
        ("en", "£", "£120"),
        ("en", "R$", "R$120"),
        ("en", "EUR", "120 EUR"),
        ("en", "hours", "120 hours"),
        ("de", "€", "120 €"),
        ("fr", "£", "120 £"),
        ("pt", "R$", "R$\N{NO-BREAK SPACE}120"),
        ("ar", "$", "120 $"),
    ],
)
def test_a_currency_sign_goes_where_the_language_puts_it(
    language: str, unit: str, written: str
) -> None:
    assert with_unit("120", unit, words_for(language)) == written


def test_commas_and_colons_are_those_of_the_language(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "proposal")
    answer(ana, key, 0)
    ana._browser.addheaders = [("Accept-Language", "ar")]
    arabic = ana.get(poll_path(key)).text
    assert re.search("</bdi>\N{ARABIC COMMA} <bdi>", arabic)
    ana._browser.addheaders = [("Accept-Language", "fr")]
    form = ana.get(f"/questions/new?circle={segment_of(circle)}&kind=date")
    assert "Fuseau horaire\N{NO-BREAK SPACE}: " in form.text


def test_a_close_is_told_under_details_and_nobody_is_said_to_have_closed() -> None:
    with peers(1) as (ana,):
        key = ask(ana, found_circle(ana, is_private=True), "proposal")
        ana.call(api.ClosePoll(key, anyway=True))
        outside, _, proof = ana.get(poll_path(key)).text.partition('id="question-proof"')
        assert not re.search("Closed by|checked the count", outside)
        assert re.search(
            "Counted on.*checked the count", proof.partition("</details>")[0], re.DOTALL
        )


@pytest.mark.parametrize(
    ("kind", "options", "hosted", "others", "decides"),
    [
        ("proposal", [], [0, 0], [], True),
        ("proposal", [], [0], [0, 0, 1], True),  # had it been a no, it would be rejected
        ("proposal", [], [0], [0, 0], False),
        ("proposal", [], [0], [1, 1], False),
        ("choice", ["Red", "Blue"], [0], [0], True),
        ("choice", ["Red", "Blue"], [1], [0, 0], False),
        ("date", ["2071-01-01", "2071-01-02"], [0], [], True),
        ("date", ["2071-01-01", "2071-01-02"], [0], [1, 1], False),
        ("pledge", ["2"], [0], [0], True),
        ("pledge", ["2"], [0], [0, 0], False),
        ("sign-up", ["Cake"], [0], [], False),
        ("task", [], [1], [], False),
    ],
)
def test_whether_the_answers_through_a_host_decide(
    kind: str, options: list[str], hosted: list[int], others: list[int], decides: bool
) -> None:
    question = parse_new_poll(api.Ask(kind, "Title", options=options, zone="Berlin"), NOW_MS)
    timely = replace(question.statement, sequence=1, claimed_ms=NOW_MS)
    answers = [
        SignedAnswer(replace(timely, author=FeedId(f"@{number}")), Vote((choice,)))
        for number, choice in enumerate([*hosted, *others])
    ]
    tally = rules.tally(PollMessages(poll=question, answers=tuple(answers)), None)
    assert (
        could_decide_result(tally, [answer.author for answer in answers[: len(hosted)]]) == decides
    )


def test_a_correction_leads_while_every_answer_has_seen_it(trio: list[RunningPeer]) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "proposal", title="A bnech")
    answer(ana, key, 0)
    ana.call(api.ChangePoll(key, title="A bench"))
    until(lambda: poll(ben, key).correction and poll(cy, key).correction)
    answer(ben, key, 0)
    for path in poll_path(key), circle_path(circle), "/questions":
        page = text_of(ben.get(path))
        assert "A bench" in page
        assert not re.search("bnech|original wording", page)

    assert poll(ben, key).title == "A bnech"  # scripts get what they always got

    answer(cy, key, 1, saw="")
    until(lambda: poll(ben, key).seen_correction is None)
    assert "A bnech" in text_of(ben.get("/questions"))
    assert "The original wording is what is decided." in text_of(ben.get(poll_path(key)))


@pytest.mark.parametrize(
    ("typed", "unit", "steps"),
    [
        ("£120", "£", [120]),
        ("£50, £120", "£", [50, 120]),
        ("50 € 120 €", "€", [50, 120]),
        ("120,- Euro", "Euro", [120]),
        ("1.200 euros", "euros", [1200]),
        ("R$ 120", "R$", [120]),
        ("120 chf", "chf", [120]),
        ("SEK 120", "SEK", [120]),
        ("\u0661\u0662\u0660 ريال", "ريال", [120]),
        ("120 د.إ", "د.إ", [120]),
    ],
)
def test_a_goal_with_a_currency_is_an_amount(typed: str, unit: str, steps: list[int]) -> None:
    pledge = parse_new_poll(api.Ask("pledge", "Roof", options=[typed], zone="Berlin"), NOW_MS)
    assert (pledge.unit, [*pledge.numbers]) == (unit, [100 * step for step in steps])


@pytest.mark.parametrize(
    ("typed", "unit"), [("20 GBP", "£"), ("20 pounds", "GBP"), ("20 euros", "EUR"), ("€20", "Euro")]
)
def test_an_amount_can_spell_its_currency_otherwise(typed: str, unit: str) -> None:
    assert parse_amount(typed, unit) == 2000


@pytest.mark.parametrize(
    ("more", "reason"),
    [
        ({"options": ["£50; €120"]}, "not an amount in £"),
        ({"options": ["5 USD"], "unit": "CAD"}, "not an amount in CAD"),
        ({"options": ["12hours"]}, "give a unit"),
        ({"options": ["5 all"]}, "give a unit"),
    ],
)
def test_any_other_goal_is_told_what_is_wanted(more: dict[str, Any], reason: str) -> None:
    with pytest.raises(ApiError) as caught:
        parse_new_poll(api.Ask("pledge", "Roof", zone="Berlin", **more), NOW_MS)
    assert reason in f"{caught.value.message} {caught.value.hint}"


def test_a_date_poll_keeps_its_row_only_for_a_while_after_a_tap(
    skip_days: Callable[[float], None],
) -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        answer(ana, ask(ana, circle, "date", "2071-01-01", "2071-01-02", title="Picnic"), 0)
        assert buttons_on(ana, circle_path(circle)) == {"Picnic": 2}
        skip_days(16 / (24 * 60))
        assert "Waiting for you" not in text_of(ana.get(circle_path(circle)))


def test_a_row_says_that_it_lacks_slots_and_that_one_is_taken() -> None:
    with peers(1) as (ana,):
        circle = found_circle(ana, is_private=True)
        key = ask(ana, circle, "sign-up", "Cake", "Salad", "Chairs", "Beer")
        assert "Free slots: 4 Cake Salad Chairs" in text_of(ana.get(circle_path(circle)))
        answer(ana, key, 0)
        assert "You have signed up" in text_of(ana.get(circle_path(circle)))


@pytest.mark.parametrize(
    ("typed", "options"),
    [
        ("red, green, blue", ["red", "green", "blue"]),
        ("1. red\n\n2) green", ["red", "green"]),
        ("Red, white and blue\nGreen", ["Red, white and blue", "Green"]),
        ("1. Mai\n2. Mai", ["1. Mai", "2. Mai"]),
        ("2. floor\n3. Stock", ["2. floor", "3. Stock"]),
    ],
)
def test_the_form_of_a_choice_reads_a_list(typed: str, options: list[str]) -> None:
    with peers(1) as (ana,):
        form = {"act": "ask", "kind": "choice", "title": "Which?", "options": typed}
        ana.post("/questions/new", {**form, "circle": found_circle(ana)})
        (asked,) = ana.call(api.ListPolls("open"))
        assert [option.label for option in asked.options] == options
