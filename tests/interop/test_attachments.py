"""Pictures in private messages between Lichen and each kind of JavaScript peer: each opens both."""

import hashlib
import json
import random
from base64 import b64decode, b64encode
from collections.abc import Callable
from io import BytesIO
from pathlib import Path
from typing import Any

import httpx
import pytest
from peers import wait_until
from PIL import Image
from scenes import SYNC_S_MAX, MakePeer, befriend, wait_for_connection

from lichen.feed.refs import blob_id_from_bytes
from lichen.node.interface.paths import segment_of

pytestmark = pytest.mark.slow


METHODS = Path(__file__).with_name("private.js")
WITH_WEB = ("--host", "127.0.0.1", "--no-lan", "--web-port", "0")


def picture() -> bytes:
    image = Image.frombytes("RGB", (90, 60), random.Random(3).randbytes(90 * 60 * 3))
    out = BytesIO()
    image.save(out, "PNG")
    return out.getvalue()


def text(data: bytes) -> str:
    return b64encode(data).decode()


@pytest.mark.parametrize("kind", ["modern", "legacy"])
def test_a_private_picture_is_opened_by_the_other_peer(
    make_peer: MakePeer,
    run_node: Callable[..., list[bytes]],
    modern_modules: Path,
    tmp_path: Path,
    kind: str,
) -> None:
    def ask(task: str, **values: str) -> bytes:
        line = json.dumps({"task": task, **values}).encode()
        (answer,) = run_node("boxes.js", [line], str(modern_modules))
        return b64decode(json.loads(answer))

    lichen = make_peer("lichen", serving=WITH_WEB)
    other = make_peer(kind, within=("env", f"NODE_OPTIONS=--require={METHODS}"))
    befriend(lichen, other)
    lichen.connect(other.address)
    wait_for_connection(lichen, other)
    plain = picture()

    # Theirs, as ssb-blob-files writes it: the hash of the file is the key.
    key = text(hashlib.sha256(plain).digest())
    boxed = ask("boxBlob", data=text(plain), key=key)
    their_link = f"{blob_id_from_bytes(hashlib.sha256(boxed).digest())}?unbox={key}.boxs"
    assert other.add_blob(boxed) == their_link.partition("?")[0]
    content = {
        "type": "post",
        "text": f"![a meadow]({their_link})",
        "mentions": [{"link": their_link, "name": "meadow.png", "type": "image/png"}],
        "recps": [lichen.feed, other.feed],
    }
    other.call("publishPrivate", content)
    lichen.wait_for({other.feed: 2}, SYNC_S_MAX)
    with httpx.Client(follow_redirects=True) as browser:
        origin = str(browser.get(lichen.open_web()).url.copy_with(path="/", query=None))[:-1]
        path = f"/private/{segment_of(other.feed)}"
        wait_until(lambda: "a meadow" in browser.get(origin + path).text)
        wait_until(lambda: 'alt="a meadow"' in browser.get(origin + path).text)
        got = browser.get(
            f"{origin}/blob/{segment_of(their_link[:52])}", params={"unbox": f"{key}.boxs"}
        )
        assert got.content == plain
        assert got.headers["content-type"] == "image/png"
        assert got.headers["cache-control"] == "no-store"

    # Ours, with a random key.
    file = tmp_path / "meadow.png"
    file.write_bytes(plain)
    attachment = lichen.call(
        "blobs.attach", {"path": str(file), "private": True, "description": "b"}
    )
    post = {"type": "post", "text": attachment["markdown"]}
    sent = lichen.call("private.publish", post, [other.feed])
    blob, _, unbox = attachment["link"].partition("?unbox=")
    lichen.push_blob(blob)
    other.wait_for({lichen.feed: 2}, SYNC_S_MAX)
    opened: dict[str, Any] = other.call("open", sent["key"])
    assert opened["value"]["content"]["text"] == f"![b]({attachment['link']})"
    other.want_blob(blob)
    wait_until(lambda: other.has_blob(blob), SYNC_S_MAX)
    seen = ask("unboxBlob", data=text(other.blob(blob)), key=unbox.removesuffix(".boxs"))
    assert Image.open(BytesIO(seen)).tobytes() == Image.open(BytesIO(plain)).tobytes()
    assert unbox != f"{text(hashlib.sha256(seen).digest())}.boxs"
