"""The pages of a held post: undo it, publish it now, or see its outcome.

A signed post cannot be taken back, so the composer calls ``hold_post``, and the peer signs only
after the owner's time to undo. The timer is a ``Hold`` (``holds.py``), which exists only in memory.
The text is meanwhile a draft with the mark ``drafts.HELD``. Both have the same token, a digest of
the form, which fields and paths call ``word``. So the state of a post follows from the two:

    waiting     the hold is pending
    published   the hold has signed it, or the marked draft's text is in the owner's feed
    failed      a marked draft is left: signing failed, or the peer was restarted
    undone      the draft is left without its mark, as an ordinary draft
    unknown     there is no draft, and no hold that is pending or has signed
"""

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
    """The state of a held post, for display."""

    word: str
    """The token of the hold and its draft."""
    state: Literal["waiting", "published", "failed", "undone", "unknown"]
    path: str = ""
    """Leads to the published post, or to the draft of one that has failed or was undone."""
    draft: drafts.Draft | None = None
    fault: ApiError | None = None
    """Why signing failed. A post that ``failed`` without it was held before a restart."""
    left_s: int = 0
    due: str = ""
    """The time of day at which a waiting post will be signed."""
    text: str = ""
    """The text of a waiting post as it will be signed, with its mentions linked."""


def hold_post(visit: Visit, root: MsgId | None, content: dict[str, JsonValue]) -> str:
    """Hold a form's post, unless it is already held; return its token. Raises ApiError.

    Its draft is stored under a new key, so that the form is free for another text.
    """
    peer = visit.peer
    text = str(content["text"])
    fingerprint = drafts.fingerprint_of(visit.form, root)
    if token := drafts.find_held(visit, root):
        return token
    # With the setting "Public network" off, the owner is asked whether to publish in public. That
    # must be now and not after the wait.
    peer.public_network.require_consent()
    holds.reserve_hold(peer)
    # Not random: the same form, resubmitted after a restart, takes over the draft that it left.
    token = digest_of((fingerprint, visit.form.get("once"), visit.form.get("draft")))
    place = f"{root or drafts.NEW} {token}"
    drafts.save(visit, place, {**visit.form, drafts.HELD: str(peer.log.received(peer.id))})

    async def sign() -> Stored:
        (stored,) = await peer.publish([content])
        with suppress(StoreError):  # it is published, and must not be shown as failed
            share_files(peer.blobs, text)
        with suppress(StoreError):
            drafts.drop(visit, place)
        return stored

    holds.holds_of(peer)[token] = holds.Hold(fingerprint, holds.wait_of(peer), sign, text)
    return token


def held_posts(visit: Visit) -> list[Held]:
    """Return the pending posts, and the failed ones that have not been edited since."""
    marked = [draft for draft in drafts.all_drafts(visit) if drafts.HELD in draft.fields]
    return [_state_of(visit, draft.word, draft) for draft in marked[: holds.PENDING_MAX]]


def path_of_post(key: MsgId) -> str:
    """Return the path of a post in its thread."""
    return f"/thread/{segment_of(key)}#m-{segment_of(key)}"


def _state_of(visit: Visit, token: str, draft: drafts.Draft | None) -> Held:
    """Return the state of the post with a token. The draft of a published one is deleted."""
    hold = holds.holds_of(visit.peer).get(token)
    if hold is not None and hold.stored is not None:
        return Held(token, "published", path_of_post(hold.stored.key))
    if hold is not None and hold.is_pending:
        due = moment_at(hold.due_s).strftime("%H:%M:%S")
        return Held(
            token, "waiting", draft=draft, left_s=math.ceil(hold.left_s), due=due, text=hold.text
        )
    if draft is None:
        return Held(token, "unknown")
    if drafts.HELD not in draft.fields:
        return Held(token, "undone", draft.path, draft)
    # The peer may have been killed between signing and dropping the draft. The value of the mark
    # is the owner's sequence when the post was held, after which it is looked for.
    as_form = {**draft.fields, "since": draft.fields[drafts.HELD]}
    root = MsgId(draft.purpose) if is_msg_id(draft.purpose) else None
    if key := drafts.find_published(msgspec.structs.replace(visit, form=as_form), root):
        with suppress(StoreError):
            drafts.drop(visit, draft.place)
        return Held(token, "published", path_of_post(key))
    return Held(token, "failed", draft.path, draft, hold.error if hold else None)


def _state_in_path(visit: Visit) -> Held:
    token = visit.path["word"]
    draft = next((draft for draft in drafts.all_drafts(visit) if draft.word == token), None)
    return _state_of(visit, token, draft)


async def show_held(visit: Visit) -> Answer:
    """Show a held post. Once it is published, redirect to it, with two exceptions.

    ``?stay`` is sent by the script that polls for the outcome. ``?late`` says that Undo came too
    late.
    """
    held = _state_in_path(visit)
    if held.state == "published" and not {"stay", "late"} & visit.query.keys():
        return Moved(held.path)
    data = {"held": held, "is_late": "late" in visit.query}
    return Shown("social/composing/held.html", data, 404 if held.state == "unknown" else 200)


async def settle_held(visit: Visit) -> Answer:
    """With ``act=now``, publish a held post at once; otherwise undo it and go to its draft."""
    is_now = visit.form.get("act") == "now"
    if hold := holds.holds_of(visit.peer).get(visit.path["word"]):
        await (hold.hurry() if is_now else hold.stop())
    held = _state_in_path(visit)
    if held.state == "unknown":
        return await show_held(visit)
    if is_now:
        return Moved(f"/write/held/{held.word}")
    # The post was signed before it could be stopped.
    if held.draft is None:
        return Moved(f"/write/held/{held.word}?late")
    # Without the mark, it is an ordinary draft. ``?undone`` makes the composer say so.
    with suppress(StoreError):
        drafts.save(visit, held.draft.place, {**held.draft.fields, drafts.HELD: ""})
    return Moved(held.path.replace("?", "?undone&"))


async def show_wait(visit: Visit) -> Answer:
    """Show how long posts are held."""
    wait_s = holds.wait_of(visit.peer)
    # The API can set any number of seconds up to the maximum, and the page must show that one too.
    offered = sorted({*WAITS_OFFERED_S, wait_s})
    data = {"wait_s": wait_s, "offered": offered, "is_saved": "saved" in visit.query}
    return Shown("social/composing/wait.html", data)


async def save_wait(visit: Visit) -> Answer:
    """Set how long posts are held."""
    holds.set_wait(visit.peer, number_in(visit.form, "seconds"))
    return Moved("/settings/writing")
