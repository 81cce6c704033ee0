"""The *checklist*, the page that lists all notices of Home, and the watch that updates Home.

A *notice* is something that the owner should attend to. Home, the first page at "/", shows at most
one as a banner, and one line that leads to the checklist. There the owner can *put off* warnings
and advice, which then bring up no line for a week. ``rules.py`` decides all that, and
``sources.py`` gathers the notices.

A *watch* is a query that an open page runs again to learn that it should change. ``everyday`` opens
these routes to paired devices.
"""

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.errors import store_errors
from lichen.node.interface.page import Answer, Moved, OwnVisit, Page, Shown, Watch, everyday
from lichen.web.notices import put_off, rules
from lichen.web.notices.sources import arrange, notices_at


async def show_checklist(visit: OwnVisit) -> Answer:
    """List all notices, the gravest first, also those that are put off."""
    # A notice that is too grave to be put off loses its button for dismissing it too.
    notices = [
        notice if rules.can_put_off(notice) else msgspec.structs.replace(notice, dismissal=None)
        for notice in rules.by_urgency(await notices_at(visit, "/"))
    ]
    put_off_keys = put_off.current_keys(visit.service.store.local, visit.now)
    keys = [rules.key_of(notice) for notice in notices if rules.can_put_off(notice)]
    data = {
        "notices": notices,
        "grave_names": [notice.name for notice in notices if rules.interrupts(notice)],
        "keys_to_put_off": [key for key in keys if key not in put_off_keys],
    }
    return Shown("web/checklist.html", data)


async def put_notices_off(visit: OwnVisit) -> Answer:
    """Put off the notices whose keys the checklist has sent in the field ``keys``.

    A notice that has appeared since the checklist was shown stays due. A key that matches no
    present notice is not saved.
    """
    seen_keys = visit.form.get("keys", "").split()
    present_keys = [rules.key_of(notice) for notice in await notices_at(visit, "/")]
    with store_errors():
        await put_off.add(visit.service.store.local, {*present_keys} & {*seen_keys}, visit.now)
    return Moved("/")


async def watch_notices(visit: OwnVisit) -> JsonValue:
    """Return a version that changes with Home's banner and line, so that Home renews them."""
    return {"version": (await arrange(visit, "/")).version}


PAGES = everyday(
    Page(rules.CHECKLIST, show_checklist), Page(rules.CHECKLIST, put_notices_off, "POST")
)
WATCHES = everyday(Watch("web.notices", watch_notices, ignores_chat=True))
