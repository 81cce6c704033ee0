"""The drafts of the market's forms, stored encrypted until their form is accepted.

A form's field ``draft`` holds its place: the form's name, a digest of what it is about, and a
random id, so that two windows keep their input apart. ``templates/drafts.html`` has the macros.
"""

import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps

import msgspec

from lichen.sdk import StoreError
from lichen.sdk.web import Answer, Moved, Sent, Visit, digest_of

_PREFIX = "market "
_UNTYPED = frozenset({"draft", "was", "once"})

Handler = Callable[[Visit], Awaitable[Answer]]


class Draft(msgspec.Struct, frozen=True):
    """The input of a form. ``writer`` identifies the rendered form that saved it last."""

    place: str
    fields: dict[str, str] = {}
    writer: str = ""

    @property
    def was(self) -> str:
        """Return the digest of the fields, which shows whether another window changed them."""
        return digest_of(self.fields)


def draft_of(visit: Visit, name: str, about: str = "") -> Draft:
    """Return what a form shows: its submitted input, else its newest draft, else nothing."""
    if visit.form.get("draft", "").startswith(f"{name}-"):
        return _submitted(visit)
    purpose = f"{name}-{digest_of(about)}"
    return next(iter(_saved(visit, purpose)), _new(purpose))


def keeping_draft(handle: Handler) -> Handler:
    """Wrap the handler of a form: its draft is deleted once it is accepted, and else saved."""

    @wraps(handle)
    async def handle_and_keep(visit: Visit) -> Answer:
        if "draft" not in visit.form:
            return await handle(visit)
        draft = _submitted(visit)
        # Neither failure may hide the response, which has the input or says that it is sent.
        with suppress(StoreError):
            _save(visit, draft)
        answer = await handle(visit)
        if isinstance(answer, Moved):
            with suppress(StoreError):
                visit.peer.private.drafts.drop(_PREFIX + draft.place)
        return answer

    return handle_and_keep


async def save_draft(visit: Visit) -> Answer:
    """Save a form's draft; with ``discard``, delete it and go to that path. Raises StoreError."""
    draft = _submitted(visit)
    back = visit.form.get("discard")
    if back is None:
        _save(visit, draft)
        return Sent(b"", "text/plain")
    visit.peer.private.drafts.drop(_PREFIX + draft.place)
    return Moved(back if back.startswith("/market/") else "/market")


def _submitted(visit: Visit) -> Draft:
    """Return a submitted form. It gets a new place if another window has changed its draft."""
    form = visit.form
    place = form.get("draft", "")
    writer = digest_of((form.get("once"), form.get("draft")))
    purpose = place.partition(" ")[0]
    saved = _saved(visit, purpose)
    fields = {name: form[name] for name in form if name not in _UNTYPED}
    others = [each for each in saved if each.place == place and each.fields != fields]
    if own := next((each for each in saved if each.writer == writer), None):
        place = own.place
    elif any(each.was != form.get("was", each.was) for each in others):
        place = _new(purpose).place
    return Draft(place, fields, writer)


def _new(purpose: str) -> Draft:
    return Draft(f"{purpose} {secrets.token_hex(8)}")


def _saved(visit: Visit, purpose: str) -> list[Draft]:
    found = visit.peer.private.drafts.all()
    start = f"{_PREFIX}{purpose} "
    return [msgspec.convert(each.value, Draft) for each in found if each.place.startswith(start)]


def _save(visit: Visit, draft: Draft) -> None:
    drafts = visit.peer.private.drafts
    place = _PREFIX + draft.place
    if any(text.strip() for name, text in draft.fields.items() if name != "act"):
        drafts.save(place, msgspec.to_builtins(draft), visit.now * 1000)
    else:
        drafts.drop(place)
