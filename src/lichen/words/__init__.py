"""Translation and localization of every text that people read."""

from lichen.words.dates import moment_at, seconds_at
from lichen.words.languages import (
    LANGUAGES,
    PSEUDO,
    choose_language,
    language_of_environment,
)
from lichen.words.phrases import N_, N_many, Phrase, parse_phrase, phrase_of
from lichen.words.words import SSB_BEGAN_S, Words, add_locale, words_for, words_for_browser

__all__ = [
    "LANGUAGES",
    "N_",
    "PSEUDO",
    "SSB_BEGAN_S",
    "N_many",
    "Phrase",
    "Words",
    "add_locale",
    "choose_language",
    "language_of_environment",
    "moment_at",
    "parse_phrase",
    "phrase_of",
    "seconds_at",
    "words_for",
    "words_for_browser",
]
