"""Bytes that people's programs saved become text, or are refused with the encoding's name."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from lichen.feed.texts import TextError, decode_text

LETTER = "Grüße aus dem Wald, “so”.\nZweite Zeile\n"


@pytest.mark.parametrize(
    "encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"]
)
@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
def test_unicode_is_read_in_every_form(encoding: str, line_end: str) -> None:
    data = LETTER.replace("\n", line_end).encode(encoding)
    assert decode_text(data) == LETTER


def test_a_code_page_is_named_and_not_guessed() -> None:
    data = LETTER.encode("cp1252")
    with pytest.raises(TextError) as refused:
        decode_text(data)
    assert (refused.value.line, refused.value.looks_like) == (1, "windows-1252")
    with pytest.raises(TextError) as refused:
        decode_text(b"ASCII\r\n" + data)
    assert refused.value.line == 2
    assert decode_text(data, "windows-1252") == LETTER


@pytest.mark.parametrize(
    "data",
    [
        "Привет из леса".encode("cp1251"),
        "Привет из леса".encode("utf-16-le"),
        "森からこんにちは".encode("shift_jis"),
        b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR",
        b"a\0b",
        b"\xff\xfea",
    ],
    ids=["cyrillic", "utf-16 without a sign", "japanese", "picture", "zero", "half"],
)
def test_what_cannot_be_identified_is_refused_without_a_name(data: bytes) -> None:
    with pytest.raises(TextError) as refused:
        decode_text(data)
    assert refused.value.looks_like == ""


def test_a_byte_order_mark_overrides_a_named_encoding() -> None:
    assert decode_text(LETTER.encode("utf-8-sig"), "windows-1252") == LETTER
    assert decode_text("Привет".encode("koi8-r"), "koi8-r") == "Привет"
    with pytest.raises(TextError):
        decode_text(LETTER.encode("cp1252"), "ascii")


@pytest.mark.parametrize("name", ["nonsense", "zlib", "hex"])
def test_an_encoding_that_is_none(name: str) -> None:
    with pytest.raises(LookupError):
        decode_text(b"abc", name)


@given(st.binary(max_size=50))
def test_any_bytes_are_text_or_refused(data: bytes) -> None:
    try:
        text = decode_text(data)
    except TextError:
        return
    assert "\r" not in text
    assert "\0" not in text
