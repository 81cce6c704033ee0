"""A member's signed-in browsers.

The cookie is ``MEMBER.WAY.RANDOM``. Its digest names a file in that member's folder, so no part of
it can be changed.
"""

import secrets
import time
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
    def words_from_s(self) -> float | None:
        """When the session may see the words, unless it may now. A link can have been stolen."""
        from_s = self.device.paired_at + limits.WORDS_DELAY_S
        return from_s if self.secret.split(".")[1] == "link" and time.time() < from_s else None

    def end(self) -> None:
        """Sign the browser out. Raises ApiError."""
        self.member.sessions.revoke(self.device)


def find_session(roster: Roster, secret: str) -> Session | None:
    """Return the session of a cookie."""
    member = roster.members.get(secret.partition(".")[0])
    device = member.sessions.find(secret, time.time()) if member else None
    return Session(member, device, secret) if member and device else None


def begin_session(member: Member, way: Way, name: str) -> Session:
    """Sign a browser in. Raises ApiError."""
    by_use = sorted(member.sessions.all(), key=lambda each: -each.used_at)
    for each in by_use[limits.SESSIONS_MAX - 1 :]:
        member.sessions.revoke(each)
    secret = f"{member.folder.name}.{way}.{secrets.token_urlsafe(32)}"
    return Session(member, member.sessions.add(secret, name, time.time()), secret)
