"""Setting a host up in a terminal, by questions and by flags."""

import asyncio
import json
import re
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import forking
import pytest
from hosts import Street
from ports import reserve_port
from terminals import Terminal, on_terminal

from lichen.api.doctor import examine
from lichen.appkit.moving_away import Plan, save_plan
from lichen.cli.exits import Exit
from lichen.features.hosting import wifi as wifi_site
from lichen.features.hosting.host import Host
from lichen.features.hosting.networks import LocalNetwork
from lichen.features.hosting.records import Terms, save_terms
from lichen.features.recovery.words import words_of
from lichen.feed.message import MsgId
from lichen.node.runtime.service import Service

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


@pytest.fixture
def port(networks: list[LocalNetwork], monkeypatch: pytest.MonkeyPatch) -> Iterator[int]:
    with reserve_port() as number:
        monkeypatch.setattr(wifi_site, "PORTS", [number])
        yield number


@pytest.fixture
async def peer(open_peer: Any, port: int) -> AsyncIterator[Service]:
    async with open_peer("ana", has_lan=False, has_pubs=False) as service:
        yield service


async def lichen(service: Service, *arguments: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "lichen", "--home", str(service.home.directory), *arguments]
    options = {"input": "", "capture_output": True, "text": True, "check": False, "timeout": 60}
    return await asyncio.to_thread(forking.run, command, **options)


def answer(terminal: Terminal, question: str, text: str) -> None:
    terminal.wait_for(question)
    terminal.type(text)


def copy_the_words(terminal: Terminal) -> list[str]:
    answer(terminal, "clears the screen", "")
    paper = dict(re.findall(r"(\d+)\. ([a-z]+)", terminal.screen))
    for _ in range(3):
        terminal.type(paper[terminal.wait_for(r"(?<=Word )\d+(?=:)")])
    return [paper[str(position)] for position in range(1, 25)]


@pytest.mark.main_path("hosting")
async def test_setup_asks_for_each_step_once(peer: Service, port: int, tmp_path: Path) -> None:
    (tmp_path / "disk").mkdir()

    def follow_the_questions() -> str:
        with on_terminal(peer.home.directory, "host", "setup") as terminal:
            answer(terminal, "Your name.*:", "Ana")
            assert copy_the_words(terminal) == list(words_of(peer.keyring.identity))
            answer(terminal, "daily backups.*:", str(tmp_path / "ana"))
            answer(terminal, "(?s)lost with it.*daily backups.*:", str(tmp_path / "disk"))
            answer(terminal, "Number:", "7")
            answer(terminal, "Number:", "1")
            answer(terminal, r"(?s)keep your neighbours' keys.*\[y/N\]", "y")
            answer(terminal, "circle.*:", "Mill Lane")
            terminal.wait_for("poster requests")
        return terminal.screen

    screen = await asyncio.to_thread(follow_the_questions)
    (link,) = re.findall(rf"https://127\.0\.0\.1:{port}/join/\w+", screen)
    assert "▀" in screen
    assert list((tmp_path / "disk").glob("lichen-members-*/host.lichen"))
    signed = peer.store.log.received(peer.keyring.id)
    backups = sorted((tmp_path / "disk").iterdir())
    assert (await lichen(peer, "host", "setup", "--circle", "Mil Lane")).returncode == Exit.REFUSED
    again = await lichen(peer, "host", "setup", "--circle", "mill", "--json")
    assert sorted((tmp_path / "disk").iterdir()) == backups
    assert json.loads(again.stdout)["host_link"] == link
    assert peer.store.log.received(peer.keyring.id) == signed


async def test_setup_names_each_missing_flag(peer: Service, port: int, tmp_path: Path) -> None:
    arguments: list[str] = []
    for flag in (
        ["--my-name", "Ana"],
        ["--save-words", str(tmp_path / "words.txt")],
        ["--no-backups"],
        ["--wifi"],
        ["--circle", "Mill Lane"],
    ):
        ended = await lichen(peer, "host", "setup", *arguments)
        assert ended.returncode == Exit.USAGE
        assert flag[0] in ended.stderr.partition("Error")[2]
        arguments += flag
        assert not peer.store.log.count()
    ended = await lichen(peer, "host", "setup", *arguments)
    assert not peer.public_network.has_readable()
    assert not peer.public_network.is_on()
    assert peer.peer_for("").circles.joined()[0].introductions[peer.keyring.id][-1].name == "Ana"
    assert f"https://127.0.0.1:{port}/join/" in ended.stdout
    assert "keys are lost" in ended.stderr
    assert (tmp_path / "words.txt").read_text().split() == list(words_of(peer.keyring.identity))


async def test_a_poster_turns_hosting_on(
    peer: Service, port: int, networks: list[LocalNetwork], tmp_path: Path
) -> None:
    await peer.publish([{"type": "about", "about": peer.keyring.id, "name": "Ana"}])
    await lichen(peer, "circle", "create", "Square")
    await lichen(peer, "circle", "create", "Lane", "--private")
    assert "--wifi" in (await lichen(peer, "poster", "create", "lane")).stderr
    assert "private circle" in (await lichen(peer, "poster", "create", "square", "--wifi")).stderr
    assert not peer.home.is_host
    svg = f"--svg={tmp_path / 'code.svg'}"
    created = await lichen(peer, "poster", "create", "lane", "--wifi", svg)
    assert "was replaced" not in created.stderr
    assert created.stdout.startswith(f"https://127.0.0.1:{port}/join/")
    assert re.search("(?s)keep your neighbours' keys.*browser will warn", created.stderr)
    stopped = await lichen(peer, "poster", "become-helper", "lane", "--stop")
    assert "The steward always takes requests." in stopped.stderr

    networks[:] = [LocalNetwork("127.0.0.2", "cc:cc:cc:cc:cc:01")]
    await Host.of(peer).addresses.wifi.check()
    reprinted = await lichen(peer, "poster", "show", "lane", svg)
    assert "not on your neighbours' Wi-Fi" in reprinted.stderr
    assert "existed, and was replaced" in reprinted.stderr
    assert (await lichen(peer, "host", "start", "--wifi")).returncode == Exit.REFUSED


async def test_a_members_words_in_the_terminal(wifi: Street) -> None:
    bea = await wifi.join("Bea")
    (number,) = re.findall(r"\d{3}-\d{3}", await bea.sends("/account/words"))
    assert "their words: Bea" in (await lichen(wifi.service, "host", "status")).stderr
    piped = await lichen(wifi.service, "host", "words", number)
    assert (piped.returncode, piped.stdout) == (Exit.REFUSED, "")

    def write_them_down() -> list[str]:
        with on_terminal(wifi.service.home.directory, "host", "words", number) as terminal:
            return copy_the_words(terminal)

    assert await asyncio.to_thread(write_them_down) == list(words_of(bea.member.identity()))
    assert bea.member.record.has_words
    used = await lichen(wifi.service, "host", "words", number, "--reveal")
    assert used.returncode == Exit.NOT_FOUND


async def test_doctor_warns_a_stopped_host_without_backups(open_peer: Any) -> None:
    async with open_peer("ana", listens=False) as service:
        save_terms(service.home.directory, Terms())
        (finding,) = [finding for finding in await examine(service) if finding.check == "hosting"]
    assert (finding.verdict, "keys are lost" in finding.words) == ("warn", True)


async def test_confirming_that_a_member_deletes_their_posts(wifi: Street) -> None:
    bea = await wifi.join("Bea")
    plan = Plan(
        feed=bea.member.record.feed,
        circle=MsgId(wifi.circle),
        stage="awaits host",
        deletes_posts=True,
        leaves_chat=True,
        ends_hosting=True,
    )
    too_early = await lichen(wifi.service, "host", "confirm-deleting", "bea")
    assert "has not asked to delete" in too_early.stderr
    assert "wants to move away" not in too_early.stderr
    save_plan(bea.service.peer_for("circles"), plan)
    assert "confirm-deleting" in (await lichen(wifi.service, "host", "members")).stdout
    unasked = await lichen(wifi.service, "host", "confirm-deleting", "bea")
    assert unasked.returncode != 0
    assert "ask them in person" in " ".join(unasked.stderr.split())
    assert (
        "Confirmed"
        in (await lichen(wifi.service, "host", "confirm-deleting", "bea", "--yes")).stdout
    )
    await wifi.until(lambda: bea.member.record.state == "left")
