"""Every kind of exchange between a Lichen peer and a JavaScript peer, to be repeated many times.

``prepare`` writes things while the two cannot reach each other. ``check`` expects them to arrive,
and then exchanges new things. It makes no difference to either how the two are connected.
"""

import itertools
from collections.abc import Callable
from pathlib import Path

from lichen_peer import LichenPeer
from peers import JsPeer, Peer, wait_until
from scenes import SYNC_S_MAX, MadeFeed


class Exchanges:
    """Two friends, and two absent authors whose messages reach each friend only through the other.

    The JavaScript peer needs the methods of ``interop/private.js``, and a sympathy of 3.
    """

    def __init__(self, lichen: LichenPeer, script: JsPeer, folder: Path) -> None:
        self._lichen = lichen
        self._script = script
        self._file = folder / "message.jsonl"
        self._numbers = itertools.count()
        self._authors: dict[Peer, MadeFeed] = {lichen: MadeFeed(1), script: MadeFeed(2)}
        self._older_pictures: list[str] = []
        """Pictures that the JavaScript peer has added before the present connection."""
        self._pushed_pictures: dict[Peer, str] = {}
        self._group = ""
        for peer, friend in self._directions():
            peer.follow(friend.feed)
            for author in self._authors.values():
                peer.follow(author.id)
        # ssb-replicate asks for each feed once, and Lichen serves only those that it replicates.
        _expect(lambda: lichen.call("status")["network"]["feeds_wanted"] >= 2 + len(self._authors))

    def prepare(self) -> None:
        """Write messages and add pictures that cannot be delivered yet."""
        self._write_messages()
        self._older_pictures.append(self._script.add_blob(self._picture()))
        self._pushed_pictures = {
            reader: self._push(writer) for writer, reader in self._directions()
        }

    def check(self) -> None:
        """Expect what was prepared, and then exchange one new thing of each kind."""
        self._expect_messages()
        for reader, picture in self._pushed_pictures.items():
            _expect_picture(reader, picture)
        self._write_messages()
        self._expect_messages()
        self._exchange_pictures()
        self._exchange_private_messages()
        if self._script.kind == "tribes":
            self._exchange_group_messages()

    def _directions(self) -> list[tuple[Peer, Peer]]:
        return [(self._lichen, self._script), (self._script, self._lichen)]

    def _picture(self) -> bytes:
        return b"picture %d " % next(self._numbers) * 1000

    def _post(self) -> dict[str, object]:
        return {"type": "post", "text": f"post {next(self._numbers)}"}

    def _push(self, writer: Peer) -> str:
        picture = writer.add_blob(self._picture())
        writer.push_blob(picture)
        return picture

    def _write_messages(self) -> None:
        for peer, author in self._authors.items():
            peer.publish(self._post())
            self._file.write_text(author.write(self._post()).lines[-1] + "\n")
            peer.load(self._file)

    def _expect_messages(self) -> None:
        for writer, reader in self._directions():
            feeds = (writer.feed, self._authors[writer].id)
            reader.wait_for({feed: writer.received(feed) for feed in feeds}, SYNC_S_MAX)

    def _exchange_pictures(self) -> None:
        posted_picture = self._script.add_blob(self._picture())
        self._script.publish(self._post() | {"mentions": [{"link": posted_picture}]})
        self._expect_messages()
        for picture in (posted_picture, *self._older_pictures):
            self._lichen.want_blob(picture)
            _expect_picture(self._lichen, picture)
        self._older_pictures = [self._script.add_blob(self._picture())]
        _expect_picture(self._lichen, self._push(self._script))

        picture = self._push(self._lichen)
        _expect_picture(self._script, picture)
        # Lichen pushes every picture, so the other can want only one that it has removed.
        self._script.call("invoke", "blobs", "rm", picture)
        self._script.want_blob(picture)
        _expect_picture(self._script, picture)

    def _exchange_private_messages(self) -> None:
        content = self._post() | {"recps": [self._script.feed, self._lichen.feed]}
        their_key = self._script.call("publishPrivate", content)["key"]
        our_key = self._lichen.call("private.publish", content, content["recps"])["key"]
        self._expect_opened(our_key, their_key, content["text"])

    def _exchange_group_messages(self) -> None:
        if not self._group:
            self._group = self._script.call("createGroup")
            self._script.call("invite", self._group, [self._lichen.feed], "welcome")
            _expect(lambda: self._lichen.call("groups.invitations"))
            self._lichen.call("groups.accept", {"group": self._group})
        content = self._post()
        their_key = self._script.call("publishTo", self._group, content)
        written = self._lichen.call("groups.write", {"group": self._group, "text": content["text"]})
        self._expect_opened(written["message"]["key"], their_key, content["text"])

    def _expect_opened(self, our_key: str, their_key: str, text: object) -> None:
        """Expect each peer to decrypt the other's message. Both messages have the same text."""
        self._expect_messages()
        assert self._script.call("open", our_key)["value"]["content"]["text"] == text
        opened = self._lichen.call("get", {"id": their_key, "private": True})
        assert opened["content"]["text"] == text


def _expect(condition: Callable[[], object]) -> None:
    wait_until(condition, SYNC_S_MAX)


def _expect_picture(reader: Peer, picture: str) -> None:
    _expect(lambda: reader.has_blob(picture))
