"""Queries for channels and subscriptions."""

from collections.abc import Sequence

import msgspec
import orjson

from lichen.apps.social.api import Channel, Channels
from lichen.feed.message import FeedId
from lichen.people.records import Records
from lichen.sdk import SocialNetwork, feed_mark

PAGE_CHANNELS = 50
"""The channels on one page; a few more if the last post is in several."""
POSTS_COUNTED_MAX = 100
"""Posts are counted up to this number, then a list shows "99+"."""


def subscriptions_of(store: Records, feed: FeedId) -> tuple[str, ...]:
    """Return the channels to which somebody subscribes, by name."""
    rows = store.views.read(
        "SELECT channel FROM social_subscriptions WHERE feed = ? AND is_subscribed ORDER BY 1",
        (feed_mark(feed),),
    )
    return tuple(str(channel) for (channel,) in rows)


def list_channels(store: Records, network: SocialNetwork, before: int | None = None) -> Channels:
    """Return the viewer's channels, and the others by their newest post."""
    own = subscriptions_of(store, network.viewer)
    rows = store.views.read(
        "SELECT channel, newest_no FROM social_channel_names WHERE newest_no < ?1"
        " AND newest_no >= ifnull((SELECT newest_no FROM social_channel_names WHERE newest_no < ?1"
        "  ORDER BY newest_no DESC LIMIT 1 OFFSET ?2), 0) ORDER BY newest_no DESC",
        (before or store.log.last_no + 1, PAGE_CHANNELS - 1),
    )
    newest = dict(msgspec.convert(rows, list[tuple[str, int]]))
    return Channels(
        [] if before else _counted(store, network, own, True),
        shown_channels(store, network, [name for name in newest if name not in own]),
        min(newest.values()) if len(newest) >= PAGE_CHANNELS else None,
    )


def shown_channels(store: Records, network: SocialNetwork, names: Sequence[str]) -> list[Channel]:
    """Return the channels that are not muted and have posts by people who are not hidden."""
    names = [name for name in names if not network.cause_of(None, {"channel": name})]
    return [each for each in _counted(store, network, names, False) if each.posts]


def _counted(
    store: Records, network: SocialNetwork, names: Sequence[str], is_own: bool
) -> list[Channel]:
    rows = store.views.read(
        "SELECT n.value, (SELECT count(*) FROM (SELECT 1 FROM social_channels"
        " WHERE channel = n.value AND feed NOT IN (SELECT value FROM json_each(?)) LIMIT ?))"
        " FROM json_each(?) n ORDER BY n.key",
        (network.hidden_marked, POSTS_COUNTED_MAX, orjson.dumps(names).decode()),
    )
    return [Channel(*row, is_own) for row in msgspec.convert(rows, list[tuple[str, int]])]
