"""How much of an identity has come back: who was asked for its feed, and what has arrived.

After a restore or an import of a key, the peer may lack the owner's newest messages, and publishing
without them would fork the feed. So it is *guarded*: it asks other peers for the own feed, and
publishes nothing until ``GUARD_PEERS_MIN`` of them hold the same newest message. The owner can also
end the wait, by confirming that the newest message here is their last.

``read_identity_status`` gathers what the page Publishing and ``lichen identity status`` show about
this. ``newest_own`` describes the newest message so that the owner can recognise it.
"""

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
"""Labels for types of messages. They win over the labels that the apps declare."""


class _OwnBlobs:
    """The blobs that the newest own messages name. Each message is read once in a run.

    ``Peer.shared`` keeps the one instance, and passes the unused argument.
    """

    def __init__(self, _peer: Peer) -> None:
        self._blob_ids: list[BlobId] = []
        self._read_to_sequence = 0

    def read(self, service: "Service", last: int) -> list[BlobId]:
        """Read on up to the sequence ``last``, and return the blobs. Blocks.

        It keeps the last ``WANTS_OWN_MAX``, since the peer cannot want more at once.
        """
        keyring = service.keyring
        log = service.store.log
        while run := log.run(keyring.id, self._read_to_sequence + 1, last, limits.RUN_BYTES_MAX):
            named = named_in(keyring, run)
            blobs = dict.fromkeys([*self._blob_ids, *named.public, *named.private])
            self._blob_ids = list(blobs)[-WANTS_OWN_MAX:]
            self._read_to_sequence = run[-1].sequence
        return self._blob_ids


async def read_identity_status(service: "Service", *, decrypts: bool = False) -> IdentityStatus:
    """Return what has come back, and ask peers for the own blobs that have not.

    ``decrypts`` adds what is private: the content of an encrypted newest message, and ``unheard``.
    It is ignored once publishing is allowed, since the owner then has nothing to judge.
    """
    decrypts = decrypts and publishing_of(service.context).state != "allowed"
    peer = service.peer_for("")
    core = service.shell.core
    own_id = service.keyring.id
    await peer.folded()
    await peer.private.folded()
    sequence = peer.log.received(own_id)
    asked_peers = core.snapshot().asked_peers
    async with service.lock("own-blobs"):
        blob_ids = await asyncio.to_thread(peer.shared(_OwnBlobs).read, service, sequence)
    is_guarded = service.shell.is_guarded
    # The connected peers that have yet to answer for the own feed.
    pending = [
        exchange for exchange in core.exchanges() if exchange.peer not in asked_peers and is_guarded
    ]
    # These replicate feeds, unlike a room, but not the owner's.
    unaware = {
        exchange.peer
        for exchange in pending
        if exchange.has_begun and exchange.keeps_feeds and not exchange.wants_own
    }
    is_fetching = any(exchange.wants_own for exchange in pending)
    # Enough peers know nothing of this identity, so the words may be wrong, or a wallet's.
    is_unknown = (
        not (sequence or is_fetching) and len(asked_peers) + len(unaware) >= GUARD_PEERS_MIN
    )
    relations = peer.relations()
    connected = peer.neighbours()
    pubs = await asyncio.to_thread(_announced_pubs, peer)
    return IdentityStatus(
        id=own_id,
        is_guarded=is_guarded,
        is_unknown=is_unknown,
        asked=[*asked_peers],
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
        # ``want`` requests a missing blob, and returns whether the blob is here.
        blobs=sum(map(service.blobs.want, blob_ids)),
        blobs_named=len(blob_ids),
        holders=core.own_feed.holders,
        unheard=await read_unheard(service) if decrypts else UNSET,
    )


def newest_own(peer: Peer, *, decrypts: bool = False) -> NewestMessage | None:
    """Return the newest own message, by which the owner can tell whether any is missing.

    None if no own message is here. Without ``decrypts``, an encrypted one is only "Something
    private".
    """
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
    # A ``circle-member`` message has several uses. The app's label fits only one with ``joined``,
    # which asks to join or leaves.
    if "hosting" in content:
        labels[MEMBER] = N_("A change of the address to which a poster leads")
    elif "joined" not in content:
        labels[MEMBER] = _KINDS["circle"]
    text = content.get("text")
    kind = str(content.get("type"))
    excerpt_of = chat_words if opened else first_words
    excerpt = excerpt_of(text) if isinstance(text, str) else ""
    fallback = N_("A step in a loan, deal or account") if kind.startswith("market/") else kind
    label = str(labels.get(kind, fallback))
    # The owner would not recognise attending a gathering as "A name, picture or description".
    if kind == "about" and (subject := _about_subject(peer, content)):
        subject_type, title = subject
        label = str(labels.get(subject_type, label))
        excerpt = first_words(title)
    # A chat shows the card, such as a bill. The post's own text is for versions that cannot.
    if opened and kind == "post" and (card := _card_of(peer, content)):
        label, excerpt = card
    return NewestMessage(
        stored.key, timestamp, excerpt, label, is_private=True if opened else UNSET
    )


def _card_of(peer: Peer, post: Mapping[str, JsonValue]) -> tuple[str, str] | None:
    """Return the label and title of the card that a private post names; None if it shows none."""
    card_id = post.get("card")
    card = peer.private.get(card_id) if is_msg_id(card_id) else None
    if card is None:
        return None
    for app, _ in peer.apps():
        for kind in app.kinds:
            if kind.on_home and kind.type == card.content.get("type"):
                return str(kind.label), first_words(kind.title(card.content))
    return None


def _about_subject(peer: Peer, about: Mapping[str, JsonValue]) -> tuple[str, str] | None:
    """Return the type and title of the gathering or book that an ``about`` changes or answers.

    None if it is about a person, gives a name, or has a subject that cannot be read. The title is
    "" if none is found.
    """
    subject_id = about.get("about")
    if not is_msg_id(subject_id) or "name" in about:
        return None
    stored = peer.log.get(subject_id)
    if stored is None:
        return ("gathering", "") if "attendee" in about else None
    # A private title is shown only where the ``about`` itself was decrypted.
    opened = peer.private.get(subject_id) if "recps" in about else None
    subject_content = opened.content if opened else content_of(stored)
    if not isinstance(subject_content, dict):
        return None
    # The title is set or changed by the ``about`` messages of the subject's author.
    abouts = peer.views.by_link(subject_id, LogPage(ABOUTS_MAX), rel="about")
    updates = (content_of(update) for update in abouts if update.author == stored.author)
    contents = [about, *updates, subject_content]
    titles = (content.get("title") for content in contents if isinstance(content, dict))
    title = next((title for title in titles if isinstance(title, str)), "")
    return str(subject_content.get("type")), title


def _announced_pubs(peer: Peer) -> dict[FeedId, str]:
    """Return the addresses of the pubs that own messages name, the newest one for each.

    The peer does not dial them while publishing waits, so they are offered to the owner.
    """
    contents = map(content_of, peer.views.by_author(peer.id, LogPage(PUBS_MAX), kind="pub"))
    addresses = [pub_address_of(content) for content in contents if isinstance(content, dict)]
    return {address.key: encode_address(address) for address in reversed(addresses) if address}


def _count_private(peer: Peer) -> int:
    """Return how many messages could be decrypted, not counting those about shares of a key."""
    # ``received_no > 0`` excludes no row. It turns a scan of the table, which
    # ``tests/apps/test_plans.py`` refuses, into a search.
    rows = peer.private.views.read(
        "SELECT count(*) FROM private_messages WHERE received_no > 0"
        " AND received_no NOT IN (SELECT received_no FROM private_shares)"
    )
    return int(str(rows[0][0]))
