"""How messages of the apps' types are shown, wherever messages are.

The functions of apps, and their templates, read what strangers wrote. One that fails for a message
breaks no page: the fault is logged, and the message is shown as one of an unknown type.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

import jinja2
from jinja2.runtime import Context
from markupsafe import Markup

from lichen.feed.canonical import JsonValue
from lichen.feed.message import MsgId
from lichen.node.app import App, Kind
from lichen.node.logs import log
from lichen.sdk.entries import Entry
from lichen.text.lines import clean_line

TITLE_CHARACTERS_MAX = 200
"""Characters of a title: a line."""
SHARED = ("frame", "faces", "now")
"""What a template about a message gets from the page around it."""

Got = TypeVar("Got")


class Kinds:
    """The kinds of all apps. Where a type has none, or that fails, everything here is empty."""

    def __init__(self, apps: Sequence[App]) -> None:
        self._kinds: Mapping[str | None, Kind] = {
            kind.type: kind for app in apps for kind in app.kinds
        }

    def find(self, type_: str | None) -> Kind | None:
        """Return the kind of a type of message."""
        return self._kinds.get(type_)

    def title(self, type_: str | None, content: Mapping[str, JsonValue]) -> str:
        """Return the line that stands for a content."""
        kind = self._kinds.get(type_)
        if kind is None:
            return ""
        return clean_line(_tried(kind, lambda: kind.title(content)) or "", TITLE_CHARACTERS_MAX)

    def path(self, type_: str | None, key: MsgId) -> str:
        """Return the path of the page that an app has about a message."""
        kind = self._kinds.get(type_)
        if kind is None or kind.path is None:
            return ""
        show = kind.path
        return _tried(kind, lambda: show(key)) or ""

    @jinja2.pass_context
    def body(self, context: Context, entry: Entry) -> Markup:
        """Return what a message says, as its app shows it; its title alone has no template."""
        kind = self._kinds.get(entry.type)
        if kind is None:
            return Markup()
        if not kind.template:
            title = self.title(entry.type, entry.content)
            return Markup('<p class="voice" dir="auto">{}</p>').format(title) if title else Markup()
        template, shared = kind.template, {name: context[name] for name in SHARED}
        html = _tried(
            kind,
            lambda: context.environment.get_template(template).render(shared, entry=entry),
        )
        return Markup(html or "")  # noqa: S704 (templates escape)


def _tried(kind: Kind, show: Callable[[], Got]) -> Got | None:
    try:
        return show()
    except Exception:
        log.exception("kind-failed", type=kind.type)
        return None
