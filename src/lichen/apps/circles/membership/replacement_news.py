"""The replacements of keys that Activity lists. Everybody is told, as they rest on one word."""

from collections.abc import Iterator

from lichen.appkit.member_names import member_faces
from lichen.apps.circles.events import NAME, News, since
from lichen.apps.circles.membership.results import name_of
from lichen.apps.circles.paths import circle_path
from lichen.feed.circles import replaced_by
from lichen.sdk import Circle, Peer, network_of
from lichen.sdk.web import segment_of
from lichen.words import N_

_OF_HIDDEN = N_(
    "{name} admitted a new identity of somebody whom you block or mute. To hide that one too, "
    "block or mute it",
    name=NAME,
)


def replacement_news(peer: Peer, circle: Circle) -> Iterator[tuple[News, str, str]]:
    """Yield each replacement of the owner or a fellow member, with its text and its path."""
    for entry in circle.minutes if circle.replaced else ():
        for old, new in replaced_by(entry).items():
            is_told = peer.id == old or peer.id in entry.state.members
            if not is_told or entry.statement.author == peer.id:
                continue
            hidden = network_of(peer, peer.id).hidden
            path = f"{circle_path(circle.id)}/minutes"
            if peer.id == old:
                words = N_("{name} admitted a new identity in your place", name=NAME)
            elif peer.id == new:
                words = N_("{name} admitted you in place of your old identity", name=NAME)
            elif old in hidden and new not in hidden:
                words = _OF_HIDDEN
                path = f"/moderation/{segment_of(new)}"
            else:
                words = N_("{name} admitted a new identity in place of a member", name=NAME)
            names = {feed: e.name for feed, e in member_faces(peer, [old, new]).items()}
            both = dict.fromkeys(names.get(feed) or f"{feed[:9]}…" for feed in (old, new))
            text = f"{name_of(circle)}: {' → '.join(both)}"
            yield since(f"replaced {old}", entry.statement, words), text, path
