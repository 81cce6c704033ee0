"""Finds what a user can do on the pages that links lead to from Settings."""

import re
from collections.abc import Awaitable, Callable
from typing import Any

ON_EVERY_DEVICE = {
    *(f"/settings/look {field}" for field in ("language", "theme", "contrast", "text_size")),
    *("/settings/look shortcuts", "/settings/public-network on", "/activity/settings", "/guide"),
}
WITH_PUBLIC_NETWORK = {"/settings/writing seconds", "/settings/menu shown", "/people/ID/edit"}
_FOLLOWED = ("/settings", "/account", "/welcome/start")


def main_of(page: Any) -> str:
    """Return a response's HTML without the navigation."""
    assert page.status_code == 200, page.url
    return str(page.text).partition("<main")[2].partition("</main>")[0]


async def reachable_controls(get: Callable[[str], Awaitable[Any]]) -> set[str]:
    """Return the paths of links, ``POST ACTION`` for forms and ``ACTION FIELD`` for their fields.

    Every link below Settings must open.
    """
    controls: set[str] = set()
    paths = ["/settings"]
    for path in paths:
        html = main_of(await get(path))
        for link in re.findall(r'<a [^>]*href="(/[^"#?]*)', html):
            controls.add(re.sub(r"[\w-]{43}", "ID", link))
            is_page = "." not in link and link != "/settings/me"
            if link.startswith(_FOLLOWED) and is_page and link not in paths:
                paths.append(link)
        for action, form in re.findall(r'(?s)<form [^>]*action="([^"#]*)(.*?)</form>', html):
            controls.add(f"POST {action}")
            controls |= {f"{action} {field}" for field in re.findall(r' name="([^"]+)"', form)}
        if 'id="keeping" hidden' in html:
            controls.add("keep pages")
    return controls
