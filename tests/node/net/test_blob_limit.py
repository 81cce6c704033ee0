"""The setting ``blob_limit``: larger files are attached and fetched only if it is raised."""

import asyncio
from typing import Any

import pytest

from lichen.feed.message import BlobId
from lichen.node.attachments.files import attach, open_file
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload

pytestmark = pytest.mark.slow


LARGE = b"PK\3\4" + bytes(5 << 20)


@pytest.mark.parametrize("is_private", [False, True])
def test_a_large_file_reaches_only_a_friend_with_a_raised_limit(
    open_peer: Any, link_up: Any, is_private: bool
) -> None:
    async def scene() -> None:
        async with (
            open_peer("anna", blob_limit=6) as anna,
            open_peer("bert", blob_limit=6) as bert,
            open_peer("cleo") as cleo,
        ):
            upload = Upload("large.zip", LARGE)
            with pytest.raises(ApiError, match=r"the limit is 5\.\d MB") as raised:
                await attach(cleo.peer_for(""), upload, is_private=is_private)
            assert "blob_limit" in str(raised.value.hint)
            attachment = await attach(anna.peer_for(""), upload, is_private=is_private)
            link, _, key = attachment.link.partition("?unbox=")
            blob, small = BlobId(link), await anna.blobs.add(b"small")
            anna.blobs.share(blob)
            for friend in (bert, cleo):
                for follower, followed in ((anna, friend), (friend, anna)):
                    follow = {"type": "contact", "contact": followed.keyring.id, "following": True}
                    await follower.publish([follow])
                await link_up(friend, anna)
                friend.blobs.want(blob)
            await asyncio.wait_for(bert.blobs.wait(blob), 30)
            data = await bert.blobs.read(blob)
            assert (open_file(data, blob, key) if is_private else data) == LARGE
            await asyncio.wait_for(cleo.blobs.wait(small), 30)
            assert cleo.blobs.size(blob) is None

    asyncio.run(scene())


def test_a_raised_limit_is_a_limit(open_peer: Any) -> None:
    async def scene() -> None:
        async with open_peer(listens=False, blob_limit=6) as peer:
            await peer.blobs.add(bytes((6 << 20) - 1))
            with pytest.raises(ApiError, match=f"at most {(6 << 20) - 1}"):
                await peer.blobs.add(bytes(6 << 20))

    asyncio.run(scene())
