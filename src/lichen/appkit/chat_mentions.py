"""Mentions in the composer of a chat, where a reader's first name is enough.

``people.mentions.resolve`` turns each ``@Name`` into a link to a person, and reports the names that
match nobody as ``unknown``. For ``chat.py``, this module then tries those as the first names of the
chat's readers. ``Choices`` say whom the writer means by a name. A name is *open* while it matches
several people and the writer has not chosen; the page then asks.
"""

from collections.abc import Collection, Mapping

from msgspec.structs import replace

from lichen.feed.message import FeedId
from lichen.node.interface.peer import Peer
from lichen.people.acquaintances import IN_THREAD, Acquaintance
from lichen.people.circle_names import shared_names
from lichen.people.faces import faces
from lichen.people.mentions import CANDIDATES_MAX, Choices, Named, Resolved, resolve
from lichen.people.names import names_of
from lichen.people.network import network_of
from lichen.people.rules import plain_name
from lichen.text.search_keys import search_key, spellings


def resolve_among(
    peer: Peer, text: str, choices: Choices, readers: Collection[FeedId]
) -> tuple[Resolved, Choices]:
    """Resolve the names in a text; also return the choices that give this result. Thread-safe.

    The returned choices add each first name that only one reader has. Pass them on with the text,
    since publishing resolves it again and knows no first names.
    """
    others = {*readers} - {peer.id}
    resolved = resolve(peer, peer.id, text, choices, others, is_private=True)
    if not resolved.unknown:
        return resolved, choices
    network = network_of(peer, peer.id)
    by_first_name = _by_first_name(peer, others - network.blocks, others)
    chosen = {**choices}
    open_names = []
    for name in resolved.unknown:
        # Somebody who has moved is meant by their new key, if the owner follows that.
        feeds = sorted({*map(network.preferred, _meant_by(name, by_first_name))})[:CANDIDATES_MAX]
        if len(feeds) == 1:
            chosen[name] = feeds[0]
        elif feeds:
            face_of = faces(peer, peer.id, feeds)
            candidates = tuple(Acquaintance(feed, face_of[feed], IN_THREAD) for feed in feeds)
            open_names.append(Named(name, None, candidates, is_open=True))
    resolved = resolve(peer, peer.id, text, chosen, others, is_private=True)
    unknown = tuple(name for name in resolved.unknown if not _meant_by(name, by_first_name))
    return replace(resolved, named=(*resolved.named, *open_names), unknown=unknown), chosen


def _by_first_name(
    peer: Peer, people: Collection[FeedId], readers: Collection[FeedId]
) -> dict[str, set[FeedId]]:
    """Map each first name of ``people``, and its plainer spellings, to those who have it.

    Only public names, and names from circles that all ``readers`` can read, count. A mention would
    reveal any other name.
    """
    by_name: dict[str, set[FeedId]] = {}
    public = names_of(peer, peer.id, [*people], is_public=True)
    shared = shared_names(peer, peer.id, readers)
    circle_names = [(feed, name) for feed, names in shared.items() for name in names]
    for feed, name in (*public.items(), *circle_names):
        if feed in people:
            by_name.setdefault(plain_name(name).partition(" ")[0], set()).add(FeedId(feed))
    plainer: dict[str, set[FeedId]] = {}
    for name, feeds in by_name.items():
        for spelling in spellings(name):
            plainer.setdefault(spelling, set()).update(feeds)
    # A spelling without accents must not displace somebody whose name is written that way.
    return plainer | by_name


def _meant_by(name: str, by_first_name: Mapping[str, set[FeedId]]) -> set[FeedId]:
    """Return who has a first name as it was typed or, if nobody has, in a plainer spelling."""
    as_typed = plain_name(name)
    return by_first_name.get(as_typed) or by_first_name.get(search_key(as_typed), set())
