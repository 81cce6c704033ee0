"""Who could keep a circle going if the computer of a host were lost.

A *standby* is a steward or deputy whose peer runs on a computer of their own, which is not that
host's. They hold no member's key, so they can only let people in again with new ones.
"""

from lichen.feed.circles import Circle
from lichen.feed.message import FeedId


def standbys_for(circle: Circle, host: FeedId) -> list[FeedId]:
    """Return who could take over from a host. The steward is first, and needs no new circle."""
    remaining = circle.remaining()
    return [
        feed
        for feed in (circle.steward, circle.deputy)
        if feed is not None and feed in remaining and feed != host and feed not in circle.hosted
    ]


def standby_link(circle: Circle, host: FeedId) -> str:
    """Return the page to join at a standby's site, or "" if none has offered one."""
    offers = (circle.hosts.get(feed) for feed in standbys_for(circle, host))
    # Up to 0.3.0, an offer that was made before any poster had no secret.
    return next((offer.link for offer in offers if offer and not offer.link.endswith("/none")), "")


def is_on_one_computer(circle: Circle) -> bool:
    """Return whether one computer has hosted members, the steward, and the deputy if any."""
    computer = circle.computer_of(circle.steward)
    deputy = circle.deputy if circle.deputy in circle.remaining() else None
    has_other = deputy is not None and circle.computer_of(deputy) != computer
    return not has_other and computer in circle.hosts_in_use()
