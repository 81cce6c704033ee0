"""A form in which a text is written: its drafts, files, names, preview and faults.

A draft has a place, ``PURPOSE WORD``. The word is drawn for the form, so that two windows keep
their texts apart. Each field lies on the desk at ``form PURPOSE WORD FIELD``. The template is
``web/text_form.html``.
"""

import re
import secrets
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress

import msgspec

from lichen.node.attachments.files import attach_files
from lichen.node.errors import ApiError, from_store_error
from lichen.node.page import Moved, Sent, Visit, digest_of
from lichen.people.mentions import Resolved
from lichen.sdk.mentions import choices_in
from lichen.sdk.posts.asking import Options
from lichen.sdk.posts.linking import resolve_names
from lichen.store.errors import DraftRefused, StoreError

_is_word = re.compile(r"[0-9a-f]{16}").fullmatch


class Typed(msgspec.Struct, frozen=True):
    """What a form shows. ``saved_ms``: when its draft was saved; ``said``: its preview."""

    purpose: str
    word: str
    fields: dict[str, str]
    saved_ms: float = 0
    said: Resolved | None = None
    fault: ApiError | None = None

    @property
    def was(self) -> str:
        """Return what tells whether the draft was changed since the form was shown."""
        return digest_of(self.fields)


class TextForm(msgspec.Struct, frozen=True):
    """One form during one visit. ``blank``: its fields, with ``text``, before anything is typed."""

    visit: Visit
    purpose: str
    blank: Mapping[str, str]
    is_private: bool = False
    """Its files are encrypted, and it keeps no drafts."""

    def drafts(self) -> dict[str, Typed]:
        """Return the drafts by their words, the one saved last first."""
        found: dict[str, Typed] = {}
        for key, kept in self.visit.peer.drafts.all().items():
            if key.startswith(f"form {self.purpose} "):
                word, name = key.split(" ")[2:]
                empty = Typed(self.purpose, word, dict.fromkeys(self.blank, ""), kept.saved_ms)
                found.setdefault(word, empty).fields[name] = kept.text
        return found

    def open(self) -> Typed:
        """Return the draft that ``?draft`` names, else the last one; with ``?anew`` none."""
        drafts = {} if "anew" in self.visit.query else self.drafts()
        word = self.visit.query.get("draft") or next(iter(drafts), "")
        return drafts.get(word) or Typed(self.purpose, secrets.token_hex(8), dict(self.blank))

    def save(self) -> Sent:
        """Keep what an open page sends while somebody types. Raises ``StoreError``."""
        typed = self._sent()
        self._keep(typed.word, typed.fields)
        return Sent(b"", "text/plain")

    def drop(self, word: str) -> None:
        """Forget a draft."""
        self._keep(word, self.blank)

    async def send(self, publish: Callable[[Options], Awaitable[str]], back: str) -> Typed | Moved:
        """Do what the pressed button says; return the form to show again, or where to go.

        ``publish`` gives the path of what it published. ``back`` follows a discarded draft.
        """
        typed, act = self._sent(), self.visit.form.get("act")
        said = fault = None
        try:
            if act != "discard":
                written = await attach_files(self.visit, is_private=self.is_private)
                typed.fields["text"] = written.text
                choices = choices_in(self.visit.form)
                said = await resolve_names(self.visit.peer, written.text, choices)
                if act != "publish" or written.has_new or said.open_names:
                    self._keep(typed.word, typed.fields)
                    return msgspec.structs.replace(typed, said=said)
                people = {each.name: each.feed for each in said.named}
                back = await publish({**typed.fields, "people": {**people}})
        except StoreError as error:
            fault = from_store_error(error)
        except ApiError as error:
            fault = error
            with suppress(DraftRefused):  # the form comes back whole in any case
                self._keep(typed.word, typed.fields)
        else:
            self.drop(typed.word)
            return Moved(back)
        return msgspec.structs.replace(typed, said=said, fault=fault)

    async def shown(self, typed: Typed) -> dict[str, object]:
        """Return the data of the template."""
        named = typed.said.named if typed.said else ()
        return {
            "typed": typed,
            "is_private": self.is_private,
            "others": [each for word, each in self.drafts().items() if word != typed.word],
            "faces": await self.visit.peer.faces(fit.feed for each in named for fit in each.fits),
        }

    def _sent(self) -> Typed:
        form = self.visit.form
        fields = {name: form.get(name, "") for name in self.blank}
        word = form.get("draft", "").rpartition(" ")[2]
        kept = self.drafts().get(word)
        # Without scripts, another window may have written at this place in the meantime.
        is_taken = kept and kept.fields != fields and form.get("was", kept.was) != kept.was
        if is_taken or not _is_word(word):
            word = secrets.token_hex(8)
        return Typed(self.purpose, word, fields)

    def _keep(self, word: str, fields: Mapping[str, str]) -> None:
        if self.is_private:
            return
        drafts, now_ms = self.visit.peer.drafts, self.visit.now * 1000
        for name, value in fields.items():
            text = "" if fields == self.blank else value
            drafts.save(f"form {self.purpose} {word} {name}", text, now_ms)
