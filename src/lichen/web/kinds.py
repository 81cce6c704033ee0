"""Render messages with the ``Kind`` that an app has registered for their type.

Every message has a type, such as "post". An app declares a ``Kind`` to say how messages of one type
are named, linked and shown, so that the pages of other apps can show them too. Templates use
``Kinds`` as the variable ``kinds``.

Apps' functions and templates read untrusted content. If one fails on a message, the error is logged
and the message is shown as one of an unknown type, so the page still renders.
"""

from collections.abc import Callable, Mapping, Sequence

import jinja2
from jinja2.runtime import Context
from markupsafe import Markup

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.interface.app import App, Kind
from lichen.node.interface.peer import Peer
from lichen.node.logs import log
from lichen.sdk.entries import Entry
from lichen.text.lines import clean_line

TITLE_CHARACTERS_MAX = 200
"""The longest title: about one line."""
SHARED = ("frame", "faces", "now", "hosted", "kept_card", "kept_texts")
"""The variables that a message's template inherits from the page."""


class Kinds:
    """The kinds of all apps. Results are empty if a type has no kind, or if it fails.

    If two apps declare a type, the later one counts. ``peer_for`` returns the peer for an app's
    name; without it, templates get no ``state``.
    """

    def __init__(self, apps: Sequence[App], peer_for: Callable[[str], Peer] | None = None) -> None:
        self._peer_for = peer_for
        self._apps = {kind.type: app.name for app in apps for kind in app.kinds}
        self._kinds: Mapping[str | None, Kind] = {
            kind.type: kind for app in apps for kind in app.kinds
        }

    def find(self, type_: str | None) -> Kind | None:
        """Return the kind of a type of message."""
        return self._kinds.get(type_)

    def label(self, type_: str | None, content: Mapping[str, JsonValue]) -> str:
        """Return what a message is called, such as "Repository", as a phrase to translate.

        The kind's general label stands in if it has no better one for this content.
        """
        kind = self._kinds.get(type_)
        if kind is None:
            return ""
        return _or_none(kind, lambda: kind.label_of(content) if kind.label_of else "") or kind.label

    def title(self, type_: str | None, content: Mapping[str, JsonValue]) -> str:
        """Return the one-line title of a content."""
        kind = self._kinds.get(type_)
        if kind is None:
            return ""
        return clean_line(_or_none(kind, lambda: kind.title(content)) or "", TITLE_CHARACTERS_MAX)

    def path(self, type_: str | None, key: MsgId) -> str:
        """Return the path of an app's page for a message; empty if it has no page of its own."""
        kind = self._kinds.get(type_)
        if kind is None or kind.path is None:
            return ""
        path_of = kind.path
        return _or_none(kind, lambda: path_of(key)) or ""

    @jinja2.pass_context
    def body(self, context: Context, entry: Entry, *, in_chat: bool = False) -> Markup:
        """Render a message with its kind's template, or as its title if there is none.

        ``in_chat`` is passed on, and tells the template that the message is a line of a chat.
        """
        kind = self._kinds.get(entry.type)
        if kind is None:
            return Markup()
        if not kind.template:
            title = self.title(entry.type, entry.content)
            return Markup('<p class="voice" dir="auto">{}</p>').format(title) if title else Markup()
        template = kind.template
        shared = {name: context[name] for name in SHARED if name in context}
        shared["in_chat"] = in_chat
        html = _or_none(
            kind,
            lambda: context.environment.get_template(template).render(
                shared, kinds=self, entry=entry, state=self._state(kind, entry.key)
            ),
        )
        return Markup(html or "")  # noqa: S704 (templates escape)

    def _state(self, kind: Kind, key: MsgId) -> object:
        """Return a message's current state as its app reads it, or None if there is none to read.

        It is read while the page is rendered. So it is not among the page's data, which scripts and
        news readers can get too.
        """
        if kind.read is None or self._peer_for is None:
            return None
        return kind.read(self._peer_for(self._apps[kind.type]), key)


def _or_none[Result](kind: Kind, call_app: Callable[[], Result]) -> Result | None:
    """Return the result of an app's code, or log its error and return None."""
    try:
        return call_app()
    except Exception:
        log.exception("kind-failed", type=kind.type)
        return None
