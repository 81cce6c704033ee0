"""A chosen date becomes a gathering: its readers, its links, and who is expected."""

import re
from collections.abc import Iterator

import pytest
from circle_scenes import answer, ask, found_circle, poll, refused, text_of, until

from lichen.apps.circles import api as circles
from lichen.apps.circles.content import DAY_MS
from lichen.apps.circles.paths import poll_path
from lichen.apps.gatherings import api
from lichen.apps.gatherings.app import path_of
from lichen.sdk import MsgId
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def pair() -> Iterator[list[RunningPeer]]:
    with peers(2) as running:
        yield running


def decide(pair: list[RunningPeer], date: str, zone: str = "Berlin", **audience: object) -> MsgId:
    """Let Ana ask for one date outside circles, and close once Ben has said yes."""
    ana, ben = pair
    key = ask(ana, None, "date", date, zone=zone, **audience)
    answer(ben, key, 0)
    ana.call(circles.ClosePoll(key, anyway=True))
    return key


def by_form(peer: RunningPeer, key: MsgId) -> api.Gathering:
    """Press the button on the page of a poll, and publish the form unchanged."""
    fields = r'<input [^>]*name="(\w+)" value="([^"]*)"'
    button = peer.get(poll_path(key)).text.split('"/gatherings/compose"')[1].split("</form>")[0]
    form = peer.post("/gatherings/compose", dict(re.findall(fields, button))).text
    assert "drafts.js" not in form
    assert peer.post("/gatherings/new", dict(re.findall(fields, form))).status == 200
    return peer.call(api.Get(poll(peer, key).gatherings[0]))


def test_a_settled_tie_becomes_a_private_gathering(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    circle = found_circle(ana, ben, is_private=True)
    first = ask(ana, circle, "date", "in 4 days 10-12", zone="Berlin", title="Quinces")
    answer(ben, first, 0)
    key = ana.call(circles.ChangePoll(first, add_dates=["in 3 days"])).id
    answer(ana, key, 0)
    ana.call(circles.ClosePoll(key, anyway=True))
    with refused("chosen date"):
        ana.call(api.Create(poll=key))
    ana.call(circles.WriteOutcome(key, choices=[1]))

    gathering = by_form(ana, key)
    date = poll(ana, key).options[1]
    assert (gathering.title, gathering.start_ms, gathering.end_ms) == (
        "Quinces",
        date.start_ms,
        date.end_ms,
    )
    assert (gathering.circle, gathering.group) == (
        circle,
        ana.call(circles.GetCircle(circle)).group,
    )
    assert (gathering.attendee_count, gathering.said_yes) == (1, [ben.id])
    page = ben.get(path_of(gathering.id))
    question = ben.get(poll_path(key)).text
    assert "You said yes to this date" in text_of(page)
    assert poll_path(key) in page.text
    assert path_of(gathering.id) in question
    assert "/gatherings/compose" not in question
    assert "announced a gathering" in text_of(ben.get("/activity"))
    assert "announced a gathering" not in text_of(ana.get("/activity"))
    for path in (
        "/gatherings?list=attending",
        path_of(gathering.id),
        f"/circles/{segment_of(circle)}",
    ):
        assert "2 going" in text_of(ben.get(path))
    assert [reminder.id for reminder in ben.call(api.Reminders("week"))] == [gathering.id]
    assert "VALARM" in "".join(ben.call(api.Calendar(gathering.id)))

    ana.call(api.Edit(gathering.id, start="in 4 days 11:00"))
    assert ben.call(api.Get(gathering.id)).said_yes == []
    assert "changed the time of a gathering" in text_of(ben.get("/activity"))
    assert ben.call(api.Reminders()) == []
    ana.call(api.Edit(gathering.id, start="in 4 days 10:00"))
    assert ana.call(api.Get(gathering.id)).said_yes == [ben.id]

    in_group = by_form(ana, decide(pair, "2071-05-17", group=gathering.group))
    assert (in_group.group, in_group.circle, in_group.said_yes) == (gathering.group, None, [ben.id])
    with refused("not asked in that circle"):
        ana.call(api.Create(poll=in_group.poll, circle=circle))
    public = ana.publish({"type": "gathering", "poll": in_group.poll}).key
    assert ana.call(api.Get(public)).poll is None
    assert poll(ana, str(in_group.poll)).gatherings == [in_group.id]

    ben.call(circles.Leave(circle))
    until(lambda: not ana.call(api.Get(gathering.id)).said_yes)


def test_settling_a_tie_again_moves_its_gathering(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    key = ask(ana, None, "date", "2072-05-17", "2072-05-18", "2072-05-19 10-12", zone="Berlin")
    answer(ben, key, 0, 1, 2)
    ana.call(circles.ClosePoll(key, anyway=True))
    ana.call(circles.WriteOutcome(key, choices=[0]))
    own = ana.call(api.Create(poll=key, start="2072-05-17 14:00", end="2072-05-17 15:00")).id
    elsewhen = ana.call(api.Create(poll=key, start="2072-06-01 14:00")).id
    strangers = ben.call(api.Create(poll=key)).id
    before = [ana.call(api.Get(gathering_id)) for gathering_id in (own, elsewhen, strangers)]

    ana.call(circles.WriteOutcome(key, choices=[1]))
    moved, *others = (ana.call(api.Get(gathering.id)) for gathering in before)
    assert (moved.start_ms, moved.end_ms) == (
        before[0].start_ms + DAY_MS,
        before[0].end_ms + DAY_MS,
    )
    assert others == before[1:]
    ana.post(poll_path(key), {"act": "outcome", "choice": "2"})
    moved = ben.call(api.Get(own))
    date = poll(ben, key).options[2]
    assert (moved.start_ms, moved.end_ms, moved.said_yes) == (date.start_ms, date.end_ms, [ben.id])


def test_a_whole_day_stays_one_until_it_gets_a_time(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    key = decide(pair, "2071-09-06", "Santiago")  # its midnight is skipped
    printed = ana.run("gathering", "new", "--poll", key[:12])
    assert "When: Sunday, September 6, 2071 (America/Santiago)" in printed.stderr
    gathering = printed.stdout.strip()
    days = "DTSTART;VALUE=DATE:20710906\r\nDTEND;VALUE=DATE:20710907"
    assert days in "".join(ben.call(api.Calendar(attending=True)))
    ana.call(api.Edit(gathering, start="2071-09-06 14:00"))
    timed = ben.call(api.Get(gathering))
    assert (timed.has_said_yes, timed.end_ms) == (True, None)
    ben.call(api.Attend(gathering, attending=False))
    assert ana.call(api.Get(gathering)).said_yes == []


def test_a_time_that_occurs_twice_stays_the_chosen_one(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    assert by_form(ana, decide(pair, "2071-10-25 2:30 UTC+1")).said_yes == [ben.id]


def test_nobody_is_expected_by_another_host(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    key = ask(ana, None, "date", "2071-05-17")
    answer(ana, key, 0)
    ana.call(circles.ClosePoll(key, anyway=True))
    gathering = ben.call(api.Get(ben.call(api.Create(poll=key)).id))
    assert (gathering.poll, gathering.said_yes) == (key, [])


def test_the_date_of_a_conversation_is_not_published(pair: list[RunningPeer]) -> None:
    ana, ben = pair
    key = decide(pair, "2071-05-17", to=[ben.id])
    assert "/gatherings/compose" not in ana.get(poll_path(key)).text
    with refused("cannot have recipients"):
        ana.call(api.Create(poll=key))
