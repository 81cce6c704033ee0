"""The form for a new poll, when it starts as a copy of an earlier one."""

from circle_scenes import ask, found_circle

from lichen.apps.circles import api
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

TICKED_BOX = 'name="count-people" checked'


def test_a_poll_that_counted_people_does_so_again(trio: list[RunningPeer]) -> None:
    ana, ben, _cy = trio
    street = found_circle(ben, name="Oak Row")
    village = found_circle(ana, name="Village")
    ben.call(api.Join(village, seat=street))
    ana.call(api.Admit(village, everybody=True))
    of_people = segment_of(ask(ana, village, "proposal", count_people=True))
    of_seats = segment_of(ask(ana, village, "proposal"))

    form = ana.get(f"/questions/new?again={of_people}").text
    assert TICKED_BOX in form
    assert "<details open>" in form
    assert TICKED_BOX not in ana.get(f"/questions/new?again={of_seats}").text
