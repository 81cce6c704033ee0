"""A generated community that uses every app, and a newcomer to whom some of it is addressed.

It has the mix of ``lichen lab corpus``, in which a tenth is private and for others. A few percent
are replaced with the types that only Lichen's apps write, and with messages for the newcomer.
"""

import gzip
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

import orjson

from lichen.feed.boxes.private_box import box1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.lab.corpus import generate_corpus
from lichen.lab.corpus.contents import Author, Content, Contents, People
from lichen.lab.corpus.generator import CORPUS_FILE, PAUSE_MS_MAX
from lichen.lab.corpus.rng import CorpusRng
from lichen.lab.corpus.texts import write_text, write_words

NEWCOMER = generate_identity(bytes(range(32)))
MESSAGES_PER_AUTHOR = 100
SEED = 2020
APPS_SHARE = 0.05
DAY_MS = 86_400_000
RECENT = 50
"""Earlier messages of one type that a new one may refer to."""


class Community(Contents):
    """Adds the contents of the other apps."""

    def __init__(self, rng: CorpusRng, people: People) -> None:
        super().__init__(rng, people)
        self._recent: dict[str, deque[MsgId]] = {}
        self._last_post: dict[FeedId, MsgId] = {}
        self._makers: tuple[Callable[[Author], Content | str | None], ...] = (
            self._letter,
            self._mention,
            self._edit,
            self._offer,
            self._accept,
            self._circle,
            self._question,
            self._answer,
            self._issue,
            self._tag,
            self._mirror,
        )

    def make(self, author: Author) -> Content | str:
        """Return an author's next content."""
        app_content = (
            self._rng.pick(self._makers)(author) if self._rng.happens(APPS_SHARE) else None
        )
        return app_content or super().make(author)

    def published(self, content: Content | str, key: MsgId, author: FeedId) -> None:
        """Record a message, so that others can refer to it."""
        super().published(content, key, author)
        if isinstance(content, dict) and "root" not in content:
            self._recent.setdefault(str(content["type"]), deque(maxlen=RECENT)).append(key)
            if content["type"] == "post":
                self._last_post[author] = key

    def _some(self, kind: str) -> MsgId | None:
        return self._rng.recent(self._recent[kind]) if kind in self._recent else None

    def _letter(self, author: Author) -> str:
        rng = self._rng
        readers = [author.id, NEWCOMER.id]
        text = orjson.dumps({"type": "post", "text": write_words(rng, 30), "recps": readers})
        keys = {"one_time_secret": rng.octets(32), "body_key": rng.octets(32)}
        box = box1(text, readers, nonce=rng.octets(24), **keys)
        return str(orjson.loads(encode_boxed(Boxed(BoxKind.BOX1, box))))

    def _mention(self, _author: Author) -> Content:
        text = f"[@newcomer]({NEWCOMER.id}) {write_text(self._rng)}"
        return {"type": "post", "text": text, "mentions": [{"link": NEWCOMER.id}]}

    def _edit(self, author: Author) -> Content | None:
        if (post := self._last_post.get(author.id)) is None:
            return None
        if self._rng.happens(0.2):
            return {"type": "drop-content-request", "hash": post}
        return {"type": "edit", "original": post, "text": write_text(self._rng)}

    def _offer(self, author: Author) -> Content:
        return {
            "type": "market/offer",
            "side": self._rng.pick(("have", "need")),
            "title": write_words(self._rng, 3),
            "way": "give",
            "expires": int(author.clock_ms) + 30 * DAY_MS,
        }

    def _accept(self, author: Author) -> Content | None:
        if (offer := self._some("market/offer")) is None:
            return None
        parties: Content = {"giver": self._people.somebody().id, "taker": author.id}
        return {"type": "market/accept", "offer": offer, "title": "Deal", "mode": "give", **parties}

    def _circle(self, author: Author) -> Content:
        circle = self._some("circle")
        if circle is None or self._rng.happens(0.1):
            return {"type": "circle", "name": write_words(self._rng, 2)}
        return {"type": "circle-member", "circle": circle, "joined": True, "founder": author.id}

    def _question(self, author: Author) -> Content:
        closes = time.gmtime((author.clock_ms + 14 * DAY_MS) / 1000)
        return {
            "type": "poll",
            "version": "v1",
            "title": write_words(self._rng, 5),
            "closesAt": time.strftime("%Y-%m-%dT%H:%M:%S.000Z", closes),
            "details": {"type": "chooseOne", "choices": ["yes", "no"]},
        }

    def _answer(self, _author: Author) -> Content | None:
        if (poll := self._some("poll")) is None:
            return None
        details: Content = {"type": "chooseOne", "choice": self._rng.below(2)}
        thread_links: Content = {"root": poll, "branch": [poll]}
        return {"type": "position", "version": "v1", **thread_links, "details": details}

    def _issue(self, _author: Author) -> Content | None:
        if (repo := self._some("git-repo")) is None:
            return None
        return {"type": "issue", "project": repo, "text": write_text(self._rng)}

    def _tag(self, _author: Author) -> Content:
        tag = self._some("tag")
        if tag is None or self._rng.happens(0.1):
            return {"type": "tag", "version": 1}
        tagging: Content = {"root": tag, "message": self._any_message(), "tagged": True}
        return {"type": "tag", "version": 1, **tagging}

    def _mirror(self, _author: Author) -> Content:
        return {"type": "mirror", "feeds": {self._people.somebody().id: 1}}


def write_community(messages: int, folder: Path) -> Path:
    """Return a file of messages that end a few days ago, so that offers and questions are open."""
    length_ms = messages * PAUSE_MS_MAX // 4  # the mean of ``CorpusRng.small``
    start_ms = int(time.time() * 1000) - length_ms - 7 * DAY_MS
    authors = messages // MESSAGES_PER_AUTHOR
    generate_corpus(messages, authors, SEED, folder, contents=Community, start_ms=start_ms)
    return folder / CORPUS_FILE


def read_feeds(corpus: Path) -> dict[FeedId, list[bytes]]:
    """Return the lines of each author, the most active first."""
    feeds: dict[FeedId, list[bytes]] = {}
    with gzip.open(corpus) as lines:
        for line in lines:
            feeds.setdefault(orjson.loads(line)["value"]["author"], []).append(line)
    return dict(sorted(feeds.items(), key=lambda feed: -len(feed[1])))
