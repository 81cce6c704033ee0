"""The rule that a web form publishes nothing unencrypted unless its sender has agreed.

A public message cannot be taken back, so a text meant for a private circle must not become public
by an obvious button. While the setting "Public network" is off, the web app (``web/questions.py``)
therefore runs each form within ``sent_form``. If the form tries to publish, it is refused, the
sender is asked, and after a yes it runs again without the restriction.

Signing and storing a public blob call ``require_consent``, so no page can omit the check. The
restriction is a context variable, so it also covers the tasks that a form starts. Work that is
saved and carried out later, such as a friend link, must call ``require_consent`` before it is
saved. Such work runs as ``automatic``, which lifts a restriction that a timer or connection has
inherited.

A form also publishes no name that only private circles know, in whichever field, until its sender
has answered a question about it. It runs within ``naming`` for that.

Commands, methods and requests with a token run in no form, and are never asked. But a call that
wishes for privacy is refused at the same places; see ``wishes.py``.

A host runs the peers of several people in one process. So a restriction names the ``Store`` of the
sender's peer, and does not apply to any other.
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
"""What a form would publish. The question to its sender is worded by this."""


class NoConsentError(ApiError):
    """A form would publish something, and its sender has not agreed."""

    def __init__(self) -> None:
        super().__init__("refused", N_("Nothing was published."))


class SentForm:
    """A form that must not publish."""

    def __init__(self, store: Store) -> None:
        self.store = store
        self.refused: Subject | None = None
        """The first thing that the form has tried to publish, even if its page caught the error."""


class OpenNames:
    """The ``fields`` of a form with names from circles, which its sender has not agreed to."""

    def __init__(self, store: Store, fields: Iterable[str]) -> None:
        self.store = store
        self.fields = set(fields)
        self.is_refused = False
        """The form has tried to publish a message while a field was open."""


_FORM: ContextVar[SentForm | None] = ContextVar("form", default=None)
_NAMES: ContextVar[OpenNames | None] = ContextVar("names", default=None)


@contextmanager
def sent_form(form: SentForm | None) -> Iterator[None]:
    """Keep a block, and the tasks that it starts, from publishing; None lets them publish."""
    token = _FORM.set(form)
    try:
        yield
    finally:
        _FORM.reset(token)


@contextmanager
def naming(names: OpenNames | None) -> Iterator[None]:
    """Refuse the public messages of a block while some fields have open names; None allows all."""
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
    """Return whether the running task must publish nothing unencrypted on a store's peer.

    It does not raise, and does not consider open names.
    """
    form = _FORM.get()
    return wants_privacy() or (form is not None and form.store is store)


def require_consent(store: Store, subject: Subject = "message") -> None:
    """Raise ApiError, such as ``NoConsentError``, if the running task must not publish."""
    heed_privacy()
    # The warning before a first message (``first_message.py``) is about signing, and a file is
    # not signed.
    if subject != "file":
        require_warning(store)
    if (form := _FORM.get()) and form.store is store:
        form.refused = form.refused or subject
        raise NoConsentError
    names = _NAMES.get()
    if subject == "message" and names and names.store is store and names.fields:
        names.is_refused = True
        raise NoConsentError
