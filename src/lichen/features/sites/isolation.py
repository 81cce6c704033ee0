"""What Home and ``health`` say when this computer is cut off from a circle that has a host.

Such a circle is a *street*. Its *host* runs the peers of members who have only a phone. A *site* is
the web address of a host or another member, which the members' computers dial. This computer is cut
off if a site refuses it, or if it has heard from no other computer of the street for a day.
``contacts.py`` records when it last reached one. A site's refusal is the error of the last dial.
The last two count only while no other computer of the street is connected:

    site-hosted-here        that host still runs this key, so the owner must move out first
    site-hosted-elsewhere   the circle lists the owner at another host
    site-removed            the owner is no longer a member
    site-stranger           the site does not know this computer

``hosting/standby/notices.py`` turns the results into notices on Home, the first page. The texts
name no circle and no person, since browsers cache Home and monitors log ``health``.
"""

import time
from collections.abc import Iterator
from contextlib import suppress
from typing import NamedTuple

from lichen.features.invites.site_calls import refusal_error
from lichen.features.sites.contacts import saved_contacts
from lichen.feed.message import MsgId
from lichen.feed.sites import SiteRefusal, Street
from lichen.gossip.status import NodeStatus
from lichen.node.errors import ApiError
from lichen.node.neighbours.sites import has_moved_out
from lichen.node.runtime.feature_hooks import Finding
from lichen.node.runtime.service import Service
from lichen.store.errors import StoreError
from lichen.words import N_, N_many
from lichen.words.words import DAY_S

ALONE_S_MAX = DAY_S
"""The time without any computer of a circle before the owner is warned. A night is too short."""


class Isolation(NamedTuple):
    """Why this computer is cut off from a circle."""

    circle: MsgId
    error: ApiError
    """The warning and its hint. It is shown, not raised."""
    since_s: float
    """The Unix time of the last contact with another computer of the circle."""
    origin: str = ""
    """The site that asks the owner to move out of their host first; empty for other reasons."""


def findings(service: Service) -> Iterator[Finding]:
    """Yield the warnings of ``health`` and ``doctor``."""
    for isolation in isolations(service):
        yield Finding("circles", "warn", isolation.error.message, isolation.error.hint)


def isolations(service: Service) -> list[Isolation]:
    """Return the circles from which a running peer is cut off.

    Of circles with the same warning only the last is returned, since the texts would not tell them
    apart. The list is empty for a peer that is not listening, as when a command has only opened the
    data folder.
    """
    streets = service.circle_feeds.needs.streets
    if not streets or not service.context.is_listening:
        return []
    status = service.shell.core.snapshot()
    with suppress(StoreError):  # the store reports its trouble itself
        cut_off = filter(None, (_isolation(service, street, status) for street in streets))
        return [*{isolation.error.words: isolation for isolation in cut_off}.values()]
    return []


def _isolation(service: Service, street: Street, status: NodeStatus) -> Isolation | None:
    """Return why this computer is cut off from a street; None if it is not."""
    own_id = service.keyring.id
    contact = saved_contacts(service.store.local).get(street.circle)
    # The other computers of a host's street may be off for weeks. A host is told instead about its
    # standby, the member who could take over.
    if own_id in street.hosts:
        return None
    has_no_other_computer = street.computers <= {own_id}
    if has_no_other_computer or contact is None or contact.at_s is None:
        return None
    connected = {link.peer for link in status.peers}
    dials = [dial for dial in status.addresses if dial.peer in street.computers - connected]
    origin_by_error = {
        dial.last_error: street.sites[dial.peer] for dial in dials if dial.peer in street.sites
    }
    # A key that a host may still run is reported even while other computers are connected.
    for refusal in _refusals_to_heed(service):
        if refusal in origin_by_error:
            origin = origin_by_error[refusal]
            return Isolation(street.circle, refusal_error(refusal, origin), contact.at_s, origin)
    if not street.computers.isdisjoint(connected):
        return None
    if "site-removed" in origin_by_error:
        return Isolation(street.circle, refusal_error("site-removed", ""), contact.at_s)
    if "site-stranger" in origin_by_error:
        return Isolation(street.circle, _unknown_at_site(), contact.at_s)
    # A computer that was off for days is not warned while its first dials may still succeed.
    is_starting = any(dial.is_dialling and dial.last_error is None for dial in dials)
    if is_starting or time.time() - contact.at_s <= ALONE_S_MAX:
        return None
    since_s = max(contact.at_s, _last_arrival_s(service, street))
    alone_s = time.time() - since_s
    return Isolation(street.circle, _alone_for(alone_s), since_s) if alone_s > ALONE_S_MAX else None


def _refusals_to_heed(service: Service) -> tuple[SiteRefusal, ...]:
    """Return the refusals of a hosted key that the next attempt would meet again."""
    # A computer that has moved out says so when it dials. Other sites believe that, so only its own
    # host could still refuse it.
    if has_moved_out(service.context):
        return ("site-hosted-here",)
    return "site-hosted-here", "site-hosted-elsewhere"


def _last_arrival_s(service: Service, street: Street) -> float:
    """Return when a message of another computer, or of somebody whom it hosts, last arrived.

    That counts as contact, since a public server or a radio may carry messages without a direct
    connection. It is 0 if none has arrived.
    """
    log = service.store.log
    others = street.computers - {service.keyring.id}
    hosted = (feed for feed, host in service.circle_feeds.needs.hosts.items() if host in others)
    newest = filter(None, (log.at(feed, log.received(feed)) for feed in (*others, *hosted)))
    return max((stored.received_ms for stored in newest), default=0) / 1000


def _unknown_at_site() -> ApiError:
    message = N_("A site of your circle does not know your Lichen, and turns it away.")
    hint = N_("Ask its host to update Lichen, or to connect to another computer of the circle.")
    return ApiError("refused", message, hint)


def _alone_for(seconds: float) -> ApiError:
    message = N_many(
        "Your Lichen has reached no other computer of your circle for {n} day.",
        "Your Lichen has reached no other computer of your circle for {n} days.",
        int(seconds // DAY_S),
    )
    hint = N_(
        "What you write waits here. Check your network, or ask a neighbour for the present poster."
    )
    return ApiError("unreachable", message, hint)
