"""How a browser gets its session although the response with the cookie was lost.

A hosted member is signed in by sending the form at a link, such as a poster's. If the response is
lost, opening the link again would find it used, or make a second member. So instead:

    the page with the form   gives the browser a random mark, in a cookie
    the form                 begins a session, whose secret is derived from mark, link and a salt
    the link, opened again   derives the same secret, also after a restart of the host

The host saves the salt in the member's record, and neither the mark nor the secret. It deletes the
salt as soon as the session is used, so the mark is worthless afterwards. A delivery never begins a
session, so it cannot bring back one that has ended. ``site/visit.py`` takes these steps.
"""

import hmac

from lichen.feed.boxes.hidden import Hidden

MARK_COOKIE = "__Host-browser"
MARK_CHARACTERS = 32


class Delivery(Hidden, frozen=True):
    """A member's newest session, until its cookie is known to have arrived."""

    mark_digest: str
    """The hash of the browser's mark, by which that browser is recognised."""
    salt: str
    way: str
    """How the session began, such as "poster" or "link". It is a part of the cookie."""
    until_s: float
    """The Unix time until which the browser can fetch the session."""

    def random_part(self, mark: str, token: str) -> str:
        """Return the unguessable part of the session's secret, given the token of its link."""
        message = f"{mark} {token}".encode("utf-8", "replace")
        return hmac.digest(self.salt.encode(), message, "sha256").hex()
