"""Render messages for a terminal: a header with time, author and summary, then the body."""

from collections.abc import Sequence
from functools import cache
from typing import cast

from lichen.cli.app import LineRenderer, NameLookup
from lichen.cli.ids import Names
from lichen.cli.members import member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.terminal import safe_block, safe_line, short_id
from lichen.cli.tree import find_line
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.feed.refs import is_feed_id
from lichen.node.logs import log
from lichen.people.rules import believable_ms
from lichen.text.markdown import blocks_of
from lichen.words import moment_at

INDENT = "    "
"""The indentation of a message's body below its header."""
PREVIEW_CELLS = 60
_MS_MAX = 253_402_214_400_000.0
"""The start of the last day of the year 9999, so that every time zone has a date for it."""


def local_time(ms: float) -> str:
    """Format a timestamp in the local time zone. One that is out of range gives "never"."""
    if not 0 <= ms <= _MS_MAX:
        return _("never")
    moment = moment_at(ms / 1000)
    return moment.strftime("%Y-%m-%d %H:%M")


def describe_failure(reason: str) -> str:
    """Translate the reason why a connection failed or ended. An unknown one is returned as is."""
    from lichen.node.net.failures import FAILURES  # noqa: PLC0415 (slow, and not for --help)

    return WORDS.translate(FAILURES.get(reason, reason))


class _FeedRecorder:
    """A name lookup that only records which feeds are asked for."""

    def __init__(self) -> None:
        self.refs: list[str] = []

    def name(self, ref: str) -> str:
        """Record a feed."""
        if is_feed_id(ref):
            self.refs.append(ref)
        return ref


def feeds_to_name(item: JsonValue) -> list[str]:
    """Return the feeds whose names are needed to render a message, for ``Names.learn``."""
    recorder = _FeedRecorder()
    _render_content(item, recorder)
    return [text_member(item, "value", "author"), *recorder.refs]


async def show_messages(out: Output, names: Names, items: Sequence[JsonValue]) -> None:
    """Print messages, each a ``{key, value, timestamp}``, and flush the output."""
    if out.is_json:
        for item in items:
            out.line_of_json(item)
    else:
        for item in items:
            if text_member(item, "value", "content", "type") == "about":
                names.forget(text_member(item, "value", "content", "about"))
        await names.learn(ref for item in items for ref in feeds_to_name(item))
        for item in items:
            out.text(await _render_message(item, names, out))
    out.flush()


async def _render_message(item: JsonValue, names: Names, out: Output) -> str:
    summary, line_break, text = _render_content(item, names).partition("\n")
    if member(item, "deleted"):
        line_break = ""
    head = _render_header(item, summary, names, out)
    if not line_break:
        return head
    return f"{head}\n{await render_text(text, names)}\n"


async def render_text(text: str, names: Names, prefix: str = INDENT) -> str:
    """Return somebody's Markdown with each mention as ``@Name``, and ``prefix`` before each line.

    A note follows for each mention whose label is not the name of that person.
    """
    from lichen.text.emoji import with_emoji  # noqa: PLC0415 (most commands show no post)
    from lichen.text.names import split_mentions  # noqa: PLC0415

    plain_text, mentions = split_mentions(safe_block(with_emoji(text)).strip("\n"))
    lines = [prefix + line for line in plain_text.split("\n")]
    return "\n".join([*lines, *await names.mention_notes(mentions)])


def render_header(item: JsonValue, names: Names, out: Output) -> str:
    """Return the header line of a message: time, author, summary and short id."""
    return _render_header(item, summarize_message(item, names), names, out)


def written_ms(item: JsonValue) -> float:
    """Return the displayed time of a ``{key, value, timestamp}``, never after its receipt."""
    return believable_ms(
        number_member(item, "value", "timestamp"), number_member(item, "timestamp")
    )


def _render_header(item: JsonValue, summary: str, names: Names, out: Output) -> str:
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
            safe_line(summary),
            out.style(short_id(text_member(item, "key")), "dim"),
        ]
    )


def indented(text: str) -> str:
    """Indent every line, so that untrusted text cannot pass for a header."""
    return "\n".join(INDENT + line for line in text.split("\n"))


def text_preview(text: str) -> str:
    """Return the start of a public post on one line, without markup."""
    return safe_line(" ".join(blocks_of(text)), PREVIEW_CELLS)


def summarize_message(item: JsonValue, names: NameLookup) -> str:
    """Return a short summary of what a message does."""
    return safe_line(_render_content(item, names).partition("\n")[0])


def _render_content(item: JsonValue, names: NameLookup) -> str:
    """Render a message with its app's ``LineRenderer``, or else return its type."""
    content = member(item, "value", "content")
    if isinstance(content, str):
        return _("private")
    type_name = text_member(content, "type")
    location = find_line(type_name)
    text = ""
    if location is not None and isinstance(content, dict):
        try:
            render = cast("LineRenderer", location.load())
            text = render(content, text_member(item, "value", "author"), names)
        except Exception as error:  # noqa: BLE001 (one bad message must not hide the others)
            _log_failure(location.app, type(error).__name__)
    return text or safe_line(type_name, 40) or _("message")


@cache
def _log_failure(app: str, error: str) -> None:
    """Log once that an app's renderer has failed."""
    log.warning("line-failed", app=app, error=error)
