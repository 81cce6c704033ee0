"""The routes and watches of circles and polls, which ``app.py`` loads when they are needed.

A *watch* is a named query that an open page runs again when messages arrive, to learn whether it
has to be renewed. ``everyday`` opens a page or watch to paired devices, such as a phone.
``needing_circles`` makes it wait while the peer is still catching up on its circles.
"""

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
    # These fixed paths come before "/circles/{circle}", which would match them too.
    *everyday(Page("/circles/people", switcher.show_people), *moving_away.PAGES),
    *circle_routes.PAGES,
    *poll_routes.PAGES,
)
_WATCHES = everyday(
    # ``ignores_chat`` saves running a watch for chat messages.
    Watch("circles.waiting", overview.watch_waiting, ignores_chat=True),
    Watch("circles.version", watch_version),
    Watch("circles.page", circle.watch_page, ignores_chat=True),
    # The same for a page that lists other circles, whose counts include their unread messages.
    Watch("circles.page_and_others", circle.watch_page),
    Watch("circles.cards", card.watch_cards),
    Watch("circles.unread", home.watch_unread),
    # Its result can change without a message, so it also runs every second.
    Watch("circles.moving_away", moving_away.watch_progress, is_polled=True),
)
WATCHES = needing_circles(*_WATCHES)
