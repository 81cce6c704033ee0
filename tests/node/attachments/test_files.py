"""Attachments: links, keys, names, limits, and files with a false type."""

import asyncio
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from io import BytesIO
from typing import Any

import pytest
from PIL import Image
from recordings import PLACE, box, mp4

from lichen.feed.boxes.blobs import PLAIN_BYTES_MAX
from lichen.feed.boxes.links import parse_unbox_link
from lichen.feed.media_types import has_location, media_type
from lichen.feed.message import BlobId
from lichen.node.attachments.files import (
    Attachment,
    attach,
    attach_files,
    describe,
    file_mentions,
    open_file,
    share_files,
    undescribed,
)
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload, Visit
from lichen.node.net.blobs import BYTES_MAX
from lichen.node.runtime.service import Service
from lichen.words import words_for

pytestmark = pytest.mark.slow


OpenPeer = Callable[..., AbstractAsyncContextManager[Service]]
ID = f"&{'A' * 43}=.sha256"


def saved(image: Image.Image, kind: str, **more: Any) -> bytes:
    out = BytesIO()
    image.save(out, kind, **more)
    return out.getvalue()


def with_peer(open_peer: OpenPeer, scene: Callable[[Service], Any]) -> Any:
    async def run() -> Any:
        async with open_peer(listens=False) as service:
            return await scene(service)

    return asyncio.run(run())


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (b"\x89PNG\r\n\x1a\n", "image/png"),
        (b"RIFF1234WEBPVP8 ", "image/webp"),
        (b"RIFF1234WAVEfmt ", "audio/wav"),
        (b"\xff\xfb\x90\x00", "audio/mpeg"),
        (b"OggS" + bytes(24) + b"OpusHead", "audio/ogg"),
        (b"OggS" + bytes(24) + b"\x80theora", "video/ogg"),
        (b"\x1aE\xdf\xa3 webm A_OPUS", "audio/webm"),
        (b"\x1aE\xdf\xa3 webm A_OPUS V_VP9", "video/webm"),
        (b"\0\0\0 ftypisom", "video/mp4"),
        (b"\0\0\0 ftypM4A ", "audio/mp4"),
        (mp4(b"soun"), "audio/mp4"),
        (mp4(b"soun", brand=b"qt  "), "audio/mp4"),
        (mp4(b"soun", brand=b"3gp4"), "audio/3gpp"),
        (mp4(b"soun", b"vide"), "video/mp4"),
        (b"\xff\xf1\x60\x40", "audio/aac"),
        (b"#!AMR\n", "audio/amr"),
        (b"\x1aE\xdf\xa3 webm A_OPUS \x81V_\x07", "audio/webm"),
        (b"\0\0\0 ftypheic", "application/octet-stream"),
        (b"<svg xmlns='http://www.w3.org/2000/svg'/>", "application/octet-stream"),
        (b"<html><script>alert(1)</script>", "application/octet-stream"),
        (b"", "application/octet-stream"),
        (b"\xff", "application/octet-stream"),
    ],
    ids=lambda value: repr(value[:30]),
)
def test_the_type_is_guessed_from_the_bytes(data: bytes, kind: str) -> None:
    assert media_type(data) == kind


@pytest.mark.parametrize(
    ("name", "markdown"),
    [
        ("plan.pdf", f"[plan.pdf]({ID})"),
        ("a]( &x)[b`*.pdf", f"[a\\]( &x)\\[b\\`\\*.pdf]({ID})"),
        ("line\nbreak\u202egpj.exe", f"[line breakgpj.exe]({ID})"),
        ("C:\\photos\\plan.pdf", f"[plan.pdf]({ID})"),
        ("", f"[file]({ID})"),
    ],
)
def test_odd_names_end_no_link(open_peer: OpenPeer, name: str, markdown: str) -> None:
    async def scene(service: Service) -> Attachment:
        return await attach(service.peer_for(""), Upload(name, b"%PDF-1"), is_private=False)

    attachment = with_peer(open_peer, scene)
    assert attachment.markdown().replace(attachment.link, ID) == markdown


def test_a_file_is_signed_and_saved_with_its_name_and_ending(open_peer: OpenPeer) -> None:
    odd = ["__init__.py", "a_b_.txt", "~~a~~.txt", "R&amp;D.txt", "<a@b.example>.eml"]
    cases = [
        *((name, "", name) for name in odd),
        ("plan.pdf", "The *plan*", "The *plan* - plan.pdf"),
        ("plan.pdf", "plan.pdf", "plan.pdf"),
        ("x" * 200 + ".tar.gz", "", f"{'x' * 79}…{'x' * 13}.tar.gz"),
    ]

    async def scene(service: Service) -> None:
        peer = service.peer_for("")
        for data in (b"text", b"\xff\xf1 sound"):
            for name, description, label in cases:
                attachment = await attach(peer, Upload(name, data), is_private=False)
                assert file_mentions(peer.blobs, attachment.markdown(description)) == [
                    {
                        "link": attachment.link,
                        "name": label,
                        "type": attachment.type,
                        "size": len(data),
                    }
                ]

    with_peer(open_peer, scene)


@pytest.mark.parametrize("is_private", [False, True])
def test_a_voice_note_is_sound_although_only_its_end_says_so(
    open_peer: OpenPeer, is_private: bool
) -> None:
    async def scene(service: Service) -> None:
        peer = service.peer_for("")
        note = mp4(b"soun")
        attachment = await attach(peer, Upload("note.m4a", note), is_private=is_private)
        assert attachment.markdown().startswith("![audio:note.m4a](")
        (mention,) = file_mentions(peer.blobs, attachment.markdown())
        assert isinstance(mention, dict)
        assert (mention["type"], mention["size"]) == ("audio/mp4", len(note))

    with_peer(open_peer, scene)


def test_a_location_is_found_only_where_a_recording_is_described() -> None:
    apple = box(b"meta", box(b"mdta", b"com.apple.quicktime.location.ISO6709"))
    for beside in (PLACE, apple, box(b"udta", box(b"loci", bytes(20)))):
        film = mp4(b"vide", beside=beside)
        assert has_location(film)
        assert not any(has_location(film[:end]) for end in range(40))
    assert has_location(b"\x1aE\xdf\xa3 V_VP9 \x45\xa3\x88LOCATION")
    assert not has_location(mp4(b"vide"))
    assert not has_location(b"A text on GPSLatitude")


def test_a_public_picture_is_small_plain_and_kept_quiet_until_it_is_shared(
    open_peer: OpenPeer,
) -> None:
    exif = Image.Exif()
    exif[0x010F] = "hidden maker"
    photo = saved(Image.new("RGB", (3000, 1500), "red"), "JPEG", exif=exif)

    async def scene(service: Service) -> None:
        peer = service.peer_for("")
        attachment = await attach(peer, Upload("IMG_2024.jpg", photo), is_private=False)
        data = await peer.blobs.read(BlobId(attachment.link))
        assert data is not None
        assert b"hidden" not in data
        assert Image.open(BytesIO(data)).size == (1600, 800)
        assert service.store.local.pushes() == {}
        text = attachment.markdown("Our [new] oven")
        assert file_mentions(peer.blobs, text) == [
            {
                "link": attachment.link,
                "name": "Our [new] oven",
                "type": "image/jpeg",
                "size": len(data),
            }
        ]
        share_files(peer.blobs, text)
        assert set(service.shell.core._state.blobs.pushes) == {attachment.link}

    with_peer(open_peer, scene)


def test_a_private_file_has_a_random_key_and_says_its_type_when_opened(open_peer: OpenPeer) -> None:
    picture = saved(Image.new("RGB", (20, 10), "red"), "PNG")

    async def scene(service: Service) -> None:
        peer = service.peer_for("")
        files = [await attach(peer, Upload("a.png", picture), is_private=True) for _ in range(2)]
        first, second = (parse_unbox_link(file.link) for file in files)
        assert first is not None
        assert second is not None
        assert first.key != second.key
        assert first.target != second.target
        assert all(file.link.endswith(".boxs") for file in files)
        boxed = await peer.blobs.read(BlobId(first.target))
        assert boxed is not None
        unbox = files[0].link.partition("?unbox=")[2]
        opened = open_file(boxed, BlobId(first.target), unbox)
        assert opened is not None
        assert media_type(opened) == "image/png"
        assert open_file(boxed, BlobId(second.target), "x") is None
        (mention,) = file_mentions(peer.blobs, files[0].markdown("red"))
        assert mention == {
            "link": first.target,
            "query": {"unbox": unbox},
            "name": "red",
            "type": "image/png",
            "size": len(opened),
        }

    with_peer(open_peer, scene)


@pytest.mark.parametrize(("is_private", "most"), [(False, BYTES_MAX), (True, PLAIN_BYTES_MAX)])
def test_a_file_of_exactly_the_limit_and_one_byte_more(
    open_peer: OpenPeer, is_private: bool, most: int
) -> None:
    async def scene(service: Service) -> None:
        peer = service.peer_for("")
        attachment = await attach(peer, Upload("x", b"%PDF-".ljust(most)), is_private=is_private)
        (mention,) = file_mentions(peer.blobs, attachment.markdown())
        assert isinstance(mention, dict)
        assert mention["size"] == most
        assert mention["type"] == "application/pdf"
        with pytest.raises(ApiError, match="is too large"):
            await attach(peer, Upload("x", bytes(most + 1)), is_private=is_private)

    with_peer(open_peer, scene)


@pytest.mark.parametrize(
    ("data", "words"),
    [
        (b"", "is empty"),
        (b"\0\0\0\x18ftypheic" + bytes(100), "not a readable picture"),
        (b"\xff\x0a" + bytes(100), "JPEG XL"),
        (b"\xff\xd8\xff" + bytes(100), "not a readable picture"),
    ],
)
def test_what_cannot_be_shown_is_refused_with_a_next_step(
    open_peer: OpenPeer, data: bytes, words: str
) -> None:
    async def scene(service: Service) -> None:
        with pytest.raises(ApiError, match=words):
            await attach(service.peer_for(""), Upload("a.jpg", data), is_private=False)
        assert service.store.blobs.count == 0

    with_peer(open_peer, scene)


@pytest.mark.parametrize("data", [b"<html><script>alert(1)</script></html>", b"BMW, Audi, Opel"])
def test_a_file_that_lies_about_its_type_is_saved_not_shown(
    open_peer: OpenPeer, data: bytes
) -> None:
    async def scene(service: Service) -> Attachment:
        return await attach(service.peer_for(""), Upload("cat.jpg", data), is_private=False)

    attachment = with_peer(open_peer, scene)
    assert attachment.type == "application/octet-stream"
    assert attachment.markdown().startswith("[cat.jpg](")


def test_files_of_a_form_stand_below_its_text(open_peer: OpenPeer) -> None:
    async def scene(service: Service) -> None:
        picture = saved(Image.new("RGB", (9, 9)), "PNG")
        uploads = {
            "files": Upload("a.png", picture),
            "files 2": Upload("b.pdf", b"%PDF-"),
            "picture": Upload("c.png", picture),
        }
        form = {"text": "Look:\n"}
        visit = Visit(service.peer_for(""), words_for("en"), 0.0, form=form, uploads=uploads)
        written = await attach_files(visit, is_private=False)
        first, second, third = written.text.split("\n\n")
        assert written.has_new
        assert first == "Look:"
        assert second.startswith("![](&")
        assert third.startswith("[b.pdf](&")
        (link,) = undescribed(written.text)
        form = {"text": written.text, f"describe {link}": "a *square*", "describe x": "y"}
        again = await attach_files(Visit(visit.peer, visit.words, 0.0, form=form), is_private=False)
        assert not again.has_new
        assert f"![a \\*square\\*]({link})" in again.text
        assert undescribed(again.text) == []

    with_peer(open_peer, scene)


def test_a_description_fills_only_what_says_nothing_yet() -> None:
    text = f"![]({ID}) ![said]({ID})"
    assert describe(text, {f"describe {ID}": " two\nwords "}) == f"![two words]({ID}) ![said]({ID})"
    assert describe(text, {f"describe {ID}": " ", "describe ": "x"}) == text
