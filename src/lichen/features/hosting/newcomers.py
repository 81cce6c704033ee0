"""Why newcomers cannot ask to join, now or soon: the state of a poster, or a lack of seats.

The texts name no circle or person, since reports are shared and browsers cache Home.
"""

import math
import time
from collections.abc import Iterator
from contextlib import suppress

from lichen.features.hosting import limits
from lichen.features.hosting.host import Host
from lichen.features.invites.posters.helper import Helper
from lichen.feed.message import MsgId
from lichen.node.errors import ApiError
from lichen.store.errors import StoreError
from lichen.words import N_, N_many, Phrase
from lichen.words.words import DAY_S

POSTER_WARNING_S = 5 * DAY_S
"""Before and after a poster expires. One that is made for a week does not begin with a warning."""


def new_poster_warning(host: Host) -> ApiError | None:
    """Return a warning if no host has agreed to a poster, and this one did to an earlier one."""
    if host.terms.ends_s is not None:
        return None
    own = host.service.keyring.id
    with suppress(StoreError):  # the views are being rebuilt
        for circle in host.service.peer_for("").circles.current():
            is_open = circle.poster and time.time() * 1000 < circle.poster.until_ms
            if is_open and own in circle.hosts and not circle.poster_hosts():
                words = N_("No phone can use the new poster until you agree to it.")
                hint = N_("To let a poster lead here: lichen host agree CIRCLE")
                return ApiError("refused", words, hint)
    return None


def poster_warnings(host: Host) -> Iterator[tuple[MsgId, ApiError]]:
    """Yield the circles whose poster leads here, and is about to expire or has just expired."""
    if host.terms.ends_s is not None:
        return
    service = host.service
    own = service.keyring.id
    circles = service.peer_for("").circles
    with suppress(StoreError):  # the views are being rebuilt
        for circle in circles.of(own):  # cached, so Home usually runs no query for this
            if circle.poster is None or own not in circle.poster_hosts():
                continue
            left_s = circle.poster.until_ms / 1000 - time.time()
            if abs(left_s) >= POSTER_WARNING_S or not circle.has_joined(own):
                continue
            if circles.is_open(circle) and not Helper.of(service).has_moved(circle):
                yield circle.id, _expiry(left_s, is_steward=circle.steward == own)


def _expiry(left_s: float, *, is_steward: bool) -> ApiError:
    if is_steward:
        hint = N_("To make a new one: lichen poster create CIRCLE")
    else:
        hint = N_("Ask the steward for a new one, and agree to it.")
    if left_s <= 0:
        return ApiError("refused", N_("A poster has expired, so nobody can join with it."), hint)
    words = N_many(
        "A poster expires within {n} day.",
        "A poster expires within {n} days.",
        math.ceil(left_s / DAY_S),
    )
    return ApiError("refused", words, hint)


def seats_warning(host: Host) -> ApiError | None:
    """Return a warning if no seat is free, and requests hold or need some."""
    taken = host.roster.seats_taken()
    waiting = taken - sum(each.record.state == "active" for each in host.roster.members.values())
    if taken < host.terms.members_max or host.terms.ends_s is not None:
        return None
    more = N_("To allow more people: lichen host start --members NUMBER")
    if any(each.lacks_seat for each in host.roster.all()):
        words = N_("Your computer has no room for somebody whom the steward has let in after all.")
        return ApiError("limit", words, more)
    if waiting <= 0:
        return None
    words = N_(
        "Your computer has no room for more people. Places held by requests to join: {number}.",
        number=waiting,
    )
    hint = N_(
        "The steward can decline unwanted requests, or you can delete them: "
        "lichen host delete NAME."
    )
    if taken < limits.MEMBERS_MAX:
        hint = Phrase("{first} {second}", {"first": hint, "second": more})
    return ApiError("limit", words, hint)
