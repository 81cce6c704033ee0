"""Writes the folders ``steward`` and ``guest``, after a request by open invitation.

Both peers run in this process, on a Wi-Fi in memory. It prints the ids that it has made.
"""

import asyncio
import json
import sys
from contextlib import AsyncExitStack
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "support"))

import launcher
import pytest
from pretend_wifi import PretendWifi

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.features.invites.nearby.steward import OpenInvitations
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

FOLDER = Path.cwd()


async def start(stack: AsyncExitStack, name: str) -> Service:
    settings = Settings(
        port=0, host="127.0.0.1", has_lan=True, has_pubs=False, allows_loopback=True
    )
    service = Service(Home(FOLDER / name), settings, all_apps(), LOCAL_API)
    await service.open(is_online=True)
    stack.push_async_callback(service.close)
    await service.listen()
    await OfflineClient(service).call("social.introduce", {"name": name.title()})
    return service


async def ask_to_join() -> dict[str, str]:
    PretendWifi(pytest.MonkeyPatch())
    async with AsyncExitStack() as stack:
        steward = await start(stack, "steward")
        guest = await start(stack, "guest")
        call = OfflineClient(steward).call
        circle = (await call("circles.create", {"name": "Camp", "private": True}))["id"]
        await call("invitation.open", circle)
        await OpenInvitations.of(steward).broadcast()
        request = await OfflineClient(guest).call("invitation.ask", "Camp", {"note": "Tent 4"})
        return {"camp": circle, "guest": guest.keyring.id, "guest_code": request["code"]}


if __name__ == "__main__":
    launcher.shift_clock()
    print(json.dumps(asyncio.run(ask_to_join())))
