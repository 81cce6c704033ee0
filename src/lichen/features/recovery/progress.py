"""How much of an identity has come back: who was asked for its feed, and what has arrived."""

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

from msgspec import UNSET

from lichen.features.recovery.api.comeback import IdentityStatus, NewestMessage
from lichen.features.recovery.unheard import read_unheard
from lichen.features.recovery.view import SharesView
from lichen.feed.addresses import encode_address
from lichen.feed.boxes.answers import DECLINE, JOIN
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.circles import MEMBER
from lichen.feed.content import pub_address_of
from lichen.feed.group_access import ADD, INIT
from lichen.feed.message import BlobId, FeedId
from lichen.feed.refs import is_msg_id
from lichen.gossip.limits import GUARD_PEERS_MIN, WANTS_OWN_MAX
from lichen.node.interface.peer import Peer
from lichen.node.net.blob_sharing import named_in
from lichen.node.runtime import limits
from lichen.node.runtime.hub import content_of
from lichen.node.signing.status import publishing_of
from lichen.people.network import FOLLOWS
from lichen.store.views.queries import LogPage
from lichen.text.chat import chat_words
from lichen.text.excerpts import first_words
from lichen.words import N_

if TYPE_CHECKING:
    from lichen.node.runtime.service import Service

PUBS_MAX = 5
"""The latest pubs of the own feed that are offered."""
ABOUTS_MAX = 100
"""The latest ``about`` messages of a gathering that are searched for its title."""
_KINDS = {
    "post": N_("A post"),
    "contact": N_("A change of whom you follow or block"),
    "vote": N_("A like or reaction"),
    "about": N_("A name, picture or description"),
    "position": N_("A vote or another answer to a question"),
    "lichen-fact": N_("A private note or setting"),
    ADD: N_("An admission or invitation to a circle or group"),
    INIT: N_("The start of a circle or group"),
    JOIN: N_("An accepted invitation to a circle or group"),
    DECLINE: N_("A declined invitation to a circle or group"),
    "circle-request": N_("A request to join a circle"),
    **dict.fromkeys(("circle", "group/exclude-member"), N_("A change in a circle")),
    **dict.fromkeys(("group/key", "group/switch"), N_("A change of a circle's key")),
    **dict.fromkeys(SharesView.types, N_("A message about the shares of a key")),
}


class _OwnBlobs:
    """The blobs that the newest own messages name. Each message is read once in a run."""

    def __init__(self, _peer: Peer) -> None:
        self._named: list[BlobId] = []
        self._read_to = 0

    def read(self, service: "Service", last: int) -> list[BlobId]:
        keyring = service.keyring
        log = service.store.log
        while run := log.run(keyring.id, self._read_to + 1, last, limits.RUN_BYTES_MAX):
            named = named_in(keyring, run)
            blobs = dict.fromkeys([*self._named, *named.public, *named.private])
            self._named = list(blobs)[-WANTS_OWN_MAX:]
            self._read_to = run[-1].sequence
        return self._named


async def read_returned(service: "Service", *, decrypts: bool = False) -> IdentityStatus:
    """Return what has come back, and ask peers for the own blobs that have not.

    ``decrypts`` adds private facts about the newest message, while the owner has to judge it.
    """
    decrypts = decrypts and publishing_of(service.context).state != "allowed"
    peer = service.peer_for("")
    core = service.shell.core
    own = service.keyring.id
    await peer.folded()
    await peer.private.folded()
    sequence = peer.log.received(own)
    asked = core.snapshot().asked_peers
    async with service.lock("own-blobs"):
        blobs = await asyncio.to_thread(peer.shared(_OwnBlobs).read, service, sequence)
    is_guarded = service.shell.is_guarded
    others = [each for each in core.exchanges() if each.peer not in asked and is_guarded]
    unaware = {
        each.peer for each in others if each.has_begun and each.keeps_feeds and not each.wants_own
    }
    is_fetching = any(each.wants_own for each in others)
    relations = peer.relations()
    connected = peer.neighbours()
    pubs = await asyncio.to_thread(_pubs, peer)
    return IdentityStatus(
        id=own,
        is_guarded=is_guarded,
        is_unknown=not (sequence or is_fetching) and len(asked) + len(unaware) >= GUARD_PEERS_MIN,
        asked=[*asked],
        unaware=sorted(unaware),
        pubs={
            pub: address
            for pub, address in pubs.items()
            if relations.get(pub) == FOLLOWS and pub not in connected
        },
        sequence=sequence,
        newest=newest_own(peer, decrypts=decrypts),
        follows=sum(relation == FOLLOWS for relation in relations.values()),
        circles=len(await asyncio.to_thread(peer.circles.joined)),
        private=await asyncio.to_thread(_count_private, peer),
        blobs=sum(map(service.blobs.want, blobs)),
        blobs_named=len(blobs),
        holders=core.own_feed.holders,
        unheard=await read_unheard(service) if decrypts else UNSET,
    )


def newest_own(peer: Peer, *, decrypts: bool = False) -> NewestMessage | None:
    """Return the newest own message, by which the owner can tell whether any is missing."""
    if (stored := peer.log.at(peer.id, peer.log.received(peer.id))) is None:
        return None
    value = parse_json(stored.signed.data)
    claimed = value.get("timestamp") if isinstance(value, dict) else None
    timestamp = claimed if isinstance(claimed, int | float) else 0
    opened = peer.private.get(stored.key) if decrypts else None
    content = opened.content if opened else content_of(stored)
    if not isinstance(content, dict):
        return NewestMessage(
            stored.key, timestamp, "", str(N_("Something private")), is_private=True
        )
    labels = {kind.type: kind.label for app, _ in peer.apps() for kind in app.kinds} | _KINDS
    if mirror := labels.get("mirror"):  # swarmbot's types, which an imported feed may have
        labels |= dict.fromkeys(("bot.mirror", "bot.unmirror"), mirror)
    if opened:
        labels["post"] = N_("A chat message")
    if "hosting" in content:
        labels[MEMBER] = N_("A change of the address to which a poster leads")
    elif "joined" not in content:
        labels[MEMBER] = _KINDS["circle"]
    text = content.get("text")
    kind = str(content.get("type"))
    excerpt = (chat_words if opened else first_words)(text) if isinstance(text, str) else ""
    other = N_("A step in a loan, deal or account") if kind.startswith("market/") else kind
    label = str(labels.get(kind, other))
    if kind == "about" and (subject := _subject_of(peer, content)):
        label = str(labels.get(subject[0], label))
        excerpt = first_words(subject[1])
    return NewestMessage(stored.key, timestamp, excerpt, label, True if opened else UNSET)


def _subject_of(peer: Peer, about: Mapping[str, JsonValue]) -> tuple[str, str] | None:
    """Return the type and title of the gathering or book that an ``about`` changes or answers."""
    key = about.get("about")
    if not is_msg_id(key) or "name" in about:
        return None
    stored = peer.log.get(key)
    if stored is None:
        return ("gathering", "") if "attendee" in about else None
    # A private title is shown only where the ``about`` itself was decrypted.
    opened = peer.private.get(key) if "recps" in about else None
    first = opened.content if opened else content_of(stored)
    if not isinstance(first, dict):
        return None
    later = peer.views.by_link(key, LogPage(ABOUTS_MAX), rel="about")
    contents = [about, *(content_of(each) for each in later if each.author == stored.author), first]
    titles = (each.get("title") for each in contents if isinstance(each, dict))
    return str(first.get("type")), next((each for each in titles if isinstance(each, str)), "")


def _pubs(peer: Peer) -> dict[FeedId, str]:
    """Return the pubs that own messages name, which are not dialled while publishing waits."""
    contents = map(content_of, peer.views.by_author(peer.id, LogPage(PUBS_MAX), kind="pub"))
    found = [pub_address_of(content) for content in contents if isinstance(content, dict)]
    return {each.key: encode_address(each) for each in reversed(found) if each}


def _count_private(peer: Peer) -> int:
    rows = peer.private.views.read(
        "SELECT count(*) FROM private_messages WHERE received_no > 0"
        " AND received_no NOT IN (SELECT received_no FROM private_shares)"
    )
    return int(str(rows[0][0]))
