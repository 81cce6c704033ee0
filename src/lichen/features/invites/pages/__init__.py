"""The routes of the pages for invites, friend links, posters and joined rooms.

``everyday`` opens a route to the owner's paired devices; the others work only on the peer's own
computer. ``needing_circles`` makes a page wait while the peer catches up on its circles. A
``Watch`` is a query that an open page runs again when the log grows, to learn that it should
change.

``form_page`` gives a path two routes: GET calls the first function, and POST the second. If that
raises ApiError, the first shows the page again with the error. ``form_action`` is the POST alone.
"""

from lichen.appkit.catch_up import needing_circles
from lichen.appkit.forms import form_action, form_page
from lichen.features.invites.pages import (
    admission,
    invitations,
    joining,
    links,
    posters,
    rooms,
    waits,
)
from lichen.node.interface.page import Page, Watch, everyday

_EVERYDAY_PAGES = everyday(
    Page("/network/connect", joining.show_join),
    Page("/network/connect", joining.add_peer, "POST"),
    *form_page("/network/invite", links.show_inviting, links.invite_friend),
    Page("/network/invite/{link}", links.show_link),
    Page("/network/invite/{link}/code.svg", links.send_code),
    Page("/network/invite/{link}/invite.txt", links.send_file),
    Page("/network/invite/{link}/revoke", links.revoke_link, "POST"),
    *form_page("/network/requests", links.show_requests, links.answer_request),
    Page("/network/rooms", rooms.show_rooms),
    *form_page("/network/room/{room}", rooms.show_room, rooms.act_in_room),
    *needing_circles(
        *form_page("/circles/{circle}/poster", posters.show_poster, posters.change_poster),
        Page("/circles/{circle}/poster/print", posters.show_sheet),
        Page("/circles/{circle}/poster/code.svg", posters.send_code),
        *form_page(
            "/circles/{circle}/requests", admission.show_requests, admission.answer_requests
        ),
    ),
)
PAGES = (
    *_EVERYDAY_PAGES,
    # Open invitations are broadcasts on the computer's Wi-Fi. A paired phone may be elsewhere, and
    # cannot know which Wi-Fi that is.
    *form_page("/network/invitations", invitations.show_nearby, invitations.ask_nearby),
    *needing_circles(
        form_action(
            "/circles/{circle}/invitation", admission.show_requests, invitations.change_invitation
        )
    ),
)
PRIVATE_PAGES = tuple(page.path for page in PAGES if not page.path.startswith("/network/room/"))
"""The paths that browsers must not cache: they can show a link, or a private circle's name."""
_EVERYDAY_WATCHES = everyday(
    Watch("web.waiting", waits.watch_wait),
    Watch("web.admission", admission.watch_requests),
    Watch("web.invite", links.watch_link),
    Watch("web.requests", links.watch_requests),
    # Nearly every page runs this one, so it is not run again for mere chat messages.
    Watch("web.asking", links.watch_asking, ignores_chat=True),
    Watch("web.room", rooms.watch_room),
)
WATCHES = (
    *_EVERYDAY_WATCHES,
    # Open invitations change without any message, so these run every second.
    Watch("web.invitation", invitations.watch_own, is_polled=True),
    Watch("web.inviting", invitations.watch_own_line, is_polled=True),
    Watch("web.nearby", invitations.watch_nearby, is_polled=True),
)
