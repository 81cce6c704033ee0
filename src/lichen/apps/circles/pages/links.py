"""The links to a poll that people pass on in other messengers, for the poll's page.

They hold only its id, so a messenger's preview learns nothing. A *host* runs the peers of members
who use Lichen in a browser at the host's site, so these need a link to that site. People with
Lichen on their own computer need the ``ssb:`` link.
"""

from collections.abc import Sequence

from lichen.apps.circles.paths import poll_path
from lichen.feed.message import MsgId
from lichen.feed.uris import to_uri
from lichen.sdk.web import Visit


def links_to(visit: Visit, poll_id: MsgId, host_origins: Sequence[str]) -> dict[str, str]:
    """Return a link for each host's site by its name, and the ``ssb:`` link under "".

    ``host_origins`` has the sites of the hosts in the poll's circle. The address at which the owner
    reads is of use to others only if the owner is hosted (``peer.host``), since it is a host's site
    then.
    """
    origins = [visit.origin, *host_origins] if visit.peer.host else host_origins
    hosted = {origin.removeprefix("https://"): origin + poll_path(poll_id) for origin in origins}
    return {**hosted, "": to_uri(poll_id)}
