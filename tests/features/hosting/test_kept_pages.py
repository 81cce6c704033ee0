"""What a host sends to a phone that keeps pages."""

import asyncio
import socket

import httpx
import pytest
from hosts import Phone, Street, text_of
from ports import HOST, reserve_port

from lichen.features.hosting import api
from lichen.features.hosting.site.sessions import COOKIE
from lichen.features.https.api import SiteAddress
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]


async def listed(phone: Phone) -> list[str]:
    return list((await phone.http.get("/-/kept")).json()["paths"])


async def keep(phone: Phone, held: dict[str, str]) -> dict[str, httpx.Response]:
    """Ask for all pages, note their versions, and return those that were sent."""
    sent = {}
    for path in await listed(phone):
        page = await phone.http.get(path, headers={"kept-version": held.get(path, "none")})
        assert page.is_success, path
        held[path] = page.headers.get("kept-version", "none")
        if page.content:
            sent[path] = page
    return sent


async def write(street: Street, phone: Phone, text: str) -> None:
    await street.call("groups.write", {"group": "Mill Lane", "text": text})

    async def has_arrived() -> bool:
        return text in await phone.reads("/private")

    await street.until(has_arrived)


async def busy_member(street: Street) -> Phone:
    """Return Bea, with an unread question, conversation and message in the circle's chat."""
    bea = await street.join("Bea")
    question = {"kind": "choice", "title": "Gate", "options": ["Red", "Blue"]}
    await street.call("polls.ask", {**question, "circle": street.circle})
    await street.call("private.write", {"people": [bea.member.record.feed], "text": "Tea?"})
    await write(street, bea, "The key is under the pot.")
    return bea


async def test_keeping_leaves_no_trace_and_sends_only_changes(street: Street) -> None:
    bea = await busy_member(street)
    chat = f"/private/{segment_of(street.service.keyring.id)}"
    await bea.sends(f"{chat}/draft", draft="one", text="Only a draft")
    local = bea.service.store.local
    changes = local.changes
    held: dict[str, str] = {}
    first = await keep(bea, held)
    assert local.changes == changes, "no read mark or note has changed"
    kinds = sorted(path.split("/")[1] for path in first)
    assert kinds == ["", "circles", "circles", "groups", "private", "private", "questions"]
    key = bea.service.peer_for("").private.drafts.browser_key().hex()
    for page in first.values():
        assert "As of" in text_of(page)
        assert key not in page.text
        assert "Only a draft" not in page.text
    assert await keep(bea, held) == {}

    await write(street, bea, "Bins go out tonight.")
    changed = await keep(bea, held)
    assert changed.keys() == {p for p, page in first.items() if "under the pot" in page.text}
    await bea.reads(chat)
    assert local.changes != changes


@pytest.mark.parametrize("method", ["circles.remove", "circles.removeForGood"])
async def test_nothing_of_a_circle_is_kept_after_a_removal(street: Street, method: str) -> None:
    bea = await busy_member(street)
    await bea.sends(f"/private/{segment_of(street.service.keyring.id)}", text="Yes", act="send")
    await street.call(method, {"circle": street.circle, "people": [bea.member.record.feed]})

    async def is_out() -> bool:
        return not (await bea.http.get("/-/kept")).json()["circles"]

    await street.until(is_out)
    text = " ".join(page.text for page in (await keep(bea, {})).values())
    assert "Tea?" in text
    assert "under the pot" not in text
    assert "Gate" not in text


async def test_a_request_that_the_phone_has_given_up_marks_nothing(street: Street) -> None:
    bea = await busy_member(street)
    chat = f"/private/{segment_of(street.service.keyring.id)}"
    headers = f"Host: street.test\r\nCookie: {COOKIE}={bea.cookie()}\r\nConnection: close"
    local = bea.service.store.local

    async def open_page(path: str) -> None:
        reader, writer = await asyncio.open_connection(HOST, port)
        writer.write(f"GET {path} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
        assert (await reader.read()).startswith(b"HTTP/1.1 200")
        writer.close()

    with reserve_port() as port:
        await street.ask(api.StartHosting(SiteAddress("street.test", port=port, is_proxied=True)))
        await open_page("/private")
        changes = local.changes
        # These calls block, so the host finds the request and its end together.
        with socket.create_connection((HOST, port)) as stalled:
            stalled.sendall(f"GET {chat} HTTP/1.1\r\n{headers}\r\n\r\n".encode())
        for _ in range(3):
            await open_page("/private")
        assert local.changes == changes
        await open_page(chat)
        assert local.changes != changes
