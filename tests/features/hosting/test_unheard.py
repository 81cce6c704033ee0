"""What a peer signs by itself in a circle, and what its owner is told before they confirm."""

import asyncio
import io
import re
import shutil
from html import unescape
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from hosts import Street, open_street, own_browser, reopen_street, text_of

from lichen.api.client import OfflineClient
from lichen.api.socket_client import running_peer
from lichen.apps.circles import api
from lichen.apps.market.expenses.content import BILL
from lichen.cli.attended import AttendedClient
from lichen.features.hosting import missing_site
from lichen.features.hosting.api import EndHosting, GetHosting, SignInMember
from lichen.features.hosting.saved import SITE_FILE
from lichen.features.recovery.api.comeback import GetIdentityStatus
from lichen.features.recovery.backups import Backups
from lichen.features.recovery.comeback import restore_of
from lichen.features.recovery.commands.newest import newest_message_lines, unheard_lines
from lichen.features.recovery.progress import newest_own
from lichen.features.recovery.unheard import read_unheard, witnesses
from lichen.gossip.events import GuardLifted
from lichen.node.errors import ApiError
from lichen.node.interface.circles import Circles
from lichen.node.interface.paths import segment_of
from lichen.node.recovery.checked_words import CHECKED
from lichen.node.runtime.apps import due_duties
from lichen.node.runtime.service import Service
from lichen.node.values import to_json
from lichen.store.maintenance.report import RESTORED, RestoredMembers

pytestmark = [pytest.mark.slow, pytest.mark.anyio, pytest.mark.unix("Windows cannot host")]
ALONE = {"has_lan": False, "has_pubs": False}
BY_ITSELF = "may have published more for you, without showing it"
UNHEARD = "have not been heard from:"
ALL_ANSWERED = "All known computers of your circle have answered"
QUESTION = "/settings/hosting/question"


def signed(peer: Service, author: Service | None = None) -> int:
    return peer.store.log.received((author or peer).keyring.id)


async def group_of(street: Street) -> str:
    return str((await street.ask(api.GetCircle(street.circle))).group)


async def join(street: Street, peer: Service, name: str, link_up: Any) -> None:
    """Make somebody with their own computer a member."""
    own = peer.keyring.id
    client = OfflineClient(peer)
    for follower, followed in (peer, street.service), (street.service, peer):
        await follower.publish(
            [{"type": "contact", "contact": followed.keyring.id, "following": True}]
        )
    await peer.publish([{"type": "about", "about": own, "name": name}])
    await link_up(peer, street.service)
    await street.ask(api.Invite(street.circle, [own]))
    await street.until(peer.groups.invitations)
    await street.service.peer_for("").private.folded()
    newest: Any = newest_own(street.service.peer_for(""), decrypts=True)
    assert newest.is_private
    assert "An admission or invitation" in "".join(newest_message_lines(newest))
    await peer.groups.accept(await group_of(street))
    await street.until(lambda: peer.peer_for("").circles.get(street.circle))
    await api.Join(street.circle).call(client)
    await street.until(
        lambda: own in street.service.peer_for("").circles.get(street.circle).requests
    )
    await street.ask(api.Admit(street.circle, [own]))
    await street.until(lambda: own in peer.peer_for("").circles.get(street.circle).members)


async def test_a_member_is_told_which_computers_may_know_more(
    street: Street, open_peer: Any, link_up: Any, until: Any
) -> None:
    bea, _cy = await street.join("Bea"), await street.join("Cy")
    async with open_peer("dan", **ALONE) as dan:
        await join(street, dan, "Dan", link_up)
        await until(lambda: signed(dan, bea.service) == signed(bea.service))
    await api.Ask("proposal", "Trees?", circle=street.circle, until="7d").call(
        OfflineClient(bea.service)
    )
    bea.member.require_confirmation()

    async with open_peer("stranger", **ALONE) as stranger:
        await link_up(stranger, street.service)
        page = await bea.reads("/publishing")
        assert (await read_unheard(bea.service)).is_alone
    assert BY_ITSELF in page
    assert f"{UNHEARD} Dan If you can" in page

    async with open_peer("dan", **ALONE) as dan:
        await link_up(dan, street.service)
        await until(lambda: signed(dan, bea.service) == signed(bea.service))
        await until(lambda: witnesses(bea.service))
    await until(lambda: dan.keyring.id not in street.service.peer_for("").neighbours())
    page = await bea.reads("/publishing")
    assert UNHEARD not in page
    assert "connected to no other" not in page

    await bea.member.confirm()
    await bea.service.publish([{"type": "post", "text": "Dan has not seen this"}])
    await until(lambda: signed(street.service, bea.service) == signed(bea.service))
    assert not witnesses(bea.service)


async def test_a_computer_without_the_feed_has_not_been_heard_from(
    street: Street, open_peer: Any, link_up: Any, until: Any, monkeypatch: Any
) -> None:
    await street.join("Bea")
    async with open_peer("dan", **ALONE) as dan, open_peer("eve", **ALONE) as eve:
        await join(street, dan, "Dan", link_up)
        assert not await due_duties(dan)
        circle: Any = dan.peer_for("").circles.get(street.circle)
        assert {dan.keyring.id, circle.founder} <= circle.updated
        request = Circles._request
        monkeypatch.setattr(Circles, "_request", lambda *args: _without_reads(request(*args)))
        await join(street, eve, "Eve", link_up)
        assert (await read_unheard(eve)).has_duties, "0.3.0 switched keys by itself"
        assert (await read_unheard(street.service)).has_duties, "the steward"

    async with (
        open_peer("dan again", identity=dan.keyring.identity, **ALONE) as dan,
        open_peer("eve again", identity=eve.keyring.identity, **ALONE) as eve,
        own_browser(dan) as browser,
    ):
        # Eve starts afresh, so her computer wants the feed of Dan but has none of it.
        eve.shell.lift_guard()
        await eve.publish([{"type": "contact", "contact": dan.keyring.id, "following": True}])
        await link_up(dan, eve)
        await until(lambda: eve.keyring.id in dan.shell.core.own_feed.asked)
        await link_up(dan, street.service)
        await until(lambda: _has(dan, eve))
        page = text_of(await browser.get("/publishing"))
        assert UNHEARD in page
        assert BY_ITSELF not in page
        dan.shell.deliver(GuardLifted())
        assert dan.shell.core.snapshot().asked_peers == (street.service.keyring.id,)
        page = text_of(await browser.get("/publishing"))
        assert UNHEARD in page
        assert "You can publish" not in page
        unheard: Any = (await GetIdentityStatus(private=True).call(OfflineClient(dan))).unheard
        assert [*unheard.computers] == [eve.keyring.id]
        assert eve.keyring.id[:6] in "".join(unheard_lines(unheard))
        await _is_not_warned_by_the_link_of(street.service, dan, monkeypatch)
        await _is_warned_by_forms(dan, browser)
        assert "Something private" not in text_of(await browser.get("/recovery/progress"))
        dan.shell.automatic.hold()
        await _is_warned_on_a_terminal(dan, monkeypatch)


async def _is_not_warned_by_the_link_of(friend: Service, peer: Service, monkeypatch: Any) -> None:
    monkeypatch.setattr("lichen.features.invites.join._check_pasted", AsyncMock())  # loopback
    assert friend.listeners
    address = friend.listeners.addresses()[0].partition("~")[0].removeprefix("net:")
    invite: Any = await OfflineClient(friend).call("invite.friend", {"address": address})
    await OfflineClient(peer).call("attended.lichen.join", invite["link"])
    assert peer.shell.automatic.awaits_owner


async def _is_warned_by_forms(peer: Service, browser: Any) -> None:
    async def press(page: Any, button: str, value: str) -> Any:
        form = page.text.partition('id="consent"')[2].partition("</form>")[0]
        fields = re.findall(r'type="hidden" name="(.*?)" value="(.*?)"', form)
        typed = {name: unescape(text) for name, text in fields}
        return await browser.post(page.url, data=typed | {button: value})

    last = signed(peer)
    held = await browser.post("/write", data={"text": "I am back"})
    assert UNHEARD in text_of(held)
    assert "I am back" in (await press(held, "first-message", "no")).text
    circle = peer.peer_for("").circles.joined()[0]
    group: Any = peer.groups.get(circle.group)
    path = f"/groups/{segment_of(group.root)}"
    item = await browser.post(path, data={"text": "Hi"}, headers={"outbox-item": "a"})
    assert item.headers["outbox-result"] == "refused"
    assert "Publishing" in item.headers["outbox-reason"]
    warning = await browser.post(path, data={"text": "Hi"})
    assert UNHEARD in text_of(warning)
    assert signed(peer) == last
    await press(warning, "first-message", "yes")
    assert signed(peer) > last


async def _is_warned_on_a_terminal(peer: Service, monkeypatch: Any) -> None:
    last = signed(peer)
    out = Mock()
    post: Any = {"type": "post", "text": "Hi"}
    monkeypatch.setattr("sys.stdin", io.StringIO("\ny\n"))
    async with running_peer(peer.home) as script:
        assert script
        person = AttendedClient(out, script)
        await person.call("whoami")
        with pytest.raises(ApiError, match="Nothing was published"):
            await person.call("publish", post)
        assert UNHEARD in str(out.alert.call_args_list)
        assert signed(peer) == last
        await person.call("publish", post)
        assert signed(peer) == last + 1
        peer.shell.automatic.hold()
        await script.call("publish", post)


def _without_reads(request: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in request.items() if name != "reads"}


def _has(peer: Service, member: Service) -> bool:
    return any(member.keyring.id in circle.members for circle in peer.peer_for("").circles.joined())


async def test_a_new_host_is_told_with_the_next_message(
    street: Street, open_peer: Any, link_up: Any, until: Any
) -> None:
    phone = await street.join("Bea")
    await until(phone.service.peer_for("").circles.joined)
    identity = phone.service.keyring.identity
    last = signed(phone.service)
    phone.member.change(has_seen_words=True, former_host="old.example")
    assert phone.member.needs_address
    await phone.move_out()
    phone.member.change(former_host="old.example")
    assert not phone.member.needs_address
    hosts = street.service.peer_for("").circles.hosts
    assert identity.id in (await read_unheard(street.service)).computers
    async with open_peer("bea", identity=identity, **ALONE) as bea:
        await link_up(bea, street.service)
        await until(lambda: signed(bea) == last and bea.peer_for("").circles.joined())
        bea.shell.lift_guard()
        assert identity.id not in street.service.shell.core.own_feed.same_host
        assert not await due_duties(bea)
        assert identity.id in hosts()
        post = await bea.groups.publish({"type": "post", "text": "Hi"}, await group_of(street))
        assert post.sequence == last + 2
        await until(lambda: identity.id not in hosts())
        again = await bea.groups.publish({"type": "post", "text": "Hi"}, await group_of(street))
        assert again.sequence == last + 3


async def test_a_bill_is_described_as_the_chat_shows_it(street: Street) -> None:
    host = street.service.peer_for("")
    bill = await host.groups.publish({"type": BILL}, await group_of(street))
    post = {"type": "post", "text": "Update Lichen to see it.", "card": bill.key}
    await host.groups.publish(post, await group_of(street))
    await host.private.folded()
    newest: Any = newest_own(host, decrypts=True)
    assert (newest.kind, newest.text) == ("Bill", "")


async def test_a_circle_of_two_is_led_to_decide_once_the_other_has_answered(
    open_peer: Any, link_up: Any, until: Any, tmp_path: Path
) -> None:
    async with open_street(open_peer, until, tmp_path) as street, open_peer("dan", **ALONE) as dan:
        await join(street, dan, "Dan", link_up)
        await until(lambda: signed(street.service, dan) == signed(dan))
        await back_up(dan, tmp_path / "stick")
    await restore(dan, tmp_path / "stick", tmp_path / "again")
    async with open_peer("again", **ALONE) as dan, own_browser(dan) as browser:
        await until(dan.circle_feeds.computers)
        page = text_of(await browser.get("/recovery/progress"))
        assert "has not answered yet" in page
        assert ALL_ANSWERED not in page
        health: Any = await OfflineClient(dan).call("lichen.health")
        assert health["status"] == "ok"
        assert "Publishing is paused" in health["problems"][0]["words"]
        async with open_peer("Ana", **ALONE) as ana:
            await link_up(dan, ana)
            await until(lambda: dan.shell.core.own_feed.holders)
        page = text_of(await browser.get("/recovery/progress"))
        steps = [ALL_ANSWERED, "Allow publishing", "Connect to people who know you"]
        assert sorted(steps, key=page.index) == steps


async def test_a_host_who_returns_with_the_words_is_told_of_the_phones(
    open_peer: Any, link_up: Any, until: Any, tmp_path: Path
) -> None:
    async with open_peer("dan", **ALONE) as dan:
        async with open_street(open_peer, until, tmp_path) as street:
            await street.join("Bea")
            await join(street, dan, "Dan", link_up)
            await until(lambda: signed(dan, street.service) == signed(street.service))
        identity = street.service.keyring.identity
        async with open_peer("again", identity=identity, **ALONE) as ana:
            await link_up(ana, dan)
            await until(lambda: missing_site.is_missing(ana))
            assert [finding.verdict for finding in missing_site.findings(ana)] == ["warn"]
            await EndHosting(30).call(OfflineClient(ana))
            assert not missing_site.is_missing(ana)


async def test_a_member_whom_the_backup_lacks(open_peer: Any, until: Any, tmp_path: Path) -> None:
    async with open_street(open_peer, until, tmp_path) as old:
        await old.join("Bea")
        cy = (await old.join("Cy")).member
        await back_up(old.service, tmp_path / "stick")
    await restore(old.service, tmp_path / "stick", tmp_path / "new")
    shutil.rmtree(next((tmp_path / "new").rglob(cy.folder.name)))
    async with reopen_street(open_peer, old, "new") as street, street.browser() as browser:
        await until(lambda: all(member.service for member in street.host.roster.all()))
        plan = await street.ask(api.PreviewReplacement(street.circle, cy.record.feed))
        assert plan.running_host is None
        assert "lichen host restore" in text_of(await browser.get("/publishing"))

        await street.call("lichen.liftGuard")
        assert "One question is left" in text_of(await browser.get("/publishing"))
        assert "Back up your computer" in text_of(await browser.get("/checklist"))

        await browser.post(QUESTION, data={"question": "removals", "answer": "no"})
        bea = await street.phone()
        await bea.sends((await street.ask(SignInMember("Bea"))).link)
        page = await bea.reads("/publishing")
        assert "If Cy now has Lichen on a computer" in page
        assert "lichen host restore" not in page

        with pytest.raises(ApiError, match="their account is not here") as refusal:
            await street.ask(SignInMember("cy"))
        assert "must join again" in str(refusal.value.hint)
        for name in ("Dan", "Ana"):
            with pytest.raises(ApiError, match="You host nobody"):
                await street.ask(SignInMember(name))


async def test_a_host_restored_without_an_address(
    open_peer: Any, until: Any, tmp_path: Path
) -> None:
    async with open_street(open_peer, until, tmp_path) as street:
        report = RestoredMembers(1, 0, 0, site_lacks="address")
        street.service.store.local.set_setting(RESTORED, to_json(report))
        async with street.browser() as browser:
            assert "was not restored" not in text_of(await browser.get("/recovery/progress"))
        assert (await street.ask(GetHosting())).posters
    (street.service.home.directory / SITE_FILE).unlink()
    async with open_peer(street.service.home.directory.name, **ALONE) as host:
        assert not (await GetHosting().call(OfflineClient(host))).posters
        async with own_browser(host) as browser:
            assert "was not restored" in text_of(await browser.get("/recovery/progress"))


async def back_up(service: Service, stick: Path) -> None:
    await asyncio.to_thread(stick.mkdir)
    service.store.local.set_setting(CHECKED, service.keyring.id)
    await Backups.of(service).choose(str(stick), None)
    assert await Backups.of(service).begin() is None


async def restore(service: Service, stick: Path, to: Path) -> None:
    await asyncio.to_thread(list, restore_of(service.keyring.identity, stick, to).run())
