"""The items of a member's outbox, as the peer sees them."""

import asyncio
import itertools
import re
import shutil
import uuid
from pathlib import Path
from typing import Any
from urllib.parse import unquote

import apsw
import pytest
from hosts import Phone, Street
from saved_hosts import BEA, SavedHost, opened, posts

from lichen.appkit.chat import saved_drafts
from lichen.apps.circles import api
from lichen.feed.refs import blob_id_from_bytes
from lichen.node.attachments.files import attach
from lichen.node.errors import ApiError
from lichen.node.interface.page import Upload
from lichen.sdk.web import segment_of
from lichen.store.log import item_receipts, writer

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


class Outbox:
    """The outbox of one browser."""

    def __init__(self, phone: Phone) -> None:
        self._phone = phone
        self._id = uuid.uuid4()
        self._numbers = itertools.count()

    def queue(self, path: str, **form: str) -> dict[str, Any]:
        order = f"{self._id}.{next(self._numbers)}"
        headers = {"outbox-item": str(uuid.uuid4()), "outbox-order": order}
        return {"url": path, "data": form, "headers": headers}

    async def tap(self, card: str, **form: str) -> dict[str, Any]:
        response = await self._phone.http.get(card)
        assert response.is_success, response.text
        (seen,) = re.findall('data-replaces="(.*?)"', response.text)
        return self.queue(card, **form, **{"outbox-replaces": seen})

    async def send(self, item: dict[str, Any], epoch: str = "") -> str:
        """Return the result, followed by any reason."""
        headers = item["headers"] | ({"outbox-epoch": epoch} if epoch else {})
        outcome = (await self._phone.http.post(**item | {"headers": headers})).headers
        return f"{outcome['outbox-result']} {unquote(outcome.get('outbox-reason', ''))}".strip()

    async def epoch(self) -> str:
        return (await self._phone.http.head("/-/poll")).headers["outbox-epoch"]


def posts_of(phone: Phone) -> list[Any]:
    peer = phone.service.peer_for("")
    own = (peer.log.at(peer.id, n + 1) for n in range(peer.log.received(peer.id)))
    opened = (peer.private.get(message.key) for message in own if message)
    return [message for message in opened if message and message.content["type"] == "post"]


async def join(street: Street) -> tuple[Phone, str]:
    """Return a new member's phone, and the path of the street's chat."""
    bea = await street.join("Bea")
    peer = bea.service.peer_for("")
    await street.until(peer.circles.joined)
    group = peer.groups.get(peer.circles.joined()[0].group)
    return bea, f"/groups/{segment_of(group.root)}"


async def test_a_message_is_published_once(street: Street, monkeypatch: pytest.MonkeyPatch) -> None:
    bea, chat = await join(street)
    outbox = Outbox(bea)
    epoch = await outbox.epoch()
    form = {"text": "okay!", "since": "0", "once": "same", "draft": "same"}
    first, second, third = (outbox.queue(chat, **form) for _ in range(3))
    assert await asyncio.gather(outbox.send(first), outbox.send(first)) == ["done", "done"]
    await street.restart()
    await street.until(lambda: bea.member.service)
    assert await outbox.send(first, epoch) == await outbox.send(first, "earlier") == "done"
    assert (await outbox.send(second, "earlier")).startswith("doubtful This may have been sent")
    assert len(posts_of(bea)) == 1
    assert await outbox.send(second, epoch) == "done"
    assert len(posts_of(bea)) == 2

    def fill_disk(*_args: object) -> None:
        raise apsw.FullError

    async def hold(_request: object) -> None:
        raise ApiError("refused", "On hold")

    for target, name, obstacle, reason in [
        (bea.service.store, "_is_copy", True, "cop"),
        (bea.member, "refresh", hold, "On hold"),
        (writer, "write_receipts", fill_disk, "full"),
    ]:
        with monkeypatch.context() as patch:
            patch.setattr(target, name, obstacle)
            assert re.match(f"later .*{reason}", await outbox.send(third))
            assert await outbox.send(first) == "done"
    lost = f"![]({blob_id_from_bytes(bytes(32))}?unbox={'A' * 43}=.boxs)"
    for item, reason in [
        (outbox.queue(chat, text="x" * 9000, draft="long"), "too long"),
        (outbox.queue(chat, text="", attached=lost), "Attach it again"),
        (outbox.queue("/nowhere"), "does not exist"),
        (third | {"headers": {"outbox-item": "x" * 65}}, "could not be read"),
    ]:
        assert re.match(f"refused .*{reason}", await outbox.send(item))
    assert len(posts_of(bea)) == 2
    assert not [*saved_drafts(bea.service.peer_for("groups"), "group")]

    monkeypatch.setattr(item_receipts, "RECEIPTS_MAX", 2)
    assert await outbox.send(third, epoch) == await outbox.send(third, epoch) == "done"
    assert (await outbox.send(first, epoch)).startswith("doubtful")
    assert len(posts_of(bea)) == 3


async def test_an_old_tap_never_replaces_a_newer_answer(street: Street) -> None:
    bea, _chat = await join(street)
    phone = Outbox(bea)
    laptop = Outbox(bea)

    async def has_card() -> bool:
        """A question is stored before it is indexed, and a page waits only briefly for that."""
        return (await bea.http.get(card)).is_success

    for kind, options, field in [
        ("date", ["2099-05-17", "2099-05-18", "2099-05-19", "2099-05-20"], "add"),
        ("sign-up", ["Tea = 2", "Cake = 2", "Chairs = 2", "Music = 2"], "add"),
        ("pledge", ["5", "6", "7", "8"], "choice"),
        ("choice", ["Red", "Green", "Blue", "Pink"], "choice"),
    ]:
        asking = api.Ask(kind=kind, title=kind, options=options, circle=street.circle)
        key = (await street.ask(asking)).id
        card = f"/questions/{segment_of(key)}/card"
        await street.until(has_card)
        first, overtaken, third = [await phone.tap(card, **{field: choice}) for choice in "012"]
        assert await phone.send(first) == await phone.send(third) == "done"
        assert "refused Another answer of yours" in await phone.send(overtaken)
        old = await phone.tap(card, **({"choice": "1"} if kind == "choice" else {"drop": "2"}))
        assert await laptop.send(await laptop.tap(card, **{field: "3"})) == "done"
        assert "refused Another answer of yours" in await phone.send(old)
        assert await phone.send(first) == "done"
        pressed = re.findall(r'"(\d)"\s+aria-pressed="true"', (await bea.http.get(card)).text)
        assert pressed == (["0", "2", "3"] if field == "add" else ["3"])
    late = await phone.tap(card, choice="0")
    closing = (await street.ask(api.ClosePoll(key, anyway=True))).messages[-1]
    await street.until(lambda: bea.service.store.log.get(closing))
    assert await phone.send(late) == "refused This question is closed."


async def test_an_amount_that_completes_a_pledge_waits_for_its_confirmation(street: Street) -> None:
    bea, _chat = await join(street)
    phone = Outbox(bea)
    asking = api.Ask(kind="pledge", title="Roof", options=["200"], unit="h", circle=street.circle)
    card = f"/questions/{segment_of((await street.ask(asking)).id)}/card"

    async def has_card() -> bool:
        return (await bea.http.get(card)).is_success

    await street.until(has_card)
    slip = await phone.tap(card, choice="0", amount="250")
    assert (await phone.send(slip)).startswith("refused This amount completes the pledge.")
    meant = await phone.tap(card, choice="0", amount="250", confirmed="250")
    assert await phone.send(meant) == "done"


async def test_many_files_are_sent_as_several_messages(street: Street) -> None:
    bea, group = await join(street)
    peer = bea.service.peer_for("")
    files = [await attach(peer, Upload(f"{n}.txt", b"x"), is_private=True) for n in range(20)]
    links = [file.markdown() for file in files]
    outbox = Outbox(bea)
    conversation = f"/private/{segment_of(street.service.keyring.id)}"
    for chat, text in (group, "The party"), (conversation, "long " * 900 + "end"):
        await bea.sends(chat, text="Any photos?")
        before = posts_of(bea)
        form = {"text": text, "attached": " ".join(links), "answers": before[-1].stored.key}
        item = outbox.queue(chat, **form)
        for _ in range(2):
            if chat == group:
                assert await outbox.send(item) == "done"
            else:
                await bea.sends(chat, since="0", **form)
        first, *others = [post.content for post in posts_of(bea)[len(before) :]]
        texts = [content["text"] for content in (first, *others)]
        assert "\n\n".join(texts) == "\n\n".join([text, *links])
        assert first["quote"] == form["answers"]
        assert {content.get("quote") for content in others} == {None}
        assert re.findall(r"(\d+)\.txt", await bea.reads(chat)) == [*map(str, range(20))]
    many = " ".join(f"![]({blob_id_from_bytes(bytes([n]) * 32)})" for n in range(101))
    assert "at most 100 files" in await bea.sends(group, text="", attached=many)


async def test_a_restore_or_a_copy_has_another_epoch(saved: SavedHost, tmp_path: Path) -> None:
    async def epoch_of(folder: Path) -> str:
        async with opened(folder) as service:
            return service.store.local.epoch()

    epochs = [await epoch_of(saved.home), await epoch_of(saved.bea)]
    async with opened(saved.bea) as bea:
        await bea.publish(posts(1))
    async with opened(saved.home) as host:
        assert await saved.back_up(host) is None
        assert host.store.local.epoch() == epochs[0]
    assert saved.restore()["Bea"] == ("active", 2)
    epochs += [await epoch_of(saved.new), await epoch_of(saved.new / "members" / saved.bea.name)]
    saved.restore(BEA)
    epochs.append(await epoch_of(saved.new))
    epochs.append(await epoch_of(shutil.copytree(saved.home, tmp_path / "copy")))
    assert len({*epochs}) == len(epochs)
