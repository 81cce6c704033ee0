"""What the owner's peer does by itself about the members of its circles."""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api
from lichen.apps.circles.membership import actions
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.steps import Step
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.message import MsgId
from lichen.sdk import Duty, Peer
from lichen.words import N_, Phrase


def steps(peer: Peer) -> Iterator[Step]:
    """Yield the steps that are due. Thread-safe."""
    for circle in peer.circles.joined():
        if circle.steward != peer.id:
            continue
        if circle.leavers():
            duty = _in_circle(N_("Record who has left a circle"), circle)
            yield Step(f"leave {circle.last}", duty, partial(_record_departures, peer, circle.id))
        if people := actions.expected(peer, circle)[: MEMBERS_MAX - len(circle.members)]:
            request = api.Admit(circle.id, [*people])
            duty = _in_circle(N_("Admit invited people to a circle"), circle)
            yield Step(f"admit {circle.last}", duty, partial(actions.admit, peer, request))


def _in_circle(sentence: Phrase, circle: Circle) -> Duty:
    return Duty(sentence, circle_path(circle.id), "" if circle.group else circle.name)


async def _record_departures(peer: Peer, key: MsgId) -> api.Done:
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, key)
        entries = actions.removals(circle.leavers(), have_left=True)
        return await actions.record(peer, circle, entries)
