"""The pages of a held post: undo it, publish it now, or see its outcome."""

import math
from contextlib import suppress
from typing import Literal

import msgspec

from lichen.apps.social import holds
from lichen.apps.social.pages import drafts
from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.sdk import ApiError, Stored, StoreError, share_files
from lichen.sdk.web import Answer, Moved, Shown, Visit, digest_of, number_in, segment_of
from lichen.words import moment_at

WAITS_OFFERED_S = (0, 5, 10, 30, 60, holds.WAIT_S_MAX)


class Held(msgspec.Struct, frozen=True):
    """The state of a held post, for display. ``path`` leads to the post or to its draft.

    A post that ``failed`` without a ``fault`` was held before the peer restarted.
    """

    word: str
    state: Literal["waiting", "published", "failed", "undone", "unknown"]
    path: str = ""
    draft: drafts.Draft | None = None
    fault: ApiError | None = None
    left_s: int = 0
    due: str = ""
    text: str = ""


def hold_post(visit: Visit, root: MsgId | None, content: dict[str, JsonValue]) -> str:
    """Hold a form's post, unless it is already held; return its token. Raises ApiError.

    Its draft is stored under a new key, so that the form is free for another text.
    """
    peer = visit.peer
    text = str(content["text"])
    fingerprint = drafts.fingerprint_of(visit.form, root)
    if word := drafts.find_held(visit, root):
        return word
    peer.public_network.require_consent()
    holds.reserve_hold(peer)
    # Not random: the same form, resubmitted after a restart, takes over the draft that it left.
    word = digest_of((fingerprint, visit.form.get("once"), visit.form.get("draft")))
    place = f"{root or drafts.NEW} {word}"
    drafts.save(visit, place, {**visit.form, drafts.HELD: str(peer.log.received(peer.id))})

    async def sign() -> Stored:
        (stored,) = await peer.publish([content])
        with suppress(StoreError):  # it is published, and must not be shown as failed
            share_files(peer.blobs, text)
        with suppress(StoreError):
            drafts.drop(visit, place)
        return stored

    holds.holds_of(peer)[word] = holds.Hold(fingerprint, holds.wait_of(peer), sign, text)
    return word


def held_posts(visit: Visit) -> list[Held]:
    """Return the pending posts, and the failed ones that have not been edited since."""
    marked = [each for each in drafts.all_drafts(visit) if drafts.HELD in each.fields]
    return [_held(visit, each.word, each) for each in marked[: holds.PENDING_MAX]]


def path_of_post(key: MsgId) -> str:
    """Return the path of a post in its thread."""
    return f"/thread/{segment_of(key)}#m-{segment_of(key)}"


def _held(visit: Visit, word: str, draft: drafts.Draft | None) -> Held:
    hold = holds.holds_of(visit.peer).get(word)
    if hold is not None and hold.stored is not None:
        return Held(word, "published", path_of_post(hold.stored.key))
    if hold is not None and hold.is_pending:
        due = moment_at(hold.due_s).strftime("%H:%M:%S")
        return Held(
            word, "waiting", draft=draft, left_s=math.ceil(hold.left_s), due=due, text=hold.text
        )
    if draft is None:
        return Held(word, "unknown")
    if drafts.HELD not in draft.fields:
        return Held(word, "undone", draft.path, draft)
    # The peer may have been killed between signing and dropping the draft.
    sent = msgspec.structs.replace(visit, form={**draft.fields, "since": draft.fields[drafts.HELD]})
    if key := drafts.find_published(
        sent, MsgId(draft.purpose) if is_msg_id(draft.purpose) else None
    ):
        with suppress(StoreError):
            drafts.drop(visit, draft.place)
        return Held(word, "published", path_of_post(key))
    return Held(word, "failed", draft.path, draft, hold.error if hold else None)


def _held_at(visit: Visit) -> Held:
    word = visit.path["word"]
    draft = next((each for each in drafts.all_drafts(visit) if each.word == word), None)
    return _held(visit, word, draft)


async def show_held(visit: Visit) -> Answer:
    """Show a held post. Once it is published, redirect to it, except with ``?stay``."""
    held = _held_at(visit)
    if held.state == "published" and not {"stay", "late"} & visit.query.keys():
        return Moved(held.path)
    data = {"held": held, "is_late": "late" in visit.query}
    return Shown("social/composing/held.html", data, 404 if held.state == "unknown" else 200)


async def settle_held(visit: Visit) -> Answer:
    """With ``act=now``, publish a held post at once; otherwise return to its draft."""
    is_now = visit.form.get("act") == "now"
    if hold := holds.holds_of(visit.peer).get(visit.path["word"]):
        await (hold.hurry() if is_now else hold.stop())
    held = _held_at(visit)
    if held.state == "unknown":
        return await show_held(visit)
    if is_now:
        return Moved(f"/write/held/{held.word}")
    if held.draft is None:
        return Moved(f"/write/held/{held.word}?late")
    with suppress(StoreError):
        drafts.save(visit, held.draft.place, {**held.draft.fields, drafts.HELD: ""})
    return Moved(held.path.replace("?", "?undone&"))


async def show_wait(visit: Visit) -> Answer:
    """Show how long posts are held."""
    wait_s = holds.wait_of(visit.peer)
    offered = sorted({*WAITS_OFFERED_S, wait_s})
    data = {"wait_s": wait_s, "offered": offered, "is_saved": "saved" in visit.query}
    return Shown("social/composing/wait.html", data)


async def save_wait(visit: Visit) -> Answer:
    """Set how long posts are held."""
    holds.set_wait(visit.peer, number_in(visit.form, "seconds"))
    return Moved("/settings/writing")
