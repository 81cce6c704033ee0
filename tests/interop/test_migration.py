"""Folders that the real ssb-db and ssb-db2 wrote, imported and served."""

import io
import json
import os
import random
import subprocess
from pathlib import Path

import pytest
from accounts import SSB_SERVER, Account, Client
from commanding import run_command
from lichen_peer import split_line
from peers import CALL_S_MAX, PeerError, wait_until
from scenes import MakePeer

import install
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.identity import encode_secret_file, generate_identity
from lichen.feed.message import FeedState
from lichen.node.migration.folder import LOGS
from lichen.node.migration.logs import LogReader
from lichen.node.runtime.home import Home, write_secret
from lichen.store.verification.bipf import message_text

pytestmark = pytest.mark.slow


SURE = "this key publishes only here and I have its newest message"
CONTENTS = [
    {"type": "post", "text": 'Grüße 🌿 "quoted"\n\\ \0 \ufffd'},
    {"type": "odd", "numbers": [0, -1, 2**31, 2**53 + 2, 1e21, 1e-7, 0.1], "7": [[], {}, None]},
    {"type": "odd", "": {"yes": True, "no": False}, "signature": "x" * 100},
    *[{"type": "post", "text": "long " * 1400}] * 12,
]


def files_in(folder: Path) -> dict[Path, object]:
    return {
        path: (path.is_file() and path.read_bytes(), path.stat().st_mode, path.stat().st_mtime_ns)
        for path in [folder, *folder.rglob("*")]
    }


def exported(home: Path) -> list[tuple[str, str]]:
    return [split_line(line) for line in run_command(home, "export").stdout.split("\n")[:-1]]


def read_damaged(log: Path) -> None:
    """Whatever byte is changed, the other records are read or the loss is named."""
    data = log.read_bytes()
    rng = random.Random(1)
    for offset in range(0, 1500, 3):
        file = io.BytesIO(data[:offset] + rng.randbytes(1) + data[offset + 1 :])
        file.name = log.name
        reader = LogReader(file)
        blocks = [*reader.blocks()]
        assert all(message_text(record) for block in blocks for record in block.records)
        count = sum(len(block.numbers) for block in blocks)
        assert count == len(CONTENTS) + 2 or (count and reader.unreadable), offset


@pytest.mark.parametrize(
    ("kind", "log"), [("legacy", "flume/log.offset"), ("modern", "db2/log.bipf")]
)
def test_a_folder_is_imported_exactly_and_stays_as_it_is(
    make_peer: MakePeer, tmp_path: Path, kind: str, log: str
) -> None:
    old = make_peer(kind)
    home = tmp_path / "home"
    old.publish_many([*CONTENTS, {"type": "post", "text": "half \ud83c"}, {"type": "last"}])
    blob = old.add_blob(b"a picture")
    wait_until(lambda: len(old.messages(old.feed)) == len(CONTENTS) + 2)
    messages = old.messages(old.feed)
    refused = run_command(home, "import", str(old.home))
    assert (refused.returncode, home.exists()) == (11, False), refused.stderr
    old.stop()

    before = files_in(old.home)
    done = run_command(home, "import", str(old.home))
    assert "never start ssb-server" in done.stderr
    assert run_command(home, "blob", "get", blob).stdout == "a picture"
    assert run_command(home, "post", "too early").returncode == 6
    run_command(home, "allow-publishing", SURE)
    if kind == "legacy":
        assert (done.returncode, exported(home)) == (0, messages)
    else:
        assert (done.returncode, exported(home)) == (3, messages[:-2])
        assert "messages 16 to 17 are left to other peers" in done.stderr
        assert "up to message 17" in run_command(home, "post", "a fork").stderr
        messages[-2] = (messages[-2][0], messages[-2][1].replace("\ufffd", "\\ud83c"))
        run_command(home, "import", "-", stdin=messages[-2][1])
        assert run_command(home, "import", str(old.home)).returncode == 0
    assert run_command(home, "post", "moved").returncode == 0
    assert json.loads(exported(home)[-1][1])["previous"] == messages[-1][0]
    assert files_in(old.home) == before

    read_damaged(old.home / log)
    cut = tmp_path / Path(log).name
    cut.write_bytes((old.home / log).read_bytes()[:5000])
    partly = run_command(tmp_path / "other", "import", str(cut))
    assert (partly.returncode, exported(tmp_path / "other")) == (3, messages[:3])
    assert "to 5,000 are damaged or cut off" in partly.stderr


def test_both_logs_are_read_and_an_own_message_without_its_feed_is_waited_for(
    tmp_path: Path,
) -> None:
    me = generate_identity(bytes(32))
    old = tmp_path / "old"
    home = tmp_path / "home"
    records = []
    state = None
    for number in range(5):
        content = b'{"type":"post","text":"half \\ud83c"}' if number == 1 else b'{"type":"old"}'
        message = ClassicFormat().sign(content, me, state, 1e12)
        state = FeedState(message.sequence, message.key)
        records.append(
            {"key": message.key, "value": json.loads(message.data), "timestamp": 1e12 + number}
        )
    others = [
        {"key": key, "value": {"sequence": 1}, "timestamp": 1e12}
        for key in ("ssb:message/bendybutt-v1/" + "A" * 43 + "=", "%" + "A" * 43 + "=.bbmsg-v1")
    ]
    newer = [*records[:3], *others, records[4] | {"ooo": True}]
    script = Path(__file__).parents[2] / "bench" / "moving.js"
    lines = tmp_path / "lines"
    environment = os.environ | {"NODE_PATH": str(install.modules("modern"))}
    for name, held in zip(LOGS, (records[:2], newer), strict=True):
        (old / name).parent.mkdir(parents=True)
        lines.write_text("\n".join(map(json.dumps, held)))
        subprocess.run([install.NODE, script, lines, old / name], env=environment, check=True)
    write_secret(Home(old), me)

    done = run_command(home, "import", str(old))
    assert (done.returncode, "left out: 3" in done.stdout) == (0, True), done.stderr
    exported = run_command(home, "export").stdout.encode()
    assert [*map(json.loads, exported.splitlines())] == records[:3]
    run_command(home, "allow-publishing", SURE)
    assert "up to message 5" in run_command(home, "post", "a fork").stderr


@pytest.mark.campaign
@pytest.mark.parametrize("is_in_place", [False, True])
@pytest.mark.needs("js-programs")
def test_lichen_takes_the_place_of_ssb_server_and_keeps_it_from_starting(
    tmp_path: Path, is_in_place: bool
) -> None:
    account = Account(tmp_path, encode_secret_file(generate_identity(bytes(32))))
    try:
        account.start_ssb_server()
        first = Client(account).call("publish", {"type": "post", "text": "old"})
        adding = ("sh", "-c", 'printf "a file" | "$@"', "sh", install.NODE, SSB_SERVER, "blobs.add")
        blob = account.run(*adding).strip()
        wait_until(lambda: Client(account).call("blobs.has", blob))
        account.close()
        log = (account.folder / "flume" / "log.offset").read_bytes()

        account.start_lichen(
            "--as-ssb-server", *(("--home", account.folder) if is_in_place else ())
        )
        assert account.run(install.NODE, SSB_SERVER, "blobs.get", blob) == "a file"
        client = Client(
            account, f"unix:{account.folder}/socket~noauth:{first['value']['author'][1:45]}"
        )
        with pytest.raises(PeerError, match="lichen allow-publishing"):
            client.call("publish", {"type": "post", "text": "too early"})
        assert client.call("get", {"id": first["key"], "meta": True}) == first
        client.call("lichen.liftGuard")
        assert client.call("publish", {"type": "new"})["value"]["previous"] == first["key"]
        assert "never start ssb-server" in account.printed

        assert account.start(install.NODE, SSB_SERVER, "start").popen.wait(CALL_S_MAX) != 0
        assert (account.folder / "flume" / "log.offset").read_bytes() == log
        assert account.run(install.NODE, SSB_SERVER, "blobs.get", blob) == "a file"
        assert (account.folder / "socket").is_socket()
    finally:
        account.close()
