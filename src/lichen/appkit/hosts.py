"""The warnings for a host who is about to leave a circle, or the private group of its chat.

A *host* runs the peers of other members on their own computer. Newcomers join through the host's
web *site*, to which a printed link, the *poster*, leads. Commands and pages share these texts.
"""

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
    """Return what becomes of the poster and the hosted members, untranslated.

    ``is_final`` says that the host leaves the group too, and not just the circle.
    """
    return [_POSTER_ENDS if is_final else _POSTER_WAITS, _MEMBERS_STAY]
