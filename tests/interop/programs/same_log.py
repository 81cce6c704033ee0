"""The messages and the blob that both servers hold.

``ME`` follows ``FRIEND``, who follows ``FAR``; ``ME`` blocks ``BLOCKED``. ``LATE``, also followed,
writes while streams are open. Claimed times are not in the order of the log.
"""

import json
import random
from base64 import b64encode
from hashlib import sha256
from typing import Any

from lichen.feed.boxes.private_box import box1
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.feed.message import FeedId
from lichen.lab.corpus.feed import SignedFeed

_FEEDS = [SignedFeed(generate_identity(bytes([number]) * 32)) for number in range(1, 7)]
ME, FRIEND, FAR, BLOCKED, LATE, UNKNOWN_FEED = (feed.id for feed in _FEEDS)
SECRET = encode_secret_file(_FEEDS[0].identity)
BEGAN_MS = 1_600_000_000_000
VALUES: dict[str, Any] = {}
"""The value of each message by its key, in the order of the log."""


def blob_of(text: str) -> str:
    """Return the id of a blob."""
    return f"&{b64encode(sha256(text.encode()).digest()).decode()}.sha256"


def boxed(content: object, *recipients: FeedId) -> str:
    """Encrypt a content, to the same text in every run."""
    plain = json.dumps(content).encode()
    draw = random.Random(plain).randbytes
    data = box1(plain, recipients, nonce=draw(24), body_key=draw(32), one_time_secret=draw(32))
    return f"{b64encode(data).decode()}.box"


def late_feed() -> SignedFeed:
    """Return the feed of ``LATE``, still empty."""
    return SignedFeed(_FEEDS[4].identity)


def _write(author: str, second: int, box: str = "", /, **content: object) -> str:
    feed = next(feed for feed in _FEEDS if feed.id == author)
    message = feed.add(box or content, BEGAN_MS + 1000 * second)
    VALUES[message.key] = json.loads(message.data)
    return message.key


BLOB_TEXT = "hello file\n"
BLOB = blob_of(BLOB_TEXT)
UNKNOWN_BLOB = blob_of("absent")
UNKNOWN_MESSAGE = "%" + UNKNOWN_BLOB[1:]

NAME = _write(ME, 10, type="about", about=ME, name="Owner", image={"link": BLOB, "size": 11})
_write(ME, 11, type="contact", contact=FRIEND, following=True)
_write(ME, 12, type="contact", contact=LATE, following=True)
_write(ME, 13, type="contact", contact=BLOCKED, blocking=True)
ROOT = _write(
    ME,
    20,
    type="post",
    text="The first post",
    channel="lichen",
    mentions=[{"link": FRIEND, "name": "Friend"}, {"link": BLOB}, {"link": "#moss"}],
)
_write(FRIEND, 1, type="about", about=FRIEND, name="Friend")
_write(FRIEND, 2, type="contact", contact=ME, following=True)
_write(FRIEND, 3, type="contact", contact=FAR, following=True)
REPLY = _write(FRIEND, 30, type="post", text="A reply: grün 🌿", root=ROOT, branch=ROOT)
VOTE = _write(FRIEND, 31, type="vote", vote={"link": ROOT, "value": 1, "expression": "Like"})
_write(FRIEND, 32, type="about", about=ME, name="Neighbour")
_write(FAR, 5, type="post", text="From afar", channel="moss")
_write(FAR, 25, type="post", text="Me too", channel="lichen", root=ROOT, branch=[ROOT, REPLY])
NESTED = _write(FAR, 26, type="custom", a={"b": {"link": ROOT}}, c={"d": REPLY}, n=3, tags=["x"])
_write(ME, 40, type="vote", vote={"link": REPLY, "value": 1, "expression": "Like"})
PRIVATE = _write(
    FRIEND,
    41,
    boxed({"type": "post", "text": "A secret", "root": ROOT, "recps": [ME, FRIEND]}, ME, FRIEND),
)
UNREADABLE = _write(FRIEND, 42, boxed({"type": "post", "text": "Not for the owner"}, FAR))
_write(ME, 43, type="channel", channel="lichen", subscribed=True)
GAME = _write(ME, 50, type="chess_invite", inviting=FRIEND, myColor="white")
_write(FRIEND, 51, type="chess_invite_accept", root=GAME)
_write(ME, 52, type="chess_move", root=GAME, ply=1, orig="e2", dest="e4")
_write(FRIEND, 53, type="chess_game_end", root=GAME, status="resigned")
_write(FAR, 54, type="chess_invite", inviting=FRIEND, myColor="black")
LAST = _write(ME, 60, type="post", text="The last post")
