"""Web Push, from a phone's form to what its push service receives."""

import asyncio
import secrets
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import httpx
import pytest
from circle_scenes import ask, found_circle, until
from push import PushService, push_service

from lichen.apps.activity import news, outlets, push
from lichen.apps.circles.api import GetCircle
from lichen.node.net.http import HttpClient
from lichen.sdk import Push
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

PATH = "/activity/settings"


class Phone:
    """A paired device with a push service of its own."""

    def __init__(self, peer: RunningPeer, mock: PushService) -> None:
        self.mock, self._peer, self._secret = mock, peer, secrets.token_hex()
        self._origin = peer.call("web.pairDevice")["origins"][0]
        self.device = peer._service.devices.add(self._secret, "Pocket", time.time())
        peer._service.http_client = HttpClient(peer._service.route, allows_loopback=True)

    def wait(self, blocking: Callable[[], Any]) -> Any:
        return self._peer._network.step(lambda: asyncio.to_thread(blocking))

    def open(self, path: str = PATH, language: str = "en", **form: str) -> httpx.Response:
        cookie, url = f"__Host-a={self._secret}", self._origin + path
        headers = {"cookie": cookie, "origin": self._origin, "accept-language": language}
        method = "POST" if form else "GET"
        return self.wait(
            lambda: httpx.request(method, url, data=form, headers=headers, verify=False, timeout=60)
        )

    def turn_on(self, **choices: str) -> "Phone":
        assert self.open(act="on", address=self.mock.address, **choices).status_code == 303
        self.mock.received.get_nowait()
        return self

    def receive(self) -> None:
        self.wait(lambda: self.mock.received.get(timeout=60))

    def read(self) -> tuple[str, str, str]:
        told = self.wait(self.mock.read)
        return told["title"], told["body"], told["path"]


MakePhone = Callable[[RunningPeer], Phone]


@pytest.fixture
def make_phone(monkeypatch: pytest.MonkeyPatch) -> Iterator[MakePhone]:
    monkeypatch.setattr(outlets, "DELAY_S", 0.01)
    monkeypatch.setattr(outlets, "PAUSE_S_MIN", 0.01)
    monkeypatch.setattr(push, "WAITS_S", (0, 0.01))
    with ExitStack() as stack:
        yield lambda peer: Phone(peer, stack.enter_context(push_service()))


def mention(author: RunningPeer, reader: RunningPeer) -> None:
    author.publish({"type": "post", "text": "Hello", "mentions": [reader.id]})


@pytest.mark.needs("js-programs")
def test_each_phone_is_told_of_questions_and_chat_as_it_chose(make_phone: MakePhone) -> None:
    with peers() as (ana, bo):
        ana.publish({"type": "about", "about": ana.id, "name": "Ana"})
        circle = found_circle(ana, bo, is_private=True)
        group = ana.call(GetCircle(circle)).group
        bo.get("/activity")
        plain = make_phone(bo).turn_on(chat="on", language="de")
        full, quiet = make_phone(bo).turn_on(chat="on", text="on"), make_phone(bo).turn_on()

        ana.publish({"type": "post", "text": "Soup is ready", "recps": [group]})
        title, body, path = full.read()
        assert (title, body) == ("Ana · Mill Lane", "Soup is ready")
        assert plain.read() == ("1 private Nachricht", "", path)
        assert "Soup is ready" in full.open(path).text

        path = f"/questions/{segment_of(ask(ana, circle, 'proposal', title='A bench?'))}"
        assert full.read() == ("Ana asks", "A bench?", path)
        assert quiet.read() == ("1 update", "", path)

        ana.publish({"type": "post", "text": "🌿" * 900, "recps": [ana.id, bo.id]})
        title, body, path = full.read()
        assert (title, body[0]) == ("Ana", "🌿")
        assert bo.get(path).path.startswith("/private/")
        assert f'data-key="{full.mock.sender_key}"' in full.open().text
        assert full.mock.sender_key != plain.mock.sender_key


@pytest.mark.needs("js-programs")
def test_what_was_read_meanwhile_does_not_notify(
    make_phone: MakePhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    is_read, fresh_after = asyncio.Event(), news.fresh_after

    async def later(*arguments: Any) -> Any:
        await is_read.wait()
        return await fresh_after(*arguments)

    monkeypatch.setattr(news, "fresh_after", later)
    with peers() as (ana, bo):
        group = ana.call(GetCircle(found_circle(ana, bo, is_private=True))).group
        bo.get("/activity")
        phone = make_phone(bo).turn_on(chat="on")
        for recps in ([group], [ana.id, bo.id]):
            key = ana.publish({"type": "post", "text": "Seen", "recps": recps}).key
            bo.get(f"/thread/{segment_of(key)}")
        is_read.set()
        for _ in range(2):
            mention(ana, bo)
            assert phone.read()[0] == "1 mention"


def test_slow_failing_and_gone_services_affect_only_their_phone(make_phone: MakePhone) -> None:
    with peers() as (ana, bo):
        slow, failing, gone, left, off, good = (make_phone(bo).turn_on() for _ in range(6))
        slow.mock.is_answering.clear()
        failing.mock.status, gone.mock.status = 503, 410
        left.open("/leave", others="")
        off.open(act="off")
        mention(ana, bo)
        for phone in (slow, failing, failing, gone, good):
            phone.receive()
        until(lambda: "could not be sent" in failing.open().text)
        until(lambda: "push address is gone" in gone.open().text)

        failing.mock.status = 201
        bo.call("lichen.revokeDevice", slow.device.id)
        mention(ana, bo)
        good.receive()
        until(lambda: "could not be sent" not in failing.open().text)
        assert all(each.mock.received.empty() for each in (slow, gone, left, off))
        stored = {file.stem for file in bo._service.devices.folder.glob("*.push")}
        assert stored == {each.device.id for each in (failing, gone, good)}


def test_an_address_that_does_not_work_is_not_saved(
    make_phone: MakePhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    with peers(1) as (bo,):
        phone = make_phone(bo)
        good = phone.mock.address
        for address in ("", "[]", good.replace('dh": "B', 'dh": "A'), good.replace("http", "ftp")):
            assert "does not work" in phone.open(act="on", address=address).text
        for status, words in ((307, "does not work"), (404, "does not work"), (429, "be reached")):
            phone.mock.status = status
            alert = phone.open(act="on", address=good).text.partition('role="alert"')[2]
            assert words in alert.partition("</div>")[0]
        phone.mock.status = 201
        assert bo.post(PATH, {"act": "on", "address": good}).status == 400, "it is no device"
        bo._service.http_client = HttpClient(bo._service.route)
        assert "does not work" in phone.open(act="on", address=good).text, "it is not public"
        assert phone.mock.received.qsize() == 3
        assert bo._service.devices.subscriptions() == {}
        monkeypatch.setattr(Push, "is_available", lambda _self: False)
        assert "without the extra" in phone.open(act="on", address=good).text


@pytest.mark.usefixtures("make_phone")
def test_messages_cause_no_work_while_nobody_has_subscribed(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    asked: list[object] = []
    monkeypatch.setattr(push.PushOutlet, "_is_on", lambda _outlet: asked.append(True))
    with peers() as (ana, bo):
        mention(ana, bo)
        assert "mentioned you" in bo.get("/activity").text
    assert len(asked) == 2, "each peer looks once, at its start"
