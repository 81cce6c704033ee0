"""One person's first day with Lichen on Windows, among neighbours on Linux and JavaScript."""

import json
from collections.abc import Iterator
from io import BytesIO
from pathlib import Path

import pytest
import wine
from lichen_peer import LichenPeer
from peers import JsPeer, wait_until
from PIL import Image
from playwright.sync_api import Browser, FilePayload, expect
from wine_peer import LOOPBACK, Start, WinePeer, run

from lichen.cli.exits import Exit
from lichen.node.attachments.scaler import PICTURE_PIXELS_MAX
from lichen.node.interface.paths import segment_of
from windows import WebPeer, Window, open_browser

pytestmark = pytest.mark.campaign

GREETING = "Grüße aus Windows, 你好 🌱"
UNCLEAN = "did not shut down cleanly"
PATIENCE_MS = 60_000
CAMERA_MAKE = 0x010F
LIBRARY = """
import asyncio, json, sys
import lichen

async def main(home, own_folder):
    async with lichen.connect(home) as running, lichen.Peer(own_folder) as embedded:
        await embedded.follow(await running.whoami())
        post = await running.publish({"type": "post", "text": "Écrit par un programme"})
        await running.dial(embedded.address)
        async with embedded.feed(post.author, after=post.sequence - 1, live=True) as stream:
            copy = await anext(stream)
        async with lichen.connect(own_folder) as client:
            assert await client.whoami() == embedded.id
    print(json.dumps([lichen.__file__, copy.key, copy.text]))

asyncio.run(main(*sys.argv[1:]))
"""


@pytest.fixture
def browser() -> Iterator[Browser]:
    expect.set_options(timeout=PATIENCE_MS)
    with open_browser() as opened:
        yield opened


def test_the_first_day(windows: WinePeer, start: Start, browser: Browser, folder: Path) -> None:
    linux = start(WebPeer(folder / "linux"))
    javascript = start(JsPeer("modern", folder / "javascript"))
    windows.start()
    assert windows.row("Data in") == wine.windows_path(windows.home)
    windows.command("post", GREETING)

    for neighbour in (linux, javascript):
        neighbour.follow(windows.feed)
        neighbour.publish({"type": "post", "text": f"Hello from {neighbour.kind}"})
        windows.command("follow", neighbour.feed)
    windows.command("connect", linux.address)
    javascript.connect(windows.address)
    for neighbour in (linux, javascript):
        neighbour.wait_for({windows.feed: 3})
        assert contents(neighbour, windows.feed)[0]["text"] == GREETING
        sent = {key for key, _text in neighbour.messages(neighbour.feed)}
        wait_until(lambda sent=sent: sent <= windows.messages().keys())

    here = Window(browser, windows)
    there = Window(browser, linux)
    for window in (here, there):
        window.context.set_default_timeout(PATIENCE_MS)
        window.come_in()
    reply_in_the_browser(here, javascript)
    picture = show_a_picture(here, there)
    write_privately(here, there, javascript)
    here.close()
    there.close()

    second = windows.attempt("start", *LOOPBACK)
    assert second.returncode == Exit.LOCKED, second.stderr

    held = survive_a_kill(windows, linux)

    backup = folder / "Clé USB"
    windows.command("backup", backup, "--with-secret")
    windows.stop()
    restored = LichenPeer(folder / "restored")
    restored.command("restore", str(backup))
    start(restored)
    assert restored.feed == windows.feed
    assert {message["key"]: message["value"] for message in restored.command("export")} == held
    assert restored.blob(picture) == linux.blob(picture)
    assert "I saw it too." in str(restored.command("private", linux.feed))


def contents(peer: LichenPeer | JsPeer, feed: str) -> list[dict | str]:
    return [json.loads(text)["content"] for _key, text in peer.messages(feed)]


def wait_for_countdown(window: Window) -> None:
    """Wait until the time to undo is over: the page may then redirect, and interrupt a visit."""
    expect(window.page.locator("[data-hold=waiting]")).to_have_count(0, timeout=PATIENCE_MS)


def reply_in_the_browser(here: Window, javascript: JsPeer) -> None:
    page = here.page
    own = here.peer.feed
    here.go("/")
    for text in (GREETING, "Hello from lichen"):
        expect(page.get_by_role("article").filter(has_text=text)).to_be_visible()
    post = page.get_by_role("article").filter(has_text="Hello from modern")
    post.get_by_role("link", name="Reply").click()
    page.get_by_label("Your text").fill("Ça arrive, **entier**.")
    page.get_by_role("button", name="Publish").click()
    expect(page.get_by_role("article").filter(has_text="Ça arrive, entier.")).to_be_visible()
    javascript.wait_for({own: 4})
    wait_for_countdown(here)
    reply = contents(javascript, own)[3]
    root = javascript.messages(javascript.feed)[-1][0]
    assert (reply["text"], reply["root"]) == ("Ça arrive, **entier**.", root)


def show_a_picture(here: Window, there: Window) -> str:
    """Publish a large photo, see it scaled on the other peer, and return its id."""
    photo = BytesIO()
    camera = Image.Exif()
    camera[CAMERA_MAKE] = "Obscura"
    Image.radial_gradient("L").resize((3200, 2400)).convert("RGB").save(photo, "JPEG", exif=camera)
    chosen = FilePayload(name="Four à pain.jpg", mimeType="image/jpeg", buffer=photo.getvalue())
    here.go("/write")
    here.page.get_by_label("Your text").fill("The oven is dry.")
    here.page.get_by_label("Add pictures or files").set_input_files(chosen)
    here.page.get_by_label("What does this picture show?").fill("A clay oven")
    here.page.get_by_role("button", name="Publish").click()
    there.peer.wait_for({here.peer.feed: 5})
    wait_for_countdown(here)
    blob = contents(there.peer, here.peer.feed)[4]["mentions"][0]["link"]
    wait_until(lambda: there.peer.has_blob(blob))
    assert b"Obscura" not in there.peer.blob(blob)
    for window in (here, there):
        window.go("/")
        image = window.page.get_by_role("img", name="A clay oven")
        expect(image).to_have_js_property("naturalWidth", PICTURE_PIXELS_MAX)
    return blob


def write_privately(here: Window, there: Window, bystander: JsPeer) -> None:
    for window, other in ((here, there), (there, here)):
        window.go(f"/people/{segment_of(other.peer.feed)}")
        window.page.get_by_role("link", name="Write privately").click()
    for writer, reader, text in ((here, there, "A héron!"), (there, here, "I saw it too.")):
        writer.page.get_by_label("Your text").fill(text)
        writer.page.get_by_role("button", name="Send encrypted").click()
        expect(reader.page.get_by_role("article").filter(has_text=text)).to_be_visible()
    bystander.wait_for({here.peer.feed: 6})
    assert contents(bystander, here.peer.feed)[5].endswith(".box")


def survive_a_kill(windows: WinePeer, linux: LichenPeer) -> dict[str, object]:
    """Kill the peer right after it has confirmed a post; return its messages after the restart."""
    before = windows.messages()
    own = windows.feed
    last = windows.command("post", "Just before the end")[0]["message"]["key"]
    windows.kill()
    windows.start()
    wait_until(lambda: UNCLEAN in "".join(windows.printed))
    assert windows.feed == own
    windows.command("fsck", "--full")
    following = windows.command("post", "And after it")[0]["message"]["key"]
    after = windows.messages()
    assert after.items() >= before.items()
    assert after[following]["previous"] == last
    linux.wait_for({own: after[following]["sequence"]})  # it has remembered the address
    return after


def test_the_library_joins_a_running_peer_and_embeds_one(windows: WinePeer, folder: Path) -> None:
    windows.start()
    done = run(wine.PYTHON, "-c", LIBRARY, windows.home, folder / "robot à part")
    assert (done.returncode, done.stderr) == (0, "")
    package, key, text = json.loads(done.stdout)
    assert "site-packages" in package
    assert text == windows.messages()[key]["content"]["text"] == "Écrit par un programme"
