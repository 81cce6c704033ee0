"""The form with which the steward pins a notice to the top of a circle's page.

The steward writes a new notice, or chooses a member's post. A pin stands under the steward's name,
so it holds only for the text that the steward approved. If another member edits their pinned post,
the pin is *taken down* until the steward has read the new text, and pins it again.
"""

import asyncio

from lichen.appkit.edit_text import as_typed
from lichen.appkit.forms import read_form
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, notices, pins, results
from lichen.apps.circles.pages.frame import circle_at, shown_page
from lichen.apps.circles.paths import circle_path
from lichen.sdk import ApiError, check_message_id
from lichen.sdk.web import Answer, Moved, Visit, title_of
from lichen.text.chat import chat_words


async def show(visit: Visit, error: ApiError | None) -> Answer:
    """Show an edit that waits for approval, a field with the notice, and the newest posts."""
    peer = visit.peer
    circle = await actions.stewarded(peer, (await circle_at(visit)).id)
    # Wait until the newest posts, edits and deletions are indexed.
    await notices.folded(peer, circle)
    posts = await asyncio.to_thread(pins.pinnable_posts, peer, circle)
    pinned = await asyncio.to_thread(notices.notice_of, peer, circle)
    edited = await asyncio.to_thread(notices.taken_down, peer, circle)
    # The field starts with the pinned text, unless that is behind a content warning.
    text = pinned.text if pinned and not pinned.content_warning else ""
    data = {
        "details": results.circle_summary(peer, circle),
        # This is also true for a pin that is not shown, for which ``pinned`` is None.
        "has_pin": circle.pin is not None,
        # The beginning of the notice that a new pin would replace.
        "replaced": (pinned.content_warning or chat_words(pinned.text)) if pinned else "",
        "edited": edited,
        "posts": [(post, title_of(post)) for post in posts],
        # ``as_typed`` turns the links of mentions back into "@Name".
        "typed": {"text": await as_typed(peer, text, circle.members), **visit.form},
        "fault": error,
    }
    people = [post.author for post in posts] + ([edited.entry.author] if edited else [])
    return await shown_page(visit, "pin", data, people, 400 if error else 200)


async def submit(visit: Visit) -> Answer:
    """Pin the notice or the chosen post."""
    circle_id = (await circle_at(visit)).id
    request = read_form(visit, api.Pin, "message", "text", circle=circle_id)
    # The form for an edited post sends a digest of the text shown, so a further edit is refused.
    if "seen" in visit.form:
        await pins.pin_post(
            visit.peer, circle_id, check_message_id(request.message), visit.form["seen"]
        )
    else:
        await pins.pin(visit.peer, request)
    return Moved(circle_path(circle_id))
