"""Three peers in a row, connected only by the audio of their Dire Wolf modems.

Anna and Cleo are out of each other's range. Bert hears both, and replicates both.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import permutations
from pathlib import Path
from typing import Any

import orjson
import pytest
from air import DEVICE, DireWolf, air
from lichen_peer import LichenPeer
from peers import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.rotating, pytest.mark.needs("direwolf")]

IN_RANGE = {"anna": ["bert"], "bert": ["anna", "cleo"], "cleo": ["bert"]}
CROSSING_S_MAX = 900
"""Far more than is usual: after a few collisions in a row, stations wait for minutes."""
POST = (
    "The bridge by the mill is closed, but the path through the orchard is dry. "
    "We have water and a stove, so come over if you need to warm up."
)


@contextmanager
def stations(
    folder: Path, make_lichen: Any, bitrate: int
) -> Iterator[tuple[list[LichenPeer], dict[str, DireWolf]]]:
    """Yield peers who follow each other and allow radio, and modems that they do not use yet."""
    with air(folder, IN_RANGE, bitrate) as modems:
        peers = [make_lichen(name, within=modem.within) for name, modem in modems.items()]
        for peer, other in permutations(peers, 2):
            peer.follow(other.feed)
        for peer in peers:
            peer.call("lichen.allowRadio", True)
        yield peers, modems


def share_by_file(peers: Sequence[LichenPeer]) -> None:
    """Give everybody everything, as if they had met before the network went down."""
    file = peers[0].home.parent / "history.jsonl"
    for peer, other in permutations(peers, 2):
        file.write_text("".join(f"{text}\n" for _, text in other.messages(other.feed)))
        peer.load(file)
    for peer in peers:
        peer.wait_until_ready(60)


def add_modem(peer: LichenPeer, bitrate: int, *more: str) -> None:
    peer.command("radio add", DEVICE, "--bitrate", str(bitrate), "--duty", "50", *more)


def cross(sender: LichenPeer, receiver: LichenPeer) -> None:
    """Wait until a peer has the other's whole feed, byte for byte."""
    sent = sender.messages(sender.feed)
    wait_until(lambda: receiver.received(sender.feed) == len(sent), CROSSING_S_MAX, every_s=0.5)
    assert receiver.messages(sender.feed) == sent


def modem_of(peer: LichenPeer) -> Any:
    return peer.call("lichen.radio")["modems"][0]


def check_airtime(peers: Sequence[LichenPeer], modems: Mapping[str, DireWolf]) -> None:
    for peer, modem in zip(peers, modems.values(), strict=True):
        real_s = modem.sent_s  # first, because a frame is counted before it is sent
        (status,) = peer.command("radio status")
        counted_s = status["modems"][0]["airtimeS"]
        print(f"{peer.home.name} counted {counted_s:.1f} s of airtime, and used {real_s:.1f} s")
        assert 0 < real_s <= counted_s


@pytest.mark.vital
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("bitrate", [2400, pytest.param(1200, marks=pytest.mark.campaign)])
def test_a_post_a_private_message_and_an_answer_cross_two_hops(
    tmp_path: Path, make_lichen: Any, bitrate: int
) -> None:
    with stations(tmp_path, make_lichen, bitrate) as (peers, modems):
        anna, bert, cleo = peers
        circle = anna.call("circles.create", "Mill Lane")["id"]
        share_by_file(peers)
        cleo.call("circles.join", circle)
        share_by_file(peers)
        anna.call("circles.admit", {"circle": circle, "people": [cleo.feed]})
        request = {"kind": "proposal", "title": "Share the generator", "circle": circle}
        question = anna.call("polls.ask", request)["id"]
        share_by_file(peers)
        for peer in peers:
            add_modem(peer, bitrate)

        anna.publish({"type": "post", "text": POST})
        anna.call("private.write", {"people": [cleo.feed], "text": "The key is under the pot."})
        cross(anna, bert)
        cleo.call("polls.answer", {"id": question, "choices": ["agree"]})
        cross(anna, cleo)
        cross(cleo, anna)

        for peer in peers:
            peer.wait_until_ready(60)
            assert peer.connected() == []
        (private,) = map(orjson.loads, cleo.source("private.messages", {"people": [anna.feed]}))
        assert private["text"] == "The key is under the pot."
        assert bert.call("private.conversations") == []
        (answer,) = anna.call("polls.get", question)["answers"]
        assert (answer["author"], answer["isCounted"]) == (cleo.feed, True)
        assert [len(modem_of(peer)["stations"]) for peer in peers] == [1, 2, 1]
        check_airtime(peers, modems)


@pytest.mark.campaign
@pytest.mark.timeout(3600)
def test_a_station_catches_up_after_its_modem_restarts(tmp_path: Path, make_lichen: Any) -> None:
    with stations(tmp_path, make_lichen, 1200) as (peers, modems):
        anna, bert, cleo = peers
        share_by_file(peers)
        add_modem(anna, 1200, "--call", "n0call-7")
        add_modem(bert, 1200, "--call", "N0CALL")
        add_modem(cleo, 1200)
        bert.publish({"type": "post", "text": "Can you hear me?"})
        cross(bert, cleo)
        assert "N0CALL>LICHEN:" in modems["cleo"].printed

        modems["cleo"].stop()
        wait_until(lambda: "refused" in str(modem_of(cleo)["fault"]))
        cleo.publish({"type": "post", "text": "Written while the modem was off."})
        anna.publish_many([{"type": "post", "text": f"{day}. {POST}"} for day in range(18)])
        cross(anna, bert)
        assert "N0CALL-7>LICHEN:" in modems["bert"].printed
        assert cleo.received(anna.feed) == bert.received(anna.feed) - 18

        bert.stop()  # his airtime so far must still count afterwards
        bert.start()
        modems["cleo"].start()
        cross(anna, cleo)
        cross(cleo, anna)

        # Bert has a call sign, so he does not pass on what is encrypted.
        cleo.call("private.write", {"people": [anna.feed], "text": "The key is under the pot."})
        cross(cleo, bert)
        wait_until(lambda: "withheld" in str(modem_of(bert)), CROSSING_S_MAX, every_s=0.5)
        assert {station["call"] for station in modem_of(bert)["stations"]} == {"N0CALL-7", ""}
        assert anna.received(cleo.feed) == bert.received(cleo.feed) - 1
        check_airtime(peers, modems)
