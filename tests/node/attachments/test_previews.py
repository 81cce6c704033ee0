"""Previews look like their pictures, share a process, and never keep a picture from being shown."""

import asyncio
import sys
from io import BytesIO
from pathlib import Path

import pytest
from PIL import Image

from lichen.feed.message import BlobId
from lichen.node.attachments import previews
from lichen.node.attachments.preview_sizes import FACE, PICTURE, PreviewSize
from lichen.node.attachments.previewer import make_preview
from lichen.node.attachments.scaler import save
from lichen.node.runtime.turns import for_member

BLOB = BlobId(f"&{'A' * 43}=.sha256")
COUNTER = """
import sys, time
count = 0
while header := sys.stdin.buffer.read(12):
    data = sys.stdin.buffer.read(int.from_bytes(header[:4]))
    assert data != b"crash"
    time.sleep(600 * data.startswith(b"slow"))
    count += 1
    sys.stdout.buffer.write(bytes([0, 0, 0, 1]) + b"%d" % count)
    sys.stdout.buffer.flush()
"""
"""Answers with the number of pictures that it has had."""


@pytest.fixture
def counter(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(previews, "COMMAND", (sys.executable, "-S", "-c", COUNTER))


async def ask(picture: bytes, member: str = "bea") -> bytes:
    with for_member(Path(member)):
        return await previews.preview_of(BLOB, picture, PreviewSize(1, 1))


def answers(pictures: bytes) -> bytes:
    async def in_turn() -> bytes:
        return b" ".join([await ask(picture) for picture in pictures.split()])

    return asyncio.run(in_turn())


def test_a_tall_picture_stays_readable_unless_it_is_a_face() -> None:
    data = save(Image.effect_noise((800, 2400), 9), "JPEG", quality=90)
    assert Image.open(BytesIO(make_preview(data, PICTURE))).size == (720, 2160)
    assert Image.open(BytesIO(make_preview(data, FACE))).size == (111, 333)


def test_transparency_and_animation_are_kept() -> None:
    image = Image.effect_noise((200, 200), 30)
    moving = save(image, "GIF", save_all=True, append_images=[image.rotate(90)])
    assert make_preview(moving, FACE) == b""
    image.putalpha(90)
    preview = Image.open(BytesIO(make_preview(save(image, "PNG"), FACE)))
    assert preview.getchannel("A").getextrema() == (90, 90)


@pytest.mark.parametrize("limit", ["CACHED_BYTES_MAX", "CACHED_MAX"])
def test_one_process_serves_many_and_the_last_used_are_kept(
    counter: None, limit: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(previews, limit, 2)
    monkeypatch.setattr(previews, "PREVIEWS_PER_PROCESS_MAX", 4)
    assert answers(b"aa bb aa cc aa bb dd") == b"1 2 1 3 1 4 1"


def test_a_picture_that_ends_the_process_is_sent_whole_and_not_tried_again(counter: None) -> None:
    assert answers(b"aa crash bb crash cc") == b"1 crash 1 crash 2"


def test_a_slow_picture_is_sent_whole(counter: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(previews, "PREVIEW_S_MAX", 0)
    assert answers(b"slow") == b"slow"


def test_one_members_slow_pictures_delay_nobody_else(counter: None) -> None:
    async def scene() -> None:
        slow = [asyncio.create_task(ask(b"slow %d" % number, "eve")) for number in range(3)]
        assert [await ask(b"aa"), await ask(b"bb")] == [b"1", b"2"]
        assert not any(task.done() for task in slow)

    asyncio.run(scene())
