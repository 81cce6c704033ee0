"""The notices about a street's computers.

A steward is told that everything lies on one computer, a standby that they lack a site or that the
host is silent, and any member that they are cut off. A host is told that the Wi-Fi is not enough.

Home says each once, until it is put away, and names nobody, since browsers cache it.
"""

import asyncio
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlencode

from lichen.features.hosting import limits, paths
from lichen.features.sites.isolation import isolations
from lichen.feed import standby
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import Circle
from lichen.feed.message import FeedId
from lichen.feed.sites import dialled_sites
from lichen.node.errors import store_errors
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


class _Notice(NamedTuple):
    """A sentence, and the link to the page that helps."""

    text: str
    label: str
    path: str
    key: str = ""
    """With a key, it can be put away. The key changes when there is news, and reveals nothing."""
    is_hint: bool = False
    """It takes one line, since nothing may be wrong."""


def notices_at(visit: OwnVisit, path: str) -> list[JsonValue]:
    """Return the translated notices of the page at a path."""
    translate = visit.words.translate
    return [
        {**each._asdict(), "text": translate(each.text), "label": translate(each.label)}
        for each in _find(visit, path)
    ]


async def put_away(visit: OwnVisit, key: str) -> None:
    """Put a notice of Home away, and forget those that have ended. Raises ApiError."""
    hidden = {key, *_hidden(visit)}
    with store_errors():
        keys: list[JsonValue] = [each.key for each in _on_home(visit) if each.key in hidden]
        await asyncio.wrap_future(visit.service.store.local.set_setting(SETTING, keys))


def note_taken_over(service: Service, circle: str) -> None:
    """Record a take-over. A steward's looks like the offer of a second site in the minutes."""
    service.store.local.set_setting(f"{TAKEN_OVER} {circle}", True)


def streets_to_take(visit: OwnVisit) -> list[Circle]:
    """Return the circles that the owner could take over from another host."""
    return [each for each in visit.peer.circles.joined() if _other_hosts(visit, each)]


def _find(visit: OwnVisit, path: str) -> list[_Notice]:
    with suppress(StoreError):  # the page says that the views are being rebuilt
        if path == "/":
            shown = [each for each in _on_home(visit) if each.key not in _hidden(visit)]
            if not visit.has_public_network:  # then Home is the page of a circle too
                offered = {each.path for each in shown}
                shown += [each for each in _in_circle(visit, path) if each.path not in offered]
            return shown
        if path in ("/recovery/progress", "/publishing"):
            return [*_cut_off(visit)]
        if path.startswith("/circles/"):
            return [*_in_circle(visit, path)]
    return []


def _cut_off(visit: OwnVisit) -> Iterator[_Notice]:
    for each in isolations(visit.service):
        error = each.error
        if each.origin:
            path = f"/network/connect?{urlencode({'address': each.origin, 'back': '/circles'})}"
            yield _Notice(error.message, N_("I have left that host"), path)
        else:
            text = Phrase("{first} {second}", {"first": error.message, "second": error.hint})
            path = f"/circles/{segment_of(each.circle)}/sites"
            key = _key(visit, each.circle, error.slug, each.since_s)
            yield _Notice(text, N_("Who offers a site"), path, key)


def _on_home(visit: OwnVisit) -> Iterator[_Notice]:
    yield from _cut_off(visit)
    if visit.service.home.is_host and Host.of(visit.service).needs_public_address:
        yield _first_evening(visit)
    for circle in visit.peer.circles.joined():
        if _lacks_site(visit, circle):
            yield _open_site(visit, circle)
        elif _was_site_left_behind(visit, circle):
            yield _offer_again(visit, circle)
        if len(circle.members) > 1 and _is_at_risk(visit, circle):
            yield _one_computer(circle)._replace(key=_key(visit, circle.id, circle.deputy))
        for host in _absent_hosts(visit, circle):
            heard_s = _heard_s(visit, circle, host)
            if heard_s and visit.now - heard_s > limits.SILENT_S_MIN:
                text = N_(
                    "Nothing has arrived from your street's host since {time}.",
                    time=visit.words.moment(heard_s),
                )
                yield _way_on(circle, text)._replace(key=_key(visit, circle.id, heard_s))


def _in_circle(visit: OwnVisit, path: str) -> Iterator[_Notice]:
    for circle in visit.peer.circles.joined():
        own_path = f"/circles/{segment_of(circle.id)}"
        if path in ("/", own_path) and _absent_hosts(visit, circle):
            text = N_("The host's computer is not connected.")
            yield _way_on(circle, text)._replace(is_hint=True)
        # Naming a deputy leads to the list of members.
        if path == f"{own_path}/minutes" and circle.deputy and _is_at_risk(visit, circle):
            yield _one_computer(circle)._replace(path="")


def _first_evening(visit: OwnVisit) -> _Notice:
    text = N_("The Wi-Fi address is for the first evening. From home, neighbours cannot reach it.")
    label = N_("Get an address that works anywhere")
    return _Notice(text, label, paths.ANYWHERE, _key(visit, "wifi"))


def _one_computer(circle: Circle) -> _Notice:
    text = N_(
        "Your street depends on one computer. Name a deputy who has a computer of their own, so "
        "that somebody can take over if it is lost."
    )
    if circle.deputy is not None:
        text = N_(
            "Your deputy's Lichen runs on the same computer as yours, so nobody can take over if "
            "it is lost. Name a deputy who has a computer of their own."
        )
    return _Notice(text, N_("Members and minutes"), f"/circles/{segment_of(circle.id)}/minutes")


def _lacks_site(visit: OwnVisit, circle: Circle) -> bool:
    """Return whether the owner is the standby of a host whose public site is the only one."""
    sites = dialled_sites(circle)
    return len(sites) == 1 and visit.peer.id not in sites and bool(_other_hosts(visit, circle))


def _open_site(visit: OwnVisit, circle: Circle) -> _Notice:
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
    return _Notice(text, N_("Offer a site"), path, _key(visit, circle.id, "site"))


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


def _offer_again(visit: OwnVisit, circle: Circle) -> _Notice:
    text = N_(
        "Your circle has moved, and no longer names your site. Offer it again, so that your "
        "neighbours' computers can meet there."
    )
    path = f"/circles/{segment_of(circle.id)}/poster"
    return _Notice(text, N_("Offer a site"), path, _key(visit, circle.id, "site"))


def _way_on(circle: Circle, text: str) -> _Notice:
    path = f"{paths.TAKE_OVER}?circle={segment_of(circle.id)}"
    return _Notice(text, N_("If it is gone for good, take the street over"), path)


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
    label = " ".join(map(str, ("lichen notice", *parts)))
    return visit.service.keyring.derive_keys(label.encode())[-1][:9].hex()


def _hidden(visit: OwnVisit) -> list[str]:
    keys = visit.service.store.local.setting(SETTING)
    return [*map(str, keys)] if isinstance(keys, list) else []
