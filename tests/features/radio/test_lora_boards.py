"""LoRa boards: their settings, and a real peer with a model of a MeshCore board."""

import asyncio
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command
from meshcore_board import ModelBoard, serving

from lichen.cli.words import WORDS
from lichen.features.radio import SETTING, modem
from lichen.features.radio.api import AddRadio, Setup, Waiting
from lichen.features.radio.radios import Radios
from lichen.features.radio.setup import lora_of, parse_setup
from lichen.gossip.radio.interface import ModemChanged
from lichen.gossip.radio.station import Station
from lichen.node.errors import ApiError
from lichen.node.runtime.on_air import was_sent
from lichen.node.values import to_json

pytestmark = pytest.mark.slow


LORA = {"spreadingFactor": "5", "bandwidthKhz": "500", "codingRate": "4/5"}
TYPED = {"device": "127.0.0.1:1", "duty": "100", "keyingMs": "0", "frequencyMhz": "915.0125"} | LORA
ALLOW: Any = {"type": "radio", "allowed": True}
POST: Any = {"type": "post", "text": "The bridge is closed."}


def setup_of(**typed: Any) -> Setup:
    return parse_setup(AddRadio.parse([{**TYPED, "meshcore": True, **typed}]))


@pytest.mark.parametrize(
    "typed",
    [
        (9, 62.5, 8, 869.525),
        ("SF 9", "62,5 kHz", "CR 4/8", "869,525 MHz"),
        ("sf9", "62500", "4:8", "869525000"),
        ("9", "BW62k", "8", "869,525,000 Hz"),
    ],
)
def test_settings_are_read_as_people_type_them(typed: tuple[Any, ...]) -> None:
    setup = setup_of(**dict(zip([*LORA, "frequencyMhz"], typed, strict=True)))
    assert (setup.signal, setup.bitrate) == ("MeshCore 869.525 MHz, SF9, 62.5 kHz, 4/8", 549)


@pytest.mark.parametrize(
    ("typed", "cause"),
    [
        ({"spreadingFactor": "9.5"}, "Spreading factor"),
        ({"bandwidthKhz": "100"}, "62.5, 125"),
        ({"codingRate": "4"}, "4/5, 4/6"),
        ({"codingRate": ""}, "A LoRa board needs"),
        ({**dict.fromkeys(LORA), "bitrate": 1200}, "A LoRa board needs"),
        ({"frequencyMhz": ""}, "Frequency"),
        ({"frequencyMhz": "2400"}, "150 to 960"),
        ({"frequencyMhz": "9" * 400}, "150 to 960"),
        ({"meshcore": False}, "only on a MeshCore board"),
        ({"spreadingFactor": 12, "bandwidthKhz": 125, "duty": 0.1}, "at least 0.22 %"),
    ],
)
def test_a_wrong_setting_is_refused_with_its_cause(typed: dict[str, Any], cause: str) -> None:
    with pytest.raises(ApiError, match=cause):
        setup_of(**typed)


def test_a_result_can_be_sent_back_as_a_request() -> None:
    for setup in (setup_of(), Setup("127.0.0.1:1", 1200, 1)):
        assert parse_setup(AddRadio.parse([to_json(setup)])) == setup


def test_the_command_adds_a_board(tmp_path: Path) -> None:
    command = "radio add 127.0.0.1:1 --meshcore --frequency 915 --sf 9 --bw 125 --cr 5 --duty 1"
    assert "full power" in run_command(tmp_path, *command.split()).stderr
    assert "MeshCore 915 MHz, SF9, 125 kHz, 4/5" in run_command(tmp_path, "radio", "status").stdout


def test_a_change_cannot_drop_the_frequency_by_accident(visit: Any) -> None:
    async def scene(site: Any) -> None:
        plain = TYPED | {"frequencyMhz": ""}
        await site.call("lichen.addRadio", TYPED | {"meshcore": True})
        with pytest.raises(ApiError, match=r"MeshCore 915\.0125 MHz"):
            await site.call("lichen.addRadio", plain)
        await site.call("lichen.removeRadio", {})
        assert not (await site.call("lichen.addRadio", plain))["meshcore"]

    visit(scene)


def test_advice_for_a_low_bit_rate_and_a_long_backlog(visit: Any) -> None:
    async def scene(site: Any) -> None:
        for bitrate in (300, 1200):
            await Radios.of(site.service).add(Setup("127.0.0.1:1", bitrate, 1))
            assert ("exact count" in (await site.get("/network/radio")).text) == (bitrate == 300)
        texts = [Waiting(site.own, count, 0, "budget").describe(WORDS, 9) for count in (3, 40)]
        assert ["bundle" in text for text in texts] == [False, True]

    visit(scene)


def test_the_form_keeps_the_settings_of_a_board(visit: Any) -> None:
    async def scene(site: Any) -> None:
        await site.post("/network/radio", TYPED | {"act": "add", "meshcore": "yes"})
        page = (await site.get("/network/radio")).text
        assert 'name="meshcore" value="yes" checked' in page
        assert all(f'name="{name}" dir="ltr" value="{TYPED[name]}"' in page for name in LORA)
        assert 'value="915.0125"' in page

    visit(scene)


def test_a_stored_share_that_is_too_small_for_lora_is_reported(open_peer: Any) -> None:
    async def run() -> None:
        async with open_peer() as peer:
            stored = {"device": "127.0.0.1:1", "bitrate": 293, "duty": 0.21}
            peer.store.local.set_setting(SETTING, [stored])
            await Radios.of(peer).apply()
            assert "at least 0.25 %" in Radios.of(peer).modems()[0].fault

    asyncio.run(run())


def test_a_modem_that_was_not_added_as_meshcore_gets_no_command(open_peer: Any, until: Any) -> None:
    async def run(board: ModelBoard) -> None:
        async with serving(board) as (device, _), open_peer() as peer:
            await peer.publish([ALLOW])
            await Radios.of(peer).add(setup_of(device=device, meshcore=False, frequencyMhz=""))
            await until(lambda: board.held)
            assert not board.requests

    asyncio.run(run(ModelBoard()))


def test_a_slow_board_loses_no_frame_and_sends_only_on_the_owners_frequency(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(modem, "RETRY_S", 0.02)

    async def run(board: ModelBoard) -> None:
        async with serving(board) as (device, lines), open_peer() as peer:
            radios = Radios.of(peer)
            setup = setup_of(device=device)

            def has_sent(sequence: int) -> bool:
                lines[-1].write(board.finish())
                return was_sent(peer.context, sequence)

            await peer.publish([ALLOW])
            board.held = b"from an earlier connection"
            await radios.add(setup)
            await until(lambda: board.dropped)
            await peer.publish([POST, POST])
            await asyncio.sleep(0.2)  # the airtime of several frames
            assert not was_sent(peer.context, 2)
            await until(lambda: has_sent(3))
            assert board.dropped == 1
            assert len(board.sent[1][1]) == 15, "the refused head comes before the posts"

            await peer.publish([POST])
            await until(lambda: board.held)
            lines[-1].close()
            board.restart()
            await until(lambda: len(lines) == 2)
            await peer.publish([POST])
            await until(lambda: has_sent(5))
            assert {hz for hz, _ in board.sent} == {915_012_500}
            used_s = sum(lora_of(setup).airtime_s(len(frame)) for _, frame in board.sent[1:])
            assert radios.modems()[0].airtime_s > used_s

    asyncio.run(run(ModelBoard()))


def test_a_board_that_sends_again_counts_as_connected_anew(
    open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    events = []
    handle = Station.handle
    monkeypatch.setattr(Station, "handle", lambda *args: events.append(args[1]) or handle(*args))

    async def run(board: ModelBoard) -> None:
        async with serving(board) as (device, lines), open_peer() as peer:

            def fault_after_frame(*, works: bool) -> str:
                lines[-1].write(board.finish(works))
                return Radios.of(peer).modems()[0].fault

            await peer.publish([ALLOW])
            await Radios.of(peer).add(setup_of(device=device))
            await until(lambda: board.held)
            await peer.publish([POST, POST])
            await until(lambda: fault_after_frame(works=False))
            assert events.count(ModemChanged(is_ready=True)) == 1
            await peer.publish([POST])
            await until(lambda: not fault_after_frame(works=True))
            await until(lambda: events.count(ModemChanged(is_ready=True)) == 2)

    asyncio.run(run(ModelBoard()))
