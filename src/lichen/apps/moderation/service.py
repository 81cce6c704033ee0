"""The ``moderation.`` methods. A decision that is already in effect publishes nothing."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping

from lichen.apps.moderation import queries
from lichen.apps.moderation.queries import own_circle
from lichen.feed.canonical import JsonValue, parse_json
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id
from lichen.node.app import Call, Method, answer, finish, source, to_json
from lichen.node.errors import ApiError
from lichen.node.hub import content_of
from lichen.node.moderating import blocks
from lichen.node.moderating.mutes import parse_reason, parse_terms, set_mute
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.node.storage import Space
from lichen.people.circle import BLOCKS
from lichen.people.hiding import choices
from lichen.people.hiding.rules import plain_words, threshold
from lichen.store.log import Stored
from lichen.text.lines import clean_line
from lichen.words import N_
WORD_CHARACTERS_MAX = 100
"""Characters of a muted word or phrase."""
QUOTES = '"“”„«»'
Options = Mapping[str, JsonValue]


async def settings(call: Call) -> JsonValue:
    """Return all but the people: ``{words, threads, lists, shown, threshold}``."""
    circle = await queries.own_circle(call.peer)
    chosen = circle.choices
    threads = await asyncio.to_thread(queries.muted_threads, call.peer, circle)
    return {
        "words": [
            {"word": word, "reason": mute.reason, "until": mute.until_ms}
            for word, mute in chosen.words.items()
        ],
        "threads": [
            {"thread": key, "text": text, "reason": mute.reason, "until": mute.until_ms}
            for key, text, mute in threads
        ],
        "lists": [*sorted(chosen.lists)],
        "shown": [*sorted(chosen.shown)],
        "threshold": threshold(len(circle.follows)) if chosen.uses_threshold else None,
    }


async def hidden(call: Call) -> AsyncIterator[JsonValue]:
    """Stream who is hidden, or only ``{id}``: ``{feed, cause, reasons, isPrivate, until}``."""
    circle, feed = await queries.own_circle(call.peer), call.options().get("id")
    causes = [each for each in queries.causes_in(circle) if feed in (None, each.feed)]
    for person in await asyncio.to_thread(queries.explain, call.peer, circle, causes):
        yield to_json(person)


async def preview(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the block list of ``{id}``: ``{feed, effect, reason}``."""
    peer, owner = call.peer, service.other_feed(call.peer, call.options())
    circle = await queries.own_circle(peer)
    effects = await asyncio.to_thread(queries.effects_of, peer, circle, owner)
    for each in await asyncio.to_thread(queries.with_reasons, peer, owner, [*effects.items()]):
        yield to_json(each)


async def block(call: Call) -> JsonValue:
    """Block somebody: ``{id, reason, private, dryRun}``. Answers as ``social.block`` does."""
    contents, messages = await service.block(call.peer, call.options())
    if messages:
        return {"message": parse_json(encode_for_program(call.peer.log, messages[-1]))}
    return {"content": contents[-1]} if contents else {"already": True}


async def preview_removal(call: Call) -> JsonValue:
    """Return what goes with ``{id}``: ``{feed, files, fileBytes, affected, isComplete}``."""
    return to_json(await call.peer.storage.preview(service.other_feed(call.peer, call.options())))


async def remove(call: Call) -> JsonValue:
    """Block ``{id, reason, private}`` and delete the feed. Answers as ``lichen.compact`` does."""
    return to_json(await service.remove(call.peer, call.options()))


def _changing(decide: Callable[[Peer, service.Options], Awaitable[bool]]) -> Method:
    async def handler(call: Call) -> JsonValue:
        return {"changed": await decide(call.peer, call.options())}

    return answer(handler)


METHODS: dict[str, Method] = {
    "moderation.settings": answer(settings),
    "moderation.hidden": source(hidden),
    "moderation.preview": source(preview),
    "moderation.block": answer(block),
    "moderation.previewRemoval": answer(preview_removal),
    "moderation.remove": answer(remove),
    "moderation.unblock": _changing(service.unblock),
    "moderation.mute": _changing(service.mute),
    "moderation.unmute": _changing(service.unmute),
    "moderation.setList": _changing(service.set_list),
    "moderation.setShown": _changing(service.set_shown),
    "moderation.setThreshold": _changing(service.set_threshold),
}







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
        said = await blocks.to_block(peer, feed, reason, is_private=bool(options.get("private")))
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
        said = await blocks.to_unblock(peer, other_feed(peer, options))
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
