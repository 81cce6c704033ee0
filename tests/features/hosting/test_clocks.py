"""A host and its members have one clock, and a signed-in phone has another."""

import time
from typing import Any

import pytest
from hosts import Phone, Street, text_of
from starlette.requests import Request

from lichen.api.client import OfflineClient
from lichen.api.requests.health import GetHealth
from lichen.apps.circles import api, app, duties
from lichen.apps.circles.paths import poll_path
from lichen.node.errors import ApiError
from lichen.node.runtime.apps import run_app_work
from lichen.node.runtime.service import Service
from lichen.web.phone_time import BROWSER_TIME, phone_time_s

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]

DAY_S = 86_400
UNCONFIRMED = "No phone or other computer has confirmed"


class Clock:
    """The clock of the host's computer."""

    def __init__(self) -> None:
        self.true_s = time.time
        self.ahead_s = 0.0

    def read(self) -> float:
        return self.true_s() + self.ahead_s

    def header(self, days_ahead: float = 0) -> dict[str, str]:
        """Return what a browser sends whose clock is some days after the true time."""
        return {BROWSER_TIME: str(int(1000 * (self.true_s() + days_ahead * DAY_S)))}

    async def tell(self, phone: Phone, days_ahead: float = 0) -> None:
        await phone.http.head("/-/poll", headers=self.header(days_ahead))


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(time, "time", clock.read)
    monkeypatch.setattr(app, "PAUSE_S", 0.02)
    monkeypatch.setattr(app, "CHECK_S", 3600)
    # Otherwise each jump of the clock is an absence, for which a question waits too.
    monkeypatch.setattr("lichen.gossip.exchange.uptime.GAP_S_MAX", 100 * DAY_S)
    return clock


async def ask(street: Street, service: Service, kind: str, *options: str) -> str:
    """Ask a question that is open for a week."""
    await street.until(service.peer_for("").circles.joined)
    request = api.Ask(kind, "A bench?", options=[*options], circle=street.circle, until="7d")
    return (await request.call(OfflineClient(service))).id


async def is_closed(service: Service, key: str) -> bool:
    return (await api.GetPoll(key).call(OfflineClient(service))).state != "open"


async def closes(service: Service, key: str) -> bool:
    """Let a peer do what is due, and return whether that ends a question."""
    await duties.perform(service.peer_for("circles"))
    return await is_closed(service, key)


async def say_good_morning(street: Street, author: Service, reader: Service) -> None:
    (post,) = await author.publish([{"type": "post", "text": "Good morning"}])
    await street.until(lambda: reader.store.log.get(post.key))


async def test_only_a_phone_confirms_a_deadline_on_one_computer(
    clock: Clock, street: Street
) -> None:
    host = street.service
    bea = await street.join("Bea")
    key = await ask(street, host, "proposal")
    await clock.tell(bea, 31)
    assert not await closes(host, key), "the phone's clock is wrong"

    clock.ahead_s = 31 * DAY_S
    await say_good_morning(street, bea.service, host)
    await clock.tell(await street.phone(), 31)
    async with street.browser() as browser:
        await browser.head("/-/poll", headers=clock.header(31))
        assert not await closes(host, key), "the host's clock is wrong"
        assert UNCONFIRMED in text_of(await browser.get(poll_path(key)))
        assert UNCONFIRMED in text_of(await browser.get(f"{poll_path(key)}/close"))
    await clock.tell(bea)
    assert not await closes(host, key)

    clock.ahead_s = 7.01 * DAY_S
    assert not await closes(host, key), "Bea's message keeps its wrong date"
    await clock.tell(bea, 7.01)
    async with run_app_work(host):
        await street.until(lambda: is_closed(host, key))


async def test_a_hosted_closer_needs_a_phone_too(clock: Clock, street: Street) -> None:
    bea = await street.join("Bea")
    cem = await street.join("Cem")
    closer = bea.service
    key = await ask(street, closer, "date", "2099-01-01", "2099-01-02")
    clock.ahead_s = 31 * DAY_S
    for author in street.service, cem.service:
        await say_good_morning(street, author, closer)
    assert not await closes(closer, key)
    assert UNCONFIRMED in await bea.reads(poll_path(key))
    await clock.tell(cem, 31)
    await street.until(lambda: is_closed(closer, key))


async def test_a_stopped_member_confirms_nothing(
    clock: Clock, street: Street, monkeypatch: pytest.MonkeyPatch
) -> None:
    host = street.service
    bea = await street.join("Bea")
    key = await ask(street, host, "proposal")
    clock.ahead_s = 31 * DAY_S
    await say_good_morning(street, bea.service, host)
    await street.host.close()
    peer = host.peer_for("circles")
    monkeypatch.setattr(type(peer.replication), "unheard", lambda *_: [])
    monkeypatch.setattr(type(peer), "hosts", lambda _: {})  # as in a public circle
    assert not await closes(host, key)
    async with street.browser() as browser:
        await browser.post(poll_path(key), data={"act": "close"})
    assert await is_closed(host, key)


async def test_phones_that_disagree_are_heeded(clock: Clock, street: Street) -> None:
    async def warns() -> bool:
        health = await street.ask(GetHealth())
        assert health.status == "ok"
        return "clock" in [finding.check for finding in health.hosting]

    bea = await street.join("Bea")
    await clock.tell(bea)
    assert not await warns()
    for clock.ahead_s in DAY_S, -DAY_S:
        await clock.tell(bea)
        assert await warns()
    clock.ahead_s = -31 * DAY_S
    with pytest.raises(ApiError, match="already passed"):
        await ask(street, street.service, "proposal")
    clock.ahead_s = 0
    assert not await warns()
    await ask(street, street.service, "proposal")


@pytest.mark.parametrize(
    ("told", "client", "server", "read_s"),
    [
        ("5000", "192.168.1.9", ("192.168.1.2", 443), 5),
        ("5000", "192.168.1.2", ("::ffff:192.168.1.2", 443), None),
        ("5000", "192.168.1.9", None, 5),
        ("5000", "", ("", None), 5),
        *((bad, "192.168.1.9", None, None) for bad in ("", "nan", "-1", "1e99", "9" * 5000)),
    ],
    ids=lambda value: str(value)[:20],
)
def test_which_times_are_read(told: str, client: str, server: Any, read_s: float | None) -> None:
    headers = [(BROWSER_TIME.encode(), told.encode())]
    scope = {"type": "http", "headers": headers, "client": (client, 0), "server": server}
    assert phone_time_s(Request(scope)) == read_s
