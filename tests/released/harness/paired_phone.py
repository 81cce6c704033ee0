"""A phone's browser at a peer's listener for devices."""

import httpx
from replay import Peer, browser_at

HOST = "anna.example"


def request(peer: Peer, path: str, cookie: str = "", **form: str) -> httpx.Response:
    """Open a page, or send a form."""
    return fetch(peer, cookie, path, form=form)


def fetch(
    peer: Peer,
    cookie: str,
    path: str,
    headers: dict[str, str] | None = None,
    form: dict[str, str] | None = None,
) -> httpx.Response:
    """Send one request with further headers, as a page's script does."""
    status = peer.call("web.deviceStatus")
    assert status["isOpen"], status
    port = status["listener"]["port"]
    headers = {"host": HOST, "origin": f"https://{HOST}", "cookie": cookie} | (headers or {})
    with browser_at(f"https://127.0.0.1:{port}") as browser:
        return browser.request("POST" if form else "GET", path, headers=headers, data=form)


def enter_code(peer: Peer, name: str) -> tuple[str, str]:
    """Use the code of the pairing in progress; return the number to confirm, and the cookie."""
    code = peer.call("web.deviceStatus")["pairing"]["code"]
    cookie = request(peer, "/pair", code=code, name=name).headers["set-cookie"].partition(";")[0]
    return peer.call("web.deviceStatus")["pairing"]["number"], cookie
