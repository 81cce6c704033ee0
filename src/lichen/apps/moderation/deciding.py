"""What the owner decides, from a form or a call. Nothing is published if it holds already."""

from collections.abc import Mapping

from lichen.apps.moderation.reading import own_circle
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.errors import ApiError
from lichen.node.hub import content_of
from lichen.node.peer import Peer
from lichen.node.storage import Space
from lichen.node.values import finish
from lichen.people.circle import BLOCKS
from lichen.people.hiding import choices
from lichen.people.hiding.rules import plain_words
from lichen.sdk import blocks
from lichen.sdk.mutes import parse_reason, parse_terms, set_mute
from lichen.store.log import Stored
from lichen.text.lines import clean_line
from lichen.words import N_

WORD_CHARACTERS_MAX = 100
"""Characters of a muted word or phrase."""
QUOTES = '"“”„«»'

Options = Mapping[str, JsonValue]


async def mute(peer: Peer, options: Options) -> bool:
    """Mute a person or a thread (``id``) or a ``word``, with ``reason`` and ``until``."""
    return await set_mute(peer, *await _subject(peer, options), parse_terms(options))


async def unmute(peer: Peer, options: Options) -> bool:
    """End the mute of a person or a thread (``id``) or of a ``word``."""
    return await set_mute(peer, *await _subject(peer, options), None)


async def block(peer: Peer, options: Options) -> tuple[list[blocks.Content], list[Stored]]:
    """Block somebody: ``{id, reason, private, dryRun}``. Return the contents and their messages."""
    feed, reason = other_feed(peer, options), parse_reason(options)
    async with peer.lock(blocks.LOCK):
        said = await blocks.block_contents(
            peer, feed, reason, is_private=bool(options.get("private"))
        )
        return said, await peer.publish(said) if said and not options.get("dryRun") else []


async def remove(peer: Peer, options: Options) -> Space:
    """Block somebody as ``block`` does, and delete their feed. A private block stays private."""
    feed = other_feed(peer, options)
    if options.get("dryRun"):
        raise ApiError("usage", N_("For a dry run, call moderation.previewRemoval."))
    if peer.relation(feed) != BLOCKS or options.get("private"):
        await block(peer, options)
    return await finish(peer.storage.remove(feed))


async def unblock(peer: Peer, options: Options) -> bool:
    """End the block of ``id``: a private one privately, with the follow that came before it."""
    async with peer.lock(blocks.LOCK):
        said = await blocks.unblock_contents(peer, other_feed(peer, options))
        return bool(said and await peer.publish(said))


async def set_list(peer: Peer, options: Options) -> bool:
    """Subscribe to the block list of ``id``, or (``on: false``) no longer."""
    feed, is_on = other_feed(peer, options), _is_on(options)
    if is_on and peer.relation(feed) == BLOCKS:
        raise ApiError("usage", N_("You block them, so their list has no effect."))
    return await peer.private.facts.set(choices.LIST_FACT, feed, is_on or None)


async def set_shown(peer: Peer, options: Options) -> bool:
    """Show ``id`` whoever else blocks them, or (``on: false``) no longer."""
    feed = other_feed(peer, options)
    return await peer.private.facts.set(choices.SHOWN_FACT, feed, _is_on(options) or None)


async def set_threshold(peer: Peer, options: Options) -> bool:
    """Hide whom enough followed people block, or (``on: false``) do not."""
    value = None if _is_on(options) else False
    return await peer.private.facts.set(choices.SETTING_FACT, choices.THRESHOLD, value)


def other_feed(peer: Peer, options: Options) -> FeedId:
    """Return the ``id`` of somebody other than the owner. Raises ApiError."""
    feed = options.get("id")
    if not is_feed_id(feed) or feed == peer.id:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return feed


def _is_on(options: Options) -> bool:
    return bool(options.get("on", True))


async def _subject(peer: Peer, options: Options) -> tuple[str, str]:
    """Return kind and name of the fact for what is muted. A reply stands for its thread."""
    key, word = options.get("id"), options.get("word")
    if isinstance(word, str):
        word = plain_words(clean_line(word, 2 * WORD_CHARACTERS_MAX)).strip(f"{QUOTES} ")
        if not 0 < len(word) <= WORD_CHARACTERS_MAX:
            raise ApiError(
                "usage",
                N_("Give a word or phrase of at most {most} characters.", most=WORD_CHARACTERS_MAX),
            )
        return choices.WORD_FACT, word
    if not is_msg_id(key):
        return choices.PERSON_FACT, other_feed(peer, options)
    stored = peer.log.get(key)
    if stored is None or key in (await own_circle(peer)).choices.threads:
        return choices.THREAD_FACT, key
    content = content_of(stored)
    if not isinstance(content, dict):
        raise ApiError("usage", N_("This message is private. Only public threads can be muted."))
    return choices.THREAD_FACT, root if is_msg_id(root := content.get("root")) else key
