"""What a host is told before leaving a circle or its group."""

from typing import TYPE_CHECKING

from lichen.words import N_

if TYPE_CHECKING:  # commands need only the texts
    from lichen.feed.circles import Circle
    from lichen.feed.message import FeedId

_MEMBERS_STAY = N_(
    "The people whom you host stay in the circle, and your computer goes on running Lichen for "
    "them. If you want to stop that too: lichen host end"
)
_POSTER_WAITS = N_("Nobody can join this circle through your site until you are in it again.")
_POSTER_ENDS = N_(
    "Once you have left the chat, nobody can join this circle through your site any more. It then "
    "needs another host and a new poster."
)


def is_host_in(circle: "Circle", feed: "FeedId") -> bool:
    """Return whether somebody hosts a member of a circle, or offers to."""
    return feed in circle.hosts or feed in circle.hosts_in_use()


def leaving_warnings(*, is_final: bool) -> list[str]:
    """Return what becomes of members and poster. ``is_final``: the group is left too."""
    return [_POSTER_ENDS if is_final else _POSTER_WAITS, _MEMBERS_STAY]
