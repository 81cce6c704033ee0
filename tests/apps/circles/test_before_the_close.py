"""What peers say while the closer is away, and the question before an amount completes a pledge."""

import html
import json
import re
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest
from circle_scenes import answer, ask, found_circle, notes, poll, refused, text_of, until, verdict
from commanding import run_command

from lichen.apps.circles import api
from lichen.apps.circles.commands import poll as poll_commands
from lichen.apps.circles.paths import circle_path, poll_path
from lichen.sdk.cli import Output
from lichen.sdk.testing import Response, RunningPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


Trio = list[RunningPeer]
Skip = Callable[[float], None]
ENOUGH = "Enough have pledged (not final yet)"
REACHED = "Enough have pledged, and you are in it (not final yet)"
MET = "A pledge is met, and you are in it"


def pledge_news(peer: RunningPeer) -> list[tuple[str, bool]]:
    """Return the sentences about the result of a pledge in Activity, and which are unread."""
    items = peer.call("activity.list", {})["items"]
    return [(item["detail"], item["isUnread"]) for item in items if "in it" in item["detail"]]


def form_in(question: Response) -> dict[str, str]:
    """Return the fields of the form on the page that asks back."""
    forms = re.findall(r"<form.*?</form>", question.text.partition('id="consent"')[2], re.DOTALL)
    fields = re.findall(r'name="([^"]+)" value="([^"]*)"', forms[0])
    return {name: html.unescape(value) for name, value in fields}


def amounts(peer: RunningPeer, key: str) -> list[int | None]:
    return [row.amount for row in poll(peer, key).answers if row.author == peer.id]


def test_a_pledge_is_reached_without_its_asker_and_then_met(trio: Trio) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    key = ask(ana, circle, "pledge", "1", "2")
    with ana.offline():
        answer(ben, key, 0)
        assert not poll(cy, key).is_reached, "a lower step is not enough"
        answer(cy, key, 1)
        for peer in ben, cy:
            assert (poll(peer, key).is_reached, poll(peer, key).verdict) == (True, None)
            assert pledge_news(peer) == [(REACHED, True)]
        for path in poll_path(key), circle_path(circle), "/questions":
            assert ENOUGH in text_of(ben.get(path))
        assert 'name="drop"' not in ben.get(poll_path(key)).text, "a stray tap must not withdraw"
        for args in ("list",), ("show", key):
            assert ENOUGH in ben.run("poll", *args).stdout
        ben.call("activity.markRead", {})
        answer(cy, key, 0, reason="With a spade")
        assert pledge_news(ben) == [(REACHED, False)]

    assert verdict(ben, key) == ("met", (1,))
    assert not poll(ben, key).is_reached
    assert pledge_news(ben) == pledge_news(cy) == [(MET, True)]
    assert pledge_news(ana) == []
    ben.call("activity.markRead", {})
    answer(cy, key, done=True)
    answer(ana, key, 0)
    assert pledge_news(ben) == [(MET, False)]


def test_a_pledge_that_falls_short_is_news_when_it_is_reached_again(
    trio: Trio, skip_days: Skip
) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "pledge", "200", unit="EUR")
    with ana.offline():
        answer(ben, key, 0, amount="250")
        assert pledge_news(cy) == [], "Cy is not in it"
        ben.call("activity.markRead", {})
        answer(cy, key, 0, amount="20")
        assert pledge_news(ben) == [(REACHED, False)]
        answer(ben, key, 0, amount="25")
        assert not poll(cy, key).is_reached
        assert pledge_news(ben) == pledge_news(cy) == []
        answer(cy, key, 0, amount="175")
        assert pledge_news(ben) == [(REACHED, True)]
        skip_days(7.5)
        assert poll(ben, key).is_reached
        answer(cy, key, withdraw=True)
        assert not poll(ben, key).is_reached
        assert pledge_news(ben) == []


def test_a_withdrawn_pledge_is_not_reached(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "pledge", "1")
    with ana.offline():
        ana.call(api.WithdrawPoll(key))
        answer(ben, key, 0)
        assert poll(cy, key).is_reached
    until(lambda: poll(ben, key).is_withdrawn)
    assert not poll(ben, key).is_reached
    assert pledge_news(ben) == []


def test_a_copy_is_reached_only_by_the_totals_of_the_wider_circle(
    trio: Trio, skip_days: Skip
) -> None:
    ana, ben, cy = trio
    street = found_circle(ben, cy)
    village = found_circle(ana, name="Village")
    ben.call(api.Join(village, seat=street))
    ana.call(api.Admit(village, everybody=True))
    key = ask(ana, village, "pledge", "2", count_people=True)
    copy = ben.call(api.PassDown(key)).id
    with ana.offline():
        answer(ben, copy, 0)
        answer(cy, copy, 0)
        assert not poll(cy, copy).is_reached
        assert pledge_news(cy) == []
        skip_days(5.1)
        until(lambda: poll(cy, copy).is_reached)
        assert ENOUGH in text_of(ben.get(poll_path(key))), "also for a delegate"
        assert pledge_news(ben) == pledge_news(cy) == [(REACHED, True)]
        cy.call("activity.markRead", {})
    assert verdict(cy, copy) == ("met", (0,))
    assert pledge_news(cy) == [(MET, True)]


def test_an_overdue_poll_shows_its_result_so_far(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    expected = {
        ask(ana, circle, "proposal"): "Result so far: it would pass",
        ask(ana, circle, "proposal", quorum=60): "Result so far: too few have answered",
        ask(ana, circle, "choice", "Tea", "Cake"): "Ahead so far: Tea",
        ask(ana, circle, "date", "2099-05-17", "2099-05-18", until="7d"): "Ahead so far: Sun",
    }
    withdrawn = ask(ana, circle, "proposal")
    ana.call(api.WithdrawPoll(withdrawn))
    with ana.offline():
        for key in expected:
            answer(ben, key, 0)
            assert "so far" not in text_of(cy.get(poll_path(key)))
        skip_days(7.5)
        for key, sentence in expected.items():
            assert poll(cy, key).verdict is None
            assert sentence in text_of(cy.get(poll_path(key)))
            assert sentence in text_of(cy.get("/questions"))
            assert sentence in cy.run("poll", "show", key).stdout
        assert not poll(cy, withdrawn).has_result_so_far


@pytest.mark.parametrize(("suffix", "tap"), [("", {}), ("", {"tap": ""}), ("/card", {"tap": ""})])
def test_each_form_asks_back_before_an_amount_completes_a_pledge(
    trio: Trio, suffix: str, tap: dict[str, str]
) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "pledge", "200", unit="EUR")
    answer(cy, key, 0, amount="20")
    path = poll_path(key)
    typed = {"choice": "0", "amount": "250", "reason": 'A "roof"', **tap}
    with ana.offline():
        question = ben.post(path + suffix, typed)
        assert "250 EUR completes this. Is that right?" in re.sub(
            "[\u2066-\u2069]", "", question.text
        )
        assert amounts(ben, key) == []
        correction = form_in(question)
        assert ben.post(path, correction | {"amount": "180"}).status == 403
        ben.post(path, correction | {"amount": "25"})
        assert amounts(ben, key) == [2500]

        question = ben.post(path + suffix, typed)
        assert amounts(ben, key) == [2500]
        ben.post(path, form_in(question))
        assert amounts(ben, key) == [25000]
        assert poll(ben, key).answers[-1].reason == 'A "roof"'

        assert ben.post(path + suffix, typed | {"reason": "The same amount"}).status == 200
        assert ben.post(path + suffix, typed | {"amount": "2500"}).status == 403
        assert cy.post(path + suffix, typed).status == 200, "there is enough without Cy"


def test_nobody_is_asked_back_whose_amount_cannot_complete_a_pledge(
    trio: Trio, skip_days: Skip
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    answer(ben, ask(ana, circle, "pledge", "1"), 0, ask_back=True)
    key = ask(ana, circle, "pledge", "20", "200", unit="EUR")
    answer(ben, key, 0, amount="199.99", ask_back=True)
    answer(ben, key, 0, amount="250", companions=[cy.id], ask_back=True)
    with refused("completes the pledge"):
        answer(cy, key, 0, amount="1", ask_back=True)
    skip_days(7.5)
    answer(cy, key, 0, amount="1", ask_back=True)


def test_a_terminal_asks_back_and_a_script_does_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("commanding.IS_FULL", False)  # another process would lack the patches
    lichen = partial(run_command, tmp_path / "ana")
    prompts: list[str] = []

    def pledge(*flags: str, replies: list[bool | str]) -> list[int | None]:
        def reply(_out: Output, prompt: str) -> bool | str:
            prompts.append(prompt)
            return replies.pop(0)

        monkeypatch.setattr(Output, "confirm", reply)
        monkeypatch.setattr(Output, "ask", reply)
        created = lichen("poll", "create", "pledge", "Roof", "--steps", "200", "--unit", "EUR")
        key = created.stdout.strip()
        lichen("poll", "answer", key, "200", "--amount", "250", *flags)
        assert not replies
        details = json.loads(lichen("poll", "show", key, "--json").stdout)
        return [row["amount"] for row in details["answers"]]

    assert pledge(replies=[]) == [25000]
    monkeypatch.setattr(poll_commands, "is_attended", lambda _out: True)
    assert pledge(replies=[True]) == [25000]
    assert prompts == ["250 EUR completes this. Is that right?"]
    assert pledge(replies=[False, "2500", False, "25"]) == [2500]
    assert pledge(replies=[False, ""]) == []
    assert pledge("--yes", replies=[]) == [25000]


def test_a_closed_pledge_shows_what_was_counted_apart_from_what_has_changed(trio: Trio) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy), "pledge", "200", unit="EUR")
    answer(cy, key, 0, amount="20")
    answer(ben, key, 0, amount="250")
    assert verdict(ben, key) == ("met", (0,))
    assert "Changed since" not in text_of(cy.get(poll_path(key)))
    answer(ben, key, 0, amount="25")
    for text in text_of(cy.get(poll_path(key))), cy.run("poll", "show", key).stdout:
        assert "270 of 200 · now 45" in text
        counted, changed = text.split("Counted at the close")[1].split("Changed since, or not")
        assert re.findall(r": (\d+) \W?EUR", counted) == ["20", "250"]
        assert re.findall(r": (\d+) \W?EUR", changed) == ["25"]
    option = poll(cy, key).options[0]
    assert (option.total, option.latest) == (27000, 4500)
    for peer in ana, cy:
        assert "A pledge that was met has fallen short" in text_of(peer.get("/activity"))


def test_a_new_key_can_keep_its_promise_in_a_met_pledge(trio: Trio) -> None:
    ana, old, new = trio
    circle = found_circle(ana, old, new, is_private=True)
    key = ask(ana, circle, "pledge", "30", unit="EUR", title="Hedge")
    answer(ana, key, 0, amount="20")
    answer(old, key, 0, amount="10")
    assert verdict(new, key) == ("met", (0,))
    ana.call(api.Replace(circle, new.id, old.id))
    assert notes(ana, key) == {"counted-replaced", "broken"}
    offered = re.sub("[\u2066-\u2069]", "", text_of(new.get(circle_path(circle))))
    assert "Hedge: 10 EUR · if it reaches 30 EUR" in offered

    assert len(new.call(api.KeepAnswers(circle)).messages) == 1
    assert notes(ana, key) == set()
    assert new.call(api.KeepAnswers(circle)).messages == []


def test_whoever_closes_without_a_tap_is_told_the_result(trio: Trio, skip_days: Skip) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    pledge = ask(ana, circle, "pledge", "2")
    for peer in ben, cy:
        answer(peer, pledge, 0)
    assert verdict(ana, pledge)[0] == "met"
    assert "The pledge that you asked for is met" in text_of(ana.get("/activity"))
    assert "if it reaches 2 people · takes part" in text_of(ana.get(poll_path(pledge)))

    by_hand, by_itself = (ask(ana, circle, "proposal", until="1d") for _ in range(2))
    ana.call(api.ClosePoll(by_hand, anyway=True))
    assert "A question has a result" not in text_of(ana.get("/activity"))
    skip_days(3)
    verdict(ana, by_itself)
    assert text_of(ana.get("/activity")).count("A question has a result") == 1


def test_a_met_pledge_stays_in_sight_until_the_own_part_is_done(
    trio: Trio, skip_days: Skip
) -> None:
    ana, ben, _ = trio
    circle = found_circle(ana, ben)
    key = ask(ana, circle, "pledge", "1", title="Mower")
    answer(ben, key, 0)
    assert verdict(ben, key)[0] == "met"
    skip_days(62)
    assert "You have promised to act" in text_of(ben.get(circle_path(circle)))
    assert MET in text_of(ben.get("/activity"))
    assert "Mower" not in text_of(ana.get(circle_path(circle)))
    answer(ben, key, done=True)
    for path in circle_path(circle), "/activity":
        assert "Mower" not in text_of(ben.get(path))
