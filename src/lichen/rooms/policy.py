"""A server's policy: privacy mode, roles and quotas. Spec: Rooms 2, "privacy modes"."""

from collections.abc import Mapping
from enum import StrEnum
from typing import Annotated, Any

import msgspec

from lichen.feed.message import FeedId
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_feed_id
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.words import N_


class Mode(StrEnum):
    """Who may connect and invite."""

    OPEN = "open"
    COMMUNITY = "community"
    RESTRICTED = "restricted"


class Role(StrEnum):
    """What somebody may do on a server."""

    MEMBER = "member"
    MODERATOR = "moderator"
    ADMIN = "admin"


NOTICES = {"news": N_("News"), "conduct": N_("Code of conduct"), "privacy": N_("Privacy policy")}
QUOTAS = {
    "members": N_("Members"),
    "connections": N_("Connections at once"),
    "invites": N_("Open invites of one member"),
    "aliases": N_("Aliases of one member"),
    "names": N_("Lent names of one member"),
    "tunnels": N_("Tunnels that one peer opens"),
    "kilobytes": N_("Kilobytes a second from one peer (0: no limit)"),
}
ROOM_QUOTAS = ("aliases", "names", "tunnels", "kilobytes")
"""The quotas that do not apply to a pub."""
ROOM_SETTINGS = (*ROOM_QUOTAS, "download")
QUOTA_MAX = 1_000_000
_Quota = Annotated[int, msgspec.Meta(ge=0, le=QUOTA_MAX)]


class Policy(msgspec.Struct, frozen=True):
    """The settings of a server; ``QUOTAS`` says what the numbers limit."""

    name: str = ""
    description: str = ""
    mode: Mode = Mode.COMMUNITY
    members: _Quota = 10_000
    connections: _Quota = 2000
    invites: _Quota = 50
    aliases: _Quota = 3
    tunnels: _Quota = 128
    kilobytes: _Quota = 0
    download: str = ""
    """Where newcomers get Lichen, as one line of Markdown."""
    names: _Quota = 3
    """One for hosting, one for paired devices, and one that was mistyped."""

    def is_member(self, role: Role | None) -> bool:
        """Return whether a role counts as a member. In an open room, everybody does."""
        return role is not None or self.mode is Mode.OPEN

    def may_invite(self, role: Role | None) -> bool:
        """Return whether a role may create invites."""
        return moderates(role) if self.mode is Mode.RESTRICTED else self.is_member(role)

    def changed(self, changes: Mapping[str, object]) -> Policy:
        """Return a copy with changed values. Numbers may be strings. Raises ApiError."""
        values: dict[str, Any] = {**msgspec.structs.asdict(self), **changes}
        values |= {key: parse_line(values[key]) for key in ("name", "description", "download")}
        try:
            return msgspec.convert(values, Policy, strict=False)
        except msgspec.ValidationError as error:
            message = N_("A setting is not valid: {words}.", words=str(error))
            raise ApiError("usage", message) from error


def moderates(role: Role | None) -> bool:
    """Return whether a role manages members, bans, aliases and notices."""
    return role in {Role.MODERATOR, Role.ADMIN}


def parse_text(text: str, characters_max: int) -> str:
    """Normalize a text for storage. Raises ApiError if it is too long."""
    text = text.replace("\r\n", "\n").strip().encode("utf-8", "replace").decode()
    if len(text) > characters_max:
        raise ApiError("limit", N_("Shorten the text to {n} characters.", n=characters_max))
    return text


def parse_line(text: str) -> str:
    """Return a name, note or comment on one line. Raises ApiError if it is too long."""
    return parse_text(" ".join(text.split()), limits.LINE_CHARACTERS_MAX)


def parse_feed(text: str) -> FeedId:
    """Parse a pasted feed id. Raises ApiError."""
    feed = clean_pasted(text[: limits.LINE_CHARACTERS_MAX])
    if not is_feed_id(feed):
        raise ApiError("usage", N_("This is not a feed id. Copy all of it, from @ to .ed25519."))
    return feed
