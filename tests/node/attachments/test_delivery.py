"""Public and private pictures in messages reach another peer."""

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from io import BytesIO
from typing import Any

from PIL import Image

from lichen.feed.message import BlobId
from lichen.node.attachments.files import attach, file_mentions, open_file, share_files
from lichen.node.interface.page import Upload
from lichen.node.runtime.service import Service

OpenPeer = Callable[..., AbstractAsyncContextManager[Service]]


def picture() -> bytes:
    out = BytesIO()
    Image.new("RGB", (50, 40), "red").save(out, "PNG")
    return out.getvalue()


def test_a_public_and_an_encrypted_picture_arrive(
    open_peer: OpenPeer, link_up: Any, until: Any
) -> None:
    async def run() -> None:
        async with open_peer("anna") as anna, open_peer("bert") as bert:
            for follower, followed in ((anna, bert), (bert, anna)):
                follow = {"type": "contact", "contact": followed.keyring.id, "following": True}
                await follower.publish([follow])
            await link_up(anna, bert)
            peer = anna.peer_for("")
            reader = bert.peer_for("")

            attachment = await attach(peer, Upload("a.png", picture()), is_private=False)
            hidden = await attach(peer, Upload("a.png", picture()), is_private=True)
            text = attachment.markdown("red")
            secret = hidden.markdown("red")
            assert bert.store.blobs.count == 0
            mentions = file_mentions(peer.blobs, text)
            await peer.publish([{"type": "post", "text": text, "mentions": mentions}])
            sent = await peer.private.publish({"type": "post", "text": secret}, [reader.id])
            share_files(peer.blobs, text)
            share_files(peer.blobs, secret)

            await until(lambda: reader.blobs.size(BlobId(attachment.link)) == attachment.size)
            data = await reader.blobs.read(BlobId(attachment.link))
            assert data is not None
            assert data.startswith(b"\x89PNG")
            opened = await until(lambda: reader.private.get(sent.key))
            link = str(opened.content["text"]).partition("](")[2].rstrip(")")
            blob, _, unbox = link.partition("?unbox=")
            boxed = await until(lambda: reader.blobs.read(BlobId(blob)))
            assert open_file(boxed, BlobId(blob), unbox) == data
            assert b"\x89PNG\r\n" not in boxed

    asyncio.run(run())
