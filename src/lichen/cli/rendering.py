"""How messages look in a terminal: one line of who, when and what, the text below it."""

import datetime as dt
from collections.abc import Sequence
from functools import cache
from typing import cast

from lichen.cli.app import Line, Naming
from lichen.cli.ids import Names
from lichen.cli.output import Output
from lichen.cli.session import member, number_member, text_member
from lichen.cli.terminal import clean_block, clean_line, short_id
from lichen.cli.tree import find_line
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_feed_id
from lichen.node.logs import log
from lichen.people.rules import believable_ms
from lichen.text.markdown import blocks_of

INDENT = "    "
FIRST_WORDS_CELLS = 60
_MS_MAX = 253_402_300_799_000.0


def local_time(ms: float) -> str:
    """Return a time of day in the zone of this machine; claimed times may be nonsense."""
    if not 0 <= ms <= _MS_MAX:
        return _("never")
    moment = dt.datetime.fromtimestamp(ms / 1000, tz=dt.UTC).astimezone()
    return moment.strftime("%Y-%m-%d %H:%M")


def failure_words(reason: str) -> str:
    """Return in words why a connection did not come about or ended; an unknown one stays."""
    from lichen.node.api.people import FAILURES  # noqa: PLC0415 (slow, and not for --help)

    return WORDS.tell(FAILURES.get(reason, reason))


class _Noting:
    """Notes which feeds are named, before their names are known."""

    def __init__(self) -> None:
        self.refs: list[str] = []

    def name(self, ref: str) -> str:
        """Note a feed."""
        if is_feed_id(ref):
            self.refs.append(ref)
        return ref


def refs_shown(item: JsonValue) -> list[str]:
    """Return the feeds whose names a rendered message needs."""
    noting = _Noting()
    _tell(item, noting)
    return [text_member(item, "value", "author"), *noting.refs]


async def show_messages(out: Output, names: Names, items: Sequence[JsonValue]) -> None:
    """Write messages, each a ``{key, value, timestamp}``, and bring them to the reader."""
    if out.is_json:
        for item in items:
            out.line_of_json(item)
    else:
        for item in items:
            if text_member(item, "value", "content", "type") == "about":
                names.forget(text_member(item, "value", "content", "about"))
        await names.learn(ref for item in items for ref in refs_shown(item))
        for item in items:
            out.text(_render_message(item, names, out))
    out.flush()


def _render_message(item: JsonValue, names: Names, out: Output) -> str:
    words, line_break, text = _tell(item, names).partition("\n")
    if member(item, "deleted"):
        line_break = ""
    head = _render_head(item, words, names, out)
    if not line_break:
        return head
    return head + "\n" + indented(clean_block(text).strip("\n")) + "\n"


def render_head(item: JsonValue, names: Names, out: Output) -> str:
    """Return the line above a message: when, who, what, and its id."""
    return _render_head(item, what_words(item, names), names, out)


def written_ms(item: JsonValue) -> float:
    """Return the time that is shown for a ``{key, value, timestamp}``."""
    return believable_ms(
        number_member(item, "value", "timestamp"), number_member(item, "timestamp")
    )


def _render_head(item: JsonValue, words: str, names: Names, out: Output) -> str:
    notes = {
        _("not checked yet"): member(item, "audited") is False,
        _("edited"): member(item, "edited"),
        _("deleted by its author"): member(item, "deleted"),
        _("look-alike"): member(item, "looksLike"),
    }
    return "  ".join(
        [
            out.style(local_time(written_ms(item)), "dim"),
            *(out.style(note, "dim") for note, is_so in notes.items() if is_so),
            out.style(names.name(text_member(item, "value", "author")), "bold"),
            clean_line(words),
            out.style(short_id(text_member(item, "key")), "dim"),
        ]
    )


def indented(text: str) -> str:
    """Return a block set in from the left, so that no text can pass for a headline."""
    return "\n".join(INDENT + line for line in text.split("\n"))


def first_words(text: str) -> str:
    """Return the beginning of a Markdown text on one line, without its signs."""
    return clean_line(" ".join(blocks_of(text)), FIRST_WORDS_CELLS)


def what_words(item: JsonValue, names: Naming) -> str:
    """Return what the author of a message does with it, in a few words."""
    return clean_line(_tell(item, names).partition("\n")[0])


def _tell(item: JsonValue, names: Naming) -> str:
    """Return what an app says of a message, else its type."""
    content = member(item, "value", "content")
    if isinstance(content, str):
        return _("private")
    type_name = text_member(content, "type")
    place = find_line(type_name)
    said = ""
    if place is not None and isinstance(content, dict):
        try:
            said = cast("Line", place.load())(content, text_member(item, "value", "author"), names)
        except Exception as error:  # noqa: BLE001 (no stranger's message may hide all others)
            _note_fault(place.app, type(error).__name__)
    return said or clean_line(type_name, 40) or _("message")


@cache
def _note_fault(app: str, error: str) -> None:
    """Say once that an app fails on messages of its own type."""
    log.warning("line-failed", app=app, error=error)
