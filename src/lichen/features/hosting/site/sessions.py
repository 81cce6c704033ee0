"""A member's signed-in browsers.

The cookie is ``MEMBER.WAY.RANDOM``, and at a local address ``MEMBER.WAY.RANDOM.IP``, which works
only there. Its digest names a file in that member's folder, so no part of it can be changed.

``COOKIE`` says who uses the browser now. If several people share it, each also has a cookie of
their own, so that they can take turns. That of a withdrawn request works again if the steward
admits it all the same.
"""

import secrets
import time
from itertools import chain
from typing import Literal

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.features.hosting.roster import Roster
from lichen.feed.boxes.hidden import Hidden
from lichen.node.runtime.devices import Device

COOKIE = "__Host-member"
"""With this prefix, no other host under the same room can set it."""
Way = Literal["poster", "words", "link"]


class Session(Hidden, frozen=True):
    """One browser of one member."""

    member: Member
    device: Device
    secret: str

    @property
    def way(self) -> str:
        """How it began."""
        return self.secret.split(".")[1]

    @property
    def local_host(self) -> str:
        """The local address to which it belongs; empty for the public ones."""
        return _local_host_in(self.secret)

    @property
    def words_from_s(self) -> float | None:
        """When the session may see the words, unless it may now.

        A link can have been stolen, and a member can have been talked into pairing.
        """
        from_s = self.device.paired_at + limits.WORDS_DELAY_S
        return from_s if self.way in ("link", "pair") and time.time() < from_s else None

    @property
    def is_newly_paired(self) -> bool:
        """Whether it may not yet end other sessions. The host's link may, for a lost phone."""
        return self.way == "pair" and self.words_from_s is not None

    @property
    def way_when_carried(self) -> str:
        """The way of its successor at the public address, which must be allowed no more."""
        if self.is_newly_paired:
            return "pair"
        if self.local_host:
            return "link"
        return "carried" if self.way == "pair" else self.way  # its delay is over

    def end(self) -> None:
        """Sign the browser out, at every address. A request ends with its last. Raises ApiError."""
        end_browser(self.member, self.device.id)
        if not self.member.sessions.all():
            self.member.withdraw_request()


def sessions_of_browser(member: Member, session: str) -> set[str]:
    """Return the id of a session, and that of the same browser at the other address."""
    pairs = [pair for pair in member.record.carried.items() if session in pair]
    return {session, *chain.from_iterable(pairs)}


def end_browser(member: Member, session: str, *, but: str = "") -> None:
    """End a session, and that of the same browser at the other address. Raises ApiError."""
    ended = sessions_of_browser(member, session) - {but}
    for each in member.sessions.all():
        if each.id in ended:
            member.sessions.revoke(each)


def own_cookie(secret: str) -> str:
    """Return the name of the cookie that keeps a secret while somebody else uses the browser."""
    return f"{COOKIE}-{secret.partition('.')[0]}"


def find_session(roster: Roster, secret: str, local_host: str = "") -> Session | None:
    """Return the session of a cookie at a local address, or without one at a public address."""
    member = roster.members.get(secret.partition(".")[0])
    if member is None or member.is_withdrawn or _local_host_in(secret) != local_host:
        return None
    device = member.sessions.find(secret, time.time())
    return Session(member, device, secret) if device else None


def new_secret(member: Member, way: str, local_host: str = "") -> str:
    """Return the cookie for a new session."""
    return secret_with(secrets.token_urlsafe(32), member, way, local_host)


def secret_with(random_part: str, member: Member, way: str, local_host: str) -> str:
    """Return the cookie that has these parts."""
    return ".".join(filter(None, (member.folder.name, way, random_part, local_host)))


def begin_session(member: Member, secret: str, name: str, since_s: float | None = None) -> Session:
    """Sign a browser in, as of now or ``since_s``. Raises ApiError."""
    by_use = sorted(member.sessions.all(), key=lambda each: -each.used_at)
    for each in by_use[limits.SESSIONS_MAX - 1 :]:
        member.sessions.revoke(each)
    return Session(member, member.sessions.add(secret, name, since_s or time.time()), secret)


def _local_host_in(secret: str) -> str:
    return "".join(secret.split(".", 3)[3:])
