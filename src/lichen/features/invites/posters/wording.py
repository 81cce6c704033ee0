"""What both the pages and the commands say about a poster, a link for asking to join a circle.

A poster works through a room (a relay server), where helpers take the requests for the steward, or
through the website of a host, who runs the peers of people with only a phone.
The steward is the member who admits people. ``N_`` marks a text for translation when it is shown.
"""

from lichen.features.invites.api import PosterRequestRow, PosterRow
from lichen.words import N_, Words, moment_at

_UNTIL_REPLACED = N_("Requests reach you only after the poster is replaced.")
OBSTACLES = {
    "away": N_("No request reaches you: you are not connected to the poster's room."),
    "guest": N_("You are a guest in this room, so nobody can reach you through it."),
    "unlisted": _UNTIL_REPLACED,
    "full": _UNTIL_REPLACED,
}
"""Why a helper gets no requests, by ``PosterRow.obstacle``.

"unlisted": the link does not name the helper, and the room cannot list them. "full": the helper has
taken the 100 requests that each may take for one poster. A new poster mends both.
"""
WARNINGS = {
    "exposed": N_("Replace the poster: somebody who was removed could read new requests."),
    "new-doors": N_("Replace the poster, so that requests reach the new helpers."),
    "crowded": N_("Replace the poster: it is filling up."),
    "old-steward": N_("The steward may have to update Lichen to see requests."),
}
"""The text for each ``PosterRow.warning``. "Doors" is the stored word for helpers.

"exposed": a removed member can pose as a helper. "crowded": a helper is full. "old-steward": the
steward's peer has not shown that it knows posters.
"""
NEEDS_HOST = N_("Nobody can use this poster until a host has agreed to it.")
NOWHERE = N_("A poster needs a room or a host.")
BROWSER_WARNING = N_(
    "Your browser will warn that the connection is not private, because it does not know this "
    "computer. Choose “Advanced” or “Show details”, and go on. This page never asks for a password "
    "or recovery words."
)
"""For a host at a Wi-Fi address, whose certificate is self-signed."""
_STATES = {
    "none": N_("There is no poster yet."),
    "expired": N_("This poster has expired."),
    "revoked": N_("This poster is no longer valid."),
    "full": N_("This poster takes no more requests."),
}


def poster_status(poster: PosterRow, translator: Words) -> str:
    """Return the last day of a poster, or why it takes no requests."""
    if poster.state != "open" or poster.expires_s is None:
        return translator.translate(_STATES[poster.state])
    # If the poster expires exactly at midnight, its last day is the one before.
    day = moment_at(poster.expires_s - 1).date()
    return translator.translate(N_("Last day to ask: {day}", day=translator.date(day)))


def may_be_known(request: PosterRequestRow) -> bool:
    """Return whether somebody may be a member with a new identity, who would count twice.

    They say so (``was_here``), or their name looks like that of a present or former member
    (``resembles``).
    """
    return request.was_here or bool(request.resembles)


def awaits_host(name: str) -> str:
    """Return the sentence that says which host has yet to agree to a poster."""
    return N_("Phones can use this poster once {name} has agreed to it as their host.", name=name)


def cautions(request: PosterRequestRow) -> list[str]:
    """Return what a steward should notice about a request before admitting."""
    texts: list[str] = []
    if request.was_here:
        texts.append(N_("Says they were here before"))
    if request.has_namesake or request.resembles:
        texts.append(N_("Same name as somebody else"))
    # The six digits of an open invitation on a Wi-Fi are agreed by both sides. With a poster, an
    # impostor could try keys until they get the same digits. So it matters how a request came.
    if request.is_among_nearby:
        texts.append(N_("Asks by poster"))
    if request.was_removed:
        texts.append(N_("Was removed earlier"))
    return texts
