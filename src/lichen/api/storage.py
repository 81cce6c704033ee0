"""Methods of the local API for the space that feeds take."""

from lichen.feed.canonical import JsonValue
from lichen.node.app import Call, Method, answer
from lichen.node.errors import ApiError
from lichen.node.values import finish, to_json
from lichen.words import N_

LISTED_DEFAULT = 20


async def storage(call: Call) -> JsonValue:
    """Return ``{bytes, unusedBytes, feedLimit, limitedFeeds, feeds}``, the ``{limit}`` largest."""
    store, count = call.peer.storage, call.options().get("limit", LISTED_DEFAULT)
    if type(count) is not int or count < 1:
        raise ApiError("usage", N_("The number of feeds must be a whole number above 0."))
    feeds = await store.largest(count)
    return {
        "bytes": store.disk_bytes(),
        "unusedBytes": store.unused_bytes(),
        "feedLimit": store.limit.bytes_max,
        "limitedFeeds": [*store.limit.feeds()],
        "feeds": to_json(feeds),
    }


async def feed_limit(call: Call) -> JsonValue:
    """Set the limit per feed in bytes, 0 for none; without an argument return it."""
    limit = call.peer.storage.limit
    if call.args and call.args[0] is not None:
        await limit.change(call.args[0])
    return limit.bytes_max


async def compact(call: Call) -> JsonValue:
    """Give unused space back to the disk: ``{bytesBefore, bytesAfter, unusedBytes}``."""
    return to_json(await finish(call.peer.storage.compact()))


METHODS: dict[str, Method] = {
    "lichen.storage": answer(storage),
    "lichen.feedLimit": answer(feed_limit, reads="without arguments"),
    "lichen.compact": answer(compact),
}
