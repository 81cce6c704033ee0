"""Computers on one Wi-Fi join a private circle by an open invitation, with no host or link."""

import asyncio
import json
import re
import time
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack
from typing import Any

import msgspec
import pytest
from commanding import run_command
from hosts import own_browser, text_of
from pretend_wifi import PretendWifi

from lichen.api.client import OfflineClient
from lichen.apps.circles.api import HandOver, RemoveForGood
from lichen.cli.exits import Exit
from lichen.features.invites.nearby import steward
from lichen.features.invites.nearby.addresses import steward_addresses
from lichen.features.invites.nearby.steward import OpenInvitations
from lichen.features.invites.posters.applications import Applications, after_replies
from lichen.features.invites.posters.helper import Helper
from lichen.feed.circles import encode_entry
from lichen.feed.identity import generate_identity
from lichen.feed.posters import NEARBY_REQUEST_MS, open_requests, parse_request
from lichen.feed.short_links import code_of, commitment_to
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.net.own_addresses import Network
from lichen.people.namesakes import short_id
from lichen.sdk import content_of
from lichen.wire.invitations import encode_invitation, parse_invitation

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

OTHER_NETWORK = Network("10.9.9.9", "10.9.9.255")


class Computer:
    """A peer that can be stopped and started again, each time at another port."""

    def __init__(self, opener: Callable[[], Any]) -> None:
        self._opener = opener
        self._stack = AsyncExitStack()

    async def start(self) -> None:
        self.service: Any = await self._stack.enter_async_context(self._opener())
        self.id = self.service.keyring.id
        self.call: Any = OfflineClient(self.service).call

    async def stop(self) -> None:
        await self._stack.aclose()

    def circle(self, circle_id: str) -> Any:
        return self.service.peer_for("").circles.get(circle_id)

    async def states(self) -> list[str]:
        return [row["state"] for row in await self.call("poster.waiting")]


class Room:
    """Ana, her private circle Mill Lane, and the computers on her Wi-Fi."""

    ana: Computer
    circle: str

    def __init__(self, open_peer: Any, until: Any, wifi: PretendWifi) -> None:
        self._open_peer = open_peer
        self._until = until
        self.wifi = wifi
        self.computers: list[Computer] = []

    async def start(self, name: str, **settings: Any) -> Computer:
        settings = {"has_lan": True, "has_pubs": False, "allows_loopback": True, **settings}
        computer = Computer(lambda: self._open_peer(name, **settings))
        self.computers.append(computer)
        await computer.start()
        await computer.call("social.introduce", {"name": name})
        return computer

    async def found(self, founder: Computer) -> Any:
        return (await founder.call("circles.create", {"name": "Mill Lane", "private": True}))["id"]

    async def ask(self, newcomer: Computer) -> Any:
        """Open Ana's invitation, and return the six digits on the newcomer's screen."""
        await self.ana.call("invitation.open", self.circle)
        await OpenInvitations.of(self.ana.service).broadcast()
        return (await newcomer.call("invitation.ask", "mill"))["code"]

    async def admit(self, code: str) -> None:
        await self.ana.call("poster.admit", self.circle, [code], {"shareHistory": True})

    async def until_joined(self, newcomer: Computer) -> None:
        await self._until(lambda: self.ana.circle(self.circle).has_joined(newcomer.id))

    async def codes(self) -> list[str]:
        await self.ana.service.peer_for("").circles.folded()
        return [row["code"] for row in await self.ana.call("poster.requests", self.circle)]


@pytest.fixture
async def room(open_peer: Any, until: Any, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Room]:
    room = Room(open_peer, until, PretendWifi(monkeypatch))
    try:
        room.ana = await room.start("Ana")
        room.circle = await room.found(room.ana)
        yield room
    finally:
        for computer in reversed(room.computers):
            await computer.stop()


@pytest.mark.main_path("invites")
async def test_two_join_in_three_steps_and_nothing_is_public(room: Room, until: Any) -> None:
    ana = room.ana
    path = f"/circles/{segment_of(room.circle)}"
    async with own_browser(ana.service) as anas:
        assert "everybody nearby sees your name" in text_of(await anas.get(path))
        assert "Let computers on this Wi-Fi ask" in text_of(await anas.get(f"{path}/invite"))
        assert room.wifi.sent == []
        for name, start in ("Ben", "/welcome"), ("Cy", "/circles"):
            newcomer = await room.start(name)
            opened = await anas.post(f"{path}/invitation", data={"act": "open"})
            assert "Computers on this Wi-Fi can ask until" in text_of(opened)
            await OpenInvitations.of(ana.service).broadcast()
            async with own_browser(newcomer.service) as browser:
                page = await browser.get(start)
                assert "Mill Lane Ana, on this Wi-Fi Ask to join" in text_of(page)
                assert await room.codes() == []
                [invitation] = re.findall(r'name="invitation" value="(\w+)"', page.text)
                page = await browser.post("/network/invitations", data={"invitation": invitation})
            [code] = re.findall(r"this number: (\d{3}-\d{3})", text_of(page))
            assert f"{name} {code}" in text_of(await anas.get(f"{path}/requests"))
            await anas.post(f"{path}/requests", data={"act": "admit", "person-1": newcomer.id})
            await room.until_joined(newcomer)
            assert await newcomer.call("invitation.nearby") == []
            assert not newcomer.service.store.local.addresses()
        ended = await anas.post(f"{path}/invitation", data={"act": "end"})
        assert "can ask until" not in text_of(ended)

    log = ana.service.store.log
    assert len(ana.circle(room.circle).members) == 3
    for computer in room.computers:
        messages = log.at_numbers([*range(1, 200)])
        own = [content_of(stored) for stored in messages if stored.author == computer.id]
        assert {type(content) for content in own} == {str}
    # Released peers know every field of these minutes, and see no poster that nobody can use.
    assert not ana.circle(room.circle).posters


async def test_a_request_outlasts_the_invitation_and_restarts(room: Room, until: Any) -> None:
    ben = await room.start("Ben")
    cy = await room.start("Cy")
    code = await room.ask(ben)
    invitations = OpenInvitations.of(room.ana.service)
    invitations.get(room.circle).until_s = time.time()
    await invitations.broadcast()
    assert (await room.ana.call("invitation.show", room.circle))["state"] == "none"
    with pytest.raises(ApiError, match="has ended"):
        await cy.call("invitation.ask", "mill")

    await ben.stop()
    await room.admit(code)
    await ben.start()
    await room.until_joined(ben)


async def test_a_steward_at_a_new_address_is_found_by_the_next_invitation(room: Room) -> None:
    ben = await room.start("Ben")
    code = await room.ask(ben)
    await ben.stop()
    await room.ana.stop()
    await room.ana.start()
    await ben.start()
    assert (await room.ana.call("invitation.show", room.circle))["state"] == "none"
    assert await room.codes() == [code]

    await room.ana.call("invitation.open", room.circle)
    await Applications.of(ben.service).on_sync()
    await room.ana.call("invitation.end", room.circle)
    await room.admit(code)
    await room.until_joined(ben)


async def test_nothing_is_sent_or_dialled_on_another_network(room: Room) -> None:
    ben = await room.start("Ben")
    await room.ask(ben)
    await ben.stop()
    home_networks, room.wifi.networks = room.wifi.networks, [OTHER_NETWORK]
    room.wifi.sent.clear()
    await OpenInvitations.of(room.ana.service).broadcast()
    assert room.wifi.sent == []
    assert (await room.ana.call("invitation.show", room.circle))["state"] == "none"

    await ben.start()
    application = Applications.of(ben.service).get(room.circle)
    assert steward_addresses(ben.service, application) == []
    room.wifi.networks = home_networks
    assert steward_addresses(ben.service, application) == [application.room.address]


async def test_an_invitation_outlasts_only_a_short_loss_of_its_network(
    room: Room, monkeypatch: pytest.MonkeyPatch
) -> None:
    invitations = OpenInvitations.of(room.ana.service)
    home_networks = room.wifi.networks
    clock_s = [0.0]
    monkeypatch.setattr(steward, "since_boot_s", lambda: clock_s[0])

    async def is_sent_after(gap_s: float, meanwhile: list[Network]) -> bool:
        await room.ana.call("invitation.open", room.circle)
        room.wifi.networks = meanwhile
        room.wifi.sent.clear()
        await invitations.broadcast()
        assert room.wifi.sent == []
        clock_s[0] += gap_s
        room.wifi.networks = home_networks
        await invitations.broadcast()
        assert bool(room.wifi.sent) == (invitations.get(room.circle) is not None)
        return bool(room.wifi.sent)

    assert await is_sent_after(steward.GAP_S_MAX - 1, [])
    assert not await is_sent_after(steward.GAP_S_MAX + 1, [])
    assert not await is_sent_after(1, [OTHER_NETWORK])


async def test_asking_an_absent_steward_first_advises_trying_again(room: Room) -> None:
    ben = await room.start("Ben")
    await room.ana.call("invitation.open", room.circle)
    await room.ana.stop()
    with pytest.raises(ApiError) as raised:
        await ben.call("invitation.ask", "mill")
    assert raised.value.hint.startswith("Try again.")


async def test_a_request_counts_for_a_week_and_its_answer_is_awaited_for_90_days(
    room: Room,
) -> None:
    ben = await room.start("Ben")
    await room.ask(ben)
    later_ms = time.time() * 1000 + NEARBY_REQUEST_MS + 1
    application = Applications.of(ben.service).get(room.circle)
    assert after_replies(application, {}, later_ms).circle.refusal is None
    assert after_replies(application, {}, later_ms + 83 * 86_400_000).circle.refusal == "expired"
    assert await room.codes()
    circle = room.ana.circle(room.circle)
    recorded = room.ana.service.peer_for("").circles.forwarded(circle)
    assert open_requests(circle, recorded, later_ms) == {}


async def test_a_decline_reaches_the_newcomer(room: Room, until: Any) -> None:
    ben = await room.start("Ben")
    await room.ana.call("poster.decline", room.circle, [await room.ask(ben)])

    async def is_declined() -> bool:
        return await ben.states() == ["declined"]

    await until(is_declined)
    assert not ben.service.local_network.beeps.stewards()


async def test_stopping_to_wait_withdraws_the_request(room: Room) -> None:
    ben = await room.start("Ben")
    beeps = ben.service.local_network.beeps
    code = await room.ask(ben)
    assert beeps.stewards() == [room.ana.id]
    async with own_browser(ben.service) as browser:
        await browser.post("/network/connect", data={"circle": segment_of(room.circle)})
        reloaded = await browser.get(f"/network/connect?circle={segment_of(room.circle)}")
    assert reloaded.url.path == "/circles"
    assert not beeps.stewards()
    assert await room.codes() == []
    with pytest.raises(ApiError, match="No request has this number"):
        await room.admit(code)

    await room.admit(await room.ask(ben))
    await room.until_joined(ben)


async def test_one_can_stop_waiting_for_an_absent_steward(room: Room) -> None:
    ben = await room.start("Ben")
    await room.ask(ben)
    await ben.stop()
    await room.ana.stop()
    await ben.start()
    await ben.call("poster.cancel", "mill")
    assert await ben.states() == []


@pytest.mark.parametrize("has_public_network", [False, True])
async def test_home_shows_an_open_invitation(room: Room, has_public_network: bool) -> None:
    ben = await room.start("Ben")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    await room.ana.service.public_network.switch(is_on=has_public_network)
    async with own_browser(room.ana.service) as browser:
        assert text_of(await browser.get("/")).count("can ask until") == 1
        await room.ana.call("invitation.end", room.circle)
        assert "can ask until" not in text_of(await browser.get("/"))


async def test_the_list_of_requests_says_only_what_matters(room: Room) -> None:
    ben = await room.start("Ben")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    path = f"/circles/{segment_of(room.circle)}/requests"
    async with own_browser(room.ana.service) as browser:
        assert "Join or start a circle" in text_of(await browser.get(path))
        await room.ask(await room.start("Cy"))
        await room.codes()
        text = text_of(await browser.get(path))
    assert "Were they a member before?" in text
    assert f"id: {short_id(room.ana.id)}" in text
    assert "asks on this Wi-Fi" not in text
    assert "Poster" not in text


async def test_a_removed_member_is_offered_the_circle_once_or_never(room: Room, until: Any) -> None:
    ben = await room.start("Ben")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    await room.ana.call("circles.remove", room.circle, [ben.id])
    await until(lambda: ben.id not in ben.circle(room.circle).members)
    async with own_browser(ben.service) as browser:
        text = text_of(await browser.get("/circles"))
        assert "Ask to join" in text
        assert text.count("Mill Lane") == 1
        code = await room.ask(ben)
        assert text_of(await browser.get("/circles")).count("Mill Lane") == 1
    await room.admit(code)
    await until(lambda: ben.circle(room.circle).has_joined(ben.id))
    await room.until_joined(ben)

    await RemoveForGood(room.circle, [ben.id]).call(OfflineClient(room.ana.service))
    await until(lambda: ben.id in ben.circle(room.circle).removals.excluded)
    assert ben.service.invitation_board.heard()
    assert await ben.call("invitation.nearby") == []


async def test_the_commands_open_list_ask_and_end(room: Room) -> None:
    ana = room.ana
    ben = await room.start("Ben")

    async def lichen(computer: Computer, *arguments: str) -> Any:
        folder = computer.service.home.directory
        return await asyncio.to_thread(run_command, folder, *arguments)

    async def json_of(computer: Computer, *arguments: str) -> Any:
        return json.loads((await lichen(computer, "invitation", *arguments, "--json")).stdout)

    created = await lichen(ana, "invitation", "create", "Mill Lane")
    assert "can ask until" in created.stdout
    assert "lichen poster requests 'Mill Lane'" in created.stderr
    assert ana.id in created.stderr
    assert (await json_of(ana, "show", "mill"))["state"] == "open"

    listed = await lichen(ben, "invitation", "list")
    assert listed.stdout.split()[-4:] == ["Mill", "Lane", "Ana", ana.id]
    assert (await json_of(ben, "list"))["steward"] == ana.id
    ended = await lichen(ben, "invitation", "ask", short_id(ana.id))
    assert await room.codes() == [ended.stdout.strip()]
    requests = await lichen(ana, "poster", "requests", "mill")
    assert ended.stdout.strip() in requests.stdout
    assert "Wi-Fi" not in requests.stdout
    assert (await json_of(ben, "ask", "mill"))["state"] == "steward"

    assert (await json_of(ana, "remove", "mill"))["state"] == "none"
    assert (await lichen(ana, "invitation", "show", "mill")).stdout == "No invitation is open.\n"
    missing = await lichen(ben, "invitation", "ask", "choir")
    assert missing.returncode == Exit.NOT_FOUND


async def test_a_hand_over_ends_the_invitation_and_its_requests(room: Room, until: Any) -> None:
    ben = await room.start("Ben")
    cy = await room.start("Cy")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    await room.ask(cy)
    await HandOver(room.circle, ben.id).call(OfflineClient(room.ana.service))
    await room.ana.service.peer_for("").circles.folded()
    await OpenInvitations.of(room.ana.service).broadcast()
    assert (await room.ana.call("invitation.show", room.circle))["state"] == "none"
    await Applications.of(cy.service).on_sync()
    assert await cy.states() == ["revoked"]


async def test_a_request_has_the_typed_name_and_note(room: Room) -> None:
    ben = await room.start("Ben")
    assert (await room.ana.call("invitation.open", "mill"))["state"] == "open"
    [row] = await ben.call("invitation.nearby")
    assert (row["title"], row["name"], row["steward"]) == ("Mill Lane", "Ana", room.ana.id)
    reply = await ben.call("invitation.ask", row["id"], {"name": "Benedict", "note": "No. 7"})
    await room.codes()
    [request] = await room.ana.call("poster.requests", "mill")
    assert (request["name"], request["note"]) == ("Benedict", "No. 7")
    assert (request["code"], request["is_nearby"]) == (reply["code"], True)


async def test_a_poster_stays_as_it_is(room: Room) -> None:
    circles = room.ana.service.peer_for("").circles
    circle = await circles.find(room.circle)
    poster = {"id": generate_identity(bytes(32)).id, "until": 4 * 10**12, "token": "t"}
    await circles.publish(encode_entry(circle.id, circle.last, {"poster": poster}), circle)
    ben = await room.start("Ben")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    await room.ana.call("invitation.end", room.circle)
    assert room.ana.circle(room.circle).poster.id == poster["id"]

    request = ben.service.keyring.for_invite(bytes([1]) * 32).sign_request(poster["id"], "Cy", "")
    await Helper.of(room.ana.service).take(room.circle, request)
    await room.codes()
    async with own_browser(room.ana.service) as browser:
        path = f"/circles/{segment_of(room.circle)}"
        assert "Asks by poster" not in text_of(await browser.get(f"{path}/requests"))
        text = text_of(await browser.post(f"{path}/invitation"))
        assert "Asks by poster" in text
        assert "not on this Wi-Fi" not in text, "a poster can be for this very Wi-Fi"


async def test_a_fake_with_the_same_names_is_told_apart(room: Room) -> None:
    mallory = await room.start("Mallory")
    await mallory.call("social.introduce", {"name": "Ana"})
    ben = await room.start("Ben")
    fake_circle = await room.found(mallory)
    await mallory.call("invitation.open", fake_circle)
    await room.ana.call("invitation.open", room.circle)
    fake, real = await ben.call("invitation.nearby")
    assert (fake["title"], fake["name"], fake["has_namesake"]) == ("Mill Lane", "Ana", True)
    with pytest.raises(ApiError, match="Several invitations"):
        await ben.call("invitation.ask", "Mill Lane")

    await ben.call("invitation.ask", fake["id"])
    assert await room.codes() == []
    assert await ben.call("invitation.nearby") == [real]
    code = (await ben.call("invitation.ask", real["id"][:8]))["code"]
    async with own_browser(ben.service) as browser:
        rows = text_of(await browser.get("/circles"))
        digits = text_of(await browser.get(f"/network/connect?circle={segment_of(room.circle)}"))
    assert short_id(mallory.id) in rows
    assert short_id(room.ana.id) in rows
    assert short_id(room.ana.id) in digits

    await ben.call("poster.cancel", fake_circle)
    await room.admit(code)
    await room.until_joined(ben)
    assert await ben.call("invitation.nearby") == [fake]


async def test_a_fake_with_the_stewards_id_gets_no_request(room: Room) -> None:
    mallory = await room.start("Mallory")
    circle = await room.found(mallory)
    await mallory.call("invitation.open", circle)
    forged = msgspec.structs.replace(parse_invitation(room.wifi.sent[-1]), steward=room.ana.id)
    ben = await room.start("Ben")
    room.wifi.deliver(encode_invitation(forged))
    [row] = [row for row in await ben.call("invitation.nearby") if row["steward"] == room.ana.id]
    with pytest.raises(ApiError):
        await ben.call("invitation.ask", row["id"])
    assert OpenInvitations.of(mallory.service).get(circle).nonces == {}
    assert await ben.states() == []


async def test_a_guest_cannot_choose_the_digits(room: Room) -> None:
    await room.ana.call("invitation.open", room.circle)
    invitations = OpenInvitations.of(room.ana.service)
    key = invitations.get(room.circle).key
    first, second = (room.ana.service.keyring.for_invite(bytes([n]) * 32) for n in (1, 2))
    offer = await invitations.use(key, first.id, {"commitment": commitment_to("mine")})
    anas_nonce = msgspec.json.decode(offer)["nonce"]

    def fields(guest: Any, nonce: str, code: str = "") -> dict[str, object]:
        code = code or code_of(room.ana.id, guest.id, anas_nonce, nonce)
        request = guest.sign_request(key, "Ben", "", agreed_code=code)
        return {"feed": guest.id, "nonce": nonce, **request.fields()}

    async def state_of(options: Any) -> Any:
        return msgspec.json.decode(await invitations.use(key, options["feed"], options))["state"]

    assert await state_of(fields(second, "mine")) == "revoked"
    assert await state_of(fields(first, "another")) == "revoked"
    honest = fields(first, "mine")
    chosen = "123-456" if honest["code"] != "123-456" else "654-321"
    assert await state_of(fields(first, "mine", chosen)) == "revoked"
    assert parse_request(key, fields(first, "mine", chosen)) is None, "no poster takes it either"
    assert await room.codes() == []
    assert [await state_of(honest), await state_of(honest)] == ["waiting", "waiting"]
    assert await room.codes() == [honest["code"]]


async def test_guesses_are_limited_until_the_steward_opens_it_again(room: Room) -> None:
    ben = await room.start("Ben")
    await room.ana.call("invitation.open", room.circle)
    invitations = OpenInvitations.of(room.ana.service)
    key = invitations.get(room.circle).key
    for guess in range(steward.ATTEMPTS_MAX):
        await invitations.use(key, ben.id, {"commitment": commitment_to(str(guess))})
    with pytest.raises(ApiError, match="takes no more requests"):
        await ben.call("invitation.ask", "mill")
    assert (await room.ana.call("invitation.show", room.circle))["state"] == "full"

    await room.ana.call("invitation.open", room.circle)
    newest = (await ben.call("invitation.nearby"))[-1]
    assert (await ben.call("invitation.ask", newest["id"]))["state"] == "steward"


@pytest.mark.parametrize(
    ("settings", "reason"),
    [
        ({"lan": "off"}, "turned off"),
        ({"has_lan": False}, "does not use the local network"),
        ({"proxy": "socks5://127.0.0.1:1"}, "While a proxy is set"),
    ],
)
async def test_a_silent_steward_sends_nothing(room: Room, settings: Any, reason: str) -> None:
    dan = await room.start("Dan", **settings)
    path = f"/circles/{segment_of(await room.found(dan))}/invitation"
    async with own_browser(dan.service) as browser:
        assert reason in text_of(await browser.post(path, data={"act": "open"}))
    assert room.wifi.sent == []
    await room.ana.call("invitation.open", room.circle)
    assert await dan.call("invitation.nearby") == []


async def test_a_hidden_steward_may_invite_until_turning_the_network_off(room: Room) -> None:
    await room.ana.service.set_lan("listen")
    async with own_browser(room.ana.service) as browser:
        page = await browser.post(f"/circles/{segment_of(room.circle)}/invitation")
    assert "members will not find your computer later" in text_of(page)
    assert room.wifi.sent
    await room.ana.service.set_lan("off")
    room.wifi.sent.clear()
    await OpenInvitations.of(room.ana.service).broadcast()
    assert room.wifi.sent == []


async def test_only_the_steward_of_a_private_circle_invites(room: Room) -> None:
    public = await room.ana.call("circles.create", {"name": "Square"})
    with pytest.raises(ApiError, match="Only a private circle"):
        await room.ana.call("invitation.open", public["id"])
    ben = await room.start("Ben")
    await room.admit(await room.ask(ben))
    await room.until_joined(ben)
    with pytest.raises(ApiError, match="Only the steward"):
        await ben.call("invitation.open", room.circle)


async def test_an_invitation_leads_only_to_its_sender_on_a_home_network(room: Room) -> None:
    await room.ana.call("invitation.open", room.circle)
    datagram = room.wifi.sent[-1]
    await room.ana.call("invitation.end", room.circle)
    ben = await room.start("Ben")
    for sender in "203.0.113.5", "169.254.0.7", "0.0.0.0":
        room.wifi.deliver(datagram, sender)
    assert await ben.call("invitation.nearby") == []

    room.wifi.deliver(datagram.replace(b'{"', b'{"host":"10.0.0.7","address":"10.0.0.7","'))
    [heard] = ben.service.invitation_board.heard().values()
    assert heard.address.startswith("net:127.0.0.1:")
