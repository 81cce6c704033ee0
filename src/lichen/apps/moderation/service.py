"""The ``moderation.`` methods. A decision that is already in effect publishes nothing."""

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
    chosen = network.choices
    threads = await asyncio.to_thread(queries.muted_threads, peer, network)
    return api.Settings(
        [api.MutedWord(word, each.reason, each.until_ms) for word, each in chosen.words.items()],
        [api.MutedThread(key, text, each.reason, each.until_ms) for key, text, each in threads],
        sorted(chosen.lists),
        sorted(chosen.shown),
        threshold(len(network.follows)) if chosen.uses_threshold else None,
    )


async def _hidden(peer: Peer, request: api.ListHidden) -> AsyncIterator[api.Person]:
    network = await queries.own_network(peer)
    causes = [each for each in queries.causes_in(network) if request.id in {None, each.feed}]
    for person in await asyncio.to_thread(queries.explain, peer, network, causes):
        yield person


async def _preview(peer: Peer, request: api.PreviewList) -> AsyncIterator[api.Listed]:
    owner = _other_feed(peer, request.id)
    network = await queries.own_network(peer)
    effects = await asyncio.to_thread(queries.effects_of, peer, network, owner)
    for each in await asyncio.to_thread(queries.with_reasons, peer, owner, [*effects.items()]):
        yield each


async def mute(peer: Peer, request: api.Mute) -> api.Changed:
    """Mute a person, a thread or a word."""
    kind, name = await _subject(peer, request)
    terms = parse_terms(request.reason, request.until)
    return api.Changed(await set_mute(peer, kind, name, terms))


async def unmute(peer: Peer, request: api.Unmute) -> api.Changed:
    """End a mute."""
    return api.Changed(await set_mute(peer, *await _subject(peer, request), None))


async def block(peer: Peer, request: api.Block) -> Published:
    """Block somebody."""
    feed = _other_feed(peer, request.id)
    reason = parse_reason(request.reason)
    async with peer.lock(blocks.LOCK):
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
    await peer.private.folded()  # refuses a public token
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
    if peer.relation(feed) != BLOCKS or request.private:
        await block(peer, api.Block(feed, request.reason, request.private))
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
    value = None if request.on else False
    return api.Changed(await peer.private.facts.set(mutes.SETTING_FACT, mutes.THRESHOLD, value))


def _other_feed(peer: Peer, feed: str | None) -> FeedId:
    if not is_feed_id(feed) or feed == peer.id:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return feed


async def _subject(peer: Peer, request: api.MuteRequest) -> tuple[str, str]:
    """Return the kind and name of the fact that stores a mute. A reply means its thread."""
    key = request.id
    word = request.word
    if word is not None:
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
    if stored is None or key in (await queries.own_network(peer)).choices.threads:
        return mutes.THREAD_FACT, key
    content = content_of(stored)
    if not isinstance(content, dict):
        raise ApiError("usage", N_("This message is private. Only public threads can be muted."))
    return mutes.THREAD_FACT, root if is_msg_id(root := content.get("root")) else key


METHODS = method_table(
    _settings,
    _hidden,
    _preview,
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
