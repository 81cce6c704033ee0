"""How a browser gets its session although the response with the cookie was lost.

    the page with the form   gives the browser a random mark, in a cookie
    the form                 begins a session, which is held for that mark
    the link, opened again   gives the same session to the browser with the mark

A delivery ends as soon as the session is used, so the mark is worthless afterwards. It never
begins a session, so it cannot bring back one that has ended. It is kept in memory only.
"""

from lichen.feed.boxes.hidden import Hidden

MARK_COOKIE = "__Host-browser"
MARK_CHARACTERS = 32


class Delivery(Hidden, frozen=True):
    """A member's newest session, until its cookie is known to have arrived."""

    mark: str
    token: str
    """That of the link which has begun it."""
    secret: str
    until_s: float
