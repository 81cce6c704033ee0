"""``make screenshots``: every page of a peer in a made-up village, light and dark, wide and narrow.

They go to ``build/screenshots``. The pictures of the manual are taken by tests.
"""

import sys
import tempfile
from pathlib import Path
from typing import Any, Literal

from playwright.sync_api import Browser

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
sys.path[:0] = [str(HERE.parent / "js")]

from places import CLOSED_PLACES, PLACES, path_of  # noqa: E402 (found by the line above)
from village import Village, add_chat, settle_village  # noqa: E402

from windows import WebPeer, Window, open_browser  # noqa: E402

TARGET = ROOT / "build" / "screenshots"
HEIGHT_MAX = 2400
WIDTHS = (1280, 360)
THEMES: tuple[Literal["light", "dark"], ...] = ("light", "dark")


def main() -> int:
    """Take every screenshot."""
    TARGET.mkdir(parents=True, exist_ok=True)
    started: list[WebPeer] = []
    with tempfile.TemporaryDirectory() as folder, open_browser() as browser:

        def start(**settings: Any) -> WebPeer:
            peer = WebPeer(Path(folder) / f"peer-{len(started)}", **settings)
            started.append(peer)
            return peer.start()

        try:
            _take_all(browser, settle_village(start, Path(folder)), start())
        finally:
            for peer in started:
                peer.kill()
    print(f"{len(list(TARGET.glob('*.png')))} pictures in {TARGET}")
    return 0


def _take_all(browser: Browser, village: Village, newcomer: WebPeer) -> None:
    add_chat(village)
    for theme in THEMES:
        window = Window(browser, village.peer, is_plain=False, color_scheme=theme)
        for name, path in CLOSED_PLACES.items():
            _take(window, name, path, theme)
        window.come_in()
        for name, template in PLACES.items():
            _take(window, name, path_of(template, village), theme)
        window.close()
        window = Window(browser, newcomer, is_plain=False, color_scheme=theme).come_in()
        for name, path in (("welcome", "/welcome"), ("people-empty", "/people")):
            _take(window, name, path, theme)
        if theme == THEMES[-1]:
            window.go("/welcome")
            window.page.get_by_role("button", name="Not now").click()
        window.close()
    for theme in THEMES:
        window = Window(browser, newcomer, is_plain=False, color_scheme=theme).come_in()
        for name, path in (("home-empty", "/"), ("network-empty", "/network")):
            _take(window, name, path, theme)
        window.close()


def _take(window: Window, name: str, path: str, theme: str) -> None:
    """Take a picture of a page in each width, whole unless it is very long."""
    for width in WIDTHS:
        window.page.set_viewport_size({"width": width, "height": 900})
        window.go(path)
        window.page.wait_for_load_state("load")
        height = int(window.page.evaluate("document.documentElement.scrollHeight"))
        window.page.set_viewport_size({"width": width, "height": min(height, HEIGHT_MAX)})
        window.page.screenshot(path=TARGET / f"{name}-{width}-{theme}.png")


if __name__ == "__main__":
    sys.exit(main())
