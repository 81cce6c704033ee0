"""The routes and watches of private groups.

A *watch* is a query that an open page repeats, to learn that it should change. In a path,
``{group}`` is the id of the group's first message, and ``{thread}`` that of the thread's.

``needing_circles`` makes a route wait while many of the circles' messages are still arriving or
being indexed: the peer could otherwise show too little, or encrypt with an old key. ``everyday``
opens a route to paired devices, such as the owner's phone.
"""

from lichen.appkit.catch_up import needing_circles
from lichen.apps.groups.pages import circles, invitations, key, members, threads
from lichen.sdk.web import Page, Watch, everyday

# Saving a draft shows and signs nothing, so these routes need not wait.
_DRAFTS = (
    Page("/groups/{group}/draft", threads.save_draft, "POST"),
    Page("/groups/{group}/thread/{thread}/draft", threads.save_draft, "POST"),
)
_PAGES = needing_circles(
    Page("/groups", threads.show_all),
    Page("/groups/new", members.create),
    Page("/groups/new", members.create, "POST"),
    Page("/groups/{group}", threads.show_group),
    Page("/groups/{group}", threads.write_in_group, "POST"),
    Page("/groups/{group}/thread/{thread}", threads.show_thread),
    Page("/groups/{group}/thread/{thread}", threads.write_in_thread, "POST"),
    Page("/groups/{group}/invitation", invitations.show),
    Page("/groups/{group}/invitation", invitations.answer, "POST"),
    Page("/circles/{circle}/chat-row", circles.show_row),
    Page("/groups/{group}/people", members.show),
    Page("/groups/{group}/people", members.rename, "POST"),
    Page("/groups/{group}/invite", members.invite),
    Page("/groups/{group}/invite", members.invite, "POST"),
    Page("/groups/{group}/key", key.show),
    Page("/groups/{group}/key", key.confirm, "POST"),
    Page("/groups/{group}/leave", members.show_leave),
    Page("/groups/{group}/leave", members.leave, "POST"),
)
_WATCHES = needing_circles(
    Watch("groups.unread", threads.watch_unread),
    Watch("groups.fresh", threads.watch_new),
    Watch("groups.waiting", invitations.watch_waiting),
)
PAGES = everyday(*_PAGES, *_DRAFTS)
WATCHES = everyday(*_WATCHES)
