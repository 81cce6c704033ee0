"""What Home and ``health`` say when this computer is cut off from a circle that has a host.

It names no circle and no person, since browsers cache Home and monitors log ``health``.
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
"""Without any computer of a circle, before the owner is warned. A night does not count."""


class Isolation(NamedTuple):
    """Why this computer is cut off from a circle."""

    circle: MsgId
    error: ApiError
    since_s: float
    origin: str = ""
    """The site that asks the owner to move out first."""


def findings(service: Service) -> Iterator[Finding]:
    """Yield the warnings of ``health`` and ``doctor``."""
    for each in isolations(service):
        yield Finding("circles", "warn", each.error.message, each.error.hint)


def isolations(service: Service) -> list[Isolation]:
    """Return the circles from which a running peer is cut off, one for each reason."""
    streets = service.circle_feeds.needs.streets
    if not streets or not service.context.is_listening:
        return []
    status = service.shell.core.snapshot()
    with suppress(StoreError):  # the store reports its trouble itself
        found = filter(None, (_isolation(service, street, status) for street in streets))
        return [*{each.error.words: each for each in found}.values()]
    return []


def _isolation(service: Service, street: Street, status: NodeStatus) -> Isolation | None:
    own = service.keyring.id
    contact = saved_contacts(service.store.local).get(street.circle)
    # A host is told of its standby instead: the others may be off for weeks.
    if own in street.hosts or street.computers <= {own} or contact is None or contact.at_s is None:
        return None
    connected = {each.peer for each in status.peers}
    dials = [each for each in status.addresses if each.peer in street.computers - connected]
    failed = {
        each.last_error: street.sites[each.peer] for each in dials if each.peer in street.sites
    }
    for refusal in _refusals_to_heed(service):
        if refusal in failed:
            return Isolation(
                street.circle,
                refusal_error(refusal, failed[refusal]),
                contact.at_s,
                failed[refusal],
            )
    if not street.computers.isdisjoint(connected):
        return None
    if "site-removed" in failed:
        return Isolation(street.circle, refusal_error("site-removed", ""), contact.at_s)
    if "site-stranger" in failed:
        return Isolation(street.circle, _unknown_at_site(), contact.at_s)
    is_starting = any(each.is_dialling and each.last_error is None for each in dials)
    if is_starting or time.time() - contact.at_s <= ALONE_S_MAX:
        return None
    since_s = max(contact.at_s, _last_arrival_s(service, street))
    alone_s = time.time() - since_s
    return Isolation(street.circle, _alone_for(alone_s), since_s) if alone_s > ALONE_S_MAX else None


def _refusals_to_heed(service: Service) -> tuple[SiteRefusal, ...]:
    """Return the refusals of a hosted key that the next attempt would meet again."""
    if has_moved_out(service.context):
        return ("site-hosted-here",)
    return "site-hosted-here", "site-hosted-elsewhere"


def _last_arrival_s(service: Service, street: Street) -> float:
    """Return when a message of another computer last arrived, which a pub or radio may carry."""
    log = service.store.log
    others = street.computers - {service.keyring.id}
    hosted = (feed for feed, host in service.circle_feeds.needs.hosts.items() if host in others)
    newest = filter(None, (log.at(feed, log.received(feed)) for feed in (*others, *hosted)))
    return max((each.received_ms for each in newest), default=0) / 1000


def _unknown_at_site() -> ApiError:
    words = N_("A site of your circle does not know this computer, and turns it away.")
    hint = N_("Ask its host to update Lichen, or to connect to another computer of the circle.")
    return ApiError("refused", words, hint)


def _alone_for(seconds: float) -> ApiError:
    words = N_many(
        "This computer has reached no other computer of your circle for {n} day.",
        "This computer has reached no other computer of your circle for {n} days.",
        int(seconds // DAY_S),
    )
    hint = N_(
        "What you write waits here. Check your network, or ask a neighbour for the present poster."
    )
    return ApiError("unreachable", words, hint)
