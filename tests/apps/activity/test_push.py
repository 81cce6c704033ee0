"""Web Push, from a phone's form to what its push service receives."""

import asyncio
import re
import secrets
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from email.message import Message
from email.utils import formatdate
from typing import Any

import httpx
import pytest
from circle_scenes import ask, found_circle, until
from push import PushService, push_service

from lichen.apps.activity import news, outlets, push
from lichen.apps.circles.api import GetCircle
from lichen.node.net.http import HttpClient
from lichen.node.runtime.push_state import RETRY_AFTER_S_MAX, TOKEN_REUSE_S, Channel
from lichen.sdk import Push
from lichen.sdk.testing import RunningPeer, peers
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


PATH = "/activity/settings"
RENEWAL = "/activity/subscription"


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
        cookie = f"__Host-a={self._secret}"
        url = self._origin + path
        headers = {"cookie": cookie, "origin": self._origin, "accept-language": language}
        method = "POST" if form else "GET"
        return self.wait(
            lambda: httpx.request(method, url, data=form, headers=headers, verify=False, timeout=60)
        )

    def turn_on(self, **choices: str) -> Phone:
        assert self.open(act="on", address=self.mock.address, **choices).status_code == 303
        self.mock.received.get_nowait()
        return self

    def receive(self) -> Message:
        return self.wait(lambda: self.mock.received.get(timeout=60))[0]

    def read(self) -> tuple[str, str, str]:
        payload = self.wait(self.mock.read)
        return payload["title"], payload["body"], payload["path"]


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
        full = make_phone(bo).turn_on(chat="on", text="on")
        quiet = make_phone(bo).turn_on()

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
    is_read = asyncio.Event()
    fresh_after = news.fresh_after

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
        failing.mock.status = 503
        gone.mock.status = 410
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
        assert all(phone.mock.received.empty() for phone in (slow, gone, left, off))
        stored = {file.stem for file in bo._service.devices.folder.glob("*.push")}
        assert stored == {phone.device.id for phone in (failing, gone, good)}


def announce(peer: RunningPeer, tag: str = "news") -> None:
    async def call() -> None:
        peer._service.peer_for("").push.announce("Notifications work.", "/account", tag)

    peer._network.step(call)


def test_tokens_topics_and_requests_to_wait(make_phone: MakePhone) -> None:
    with peers(1) as (bo,):
        phone = make_phone(bo).turn_on()
        other = make_phone(bo).turn_on()
        sent = []
        for tag in ("a", "a", "b"):
            announce(bo, tag)
            sent += [phone.receive(), other.receive()]
        topics = [headers["topic"] for headers in sent]
        assert topics[:2] == topics[2:4]
        assert len(set(topics)) == 4
        assert all(re.fullmatch("[0-9a-f]{32}", topic) for topic in topics)
        assert len({headers["authorization"] for headers in sent}) == 2

        phone.mock.status = 406
        other.mock.status = 429
        other.mock.retry_after = formatdate(time.time() + 3600, usegmt=True)
        announce(bo)
        for recipient in (phone, phone, other):
            recipient.receive()
        until(lambda: "could not be sent" in other.open().text)
        phone.mock.retry_after = "1"
        announce(bo, "later")
        for _attempt in range(2):
            phone.receive()
        assert other.open(act="on", address=other.mock.address).status_code == 400
        assert other.mock.received.empty()


def test_tokens_and_pauses_end() -> None:
    channel = Channel(())
    times = (100, 3700, 100 + TOKEN_REUSE_S, 50)
    assert [*map(channel.choose_token, "abcd", times, strict=False)] == ["a", "a", "c", "d"]
    channel.pause(float("inf"), 0)
    channel.pause(5, 1)
    assert channel.wait_s(10) == RETRY_AFTER_S_MAX - 10
    assert channel.wait_s(RETRY_AFTER_S_MAX) == channel.wait_s(-86_400) == 0


@pytest.mark.needs("js-programs")
def test_an_unread_chat_does_not_stack_notifications(
    make_phone: MakePhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(push, "STACKING_SERVICE", "localhost")
    with peers() as (ana, bo):
        group = ana.call(GetCircle(found_circle(ana, bo, is_private=True))).group
        bo.get("/activity")
        iphone = make_phone(bo)
        iphone.mock.origin = iphone.mock.origin.replace("127.0.0.1", "localhost")
        iphone.turn_on(chat="on", text="on")
        android = make_phone(bo).turn_on(chat="on")
        outlet = bo._service.peer_for("activity").shared(push.PushOutlet)

        def say(text: str, recps: list[str], **more: Any) -> str:
            key = ana.publish({"type": "post", "text": text, "recps": recps, **more}).key
            android.receive()
            return key

        for count, chat in enumerate(([group], [ana.id, bo.id]), 1):
            say("First", chat)
            iphone.receive()
            until(lambda count=count: bo.get("/activity") and len(outlet._holds) == count)
            say("Held", chat)
            key = say("For you", chat, mentions=[bo.id])
            assert iphone.read()[1] == "For you"
            bo.get(f"/thread/{segment_of(key)}")
            say("After reading", chat)
            assert iphone.read()[1] == "After reading"

        monkeypatch.setattr(push, "HOLD_S", 0.5)
        bo.get(f"/thread/{segment_of(key)}")
        for text in ("First again", "When the hold ends"):
            say(text, chat)
            iphone.receive()


def test_a_page_renews_only_what_is_wanted_and_only_once(make_phone: MakePhone) -> None:
    with peers(1) as (bo,):
        phone = make_phone(bo)
        address = phone.mock.address
        assert phone.open(RENEWAL).json() is None
        assert phone.open(RENEWAL, address=address).is_client_error
        phone.turn_on(text="on")
        for wrong in ({"address": "[]"}, {"address": address, "page-owner": "A" * 43}):
            assert phone.open(RENEWAL, **wrong).is_client_error
        assert phone.open(RENEWAL, address=address).json()["needsTap"]
        assert phone.open(RENEWAL, address=address).is_client_error
        assert phone.mock.received.empty()
        announce(bo)
        token = phone.receive()["authorization"]
        until(lambda: not phone.open(RENEWAL).json()["needsTap"])
        own = bo._service.peer_for("").push
        (stored,) = own.subscriptions().values()
        assert (stored.shows_text, stored.wants_chat) == (True, False)

        phone.open(act="off")
        assert phone.open(RENEWAL, address=address).is_client_error
        own.save(bo._service.devices.add("carried", "Pocket", 0).id, stored)
        announce(bo)
        assert phone.receive()["authorization"].split()[-1] == token.split()[-1], "the same key"


def test_an_address_that_does_not_work_is_not_saved(
    make_phone: MakePhone, monkeypatch: pytest.MonkeyPatch
) -> None:
    with peers(1) as (bo,):
        phone = make_phone(bo)
        good = phone.mock.address
        for address in ("", "[]", good.replace('dh": "B', 'dh": "A'), good.replace("http", "ftp")):
            assert "does not work" in phone.open(act="on", address=address).text
        for status, reason in ((307, "does not work"), (404, "does not work"), (429, "be reached")):
            phone.mock.status = status
            alert = phone.open(act="on", address=good).text.partition('role="alert"')[2]
            assert reason in alert.partition("</div>")[0]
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
    checks: list[object] = []
    monkeypatch.setattr(push.PushOutlet, "_is_on", lambda _outlet: checks.append(True))
    with peers() as (ana, bo):
        mention(ana, bo)
        assert "mentioned you" in bo.get("/activity").text
    assert len(checks) == 2, "each peer looks once, at its start"
