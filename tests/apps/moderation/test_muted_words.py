"""Muted words are not looked for in ids."""

import pytest

from lichen.people.mutes import has_word, plain_words

KEY = "Q7+war/" + "A" * 36 + "="
PLAIN = "A" * 43 + "="


@pytest.mark.parametrize(
    "link",
    [
        f"&{KEY}.sha256",
        f"@{KEY}.ed25519",
        f"%25{KEY.replace('/', '%2F').replace('=', '%3D')}.sha256",
        f"&{PLAIN}.sha256?unbox={KEY}.boxs",
        f"ssb:blob/classic/{KEY.replace('+', '-').replace('/', '_')}",
    ],
)
def test_the_letters_of_an_id_are_no_words(link: str) -> None:
    assert not has_word({"text": f"![a dove]({link})"}, ["war", "sha256", "boxs", "blob"])
    assert has_word({"text": f"![a war]({link})"}, ["war"])
    assert has_word({"text": f"{link} war"}, ["war"])
    assert has_word({"text": f"![a dove]({link})"}, [plain_words(link)])
