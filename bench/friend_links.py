"""From opening a friend link until each side has stored the other's follow, through both rooms."""

import os
import statistics
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from lichen_peer import LichenPeer
from lichen_room import LichenRoom
from peers import JsPeer
from scale import sized

from lichen.feed.invites import ROOM_SEED

GUESTS = sized(10, 1)


def measure(folder: Path, invite: str) -> list[float]:
    """Return the seconds for each guest; none of them has been in the room before."""
    folder.mkdir()
    seconds = []
    with ExitStack() as stack:
        host = LichenPeer(folder / "host").start()
        stack.callback(host.kill)
        host.call("invite.accept", invite)
        for number in range(1, GUESTS + 1):
            guest = LichenPeer(folder / f"guest-{number}").start()
            stack.callback(guest.kill)
            link = host.call("invite.friend")["link"]
            began = time.monotonic()
            guest.call("invite.accept", link)
            guest.wait_for({host.feed: number})
            host.wait_for({guest.feed: 1})
            seconds.append(time.monotonic() - began)
    return seconds


def main() -> None:
    with tempfile.TemporaryDirectory() as name, ExitStack() as stack:
        folder = Path(name)
        lichen_room = stack.enter_context(LichenRoom(folder / "ours"))
        js_room = JsPeer("room", folder / "theirs").start()
        stack.callback(js_room.kill)
        os.environ.update(lichen_room.environment, LICHEN_ALLOW_LOOPBACK="1")
        invites = {
            "lichen room": lichen_room.invite(),
            "ssb-room": f"{js_room.address}:{ROOM_SEED}",
        }
        for room, invite in invites.items():
            seconds = measure(folder / room, invite)
            median = statistics.median(seconds)
            print(f"friend link through {room}: median {median:.2f} s, most {max(seconds):.2f} s")


if __name__ == "__main__":
    main()
