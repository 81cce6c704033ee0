"""The drafts of the market's forms, stored encrypted until their form is accepted.

A page fills its form from ``draft_of``. While the user types, the page's script posts the form to
``save_draft``. The handler that finally takes the form is wrapped in ``keeping_draft``.

A draft's *purpose* is the form's name and a digest of what it is about, such as an account. Its
*place* is the purpose, a space and a random id, so a purpose can have several drafts. Two windows
or devices may be given the same draft. If both change it, the second to save gets a new place, so
that neither overwrites the other's input.

For this ``templates/drafts.html`` puts three hidden fields into each form:

    draft   the place of the draft with which the form was rendered
    was     the digest of that draft's fields at the time
    once    a random text that is new each time that a form is rendered
"""

import secrets
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import wraps

import msgspec

from lichen.sdk import StoreError
from lichen.sdk.web import Answer, Moved, Sent, Visit, digest_of

_PREFIX = "market "
"""Sets these drafts apart from those of other apps in the peer's store."""
_UNTYPED = frozenset({"draft", "was", "once"})
"""The hidden fields, which are not part of the input."""

Handler = Callable[[Visit], Awaitable[Answer]]


class Draft(msgspec.Struct, frozen=True):
    """The input of a form."""

    place: str
    fields: dict[str, str] = {}
    """The values by the names of the form's fields; empty for a new draft."""
    writer: str = ""
    """Identifies the rendered form that saved it last: a digest of its ``once`` and ``draft``."""

    @property
    def fields_digest(self) -> str:
        """Return the digest of the fields, which shows whether another window changed them."""
        return digest_of(self.fields)


def draft_of(visit: Visit, name: str, about: str = "") -> Draft:
    """Return what a form shows: its submitted input, else its newest draft, else a new one.

    ``name`` is the kind of form, and ``about`` the id of its subject, if any. A new draft is empty,
    and is not stored yet.
    """
    # A refused form is shown again. The page's other forms must not get its input.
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
        # Saving comes first, so that the input is kept even if the handler raises. A failure to
        # save or delete must not hide the response, which has the input or says that it is sent.
        with suppress(StoreError):
            _save(visit, draft)
        answer = await handle(visit)
        # A handler redirects once it has accepted the form.
        if isinstance(answer, Moved):
            with suppress(StoreError):
                visit.peer.private.drafts.drop(_PREFIX + draft.place)
        return answer

    return handle_and_keep


async def save_draft(visit: Visit) -> Answer:
    """Save a form's draft, or delete it if the form has ``discard``. Raises StoreError.

    The field ``discard`` is the path to go back to. Saving answers with an empty body.
    """
    draft = _submitted(visit)
    back_path = visit.form.get("discard")
    if back_path is None:
        _save(visit, draft)
        return Sent(b"", "text/plain")
    visit.peer.private.drafts.drop(_PREFIX + draft.place)
    # The path comes from the request, so it must not be able to lead to another site.
    return Moved(back_path if back_path.startswith("/market/") else "/market")


def _submitted(visit: Visit) -> Draft:
    """Return the submitted form as a draft, with the place at which to save it."""
    form = visit.form
    place = form.get("draft", "")
    writer = digest_of((form.get("once"), form.get("draft")))
    purpose = place.partition(" ")[0]
    saved_drafts = _saved(visit, purpose)
    fields = {name: form[name] for name in form if name not in _UNTYPED}
    differing = [draft for draft in saved_drafts if draft.place == place and draft.fields != fields]
    # This rendered form has saved before, perhaps at a new place that its hidden fields lack.
    if own_draft := next((draft for draft in saved_drafts if draft.writer == writer), None):
        place = own_draft.place
    # Another window has changed the draft since this form was rendered, to something other than
    # this input. A form without ``was`` overwrites it.
    elif any(draft.fields_digest != form.get("was", draft.fields_digest) for draft in differing):
        place = _new(purpose).place
    return Draft(place, fields, writer)


def _new(purpose: str) -> Draft:
    return Draft(f"{purpose} {secrets.token_hex(8)}")


def _saved(visit: Visit, purpose: str) -> list[Draft]:
    """Return the stored drafts of a purpose, the most recently saved first."""
    all_drafts = visit.peer.private.drafts.all()
    prefix = f"{_PREFIX}{purpose} "
    return [
        msgspec.convert(saved.value, Draft)
        for saved in all_drafts
        if saved.place.startswith(prefix)
    ]


def _save(visit: Visit, draft: Draft) -> None:
    """Store a draft, or delete it if all its fields are blank."""
    drafts = visit.peer.private.drafts
    storage_key = _PREFIX + draft.place
    # ``act`` only says which button or kind of entry was chosen, so it alone makes no draft.
    if any(text.strip() for name, text in draft.fields.items() if name != "act"):
        drafts.save(storage_key, msgspec.to_builtins(draft), visit.now * 1000)
    else:
        drafts.drop(storage_key)
