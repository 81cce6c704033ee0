"""The scenes of the demo work in any order and twice, and name whatever stops them."""

from pathlib import Path

import pytest
from demo_tours import run_tour

from lichen.api.requests.connections import Connect, Disconnect, ExplainPeers
from lichen.apps.circles.api import GetPoll, Leave
from lichen.apps.moderation.api import Block
from lichen.demo import script
from lichen.demo.layout import WIDE
from lichen.demo.scenes.scene import Scene
from lichen.demo.script import VISITOR
from lichen.demo.snapshot import status_of, take_snapshot
from lichen.demo.tour import Tour
from lichen.features.reach.api import SetReach
from lichen.feed.rooms import tunnel_address

RESULTS = (
    ("Snail", "from you"),
    ("Cladonia", "from Parmelia"),
    ("Usnea", "says “Peltigera”"),
    ("Snail", "wrote it"),
    ("Parmelia", "can read the deal"),
    (VISITOR, "from Usnea"),
    ("Xanthoria", "enough have pledged"),
)
"""One answer in each scene."""

pytestmark = [
    pytest.mark.slow,
    pytest.mark.rotating,
    pytest.mark.unix("Windows cannot host git repositories"),
]


async def play(tour: Tour, scene: Scene) -> set[str]:
    """Play a scene to its end, take every remedy that it offers, and return those."""
    tour.play(scene, "Hello")
    remedies = set()
    while status := status_of(tour, scene):
        assert status.kind != "failed", status.texts
        if status.remedy:
            remedies.add(" ".join(status.remedy.action))
            tour.action = tour.peers.jobs.start(tour.perform(*status.remedy.action))
        await tour.peers.changes.next.wait()
    assert scene.is_played
    return remedies


async def answer(tour: Tour, scene: Scene, name: str) -> str:
    return (await take_snapshot(tour, scene)).replies[name].text


def test_backwards_and_twice_after_everything_was_switched_off_and_cut(tmp_path: Path) -> None:
    async def visit(tour: Tour) -> None:
        for pair in script.LINKS:
            await tour.perform("cut", *pair)
        for name in script.EVERYBODY[1:]:
            await tour.perform("off", name)
        assert tour.street.setup.is_running
        for scene, (name, text) in reversed([*zip(tour.scenes, RESULTS, strict=True)]):
            for _time in range(2):
                await play(tour, scene)
                assert await answer(tour, scene, name) == text
                for pair in script.LINKS:
                    await tour.perform("mend", *pair)
        assert await answer(tour, tour.scenes[2], VISITOR) == "say “Tiger”"
        assert (tmp_path / "clones/sundial-2/days/2.txt").exists()

    run_tour(tmp_path, visit)


def test_the_pledge_does_not_wait_for_its_asker(tmp_path: Path) -> None:
    async def visit(tour: Tour) -> None:
        pledge = tour.scenes[-1]
        assert await play(tour, pledge) == set()
        assert await answer(tour, pledge, script.HOST) == "switched off"
        for name in pledge.audience():
            assert await answer(tour, pledge, name) == "enough have pledged"

        await tour.perform(*pledge.further_button().action)
        get_pledge = GetPoll(tour.street.polls["pledge"])
        await tour.peers.ask_until(VISITOR, get_pledge, lambda poll: poll.verdict)
        assert await answer(tour, pledge, VISITOR) == "we will do it"

        assert await play(tour, pledge) == set()
        assert await answer(tour, pledge, script.HOST) == "switched off"
        tour.clear()
        await tour.action.result()
        assert tour.peers[script.HOST].service is not None

    run_tour(tmp_path, visit)


def test_each_obstacle_is_named_and_mended(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    async def visit(tour: Tour) -> None:
        peers = tour.peers
        gossip, detour, _names, stranger, bicycle, clone, _pledge = tour.scenes
        assert await play(tour, gossip) == set()

        with pytest.raises(AssertionError, match="Git is not installed"):
            await play(tour, clone)
        monkeypatch.undo()
        await play(tour, clone)
        assert await play(tour, gossip) == set()

        peers["Parmelia"].service.stop()
        await peers.changes.until(lambda: peers["Parmelia"].service is None)
        assert await play(tour, bicycle) == {"on Parmelia"}

        await peers.act(VISITOR, Leave(script.STREET))
        assert await play(tour, bicycle) == {"readmit Visitor"}

        await peers.act("Snail", Disconnect(peers[VISITOR].feed))
        assert await play(tour, gossip) == {"mend Snail Visitor"}

        await peers.act(VISITOR, Block(peers["Snail"].feed))
        assert await play(tour, gossip) == {"unblock Visitor Snail"}

        await peers.act(VISITOR, Block(peers["Parmelia"].feed, private=True))
        assert await play(tour, bicycle) == {"unblock Visitor Parmelia"}

        await tour.perform("unfollow", "Lobaria", VISITOR)
        await tour.perform("follow", VISITOR, "Snail")
        for name in script.NEIGHBOURS:
            await peers.catch_up(name, VISITOR)
        assert await play(tour, stranger) == {"follow Lobaria Snail"}

        await tour.perform("cut", VISITOR, "Usnea")
        assert await play(tour, detour) == {"mend Visitor Usnea"}

        await see_a_tunnel(tour)

    monkeypatch.setenv("PATH", str(tmp_path))
    run_tour(tmp_path, visit)


def test_the_visitors_peer_chooses_a_neighbour_also_after_a_cut(tmp_path: Path) -> None:
    async def visit(tour: Tour) -> None:
        peers = tour.peers
        link = script.CHOSEN_LINK

        async def reason_for_link() -> str:
            await peers.changes.until(lambda: link in peers.links.connections())
            explained = await peers.act(VISITOR, ExplainPeers())
            return {choice.peer: choice.why for choice in explained.links}[peers[link[1]].feed]

        async def mend_once_broken() -> None:
            await peers.changes.until(lambda: link not in peers.links.connections())
            await tour.perform("mend", *link)

        assert await reason_for_link() in {"covers", "spare"}
        await tour.perform("cut", *link)
        await mend_once_broken()
        assert await reason_for_link() in {"covers", "spare"}
        await peers.act(VISITOR, Disconnect(peers[link[1]].feed))
        await mend_once_broken()
        assert await reason_for_link() == "asked"

    run_tour(tmp_path, visit)


async def see_a_tunnel(tour: Tour) -> None:
    """Let the visitor reach Xanthoria through Usnea, and cut that connection."""
    peers = tour.peers
    pair = (VISITOR, "Xanthoria")
    await peers.act("Usnea", SetReach("introducer", on=True))
    address = tunnel_address(peers["Usnea"].feed, peers["Xanthoria"].feed)
    peers.jobs.start(peers.act(VISITOR, Connect(address)))
    await peers.changes.until(lambda: pair in peers.links.connections())
    (line,) = (
        candidate
        for candidate in (await take_snapshot(tour, tour.scenes[0])).lines
        if candidate.pair == pair
    )
    assert line.through == "Usnea"
    curve = WIDE.stroke(line, is_on_route=False).curve
    heights = [*map(float, curve[1:].replace("C", " ").split())][1::2]
    middle = (heights[0] + 3 * heights[1] + 3 * heights[2] + heights[3]) / 8
    assert middle == pytest.approx(WIDE.places["Usnea"].y, abs=1)
    await tour.perform("cut", *pair)
    await peers.changes.until(lambda: pair not in peers.links.connections())
