"""Missing answers that could change a result, and the deadline of a question that moves."""

import datetime as dt
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.apps.circles.paths import poll_path
from lichen.apps.circles.polls import absences
from lichen.gossip.exchange.uptime import Uptime
from lichen.node.interface import replication
from lichen.sdk import Peer
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


DATES = "2099-01-01", "2099-01-02"


def test_a_question_waits_for_an_answer_that_is_not_kept_if_it_matters(
    trio: list[RunningPeer], skip_days: Callable[[float], None]
) -> None:
    ana, ben, cy = trio
    old = found_circle(ana, ben, cy)
    old_polls = [
        ask(ana, old, "proposal", title="Clear"),
        ask(ben, old, "date", *DATES, title="Clear date"),
        ask(ana, old, "proposal", title="Veto", rule="consent"),
        ask(ana, old, "proposal", title="Quorum", quorum=100),
        ask(ana, old, "choice", "Oak", "Elm", title="Tie"),
    ]
    for key in old_polls:
        answer(cy, key, 1)
    ana.call(api.NameDeputy(old, ben.id))
    new = ben.call(api.Continue(old)).id
    until(lambda: ben.call(api.GetCircle(new)).member_count == 3)
    clear, date, veto, quorum, tie = keys = [poll(ben, key).replaced_by for key in old_polls]
    for key in keys:
        answer(ben, key, 0)
        answer(ana, key, int(key == tie))
    skip_days(10)
    assert [verdict(ben, key)[0] for key in (clear, date)] == ["passed", "chosen"]
    assert [poll(ben, key).state for key in (veto, quorum, tie)] == ["open"] * 3
    assert text_of(ben.get("/")).count("are missing from: Cy.") == 3
    assert text_of(ben.get(f"{poll_path(veto)}/close")).count("have not kept") == 1
    ben.run("poll", "close", quorum)
    assert poll(ben, quorum).state == "checked"

    ben.call(api.ChangePoll(veto, until="1d"))
    cy.call(api.KeepAnswers(new))
    skip_days(3)
    assert verdict(ben, veto)[0] == "passed"
    assert poll(ben, veto).answer_count == 3


def test_a_question_that_moves_keeps_a_later_deadline(trio: list[RunningPeer]) -> None:
    ana, ben, _ = trio
    old = found_circle(ana, ben)
    long, short = (
        ask(ana, old, "proposal", title=duration, until=duration) for duration in ("8w", "1d")
    )
    long_ms = poll(ana, long).deadline_ms
    ana.call(api.NameDeputy(old, ben.id))
    new = ben.call(api.Continue(old)).id
    unchanged, renewed = (poll(ben, poll(ben, key).replaced_by) for key in (long, short))
    assert unchanged.deadline_ms == long_ms
    assert renewed.deadline_ms > poll(ana, short).deadline_ms
    for request in api.AskAgain(long, "2d", new), api.AskAgain(unchanged.id):
        assert poll(ben, ben.call(request).id).deadline_ms < long_ms
    day = dt.datetime.fromtimestamp(long_ms / 1000).astimezone().date()
    assert f'value="{day}"' in ben.get(f"/questions/new?again={segment_of(long)}").text


def test_a_host_counts_once_it_has_called_but_stops_no_script(
    trio: list[RunningPeer], skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    uptimes = {cy.id: Uptime(0)}
    monkeypatch.setattr(Peer, "hosts", lambda _: {cy.id: ben.id})
    monkeypatch.setattr(replication, "read_uptime", lambda _, host: uptimes.get(host))
    first, key = (ask(ana, circle, "proposal", until=duration) for duration in ("1d", "4d"))
    answer(ben, key, "agree")
    skip_days(3)
    assert verdict(ana, first)[0] == "rejected"
    uptimes[ben.id] = Uptime(0)
    skip_days(3)
    until(lambda: "No " not in text_of(ana.get(f"{poll_path(key)}/close")))
    with refused("Extend it first"):
        ana.call(api.Replace(circle, person=cy.id, old=ben.id))
    assert poll(ana, key).state == "open"
    ana.run("poll", "close", key)
    assert poll(ana, key).state == "checked"


def test_no_extension_is_offered_once_all_dates_have_passed(
    trio: list[RunningPeer], skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, _ = trio
    circle = found_circle(ana, ben)
    key = ask(ana, circle, "date", "in 5 days", "in 6 days", until="1d")
    monkeypatch.setattr(absences, "missing", lambda *_: [api.Note("host-away", [ben.id])])
    pages = poll_path(key), f"{poll_path(key)}/close"
    for days, is_offered in (3, True), (5, False):
        skip_days(days)
        for path in pages:
            assert ("Extend the deadline" in text_of(ana.get(path))) == is_offered, path
        printed = ana.run("poll", "show", key)
        assert ("--until" in printed.stderr) == is_offered
        assert printed.stdout.count("are missing from: Ben") == 1


def test_nobody_waits_for_somebody_who_left_after_the_deadline(
    trio: list[RunningPeer], skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy)
    monkeypatch.setattr(replication.Replication, "cut_off", lambda *_: {ana.id, ben.id, cy.id})
    key = ask(ben, circle, "date", *DATES, until="1d")
    # The steward's computer is away, so the minutes go on listing Cy.
    with ana.offline():
        skip_days(3)
        cy.call(api.Leave(circle))
        until(lambda: "0 of 2" in text_of(ben.get(poll_path(key))))
        assert "are missing from: you, Ana." in text_of(ben.get("/"))
