"""Sends chat messages as the outbox of a browser does."""

import re
from typing import Any

import httpx
from hosted_phone import Phone

Browser = Phone | httpx.Client


def send(browser: Browser, item: dict[str, Any], photo: bytes = b"") -> httpx.Response:
    """Send an item. It has an ``id``, a ``path`` and a ``text``; a repeat also has an ``epoch``."""
    headers = {"outbox-item": item["id"], "outbox-order": "outbox.1"}
    if "epoch" in item:
        headers["outbox-epoch"] = item["epoch"]
    files = {"files": ("photo.png", photo, "image/png")} if photo else None
    form = {"text": item["text"]}
    return browser.request("POST", item["path"], headers=headers, data=form, files=files)


def result_of(browser: Browser, item: dict[str, Any]) -> str:
    return send(browser, item).headers["outbox-result"]


def browser_key(browser: Browser, path: str) -> str:
    """Return the key with which a page encrypts the items that wait in the browser."""
    if not isinstance(browser, Phone):  # the pages of the peer's own computer fetch it
        return browser.get("/private/key").raise_for_status().content.hex()
    (key,) = re.findall(r'name="outbox"[^>]* data-key="(\w+)"', browser.request("GET", path).text)
    return key
