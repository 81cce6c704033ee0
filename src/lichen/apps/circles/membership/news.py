"""The events in a circle that Activity lists."""

from collections.abc import Iterator

from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.membership import results
from lichen.sdk import Circle, Peer
from lichen.words import N_


def circle_news(peer: Peer, circle: Circle) -> Iterator[News]:
    """Yield the events of a circle that concern the owner."""
    if circle.steward == peer.id:
        for feed in results.applicants_of(peer, circle):
            words = N_("{name} asks to join", name=NAME)
            yield since("asks", circle.requests[feed].statement, words)
    for before, entry in zip(circle.minutes, circle.minutes[1:], strict=False):
        if entry.state is before.state or entry.statement.author == peer.id:
            continue
        if entry.state.steward == peer.id:
            words = N_("{name} made you the steward of a circle", name=NAME)
            yield since("steward", entry.statement, words)
        elif peer.id in entry.state.members and peer.id not in before.state.members:
            yield since("admitted", entry.statement, N_("{name} admitted you", name=NAME))
    for new in peer.circles.successors(circle):
        if not new.has_joined(peer.id):
            words = N_("{name} continues one of your circles elsewhere", name=NAME)
            yield since("continued", new.minutes[0].statement, words)
