"""The notices about the computers on which a street depends.

A *street* is a private circle in which a *host* runs the peers of members who have only a phone. A
*standby* is its steward or deputy, if they have another computer of their own. If the host is lost,
a standby can *take over*: a steward hosts the same circle, and a deputy *continues* it as a new
one. A *site* is a host's web address, where the members' computers meet too.

    any member   is told that their computer is cut off from the circle
    a steward    that everything lies on one computer
    a standby    that the host is silent, or that they should offer a second site
    a host       that its Wi-Fi address is not enough, or that a continued circle lacks its site

The notices name nobody, since browsers cache Home. Most warnings on Home can be dismissed. Each of
those has a key, which changes with the situation, so that the notice returns for a new one.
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
"""The setting with the keys of the notices that are dismissed."""
TAKEN_OVER = "taken-over"
"""With a circle's id, the name of the setting which says that the owner has taken it over."""
_NOT_CONNECTED = N_("The host's computer is not connected.")


def notices_at(visit: OwnVisit, path: str) -> list[Notice]:
    """Return the notices of the page at a path. Most pages have none."""
    with suppress(StoreError):  # the page says that the views are being rebuilt
        if is_home(visit, path):
            dismissed = _dismissed_keys(visit)
            return [notice for notice in _home_notices(visit) if notice.version not in dismissed]
        # On these pages the owner waits for their own messages, which cannot come while they are
        # cut off.
        if path in ("/recovery/progress", "/publishing"):
            return [*_cut_off_notices(visit)]
        if path.startswith("/circles/"):
            return [*_circle_notices(visit, path)]
    return []


async def put_away(visit: OwnVisit, key: str) -> None:
    """Dismiss the notice of Home that has a key. Raises ApiError.

    Only the keys of present notices are saved, so those that have ended are forgotten.
    """
    dismissed = {key, *_dismissed_keys(visit)}
    with store_errors():
        keys: list[JsonValue] = [
            notice.version
            for notice in _home_notices(visit)
            if notice.dismissal and notice.version in dismissed
        ]
        await asyncio.wrap_future(visit.service.store.local.set_setting(SETTING, keys))


def note_taken_over(service: Service, circle_id: str) -> None:
    """Record that the owner has taken a circle over, so that it is not offered to them again.

    The circle's messages cannot tell: there, a steward's take-over looks like the offer of a second
    site.
    """
    service.store.local.set_setting(f"{TAKEN_OVER} {circle_id}", True)


def streets_to_take(visit: OwnVisit) -> list[Circle]:
    """Return the circles that the owner could take over from another host."""
    return [
        circle for circle in visit.peer.circles.joined() if _hosts_to_stand_by_for(visit, circle)
    ]


def _cut_off_notices(visit: OwnVisit) -> Iterator[Notice]:
    """Yield a notice for each reason why this computer reaches no other of a circle."""
    for isolation in isolations(visit.service):
        error = isolation.error
        segment = segment_of(isolation.circle)
        hint = error.hint
        button = Button(N_("Who offers a site"), f"/circles/{segment}/sites", is_everyday=True)
        # That site refuses this key because a host is said to run it. The owner can say that they
        # have left.
        if isolation.origin:
            query = urlencode({"address": isolation.origin, "back": "/circles"})
            hint = ""
            button = Button(N_("I have left that host"), f"/network/connect?{query}")
        name = f"cut-off-{segment}"
        yield Notice(name, Urgency.STOPS_SENDING, error.message, hint, button, icon="offline")


def _home_notices(visit: OwnVisit) -> Iterator[Notice]:
    """Yield all notices of Home, also the dismissed ones."""
    yield from _cut_off_notices(visit)
    for circle in visit.peer.circles.joined():
        for host in _absent_hosts(visit, circle):
            heard_s = _last_heard_s(visit, circle, host)
            if heard_s and visit.now - heard_s > limits.SILENT_S_MIN:
                title = N_(
                    "Nothing has arrived from your street's host since {time}.",
                    time=visit.words.moment(heard_s),
                )
                yield _dismissible(
                    _absent_host_notice(circle, title), _dismissal_key(visit, circle.id, heard_s)
                )
            # With the public network turned off, Home is the page of the circle too, so it gets
            # that page's notice. Paired devices do not, since they cannot take over.
            if not (visit.has_public_network or visit.device):
                yield _absent_host_notice(circle, _NOT_CONNECTED)
        if _lacks_site(visit, circle):
            yield _dismissible(
                _second_site_notice(visit, circle), _dismissal_key(visit, circle.id, "site")
            )
        elif _was_site_left_behind(visit, circle):
            yield _dismissible(
                _offer_again_notice(circle), _dismissal_key(visit, circle.id, "site")
            )
        # A circle of one needs no deputy yet.
        if len(circle.members) > 1 and _is_at_risk(visit, circle):
            yield _dismissible(
                _one_computer_notice(circle), _dismissal_key(visit, circle.id, circle.deputy)
            )
    if visit.service.home.is_host and Host.of(visit.service).needs_public_address:
        yield _dismissible(_only_wifi_notice(), _dismissal_key(visit, "wifi"))


def _circle_notices(visit: OwnVisit, path: str) -> Iterator[Notice]:
    """Yield the notices of a circle's page, or of its list of members, at ``/minutes``."""
    for circle in visit.peer.circles.joined():
        circle_path = f"/circles/{segment_of(circle.id)}"
        if path == circle_path and not visit.device and _absent_hosts(visit, circle):
            yield replace(_absent_host_notice(circle, _NOT_CONNECTED), urgency=Urgency.ADVICE)
        # Naming a deputy leads to this page, so it says at once if that deputy does not help.
        if path == f"{circle_path}/minutes" and circle.deputy and _is_at_risk(visit, circle):
            yield replace(_one_computer_notice(circle), button=None)


def _dismissible(notice: Notice, key: str) -> Notice:
    """Return a notice with a button that dismisses it until its key changes."""
    dismissal = Button(N_("Dismiss"), paths.PUT_AWAY, (("key", key),), is_everyday=True)
    return replace(notice, dismissal=dismissal, version=key)


def _only_wifi_notice() -> Notice:
    title = N_("Get an address that works anywhere")
    text = N_("Your neighbours' phones reach you only on this Wi-Fi.")
    button = Button(N_("Set up"), paths.ANYWHERE)
    return Notice("only-wifi", Urgency.WARNING, title, text, button, icon="wifi")


def _one_computer_notice(circle: Circle) -> Notice:
    """Return the notice that asks a steward for a deputy with a computer of their own."""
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
    title = N_("Name a deputy")
    return Notice(f"deputy-{segment}", Urgency.WARNING, title, text, button, icon="people")


def _lacks_site(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner is the standby of a host whose public site is the only one."""
    sites = dialled_sites(circle)
    return (
        len(sites) == 1
        and visit.peer.id not in sites
        and bool(_hosts_to_stand_by_for(visit, circle))
    )


def _second_site_notice(visit: OwnVisit, circle: Circle) -> Notice:
    """Return the notice that asks a standby to offer a site.

    Somebody who hosts already only has to agree to the poster. Anybody else first needs an address.
    """
    text = N_(
        "You are your street's standby. Offer a site of your own, so that your neighbours' "
        "computers can meet there while the host is off."
    )
    if circle.steward == visit.peer.id:
        addition = N_("Since you are the steward, your posters then lead to your computer.")
        text = Phrase("{first} {second}", {"first": text, "second": addition})
    segment = segment_of(circle.id)
    is_host = visit.service.home.is_host
    path = f"/circles/{segment}/poster" if is_host else f"{paths.ANYWHERE}?circle={segment}"
    return _site_notice(circle, text, Button(N_("Set up"), path, is_everyday=is_host))


def _site_notice(circle: Circle, text: str, button: Button) -> Notice:
    name = f"site-{segment_of(circle.id)}"
    return Notice(name, Urgency.WARNING, N_("Offer a site"), text, button, icon="network")


def _was_site_left_behind(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner's public site is known only to a circle that this one continues.

    A continuation does not inherit the offers of sites, so their owners have to repeat them.
    """
    own_id = visit.peer.id
    if not visit.service.home.is_host or own_id in circle.host_offers or own_id == circle.founder:
        return False
    latest, *earlier = visit.peer.circles.community(circle).history
    last_offered = next((old for old in earlier if own_id in old.host_offers), None)
    return (
        latest.id == circle.id
        and last_offered is not None
        and own_id in dialled_sites(last_offered)
    )


def _offer_again_notice(circle: Circle) -> Notice:
    text = N_(
        "Your circle has moved, and no longer names your site. Offer it again, so that your "
        "neighbours' computers can meet there."
    )
    path = f"/circles/{segment_of(circle.id)}/poster"
    return _site_notice(circle, text, Button(N_("Set up"), path, is_everyday=True))


def _absent_host_notice(circle: Circle, title: str) -> Notice:
    segment = segment_of(circle.id)
    text = N_("If it is gone for good, you can take the street over.")
    button = Button(N_("Take over"), f"{paths.TAKE_OVER}?circle={segment}")
    return Notice(f"host-{segment}", Urgency.WARNING, title, text, button, icon="offline")


def _is_at_risk(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner is the steward of a circle that would end with one computer."""
    if circle.steward != visit.peer.id or not standby.is_on_one_computer(circle):
        return False
    return not visit.peer.circles.is_continued(circle)


def _hosts_to_stand_by_for(visit: OwnVisit, circle: Circle) -> list[FeedId]:
    """Return the hosts from whom the owner could take a circle over, as their standby.

    Return none if the owner is hosted themselves, if the street has come here already, or if it
    goes on under somebody else.
    """
    own_id = visit.peer.id
    hosts = [host for host in circle.hosts_in_use() if own_id in standby.standbys_for(circle, host)]
    if not hosts or visit.peer.host:
        return []
    continuation = visit.peer.circles.continuation(circle)
    if continuation is not None and continuation.founder != own_id:
        return []
    street = continuation or circle
    is_noted = visit.service.store.local.setting(f"{TAKEN_OVER} {circle.id}")
    is_taken = continuation is not None or is_noted or own_id in circle.hosts_in_use()
    # A take-over that was interrupted before the owner offered to host is still to be finished.
    is_here = is_taken and street.steward == own_id and own_id in street.host_offers
    has_other_steward = continuation is not None and continuation.steward != own_id
    return [] if is_here or has_other_steward else hosts


def _absent_hosts(visit: OwnVisit, circle: Circle) -> list[FeedId]:
    """Return the hosts whose standby the owner is, and who are not connected now."""
    return [
        host
        for host in _hosts_to_stand_by_for(visit, circle)
        if host not in visit.peer.neighbours()
    ]


def _last_heard_s(visit: OwnVisit, circle: Circle, host: FeedId) -> float:
    """Return the Unix time at which a message of a host or its members last arrived, or 0."""
    log = visit.peer.log
    feeds = [host, *circle.computers().get(host, ())]
    newest = filter(None, (log.at(feed, log.received(feed)) for feed in feeds))
    return max((message.received_ms for message in newest), default=0) / 1000


def _dismissal_key(visit: OwnVisit, *parts: object) -> str:
    """Return the key of a notice, which changes with the ``parts``.

    It is derived with the owner's secret key, so that a cached page does not reveal the parts, such
    as a deputy's id.
    """
    label = " ".join(map(str, ("lichen notice", *parts)))
    return visit.service.keyring.derive_keys(label.encode())[-1][:9].hex()


def _dismissed_keys(visit: OwnVisit) -> list[str]:
    keys = visit.service.store.local.setting(SETTING)
    return [*map(str, keys)] if isinstance(keys, list) else []
