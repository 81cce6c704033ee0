"""Fetches the pages that a phone keeps for reading offline, as ``kept_renewal.js`` does.

The peer stores nothing about such a copy. The browser keeps it in a cache that is named after the
owner, and deletes all of it if the owner differs or if a circle is missing from the peer's list.
"""

import re
from collections.abc import Callable
from typing import Any

import httpx

Fetch = Callable[..., httpx.Response]
"""Requests a path as a signed-in phone, with the keyword ``headers``, and follows no redirect."""


def renew(fetch: Fetch, held: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the index of a copy after its renewal. ``held`` is the index before, if there is one.

    An index has the ``owner``, the list's ``circles`` and ``state``, and the ``pages`` by path.
    Each page has either a ``location`` to which it leads, or a ``version``. It also has its
    ``html`` if the peer has sent that.
    """
    (owner,) = re.findall(r'name="outbox"[^>]* data-owner="([^"]+)"', fetch("/guide").text)
    # A page that an earlier version has served names its owner in each request.
    owner_header = {"page-owner": held["owner"] if held else owner}
    listed = fetch("/-/kept", headers=owner_header).raise_for_status().json()
    held_pages = held["pages"] if held else {}
    pages = {}
    for path in listed["paths"]:
        held_version = held_pages.get(path, {}).get("version", "none")
        response = fetch(path, headers=owner_header | {"kept-version": held_version})
        pages[path] = _entry_of(response.raise_for_status())
    return {"owner": owner, "circles": listed["circles"], "state": listed["state"], "pages": pages}


def without_html(index: dict[str, Any]) -> dict[str, Any]:
    """Return an index with only what a browser sends or compares later."""
    pages = {
        path: {name: value for name, value in page.items() if name != "html"}
        for path, page in index["pages"].items()
    }
    return index | {"pages": pages}


def _entry_of(response: httpx.Response) -> dict[str, str]:
    if "kept-location" in response.headers:
        return {"location": response.headers["kept-location"]}
    entry = {"version": response.headers["kept-version"]}
    if response.status_code == httpx.codes.OK:
        entry["html"] = response.text
    return entry
