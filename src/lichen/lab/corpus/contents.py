"""The authors of a corpus and their contents, with one generator for each common type.

The shapes are those of real clients (ssb-typescript, ssb-git-repo, patchcore). Hosts end in
``.invalid``, so that they are never dialled.
"""

from collections import deque
from collections.abc import Callable
from itertools import accumulate
from typing import Final

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.feed.identity import Identity, generate_identity
from lichen.feed.message import FeedId, FeedState, MsgId
from lichen.lab.corpus.rng import CorpusRng
from lichen.lab.corpus.texts import CHANNELS, EXPRESSIONS, write_text, write_words

LAG_MS_MAX: Final = 2 * 24 * 3600 * 1000
"""The longest delay of an author's messages to the first author: two days."""

Graph = dict[FeedId, dict[FeedId, bool | None]]
"""Source to target to True (follows), False (blocks) or None (neither any more)."""


class Author:
    """One person of a corpus."""

    __slots__ = ("clock_ms", "id", "identity", "lag_ms", "name", "state")

    def __init__(self, identity: Identity, name: str, lag_ms: int) -> None:
        self.identity = identity
        self.id = identity.id
        self.name = name
        self.lag_ms = lag_ms
        self.clock_ms = 0.0
        self.state: FeedState | None = None


class People:
    """The authors and their follow graph.

    Each author but the first joins through an earlier one, and the two follow each other
    permanently, so the graph is connected. Early authors write most.
    """

    __slots__ = ("_rng", "_ties", "authors", "graph", "weights")

    def __init__(self, rng: CorpusRng, count: int) -> None:
        self._rng = rng
        names = [write_words(rng, rng.between(1, 2)) for _ in range(count)]
        lags_ms = [0, *(rng.small(LAG_MS_MAX) for _ in names[1:])]
        identities = (generate_identity(rng.key_seed(number)) for number in range(count))
        self.authors = list(map(Author, identities, names, lags_ms, strict=False))
        self.graph: Graph = {}
        self._ties: set[frozenset[FeedId]] = set()
        self.weights = list(accumulate(1 / (rank + 3) for rank in range(count)))

    def introductions(self) -> list[tuple[Author, Author]]:
        """Return the initial follows, in order."""
        pairs = []
        for number in range(1, len(self.authors)):
            new = self.authors[number]
            known = self.authors[self._rng.small(number)]
            self._ties.add(frozenset((new.id, known.id)))
            pairs += [(new, known), (known, new)]
        return pairs

    def writer(self) -> Author:
        """Return the author of the next message."""
        return self.authors[self._rng.weighted(self.weights)]

    def somebody(self) -> Author:
        """Return a random author, biased towards the active ones."""
        return self.authors[self._rng.small(len(self.authors))]

    def change_of_mind(self, author: Author, target: Author) -> bool | None:
        """Return an author's new edge to a target: True (follow), False (block) or None.

        None means neither. Most new edges are follows.
        """
        if frozenset((author.id, target.id)) in self._ties:
            return True
        if target.id in self.graph.get(author.id, {}):
            return None if self._rng.happens(0.6) else self._rng.happens(0.7)
        return self._rng.happens(0.93)

    def set_edge(self, author: Author, target: Author, edge: bool | None) -> None:
        """Record an edge of the follow graph."""
        self.graph.setdefault(author.id, {})[target.id] = edge


Content = dict[str, JsonValue]

RECENT_MESSAGES: Final = 800
RECENT_THREADS: Final = 150
HEADS_MAX: Final = 3


class Thread(msgspec.Struct):
    """A thread's root and its unanswered messages."""

    root: MsgId
    author: FeedId
    heads: list[MsgId]


class Contents:
    """Generates contents that refer to earlier messages."""

    __slots__ = ("_gatherings", "_messages", "_people", "_repos", "_rng", "_threads")

    def __init__(self, rng: CorpusRng, people: People) -> None:
        self._rng = rng
        self._people = people
        self._messages: deque[tuple[MsgId, FeedId]] = deque(maxlen=RECENT_MESSAGES)
        self._threads: deque[Thread] = deque(maxlen=RECENT_THREADS)
        self._repos: list[MsgId] = []
        self._gatherings: list[MsgId] = []

    def make(self, author: Author) -> Content | str:
        """Return an author's next content. A string is a private message."""
        maker = MAKERS[self._rng.weighted(_WEIGHTS)][1]
        return maker(self, author)

    def published(self, content: Content | str, key: MsgId, author: FeedId) -> None:
        """Record a message, so that others can like, answer and mention it."""
        if isinstance(content, str):
            return
        self._messages.append((key, author))
        kind = content.get("type")
        if kind in {"post", "blog"} and "root" not in content:
            self._threads.append(Thread(key, author, [key]))
        elif kind == "post":
            self._grow_thread(content, key)
        elif kind == "git-repo":
            self._repos.append(key)
        elif kind == "gathering":
            self._gatherings.append(key)

    def contact(self, author: Author, target: Author, edge: bool | None) -> Content:
        """Return a contact message and remember the edge."""
        self._people.set_edge(author, target, edge)
        content: Content = {"type": "contact", "contact": target.id}
        if edge is None:
            content["following"] = False
            if self._rng.happens(0.3):
                content["blocking"] = False
        elif edge:
            content["following"] = True
            if self._rng.happens(0.1):
                content |= {"autofollow": True, "pub": True}
        else:
            content |= {"following": False, "blocking": True}
            if self._rng.happens(0.3):
                content["reason"] = write_words(self._rng, 4)
        return content

    def introduce(self, author: Author) -> Content:
        """Return an author's profile."""
        content: Content = {"type": "about", "about": author.id, "name": author.name}
        if self._rng.happens(0.6):
            content["image"] = self._image()
        if self._rng.happens(0.5):
            content["description"] = write_text(self._rng)
        return content

    def _grow_thread(self, content: Content, key: MsgId) -> None:
        branch = content.get("branch")
        answered = branch if isinstance(branch, list) else [branch]
        for thread in self._threads:
            if thread.root == content.get("root"):
                thread.heads = [head for head in thread.heads if head not in answered]
                thread.heads = [*thread.heads, key][-HEADS_MAX:]

    def _post(self, author: Author) -> Content:
        rng = self._rng
        content: Content = {"type": "post"}
        if self._threads and rng.happens(0.6):
            thread = rng.recent(self._threads)
            heads: list[JsonValue] = list(thread.heads)
            content["root"] = thread.root
            content["branch"] = heads[0] if len(heads) == 1 else heads
            if rng.happens(0.2):
                content["reply"] = {thread.root: thread.author}
        mentions = self._mentions()
        links = "".join(f" [{mention['name']}]({mention['link']})" for mention in mentions)
        content["text"] = write_text(rng) + links
        if rng.happens(0.2):
            content["channel"] = rng.pick(CHANNELS)
        if mentions or rng.happens(0.4):
            content["mentions"] = [*mentions]
        if rng.happens(0.02):
            content["contentWarning"] = write_words(rng, 2)
        return content

    def _mentions(self) -> list[Content]:
        rng = self._rng
        mentions: list[Content] = []
        if rng.happens(0.15):
            friend = self._people.somebody()
            mentions.append({"link": friend.id, "name": friend.name})
        if rng.happens(0.08):
            image = self._image()
            mentions.append(image | {"name": f"{write_words(rng, 1)}.png"})
        if self._messages and rng.happens(0.05):
            mentions.append({"link": rng.recent(self._messages)[0], "name": "this"})
        if rng.happens(0.04):
            mentions.append({"link": f"#{rng.pick(CHANNELS)}", "name": "channel"})
        return mentions

    def _image(self) -> dict[str, JsonValue]:
        rng = self._rng
        return {
            "link": self._blob(),
            "type": rng.pick(("image/jpeg", "image/png", "image/gif")),
            "size": rng.between(300, 4_000_000),
            "width": rng.between(16, 4000),
            "height": rng.between(16, 4000),
        }

    def _blob(self) -> str:
        return f"&{self._rng.base64(32)}.sha256"

    def _vote(self, _author: Author) -> Content:
        link = self._any_message()
        value = 1 if self._rng.happens(0.96) else self._rng.pick((0, -1))
        vote: Content = {"link": link, "value": value}
        if self._rng.happens(0.9):
            vote["expression"] = self._rng.pick(EXPRESSIONS)
        return {"type": "vote", "vote": vote}

    def _any_message(self) -> str:
        if not self._messages or self._rng.happens(0.02):
            return f"%{self._rng.base64(32)}.sha256"
        return self._rng.recent(self._messages)[0]

    def _contact(self, author: Author) -> Content:
        target = self._people.somebody()
        if target is author:
            return self._post(author)
        return self.contact(author, target, self._people.change_of_mind(author, target))

    def _about(self, author: Author) -> Content:
        if self._rng.happens(0.5):
            return self.introduce(author)
        other = self._people.somebody()
        return {"type": "about", "about": other.id, "name": write_words(self._rng, 1)}

    def _private(self, _author: Author) -> str:
        return f"{self._rng.base64(self._rng.between(150, 1500))}.box"

    def _channel(self, _author: Author) -> Content:
        subscribed = self._rng.happens(0.8)
        return {"type": "channel", "channel": self._rng.pick(CHANNELS), "subscribed": subscribed}

    def _pub(self, _author: Author) -> Content:
        key = self._people.somebody().id
        host = f"pub{self._rng.below(30)}.invalid"
        if self._rng.happens(0.2):
            address = f"net:{host}:8008~shs:{key[1:].removesuffix('.ed25519')}"
            return {"type": "pub", "address": address}
        return {"type": "pub", "address": {"host": host, "port": 8008, "key": key}}

    def _gathering(self, author: Author) -> Content:
        rng = self._rng
        if not self._gatherings or rng.happens(0.2):
            return {"type": "gathering"}
        event = rng.recent(self._gatherings)
        if rng.happens(0.5):
            attendee: Content = {"link": author.id}
            if rng.happens(0.2):
                attendee["remove"] = True
            return {"type": "about", "about": event, "attendee": attendee}
        return {
            "type": "about",
            "about": event,
            "title": write_words(rng, 4),
            "description": write_text(rng),
            "location": write_words(rng, 3),
            "startDateTime": {
                "epoch": int(author.clock_ms) + rng.between(1, 90) * 86_400_000,
                "tz": rng.pick(("Europe/Lisbon", "Pacific/Auckland", "America/Mexico_City")),
                "bias": rng.pick((-60, 0, 180, -330)),
                "silent": False,
            },
        }

    def _git(self, _author: Author) -> Content:
        rng = self._rng
        if not self._repos or rng.happens(0.1):
            return {"type": "git-repo", "name": f"{rng.pick(CHANNELS)}-{rng.below(100)}"}
        newest = rng.hexadecimal()
        commits: list[JsonValue] = [
            {
                "sha1": newest if number == 0 else rng.hexadecimal(),
                "title": write_words(rng, rng.between(2, 8)),
                "parents": [rng.hexadecimal()],
            }
            for number in range(rng.between(1, 6))
        ]
        return {
            "type": "git-update",
            "repo": rng.recent(self._repos),
            "refs": {f"refs/heads/{rng.pick(('main', 'master', 'fix'))}": newest},
            "packs": [{"link": self._blob(), "size": rng.between(200, 900_000)}],
            "indexes": [{"link": self._blob(), "size": rng.between(1000, 9000)}],
            "commits": commits,
            "num_objects": rng.between(3, 400),
            "object_ids": [rng.hexadecimal() for _ in range(rng.below(12))],
        }

    def _blog(self, _author: Author) -> Content:
        return {
            "type": "blog",
            "title": write_words(self._rng, 5),
            "summary": write_text(self._rng),
            "thumbnail": self._blob(),
            "blog": self._blob(),
            "mentions": [],
        }

    def _unknown(self, author: Author) -> Content:
        rng = self._rng
        kinds = ("chess_move", "poll", "bookclub", "tag", "dark-crystal/shard", "ferment/audio")
        return {
            "type": rng.pick(kinds),
            "root": self._any_message(),
            "details": {
                "of": author.id,
                "list": [rng.below(100), True, write_words(rng, 2)],
                "next": None,
            },
            "version": {"v1": {}},
        }


Maker = Callable[[Contents, Author], Content | str]

MAKERS: Final[tuple[tuple[float, Maker], ...]] = (
    (38, Contents._vote),
    (31, Contents._post),
    (10, Contents._private),
    (8, Contents._contact),
    (3.5, Contents._about),
    (3, Contents._channel),
    (1.5, Contents._git),
    (1.5, Contents._gathering),
    (1, Contents._pub),
    (0.7, Contents._blog),
    (1.8, Contents._unknown),
)
"""The generators with their weights: roughly the shares in the public network."""

_WEIGHTS = list(accumulate(weight for weight, _maker in MAKERS))
