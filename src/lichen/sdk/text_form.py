"""A form for writing a text, with drafts, attachments, mentions, a preview and errors.

Its template is ``web/text_form.html``. Each form gets a random id, so that two windows keep their
texts apart. A field is saved as the draft ``form PURPOSE ID FIELD``, and ``writer`` in place
of the field identifies the rendered form that saved it last.
"""

import asyncio
import re
import secrets
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

import msgspec

from lichen.node.attachments.files import attach_files
from lichen.node.consent import waive_names
from lichen.node.errors import ApiError, from_store_error
from lichen.node.interface.page import Moved, Sent, Visit, digest_of
from lichen.people.mentions import Resolved
from lichen.people.revealing import Revealed, bearers_of, review_names
from lichen.sdk.mentions import Options, choices_in, resolve_names
from lichen.store.errors import DraftRefused, StoreError

_WRITER = "writer"
_is_word = re.compile(r"[0-9a-f]{16}").fullmatch


class FormState(msgspec.Struct, frozen=True):
    """The state of a ``TextForm``, as the macros of ``web/text_form.html`` take it."""

    purpose: str
    word: str
    """The form's id. The names of these fields are keys in the JSON twins of pages."""
    fields: dict[str, str]
    saved_ms: float = 0
    said: Resolved | None = None
    fault: ApiError | None = None
    revealed: tuple[Revealed, ...] = ()
    """The names from private circles that the text would publish."""

    @property
    def error(self) -> ApiError | None:
        """Why the form was not accepted."""
        return self.fault

    @property
    def was(self) -> str:
        """Return the digest of the fields, which shows whether another window changed the draft."""
        return digest_of(self.fields)


class TextForm(msgspec.Struct, frozen=True):
    """A text form during one request. ``blank`` has its initial fields, which include ``text``."""

    visit: Visit
    purpose: str
    blank: Mapping[str, str]
    is_private: bool = False
    """Encrypt attached files, and save no drafts."""

    def drafts(self) -> dict[str, FormState]:
        """Return the drafts by form id, the most recently saved first."""
        forms: dict[str, FormState] = {}
        for key, draft in self.visit.peer.drafts.all().items():
            if key.startswith(f"form {self.purpose} ") and not key.endswith(f" {_WRITER}"):
                form_id, name = key.split(" ")[2:]
                empty = FormState(
                    self.purpose, form_id, dict.fromkeys(self.blank, ""), draft.saved_ms
                )
                forms.setdefault(form_id, empty).fields[name] = draft.text
        return forms

    def open(self) -> FormState:
        """Return the draft named by ``?draft``, or else the newest; with ``?anew`` a blank form."""
        drafts = {} if "anew" in self.visit.query else self.drafts()
        form_id = self.visit.query.get("draft") or next(iter(drafts), "")
        return drafts.get(form_id) or FormState(
            self.purpose, secrets.token_hex(8), dict(self.blank)
        )

    def save(self) -> Sent:
        """Save the draft that a page sends while the user types. Raises ``StoreError``."""
        typed = self._submitted()
        self._save(typed.word, typed.fields)
        return Sent(b"", "text/plain")

    def drop(self, form_id: str) -> None:
        """Delete the draft with a form id."""
        self._save(form_id, self.blank)

    async def send(
        self, publish: Callable[[Options], Awaitable[str]], back: str
    ) -> FormState | Moved:
        """Handle a submitted form. Return the form to show again, or a redirect.

        ``publish`` gets the fields and ``people``, and returns the path of what it published.
        ``back`` is the path to go to if the draft is discarded.
        """
        typed = self._submitted()
        act = self.visit.form.get("act")
        resolved = failure = None
        try:
            if act != "discard":
                written = await attach_files(self.visit, is_private=self.is_private)
                text, revealed = await self._reviewed(written.text)
                typed = msgspec.structs.replace(typed, revealed=revealed)
                typed.fields["text"] = text
                choices = choices_in(self.visit.form)
                resolved = await resolve_names(self.visit.peer, text, choices)
                has_question = resolved.open_names or not all(
                    private_name.is_meant for private_name in revealed
                )
                if act != "publish" or written.has_new or has_question:
                    self._save(typed.word, typed.fields)
                    return msgspec.structs.replace(typed, said=resolved)
                people = {mention.name: mention.feed for mention in resolved.named}
                back = await publish({**typed.fields, "people": {**people}})
        except StoreError as error:
            failure = from_store_error(error)
        except ApiError as error:
            failure = error
            with suppress(DraftRefused):  # the form is shown again with its text
                self._save(typed.word, typed.fields)
        else:
            self.drop(typed.word)
            return Moved(back)
        return msgspec.structs.replace(typed, said=resolved, fault=failure)

    async def shown(self, typed: FormState) -> dict[str, object]:
        """Return the data for the template."""
        mentions = typed.said.named if typed.said else ()
        bearers = bearers_of(typed.revealed)
        people = bearers.union(fit.feed for mention in mentions for fit in mention.fits)
        return {
            "typed": typed,
            "is_private": self.is_private,
            "others": [draft for form_id, draft in self.drafts().items() if form_id != typed.word],
            "faces": await self.visit.peer.faces(
                people, is_private=self.is_private or bool(bearers)
            ),
        }

    async def _reviewed(self, text: str) -> tuple[str, tuple[Revealed, ...]]:
        if self.is_private:
            return text, ()
        peer = self.visit.peer
        await peer.folded()
        form = self.visit.form
        waive_names(
            ["text", *(name for name, initial in self.blank.items() if form.get(name) == initial)]
        )
        return await asyncio.to_thread(review_names, peer, peer.id, text, form, self.blank["text"])

    def _submitted(self) -> FormState:
        form = self.visit.form
        fields = {name: form.get(name, "") for name in self.blank}
        writer = self._writer()
        for key, saved in self.visit.peer.drafts.all().items():
            if saved.text == writer and key.startswith(f"form {self.purpose} "):
                return FormState(self.purpose, key.split(" ")[2], fields)
        form_id = form.get("draft", "").rpartition(" ")[2]
        draft = self.drafts().get(form_id)
        # Another window or device may have saved this draft in the meantime.
        is_taken = draft and draft.fields != fields and form.get("was", draft.was) != draft.was
        if is_taken or not _is_word(form_id):
            form_id = secrets.token_hex(8)
        return FormState(self.purpose, form_id, fields)

    def _writer(self) -> str:
        form = self.visit.form
        return (
            digest_of([form.get(name) for name in ("once", "draft", "was")])
            if "was" in form
            else ""
        )

    def _save(self, form_id: str, fields: Mapping[str, str]) -> None:
        if self.is_private:
            return
        drafts = self.visit.peer.drafts
        now_ms = self.visit.now * 1000
        for name, value in {**fields, _WRITER: self._writer()}.items():
            text = "" if fields == self.blank else value
            drafts.save(f"form {self.purpose} {form_id} {name}", text, now_ms)
