"""The logs that benchmarks read: all ASCII, with the usual share of other text, or with odd texts.

Each is written anew for every run. ``LICHEN_BENCH_CORPUS`` names a file of JSON lines to use
instead of the first, if it is all ASCII.
"""

import gzip
import json
import os
import random
import shutil
from base64 import b64encode
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedState
from lichen.lab.corpus import generate_corpus

GIVEN = "LICHEN_BENCH_CORPUS"
AUTHORS = 100
SEED = 2020
TEXT = "Lorem ipsum dolor sit amet, consectetur adipiscing elit, sed do eiusmod tempor. "
SHARES = ((0.43, "vote"), (0.68, "post"), (0.80, "private"), (0.89, "contact"), (1.0, "post"))
"""Cumulative shares of the message types, about as in the npm package ssb-fixtures."""
NON_ASCII_SHARES = {"post": 0.10, "vote": 0.01}
"""Shares of all messages that are not ASCII. Of 9,237 real ones, 11 % were not, mostly posts."""
SENTENCES = (
    "It\u2019s the \u201cold\u201d path \u2014 we\u2019ll see\u2026 ",
    "I don\u2019t think that\u2019s far, 10\u201315 minutes. ",
    "Thanks, that made my day \U0001f331\U0001f44d\U0001f3fd ",
    "Zoë and José are at the café. ",
)
"""Three in four of these posts are ASCII apart from one such sentence. That split is a guess."""
LANGUAGES = (
    "Die Äpfel hinter der großen Brücke sind reif, wir pflücken sie früh am Samstag. ",
    "Amanhã há reunião na praça, e você também pode trazer pão, maçãs ou limões. ",
    "Завтра утром мы встречаемся возле старого моста и идём собирать яблоки. ",
    "نلتقي غدًا صباحًا عند الجسر القديم ثم نذهب إلى الحديقة لقطف التفاح. ",
    "明日の朝、古い橋のそばに集まって、みんなでりんごを採りに行きます。",
)
"""The others are wholly in one of these."""
LANGUAGE_SHARE = 0.25
REACTIONS = ("\U0001f44d", "\u2764\ufe0f", "\U0001f602")


def write_ascii(messages: int, folder: Path) -> Path:
    """Return a file of messages that are all ASCII."""
    file = folder / "ascii.jsonl"
    corpus_path = os.environ.get(GIVEN)
    if corpus_path is None:
        _write(file, _make_lines(messages, {}))
    else:
        with (
            gzip.open(corpus_path)
            if corpus_path.endswith(".gz")
            else Path(corpus_path).open("rb") as lines
        ):
            _write(file, (line for _, line in zip(range(messages), lines, strict=False)))
    assert file.read_bytes().isascii(), f"{GIVEN} names a file that is not all ASCII"
    return file


def write_typical(messages: int, folder: Path) -> Path:
    """Return a file in which as many messages are not ASCII as on the real network."""
    file = folder / "typical.jsonl"
    _write(file, _make_lines(messages, NON_ASCII_SHARES))
    return file


def write_mixed(messages: int, folder: Path) -> Path:
    """Return a file of messages in many scripts, with odd ones among them."""
    generate_corpus(messages, AUTHORS, SEED, folder / "mixed")
    file = folder / "mixed.jsonl"
    with gzip.open(folder / "mixed" / "corpus.jsonl.gz") as lines, file.open("wb") as written:
        shutil.copyfileobj(lines, written)
    return file


def _write(file: Path, lines: Iterator[bytes]) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("wb") as written:
        written.writelines(lines)


def _make_lines(count: int, non_ascii_shares: Mapping[str, float]) -> Iterator[bytes]:
    rng = random.Random(SEED)
    form = ClassicFormat()
    identities = [generate_identity(rng.randbytes(32)) for _ in range(AUTHORS)]
    states: list[FeedState | None] = [None] * AUTHORS
    keys: list[str] = []
    non_ascii: Counter[str] = Counter()
    for number in range(count):
        author = min(int(rng.expovariate(6 / AUTHORS)), AUTHORS - 1)
        content = _make_content(rng, keys, identities[rng.randrange(AUTHORS)].id)
        kind = content["type"] if isinstance(content, dict) else "private"
        if non_ascii[kind] < non_ascii_shares.get(kind, 0) * number:
            non_ascii[kind] += 1
            content = _with_non_ascii(rng, content)
        message = form.create(
            json.dumps(content).encode(), identities[author], states[author], 1.6e12 + number
        )
        states[author] = FeedState(message.sequence, message.key)
        keys.append(message.key)
        yield b'{"key":"%b","value":%b,"timestamp":%d}\n' % (
            message.key.encode(), message.data, 1_600_000_000_000 + number,
        )  # fmt: skip


def _make_content(rng: random.Random, keys: list[str], feed: str) -> object:
    roll = rng.random()
    kind = next(name for share, name in SHARES if roll < share)
    if kind == "vote" and keys:
        vote = {"link": rng.choice(keys), "value": 1, "expression": "Like"}
        return {"type": "vote", "vote": vote}
    if kind == "private":
        return b64encode(rng.randbytes(rng.randrange(300, 900))).decode() + ".box"
    if kind == "contact":
        return {"type": "contact", "contact": feed, "following": True}
    post: dict[str, object] = {"type": "post", "text": TEXT * rng.randrange(1, 8)}
    if keys and rng.random() < 0.6:
        post |= {"root": rng.choice(keys), "branch": rng.choice(keys)}
    return post


def _with_non_ascii(rng: random.Random, content: Any) -> object:
    """Return a vote or a post with some characters that are not ASCII."""
    if content["type"] == "vote":
        return content | {"vote": content["vote"] | {"expression": rng.choice(REACTIONS)}}
    sentences = [TEXT] * content["text"].count(TEXT)
    if rng.random() < LANGUAGE_SHARE:
        return content | {"text": rng.choice(LANGUAGES) * len(sentences)}
    sentences.insert(rng.randrange(len(sentences) + 1), rng.choice(SENTENCES))
    return content | {"text": "".join(sentences)}
