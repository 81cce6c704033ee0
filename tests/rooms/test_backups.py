"""``backup`` and ``restore`` on the folder of a running room or pub."""

import json
import shutil
from pathlib import Path
from typing import Any

import pytest
from callers import Caller
from commanding import run_command
from lichen_room import LichenRoom
from peers import PeerError, wait_until

from lichen.api.pause import SENTENCES
from lichen.cli.exits import Exit
from lichen.node.runtime.home import Home, load_identity
from lichen.store.maintenance.encrypted import EncryptedBackup, EncryptedRestore
from lichen.store.maintenance.files import RESTORING_FILE

pytestmark = [pytest.mark.slow, pytest.mark.unix("Windows runs no server")]


def run(home: Path, *words: object) -> list[Any]:
    """Run a command that must succeed, and return its JSON lines."""
    done = run_command(home, *map(str, words), "--json")
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def listed(server: LichenRoom, name: str, field: str = "id") -> list[Any]:
    return sorted(row[field] for row in run(server.home, server.kind, name))


@pytest.mark.parametrize("kind", ["room", "pub"])
def test_a_running_server_comes_back_whole(tmp_path: Path, kind: str) -> None:
    server = LichenRoom(tmp_path, kind)
    admin, member, banned = (Caller().id for _ in range(3))
    with server, server.browser() as browser:
        run(server.home, kind, "set", "--name", "The Mill")
        run(server.home, kind, "add", admin, "--role", "admin", "--note", "Ada")
        run(server.home, kind, "add", member)
        run(server.home, kind, "ban", banned, "--comment", "Spam")
        old_code = run(server.home, kind, "invite", "--note", "Choir")[0]["url"][-64:]
        browser.post("/login", data={"token": server.admin_link()[-64:]})
        assert browser.get("/admin").url.path == "/admin"
        unused_token = server.admin_link()[-64:]
        run(server.home, "backup", tmp_path / "backup", "--with-secret")
        address = server.address
        server.kill()
        shutil.rmtree(server.home)

        restored = run_command(server.home, "restore", str(tmp_path / "backup"))
        assert restored.returncode == 0
        assert f"{admin}  admin  Ada" in restored.stdout
        assert member not in restored.stdout
        assert "Choir" in restored.stdout
        assert f"lichen {kind} invites --revoke-restored --home {server.home}" in restored.stdout
        assert "Repeat any later changes" in restored.stderr
        assert ("allow-publishing" in restored.stderr) == (kind == "pub")

        assert server.start().address == address
        assert listed(server, "members") == sorted([admin, member])
        assert listed(server, "bans", "comment") == ["Spam"]
        assert "The Mill" in browser.get("/").text
        browser.post("/login", data={"token": unused_token})
        assert browser.get("/admin").url.path == "/login"

        run(server.home, kind, "invite", "--note", "New")
        still_open = run(server.home, kind, "invites", "--revoke-restored")
        assert [invite["note"] for invite in still_open] == ["New"]
        assert "revoked" in browser.get("/join", params={"invite": old_code}).text


def test_the_result_of_a_restore_as_json(tmp_path: Path) -> None:
    moderator = Caller().id
    with LichenRoom(tmp_path) as room:
        run(room.home, "room", "add", moderator, "--role", "moderator")
        run(room.home, "room", "invite", "--uses", "3")
    manifest = run(room.home, "backup", tmp_path / "backup")[-1]["manifest"]
    assert (manifest["feed"], list(manifest["files"])) == (room.feed, ["room.db"])
    server = run(tmp_path / "new", "restore", tmp_path / "backup")[-1]["server"]
    assert server["kind"] == "room"
    assert server["staff"] == [{"id": moderator, "role": "moderator", "note": ""}]
    assert [(invite["number"], invite["uses"]) for invite in server["invites"]] == [(1, 3)]
    assert not (tmp_path / "new" / "secret").exists()


def test_no_server_starts_on_half_a_restore_or_lands_in_the_folder_of_a_peer(
    tmp_path: Path,
) -> None:
    with LichenRoom(tmp_path) as room:
        run(room.home, "backup", tmp_path / "backup", "--with-secret")
    shutil.rmtree(room.home / "run", ignore_errors=True)  # only a room that has run has its socket
    (room.home / RESTORING_FILE).touch()
    with pytest.raises(PeerError, match="restore"):
        room.start()
    run(room.home, "restore", tmp_path / "backup")
    assert room.start().stop() == 0

    peer = tmp_path / "peer"
    peer_id = run(peer, "whoami")
    refused = run_command(peer, "restore", str(tmp_path / "backup"))
    assert (refused.returncode, "--home" in refused.stderr) == (Exit.REFUSED, True)
    assert run_command(peer, "identity", "import", str(tmp_path / "backup"), "--yes").returncode
    assert run(peer, "whoami") == peer_id


def test_a_damaged_database_is_no_backup(tmp_path: Path) -> None:
    with LichenRoom(tmp_path) as room:
        assert room.stop() == 0
    with (room.home / "room.db").open("r+b") as file:
        file.seek(8192)
        file.write(b"\xff" * 4096)
    failed = run_command(room.home, "backup", str(tmp_path / "backup"))
    assert (failed.returncode != 0, "room.db is damaged" in failed.stderr) == (True, True)
    assert not (tmp_path / "backup").exists()


def test_an_encrypted_backup_of_a_pub_has_its_database(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        run(pub.home, "pub", "ban", Caller().id, "--comment", "Spam")
        identity = load_identity(Home(pub.home))
        assert identity is not None
        (tmp_path / "stick").mkdir()
        list(EncryptedBackup(pub.home, tmp_path / "stick", identity, program="", now_ms=0).run())
    shutil.rmtree(pub.home)
    list(EncryptedRestore(tmp_path / "stick", pub.home, identity).run())
    assert listed(pub, "bans", "comment") == ["Spam"]


def test_a_restored_pub_signs_nothing_until_publishing_is_allowed(tmp_path: Path) -> None:
    banned = Caller().id
    member = Caller().id
    with LichenRoom(tmp_path, "pub") as pub:
        wait_until(lambda: pub.metric("messages") == 1)
    run(pub.home, "pub", "ban", banned)
    run(pub.home, "backup", tmp_path / "backup", "--with-secret")
    shutil.rmtree(pub.home)
    run(pub.home, "restore", tmp_path / "backup")
    with pub, pub.browser() as browser:
        wait_until(lambda: browser.get("/health").status_code == 503)
        (problem,) = json.loads(run_command(pub.home, "health", "--json").stdout)["problems"]
        assert f"lichen allow-publishing --home {pub.home}" in problem["words"]
        assert "let members connect" in problem["words"]
        assert run_command(pub.home, "health").stderr.count("allow-publishing") == 1
        for command in ("status", "doctor"):
            ended = run_command(pub.home, command)
            printed = " ".join((ended.stdout + ended.stderr).split())
            assert "The pub signs nothing until you confirm." in printed
            assert "let members connect" in printed
            assert "page Publishing" not in printed
        assert "publishes changes" in run_command(pub.home, "pub", "status").stderr
        run(pub.home, "pub", "add", member)
        wait_until(lambda: "joined" in pub.printed)  # the pub has seen both changes
        assert pub.metric("messages") == 1
        run(pub.home, "allow-publishing", SENTENCES["guard"])
        wait_until(lambda: pub.metric("messages") == 3)
        wait_until(lambda: browser.get("/health").status_code == 200)
        contents = [message["value"]["content"] for message in run(pub.home, "log")[1:]]
    blocking = {content["contact"]: content["blocking"] for content in contents}
    assert blocking == {banned: True, member: False}


def restore_without_database(pub: LichenRoom, backup: Path) -> None:
    """Replace a stopped pub's folder by a backup as version 0.5.0 makes it."""
    (pub.home / "pub.db").unlink()
    run(pub.home, "backup", backup, "--with-secret")
    shutil.rmtree(pub.home)
    run(pub.home, "restore", backup)


def test_a_database_that_was_not_in_the_backup_is_to_be_checked(tmp_path: Path) -> None:
    with LichenRoom(tmp_path, "pub") as pub:
        pub.stop()
    copy = (pub.home / "pub.db").read_bytes()
    restore_without_database(pub, tmp_path / "backup")
    with pytest.raises(PeerError, match="put your copy of that file"):
        pub.start()
    (pub.home / "pub.db").write_bytes(copy)
    with pub:
        wait_until(lambda: "allow-publishing" in pub.printed)
        assert "no privacy mode, roles or quotas" in pub.printed
        assert "no privacy mode, roles" in run_command(pub.home, "pub", "members").stderr
