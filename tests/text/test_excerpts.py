from lichen.text.excerpts import WORDS_CHARACTERS_MAX, first_words


def test_first_words_are_one_line_without_signs() -> None:
    assert first_words("# Hello\n\n**two** [words](https://example.org)") == "Hello two words"
    assert first_words("\u202ea\x07b") == "ab"
    assert first_words("") == ""
    long = first_words("word " * 100)
    assert len(long) <= WORDS_CHARACTERS_MAX + 1
    assert long.endswith("word…")
