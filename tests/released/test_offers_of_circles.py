"""An offer, a cancellation and a changed sign-up for a member with b76538dc, who then updates."""

from pathlib import Path

from circle_scenes import answer, ask, poll
from releases import Release
from replay import Machine, until

from lichen.apps.circles import api as circles
from lichen.apps.gatherings import api as gatherings
from lichen.apps.market.offers.api import AddOffer, ListOffers
from street import Street


def test_the_release_reads_the_post_and_its_update_finds_the_offer(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        street = Street(machine)
        ana = street.add("ana")
        mal = street.add("mal", Release("b76538dc"))
        lane = ana.call(circles.Create("Lane", True, people=[mal.id])).id
        group = {"group": ana.call(circles.GetCircle(lane)).group}
        street.sync()
        mal.client.call("groups.accept", group)
        mal.call(circles.Join(lane))
        until(lambda: ana.call(circles.GetCircle(lane)).member_count == 2)
        ladder = ana.call(AddOffer(title="Ladder", way="lend", circle=lane)).id
        party = ana.call(gatherings.Create(lane, title="Party", start="2071-05-17 15:00")).id
        ana.call(gatherings.Cancel(party, reason="Ice"))
        street.sync()
        until(lambda: "To lend: Ladder" in str([*mal.client.source("groups.threads", group)]))
        assert mal.call(ListOffers()) == []
        until(lambda: "Party · Ice" in str([*mal.client.source("groups.threads", group)]))
        until(lambda: mal.call(gatherings.Get(party)).title == "Cancelled: Party")

        old = ask(ana, lane, "sign-up", "Gate", "Cake")
        answer(ana, old, "Gate")
        street.sync()
        answer(mal, old, "Cake")
        street.sync()
        new = ana.call(circles.ChangePoll(old, title="Jobs", add_dates=["Bar"])).id
        street.sync()
        until(lambda: "Already taken: Gate (1/1); Cake (1/1)." in poll(mal, new).body)
        assert (poll(mal, new).title, poll(ana, new).body) == ("Jobs", "")
        answer(mal, new, "Bar")
        street.sync()
        until(lambda: [option.total for option in poll(ana, new).options] == [1, 1, 1])

        street.update(mal)
        assert [offer.id for offer in until(lambda: mal.call(ListOffers()))] == [ladder]
        until(lambda: mal.call(gatherings.Get(party)).cancelled)
        assert mal.call(gatherings.Get(party)).title == "Party"
        until(lambda: [option.total for option in poll(mal, new).options] == [1, 1, 1])
        mal.call(circles.GiveUp(new, ["Cake"]))
        assert [option.total for option in poll(mal, new).options] == [1, 0, 1]
