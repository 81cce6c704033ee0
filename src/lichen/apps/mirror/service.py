"""The ``mirror.*`` methods of the local API. ``api.py`` documents them."""

from collections.abc import AsyncIterator

from msgspec.structs import asdict, replace

from lichen.apps.mirror import api, lists, queries
from lichen.apps.mirror.replicator import Replicator
from lichen.apps.mirror.rules import BYTES_MAX, FEEDS_MAX, LISTS_MAX
from lichen.apps.mirror.texts import STATES
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.sdk import ApiError, Peer, method_table
from lichen.words import N_


async def add(peer: Peer, request: api.Add) -> api.Changed:
    """Add feeds or lists to the owner's choices."""
    feeds, choices = _feeds(peer, request), lists.choices_of(peer)
    for feed in feeds:
        if lists.is_blocked(peer, feed):
            words = N_("{id} cannot be mirrored: one of you blocks the other.", id=feed)
            raise ApiError("refused", words)
    chosen = tuple(dict.fromkeys([*(choices.lists if request.is_list else choices.feeds), *feeds]))
    if request.is_list and len(chosen) > LISTS_MAX:
        raise ApiError("limit", N_("You can follow at most {most} lists.", most=LISTS_MAX))
    before = {*choices.feeds, *choices.lists}
    if len(before.union(feeds)) > max(choices.quota.feeds, len(before)):
        raise ApiError("limit", STATES["no-place"], N_("Remove a feed, or raise the quota."))
    return await _choose(peer, request, chosen)


async def remove(peer: Peer, request: api.Remove) -> api.Changed:
    """Remove feeds or lists from the owner's choices."""
    feeds, replicator = set(_feeds(peer, request)), peer.shared(Replicator)
    await replicator.refresh()
    choices = lists.choices_of(peer)
    before = choices.lists if request.is_list else choices.feeds
    if not request.is_list and feeds.difference(before) & replicator.kept.keys():
        raise ApiError(
            "refused",
            N_("This feed is mirrored for a list that you follow."),
            N_("Remove that list, or block the feed."),
        )
    return await _choose(peer, request, tuple(feed for feed in before if feed not in feeds))


async def _list(peer: Peer, request: api.List) -> AsyncIterator[api.Entry]:
    if request.id is None:
        found = await queries.own_entries(peer, slice(None))
    else:
        found = await queries.published_entries(peer, _feed(request.id), slice(None))
    for entry in found:
        yield entry


async def _copies(peer: Peer, request: api.GetCopies) -> api.Copies:
    feed = _feed(request.id or peer.id)
    return (await queries.copies_of(peer, [feed]))[feed]


async def set_quota(peer: Peer, request: api.SetQuota) -> api.Status:
    """Save the quotas that a request sets."""
    given = {name: value for name, value in asdict(request).items() if value is not None}
    for name, value in given.items():
        if not 0 <= value <= (FEEDS_MAX if name == "feeds" else BYTES_MAX):
            text = N_("A quota is a whole number, up to 10 TB or {most} feeds.", most=FEEDS_MAX)
            raise ApiError("usage", text)
    if given:
        lists.choose(peer, quota=replace(lists.choices_of(peer).quota, **given))
    return await queries.status(peer)


async def publish(peer: Peer, request: api.Publish) -> api.Published:
    """Publish the list's changes, and save whether to repeat that daily."""
    replicator = peer.shared(Replicator)
    contents, messages = (
        ([], []) if request.daily is False else await replicator.publish(is_dry_run=request.dry_run)
    )
    if request.daily is not None and not request.dry_run:
        lists.choose(peer, is_daily=request.daily)
    return api.Published(contents, [each.key for each in messages], lists.choices_of(peer).is_daily)


async def _choose(peer: Peer, request: api.ChangeRequest, feeds: tuple[FeedId, ...]) -> api.Changed:
    is_changed = lists.choose(peer, **{"lists" if request.is_list else "feeds": feeds})
    await peer.shared(Replicator).refresh()
    return api.Changed(is_changed)


def _feed(text: str) -> FeedId:
    if not is_feed_id(text):
        raise ApiError("usage", N_("This is not a feed id. Copy all of it, from @ to .ed25519."))
    return text


def _feeds(peer: Peer, request: api.ChangeRequest) -> list[FeedId]:
    if peer.id in request.ids:
        raise ApiError("usage", N_("Give the id of somebody else."))
    return [_feed(each) for each in request.ids]


METHODS = method_table(add, remove, _list, _copies, set_quota, publish)
