"""The replacements of keys that Activity lists. Everybody is told, as they rest on one word."""

from collections.abc import Iterator

from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.membership.results import name_of
from lichen.feed.circles import replaced_by
from lichen.sdk import Circle, Peer, names_of
from lichen.words import N_


def replacement_news(peer: Peer, circle: Circle) -> Iterator[tuple[News, str]]:
    """Yield each replacement of the owner or a fellow member, with a text that names both keys."""
    for entry in circle.minutes if circle.replaced else ():
        for old, new in replaced_by(entry).items():
            if peer.id == old:
                words = N_("{name} admitted a new identity in your place", name=NAME)
            elif peer.id == new:
                words = N_("{name} admitted you in place of your old identity", name=NAME)
            else:
                words = N_("{name} admitted a new identity in place of a member", name=NAME)
            is_told = peer.id == old or peer.id in entry.state.members
            if is_told and entry.statement.author != peer.id:
                names = names_of(peer, peer.id, [old, new])
                both = " → ".join(names.get(feed) or f"{feed[:9]}…" for feed in (old, new))
                yield since(f"replaced {old}", entry.statement, words), f"{name_of(circle)}: {both}"
