"""Queries for who and what is hidden, and for the reasons given, for the pages and methods.

The owner's *network* holds their follows, blocks and private *choices*, and gives a ``Cause`` for
each hidden person. Its kind is ``MUTE`` or ``BLOCK`` for the owner's own decision, ``LIST`` for the
public blocks of somebody to whom the owner subscribes, or ``NETWORK`` if enough followed people
block them. ``lichen.people.mutes`` has those rules. This module adds the *reasons*: the texts that
people wrote with their mute or with their block, which is a ``contact`` message.
"""

import asyncio
from collections.abc import Sequence

import msgspec

from lichen.appkit.blocks import own_contacts, public_contacts
from lichen.apps.moderation.api import Listed, Person
from lichen.feed.message import FeedId, MsgId
from lichen.people.mutes import BLOCK, LIST, MUTE, NETWORK, Mute, hidden_people
from lichen.people.network import public_blockers
from lichen.sdk import BLOCKS, Cause, FactsView, Peer, SocialNetwork, decode_row, network_of
from lichen.text.excerpts import first_words

ORDER = (MUTE, BLOCK, NETWORK, LIST)
"""The owner's decisions are listed first, because a block list may hide thousands."""
# The effects of a block list on a person.
NEW = "new"
"""The list hides them, and nothing else does."""
HIDDEN = "hidden"
"""The person is hidden for another cause."""
SPARED = "spared"
"""The list does not hide them: it is the owner, or the owner follows them or chose to show them."""


async def own_network(peer: Peer) -> SocialNetwork:
    """Return the owner's network, once their latest mutes and blocks are indexed.

    Raises ApiError if private data cannot be read, such as for a token without access to it.
    """
    await peer.private.folded(FactsView.name, "private")
    await peer.folded("contacts")
    return await asyncio.to_thread(network_of, peer, peer.id)


def causes_in(network: SocialNetwork) -> list[Cause]:
    """Return the cause for each hidden person, in display order."""
    causes = filter(None, map(network.cause_of, sorted(network.hidden)))
    return sorted(causes, key=lambda cause: ORDER.index(cause.kind))


def explain(peer: Peer, network: SocialNetwork, causes: Sequence[Cause]) -> list[Person]:
    """Return a ``Person`` for each cause, with the reasons of those who muted or blocked them."""
    blocked = {cause.feed for cause in causes if cause.feed and cause.kind == BLOCK}
    own_blocks = (
        {contact.target: contact for contact in own_contacts(peer, blocked)} if blocked else {}
    )
    people = []
    for cause in causes:
        feed = cause.feed
        assert feed is not None, "these are causes of people"
        if cause.kind == MUTE:
            mute = network.choices.people[feed]
            reasons = {peer.id: mute.reason}
            people.append(Person(feed, cause, reasons, is_private=True, until_ms=mute.until_ms))
        elif feed in own_blocks:
            block = own_blocks[feed]
            people.append(Person(feed, cause, {peer.id: block.reason}, block.is_private))
        else:
            contacts = public_contacts(peer, cause.by, [feed])
            people.append(
                Person(feed, cause, {contact.source: contact.reason for contact in contacts})
            )
    return people


def effects_of(peer: Peer, network: SocialNetwork, list_author: FeedId) -> dict[FeedId, str]:
    """Return the effect of somebody's block list on each person in it, newly hidden first.

    It can be asked before subscribing, as a preview, or afterwards.
    """
    blockers = public_blockers(peer, [list_author])
    with_only_this_list = msgspec.structs.replace(network.choices, lists=frozenset({list_author}))
    hidden_with_list = hidden_people(network.viewer, network.follows, with_only_this_list, blockers)

    def effect(feed: FeedId) -> str:
        # If the owner subscribes already, being hidden by this list alone still counts as ``NEW``.
        if network.cause_of(feed) not in {None, Cause(LIST, feed, (list_author,))}:
            return HIDDEN
        return NEW if feed in hidden_with_list else SPARED

    effects = ((feed, effect(feed)) for feed in sorted(blockers))
    return dict(sorted(effects, key=lambda pair: pair[1] != NEW))


def with_reasons(
    peer: Peer, list_author: FeedId, effects: Sequence[tuple[FeedId, str]]
) -> list[Listed]:
    """Add to each effect the reason that the list's author gave for that block."""
    contacts = public_contacts(peer, [list_author], [feed for feed, _ in effects])
    reasons = {contact.target: contact.reason for contact in contacts if contact.value == BLOCKS}
    return [Listed(feed, effect, reasons.get(feed, "")) for feed, effect in effects]


def muted_threads(peer: Peer, network: SocialNetwork) -> list[tuple[MsgId, str, Mute]]:
    """Return the id, the first words and the mute of each muted thread.

    The words are empty if the thread's first message is missing or encrypted, or is hidden itself
    because of its author or a muted word.
    """
    titles = {}
    for key, stored in peer.log.with_keys(network.choices.threads).items():
        content = decode_row(stored).content
        if isinstance(content, dict) and not network.cause_of(stored.author, content):
            texts = map(content.get, ("contentWarning", "title", "text"))
            title = next((text for text in texts if isinstance(text, str) and text), "")
            titles[key] = first_words(title)
    return [(key, titles.get(key, ""), mute) for key, mute in network.choices.threads.items()]
