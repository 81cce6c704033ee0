"""The routes and watches of private conversations.

The path of a conversation names its people, so a form can only write to those shown on its page. A
*watch* is a query that an open page repeats, to learn that it should change. ``everyday`` opens a
route to paired devices, such as the owner's phone.
"""

from lichen.apps.private.pages.conversation import (
    save_draft,
    send_browser_key,
    show_one,
    watch_conversation,
    write,
)
from lichen.apps.private.pages.inbox import (
    choose,
    mark_all_read,
    show_all,
    watch_list,
    watch_unread,
)
from lichen.sdk.web import Page, Watch, everyday

PAGES = everyday(
    # The list has the chats of circles too. While the public network is switched off, it shows a
    # progress bar as long as many of the circles' messages are still arriving or being indexed.
    Page("/private", show_all, needs_circles="without public network"),
    Page("/private/read", mark_all_read, "POST"),
    Page("/private/new", choose),
    Page("/private/key", send_browser_key),
    Page("/private/{people}", show_one),
    Page("/private/{people}", write, "POST"),
    Page("/private/{people}/draft", save_draft, "POST"),
)
WATCHES = everyday(
    Watch("private.unread", watch_unread),
    Watch("private.fresh", watch_conversation),
    Watch("private.chats", watch_list),
)
