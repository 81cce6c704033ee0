"""The form with which a private circle's steward hides a chat message or offer, or undoes that.

Hiding is an entry in the circle's minutes, so members see who hid the message, and can still open
it. ``back`` is the page to return to. ``membership.hiding`` has the rules.
"""

import asyncio
import re

from lichen.appkit.forms import read_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, hiding, notices, results
from lichen.apps.circles.membership.wording import HIDING
from lichen.apps.circles.pages.frame import circle_at, shown_page
from lichen.apps.circles.paths import circle_path
from lichen.sdk import MsgId, check_message_id
from lichen.sdk.web import Answer, Moved, Visit, message_in, title_of

_OWN_PATH = re.compile(r"/(?![/\\])[!-~]*")
"""A path on this site. A browser takes one that begins with two slashes for another site.

It treats a backslash like a slash.
"""


async def show(visit: Visit) -> Answer:
    """Say what hiding a message does, and ask the steward to confirm."""
    peer = visit.peer
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    if "message" not in visit.query:
        return Moved(circle_path(circle.id))
    message_id = check_message_id(message_in(visit.query["message"]))
    # This is called for its ApiError, so that the steward is not asked about what cannot be hidden.
    await asyncio.to_thread(hiding.hidden_with, peer, circle, message_id)
    # None if the message is deleted, has no text, or is not a member's.
    post = await asyncio.to_thread(notices.post_in, peer, circle, message_id)
    data = {
        "details": results.circle_summary(peer, circle),
        "message": message_id,
        "author": post and post.entry.author,
        "text": post and title_of(post.entry),
        "effect": HIDING,
        "back": _back(visit.query.get("back", ""), circle.id),
    }
    return await shown_page(visit, "hide", data, [post.entry.author] if post else [])


async def submit(visit: Visit) -> Answer:
    """Hide a message or show it again, and go back."""
    circle_id = (await circle_at(visit)).id
    await hiding.hide(visit.peer, read_form(visit, api.Hide, "message", "hidden", circle=circle_id))
    # Wait until the entry is indexed, so that the next page shows its effect.
    await visit.peer.circles.folded()
    return Moved(_back(visit.form.get("back", ""), circle_id))


def _back(path: str, circle_id: MsgId) -> str:
    """Return the path to go back to, or the circle's page if it could lead to another site."""
    return path if _OWN_PATH.fullmatch(path) else circle_path(circle_id)
