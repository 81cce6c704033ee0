"""Lists channels, the topics such as ``#bread``, for the page Channels and ``social.channels``.

The search and the suggestions find channels here too, by the beginning of their names.

The view ``social_channels`` has the posts of each channel, ``social_channel_names`` the position in
the log (``received_no``) of its newest post, and ``social_subscriptions`` who subscribes to it.
``network`` says which people and words the *viewer*, for whom the list is made, hides.
"""

from collections.abc import Sequence

import msgspec
import orjson

from lichen.apps.social.api import Channel, Channels
from lichen.feed.message import FeedId
from lichen.feed.refs import normalize_channel
from lichen.people.records import Records
from lichen.sdk import SocialNetwork, feed_mark

PAGE_CHANNELS = 50
"""The channels read for one page; a few more if the last one's newest post is in several.

The cursor is the position of a post, so it could not separate the channels that share that post.
"""
POSTS_COUNTED_MAX = 100
"""Posts are counted up to this number, then a list shows "99+"."""
CHANNELS_MAX = 10
"""The most channels that ``channels_beginning`` returns."""


def subscriptions_of(store: Records, feed: FeedId) -> tuple[str, ...]:
    """Return the names of the channels to which somebody subscribes, sorted."""
    rows = store.views.read(
        "SELECT channel FROM social_subscriptions WHERE feed = ? AND is_subscribed ORDER BY 1",
        (feed_mark(feed),),
    )
    return tuple(str(channel) for (channel,) in rows)


def list_channels(store: Records, network: SocialNetwork, before: int | None = None) -> Channels:
    """Return a page of channels: the viewer's by name, and the others by their newest post.

    ``before`` is the previous page's ``older_before``. Only the first page has the viewer's
    channels, and it has them even if they are muted or empty.
    """
    subscribed = subscriptions_of(store, network.viewer)
    rows = store.views.read(
        "SELECT channel, newest_no FROM social_channel_names WHERE newest_no < ?1"
        " AND newest_no >= ifnull((SELECT newest_no FROM social_channel_names WHERE newest_no < ?1"
        "  ORDER BY newest_no DESC LIMIT 1 OFFSET ?2), 0) ORDER BY newest_no DESC",
        (before or store.log.last_no + 1, PAGE_CHANNELS - 1),
    )
    newest_nos = dict(msgspec.convert(rows, list[tuple[str, int]]))
    return Channels(
        subscribed=[] if before else _with_counts(store, network, subscribed, is_subscribed=True),
        others=shown_channels(
            store, network, [name for name in newest_nos if name not in subscribed]
        ),
        older_before=min(newest_nos.values()) if len(newest_nos) >= PAGE_CHANNELS else None,
    )


def channels_beginning(store: Records, text: str) -> list[str]:
    """Return the channels whose names start with a text, sorted by name."""
    prefix = normalize_channel(text)
    channels: list[str] = []
    # A channel has a row for each post. Asking for the next name each time skips those rows.
    while prefix is not None and len(channels) < CHANNELS_MAX:
        lower_bound = channels[-1] if channels else prefix
        ((channel,),) = store.views.read(
            f"SELECT min(channel) FROM social_channels WHERE channel {'>' if channels else '>='} ?",  # noqa: S608 (constant SQL)
            (lower_bound,),
        )
        if not isinstance(channel, str) or not channel.startswith(prefix):
            break
        channels.append(channel)
    return channels


def shown_channels(store: Records, network: SocialNetwork, names: Sequence[str]) -> list[Channel]:
    """Return the channels that are not muted and have posts by people who are not hidden."""
    # A channel is muted if a muted word would hide a message that has nothing but that channel.
    names = [name for name in names if not network.cause_of(None, {"channel": name})]
    channels = _with_counts(store, network, names, is_subscribed=False)
    return [channel for channel in channels if channel.posts]


def _with_counts(
    store: Records, network: SocialNetwork, names: Sequence[str], *, is_subscribed: bool
) -> list[Channel]:
    """Return the channels in this order, with the number of posts by people who are not hidden."""
    rows = store.views.read(
        "SELECT n.value, (SELECT count(*) FROM (SELECT 1 FROM social_channels"
        " WHERE channel = n.value AND feed NOT IN (SELECT value FROM json_each(?)) LIMIT ?))"
        " FROM json_each(?) n ORDER BY n.key",
        (network.hidden_marked, POSTS_COUNTED_MAX, orjson.dumps(names).decode()),
    )
    counts = msgspec.convert(rows, list[tuple[str, int]])
    return [Channel(name, post_count, is_subscribed) for name, post_count in counts]
