
from lichen.cli.output import Output
from lichen.cli.session import member, text_member
from lichen.cli.words import WORDS
from lichen.feed.canonical import JsonValue
from lichen.words import parse_phrase


def pause_words(answer: JsonValue) -> list[str]:
    """Return the cause and the remedy if an answer says that publishing is paused."""
    pause = member(answer, "paused")
    return [
        WORDS.tell(parse_phrase(member(pause, "phrases", name)) or text_member(pause, name))
        for name in ("words", "remedy")
        if pause is not None
    ]


def warn_of_pause(out: Output, answer: JsonValue) -> None:
    """Warn if publishing is paused."""
    for words in pause_words(answer):
        out.warning(words)
