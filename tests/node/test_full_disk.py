"""A full disk and a read-only folder give clear errors and lose nothing.

A peer with its web app runs on a disk of a few megabytes, which this test mounts in a private
namespace. That needs root on Linux.
"""

import subprocess
import sys
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parent.parent

pytestmark = [
    pytest.mark.slow,
    pytest.mark.unix("mounts a disk"),
    pytest.mark.needs("root"),
]

LIFE = """
import asyncio, json, os, subprocess, sys
from pathlib import Path

disk = Path(sys.argv[1])
sys.path[:0] = [sys.argv[2], sys.argv[2] + "/support"]
from conftest import Writer, open_site
from lichen.node.errors import ApiError
from lichen.node.runtime import service as peers
from lichen.store.errors import StoreWriteFailed

peers.WRITE_RETRY_S = 0.1

def fill():
    for size in (65536, 4096, 512):
        with (disk / f"fill-{size}").open("wb", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(size))
            except OSError:
                pass

def make_room():
    for path in disk.glob("fill-*"):
        path.unlink()

async def live():
    async with open_site(disk / "peer") as site:
        notices = []
        site.service.hub.listen(lambda notice: notices.append(notice.topic))
        await site.call("social.post", {"text": "before"})
        await site.receive()  # every view is written, the private ones too
        fill()
        # Each failed attempt shows the error and its remedy; the notice is sent once.
        said = "x" * 3000
        for _ in range(3):
            answer = await site.post("/write", {"text": said, "act": "publish"})
            assert answer.status_code == 400, answer.status_code
            assert "disk full" in answer.text and "Free up" in answer.text
            assert "then publish it again" in answer.text, "it does not wait for room by itself"
            assert said in answer.text
        # Others' messages: refused, and nothing of them believed.
        ada = Writer(7)
        for number in range(40):
            ada.write(type="post", text="y" * 3000)
        for _ in range(3):
            try:
                await site.receive(ada)
            except StoreWriteFailed:
                ada._sent = 0
            else:
                raise AssertionError("it fitted")
        assert site.service.store.log.received(ada.id) == 0
        # Reading goes on, and the pages say what is the matter.
        for path in ("/", "/status", "/network", "/write", "/settings"):
            page = await site.get(path)
            assert page.status_code == 200, path
            assert "Cannot write to disk" in page.text, path
        assert "before" in (await site.get("/")).text
        assert said in (await site.get("/write")).text, "the draft is kept"
        [finding] = [f for f in await site.call("lichen.doctor") if f["check"] == "disk"]
        assert finding["verdict"] == "fail" and "Free up" in finding["remedy"]
        status = await site.call("status")
        assert status["writeTrouble"]["count"] > 3
        await asyncio.sleep(0.5)
        assert notices.count("store-failed") == 1, notices
        # Room: by itself, nobody restarts anything.
        make_room()
        for _ in range(600):
            await asyncio.sleep(0.05)
            if site.service.store.trouble is None and "store-works" in notices:
                break
        assert site.service.store.trouble is None
        assert notices.count("store-works") == 1, notices
        assert not site.service.store.local.has_unsaved
        assert (await site.call("status"))["writeTrouble"] is None
        await site.receive(ada)
        assert site.service.store.log.received(ada.id) == 40
    async with open_site(disk / "peer") as site:
        assert said in (await site.get("/write")).text, "the draft is on the disk"
        answer = await site.post("/write", {"text": said, "act": "publish"})
        assert answer.status_code == 303
        assert len(site.own_messages()) == 2
        assert site.service.store.log.damage() == ""

async def begin(words):
    try:
        async with open_site(disk / "peer"):
            raise AssertionError("it opened")
    except ApiError as error:
        assert words in error.words, error.words
        return error

def post_a_letter():
    ended = subprocess.run(
        [sys.executable, "-m", "lichen", "post", "--home", str(disk / "peer"), "--json", "-"],
        input="a letter", capture_output=True, text=True,
    )
    fault = json.loads(ended.stderr.splitlines()[-1])
    assert (ended.stdout, ended.returncode) == ("", fault["code"])
    again = f"lichen --home {disk / 'peer'} post - <<'TEXT'\\na letter\\nTEXT"
    assert fault["again"] == again, fault
    return fault["error"]

asyncio.run(live())
fill()
assert post_a_letter() == "limit"
error = asyncio.run(begin("disk full"))
assert (error.slug, "Free up" in error.hint) == ("limit", True)
make_room()
os.system(f"mount -o remount,ro {disk}")
error = asyncio.run(begin("read-only"))
assert error.slug == "refused" and "--home" in error.hint
assert post_a_letter() == "refused"
os.system(f"mount -o remount,rw {disk}")
print("lived")
"""


def test_life_on_a_full_disk(tmp_path: Path) -> None:
    script = tmp_path / "life.py"
    script.write_text(LIFE)
    disk = tmp_path / "disk"
    disk.mkdir()
    command = (
        'mount -t tmpfs -o size=8m tmpfs "$1" && exec "$2" "$3" "$1" "$4"',
        "sh", str(disk), sys.executable, str(script), str(TESTS),
    )  # fmt: skip
    lived = subprocess.run(
        ["unshare", "-m", "sh", "-c", *command],
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert lived.stdout.endswith("lived\n"), lived.stdout + lived.stderr
    assert lived.returncode == 0
