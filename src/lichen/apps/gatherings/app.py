"""The gatherings app: what it declares to the peer, such as views, methods, pages and hooks.

A *view* is a set of tables built from the log. A *hook* is a function that the peer or another app
calls without importing this one; ``App`` documents each. ``later`` imports a module only when it is
first used, which keeps the start of a peer fast.
"""

from collections.abc import Sequence
from contextlib import suppress

from lichen.apps.gatherings.content import title_of
from lichen.apps.gatherings.view import PRIVATE_VIEW, PUBLIC_VIEW
from lichen.feed.message import MsgId
from lichen.sdk import ActivityItem, ApiError, App, Composer, Kind, NavItem, Peer, StoreError, later
from lichen.sdk.web import segment_of
from lichen.words import N_

# ``received_no > 0`` and ``key > ''`` are always true. They make SQLite search an index instead of
# scanning.
_HAS_ANY_GATHERING = "SELECT 1 FROM gatherings WHERE received_no > 0 LIMIT 1"
_MAY_HAVE_NEWS = """
SELECT 1 FROM gatherings WHERE poll IS NOT NULL
UNION ALL SELECT 1 FROM gatherings WHERE circle IS NOT NULL
UNION ALL SELECT 1 FROM gatherings_fields WHERE field = 'cancelled' AND key > '' LIMIT 1
"""
"""A public gathering has news only if it names a poll or a circle, or was ever cancelled."""
_news_items = later("lichen.apps.gatherings.news:items")


def path_of(key: MsgId) -> str:
    """Return the path of a gathering's page."""
    return f"/gatherings/{segment_of(key)}"


async def _activity(peer: Peer, now_ms: float) -> Sequence[ActivityItem]:
    """Return the app's items for Activity, the owner's list of news.

    This is called often, so ``news.py`` is not even loaded while no gathering can have news.
    """
    await peer.folded(PUBLIC_VIEW.name)
    may_have_news = peer.views.read(_MAY_HAVE_NEWS)
    # Private messages may be unreadable, as in a locked data folder. Public news still count then.
    with suppress(ApiError, StoreError):
        await peer.private.folded(PRIVATE_VIEW.name)
        may_have_news = may_have_news or peer.private.views.read(_HAS_ANY_GATHERING)
    return await _news_items(peer, now_ms) if may_have_news else []


COMPOSER = Composer("/gatherings/compose", N_("New gathering"), "calendar", takes_date=True)
"""The form that circles and groups offer. A poll with a chosen date offers it too."""
APP = App(
    name="gatherings",
    package="lichen.apps.gatherings",
    views=(PUBLIC_VIEW,),
    private_views=(PRIVATE_VIEW,),
    methods=later("lichen.apps.gatherings.service:METHODS"),
    pages=later("lichen.apps.gatherings.pages:PAGES"),
    private_pages=later("lichen.apps.gatherings.pages:PRIVATE_PAGES"),
    private_path=later("lichen.apps.gatherings.pages:path_of_message"),
    circle_part=later("lichen.apps.gatherings.pages:show_circle_part"),
    agenda=later("lichen.apps.gatherings.pages:agenda"),
    activity=_activity,
    move_event=later("lichen.apps.gatherings.actions:move_to_chosen"),
    is_event_cancelled=later("lichen.apps.gatherings.queries:is_cancelled"),
    organised=later("lichen.apps.gatherings.pages:organised"),
    on_moving_away=later("lichen.apps.gatherings.departure:decline_all"),
    composers=(COMPOSER,),
    watches=later("lichen.apps.gatherings.pages:WATCHES"),
    places=(
        NavItem(
            "/gatherings", N_("Gatherings"), "calendar", rank=35, watch="gatherings.due", within="/"
        ),
    ),
    kinds=(
        Kind(
            type="gathering",
            label=N_("Gathering"),
            title=title_of,
            template="gatherings/kind.html",
            path=path_of,
            on_home=True,
            in_groups=True,
            read=later("lichen.apps.gatherings.card:read_card"),
            caption=later("lichen.apps.gatherings.card:caption"),
        ),
    ),
)
