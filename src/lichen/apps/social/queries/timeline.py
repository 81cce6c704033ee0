"""Timelines: threads as cards, a page of them at a time, for one viewer.

A home page is made of the threads in which the viewer, a followed person or a friend of friends
posted. A thread stands where its newest such post stands, so a stranger's reply does not lift it,
and it is on one page only: a page takes a thread if nothing that lifts it came after the page's
start. Side threads are threads of their own here. A channel's page is the same with the posts in
that channel, a profile's page has the threads that somebody began.

Posts in subscribed channels lift a thread on Home, too. Messages of the types that apps ask for
(``Kind.on_home``) begin a thread as posts do.
"""

from functools import partial
from itertools import islice
from weakref import WeakKeyDictionary

from lichen.apps.social.api import ALL, CHANNELS, FOLLOWING, NEARBY, Reason
from lichen.apps.social.queries.bumps import BumpSources, bumped_threads, started_threads
from lichen.apps.social.queries.cards import Sketch, Timeline, make_page, muted_among
from lichen.apps.social.queries.channels import subscriptions_of
from lichen.feed.message import FeedId
from lichen.feed.refs import normalize_channel
from lichen.people.circle import Circle, as_list, as_marks, circle_of, feeds_in
from lichen.people.suggesting import Suggestion, introducers_of, whom_to_follow
from lichen.store.log import feed_mark
from lichen.store.records import Records

REPLIERS_NAMED = 3
"""Feeds that the line above a card names."""
FRESH_MAX = 100
"""Fresh threads that are counted; a page says 99+."""
SUGGESTED = 3
"""People whom Home suggests."""

_suggested: WeakKeyDictionary[Records, tuple[object, list[Suggestion]]] = WeakKeyDictionary()
"""Whom Home suggests, and from what they were found."""
_nearby: WeakKeyDictionary[Records, tuple[object, frozenset[int]]] = WeakKeyDictionary()
"""The marks of the friends of friends, and from what they were found."""


def home_page(
    store: Records,
    viewer: FeedId,
    *,
    before: int | None = None,
    limit: int = 12,
    circle: Circle | None = None,
    show: str = ALL,
) -> Timeline:
    """Return the threads of Home for one of ``FILTERS``, latest activity first."""
    circle = circle or circle_of(store, viewer)
    lifters = _lifters(store, circle, show)
    found = bumped_threads(store, lifters, before)
    return make_page(store, circle, found, limit, partial(_why_home, store, lifters))


def channel_page(
    store: Records,
    viewer: FeedId,
    channel: str,
    *,
    before: int | None = None,
    limit: int = 12,
    circle: Circle | None = None,
) -> Timeline:
    """Return the threads with posts in a channel, by anybody not hidden, latest post first."""
    circle = circle or circle_of(store, viewer)
    name = normalize_channel(channel)
    lifters = BumpSources(frozenset(), (name,) if name else (), circle.hidden_marked)
    found = bumped_threads(store, lifters, before)
    return make_page(store, circle, found, limit, _why_channel)


def profile_page(
    store: Records,
    viewer: FeedId,
    feed: FeedId,
    *,
    before: int | None = None,
    limit: int = 12,
    circle: Circle | None = None,
) -> Timeline:
    """Return the threads that a feed began, newest first; also of a feed that is hidden."""
    circle = circle or circle_of(store, viewer)
    found = started_threads(store, feed, before)
    return make_page(store, circle.showing(feed), found, limit, _why_profile)


def count_fresh(
    store: Records, viewer: FeedId, after: int, *, circle: Circle | None = None, show: str = ALL
) -> int:
    """Return how many threads of the home page were lifted after ``after``.

    The viewer's own posts do not count. Stops at ``FRESH_MAX``.
    """
    circle = circle or circle_of(store, viewer)
    lifters, besides = _lifters(store, circle, show), as_marks(circle.hidden | {viewer})
    others = BumpSources(lifters.feeds - {feed_mark(viewer)}, lifters.channels, besides)
    fresh = [thread for thread, _ in islice(bumped_threads(store, others, None, after), FRESH_MAX)]
    roots = store.log.with_marks(fresh)
    hidden = {mark for mark, root in roots.items() if root.feed in circle.hidden}
    return len(fresh) - len(hidden | muted_among(store, circle, fresh))


def suggested(store: Records, circle: Circle) -> list[Suggestion]:
    """Return whom Home suggests to follow."""
    basis = (circle, store.views.changes("contacts"))
    kept = _suggested.get(store)
    if kept is None or kept[0] != basis:
        kept = _suggested[store] = (basis, whom_to_follow(store, circle, SUGGESTED))
    return kept[1]


def _lifters(store: Records, circle: Circle, show: str) -> BumpSources:
    feeds: frozenset[int] = frozenset()
    if show in {ALL, NEARBY}:
        feeds = _nearby_marks(store, circle)
    if show in {ALL, FOLLOWING}:
        feeds |= circle.mine_marks.difference(map(feed_mark, circle.follows & circle.hidden))
    channels = subscriptions_of(store, circle.viewer) if show in {ALL, CHANNELS} else ()
    return BumpSources(feeds, channels, circle.hidden_marked)


def _nearby_marks(store: Records, circle: Circle) -> frozenset[int]:
    """Return the marks of those whom the followed follow, and the viewer does not."""
    basis = (circle, store.views.changes("contacts"))
    kept = _nearby.get(store)
    if kept is None or kept[0] != basis:
        rows = store.views.read(
            "SELECT DISTINCT target FROM json_each(?) f"
            " CROSS JOIN contacts ON source = f.value AND contacts.value = 1",
            (circle.follows_marked,),
        )
        feeds = feeds_in(rows) - circle.mine - circle.hidden
        kept = _nearby[store] = (basis, frozenset(map(feed_mark, feeds)))
    return kept[1]


def _why_home(store: Records, lifters: BumpSources, circle: Circle, sketch: Sketch) -> Reason:
    replied = dict.fromkeys(row.feed for row in sketch.rows if not row.is_root)
    for kind, authors in (("replied", [*replied]), ("wrote", [sketch.root_feed])):
        counting = (feed for feed in authors if feed and feed_mark(feed) in lifters.feeds)
        feeds = tuple(islice(counting, REPLIERS_NAMED))
        if feeds and feeds[0] in circle.mine:
            return Reason(kind, feeds)
        if feeds:
            by = introducers_of(store, circle, feeds[:1]).get(feeds[0], ())
            return Reason(kind, feeds[:1], by=by[:REPLIERS_NAMED])
    for (channel,) in store.views.read(
        "SELECT channel FROM social_channels"
        " WHERE channel IN (SELECT value FROM json_each(?)) AND received_no = ? LIMIT 1",
        (as_list(lifters.channels), sketch.newest_no),
    ):
        return Reason("channel", (), str(channel))
    # It was lifted by a reply that is older than those that a card looks at.
    return Reason("replied", tuple(each.feed for each in store.log.at_numbers([sketch.newest_no])))


def _why_profile(circle: Circle, sketch: Sketch) -> Reason:
    return Reason("wrote", () if sketch.root_feed is None else (sketch.root_feed,))


def _why_channel(circle: Circle, sketch: Sketch) -> Reason:
    return Reason("channel", ())
