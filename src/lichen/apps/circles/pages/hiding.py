"""The form with which the steward hides a message, or shows it again."""

import asyncio
import re

from lichen.appkit.forms import read_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, hiding, notices, results
from lichen.apps.circles.membership.wording import HIDING
from lichen.apps.circles.pages.frame import circle_at, shown
from lichen.apps.circles.paths import circle_path
from lichen.sdk import MsgId, check_message_id
from lichen.sdk.web import Answer, Moved, Visit, message_in, title_of

_OWN_PATH = re.compile(r"/(?![/\\])[!-~]*")


async def show(visit: Visit) -> Answer:
    """Say what hiding a message does, and ask the steward to confirm."""
    peer = visit.peer
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    if "message" not in visit.query:
        return Moved(circle_path(circle.id))
    key = check_message_id(message_in(visit.query["message"]))
    await asyncio.to_thread(hiding.hidden_with, peer, circle, key)
    post = await asyncio.to_thread(notices.post_in, peer, circle, key)
    data = {
        "details": results.circle_summary(peer, circle),
        "message": key,
        "author": post and post.entry.author,
        "text": post and title_of(post.entry),
        "effects": HIDING,
        "back": _back(visit.query.get("back", ""), circle.id),
    }
    return await shown(visit, "hide", data, [post.entry.author] if post else [])


async def submit(visit: Visit) -> Answer:
    """Hide a message or show it again, and go back."""
    key = (await circle_at(visit)).id
    await hiding.hide(visit.peer, read_form(visit, api.Hide, "message", "hidden", circle=key))
    await visit.peer.circles.folded()
    return Moved(_back(visit.form.get("back", ""), key))


def _back(path: str, circle: MsgId) -> str:
    return path if _OWN_PATH.fullmatch(path) else circle_path(circle)
