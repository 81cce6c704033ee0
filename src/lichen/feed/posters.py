"""Requests to join a circle that are made with its poster.

A newcomer signs a request and gives it to a helper, a member who forwards it to the steward in a
direct message. The signature keeps a helper from changing it, or asking in somebody else's name.
A host forwards in the same way for those whose peer it will run.

A request that is made with an open invitation has the same life, but the steward takes it
themselves, and no minutes name the invitation. Its digits are agreed in an exchange, and signed.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from hashlib import sha256
from operator import attrgetter
from typing import Final

from lichen.feed.boxes.curves import curve_public
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.canonical import JsonValue
from lichen.feed.circles import ASKED_NAME_CHARACTERS_MAX, MEMBERS_MAX, REQUEST, Circle, feeds_in
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.feed.rooms import encode_signature, is_signed, parse_signature
from lichen.feed.short_links import parse_code
from lichen.feed.statements import Statement

REQUESTS_MAX: Final = 100
"""Requests that one helper forwards to one steward for one poster."""
SITE_REQUESTS_MAX: Final = 40
"""Requests that a host forwards for one poster from computers that were not admitted.

It is below ``REQUESTS_MAX``, so that a flood leaves room for phones.
"""
NOTE_CHARACTERS_MAX: Final = 200
GRACE_MS: Final = 30 * 86_400_000
"""How long a request outlasts its poster's expiry: as long as the room keeps the link."""
NEARBY_REQUEST_MS: Final = 7 * 86_400_000
"""How long a request counts that was made with an open invitation."""

_match_code = re.compile(r"[0-9]{3}-[0-9]{3}").fullmatch


class SignedRequest(Hidden, frozen=True):
    """What a newcomer gives to a helper. Name and note are untrusted."""

    poster: FeedId
    """The key of the poster, or of the open invitation."""
    feed: FeedId
    name: str
    note: str
    signature: str
    was_here: bool = False
    """The newcomer claims to have been in the circle with another key. The claim is not signed."""
    agreed_code: str = ""
    """The digits of a request that was made with an open invitation; empty with a poster."""

    @property
    def code(self) -> str:
        """The six digits that newcomer and steward compare."""
        if self.agreed_code:
            return self.agreed_code
        digest = sha256(self.signature.encode()).digest()
        return parse_code(f"{int.from_bytes(digest) % 10**6:06}")

    def fields(self) -> dict[str, object]:
        """Return what a call contains besides the feed, as ``parse_request`` reads it."""
        signed = {"name": self.name, "note": self.note, "signature": self.signature}
        if self.agreed_code:
            signed["code"] = self.agreed_code
        return {**signed, "was_here": True} if self.was_here else {**signed}


class Forwarded(Hidden, frozen=True):
    """A request, and the message in which a helper has forwarded it."""

    request: SignedRequest
    statement: Statement
    is_deleted: bool = False
    """The host who forwarded it has deleted its key, so nobody could use an admission."""

    @property
    def host(self) -> FeedId | None:
        """The helper, if it keeps the newcomer's key."""
        return self.statement.author if self.statement.content.get("hosted") is True else None


def request_claim(
    poster: FeedId, feed: FeedId, name: str, note: str, *, agreed_code: str = ""
) -> bytes:
    """Return what a newcomer signs. The name has no line break."""
    if agreed_code:
        return f"=nearby-request:{poster}:{feed}:{agreed_code}:{name}\n{note}".encode()
    return f"=circle-request:{poster}:{feed}:{name}\n{note}".encode()


def parse_request(poster: object, fields: Mapping[str, object]) -> SignedRequest | None:
    """Return the request in a call or a message; None unless it is short and its feed signed it."""
    return _parse_signed(poster, fields, "")


def parse_nearby_request(invitation: object, fields: Mapping[str, object]) -> SignedRequest | None:
    """Return a request that was made with an open invitation; None as with ``parse_request``.

    The newcomer states the digits, so a steward must check them before recording the request.
    """
    code = fields.get("code")
    if not (isinstance(code, str) and _match_code(code)):
        return None
    return _parse_signed(invitation, fields, code)


def _parse_signed(
    poster: object, fields: Mapping[str, object], agreed_code: str
) -> SignedRequest | None:
    feed, name, note = map(fields.get, ("feed", "name", "note"))
    signature = parse_signature(fields.get("signature"))
    if not (is_feed_id(poster) and is_feed_id(feed) and signature):
        return None
    if not (isinstance(name, str) and isinstance(note, str)) or "\n" in name:
        return None
    if not 0 < len(name) <= ASKED_NAME_CHARACTERS_MAX or len(note) > NOTE_CHARACTERS_MAX:
        return None
    was_here = fields.get("was_here") is True
    request = SignedRequest(
        poster, feed, name, note, encode_signature(signature), was_here, agreed_code
    )
    return request if _is_genuine(request) else None


@lru_cache(maxsize=4096)  # pages list the same requests again and again
def _is_genuine(request: SignedRequest) -> bool:
    try:
        claim = request_claim(
            request.poster,
            request.feed,
            request.name,
            request.note,
            agreed_code=request.agreed_code,
        )
    except UnicodeError:
        return False
    return is_signed(claim, request.feed, request.signature) and bool(curve_public(request.feed))


def encode_forwarded(request: SignedRequest, circle: Circle) -> dict[str, JsonValue]:
    """Return a helper's message. ``after`` tells a new request from one that was granted before."""
    origin: dict[str, JsonValue] = {"poster": request.poster}
    if request.agreed_code:
        origin = {"invitation": request.poster, "code": request.agreed_code}
    return {
        "type": REQUEST,
        "circle": circle.id,
        "after": circle.last,
        **origin,
        "feed": request.feed,
        "name": request.name,
        "note": request.note,
        "signature": request.signature,
        **({"was_here": True} if request.was_here else {}),
    }


def encode_withdrawn(request: SignedRequest, circle: Circle) -> dict[str, JsonValue]:
    """Return the steward's record that a request by open invitation was taken back."""
    return {**encode_forwarded(request, circle), "withdrawn": True}


def encode_declined(requests: Iterable[SignedRequest], circle: Circle) -> dict[str, JsonValue]:
    """Return the steward's message to a host, whose newcomers cannot ask the steward's peer."""
    return {
        "type": REQUEST,
        "circle": circle.id,
        "declined": [request.signature for request in requests],
    }


def declined_signatures(circle: Circle, statements: Iterable[Statement]) -> set[str]:
    """Return the signatures of the requests that a steward has reported as declined."""
    stewards = {entry.state.steward for entry in circle.minutes}
    lists = (
        statement.content.get("declined")
        for statement in statements
        if statement.author in stewards
    )
    return {
        signature
        for declined in lists
        if isinstance(declined, list)
        for signature in declined
        if isinstance(signature, str)
    }


def encode_deleted(requests: Iterable[SignedRequest], circle: Circle) -> dict[str, JsonValue]:
    """Return a host's message to the steward: the keys that made these requests are deleted."""
    return {"type": REQUEST, "circle": circle.id, "deleted": [request.feed for request in requests]}


def deleted_keys(statements: Iterable[Statement]) -> set[tuple[FeedId, FeedId]]:
    """Return each host with every key that it says it has deleted."""
    return {
        (statement.author, feed)
        for statement in statements
        for feed in feeds_in(statement.content.get("deleted"))
    }


def takers(circle: Circle) -> list[FeedId]:
    """Return the hosts of the present poster, and its helpers if it has a room."""
    helpers = circle.helpers() if circle.poster and circle.poster.room else []
    return [*dict.fromkeys((*helpers, *circle.poster_hosts()))]


def count_forwarded(
    circle: Circle, statements: Iterable[Statement], poster: FeedId
) -> Counter[str]:
    """Return how many requests each author has sent to the present steward for a poster."""
    return Counter(
        statement.author
        for statement in statements
        if statement.content.get("poster") == poster and circle.steward in statement.readers
    )


def count_unadmitted(circle: Circle, statements: Iterable[Statement], host: FeedId) -> int:
    """Return how many requests of strangers' computers a host has forwarded for the poster."""
    return sum(
        str(statement.content.get("feed")) not in circle.ever_members
        and "hosted" not in statement.content
        for statement in statements
        if statement.author == host
        and circle.poster
        and statement.content.get("poster") == circle.poster.id
    )


def full_helpers(circle: Circle, statements: Iterable[Statement]) -> set[FeedId]:
    """Return the helpers that take no more requests. Only the steward can tell for the others."""
    if circle.poster is None:
        return set()
    counts = count_forwarded(circle, statements, circle.poster.id)
    return {helper for helper in takers(circle) if counts[helper] >= REQUESTS_MAX}


def is_full(circle: Circle, statements: Iterable[Statement]) -> bool:
    """Return whether the circle is full, or every helper that the poster leads to."""
    poster = circle.poster
    helpers = {
        taker for taker in takers(circle) if poster and (poster.token or taker in poster.doors)
    }
    are_full = bool(helpers) and helpers <= full_helpers(circle, statements)
    return are_full or len(circle.members) >= MEMBERS_MAX


def open_requests(
    circle: Circle, statements: Sequence[Statement], now_ms: float
) -> dict[FeedId, Forwarded]:
    """Return each person's latest request, oldest first, unless it was granted or withdrawn.

    A request whose key its host has deleted is among them, so that the steward can be told why.
    """
    requests: dict[FeedId, Forwarded] = {}
    deleted = deleted_keys(statements)
    for statement in _counted(circle, statements, now_ms):
        if "poster" in statement.content:
            request = parse_request(statement.content["poster"], statement.content)
        else:
            request = parse_nearby_request(statement.content["invitation"], statement.content)
        if request is None or _is_settled(circle, request.feed, statement.content.get("after")):
            continue
        known = requests.get(request.feed)
        if request.agreed_code and statement.content.get("withdrawn") is True:
            requests.pop(request.feed, None)
        elif known is None or _replaces(statement, known.statement, circle.steward):
            is_deleted = (statement.author, request.feed) in deleted
            requests[request.feed] = Forwarded(request, statement, is_deleted)
    return requests


def _forwarders(circle: Circle, poster: FeedId) -> set[FeedId]:
    """Return who may have been a helper of a poster, including members who have gone since."""
    states = [entry.state for entry in circle.minutes]
    helpers = {state.steward for state in states}.union(circle.door_offers, circle.host_offers)
    during = [circle, *(state for state in states if state.poster and state.poster.id == poster)]
    return {helper for helper in helpers if any(helper in state.members for state in during)}


def _counted(circle: Circle, statements: Sequence[Statement], now_ms: float) -> Iterator[Statement]:
    """Yield the messages whose requests count, in order of receipt.

    They are each helper's first ones for each recent poster, and the steward's recent ones for open
    invitations.
    """
    recent = (poster.id for poster in circle.posters if now_ms < poster.until_ms + GRACE_MS)
    helpers: dict[str, set[FeedId]] = {
        poster_id: _forwarders(circle, poster_id) for poster_id in recent
    }
    counts: Counter[tuple[str, str, bool]] = Counter()
    for statement in sorted(statements, key=attrgetter("received_no")):
        poster = statement.content.get("poster")
        if isinstance(poster, str) and statement.author in helpers.get(poster, ()):
            # After a hand-over, a helper sends the same requests again.
            quota = statement.author, poster, circle.steward in statement.readers
            counts[quota] += 1
            if counts[quota] <= REQUESTS_MAX:
                yield statement
        # Only the steward who took part in the exchange knows that nobody chose the digits.
        elif "invitation" in statement.content and statement.author == circle.steward:
            is_recent = now_ms < statement.claimed_ms + NEARBY_REQUEST_MS
            if is_recent:
                yield statement


def _replaces(new: Statement, old: Statement, steward: FeedId) -> bool:
    """Return whether a later arrival was also written later. One for the steward comes first."""
    if (steward in new.readers) != (steward in old.readers):
        return steward in new.readers
    written_ms = min(old.claimed_ms, old.received_ms)  # the clock of its helper may be ahead
    return new.author == old.author or new.claimed_ms >= written_ms


def _is_settled(circle: Circle, feed: FeedId, after: JsonValue) -> bool:
    """Return whether somebody is removed for good, or has been a member since an entry."""
    if feed in circle.removals.excluded:
        return True
    for entry in reversed(circle.minutes) if feed in circle.ever_members else ():
        if feed in entry.state.members:
            return True
        if entry.statement.key == after:
            break
    return False
