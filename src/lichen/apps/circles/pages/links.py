"""The links to a poll that people pass on in other messengers. They hold only its id."""

from collections.abc import Sequence

from lichen.apps.circles.paths import poll_path
from lichen.feed.message import MsgId
from lichen.feed.uris import to_uri
from lichen.sdk.web import Visit


def links_to(visit: Visit, poll: MsgId, host_origins: Sequence[str]) -> dict[str, str]:
    """Return a link for the members of each host by its name, and the ``ssb:`` link under "".

    The address at which the owner reads is of use to others only if it is that of a host.
    """
    origins = [visit.origin, *host_origins] if visit.peer.host else host_origins
    hosted = {each.removeprefix("https://"): each + poll_path(poll) for each in origins}
    return {**hosted, "": to_uri(poll)}
