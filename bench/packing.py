"""Measure packed messages beside their JSON and plain deflate; exit with 1 above a bound.

python bench/packing.py [LOG]

LOG has one ``{key, value}`` a line, optionally with gzip, and each feed from its first message on.
The bound on its median is meant for logs like those of the npm package ssb-fixtures. Without LOG,
one with their shares of types is generated, and one in many scripts, which has no bound on size.
"""

import argparse
import gzip
import statistics
import sys
import tempfile
import time
import zlib
from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

import msgspec
from corpora import write_ascii, write_mixed
from figures import Row, machine, print_table
from scale import IS_SMALL, sized

from lichen.apps.social.content import Post, encode_post
from lichen.feed.canonical import encode_compact
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, FeedState, Rejected
from lichen.feed.packing import Previous, pack, unpack

MESSAGES = sized(10_000, 300)
MEDIAN_BYTES_MAX = 115
POST_BYTES_MAX = 170
"""With the 10 bytes of a frame, a post of 140 characters takes at most 180."""
POSTS = (
    (
        "The lights went out here about an hour ago. We have a gas stove and plenty of soup, "
        "so knock on the green door if you would like a hot meal."
    ),
    (
        "A tree came down across the lane by the old mill last night. Nobody is hurt, but "
        "cars cannot pass until we find somebody who has a chainsaw."
    ),
    (
        "I am driving to the pharmacy at nine tomorrow and have two seats left. Tell me "
        "tonight what you need, and I will drop it off on my way back."
    ),
    (
        "Our apple tree has given far more than we can eat this year. There are boxes at the "
        "gate, so help yourselves, and leave a few for the birds."
    ),
    (
        "Has anybody seen a grey cat with white paws? She slipped out on Sunday and is "
        "probably hiding in a shed or garage. Please take a look today."
    ),
)
PAUSE_MS = 3 * 3600 * 1000
"""The time between two of these posts."""


class Line(msgspec.Struct):
    value: msgspec.Raw


class Sizes(msgspec.Struct):
    json: int
    deflate: int
    packed: int
    is_restored: bool
    kind: str
    seconds: float


def main() -> int:
    parser = argparse.ArgumentParser(description="Measure the size of packed messages.")
    parser.add_argument("log", nargs="?", type=Path)
    log_path = parser.parse_args().log
    print_table([machine()])
    posts = list(measure(make_posts()))[1:]
    report("English posts of 140 characters", posts)
    with tempfile.TemporaryDirectory() as folder:
        log = list(measure(read(log_path or write_ascii(MESSAGES, Path(folder)))))
        report(log_path.name if log_path else "generated log", log)
        mixed = [] if log_path else list(measure(read(write_mixed(MESSAGES, Path(folder)))))
    if mixed:
        report("generated log in many scripts", mixed)
    gates: list[tuple[str, float, int]] = [
        ("largest post, bytes", max(sizes.packed for sizes in posts), POST_BYTES_MAX),
        ("not restored", sum(not sizes.is_restored for sizes in (*posts, *log, *mixed)), 0),
    ]
    if not IS_SMALL:
        median_bytes = statistics.median(sizes.packed for sizes in log)
        gates.append(("median, bytes", median_bytes, MEDIAN_BYTES_MAX))
    print_table(
        Row(
            "bounds",
            name,
            {"found": measured, "bound": bound},
            "MISSED" if measured > bound else "",
        )
        for name, measured, bound in gates
    )
    return int(any(measured > bound for _, measured, bound in gates))


def make_posts() -> Iterator[bytes]:
    """Yield a feed of one greeting and the posts, with the content that ``lichen post`` writes."""
    assert {len(text) for text in POSTS} == {140}
    identity = generate_identity(b"p" * 32)
    state = None
    for number, text in enumerate(("Hello", *POSTS)):
        content = encode_compact(encode_post(Post(text))).encode()
        message = ClassicFormat().create(content, identity, state, 1.8e12 + number * PAUSE_MS)
        state = FeedState(message.sequence, message.key)
        yield message.data


def read(log: Path) -> Iterator[bytes]:
    with gzip.open(log) if log.suffix == ".gz" else log.open("rb") as lines:
        for line in lines:
            yield bytes(msgspec.json.decode(line, type=Line).value)


def measure(texts: Iterable[bytes]) -> Iterator[Sizes]:
    heads: dict[FeedId, Previous] = {}
    for text in texts:
        message = ClassicFormat().chain_text(text)
        if isinstance(message, Rejected):
            sys.exit(f"The log has an invalid message: {message.reason.value}.")
        previous = heads.get(message.author)
        started = time.process_time()
        packed = pack(message.data, previous)
        seconds = time.process_time() - started
        heads[message.author] = Previous(message.key, message.timestamp)
        yield Sizes(
            len(message.data),
            len(zlib.compress(message.data, 9, -zlib.MAX_WBITS)),
            len(packed),
            unpack(packed, message.author, message.sequence, previous) == message.data,
            "private" if message.content.startswith(b'"') else "public",
            seconds,
        )


def report(title: str, sizes: list[Sizes]) -> None:
    """Print the median and mean bytes of all messages, and of each kind if there are both."""
    kinds: dict[str, list[Sizes]] = defaultdict(list)
    for message_sizes in sizes:
        kinds[message_sizes.kind].append(message_sizes)
    rows = []
    for kind, group in {"all": sizes, **(kinds if len(kinds) > 1 else {})}.items():
        figures: dict[str, float] = {"messages": len(group)}
        for form in ("json", "deflate", "packed"):
            lengths = [getattr(message_sizes, form) for message_sizes in group]
            figures[f"{form}_median"] = statistics.median(lengths)
            figures[f"{form}_mean"] = statistics.mean(lengths)
        figures["pack_us"] = 1e6 * statistics.mean(message_sizes.seconds for message_sizes in group)
        rows.append(Row(f"{title}, bytes", kind, figures))
    print_table(rows)


if __name__ == "__main__":
    sys.exit(main())
