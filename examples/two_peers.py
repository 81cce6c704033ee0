"""Run two peers on a network of their own, and send a message and a file from one to the other."""

import asyncio
import os
from tempfile import TemporaryDirectory

from lichen import Peer


async def main(folder: str) -> None:
    key = os.urandom(32)
    async with (
        Peer(f"{folder}/sensor", network_key=key) as sensor,
        Peer(f"{folder}/archive", network_key=key) as archive,
    ):
        await archive.follow(sensor.id)
        await archive.dial(sensor.address)

        table = await sensor.add_blob(b"06:00,11.5")
        await sensor.publish({"type": "readings", "table": table})

        async with archive.messages("readings", live=True) as readings:
            message = await anext(readings)
        blob = str(message.content["table"])
        await archive.want_blob(blob)
        print(message.type, await archive.get_blob(blob))


with TemporaryDirectory() as temporary:
    asyncio.run(main(temporary))
