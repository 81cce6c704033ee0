"""Reads ids and the page to return to from a request; also gives a circle's path and title.

The pages of invites, hosting and sites share these. A ``visit`` is one request for a page, or one
run of a watch, the query by which an open page learns of changes. A watch has no path, so it gets
its ids in the query.

Ids in a URL have a short, URL-safe form, which ``segment_of`` makes. A malformed one is reported as
a page that does not exist.
"""

import asyncio
import re

from lichen.features.invites.rendezvous import NAME_CHARACTERS_MAX
from lichen.feed.invites import LinkedCircle
from lichen.feed.message import FeedId, MsgId
from lichen.feed.refs import RefError
from lichen.node.errors import ApiError
from lichen.node.interface.page import OwnVisit
from lichen.node.interface.paths import feed_of, message_of, segment_of
from lichen.text.lines import clean_line
from lichen.words import N_

_BACK = re.compile(
    r"/|/network/(invite|rooms)|/recovery/progress|/settings/hosting/anywhere|/welcome"
    r"|/circles(/[\w-]+/poster)?",
    re.ASCII,
)
"""The pages to which a form may lead back after an invite.

``back`` is untrusted, so without this list a link could redirect the owner to any site.
"""


def feed_named(visit: OwnVisit, name: str) -> FeedId:
    """Return the feed id in the path or query parameter ``name``. Raises ApiError."""
    try:
        return feed_of(visit.path.get(name) or visit.query.get(name, ""))
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def return_path(visit: OwnVisit) -> str:
    """Return the page that a form redirects to: ``back`` if allowed, else the Network page."""
    back = visit.form.get("back") or visit.query.get("back", "")
    if visit.peer.host:  # a member whose peer runs at a host has no Network page
        return "/circles"
    return back if _BACK.fullmatch(back) else "/network"


def ticked(visit: OwnVisit) -> list[str]:
    """Return the ids of the people whose checkboxes, named ``person-N``, are ticked."""
    return [value for field, value in visit.form.items() if field.startswith("person-")]


def required_circle_id(visit: OwnVisit) -> MsgId:
    """Return the circle's id from the path, else the query, else the form. Raises ApiError."""
    try:
        return message_of({**visit.form, **visit.query, **visit.path}.get("circle", ""))
    except RefError as error:
        raise ApiError("not-found", N_("This page does not exist.")) from error


def optional_circle_id(visit: OwnVisit) -> MsgId | None:
    """Return the circle's id as ``required_circle_id`` does; None unless the query or form has one.

    It is for pages on which a circle is optional. A malformed id raises ApiError all the same.
    """
    return (
        required_circle_id(visit) if visit.query.get("circle") or visit.form.get("circle") else None
    )


def circle_path(circle: MsgId) -> str:
    """Return the path of a circle's page."""
    return f"/circles/{segment_of(circle)}"


async def circle_title(visit: OwnVisit, linked: LinkedCircle) -> str:
    """Return the name of a circle if it is known here, else the name that the link claims."""
    circle = await asyncio.to_thread(visit.peer.circles.get, linked.id)
    return clean_line((circle or linked).name, NAME_CHARACTERS_MAX)
