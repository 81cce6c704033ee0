"""Asks the peer, its features and its apps for the notices of a page.

A *notice* is something that the owner should attend to. ``web/frame.py`` calls ``arrange`` for the
frame around a page, and ``rules.py`` decides which notice is the *banner*, and which share the
*line* that leads to the checklist. The checklist (``pages.py``) lists the notices of Home.

*Home* is the first page. While the setting "Public network" is off, the main page of a circle
(people who decide together) counts as Home too. *Features* are parts of the peer itself, and are
asked for every page; apps are asked only for Home.
"""

from contextlib import suppress

from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Notice
from lichen.node.interface.page import OwnVisit
from lichen.sdk.parts import collect
from lichen.store.errors import StoreError
from lichen.web.notices import put_off, rules
from lichen.web.notices.peer import home_notices, urgent_notices


async def notices_at(visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of the page at a path, which has no query. They are not yet sorted."""
    is_on_home = is_home(visit, path)
    # Among equally urgent notices, the peer's own come first: their cause, such as a pause in
    # publishing, often has to be dealt with before the others can be.
    notices = [*urgent_notices(visit)]
    if is_on_home:
        notices += await home_notices(visit)
    # Set only for a hosted member, whose peer runs on somebody else's computer, and is used at its
    # site.
    if visit.site_notices is not None:
        notices += await visit.site_notices(visit, path)
    for feature in visit.service.features:
        if feature.notices is not None:
            notices += feature.notices(visit, path)
    if is_on_home:
        # An index that cannot be read costs only the apps' notices. A damaged one is then rebuilt.
        with suppress(StoreError):
            for app_notices in await collect(visit, lambda app: app.notices):
                notices += app_notices
    return notices


async def arrange(visit: OwnVisit, path: str) -> rules.Arrangement:
    """Return the banner and the line of the page at a path, which may have a query.

    For Home, this also forgets that notices were put off if they have ended since.
    """
    path = path.partition("?")[0]
    if path == rules.CHECKLIST:  # it lists them itself
        return rules.Arrangement()
    notices = await notices_at(visit, path)
    if not is_home(visit, path):
        return rules.arrange_page(notices, path)
    local = visit.service.store.local
    # The owner's paired device gets only some of the notices, so one that it lacks may not have
    # ended. A hosted member (``peer.host``) uses nothing but devices, so for them a notice that a
    # device lacks counts as ended.
    is_paired_device = visit.device and not visit.peer.host
    if not is_paired_device:
        put_off.forget_ended(local, set(map(rules.key_of, notices)), visit.now)
    return rules.arrange_home(notices, put_off.current_keys(local, visit.now))
