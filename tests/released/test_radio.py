"""A release's modem, its record of airtime, and the frames that it has sent."""

import json
from contextlib import closing

import pytest
from mock_air import Air
from releases import Release, since
from replay import Machine, attempts, until

from lichen.features.radio.ledger import Ledger

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", since("d883760c"), ids=str, scope="module"),
]


def test_the_modem_keeps_its_settings(shared_machine: Machine) -> None:
    ((status,),) = shared_machine.outputs("anna", ["radio", "status"])
    (modem,) = status["modems"]
    assert status["isAllowed"]
    assert (modem["device"], modem["call"]) == ("/dev/no-such-modem", "N0CALL-7")
    assert (modem["bitrate"], modem["duty"], modem["baud"], modem["keyingMs"]) == (
        1200,
        1,
        9600,
        300,
    )


def test_the_used_airtime_still_counts(shared_machine: Machine) -> None:
    folder = shared_machine.folder / "station"
    ((device, entries),) = json.loads((folder / "airtime.json").read_bytes())["spent"].items()
    counted = Ledger(folder).spent(device, [device], budget_s=36)
    assert [used_s for _, used_s in counted] == [used_s for _, used_s in entries] != []


def test_a_listener_gets_a_feed_from_the_saved_frames(
    release: Release, shared_machine: Machine
) -> None:
    ids = release.ids
    with closing(Air()) as air, shared_machine.peer("listener") as listener:
        listener.call("lichen.addRadio", air.setup(duty=None, listenOnly=True))
        until(
            lambda: (
                air.clients and listener.call("lichen.radio")["modems"][0]["state"] == "listening"
            )
        )
        for _ in attempts():  # frames are lost until the modem knows which feeds are replicated
            for frame in ids["frames"]:
                air.say(bytes.fromhex(frame))
            messages = [*listener.client.feed(ids["station"])]
            if len(messages) == len(ids["on_air"]):
                break
        letters = listener.call("private.messages", {"people": [ids["station"]]})
    assert [message.key for message in messages] == ids["on_air"]
    assert messages[1].content["text"] == "The bridge is closed. Grüße 🌱"
    assert [letter["text"] for letter in letters] == ["We have water"]
