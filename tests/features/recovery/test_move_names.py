"""A move to a new identity keeps the name that the owner has in a private circle."""

import asyncio
from functools import partial
from typing import Any

import pytest

from lichen.api.client import OfflineClient
from lichen.apps.circles import api
from lichen.features.recovery.api.move import Move, PreviewMove
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service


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
