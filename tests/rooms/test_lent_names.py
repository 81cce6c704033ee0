"""Borrowing a name: who gets which, what a refusal says, and the website beside lent names."""

import asyncio
import re
import socket
import ssl
import subprocess
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import apsw
import debian
import httpx
import pytest
import trustme
from commanding import run_command
from lichen_room import LichenRoom
from peers import PeerError, wait_until
from ports import reserve_port
from running_peers import open_peer, umask, until

from lichen.features.https.lent_names import LentName, LentNames
from lichen.feed.invites import PeerAddress
from lichen.feed.lent_names import Loan
from lichen.node.errors import ApiError
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service
from lichen.rooms.database import ServerDatabase
from lichen.rooms.runner import Options, run_server
from lichen.rooms.site import Site

__all__ = ["open_peer", "umask", "until"]
GUIDE = Path(__file__).parents[2] / "docs/guides/rooms.md"


@pytest.fixture
def peer(open_peer: Any) -> Any:
    return partial(open_peer, allows_loopback=True, has_lan=False, has_pubs=False)


async def enter(at: Any, service: Service) -> LentNames:
    at.db.members.add(service.keyring.id)
    await service.rooms.join(PeerAddress(at.site.address, at.site.id))
    return LentNames.of(service)


async def test_a_name_belongs_to_one_key_for_good(
    at: Any, peer: Any, monkeypatch: pytest.MonkeyPatch
) -> None:
    at.room.forwarder.is_lending = True
    monkeypatch.setattr(Site, "loan", lambda _site, label: Loan(f"{label}.room.example", 443))
    async with peer("ana") as ana, peer("ben") as ben:
        hers, his = await enter(at, ana), await enter(at, ben)
        name = await hers.borrow("", " Ana ")
        assert name == LentName(at.site.id, "ana.room.example", 443)
        with pytest.raises(ApiError, match="already taken"):
            await ben.rooms.register_alias(ben.rooms.find(""), "ana")
        at.db.members.remove(ana.keyring.id)
        with pytest.raises(ApiError, match="only to its members"):
            await hers.borrow("", "ana")
        with pytest.raises(ApiError, match="belongs to somebody else"):
            await his.borrow("", "ANA")
        at.db.members.add(ana.keyring.id)

        await ben.rooms.register_alias(ben.rooms.find(""), "ben")
        at.db.names.reserve("cloud")
        for label in ("ben", "cloud", "www", "wpad"):
            with pytest.raises(ApiError, match="belongs to somebody else"):
                await hers.borrow("", label)
        await his.borrow("", "ben")
        with pytest.raises(ApiError, match="already lent"):
            at.db.names.reserve("ana")

        for label in ("two", "three"):
            await hers.borrow("", label)
        with pytest.raises(ApiError, match="no further name"):
            await hers.borrow("", "four")
        assert await hers.borrow("127.0.0.1", "ana") == name

        page = (await at.browser(at.site.id).get("/admin/names")).text
        assert all(text in page for text in (name.host, ana.keyring.id, "Reserved"))
        page = (await at.browser(ben.keyring.id).get("/admin/names")).text
        assert ("ben.room" in page, name.host in page) == (True, False)

        monkeypatch.setattr(Site, "loan", lambda *_given: Loan("ana.example/../key", 443))
        with pytest.raises(ApiError, match="did not answer with the name"):
            await hers.borrow("", "ana")


async def test_the_room_checks_labels_and_owners(at: Any) -> None:
    at.room.forwarder.is_lending = True
    callers = await at.caller(), await at.caller()
    for label in ("", "Ana", "a.b", "-a", "a" * 64, "mühle", "xn--mhle-0ra", "a\n"):
        with pytest.raises(PeerError, match="name-invalid"):
            await callers[0].ask("room.borrowName", label)
    requests = (caller.ask("room.borrowName", "ana") for caller in callers)
    answers = await asyncio.gather(*requests, return_exceptions=True)
    lost = [str(answer) for answer in answers].index("name-taken")
    loan: Any = answers[1 - lost]
    for caller, wanted in ((callers[lost], loan), (callers[1 - lost], {**loan, "port": 1})):
        with pytest.raises(PeerError, match="not-borrowed"):
            await caller.ask("room.serveName", wanted, kind="source")


async def test_lending_is_off_by_default(at: Any, peer: Any) -> None:
    with pytest.raises(PeerError, match="not-lending"):
        await (await at.caller()).ask("room.borrowName", "ana")
    async with peer("ana") as ana:
        names = await enter(at, ana)
        with pytest.raises(ApiError, match="no room that lends"):
            await names.borrow("", "ana")
        with pytest.raises(ApiError, match="does not lend"):
            await names.borrow(at.site.id, "ana")


async def test_a_lent_name_cannot_use_or_set_a_session(at: Any) -> None:
    admin = at.browser(at.site.id)
    sibling = {"origin": at.site.url.replace("//", "//ana.")}
    assert (await admin.post("/admin/settings", headers=sibling)).status_code == 403
    for kind, status in (("image", 404), ("document", 200)):
        headers = {"sec-fetch-site": "same-site", "sec-fetch-dest": kind}
        assert (await admin.get("/admin", headers=headers)).status_code == status
    cookie = f"room-session={admin.cookies['room-session']}".encode()
    for before, path in ((b"a=b; ", "/admin"), (b"a=b; \xa0", "/login")):
        page = await at.browser().get("/admin", headers={b"cookie": before + cookie})
        assert page.url.path == path


def test_a_database_without_names_keeps_its_format(tmp_path: Path) -> None:
    ServerDatabase(tmp_path / "room.db").close()
    with closing(apsw.Connection(str(tmp_path / "room.db"))) as raw:
        raw.execute("DROP TABLE names")
        with closing(ServerDatabase(tmp_path / "room.db")) as db:
            assert (db.names.all(), raw.pragma("user_version")) == ([], 1)


@pytest.mark.parametrize(
    ("options", "words"),
    [
        (Options("room.example", pass_to=8443), "needs --lend-names"),
        (Options("room.example", lend_names=True), "itself must listen"),
        (Options("room.example", lend_names=True, pass_to=443), "itself must listen"),
        (Options("127.0.0.1", lend_names=True, pass_to=8443), "public domain"),
    ],
)
def test_options_that_cannot_work(tmp_path: Path, options: Options, words: str) -> None:
    settings = Settings(host="127.0.0.1", port=0)
    with pytest.raises(ApiError, match=words):
        run_server("room", Home(tmp_path), settings, options, {}, lambda *_: pytest.fail("it runs"))


def test_tls_ends_at_the_member_also_after_a_restart(tmp_path: Path, peer: Any, until: Any) -> None:
    authority = trustme.CA()
    client, server = map(ssl.SSLContext, (ssl.PROTOCOL_TLS_CLIENT, ssl.PROTOCOL_TLS_SERVER))
    authority.configure_trust(client)
    authority.issue_cert("ana.localhost").configure_cert(server)

    def answer(sock: socket.socket, ip: str) -> None:
        sock.settimeout(30)
        with server.wrap_socket(sock, server_side=True) as tls:
            tls.sendall(ip.encode())

    def visit(name: LentName) -> bytes:
        sock = socket.create_connection(("127.0.0.1", name.port), 30)
        with client.wrap_socket(sock, server_hostname=name.host) as tls:
            return tls.recv()

    async def scene() -> None:
        async with peer("ana") as ana:
            await ana.rooms.join(PeerAddress(room.address, room.feed))
            names = LentNames.of(ana)
            name = await names.borrow("", "ana")
            with pytest.raises(ssl.SSLError, match="UNRECOGNIZED_NAME"):
                await asyncio.to_thread(visit, name)
            names.listen(name, partial(asyncio.get_running_loop().run_in_executor, None, answer))
            await until(lambda: names.is_reachable(name))
            assert await asyncio.to_thread(visit, name) == b"127.0.0.1"
            room.kill()
            await until(lambda: not names.is_reachable(name))
            room.start()
            await until(lambda: names.is_reachable(name))
            assert await asyncio.to_thread(visit, name) == b"127.0.0.1"
            names.unlisten(name)
            await names.borrow("", "ana")
            with pytest.raises(ssl.SSLError, match="UNRECOGNIZED_NAME"):
                await asyncio.to_thread(visit, name)

    with LichenRoom(tmp_path / "room", mode="open", lends_names=True) as room:
        asyncio.run(scene())
        assert room.metric("forwarded_bytes_total") > 0
        assert (room.stop(), room.complaints) == (0, [])
    listed = run_command(room.home, "room", "names", "--reserve", "Cloud.localhost").stdout
    assert all(host in listed for host in ("ana.localhost", "cloud.localhost"))


@pytest.mark.needs("nginx")
def test_the_website_behind_nginx_as_in_the_guide(tmp_path: Path) -> None:
    (lines,) = re.findall(r"```nginx\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    with reserve_port() as port, LichenRoom(tmp_path, lends_names=True, pass_to=port) as room:
        (tmp_path / "nginx.conf").write_text(f"""
            daemon off; master_process off; pid pid; events {{}}
            http {{
                access_log off; {" ".join(f"{kind}_temp_path {kind};" for kind in kinds)}
                server {{
                    {lines.replace("8443", str(port))}
                    ssl_certificate certificate.pem; ssl_certificate_key certificate.pem;
                    location / {{ proxy_pass {room.listening}; add_header Seen $remote_addr; }}
                }}
            }}""")
        command = [debian.program("nginx"), "-e", "stderr", "-p", str(tmp_path), "-c", "nginx.conf"]
        transport = httpx.HTTPTransport(verify=room.context, local_address="127.0.0.2")
        with subprocess.Popen(command) as nginx, httpx.Client(transport=transport) as browser:
            try:
                wait_until((tmp_path / "pid").exists)
                page = browser.get(room.invite(), timeout=60)
            finally:
                nginx.terminate()
    assert (page.status_code, page.headers["seen"]) == (200, "127.0.0.2")
