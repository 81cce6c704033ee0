"""What each member's peer does not repeat when somebody is admitted."""

import sys

import pytest
from hosts import Street

from lichen.apps.circles.membership.duties import steps
from lichen.node.private.group_keys import GroupKeys
from lichen.node.private.groups import Groups
from lichen.sdk import Peer

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


def called_for_duties(peer: Peer) -> set[object]:
    """Return the code of the functions that this thread calls to find that nothing is due."""
    called: set[object] = set()
    sys.setprofile(lambda frame, *_: called.add(frame.f_code))
    try:
        assert not [*steps(peer)]
    finally:
        sys.setprofile(None)
    return called


async def test_a_member_reads_the_minutes_once_for_all_apps_and_duties(street: Street) -> None:
    service = (await street.join("Bea")).service
    peer = service.peer_for("circles")

    def has_requests(count: int) -> bool:
        return [len(circle.first_asked) for circle in peer.circles.joined()] == [count]

    def copies() -> int:
        circles = [service.peer_for(app.name).circles.get(street.circle) for app in service.apps]
        return len({*map(id, circles)})

    for count, name in (2, "Cy"), (3, "Dee"):
        await street.join(name)
        await street.until(lambda count=count: has_requests(count) and copies() == 1)
        assert called_for_duties(peer).isdisjoint(
            {GroupKeys.status.__code__, Groups._info.__code__}
        )
