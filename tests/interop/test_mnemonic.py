"""Recovery words compared with ssb-keys-mnemonic, the package of Manyverse, in both directions."""

import json
import random
from base64 import b64encode
from collections.abc import Callable
from typing import Any

import pytest

from install import modules
from lichen.features.recovery.words import read_words, words_of
from lichen.feed.identity import generate_identity
from lichen.node.errors import ApiError

pytestmark = [pytest.mark.slow, pytest.mark.needs("js-programs")]

KEY_COUNT = 1000
Convert = Callable[[list[str]], list[Any]]


@pytest.fixture
def convert(run_node: Callable[..., list[bytes]]) -> Convert:
    def run(lines: list[str]) -> list[Any]:
        folder = str(modules("mnemonic"))
        return [*map(json.loads, run_node("mnemonic.js", [*map(str.encode, lines)], folder))]

    return run


def test_our_words_give_the_same_keys_there(convert: Convert) -> None:
    identities = [generate_identity(random.randbytes(32)) for _ in range(KEY_COUNT)]
    answers = convert([" ".join(words_of(identity)) for identity in identities])
    for identity, keys in zip(identities, answers, strict=True):
        assert keys["id"] == identity.id
        assert keys["private"] == f"{b64encode(identity.secret).decode()}.ed25519"


def test_their_words_give_the_same_keys_here(convert: Convert) -> None:
    for their_keys in convert([""] * KEY_COUNT):
        identity = read_words(their_keys["words"])
        assert (identity.id, words_of(identity)) == (their_keys["id"], their_keys["words"].split())


def test_both_accept_the_same_lengths_and_checksums(convert: Convert) -> None:
    words = words_of(generate_identity(random.randbytes(32)))
    phrases = [" ".join((words + ["unlisted"] * 26)[:count]) for count in range(1, 51)]
    phrases += [" ".join(random.sample(words, 24)) for _ in range(KEY_COUNT)]
    for phrase, keys in zip(phrases, convert(phrases), strict=True):
        try:
            ours = read_words(phrase).id
        except ApiError:
            ours = None
        assert ours == (keys and keys["id"]), phrase
