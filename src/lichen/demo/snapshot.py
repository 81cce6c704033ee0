"""What the map shows of one scene, as the peers report it at one moment."""

from typing import Literal

import msgspec

from lichen.demo import script
from lichen.demo.arrivals import Arrival
from lichen.demo.jobs import Need, Obstacle
from lichen.demo.links import Pair
from lichen.demo.neighbourhood import Neighbourhood
from lichen.demo.obstacles import find_obstacle
from lichen.demo.scenes.scene import Button, Reply, Scene
from lichen.demo.tour import Tour
from lichen.node.errors import ApiError
from lichen.people.network import FOLLOWS
from lichen.words import N_

LinkState = Literal["up", "dialling", "idle", "cut"]
"""A link is idle while one of its peers is off."""


class Line(msgspec.Struct, frozen=True):
    """A link of the script, or another connection."""

    pair: Pair
    state: LinkState
    through: str | None
    """The peer that relays a tunnel."""
    receiver: str | None
    """The peer that got the traced item from the other."""


class Status(msgspec.Struct, frozen=True):
    """What is being waited for, or has failed."""

    kind: Literal["busy", "stuck", "failed"]
    texts: tuple[str, ...]
    remedy: Button | None = None


class Snapshot(msgspec.Struct, frozen=True):
    """All that can change on the map."""

    replies: dict[str, Reply]
    follows: dict[str, list[str]]
    """Whom each running peer follows, if the scene depends on that."""
    lines: list[Line]
    arrivals: dict[str, Arrival]
    status: Status | None
    further_button: Button | None
    steps_done: int
    played: list[bool]


def label_of(name: str) -> str:
    """Return what the map calls a peer."""
    return N_("You") if name == script.VISITOR else name


async def take_snapshot(tour: Tour, scene: Scene) -> Snapshot:
    """Ask every peer."""
    peers = tour.peers
    status = status_of(tour, scene)  # first, so that the replies are final once it is None
    replies = {name: await reply_of(scene, name) for name in script.EVERYBODY}
    arrivals = dict(peers.arrivals.of(scene.traced)) if scene.traced else {}
    return Snapshot(
        replies=replies,
        follows=_follows(peers) if scene.shows_follows else {},
        lines=_lines(peers, arrivals),
        arrivals=arrivals,
        status=status,
        further_button=scene.further_button(),
        steps_done=scene.steps_done,
        played=[tour_scene.is_played for tour_scene in tour.scenes],
    )


async def reply_of(scene: Scene, name: str) -> Reply:
    """Return a peer's answer, or why it gives none."""
    computer = scene.peers[name]
    if computer.service is None:
        return Reply(N_("switched off"), "off")
    try:
        with computer.in_use() as service:
            return await scene.reply(name, service)
    except ApiError as error:
        return Reply(N_("cannot say"), reason=error.message)


def _follows(peers: Neighbourhood) -> dict[str, list[str]]:
    return {
        name: [
            other
            for other in script.EVERYBODY
            if service.peer_for("").relation(peers[other].feed) == FOLLOWS
        ]
        for name in script.EVERYBODY
        if (service := peers[name].service)
    }


def _lines(peers: Neighbourhood, arrivals: dict[str, Arrival]) -> list[Line]:
    connections = peers.links.connections()
    hops = {(arrival.sender, name) for name, arrival in arrivals.items()}
    return [
        Line(
            pair,
            "up" if pair in connections else _why_down(peers, pair),
            connections.get(pair),
            next((hop[1] for hop in (pair, pair[::-1]) if hop in hops), None),
        )
        for pair in dict.fromkeys((*script.LINKS, *connections))
    ]


def _why_down(peers: Neighbourhood, pair: Pair) -> LinkState:
    if not peers.links.is_cut(pair) and not all(peers[name].service for name in pair):
        return "idle"
    return "dialling" if peers.links.is_dialling(pair) else "cut"


def status_of(tour: Tour, scene: Scene) -> Status | None:
    """Return what the last action, the scene or the setup waits for, in that order."""
    action = tour.action
    if action and action.is_running:
        return _waiting(tour, list(action.waits()), None, N_("One moment…"))
    status = _status_of_scene(tour, scene)
    if action and action.error:
        texts = (action.error.message, action.error.hint, *(status.texts if status else ()))
        return Status("failed", texts, status.remedy if status else None)
    return status


def _status_of_scene(tour: Tour, scene: Scene) -> Status | None:
    if scene.job and (error := scene.job.error):
        return Status("failed", (error.message, error.hint, N_("You can play the scene again.")))
    waits = scene.waits()
    if waits or scene.is_running:
        return _waiting(tour, waits, scene.spared, N_("Messages are on their way…"))
    if setup := tour.unfinished_setup():
        waits = [wait for job in setup for wait in job.waits()]
        return _waiting(tour, waits, None, N_("The neighbours are writing their first messages…"))
    return None


def _waiting(tour: Tour, waits: list[Need | Obstacle], spared: Pair | None, text: str) -> Status:
    obstacle = find_obstacle(tour.peers, waits, spared)
    if obstacle is None:
        return Status("busy", (text,))
    reason, remedy = _explain(obstacle)
    return Status("stuck", (reason,), remedy)


def _explain(obstacle: Obstacle) -> tuple[str, Button]:
    """Name an obstacle and its remedy. The sentences avoid "You" as a subject, for translators."""
    name = obstacle.name
    other = obstacle.other
    pair = N_("{one} \u2013 {other}", one=label_of(name), other=label_of(other))
    match obstacle.kind:
        case "off":
            text = N_("Waiting for {name}, who is switched off.", name=name)
            return text, Button(N_("Switch {name} on", name=name), ("on", name))
        case "cut":
            text = N_("Waiting for a link that is cut: {pair}.", pair=pair)
            return text, Button(N_("Mend it"), ("mend", name, other))
        case "block":
            text = N_("Waiting for a block to end: {pair}.", pair=pair)
            return text, Button(N_("Unblock"), ("unblock", name, other))
        case "unfollowed":
            text = N_("Waiting for the first to follow the second: {pair}.", pair=pair)
            return text, Button(N_("Follow"), ("follow", name, other))
        case "left":
            text = N_("Waiting for a member who has left Wall Lane: {name}.", name=label_of(name))
            return text, Button(N_("Join again"), ("readmit", name))
