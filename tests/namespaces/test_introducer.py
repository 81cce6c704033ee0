"""Two homes behind strict routers meet through a common friend who has a public address."""

from pathlib import Path
from typing import Any

import pytest
from homes import homes
from lichen_peer import LichenPeer
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.needs("router")]

SERVING = ("--no-lan", "--no-web", "--no-pubs")
POST = {"type": "post", "text": "through a friend"}
RECORDING = """
import runpy, sys
from lichen.node.net.tunnels import Tunnels

record, pass_on = open(sys.argv.pop(1), "wb", buffering=0), Tunnels.pass_on
Tunnels.pass_on = lambda *args: (record.write(b"".join(args[2].items)), pass_on(*args))
runpy.run_module("lichen", run_name="__main__")
"""
"""Runs Lichen, and writes all bytes that it passes on to a file."""


def test_strict_homes_meet_through_a_friend(
    make_lichen: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    record = tmp_path / "passed-on"
    usual = LichenPeer._start_command

    def recording(peer: LichenPeer) -> list[str]:
        command = usual(peer)
        at = command.index("-m")
        return [*command[:at], "-c", RECORDING, str(record), *command[at + 2 :]]

    with homes("strict", "strict", "public") as (left, right, middle):
        ana = make_lichen("ana", within=left.machine.within, serving=SERVING)
        ben = make_lichen("ben", within=right.machine.within, serving=SERVING)
        monkeypatch.setattr(LichenPeer, "_start_command", recording)
        ida = make_lichen("ida", within=middle.machine.within, serving=SERVING)
        for peer, other in ((ana, ben), (ben, ana)):
            ida.follow(peer.feed)
            peer.follow(ida.feed)
            peer.follow(other.feed)
            peer.connect(ida.address.replace("127.0.0.1", middle.machine.host))
        ida.wait_for({ana.feed: 2, ben.feed: 2})
        assert ana.connected() == ben.connected() == [ida.feed]
        ida.call("lichen.setReach", {"way": "introducer", "on": True})
        wait_until(lambda: ben.feed in ana.connected() and ana.feed in ben.connected())

        ida.command("hops", "0")  # from now on, only the tunnel can deliver their messages
        ana.publish(POST)
        ana.command("post", "--to", ben.feed, "for Ben alone")
        ben.wait_for({ana.feed: 4})
        assert "for Ben alone" in str(ben.command("private", ana.feed))
        assert ida.received(ana.feed) == 2
        assert ana.call("rooms.list") == []
        seen = record.read_bytes()
        assert len(seen) > sum(len(text) for _, text in ana.messages(ana.feed)[2:])
        for text in (POST["text"], "for Ben alone", ".box", ana.feed, "replicate"):
            assert text.encode() not in seen
