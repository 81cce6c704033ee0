"""The card of a question, without a browser."""

import datetime as dt
import re
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, poll, text_of

from lichen.appkit.private_requests import ListGroups
from lichen.apps.circles import api
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.wording import Wording
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of
from lichen.words import words_for

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
DATES = ("2099-05-17", "2099-05-18", "2099-05-19")


def words_in(html: str) -> str:
    return " ".join(re.sub(r"<template>.*</template>|<[^>]*>", " ", html).split())


def card(peer: RunningPeer, key: str, query: str = "") -> str:
    return words_in(peer.get(f"/questions/{segment_of(key)}/card{query}").text)


def tap(peer: RunningPeer, key: str, **form: str) -> str:
    return words_in(peer.post(f"/questions/{segment_of(key)}/card", form).text)


def given(peer: RunningPeer, key: str) -> api.AnswerRow:
    return next(row for row in poll(peer, key).answers if row.author == peer.id)


def test_a_question_is_read_once_it_is_answered(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, found_circle(ana, ben, is_private=True), "proposal")
    unread = ben.call(ListGroups())[0].unread
    answer(ben, key, "agree")
    assert ben.call(ListGroups())[0].unread == unread - 1


def test_a_tap_changes_one_option_and_keeps_what_fits(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "proposal")
    (first,) = answer(ben, key, "agree", reason="Cheap").messages
    assert "I agree 1" in tap(ben, key, choice="0")
    assert given(ben, key).message == first
    assert "I agree 0 I disagree 1" in tap(ben, key, choice="1")
    assert given(ben, key).reason == ""

    key = ask(ana, None, "date", *DATES)
    answer(ben, key, 0, maybe=[1], reason="By bike")
    for form in {"add": "2"}, {"add": "2"}, {"drop": "0"}, {"drop": "0"}:
        tap(ben, key, **form)
    row = given(ben, key)
    assert (row.choices, row.maybe, row.reason) == ([2], [1], "By bike")
    assert "None of these 1" in tap(ben, key, none="")

    key = ask(ana, None, "pledge", "5", "9", unit="EUR")
    answer(ben, key, 0, amount="1", companions=[ana.id])
    tap(ben, key, choice="1", amount="2")
    row = given(ben, key)
    assert (row.choices, row.amount, row.companions) == ([1], 200, [ana.id])
    tap(ben, key, drop="1")
    assert not poll(ben, key).is_answered


def test_a_veto_is_offered_only_where_it_has_an_effect(trio: Trio) -> None:
    ana, ben, _cy = trio
    assert "Veto" in card(ben, ask(ana, None, "proposal", rule="consent"))
    key = ask(ana, None, "proposal")
    answer(ben, key, "veto")
    assert "I disagree 1 I abstain 0 Open" in card(ben, key)
    assert "Veto A veto counts as disagreeing" in text_of(ana.get(poll_path(key)))


def test_a_card_says_why_a_tap_does_not_count(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben), "proposal", title="Bench")
    assert "Only members" in card(cy, key)
    answer(ben, key, "abstain")
    (saw,) = ana.call(api.ChangePoll(key, title="Two benches")).messages
    assert re.match(r"Bench Correction Two benches.*I agree 0.*Not sent", tap(ben, key, choice="0"))
    assert "I agree 1" in tap(ben, key, choice="0", saw=saw)
    for form in {"choice": "9"}, {"choice": "x"}, {"add": "1"}, {"drop": "0"}, {"none": ""}:
        ben.post(f"{poll_path(key)}/card", {"saw": saw, **form})
        assert given(ben, key).choices == [0]
    ana.call(api.ClosePoll(key, anyway=True))
    assert tap(ben, key, choice="1", saw=saw).endswith("Passed This question is closed.")
    key = ask(ana, None, "choice", "Tea", "Cake")
    ana.call(api.WithdrawPoll(key))
    assert "This question was withdrawn." in card(ben, key)
    ben.post(f"/moderation/{segment_of(ana.id)}", {"act": "mute"})
    assert card(ben, key) == "A question by somebody who is hidden"


def test_a_long_rota_shows_free_shifts_and_mine(
    trio: Trio, skip_days: Callable[[float], None]
) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "sign-up", "tomorrow 10-12 = 1", weeks=9)
    answer(ana, key, 1)
    answer(ben, key, 8)
    assert "is full" in tap(ben, key, add="1")
    assert "4 more" in tap(ben, key, add="0")
    assert 'data-rows="0.2.3.4.8"' in ben.get(f"{poll_path(key)}/card").text
    assert "Full · Ana" in card(ben, key, "?rows=0.1.2.3")
    skip_days(2)
    assert "has begun" in tap(ben, key, drop="0")
    assert given(ben, key).choices == [0, 8]


def test_other_dates_leave_one_card(trio: Trio) -> None:
    ana, ben, _cy = trio
    old = ask(ana, None, "date", *DATES)
    new = ana.call(api.ChangePoll(old, drop_dates=[0])).id
    assert "Not sent" in tap(ben, old, add="0")
    assert not poll(ben, new).is_answered
    assert ben.get("/").text.count('class="poll-card"') == 1


def test_a_form_returns_only_to_a_local_page(trio: Trio) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "proposal")
    thread = f"/thread/{segment_of(key)}"
    form = {"tap": "", "choice": "0"}
    back = f"{thread}#q-{segment_of(key)}"
    assert f'value="{back}"' in ben.get(thread).text
    assert ben.post(poll_path(key), form | {"back": back}).path.startswith(thread)
    assert "is_mine" not in ben.get(f"{thread}.json").text
    for other in "//", "/\\", "/\t/", "javascript:":
        assert ben.post(poll_path(key), form | {"back": other}).path == poll_path(key)


@pytest.mark.parametrize(
    ("local", "shown"),
    [("08T23:59", "Fri 8 Jan"), ("09T00:00", "Fri 8 Jan"), ("08T23:58", "Fri 8 Jan, 23:58")],
)
def test_a_deadline_at_the_end_of_a_day_is_that_day(local: str, shown: str) -> None:
    at_s = dt.datetime.fromisoformat(f"2027-01-{local}").timestamp()
    assert Wording(words_for("en").in_region("GB"), str, at_s).deadline(at_s * 1000) == shown


def test_an_added_date_can_be_declined_alone(trio: Trio) -> None:
    ana, ben, _cy = trio
    old = ask(ana, None, "date", *DATES[:2], title="Picnic")
    answer(ben, old, 0, maybe=[1])
    new = ana.call(api.ChangePoll(old, add_dates=[DATES[2]])).id
    assert "new None of the new dates" in card(ben, new)
    assert "None of these" in tap(ben, new, keep="")
    row = given(ben, new)
    assert (row.choices, row.maybe, row.unseen) == ([0], [1], [])
    assert ben.get("/search?q=Picn").text.count("<article") == 1


def test_a_rota_begins_with_what_is_not_over(
    trio: Trio, skip_days: Callable[[float], None]
) -> None:
    ana, ben, _cy = trio
    key = ask(ana, None, "sign-up", "tomorrow 10-12 2 people", weeks=3)
    answer(ana, key, 1)
    assert "2 of 2 · You, Ana" in tap(ben, key, add="1")
    skip_days(2)
    assert 'data-rows="1.2"' in ben.get(f"{poll_path(key)}/card").text
    assert "Is over" in card(ben, key, "?rows=0.1.2")
