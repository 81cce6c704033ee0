"""The routes and watches of circles and polls."""

from lichen.appkit.catch_up import needing_circles
from lichen.apps.circles.pages import (
    card,
    circle,
    circle_routes,
    home,
    moving_away,
    overview,
    poll_routes,
    switcher,
)
from lichen.apps.circles.pages.frame import watch_version
from lichen.sdk.web import Page, Watch, everyday

PAGES = needing_circles(
    *everyday(Page("/circles/people", switcher.show_people), *moving_away.PAGES),
    *circle_routes.PAGES,
    *poll_routes.PAGES,
)
_WATCHES = everyday(
    Watch("circles.waiting", overview.watch_waiting, ignores_chat=True),
    Watch("circles.version", watch_version),
    Watch("circles.page", circle.watch_page, ignores_chat=True),
    Watch("circles.cards", card.watch_cards),
    Watch("circles.unread", home.watch_unread),
    Watch("circles.moving_away", moving_away.watch_progress, is_polled=True),
)
WATCHES = needing_circles(*_WATCHES)
