"""Left-to-right parts within a right-to-left sentence."""

import pytest

from lichen.words import N_, words_for
from lichen.words.words import isolate, isolate_parts


@pytest.mark.parametrize(
    "marked",
    [
        "في [{path}].",
        "من [%(name)s]: ([%(num)s%%])",
        "مع [--home] أو [~/.ssb/secret].",
        "مثل [@…=.ed25519] أو [{host}:{port}]",
        "شغّل: [lichen unfollow {peer}]",
        "شغّل: lichen start --open.",
        'في <a href="%(path)s">Lichen</a> &amp; {{id}} #قناة',
    ],
)
def test_parts_are_isolated(marked: str) -> None:
    plain = marked.replace("[", "").replace("]", "")
    assert isolate_parts(plain) == marked.translate(str.maketrans("[]", isolate("")))


def test_only_pages_from_right_to_left_get_isolates() -> None:
    phrase = N_("The message {id} is not available here.", id="%x")
    assert words_for("ar").for_pages() is words_for("ar").for_pages()
    assert isolate("%x") in words_for("ar").for_pages().translate(phrase)
    assert isolate("%x") not in words_for("ar").translate(phrase)
    assert isolate("%x") not in words_for("fr").for_pages().translate(phrase)
