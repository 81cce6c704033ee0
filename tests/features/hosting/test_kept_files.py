"""The files of a street: what the host never evicts, and what frees a member's space."""

import asyncio
import os
import sys
import time
from concurrent.futures import Future
from types import SimpleNamespace
from typing import Any

import pytest
from home_notices import told_on_home
from hosts import Phone, Street

from lichen.features.hosting import api
from lichen.features.hosting.problems import hosting_problems
from lichen.feed.message import BlobId
from lichen.node.net import blob_uploads
from lichen.node.runtime.declared_settings import BLOB_QUOTA
from lichen.node.runtime.home import Hosted
from lichen.node.runtime.quota import uploaded_bytes
from lichen.node.runtime.service import Service
from lichen.store.store import Store
from lichen.words.words import DAY_S

pytestmark = [
    pytest.mark.slow,
    pytest.mark.anyio,
    pytest.mark.skipif(sys.platform == "win32", reason="Windows hosts nobody"),
]

SIZE = 10_000


async def upload(service: Service) -> BlobId:
    return await service.blobs.add(os.urandom(SIZE), is_shared=False)


async def send(service: Service, **content: Any) -> tuple[BlobId, Any]:
    """Publish a post with a new file, which no other peer has fetched, and return both."""
    blob = await upload(service)
    (message,) = await service.publish([{"type": "post", "text": f"![]({blob})", **content}])
    return blob, message


def deletion(message: Any, **content: Any) -> dict[str, Any]:
    kind = "drop-content-request"
    return {"type": kind, "hash": message.key, "sequence": message.sequence, **content}


async def arrive(street: Street, author: Service, *readers: Service) -> None:
    feed = author.keyring.id
    last = author.store.log.received(feed)
    await street.until(lambda: all(reader.store.log.received(feed) == last for reader in readers))


async def delete(street: Street, phone: Phone) -> None:
    await phone.move_out()
    await street.host.roster.delete(phone.member)


async def fill_cache(street: Street) -> None:
    """Have the host evict all that it may."""
    host = street.service
    cached = host.store.blobs.add(os.urandom(SIZE), SIZE)
    host.store.local.set_setting(BLOB_QUOTA.name, 100)

    async def is_evicted() -> bool:
        await host.blob_quota.evict()
        return host.blobs.size(cached) is None

    await street.until(is_evicted)


async def test_photos_outlast_their_uploader_and_a_full_cache(street: Street) -> None:
    bea, cy = await street.join("Bea"), await street.join("Cy")
    host = street.service
    (group,) = bea.service.groups.memberships.joined()
    chat = [bea.member.record.feed, cy.member.record.feed]
    in_circle, _ = await send(bea.service, recps=[group])
    direct, _ = await send(bea.service, recps=chat)
    unreadable, _ = await send(bea.service, recps=chat[:1])
    public, _ = await send(bea.service, type="about", about=chat[0])
    deleted, message = await send(bea.service, recps=chat)
    drafted = await upload(bea.service)
    await arrive(street, bea.service, host, cy.service)
    await street.until(street.host.roster.files.review)
    host.blobs.set_opened(deleted)
    await bea.service.publish([deletion(message, recps=chat)])
    latest, _ = await send(bea.service, recps=chat)
    await arrive(street, bea.service, host, cy.service)
    assert host.blobs.size(deleted)
    assert host.blobs.size(latest) is None
    assert "running out" not in str(hosting_problems(host))

    await delete(street, bea)
    await fill_cache(street)
    assert set(host.store.blobs.sizes()) == {in_circle, direct, unreadable, public, latest}
    assert host.blobs.size(drafted) is None
    await street.until(lambda: cy.service.blobs.want(direct))
    assert "running out" in str(hosting_problems(host))
    async with street.browser() as browser:
        assert "photos and files is running out" in await told_on_home(browser)


async def test_a_host_without_marks_waits_for_every_member(street: Street) -> None:
    """As after an update from 0.3.0, which deleted the uploader's folder and marked nothing."""
    bea, cy = await street.join("Bea"), await street.join("Cy")
    host = street.service
    photo, _ = await send(bea.service, recps=[bea.member.record.feed, cy.member.record.feed])
    await arrive(street, bea.service, cy.service)
    await delete(street, bea)
    host.blobs.set_mark(photo, None)
    host.store.local.set_setting(BLOB_QUOTA.name, 100)
    async with street.host.roster._shared.opening:
        await street.restart()
        await street.until(lambda: host.blob_quota.review_hosted)
        assert await host.blob_quota.evict() == 0
    await fill_cache(street)
    assert host.blobs.size(photo)


async def test_deleting_frees_space(street: Street) -> None:
    await street.ask(api.StartHosting(quota_bytes=10**6))
    bea = await street.join("Bea")
    (group,) = bea.service.groups.memberships.joined()

    async def attach() -> Any:
        files = {"files": ("a.bin", os.urandom(600_000))}
        return (await bea.http.post("/files", data={"in-public": "yes"}, files=files)).json()

    post = {"type": "post", "text": (await attach())["markdown"], "recps": [group]}
    (message,) = await bea.service.publish([post])
    assert "To free space, delete messages" in str(await attach())
    await bea.service.publish([deletion(message, recps=[group])])
    assert "markdown" in await attach()
    assert "To free space, delete messages" in await bea.reads("/account")


@pytest.fixture
async def member(open_peer: Any, author: Any, tmp_path: Any) -> Any:
    terms = Hosted(author(1).id, "Ana", "Bea", 10**6, tmp_path / "shared")
    async with open_peer("bea", hosted=terms, has_pubs=False, has_lan=False) as service:
        yield service


def skip_days(monkeypatch: pytest.MonkeyPatch, days: float) -> None:
    clock = SimpleNamespace(time=lambda: time.time() + days * DAY_S)
    monkeypatch.setattr(blob_uploads, "time", clock)


async def released(service: Service, until: Any) -> set[BlobId]:
    await until(service.blob_quota.review_uploads)
    return set(filter(service.blobs.is_released, service.store.blobs.sizes()))


async def test_what_names_an_upload(
    member: Service, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    own = member.keyring.id
    edited, post = await send(member)
    twice, first = await send(member)
    added, unsent, drafted, sealed, in_article, offered = [await upload(member) for _ in range(6)]
    text = await member.blobs.add(f"![]({in_article})".encode())
    await member.publish(
        [
            {"type": "edit", "original": post.key, "text": f"![]({added})"},
            {"type": "post", "text": f"![]({twice}?unbox=x)", "recps": [own]},
            deletion(first),
            {"type": "blog", "blog": text},
            {"type": "anything", "deep": [{"image": offered}]},
        ]
    )
    member.store.local.drafts.save("new", f"![]({drafted})", 0)
    member.peer_for("").private.drafts.save("chat", {"text": f"![]({sealed})"}, 0)
    before = uploaded_bytes(member.context)
    skip_days(monkeypatch, 6)
    assert await released(member, until) == {edited}
    skip_days(monkeypatch, 400)
    assert await released(member, until) == {edited, unsent}
    assert uploaded_bytes(member.context) == before - 2 * SIZE

    member.store.local.drafts.drop("new")
    skip_days(monkeypatch, 0)  # the clock is corrected
    assert await released(member, until) == {edited}
    skip_days(monkeypatch, 8)
    await member.publish([{"type": "post", "text": f"![]({edited})"}])
    assert await released(member, until) == {unsent, drafted}
    monkeypatch.setattr("lichen.node.runtime.limits.CACHED_BLOB_BYTES_MAX", 0)
    await member.blob_quota.evict()
    assert member.store.blobs.count == 7


async def test_unreadable_messages_release_nothing(
    member: Service, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo, first = await send(member)
    await member.publish([deletion(first)])
    group = await member.peer_for("").groups.create()
    await member.publish([{"type": "post", "text": f"![]({photo})", "recps": [group.id]}])
    assert not await released(member, until)

    member.blob_quota.names._readable = 0
    with monkeypatch.context() as patched:
        patched.setattr(member.keyring.__class__, "unseal", lambda *_: None)
        await asyncio.wrap_future(member.store.rebuild(["late_private_file_names"]))
        assert not await released(member, until)

    is_waited_for = Future[None]()  # as if the rebuild began just after the wait
    is_waited_for.set_result(None)
    monkeypatch.setattr(Store, "wait_folded", lambda *_: is_waited_for)
    member.store.hold_folding()
    await asyncio.wrap_future(member.store.rebuild(["late_private_file_names"]))
    assert await member.blob_quota.review_uploads() is None
