"""The ``moderation.`` methods, which the forms in ``pages.py`` call too. ``api.py`` documents them.

A *block* is a ``contact`` message, in public or encrypted to the owner. All other choices are
private *facts*: values with a kind and a name, kept in encrypted messages to the owner. These are
mutes, subscriptions to other people's *block lists*, exemptions from their blocks, and the
*threshold*, which hides whom enough followed people block. Setting a fact to None removes it.

A decision that is already in effect publishes nothing. ``blocks.LOCK`` is held from reading the
present block until the new one is published.
"""

import asyncio
from collections.abc import AsyncIterator

from lichen.appkit import blocks
from lichen.appkit.mutes import parse_reason, parse_terms, set_mute
from lichen.apps.moderation import api, consequences, queries
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.interface.storage import Removal, Space
from lichen.people import mutes
from lichen.people.mutes import plain_words, threshold
from lichen.sdk import (
    BLOCKS,
    ApiError,
    Peer,
    Published,
    Request,
    content_of,
    finish,
    message_json,
    method_table,
)
from lichen.text.lines import clean_line
from lichen.words import N_

WORD_CHARACTERS_MAX = 100
"""The maximum length of a muted word or phrase."""
QUOTES = '"“”„«»'
"""Quotation marks that somebody may type around a phrase. They are not part of the mute."""


class PreviewRemoval(Request[Removal]):
    """Return what ``moderation.remove`` would delete, and what that would affect."""

    METHOD = "moderation.previewRemoval"
    id: str


class Remove(Request[Space]):
    """Block somebody and delete their feed from this peer. A private block stays private."""

    METHOD = "moderation.remove"
    id: str
    reason: str = ""
    private: bool = False
    dry_run: bool = False
    """Refused; call ``moderation.previewRemoval`` instead."""


async def _settings(peer: Peer, _request: api.GetSettings) -> api.Settings:
    network = await queries.own_network(peer)
    choices = network.choices
    threads = await asyncio.to_thread(queries.muted_threads, peer, network)
    return api.Settings(
        words=[
            api.MutedWord(word, terms.reason, terms.until_ms)
            for word, terms in choices.words.items()
        ],
        threads=[
            api.MutedThread(key, text, terms.reason, terms.until_ms) for key, text, terms in threads
        ],
        lists=sorted(choices.lists),
        shown=sorted(choices.shown),
        threshold=threshold(len(network.follows)) if choices.uses_threshold else None,
    )


async def _hidden(peer: Peer, request: api.ListHidden) -> AsyncIterator[api.Person]:
    network = await queries.own_network(peer)
    causes = [cause for cause in queries.causes_in(network) if request.id in {None, cause.feed}]
    for person in await asyncio.to_thread(queries.explain, peer, network, causes):
        yield person


async def _preview_list(peer: Peer, request: api.PreviewList) -> AsyncIterator[api.Listed]:
    list_author = _other_feed(peer, request.id)
    network = await queries.own_network(peer)
    effects = await asyncio.to_thread(queries.effects_of, peer, network, list_author)
    for person in await asyncio.to_thread(
        queries.with_reasons, peer, list_author, [*effects.items()]
    ):
        yield person


async def mute(peer: Peer, request: api.Mute) -> api.Changed:
    """Mute a person, a thread or a word."""
    kind, name = await _mute_subject(peer, request)
    terms = parse_terms(request.reason, request.until)
    return api.Changed(await set_mute(peer, kind, name, terms))


async def unmute(peer: Peer, request: api.Unmute) -> api.Changed:
    """End a mute."""
    kind, name = await _mute_subject(peer, request)
    return api.Changed(await set_mute(peer, kind, name, None))


async def block(peer: Peer, request: api.Block) -> Published:
    """Block somebody."""
    feed = _other_feed(peer, request.id)
    reason = parse_reason(request.reason)
    async with peer.lock(blocks.LOCK):
        # The block is the last content. A private one may first have to end a public block.
        contents = await blocks.block_contents(peer, feed, reason, is_private=request.private)
        if not contents:
            return Published(already=True)
        if request.dry_run:
            return Published(content=contents[-1])
        *_, stored = await peer.publish(contents)
    return Published(message_json(peer, stored))


async def preview_block(peer: Peer, request: api.PreviewBlock) -> api.BlockPreview:
    """Return what a public block or a removal would affect."""
    feed = _other_feed(peer, request.id)
    await peer.storage.free_space()  # or a full disk would keep the views from catching up
    await peer.private.folded()  # raises for a caller who may not read private data
    await peer.circles.folded()
    return await asyncio.to_thread(consequences.preview_block, peer, feed)


async def unblock(peer: Peer, request: api.Unblock) -> api.Changed:
    """End a block."""
    async with peer.lock(blocks.LOCK):
        contents = await blocks.unblock_contents(peer, _other_feed(peer, request.id))
        return api.Changed(bool(contents and await peer.publish(contents)))


async def _preview_removal(peer: Peer, request: PreviewRemoval) -> Removal:
    return await peer.storage.preview(_other_feed(peer, request.id))


async def remove(peer: Peer, request: Remove) -> Space:
    """Block somebody and delete their feed."""
    feed = _other_feed(peer, request.id)
    if request.dry_run:
        raise ApiError("usage", N_("For a dry run, call moderation.previewRemoval."))
    await peer.storage.free_space()  # the block has to fit on the disk
    # Without a block, peers would send the feed again. An existing block is left alone, so that a
    # private one does not become public, unless the request asks for a private one.
    if peer.relation(feed) != BLOCKS or request.private:
        await block(peer, api.Block(feed, request.reason, request.private))
    # ``finish`` completes the removal even if the caller goes away.
    return await finish(peer.storage.remove(feed))


async def set_list(peer: Peer, request: api.SetList) -> api.Changed:
    """Subscribe to a block list, or unsubscribe."""
    feed = _other_feed(peer, request.id)
    if request.on and peer.relation(feed) == BLOCKS:
        raise ApiError("usage", N_("You block them, so their list has no effect."))
    return api.Changed(await peer.private.facts.set(mutes.LIST_FACT, feed, request.on or None))


async def set_shown(peer: Peer, request: api.SetShown) -> api.Changed:
    """Exempt a person from blocks by others, or end the exemption."""
    feed = _other_feed(peer, request.id)
    return api.Changed(await peer.private.facts.set(mutes.SHOWN_FACT, feed, request.on or None))


async def set_threshold(peer: Peer, request: api.SetThreshold) -> api.Changed:
    """Turn the threshold on or off."""
    # The threshold is on by default, so only turning it off is stored.
    value = None if request.on else False
    return api.Changed(await peer.private.facts.set(mutes.SETTING_FACT, mutes.THRESHOLD, value))


def _other_feed(peer: Peer, feed: str | None) -> FeedId:
    """Return a text as a feed's id. Raises ApiError if it is none, or is the owner's."""
    if not is_feed_id(feed) or feed == peer.id:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return feed


async def _mute_subject(peer: Peer, request: api.MuteRequest) -> tuple[str, str]:
    """Return the kind and name of the fact that stores a mute. Raises ApiError.

    A word wins over an id. The id of a reply stands for its thread.
    """
    key = request.id
    word = request.word
    if word is not None:
        # Words are stored as they are matched, without case. ``clean_line`` shortens to its limit,
        # and a larger one lets an overlong phrase be refused.
        word = plain_words(clean_line(word, 2 * WORD_CHARACTERS_MAX)).strip(f"{QUOTES} ")
        if not 0 < len(word) <= WORD_CHARACTERS_MAX:
            raise ApiError(
                "usage",
                N_("Give a word or phrase of at most {most} characters.", most=WORD_CHARACTERS_MAX),
            )
        return mutes.WORD_FACT, word
    if not is_msg_id(key):
        return mutes.PERSON_FACT, _other_feed(peer, key)
    stored = peer.log.get(key)
    # A missing message does not tell its thread, so its own id is used. So is an id that is muted
    # already, such as a reply's that was missing then, so that this mute can be ended.
    if stored is None or key in (await queries.own_network(peer)).choices.threads:
        return mutes.THREAD_FACT, key
    content = content_of(stored)
    if not isinstance(content, dict):
        raise ApiError("usage", N_("This message is private. Only public threads can be muted."))
    root = content.get("root")
    return mutes.THREAD_FACT, root if is_msg_id(root) else key


METHODS = method_table(
    _settings,
    _hidden,
    _preview_list,
    mute,
    unmute,
    block,
    preview_block,
    unblock,
    _preview_removal,
    remove,
    set_list,
    set_shown,
    set_threshold,
)
