"""A private circle's question waits for computers that may hold a timely answer."""

import time
from collections.abc import Callable

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until, verdict

from lichen.apps.circles import api
from lichen.apps.circles.paths import poll_path
from lichen.features.sites import contacts
from lichen.node.runtime import online_time
from lichen.sdk.testing import RunningPeer

pytestmark = [pytest.mark.slow, pytest.mark.rotating]


WAITS = "have not been in touch since the deadline"
NIGHT_DAYS = 0.9


def reasons(closer: RunningPeer, key: str) -> str:
    """Return the text of the page for closing, once every feed was compared with some peer."""

    def once_compared() -> str:
        text = text_of(closer.get(f"{poll_path(key)}/close"))
        return "" if "No news from" in text or "Check the clock" in text else text

    return until(once_compared)


def test_a_stale_copy_hides_neither_an_answer_nor_a_change_of_one(
    trio: list[RunningPeer], skip_days: Callable[[float], None]
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, cy, is_private=True)
    new, changed, clear = (ask(ana, circle, "proposal", until="1d") for _ in range(3))
    for key in new, changed, clear:
        answer(ana, key, "agree")
    answer(cy, changed, "agree")
    answer(ben, clear, "agree")
    with cy.offline():
        for key in new, changed:
            answer(cy, key, "disagree")
        skip_days(2.1)
        assert verdict(ana, clear)[0] == "passed"
        for key in new, changed:
            assert WAITS in reasons(ana, key)
            assert (poll(ana, key).state, poll(ana, key).unheard) == ("open", [cy.id])
        for path in "/", poll_path(new):
            assert "Answers may still be on their way from" in text_of(ana.get(path)), path
        assert "to close it" not in text_of(ana.get(poll_path(new)))
        with refused(WAITS):
            ana.call(api.ClosePoll(new, await_absent=True))
    assert [verdict(ana, key)[0] for key in (new, changed)] == ["rejected", "rejected"]


def test_somebody_who_is_admitted_after_the_deadline_is_not_awaited(
    trio: list[RunningPeer], skip_days: Callable[[float], None]
) -> None:
    ana, ben, cy = trio
    circle = found_circle(ana, ben, is_private=True)
    key = ask(ana, circle, "proposal", until="1d")
    answer(ana, key, "agree")
    group = ana.call(api.GetCircle(circle)).group
    ana.call("groups.invite", {"group": group, "people": [cy.id], "shareHistory": True})
    cy.call("groups.accept", {"group": group})
    cy.call(api.Join(circle))
    with cy.offline():
        skip_days(1.1)
        ana.call(api.Admit(circle, everybody=True))
        assert cy.id in ana.call(api.GetCircle(circle)).members
        skip_days(1)
        assert verdict(ana, key)[0] == "passed"


def test_a_computer_counts_after_it_has_left_again(
    trio: list[RunningPeer], skip_days: Callable[[float], None]
) -> None:
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy, is_private=True), "proposal", until="1d")
    answer(ana, key, "agree")
    skip_days(1.5)
    until(lambda: WAITS not in reasons(ana, key))
    with cy.offline():
        skip_days(1)
        assert verdict(ana, key)[0] == "passed"


def test_the_two_days_count_from_the_return_of_a_closer_who_is_no_host(
    trio: list[RunningPeer], skip_days: Callable[[float], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(contacts, "CHECK_S", 0.02)
    ana, ben, cy = trio
    key = ask(ana, found_circle(ana, ben, cy, is_private=True), "proposal", until="1d")
    answer(ana, key, "agree")

    def has_noted_today() -> bool:
        poll(ana, key)  # the peers run only during a call
        saved = ana._service.store.local.setting(online_time.SETTING)
        return time.time() - saved["until_s"] < online_time.SAVE_S

    with cy.offline():
        with ana.offline():
            skip_days(6)
        for _ in range(3):
            until(has_noted_today)
            assert WAITS in reasons(ana, key)
            skip_days(NIGHT_DAYS)
        assert verdict(ana, key)[0] == "passed"


def test_a_closer_who_leaves_just_after_the_deadline_has_not_waited(
    trio: list[RunningPeer], skip_days: Callable[[float], None]
) -> None:
    local = trio[0]._service.store.local
    online_time.note_online(local)
    skip_days(NIGHT_DAYS)
    deadline_s = time.time() - 60
    online_time.note_online(local)
    waited = []
    for days in 5, NIGHT_DAYS, NIGHT_DAYS, NIGHT_DAYS:
        skip_days(days)
        online_time.note_online(local)
        waited.append(online_time.has_stayed(local, deadline_s, 2 * 86_400, time.time()))
    assert waited == [False, False, False, True]
