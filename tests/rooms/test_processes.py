"""Real server processes, and the commands that manage them."""

import asyncio
import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import structlog
from callers import Caller
from commanding import run_command
from lichen_peer import LichenPeer
from lichen_room import LichenRoom
from peers import PeerError, wait_until

from lichen.api.pause import SENTENCES
from lichen.cli.group import build_group
from lichen.node.errors import ApiError
from lichen.node.logs import log
from lichen.rooms.site import Site, parse_url

pytestmark = pytest.mark.slow


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Iterator[Any]:
    def run(server: LichenRoom, *words: str) -> list[Any]:
        line = [server.kind, *words, "--json", "--home", str(server.home)]
        build_group().main(line, standalone_mode=False)
        return [json.loads(printed) for printed in capsys.readouterr().out.splitlines()]

    umask = os.umask(0o077)
    logging = structlog.get_config()
    yield run
    os.umask(umask)
    structlog.configure(**logging)
    log.reset()


@pytest.mark.parametrize(("host", "warns"), [("192.168.1.2", True), ("room.example.org", False)])
def test_a_room_at_a_private_address_warns(tmp_path: Path, host: str, warns: bool) -> None:
    room = LichenRoom(tmp_path)
    room.home.mkdir(exist_ok=True)
    with room.book() as book:
        book.settings.put("site", Site("room", Caller().id, f"https://{host}", host, 8008))
    ended = run_command(room.home, "room", "invite")
    assert (ended.returncode, "not a public address" in ended.stderr) == (0, warns)


def test_room_keeps_a_claim_and_its_key_over_a_kill(tmp_path: Path, run: Any) -> None:
    room = LichenRoom(tmp_path)
    feed = Caller().id
    here = ("--host", "127.0.0.1", "--port", "0")
    with pytest.raises(ApiError, match="No server"):
        run(room, "invite")
    with room, room.browser() as browser:
        address = room.address
        code = run(room, "invite", "--note", "choir")[0]["url"][-64:]
        browser.post("/invite/consume", json={"id": feed, "invite": code}).raise_for_status()
        (tmp_path / "news.md").write_text("Grüße\r\n", "utf-16")
        run(room, "notice", "news", "de", str(tmp_path / "news.md"))
        assert "Grüße" in browser.get("/notice/news").text
    with room:
        assert room.address == address
        assert [(member["id"], member["note"]) for member in run(room, "members")] == [
            (feed, "choir")
        ]
        assert [len(run(room, "members", "--since", since)) for since in ("1d", "2999")] == [1, 0]
        room.renew_certificate()
        assert room.metric("members") == 1
        with pytest.raises(ApiError) as second:
            run(room, "start", *here)
        assert second.value.slug == "locked"
        assert (room.stop(), room.complaints) == (0, [])
    assert run(room, "status")[0]["isRunning"] is False
    (room.home / "secret").unlink()
    with pytest.raises(ApiError, match="secret file"):
        run(room, "start", *here)
    with pytest.raises(ApiError, match="folder of a room"):
        run(LichenRoom(tmp_path, "pub"), "start", "--url", "localhost", *here)


def test_pub_takes_more_than_a_peer_and_follows_its_database(tmp_path: Path, run: Any) -> None:
    async def scene() -> None:
        member, *strangers = [await Caller().connect(pub.address) for _ in range(260)]
        run(pub, "add", member.id)
        run(pub, "set", "--mode", "restricted")
        for stranger in strangers:  # in two rounds, if the mode changes during the first
            await stranger.disconnected()
        with pytest.raises(PeerError):
            await Caller().connect(pub.address)
        wait_until(lambda: pub.metric("messages") == 2)
        message = await member.ask("createHistoryStream", {"id": pub.feed, "seq": 2}, kind="source")
        assert message["value"]["content"]["contact"] == member.id
        with pub.browser() as browser:
            token = run(pub, "admin", "--for", member.id)[0]["url"][-64:]
            assert member.id in browser.post("/login", data={"token": token}).text
            assert browser.get("/admin/bans").status_code == 403
        run(pub, "ban", member.id)
        await member.disconnected()

    with LichenRoom(tmp_path, "pub") as pub:
        wait_until(lambda: pub.metric("messages") == 1)
        asyncio.run(scene())
        assert (pub.stop(), pub.complaints) == (0, [])


def test_a_guarded_pub_keeps_its_invite_until_the_operator_confirms(
    tmp_path: Path, run: Any
) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        wait_until(lambda: pub.metric("messages") == 1)
        claim = {"id": Caller().id, "invite": run(pub, "invite")[0]["url"][-64:]}
        pub.stop()
    (pub.home / "local.db").unlink()
    with pub, pub.browser() as browser:
        assert "cannot publish now" in browser.post("/invite/consume", json=claim).text
        assert run(pub, "members") == []
        assert "lichen allow-publishing" in pub.printed
        assert "invites-refused" not in pub.printed
        assert "accepts invites once" in run_command(pub.home, "pub", "invite").stderr
        assert run_command(pub.home, "log").returncode == 0
        assert "Your newest message" in run_command(pub.home, "allow-publishing").stderr
        run_command(pub.home, "allow-publishing", SENTENCES["guard"])
        browser.post("/invite/consume", json=claim).raise_for_status()


def test_url_is_written_as_browsers_do() -> None:
    assert parse_url(" HTTPS://Mühle.example:443/") == "https://xn--mhle-0ra.example"
    assert parse_url("[::1]:8443") == "https://[::1]:8443"
    for text in ("http://a.example", "a.example/room", "a b", "a.example:port", "me@a.example"):
        with pytest.raises(ApiError):
            parse_url(text)


def test_a_pub_says_that_it_lacks_the_commands_of_apps(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        ended = run_command(pub.home, "hidden")
    assert (ended.returncode, "folder of a pub" in ended.stderr) == (6, True)
    assert "lichen pub --help" in ended.stderr


def test_the_folder_of_a_stopped_pub_leads_back_to_the_pub(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        assert run_command(pub.home, "hops").stdout.split() == ["1"]
        code = pub.invite()
    start = f"lichen --home {pub.home} pub start"
    assert start in run_command(pub.home, "join", code).stderr
    peer = LichenPeer(pub.home).start()
    peer.stop()
    assert start in peer.printed
