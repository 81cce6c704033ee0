"""Errors of invites and rooms, each with a hint that tells the user what to do next.

They are shared by the client for rooms in this package and by ``features/invites``. A *room* is a
server that relays connections between peers. A *friend link* is a personal invite that says where
its maker can be reached.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from lichen.feed.addresses import NetAddress, parse_addresses
from lichen.feed.invites import Flaw, FriendLink
from lichen.node.errors import ApiError
from lichen.node.net.failures import explain_failure
from lichen.node.net.relays import RefusalError
from lichen.text.lines import clean_line
from lichen.words import N_

QUOTED_CHARACTERS_MAX = 200
"""How much of a remote server's error is quoted: about one sentence."""

NOT_ACCEPTED = "handshake-not-accepted"
"""The reason of a failed dial when the server hung up on seeing our key."""

ASK_FOR_NEW = N_("Ask for a new invite.")
TRY_LATER = N_("Check your network connection, or try again later.")
FRIEND_OFFLINE = N_("Your friend's Lichen must be running. Use the link again when it is.")
_FLAWS = {
    Flaw.NO_SECRET: (
        "usage",
        N_("The end of this link is missing or damaged: the part after # is its secret."),
        N_("Check it for typos, or copy the whole link, not a preview of it."),
    ),
    Flaw.FORGED: (
        "invalid",
        N_("The signature of this web address is invalid."),
        N_("The link is damaged, or the room has changed it. Ask its owner for a friend link."),
    ),
    Flaw.INCOMPLETE: (
        "usage",
        N_("This invite or address is incomplete."),
        N_("Copy all of it again. In a terminal, put it in single quotes."),
    ),
    Flaw.UNSUPPORTED: (
        "usage",
        N_("Lichen does not support this kind of invite."),
        N_("Ask for a friend link, or for an invite to a room or a pub."),
    ),
    Flaw.NOT_HTTPS: (
        "usage",
        N_("This link does not use HTTPS, so others could read and change it."),
        N_("Try the same link with https:// at its beginning."),
    ),
    Flaw.FOR_BROWSER: (
        "usage",
        N_("This link leads to a host's website, and works only in a browser."),
        N_(
            "Open it there. To join with this Lichen instead, ask the circle's steward for a "
            "personal link."
        ),
    ),
    Flaw.UNKNOWN: (
        "usage",
        N_("This text contains no invite and no address."),
        N_("Paste a link that begins with ssb: or https://, or a code like net:HOST:PORT~shs:KEY."),
    ),
}
"""For each reason why a text is no usable invite: the error's slug, message and hint."""


def flaw_error(flaw: Flaw) -> ApiError:
    """Return the error for a text that is not a usable invite."""
    return ApiError(*_FLAWS[flaw])


def prerequisite_note(link: FriendLink) -> str:
    """Return a note that a link needs Tor or a common friend; "" if it needs neither.

    A link with a room or with an ordinary network address needs neither. One without any host can
    only be a tunnel through a common friend's computer.
    """
    parts = parse_addresses(link.friend.address)
    hosts = [part for part in parts if isinstance(part, NetAddress)]
    if link.room or not all(host.is_onion for host in hosts):
        return ""
    if hosts:
        return N_("This link works through Tor, which must be running on both computers.")
    return N_(
        "This link leads through the computer of a common friend. Each of you must follow that "
        "friend, be followed back, and be connected to them."
    )


def quoted(text: object) -> str:
    """Return a remote peer's error text as one safe line, to be quoted in our own error.

    A final ``ASK_FOR_NEW`` is removed, since our error has its own hint. So is the full stop, which
    the quoting sentence adds.
    """
    return clean_line(str(text), QUOTED_CHARACTERS_MAX).removesuffix(f" {ASK_FOR_NEW}").rstrip(".")


def unreachable(error: OSError, hint: str) -> ApiError:
    """Return the error for a dial or a call that got no answer."""
    reason = explain_failure(str(error))
    return ApiError("unreachable", N_("The connection failed: {reason}.", reason=reason), hint)


@contextmanager
def room_errors(hint: str) -> Iterator[None]:
    """Re-raise the errors of a call to a room as ApiError; ``hint`` is used for a refusal."""
    try:
        yield
    except RefusalError as error:
        message = N_("The room refused: “{words}”.", words=quoted(error))
        raise ApiError("refused", message, hint) from error
    except OSError as error:
        raise unreachable(error, TRY_LATER) from error
