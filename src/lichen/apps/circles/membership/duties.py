"""What the owner's peer does by itself about the members of its circles."""

from collections.abc import Iterator
from functools import partial

from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, deputies
from lichen.apps.circles.paths import circle_path
from lichen.apps.circles.steps import Step
from lichen.feed.circles import MEMBERS_MAX, Circle
from lichen.feed.message import MsgId
from lichen.sdk import Duty, Peer
from lichen.words import N_, Phrase


def steps(peer: Peer) -> Iterator[Step]:
    """Yield the steps that are due. Thread-safe."""
    for circle in peer.circles.joined():
        if circle.steward == peer.id:
            yield from _steward_steps(peer, circle)
        # An entry that is not indexed yet may end the deputy's office.
        if circle.deputy and peer.circles.is_complete():
            yield from _follower_steps(peer, circle.id)


def _follower_steps(peer: Peer, key: MsgId) -> Iterator[Step]:
    old = peer.circles.get(key)
    if old and (new := deputies.to_follow(peer, old)):
        duty = _in_circle(N_("Join the circle that a deputy continues"), new)
        yield Step(f"follow {new.id}", duty, partial(deputies.follow, peer, old, new))


def _steward_steps(peer: Peer, circle: Circle) -> Iterator[Step]:
    if circle.leavers():
        duty = _in_circle(N_("Record who has left a circle"), circle)
        yield Step(f"leave {circle.last}", duty, partial(_record_departures, peer, circle.id))
    people = actions.expected(peer, circle)[: MEMBERS_MAX - len(circle.members)]
    # A seat can be refused, which must not hold up the others.
    batches = [[feed] for feed in people if circle.requests[feed].seat]
    batches.append([feed for feed in people if not circle.requests[feed].seat])
    for batch in filter(None, batches):
        duty = _in_circle(N_("Admit invited people to a circle"), circle)
        admit = partial(actions.admit, peer, api.Admit(circle.id, [*batch]))
        yield Step(f"admit {circle.last} {batch[0]}", duty, admit)


def _in_circle(sentence: Phrase, circle: Circle) -> Duty:
    return Duty(sentence, circle_path(circle.id), "" if circle.group else circle.name)


async def _record_departures(peer: Peer, key: MsgId) -> api.Done:
    async with peer.circles.lock:
        circle = await actions.stewarded(peer, key)
        entries = actions.removals(circle.leavers(), have_left=True)
        return await actions.record(peer, circle, entries)
