"""A corrected name of a shift beside the release a7f43747, which does not know such corrections."""

from pathlib import Path

from circle_scenes import answer, ask, poll
from releases import Release
from replay import Machine, until

from lichen.apps.circles import api
from lichen.apps.groups import api as groups
from street import Street, sync


def test_both_count_the_same_people(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", Release("a7f43747"))
        circle = ana.call(api.Create("Mill Lane", private=True, people=[mal.id])).id
        sync(ana, mal)
        mal.call(groups.AcceptInvitation(ana.call(api.GetCircle(circle)).group))
        mal.call(api.Join(circle))
        until(lambda: mal.call(api.GetCircle(circle)).role == "member")
        key = ask(ana, circle, "sign-up", "Baar 2071-01-03 10:00 = 2", "Grill 2071-01-04 10:00")
        sync(ana, mal)
        answer(mal, key, 0)

        ana.call(api.ChangePoll(key, rename_slots={"Baar": "Bar"}))
        answer(ana, key, "Bar")
        key = ana.call(api.ChangePoll(key, add_dates=["Tea 2071-01-02 10:00"])).id
        sync(ana, mal)
        for peer, name in ((ana, "Bar"), (mal, "Baar")):
            slots = [
                (option.label.partition(",")[0], option.total) for option in poll(peer, key).options
            ]
            assert slots == [("Tea", 0), (name, 2), ("Grill", 0)]
