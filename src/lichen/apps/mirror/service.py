"""What local programs may ask and decide: the ``mirror.`` methods."""

from collections.abc import AsyncIterator

import msgspec

from lichen.apps.mirror import lists, queries
from lichen.apps.mirror.replicator import Replicator
from lichen.apps.mirror.rules import BYTES_MAX, FEEDS_MAX, LISTS_MAX, Quota
from lichen.apps.mirror.texts import STATES
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.app import Call, Method, answer, source, to_json
from lichen.node.errors import ApiError
from lichen.words import N_


async def add(call: Call) -> JsonValue:
    """Mirror the feeds ``{ids}``; with ``{list: true}``, follow their lists. All or none."""
    peer, feeds, choices = call.peer, _feeds(call), lists.choices_of(call.peer)
    for feed in feeds:
        if lists.is_blocked(peer, feed):
            words = N_("{id} cannot be mirrored: one of you blocks the other.", id=feed)
            raise ApiError("refused", words)
    member = "lists" if call.options().get("list") else "feeds"
    chosen = tuple(dict.fromkeys([*getattr(choices, member), *feeds]))
    if member == "lists" and len(chosen) > LISTS_MAX:
        raise ApiError("limit", N_("You can follow at most {most} lists.", most=LISTS_MAX))
    before = {*choices.feeds, *choices.lists}
    if len(before.union(feeds)) > max(choices.quota.feeds, len(before)):
        raise ApiError("limit", STATES["no-place"], N_("Remove a feed, or raise the quota."))
    return await _choose(call, member, chosen)


async def remove(call: Call) -> JsonValue:
    """Undo ``add``. A feed that only a followed list names is refused."""
    peer, feeds, replicator = call.peer, set(_feeds(call)), call.peer.shared(Replicator)
    await replicator.refresh()
    member = "lists" if call.options().get("list") else "feeds"
    before = getattr(lists.choices_of(peer), member)
    if member == "feeds" and feeds.difference(before) & replicator.kept.keys():
        raise ApiError(
            "refused",
            N_("This feed is mirrored for a list that you follow."),
            N_("Remove that list, or block the feed."),
        )
    return await _choose(call, member, tuple(feed for feed in before if feed not in feeds))


async def entries(call: Call) -> AsyncIterator[JsonValue]:
    """Stream what is mirrored here, or the published list of ``{id}``."""
    owner = call.options().get("id")
    if owner is None:
        found = await queries.own_entries(call.peer, slice(None))
    else:
        found = await queries.published_entries(call.peer, _feed(owner), slice(None))
    for entry in found:
        yield to_json(entry)


async def copies(call: Call) -> JsonValue:
    """Return ``{count, current, holders}`` for the feed ``{id}``, or for the own one."""
    feed = _feed(call.options().get("id") or call.peer.id)
    return to_json((await queries.copies_of(call.peer, [feed]))[feed])


async def quota(call: Call) -> JsonValue:
    """Set any of ``{total, perFeed, feeds}``; return how the mirror stands."""
    values = msgspec.to_builtins(lists.choices_of(call.peer).quota)
    for name, most in (("total", BYTES_MAX), ("perFeed", BYTES_MAX), ("feeds", FEEDS_MAX)):
        value = call.options().get(name)
        if type(value) is int and 0 <= value <= most:
            values[name] = value
        elif value is not None:
            text = N_("A quota is a whole number, up to 10 TB or {most} feeds.", most=FEEDS_MAX)
            raise ApiError("usage", text)
    if any(call.options().get(name) is not None for name in values):
        lists.choose(call.peer, quota=msgspec.convert(values, Quota))
    return to_json(await queries.status(call.peer))


async def publish(call: Call) -> JsonValue:
    """Publish what has changed: ``{dryRun, daily}`` to ``{contents, keys, daily}``.

    ``daily: false`` only ends the daily publishing.
    """
    peer, daily, is_dry_run = (
        call.peer,
        call.options().get("daily"),
        bool(call.options().get("dryRun")),
    )
    replicator = peer.shared(Replicator)
    contents, messages = (
        ([], []) if daily is False else await replicator.publish(is_dry_run=is_dry_run)
    )
    if isinstance(daily, bool) and not is_dry_run:
        lists.choose(peer, is_daily=daily)
    return {
        "contents": contents,
        "keys": [message.key for message in messages],
        "daily": lists.choices_of(peer).is_daily,
    }


async def _choose(call: Call, member: str, feeds: tuple[FeedId, ...]) -> JsonValue:
    is_changed = lists.choose(call.peer, **{member: feeds})
    await call.peer.shared(Replicator).refresh()
    return {"changed": is_changed}


def _feed(given: JsonValue) -> FeedId:
    if not is_feed_id(given):
        raise ApiError("usage", N_("This is not a feed id. Copy all of it, from @ to .ed25519."))
    return given


def _feeds(call: Call) -> list[FeedId]:
    given = call.options().get("ids")
    if not isinstance(given, list) or call.peer.id in given:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return [_feed(each) for each in given]


METHODS: dict[str, Method] = {
    "mirror.add": answer(add),
    "mirror.remove": answer(remove),
    "mirror.list": source(entries),
    "mirror.copies": answer(copies),
    "mirror.quota": answer(quota),
    "mirror.publish": answer(publish),
}
