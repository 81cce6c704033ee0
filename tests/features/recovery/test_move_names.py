"""A move to a new identity keeps the names in private circles, and how those find the owner."""

import asyncio
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.node.net.lan import saved_choice
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.store.local import BEEPS_BY_DEFAULT

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("handle", ["moth", None])
def test_the_street_knows_a_new_identity_by_the_old_name(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch, handle: str | None
) -> None:
    monkeypatch.setattr("lichen.apps.circles.app.PAUSE_S", 0.02)
    peer = partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)

    async def ask_to_join(steward: Service, newcomer: Service, circle: str) -> None:
        choices = {"circle": circle, "shareHistory": True, "local": True}
        invite = await OfflineClient(steward).call("invite.friend", choices)
        await OfflineClient(newcomer).call("lichen.join", invite["link"], True)
        await until(
            lambda: newcomer.keyring.id in steward.peer_for("").circles.get(circle).requests
        )

    async def scene() -> None:
        async with peer("ben") as ben, run_app_work(ben):
            circles = ben.peer_for("").circles
            circle = (await api.Create("Mill Lane", private=True).call(OfflineClient(ben))).id
            async with peer("maria") as maria, run_app_work(maria):
                client = OfflineClient(maria)
                await ask_to_join(ben, maria, circle)
                await api.SetProfile(circle, "Maria Lopez").call(client)
                await until(lambda: circles.names_in(circles.get(circle)))
                if handle:
                    await client.call("social.setName", maria.keyring.id, {"name": handle})
                preview = await PreviewMove().call(client)
                moved = await Move(digest=preview.digest).call(client)
            async with peer("maria") as maria, run_app_work(maria):
                await ask_to_join(ben, maria, circle)
                faces = await ben.peer_for("").faces([moved.new], circle=circles.get(circle))
                assert faces[moved.new].name == "Maria Lopez"
                run = maria.store.log.run(moved.new, 1, 99, 1 << 20)
                assert all(b"Lopez" not in message.data for message in run)

    asyncio.run(scene())


def test_the_page_after_a_move_has_the_names_from_the_old_circles(
    visit: Any, open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("lichen.apps.circles.app.PAUSE_S", 0.02)
    peer = partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)

    async def join_and_move() -> None:
        # ``visit`` opens the data folder "site".
        async with peer("ben") as ben, run_app_work(ben), peer("site") as mia, run_app_work(mia):
            steward = OfflineClient(ben)
            mover = OfflineClient(mia)
            circle = (await api.Create("Mill Lane", private=True).call(steward)).id
            await api.SetProfile(circle, "Ben Okafor").call(steward)
            choices = {"circle": circle, "shareHistory": True, "local": True}
            invite = await steward.call("invite.friend", choices)
            await mover.call("lichen.join", invite["link"], True)
            await until(mia.peer_for("").circles.homes)
            await until(lambda: mia.peer_for("").given_names().get(ben.keyring.id))
            await Move(digest=(await PreviewMove().call(mover)).digest).call(mover)

    async def scene(site: Any) -> None:
        assert "Ben Okafor" in (await site.get("/recovery/move/done")).text

    asyncio.run(join_and_move())
    visit(scene)


@pytest.mark.parametrize("default", ["circles", "listen"])
def test_a_move_keeps_the_default_on_the_local_network(visit: Any, default: str) -> None:
    async def scene(site: Any) -> None:
        site.service.store.local.set_setting(BEEPS_BY_DEFAULT, default == "circles" or None)
        preview = await site.call("lichen.previewMove")
        await site.call("lichen.move", {"digest": preview["digest"]})
        await site.reopen()
        assert saved_choice(site.service.context) == default

    visit(scene)
