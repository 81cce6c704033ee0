"""Timelines: the pages of threads on Home, in a channel and on a profile, for one viewer.

This module says which messages *bump* a thread, that is, move it to the top. ``bumps.py`` finds
those threads, and ``cards.py`` makes a summary (*card*) of each. ``network`` has whom the viewer
follows and hides. A *mark* is the short form of an id that views store.

Home has the threads in which the viewer, a follow or a friend of friends (a follow's follow)
posted. A thread is ordered by its newest such post, so a stranger's reply does not bump it. Posts
in subscribed channels also bump a thread on Home. Messages whose type an app has declared with
``Kind.on_home`` start threads as posts do. A channel's timeline uses the posts in that channel
instead, and a profile's has the threads that the person started. A side thread, which branches off
at a reply, counts as a separate thread.

The cursors ``before`` and ``after`` are positions in the log (``received_no``). A thread appears on
one page only: a page skips the threads that were bumped from its cursor on.
"""

from functools import partial
from itertools import islice
from weakref import WeakKeyDictionary

from lichen.apps.social.api import ALL, CHANNELS, FOLLOWING, NEARBY, Reason
from lichen.apps.social.queries.bumps import BumpSources, bumped_threads, started_threads
from lichen.apps.social.queries.cards import Sketch, Timeline, is_mentioned, make_page, muted_among
from lichen.apps.social.queries.channels import subscriptions_of
from lichen.feed.marks import message_mark
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id, is_msg_id, normalize_channel
from lichen.people.network import feeds_in, introducers_of
from lichen.people.records import Records
from lichen.people.suggestions import Suggestion, whom_to_follow
from lichen.sdk import (
    LogPage,
    Peer,
    SocialNetwork,
    Stored,
    as_list,
    as_marks,
    content_of,
    feed_mark,
    network_of,
)

REPLIERS_NAMED = 3
"""The most people named in the line above a card that says why it is shown."""
FRESH_MAX = 100
"""Updated threads are counted up to this number, then a page shows "99+"."""
SUGGESTED = 3
"""The number of people whom Home suggests."""

_suggested: WeakKeyDictionary[Records, tuple[object, list[Suggestion]]] = WeakKeyDictionary()
"""A cache of Home's suggestions, with the inputs that they depend on."""
_nearby: WeakKeyDictionary[Records, tuple[object, frozenset[int]]] = WeakKeyDictionary()
"""A cache of the marks of friends of friends, with the inputs that they depend on."""


def home_page(
    store: Records,
    viewer: FeedId,
    *,
    before: int | None = None,
    limit: int = 12,
    network: SocialNetwork | None = None,
    show: str = ALL,
) -> Timeline:
    """Return the threads of Home, the last bumped first.

    ``show`` chooses the bumps: those of the viewer and their follows (``FOLLOWING``), of friends of
    friends (``NEARBY``), in subscribed channels (``CHANNELS``), or ``ALL`` of them.
    """
    network = network or network_of(store, viewer)
    sources = _bump_sources(store, network, show)
    bumps = bumped_threads(store, sources, before)
    return make_page(store, network, bumps, limit, partial(_why_home, store, sources))


def channel_page(
    store: Records,
    viewer: FeedId,
    channel: str,
    *,
    before: int | None = None,
    limit: int = 12,
    network: SocialNetwork | None = None,
) -> Timeline:
    """Return the threads with posts in a channel, by anybody not hidden, latest post first."""
    network = network or network_of(store, viewer)
    name = normalize_channel(channel)
    sources = BumpSources(frozenset(), (name,) if name else (), network.hidden_marked)
    bumps = bumped_threads(store, sources, before)
    return make_page(store, network, bumps, limit, lambda _network, _sketch: Reason("channel", ()))


def profile_page(
    store: Records,
    viewer: FeedId,
    feed: FeedId,
    *,
    before: int | None = None,
    limit: int = 12,
    network: SocialNetwork | None = None,
) -> Timeline:
    """Return the threads that a feed started, newest first, even if the feed is hidden."""
    network = network or network_of(store, viewer)
    starts = started_threads(store, feed, before)
    return make_page(
        store, network.showing(feed), starts, limit, lambda *_: Reason("wrote", (feed,))
    )


def count_fresh(
    store: Records,
    viewer: FeedId,
    after: int,
    *,
    show: str = ALL,
    known: frozenset[FeedId] | None = None,
) -> int:
    """Return how many threads on Home were bumped after ``after``, for an open page to announce.

    The viewer's own posts do not count, nor do hidden or muted threads. If ``known`` is given, nor
    do threads that begin with a mention of the viewer by somebody outside it, since the page Home
    leaves those out until it can show a known person's reply. At most ``FRESH_MAX`` threads are
    examined.
    """
    network = network_of(store, viewer)
    sources = _bump_sources(store, network, show)
    ignored_authors = as_marks(network.hidden | {viewer})
    sources_of_others = BumpSources(
        sources.feeds - {feed_mark(viewer)}, sources.channels, ignored_authors
    )
    fresh = [
        thread
        for thread, _ in islice(bumped_threads(store, sources_of_others, None, after), FRESH_MAX)
    ]
    roots = store.log.with_marks(fresh)

    def is_left_out(root: Stored) -> bool:
        is_unknown = known is not None and root.author not in known
        return root.author in network.hidden or (
            is_unknown and is_mentioned(viewer, content_of(root))
        )

    hidden = {thread for thread, root in roots.items() if is_left_out(root)}
    return len(fresh) - len(hidden | muted_among(store, network, fresh))


def network_with_suggestions(
    store: Records, viewer: FeedId
) -> tuple[SocialNetwork, list[Suggestion]]:
    """Return the viewer's network, and the people whom Home suggests following."""
    network = network_of(store, viewer)
    # A change of anybody's follows can change the suggestions, even if the network stays the same.
    basis = (network, store.views.changes("contacts"))
    cached = _suggested.get(store)
    if cached is None or cached[0] != basis:
        cached = _suggested[store] = (basis, whom_to_follow(store, network, SUGGESTED))
    return network, cached[1]


def _bump_sources(store: Records, network: SocialNetwork, show: str) -> BumpSources:
    """Return the feeds and channels that bump a thread on Home for the filter ``show``."""
    feeds: frozenset[int] = frozenset()
    if show in {ALL, NEARBY}:
        feeds = _nearby_marks(store, network)
    if show in {ALL, FOLLOWING}:
        # ``mine`` is the viewer and their follows. A follow is hidden if the viewer has muted them.
        feeds |= network.mine_marks.difference(map(feed_mark, network.follows & network.hidden))
    channels = subscriptions_of(store, network.viewer) if show in {ALL, CHANNELS} else ()
    return BumpSources(feeds, channels, network.hidden_marked)


def _nearby_marks(store: Records, network: SocialNetwork) -> frozenset[int]:
    """Return the marks of the friends of friends who are neither followed nor hidden."""
    basis = (network, store.views.changes("contacts"))
    cached = _nearby.get(store)
    if cached is None or cached[0] != basis:
        rows = store.views.read(
            "SELECT DISTINCT target FROM json_each(?) f"
            " CROSS JOIN contacts ON source = f.value AND contacts.value = 1",
            (network.follows_marked,),
        )
        feeds = feeds_in(rows) - network.mine - network.hidden
        cached = _nearby[store] = (basis, frozenset(map(feed_mark, feeds)))
    return cached[1]


def _why_home(
    store: Records, sources: BumpSources, network: SocialNetwork, sketch: Sketch
) -> Reason:
    """Return why a thread is on Home: who replied, else who started it, else its channel.

    Only the people in ``sources`` are named. If the first of them is a friend of friends, that
    person is named alone, with the viewer's follows who follow them.
    """
    # The rows are the thread's posts, newest first.
    repliers = dict.fromkeys(row.feed for row in sketch.rows if not row.is_root)
    for kind, authors in (("replied", [*repliers]), ("wrote", [sketch.root_feed])):
        bumping = (feed for feed in authors if feed and feed_mark(feed) in sources.feeds)
        feeds = tuple(islice(bumping, REPLIERS_NAMED))
        if feeds and feeds[0] in network.mine:
            return Reason(kind, feeds)
        if feeds:
            introducers = introducers_of(store, network, feeds[:1]).get(feeds[0], ())
            return Reason(kind, feeds[:1], by=introducers[:REPLIERS_NAMED])
    for (channel,) in store.views.read(
        "SELECT channel FROM social_channels"
        " WHERE channel IN (SELECT value FROM json_each(?)) AND received_no = ? LIMIT 1",
        (as_list(sources.channels), sketch.newest_no),
    ):
        return Reason("channel", (), str(channel))
    # The reply that bumped it is older than those that a card examines.
    return Reason(
        "replied", tuple(stored.author for stored in store.log.at_numbers([sketch.newest_no]))
    )


def newest_posts(peer: Peer, subject: str, limit: int) -> list[Stored]:
    """Return the newest posts of a feed, a thread or a normalized ``#channel``.

    The web app makes Atom feeds of them. A blocked feed has none; threads and channels leave out
    all hidden feeds.
    """
    network = network_of(peer, peer.id)
    if is_feed_id(subject):
        page = LogPage(limit=limit, newest_first=True)
        return [] if subject in network.blocks else peer.views.by_author(subject, page, kind="post")
    if is_msg_id(subject):
        rows = peer.views.read(
            "SELECT received_no FROM social_threads WHERE thread = ? AND is_post = 1"
            " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
            (message_mark(subject), network.hidden_marked, limit),
        )
    else:
        rows = peer.views.read(
            "SELECT received_no FROM social_channels WHERE channel = ?"
            " AND feed NOT IN (SELECT value FROM json_each(?)) ORDER BY received_no DESC LIMIT ?",
            (subject[1:], network.hidden_marked, limit),
        )
    return peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
