"""The rule that a web form publishes nothing readable unless its sender has agreed.

The web app runs each form within ``sent_form``. Signing and storing a blob call
``require_consent``, so no page can omit the check. It also covers the tasks that a form starts.
Work that is saved and carried out later, such as a friend link, must call it before it is saved.
Such work runs as ``automatic``, which lifts the rule that a timer or connection may have inherited.

A form also publishes no name that only private circles know, in whichever field, until its sender
has answered a question about it. It runs within ``naming`` for that.

Commands, methods and requests with a token run in no form, and are never asked. But a call that
wishes for privacy is refused at the same places; see ``wishes.py``.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal

from lichen.node.errors import ApiError
from lichen.node.first_message import require_warning
from lichen.node.wishes import heed_privacy, wants_privacy
from lichen.store.store import Store
from lichen.words import N_

Subject = Literal["message", "follow", "file"]


class NoConsentError(ApiError):
    """A form would publish something, and its sender has not agreed."""

    def __init__(self) -> None:
        super().__init__("refused", N_("Nothing was published."))


class SentForm:
    """A form that must not publish. ``refused`` is what it has tried to, if anything."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.refused: Subject | None = None


class OpenNames:
    """The ``fields`` of a form with names from circles, which its sender has not agreed to."""

    def __init__(self, store: Store, fields: Iterable[str]) -> None:
        self.store = store
        self.fields = set(fields)
        self.is_refused = False


_FORM: ContextVar[SentForm | None] = ContextVar("form", default=None)
_NAMES: ContextVar[OpenNames | None] = ContextVar("names", default=None)


@contextmanager
def sent_form(form: SentForm | None) -> Iterator[None]:
    """Restrict a block and the tasks that it starts; None lets them publish."""
    token = _FORM.set(form)
    try:
        yield
    finally:
        _FORM.reset(token)


@contextmanager
def naming(names: OpenNames | None) -> Iterator[None]:
    """Refuse the public messages of a block while some fields have open names."""
    token = _NAMES.set(names)
    try:
        yield
    finally:
        _NAMES.reset(token)


def waive_names(fields: Iterable[str]) -> None:
    """Ask nothing about these fields of the running form: its page has reviewed them."""
    if names := _NAMES.get():
        names.fields.difference_update(fields)


def lacks_consent(store: Store) -> bool:
    """Return whether the running task must not publish on a peer. A host runs several."""
    form = _FORM.get()
    return wants_privacy() or (form is not None and form.store is store)


def require_consent(store: Store, subject: Subject = "message") -> None:
    """Raise ApiError, such as ``NoConsentError``, if the running task must not publish."""
    heed_privacy()
    if subject != "file":
        require_warning(store)
    if (form := _FORM.get()) and form.store is store:
        form.refused = form.refused or subject
        raise NoConsentError
    if subject == "message" and (names := _NAMES.get()) and names.store is store and names.fields:
        names.is_refused = True
        raise NoConsentError
