"""Warns a host if newcomers cannot ask to join, now or soon.

Newcomers ask by a circle's *poster*, a link that its steward makes and that expires. It leads to
this host only once the host has agreed to it. Each hosted member and each open request also takes
one of the host's limited *seats*. A host that has announced the end of hosting (``ends_s``) wants
no newcomers, and gets no warning.

The warnings are ``ApiError`` values that are not raised; ``problems.py`` and ``notices.py`` show
them. They name no circle or person, since reports are shared and browsers cache Home.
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
"""How long the host is warned before a poster expires, and also afterwards.

It is less than a week, so that a poster that is made for a week does not begin with a warning.
"""


def new_poster_warning(host: Host) -> ApiError | None:
    """Return a warning if no host has agreed to a poster, and this one did to an earlier one."""
    if host.terms.ends_s is not None:
        return None
    own_id = host.service.keyring.id
    with suppress(StoreError):  # the views are being rebuilt
        for circle in host.service.peer_for("").circles.current():
            is_open = circle.poster and time.time() * 1000 < circle.poster.until_ms
            if is_open and own_id in circle.hosts and not circle.poster_hosts():
                message = N_("No phone can use the new poster until you agree to it.")
                hint = N_("To let a poster lead here: lichen host agree CIRCLE")
                return ApiError("refused", message, hint)
    return None


def poster_warnings(host: Host) -> Iterator[tuple[MsgId, ApiError]]:
    """Yield circle id and warning for each poster that leads here and is near its expiry."""
    if host.terms.ends_s is not None:
        return
    service = host.service
    own_id = service.keyring.id
    circles = service.peer_for("").circles
    with suppress(StoreError):  # the views are being rebuilt
        for circle in circles.of(own_id):  # cached, so Home usually runs no query for this
            if circle.poster is None or own_id not in circle.poster_hosts():
                continue
            left_s = circle.poster.until_ms / 1000 - time.time()
            if abs(left_s) >= POSTER_WARNING_S or not circle.has_joined(own_id):
                continue
            # The host can still write to the circle, and no deputy has replaced it by a new one.
            if circles.is_open(circle) and not Helper.of(service).has_moved(circle):
                yield circle.id, _expiry(left_s, is_steward=circle.steward == own_id)


def _expiry(left_s: float, *, is_steward: bool) -> ApiError:
    """Return the warning for a poster with ``left_s`` to go, which is negative after its expiry."""
    if is_steward:
        hint = N_("To make a new one: lichen poster create CIRCLE")
    else:
        hint = N_("Ask the steward for a new one, and agree to it.")
    if left_s <= 0:
        return ApiError("refused", N_("A poster has expired, so nobody can join with it."), hint)
    message = N_many(
        "A poster expires within {n} day.",
        "A poster expires within {n} days.",
        math.ceil(left_s / DAY_S),
    )
    return ApiError("refused", message, hint)


def seats_warning(host: Host) -> ApiError | None:
    """Return a warning if no seat is free, and requests hold or need some."""
    seats_taken = host.roster.seats_taken()
    hosted = sum(member.record.state == "active" for member in host.roster.members.values())
    waiting = seats_taken - hosted
    if seats_taken < host.terms.members_max or host.terms.ends_s is not None:
        return None
    allow_more = N_("To allow more people: lichen host start --members NUMBER")
    # They were declined first, which freed their seat, and somebody else has taken it.
    if any(member.lacks_seat for member in host.roster.all()):
        message = N_(
            "Your computer has no room for somebody whom the steward has let in after all."
        )
        return ApiError("limit", message, allow_more)
    if waiting <= 0:
        return None
    message = N_(
        "Your computer has no room for more people. Places held by requests to join: {number}.",
        number=waiting,
    )
    hint = N_(
        "The steward can decline unwanted requests, or you can delete them: "
        "lichen host delete NAME."
    )
    if seats_taken < limits.MEMBERS_MAX:  # otherwise the limit cannot be raised
        hint = Phrase("{first} {second}", {"first": hint, "second": allow_more})
    return ApiError("limit", message, hint)
