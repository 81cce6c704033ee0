"""The notices about a street's computers.

A steward is told that everything lies on one computer, a standby that they lack a site or that the
host is silent, and any member that they are cut off. A host is told that the Wi-Fi is not enough.

They name nobody, since browsers cache Home. Those that are only warnings can be dismissed.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING
from urllib.parse import urlencode

from msgspec.structs import replace

from lichen.features.hosting import limits, paths
from lichen.features.sites.isolation import isolations
from lichen.feed import standby
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.sites import dialled_sites
from lichen.node.errors import store_errors
from lichen.node.interface.home_page import is_home
from lichen.node.interface.notices import Button, Notice, Urgency
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import segment_of
from lichen.node.later import later
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError
from lichen.words import N_, Phrase

if TYPE_CHECKING:
    from lichen.features.hosting.host import Host
else:  # most peers host nobody
    Host = later("lichen.features.hosting.host:Host")

SETTING = "standby-notices"
"""The keys of the notices that are put away."""
TAKEN_OVER = "taken-over"
"""The setting that says, with a circle's id, that the owner has taken it over."""
_NOT_CONNECTED = N_("The host's computer is not connected.")


def notices_at(visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of the page at a path."""
    with suppress(StoreError):  # the page says that the views are being rebuilt
        if is_home(visit, path):
            dismissed = _dismissed_keys(visit)
            return [notice for notice in _on_home(visit) if notice.version not in dismissed]
        if path in ("/recovery/progress", "/publishing"):
            return [*_cut_off(visit)]
        if path.startswith("/circles/"):
            return [*_in_circle(visit, path)]
    return []


async def put_away(visit: OwnVisit, key: str) -> None:
    """Dismiss a notice of Home, and forget those that have ended. Raises ApiError."""
    dismissed = {key, *_dismissed_keys(visit)}
    with store_errors():
        keys: list[JsonValue] = [
            notice.version
            for notice in _on_home(visit)
            if notice.dismissal and notice.version in dismissed
        ]
        await asyncio.wrap_future(visit.service.store.local.set_setting(SETTING, keys))


def note_taken_over(service: Service, circle: str) -> None:
    """Record a take-over. A steward's looks like the offer of a second site in the minutes."""
    service.store.local.set_setting(f"{TAKEN_OVER} {circle}", True)


def streets_to_take(visit: OwnVisit) -> list[Circle]:
    """Return the circles that the owner could take over from another host."""
    return [each for each in visit.peer.circles.joined() if _other_hosts(visit, each)]


def _cut_off(visit: OwnVisit) -> Iterator[Notice]:
    for isolation in isolations(visit.service):
        error = isolation.error
        segment = segment_of(isolation.circle)
        hint = error.hint
        button = Button(N_("Who offers a site"), f"/circles/{segment}/sites", is_everyday=True)
        if isolation.origin:
            query = urlencode({"address": isolation.origin, "back": "/circles"})
            hint = ""
            button = Button(N_("I have left that host"), f"/network/connect?{query}")
        name = f"cut-off-{segment}"
        yield Notice(name, Urgency.STOPS_SENDING, error.message, hint, button, icon="offline")


def _on_home(visit: OwnVisit) -> Iterator[Notice]:
    yield from _cut_off(visit)
    for circle in visit.peer.circles.joined():
        for host in _absent_hosts(visit, circle):
            heard_s = _heard_s(visit, circle, host)
            if heard_s and visit.now - heard_s > limits.SILENT_S_MIN:
                title = N_(
                    "Nothing has arrived from your street's host since {time}.",
                    time=visit.words.moment(heard_s),
                )
                yield _dismissible(_absent_host(circle, title), _key(visit, circle.id, heard_s))
            # Without the public network, Home is the page of the circle too.
            if not (visit.has_public_network or visit.device):
                yield _absent_host(circle, _NOT_CONNECTED)
        if _lacks_site(visit, circle):
            yield _dismissible(_open_site(visit, circle), _key(visit, circle.id, "site"))
        elif _was_site_left_behind(visit, circle):
            yield _dismissible(_offer_again(circle), _key(visit, circle.id, "site"))
        if len(circle.members) > 1 and _is_at_risk(visit, circle):
            yield _dismissible(_one_computer(circle), _key(visit, circle.id, circle.deputy))
    if visit.service.home.is_host and Host.of(visit.service).needs_public_address:
        yield _dismissible(_only_wifi(), _key(visit, "wifi"))


def _in_circle(visit: OwnVisit, path: str) -> Iterator[Notice]:
    for circle in visit.peer.circles.joined():
        own_path = f"/circles/{segment_of(circle.id)}"
        if path == own_path and not visit.device and _absent_hosts(visit, circle):
            yield replace(_absent_host(circle, _NOT_CONNECTED), urgency=Urgency.ADVICE)
        # Naming a deputy leads to the list of members.
        if path == f"{own_path}/minutes" and circle.deputy and _is_at_risk(visit, circle):
            yield replace(_one_computer(circle), button=None)


def _dismissible(notice: Notice, key: str) -> Notice:
    """Return a notice with a button that dismisses it until its key changes."""
    dismissal = Button(N_("Dismiss"), paths.PUT_AWAY, (("key", key),), is_everyday=True)
    return replace(notice, dismissal=dismissal, version=key)


def _only_wifi() -> Notice:
    title = N_("Get an address that works anywhere")
    text = N_("Your neighbours' phones reach you only on this Wi-Fi.")
    button = Button(N_("Set up"), paths.ANYWHERE)
    return Notice("only-wifi", Urgency.WARNING, title, text, button, icon="wifi")


def _one_computer(circle: Circle) -> Notice:
    text = N_(
        "Your street depends on one computer. Choose somebody with their own, who can take over."
    )
    if len(circle.computers()) == 1:
        text = N_(
            "Your street depends on one computer. Ask a neighbour to run Lichen on theirs, and "
            "name them, so that they can take over."
        )
    if circle.deputy is not None:
        text = N_(
            "Your deputy's Lichen runs on the same computer as yours, so nobody can take over if "
            "it is lost. Name a deputy who has a computer of their own."
        )
    segment = segment_of(circle.id)
    button = Button(N_("Choose"), f"/circles/{segment}/minutes", is_everyday=True)
    return Notice(f"deputy-{segment}", Urgency.WARNING, N_("Name a deputy"), text, button, "people")


def _lacks_site(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner is the standby of a host whose public site is the only one."""
    sites = dialled_sites(circle)
    return len(sites) == 1 and visit.peer.id not in sites and bool(_other_hosts(visit, circle))


def _open_site(visit: OwnVisit, circle: Circle) -> Notice:
    text = N_(
        "You are your street's standby. Offer a site of your own, so that your neighbours' "
        "computers can meet there while the host is off."
    )
    if circle.steward == visit.peer.id:
        more = N_("Since you are the steward, your posters then lead to your computer.")
        text = Phrase("{first} {second}", {"first": text, "second": more})
    segment = segment_of(circle.id)
    is_host = visit.service.home.is_host
    path = f"/circles/{segment}/poster" if is_host else f"{paths.ANYWHERE}?circle={segment}"
    return _offer_site(circle, text, Button(N_("Set up"), path, is_everyday=is_host))


def _offer_site(circle: Circle, text: str, button: Button) -> Notice:
    name = f"site-{segment_of(circle.id)}"
    return Notice(name, Urgency.WARNING, N_("Offer a site"), text, button, icon="network")


def _was_site_left_behind(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner's public site is known only to a circle that this continues."""
    own = visit.peer.id
    if not visit.service.home.is_host or own in circle.host_offers or own == circle.founder:
        return False
    latest, *earlier = visit.peer.circles.community(circle).history
    last_offered = next((old for old in earlier if own in old.host_offers), None)
    return (
        latest.id == circle.id and last_offered is not None and own in dialled_sites(last_offered)
    )


def _offer_again(circle: Circle) -> Notice:
    text = N_(
        "Your circle has moved, and no longer names your site. Offer it again, so that your "
        "neighbours' computers can meet there."
    )
    path = f"/circles/{segment_of(circle.id)}/poster"
    return _offer_site(circle, text, Button(N_("Set up"), path, is_everyday=True))


def _absent_host(circle: Circle, title: str) -> Notice:
    segment = segment_of(circle.id)
    text = N_("If it is gone for good, you can take the street over.")
    button = Button(N_("Take over"), f"{paths.TAKE_OVER}?circle={segment}")
    return Notice(f"host-{segment}", Urgency.WARNING, title, text, button, icon="offline")


def _is_at_risk(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner is the steward of a circle that would end with one computer."""
    if circle.steward != visit.peer.id or not standby.is_on_one_computer(circle):
        return False
    return not visit.peer.circles.is_continued(circle)


def _other_hosts(visit: OwnVisit, circle: Circle) -> list[FeedId]:
    """Return the hosts whose standby the owner is, unless the street has come here already."""
    own = visit.peer.id
    hosts = [e for e in circle.hosts_in_use() if own in standby.standbys_for(circle, e)]
    if not hosts or visit.peer.host:
        return []
    new = visit.peer.circles.continuation(circle)
    if new is not None and new.founder != own:
        return []
    street = new or circle
    is_noted = visit.service.store.local.setting(f"{TAKEN_OVER} {circle.id}")
    is_taken = new is not None or is_noted or own in circle.hosts_in_use()
    is_here = is_taken and street.steward == own and own in street.host_offers
    return [] if is_here or (new is not None and new.steward != own) else hosts


def _absent_hosts(visit: OwnVisit, circle: Circle) -> list[FeedId]:
    return [each for each in _other_hosts(visit, circle) if each not in visit.peer.neighbours()]


def _heard_s(visit: OwnVisit, circle: Circle, host: FeedId) -> float:
    """Return when the last message from a host's computer arrived, or 0."""
    log = visit.peer.log
    feeds = [host, *circle.computers().get(host, ())]
    newest = filter(None, (log.at(feed, log.received(feed)) for feed in feeds))
    return max((each.received_ms for each in newest), default=0) / 1000


def _key(visit: OwnVisit, *parts: object) -> str:
    """Return the key of a notice. It changes with the parts, and does not reveal them."""
    label = " ".join(map(str, ("lichen notice", *parts)))
    return visit.service.keyring.derive_keys(label.encode())[-1][:9].hex()


def _dismissed_keys(visit: OwnVisit) -> list[str]:
    keys = visit.service.store.local.setting(SETTING)
    return [*map(str, keys)] if isinstance(keys, list) else []
