"""The items in Activity for a steward's admission of a new identity in place of an old one.

Only the steward's word says that both are one person, so every member is told. ``NAME`` stays a
placeholder for that steward.
"""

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
    """Yield each replacement of the owner or of a fellow member, unless the owner wrote it.

    With the event come a text that names the circle and both identities, and the path of the page
    to which the item leads.
    """
    if not circle.replaced:
        return
    for entry in circle.minutes:
        for old, new in replaced_by(entry).items():
            concerns_owner = peer.id == old or peer.id in entry.state.members
            if not concerns_owner or entry.statement.author == peer.id:
                continue
            hidden = network_of(peer, peer.id).hidden
            path = f"{circle_path(circle.id)}/minutes"
            if peer.id == old:
                sentence = N_("{name} admitted a new identity in your place", name=NAME)
            elif peer.id == new:
                sentence = N_("{name} admitted you in place of your old identity", name=NAME)
            elif old in hidden and new not in hidden:
                # A block or mute does not pass to the new identity, so lead to the page that can
                # add one.
                sentence = _OF_HIDDEN
                path = f"/moderation/{segment_of(new)}"
            else:
                sentence = N_("{name} admitted a new identity in place of a member", name=NAME)
            names = {feed: face.name for feed, face in member_faces(peer, [old, new]).items()}
            # If both identities have the same name, it is shown once.
            both = dict.fromkeys(names.get(feed) or f"{feed[:9]}…" for feed in (old, new))
            text = f"{name_of(circle)}: {' → '.join(both)}"
            yield since(f"replaced {old}", entry.statement, sentence), text, path
