"""Asks the peer, its features and its apps for the notices of a page."""

from contextlib import suppress

from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Notice
from lichen.node.interface.page import OwnVisit
from lichen.sdk.parts import collect
from lichen.store.errors import StoreError
from lichen.web.notices import put_off, rules
from lichen.web.notices.peer import home_notices, urgent_notices


async def notices_at(visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of the page at a path, which has no query. Home has all of them."""
    is_on_home = is_home(visit, path)
    # Among equally urgent notices, the peer's own come first: the others often wait for them.
    notices = [*urgent_notices(visit)]
    if is_on_home:
        notices += await home_notices(visit)
    if visit.site_notices is not None:
        notices += await visit.site_notices(visit, path)
    for feature in visit.service.features:
        if feature.notices is not None:
            notices += feature.notices(visit, path)
    if is_on_home:
        with suppress(StoreError):  # the page says that the views are being rebuilt
            for of_app in await collect(visit, lambda app: app.notices):
                notices += of_app
    return notices


async def arrange(visit: OwnVisit, path: str) -> rules.Arrangement:
    """Return the banner and the line of the page at a path."""
    path = path.partition("?")[0]
    if path == rules.CHECKLIST:  # it lists them itself
        return rules.Arrangement()
    notices = await notices_at(visit, path)
    if not is_home(visit, path):
        return rules.arrange_page(notices, path)
    local = visit.service.store.local
    is_paired_device = visit.device and not visit.peer.host
    if not is_paired_device:  # it gets only some of the notices
        put_off.forget_ended(local, set(map(rules.key_of, notices)), visit.now)
    return rules.arrange_home(notices, put_off.current_keys(local, visit.now))
