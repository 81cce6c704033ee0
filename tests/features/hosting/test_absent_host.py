"""A host who leaves the circle or moves to a new identity: the warnings, members and poster."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest
from hosts import Phone, Street, open_street, own_browser, reopen_street, text_of

from lichen.api.client import OfflineClient
from lichen.features.hosting import api, records
from lichen.features.hosting.saved import SITE_FILE
from lichen.features.https.files import save
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.features.recovery.move_texts import fate_of_hosting
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def call_as(phone: Phone, method: str, **members: Any) -> Any:
    return await OfflineClient(phone.service).call(method, members)


async def run(lichen: Any, street: Street, *arguments: str) -> Any:
    return await asyncio.to_thread(lichen, "--home", str(street.service.home.directory), *arguments)


async def has_steward(street: Street, phone: Phone) -> bool:
    circle = await call_as(phone, "circles.get", circle=street.circle)
    return bool(circle["steward"] == phone.member.record.feed)


async def takes_requests(street: Street, phone: Phone) -> bool:
    return "Your name" in await phone.reads(street.link)


async def test_leaving_and_coming_back(street: Street, lichen: Any) -> None:
    bea = await street.join("Bea")
    visitor = await street.phone()
    await street.call("circles.handOver", {"circle": street.circle, "to": bea.member.record.feed})
    settings = f"/circles/{segment_of(street.circle)}/settings"
    async with own_browser(street.service) as browser:
        assert "whom you host stay" in text_of(await browser.get(settings))
    assert "whom you host" not in await bea.reads(settings)

    left = await run(lichen, street, "circle", "leave", "mill", "--json")
    assert (left.code, "until you are in it again" in left.err) == (0, True)
    assert "no longer in this circle" in await visitor.reads(street.link)
    assert "does not work" in await visitor.reads(street.link[:-1])
    await visitor.sends(street.link, name="Cem")
    assert len(street.host.roster.all()) == 1
    assert "Mill Lane" in await bea.reads("/")

    async def is_back() -> bool:
        await call_as(bea, "circles.admit", circle=street.circle, everybody=True)
        return await takes_requests(street, visitor)

    await street.until(lambda: has_steward(street, bea))
    await street.call("circles.join", {"circle": street.circle})
    await street.until(is_back)
    left = await run(lichen, street, "group", "leave", "Mill Lane", "--for-good")
    assert (left.code, "needs another host" in left.err) == (0, True)
    assert "no longer in this circle" in await visitor.reads(street.link)


async def test_the_poster_outlasts_a_new_identity(
    open_peer: Any, until: Any, tmp_path: Path, lichen: Any
) -> None:
    async with open_street(open_peer, until, tmp_path) as old:
        bea = await old.join("Bea")
        for flags in (["--dry-run"], ["--json"]):
            ended = await run(lichen, old, "identity", "move", *flags)
            assert "wait, work again" in ended.out + ended.err
        async with own_browser(old.service) as browser:
            assert "stay signed in" in text_of(await browser.get("/recovery/move"))
        preview = await old.ask(PreviewMove())
        await old.ask(Move(digest=preview.digest, heirs={old.circle: bea.member.record.feed}))
    async with reopen_street(open_peer, old, "Ana") as new:
        bea = await new.phone_of(bea)
        visitor = await new.phone()
        assert "Mill Lane" in await bea.reads("/")
        assert "has a new identity" in await visitor.reads(new.link)
        await until(lambda: has_steward(new, bea))
        for peer, followed in (new.service, old.service), (bea.service, new.service):
            follow = {"type": "contact", "contact": followed.keyring.id, "following": True}
            await peer.publish([follow])
        graph = bea.service.shell.core.graph
        await until(lambda: graph.edges(new.service.keyring.id))
        await call_as(bea, "circles.invite", circle=new.circle, people=[new.service.keyring.id])
        await until(lambda: new.call("groups.invitations"))
        await new.call("groups.acceptCircle", {"circle": "Mill", "anyway": True})
        keys = {"person": new.service.keyring.id, "old": old.service.keyring.id}

        async def waits() -> bool:
            applicants = (await call_as(bea, "circles.get", circle=new.circle))["applicants"]
            return [applicant["mayReplace"] for applicant in applicants] == [keys["old"]]

        await until(waits)
        await call_as(bea, "circles.replace", circle=new.circle, **keys)

        async def is_member() -> bool:
            circle = await new.call("circles.get", {"circle": new.circle})
            return new.service.keyring.id in circle["members"]

        await until(is_member)
        assert "has a new identity" in await visitor.reads(new.link)
        assert (await new.ask(api.HostPoster(new.circle))).link != new.link
        await visitor.sends(new.link, name="Cem")
        await until(lambda: OfflineClient(bea.service).call("poster.requests", new.circle))


async def test_a_lent_name_is_said_to_end(open_peer: Any) -> None:
    async with open_peer(listens=False) as service:
        assert (await PreviewMove().call(OfflineClient(service))).hosting is None
        records.save_terms(service.home.directory, records.Terms())
        site = {"address": {"name": "ana"}, "host": "ana.room.test", "port": 443}
        save(service.home.directory / SITE_FILE, json.dumps(site).encode())
        preview = await PreviewMove().call(OfflineClient(service))
    assert "https://ana.room.test closes for good" in fate_of_hosting(preview.hosting)[0]
