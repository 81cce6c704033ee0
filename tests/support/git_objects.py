"""Packs that are written by hand."""

import hashlib
import zlib


class Objects:
    """A pack of objects that git would not write."""

    def __init__(self) -> None:
        self.entries: list[bytes] = []

    def add(self, kind: bytes, data: bytes) -> bytes:
        header = [[b"", b"commit", b"tree", b"blob", b"tag"].index(kind) << 4 | len(data) & 15]
        rest = len(data) >> 4
        while rest:
            header[-1] |= 128
            header.append(rest & 127)
            rest >>= 7
        self.entries.append(bytes(header) + zlib.compress(data))
        return hashlib.sha1(b"%b %d\0%b" % (kind, len(data), data)).digest()

    def commit(self, tree: bytes) -> str:
        who = b"T <t@example.org> 1 +0000"
        sha = self.add(b"tree", tree).hex().encode()
        return self.add(
            b"commit", b"tree %b\nauthor %b\ncommitter %b\n\nx\n" % (sha, who, who)
        ).hex()

    def bomb(self) -> str:
        tree = b"100644 x\0" + self.add(b"blob", b"")
        for _ in range(10):
            inner = self.add(b"tree", tree)
            tree = b"".join(b"40000 %d\0%b" % (number, inner) for number in range(10))
        return self.commit(tree)

    def tag(self, kind: str, sha: str) -> str:
        text = f"object {sha}\ntype {kind}\ntag t\ntagger T <t@example.org> 1 +0000\n\nx\n"
        return self.add(b"tag", text.encode()).hex()

    def take(self) -> bytes:
        body = b"PACK\0\0\0\2" + len(self.entries).to_bytes(4) + b"".join(self.entries)
        self.entries = []
        return body + hashlib.sha1(body).digest()
