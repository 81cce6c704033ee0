"""Mentions in the composer of a chat, where a reader's first name is enough."""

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

    A name that nobody has means the reader whose name begins with it. It is open if several do.
    """
    others = {*readers} - {peer.id}
    said = resolve(peer, peer.id, text, choices, others, is_private=True)
    if not said.unknown:
        return said, choices
    network = network_of(peer, peer.id)
    called = _by_first_name(peer, others - network.blocks, others)
    chosen = {**choices}
    asked = []
    for name in said.unknown:
        feeds = sorted({*map(network.preferred, _meant_by(name, called))})[:CANDIDATES_MAX]
        if len(feeds) == 1:
            chosen[name] = feeds[0]
        elif feeds:
            seen = faces(peer, peer.id, feeds)
            fits = tuple(Acquaintance(feed, seen[feed], IN_THREAD) for feed in feeds)
            asked.append(Named(name, None, fits, is_open=True))
    said = resolve(peer, peer.id, text, chosen, others, is_private=True)
    unknown = tuple(name for name in said.unknown if not _meant_by(name, called))
    return replace(said, named=(*said.named, *asked), unknown=unknown), chosen


def _by_first_name(
    peer: Peer, people: Collection[FeedId], readers: Collection[FeedId]
) -> dict[str, set[FeedId]]:
    """Group people by first name, and by its plainer spellings that are nobody's name.

    Only names that all ``readers`` may know count, since a mention would reveal the others.
    """
    found: dict[str, set[FeedId]] = {}
    public = names_of(peer, peer.id, [*people], is_public=True)
    shared = shared_names(peer, peer.id, readers)
    given = [(feed, name) for feed, names in shared.items() for name in names]
    for feed, name in (*public.items(), *given):
        if feed in people:
            found.setdefault(plain_name(name).partition(" ")[0], set()).add(FeedId(feed))
    plainer: dict[str, set[FeedId]] = {}
    for name, feeds in found.items():
        for spelling in spellings(name):
            plainer.setdefault(spelling, set()).update(feeds)
    return plainer | found


def _meant_by(name: str, called: Mapping[str, set[FeedId]]) -> set[FeedId]:
    """Return who has a first name as it was typed or, if nobody has, in a plainer spelling."""
    as_typed = plain_name(name)
    return called.get(as_typed) or called.get(search_key(as_typed), set())
