"""The signed-in browsers of a hosted member, whose peer runs on the host's computer.

A session's *secret* is the value of its cookie: ``MEMBER.WAY.RANDOM``. MEMBER is the name of the
member's folder, and WAY says how the session began. The secret's digest names a file in that folder
(a ``Device``), so no part of it can be changed. A session's *id* is the start of that digest.

Anybody on the host's Wi-Fi can pose as its *local address* there, and so steal cookies. A secret
from there is ``MEMBER.WAY.RANDOM.IP``, and works at no other address. ``tickets.py`` can *carry*
such a session to the public address. The browser then has two sessions, and ``record.carried`` maps
the id of the local one to that of the public one.

``COOKIE`` says who uses the browser now. If several people share it, each also has a cookie of
their own, so that they can take turns. The cookie of a withdrawn request to join works again if the
steward admits it all the same.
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
"""The cookie with the session of the browser's present user.

A room can lend names below one domain to several hosts. With this prefix, none of the others can
set the cookie.
"""
Way = Literal["poster", "words", "link"]
"""How somebody signs in by a form: by asking to join, with recovery words, or with the host's link.

A secret can also have ``pair``, for a browser that was added with a code or a ticket for the Wi-Fi,
and ``carried``; see ``way_when_carried``.
"""


class Session(Hidden, frozen=True):
    """One browser of one member, at one address.

    As a ``Hidden`` struct, it hides its secret from logs.
    """

    member: Member
    device: Device
    secret: str

    @property
    def way(self) -> str:
        """How the session began; see ``Way``."""
        return self.secret.split(".")[1]

    @property
    def local_host(self) -> str:
        """The IP address of the local address to which it belongs; empty for the public ones."""
        return _local_host_in(self.secret)

    @property
    def words_from_s(self) -> float | None:
        """The Unix time at which the session's delay ends; None if it has none, or no longer.

        Until then it sees no recovery words, adds no browser and cannot move the member out. A link
        can have been stolen, and a member can have been talked into pairing, so they get time to
        notice.
        """
        delay_ends_s = self.device.paired_at + limits.WORDS_DELAY_S
        return delay_ends_s if self.way in ("link", "pair") and time.time() < delay_ends_s else None

    @property
    def is_newly_paired(self) -> bool:
        """Whether it began with ``pair`` and is still delayed, so it may not sign others out.

        A session from the host's link may do that at once, for a lost phone.
        """
        return self.way == "pair" and self.words_from_s is not None

    @property
    def way_when_carried(self) -> str:
        """The way of the session that continues this one at the public address.

        That session must be allowed no more than this one. A local cookie may have been stolen, so
        its successor gets the delay of a link.
        """
        if self.is_newly_paired:
            return "pair"
        if self.local_host:
            return "link"
        # Its delay is over, and a new session with "pair" would begin it again.
        return "carried" if self.way == "pair" else self.way

    def end(self) -> None:
        """Sign the browser out, at every address. Raises ApiError.

        If the member is still asking to join and has no other browser, their request is withdrawn.
        """
        end_browser(self.member, self.device.id)
        if not self.member.sessions.all():
            self.member.withdraw_request()


def sessions_of_browser(member: Member, session_id: str) -> set[str]:
    """Return the id of a session, and that of the same browser at the other address, if any."""
    pairs = [pair for pair in member.record.carried.items() if session_id in pair]
    return {session_id, *chain.from_iterable(pairs)}


def end_browser(member: Member, session_id: str, *, but: str = "") -> None:
    """End a session, and that of the same browser at the other address. Raises ApiError.

    The session with the id ``but`` stays, so that a member can end one that a thief has carried
    away from theirs.
    """
    ended_ids = sessions_of_browser(member, session_id) - {but}
    for device in member.sessions.all():
        if device.id in ended_ids:
            member.sessions.revoke(device)


def own_cookie(secret: str) -> str:
    """Return the name of the cookie that keeps a member's secret while others use the browser."""
    return f"{COOKIE}-{secret.partition('.')[0]}"


def find_session(roster: Roster, secret: str, local_host: str = "") -> Session | None:
    """Return the session of a secret, and note its use; None if it is not valid at this address.

    ``local_host`` is the IP address of the local address that was asked, or "" for a public one.
    """
    member = roster.members.get(secret.partition(".")[0])
    if member is None or member.is_withdrawn or _local_host_in(secret) != local_host:
        return None
    device = member.sessions.find(secret, time.time())
    return Session(member, device, secret) if device else None


def new_secret(member: Member, sign_in_method: str, local_host: str = "") -> str:
    """Return a random secret for a session. It signs nobody in until ``begin_session``."""
    return secret_with(secrets.token_urlsafe(32), member, sign_in_method, local_host)


def secret_with(random_part: str, member: Member, sign_in_method: str, local_host: str) -> str:
    """Return the secret that has these parts. An empty ``local_host`` is left out."""
    return ".".join(filter(None, (member.folder.name, sign_in_method, random_part, local_host)))


def begin_session(
    member: Member, secret: str, browser_name: str, since_s: float | None = None
) -> Session:
    """Sign a browser in, as of now or ``since_s``. Raises ApiError.

    To stay within ``SESSIONS_MAX``, the least recently used sessions are ended.
    """
    most_recent_first = sorted(member.sessions.all(), key=lambda device: -device.used_at)
    for device in most_recent_first[limits.SESSIONS_MAX - 1 :]:
        member.sessions.revoke(device)
    return Session(
        member, member.sessions.add(secret, browser_name, since_s or time.time()), secret
    )


def _local_host_in(secret: str) -> str:
    """Return the IP address at the end of a secret, with its dots, or "" if it has none."""
    return "".join(secret.split(".", 3)[3:])
