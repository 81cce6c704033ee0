"""Warnings about the state of the peer: incomplete views and paused publishing."""

from typing import TYPE_CHECKING

from lichen.cli.members import member, number_member, text_member
from lichen.cli.output import Output
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase, phrase_of

if TYPE_CHECKING:
    from lichen.api.client import Client

GUARD_WAITS = _(
    "Publishing is paused until two other computers confirm that your newest message is here."
)


async def warn_if_incomplete(out: Output, client: "Client") -> None:
    """Warn that results may be incomplete if the views are still being indexed."""
    behind = await client.call("lichen.folding")
    if behind is not None:
        out.warning(_("Still indexing: {progress}").format(progress=format_indexing(behind)))


def format_indexing(behind: JsonValue) -> str:
    """Format the indexing progress that ``lichen.folding`` returns."""
    total = int(number_member(behind, "total"))
    return _format_progress(total - int(number_member(behind, "messages")), total, behind)


def format_backlog(backlog: JsonValue) -> str:
    """Format the progress of receiving or of the audit, as ``status`` returns it."""
    have = int(number_member(backlog, "have"))
    return _format_progress(have, have + int(number_member(backlog, "behind")), backlog)


def _format_progress(have: int, total: int, behind: JsonValue) -> str:
    words = _("{have} of {all} messages").format(have=WORDS.number(have), all=WORDS.number(total))
    if member(behind, "left_s") is None:
        return words
    return _("{progress}, {rate} per second, {left} left").format(
        progress=words,
        rate=WORDS.number(round(number_member(behind, "rate"))),
        left=WORDS.duration(number_member(behind, "left_s")),
    )


def phrase_member(record: JsonValue, name: str) -> str:
    """Return a text of a record, translated if the record has it among its ``phrases``."""
    return WORDS.translate(
        parse_phrase(member(record, "phrases", name)) or text_member(record, name)
    )


def pause_words(answer: JsonValue) -> list[str]:
    """Return the cause and the remedy if an answer says that publishing is paused."""
    pause = member(answer, "paused")
    return [] if pause is None else [phrase_member(pause, name) for name in ("words", "remedy")]


def warn_if_paused(out: Output, answer: JsonValue) -> None:
    """Warn if publishing is paused."""
    for words in pause_words(answer):
        out.warning(words)


def publishing_words(answer: JsonValue) -> list[str]:
    """Return what publishing waits for and the remedy, from a status or the report of a sync."""
    found = member(answer, "publishing")
    if found is None:  # an older peer is running, whose guard counts any answer
        waiting = _("waiting until other peers have been asked for your feed")
        return pause_words(answer) or ([waiting] if member(answer, "isGuarded") else [])
    if text_member(found, "state") == "allowed":
        return []
    return [phrase_member(found, name) for name in ("words", "remedy")]


def newest_words(newest: JsonValue) -> list[str]:
    """Return lines that describe the newest own message."""
    if newest is None:
        return [_("None of your messages is here.")]
    time = WORDS.moment(number_member(newest, "timestamp") / 1000)
    kind = WORDS.translate(phrase_of(text_member(newest, "kind"))) or text_member(newest, "key")
    return [
        _("Your newest message here is from {time}.").format(time=time),
        f"  {safe_line(text_member(newest, 'text') or kind)}",
    ]
