"""Bundles between two data folders: what is written, what is imported, and broken files."""

import asyncio
import gzip
import hashlib
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.features.offline.formats import BrokenBundleError, read_head, read_pieces
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.errors import ApiError

pytestmark = pytest.mark.slow


PICTURE = random.Random(1).randbytes(20_000)


def contact(feed: str, kind: str = "following") -> dict[str, Any]:
    return {"type": "contact", "contact": feed, kind: True}


class Trip:
    """A maker, a reader who follows them, and the files between them."""

    def __init__(self, maker: Any, reader: Any, folder: Path) -> None:
        self.maker = maker
        self.reader = reader
        self.clock = folder / "clock"
        self.bundle = folder / "bundle"

    async def run(self, who: Any, method: str, **options: Any) -> Any:
        request = {"path": str(self.bundle), **options}
        return [record async for record in OfflineClient(who).source(f"lichen.{method}", request)][
            -1
        ]

    async def make(self, **options: Any) -> Any:
        request: Any = {"path": str(self.clock), "force": True}
        await OfflineClient(self.reader).call("lichen.makeClock", request)
        return await self.run(
            self.maker, "makeBundle", clock=str(self.clock), force=True, **options
        )

    async def read(self) -> Any:
        return await self.run(self.reader, "readBundle")

    async def post(self, data: bytes, **more: Any) -> Any:
        blob = await self.maker.blobs.add(data)
        await self.maker.publish([{"type": "post", "text": f"look ![]({blob})", **more}])
        return blob

    def alter(self, change: Callable[[bytes], bytes]) -> None:
        self.bundle.write_bytes(gzip.compress(change(gzip.decompress(self.bundle.read_bytes()))))


@pytest.fixture
def travel(open_peer: Any, tmp_path: Path) -> Any:
    async def play(scene: Any) -> None:
        async with (
            open_peer("maker", listens=False) as maker,
            open_peer("reader", listens=False, hops=2) as reader,
        ):
            await reader.publish([contact(maker.keyring.id)])
            await scene(Trip(maker, reader, tmp_path))

    return lambda scene: asyncio.run(play(scene))


@pytest.mark.main_path("offline")
def test_one_trip_brings_all_within_hops_and_blocks(travel: Any, author: Any) -> None:
    async def scene(trip: Trip) -> None:
        people = near, far, hostile, blocked, blocked_later = [author(n) for n in range(1, 6)]
        near.write(1, contact(far.id))
        hostile.write(1, contact(trip.reader.keyring.id, "blocking"))
        for person in people:
            person.write(2)
            trip.maker.shell.ingested(trip.maker.store.ingest(person.after(0)).result(), None)
        await trip.maker.publish([contact(person.id) for person in people if person is not far])
        await trip.reader.publish([contact(blocked.id, "blocking"), contact(hostile.id)])
        assert (await trip.make())["feeds"] == 3
        await trip.reader.publish([contact(blocked_later.id, "blocking")])
        read = await trip.read()
        assert (read["accepted"], read["duplicates"], read["unwanted"]) == (7, 0, 2)
        assert [trip.reader.store.log.audited(person.id) for person in people] == [3, 0, 0, 0, 0]
        assert (await trip.read())["duplicates"] == 7
        assert (await trip.make())["messages"] == 0
        await trip.maker.publish([contact(trip.reader.keyring.id, "blocking")])
        with pytest.raises(ApiError, match="You block"):
            await trip.make()

    travel(scene)


def test_private_files_go_only_to_their_readers(travel: Any, author: Any) -> None:
    async def scene(trip: Trip) -> None:
        own = trip.maker.keyring.id
        secretly = author(1).id
        shared = await trip.post(b"for both", recps=[own, trip.reader.keyring.id])
        await trip.post(b"for one", recps=[own])
        await trip.maker.publish([contact(secretly, "blocking") | {"recps": [own]}])
        assert (await trip.make())["blobs"] == 1
        plain = gzip.decompress(trip.bundle.read_bytes())
        assert b"look ![]" not in plain
        assert secretly.encode() not in plain
        await trip.read()
        assert await trip.reader.blobs.read(shared) == b"for both"

    travel(scene)


def test_what_truncation_lost_comes_with_the_next_bundle(travel: Any) -> None:
    async def scene(trip: Trip) -> None:
        blob = await trip.post(PICTURE)
        await trip.make()
        trip.bundle.write_bytes(trip.bundle.read_bytes()[:-5000])
        with pytest.raises(ApiError, match="cut off") as raised:
            await trip.read()
        assert raised.value.slug == "partly-done"
        report = await trip.make()
        assert (report["messages"], report["blobs"]) == (0, 1)
        await trip.read()
        assert await trip.reader.blobs.read(blob) == PICTURE

    travel(scene)


def test_truncation_is_noticed_at_every_byte(travel: Any) -> None:
    async def scene(trip: Trip) -> None:
        await trip.post(b"small")
        await trip.make()
        whole = trip.bundle.read_bytes()
        for size in range(len(whole)):
            trip.bundle.write_bytes(whole[:size])
            with pytest.raises((ApiError, BrokenBundleError)):
                _ = read_head(trip.bundle), list(read_pieces(trip.bundle))

    travel(scene)


def test_altered_and_added_things_are_not_kept(travel: Any) -> None:
    async def scene(trip: Trip) -> None:
        await trip.post(b"a picture")
        await trip.maker.publish([{"type": "post", "text": text} for text in ("meet at 5", "bye")])
        await trip.make()
        added = f"{blob_id_from_bytes(hashlib.sha256(b'spam').digest())} 4\nspamend\n".encode()
        trip.alter(
            lambda data: data.replace(b"at 5", b"at 6").replace(b"a pic", b"a mix")[:-4] + added
        )
        read = await trip.read()
        assert (read["accepted"], read["refused"], read["blobsRefused"]) == (1, 2, 1)
        assert [rejection["sequence"] for rejection in read["rejected"]] == [2]
        assert trip.reader.store.blobs.count == 0

    travel(scene)


def test_a_bundle_for_somebody_else_or_another_network(travel: Any, open_peer: Any) -> None:
    async def scene(trip: Trip) -> None:
        for data in (b"first", b"second"):
            await trip.post(data)
            await trip.make(blobs=False)
            assert (await trip.read())["blobs"] == 0
        async with open_peer("third", listens=False) as third:
            await third.publish([contact(trip.maker.keyring.id)])
            with pytest.raises(ApiError, match="somebody else"):
                await trip.run(third, "readBundle")
            read = await trip.run(third, "readBundle", force=True)
            assert (read["accepted"], read["gaps"]) == (0, 1)
        async with open_peer("abroad", listens=False, network_key=bytes(32)) as abroad:
            with pytest.raises(ApiError, match="another network"):
                await trip.run(abroad, "readBundle", force=True)

    travel(scene)


def test_a_bundle_that_is_given_up_leaves_no_file(travel: Any) -> None:
    async def scene(trip: Trip) -> None:
        await trip.post(PICTURE)
        request: Any = {"path": str(trip.bundle), "recipient": trip.reader.keyring.id}
        steps: Any = OfflineClient(trip.maker).source("lichen.makeBundle", request)
        await anext(steps)
        await steps.aclose()
        assert {path.name for path in trip.bundle.parent.iterdir()} == {"maker", "reader"}

    travel(scene)


def test_a_large_file_is_taken_by_a_reader_with_a_raised_limit(
    open_peer: Any, tmp_path: Path
) -> None:
    async def scene() -> None:
        async with open_peer("maker", listens=False, blob_limit=6) as maker:
            async with open_peer("reader", listens=False) as reader:
                await reader.publish([contact(maker.keyring.id)])
                trip = Trip(maker, reader, tmp_path)
                large = await trip.post(bytes(5 << 20))
                await trip.post(PICTURE)
                assert (await trip.make())["blobs"] == 2
                read = await trip.read()
                assert (read["blobs"], read["blobsTooLarge"]) == (1, 1)
            async with open_peer("reader", listens=False, blob_limit=6) as trip.reader:
                await trip.read()
                assert trip.reader.blobs.size(large) == 5 << 20

    asyncio.run(scene())
