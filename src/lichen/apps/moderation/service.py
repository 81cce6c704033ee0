"""What local programs may ask and decide about hiding: the ``moderation.`` methods."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable

from lichen.apps.moderation import deciding, reading
from lichen.feed.canonical import JsonValue, parse_json
from lichen.node.app import Call, Method, answer, source
from lichen.node.net.runs import encode_for_program
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.people.mutes import threshold


async def settings(call: Call) -> JsonValue:
    """Return all but the people: ``{words, threads, lists, shown, threshold}``."""
    circle = await reading.own_circle(call.peer)
    chosen = circle.choices
    threads = await asyncio.to_thread(reading.muted_threads, call.peer, circle)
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
    circle, feed = await reading.own_circle(call.peer), call.options().get("id")
    causes = [each for each in reading.causes_in(circle) if feed in (None, each.feed)]
    for person in await asyncio.to_thread(reading.explain, call.peer, circle, causes):
        yield to_json(person)


async def preview(call: Call) -> AsyncIterator[JsonValue]:
    """Stream the block list of ``{id}``: ``{feed, effect, reason}``."""
    peer, owner = call.peer, deciding.other_feed(call.peer, call.options())
    circle = await reading.own_circle(peer)
    effects = await asyncio.to_thread(reading.effects_of, peer, circle, owner)
    for each in await asyncio.to_thread(reading.with_reasons, peer, owner, [*effects.items()]):
        yield to_json(each)


async def block(call: Call) -> JsonValue:
    """Block somebody: ``{id, reason, private, dryRun}``. Answers as ``social.block`` does."""
    contents, messages = await deciding.block(call.peer, call.options())
    if messages:
        return {"message": parse_json(encode_for_program(call.peer.log, messages[-1]))}
    return {"content": contents[-1]} if contents else {"already": True}


async def preview_removal(call: Call) -> JsonValue:
    """Return what goes with ``{id}``: ``{feed, files, fileBytes, affected, isComplete}``."""
    return to_json(await call.peer.storage.preview(deciding.other_feed(call.peer, call.options())))


async def remove(call: Call) -> JsonValue:
    """Block ``{id, reason, private}`` and delete the feed. Answers as ``lichen.compact`` does."""
    return to_json(await deciding.remove(call.peer, call.options()))


def _changing(decide: Callable[[Peer, deciding.Options], Awaitable[bool]]) -> Method:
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
    "moderation.unblock": _changing(deciding.unblock),
    "moderation.mute": _changing(deciding.mute),
    "moderation.unmute": _changing(deciding.unmute),
    "moderation.setList": _changing(deciding.set_list),
    "moderation.setShown": _changing(deciding.set_shown),
    "moderation.setThreshold": _changing(deciding.set_threshold),
}
