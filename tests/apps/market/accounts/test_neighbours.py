"""Accounts between peers that sync only occasionally, through methods, pages and commands."""

import asyncio
import json
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.apps.market.accounts.gaps import open_in_group, request_feeds
from lichen.feed.message import RawMessage
from lichen.node.errors import ApiError
from lichen.node.home import Home, Settings
from lichen.node.paths import segment_of
from lichen.node.service import Service

Play = Callable[..., None]


class Neighbour:
    """A peer without a network."""

    def __init__(self, service: Any) -> None:
        self.service, self.id = service, service.keyring.id

    async def ask(self, act: str, key: Any = None, **options: Any) -> Any:
        client = OfflineClient(self.service)
        return await client.call(f"market.accounts.{act}", {"id": key, **options})

    async def do(self, act: str, key: Any = None, **options: Any) -> Any:
        return (await self.ask(act, key, **options))["id"]

    async def cannot(self, why: str, act: str, key: Any = None, **options: Any) -> None:
        before = self.service.store.log.last_no
        with pytest.raises(ApiError, match=why):
            await self.ask(act, key, **options)
        assert self.service.store.log.last_no == before

    async def balance(self, account: str) -> Any:
        return (await self.ask("statement", account))["account"]["balances"][self.id]


async def meet(*people: Neighbour) -> None:
    for taker in people:
        store = taker.service.store
        for giver in people:
            log, feed = giver.service.store.log, giver.id
            new = range(store.log.received(feed) + 1, log.received(feed) + 1)
            if raw := [RawMessage(feed, number, log.at(feed, number).data) for number in new]:
                result = await asyncio.wrap_future(store.ingest(raw, verifies_all=True))
                taker.service.shell.ingested(result, None)
        await asyncio.wrap_future(store.wait_folded("market_accounts", "groups"))


async def agreed(ada: Neighbour, bo: Neighbour) -> Any:
    account = await ada.do("propose", people=[bo.id], limit="10 hours")
    await ada.cannot("must agree", "pay", account, amount="1")
    await meet(ada, bo)
    await bo.do("agree", account, limit="5")
    await meet(ada, bo)
    return account


@pytest.fixture
def play(visit: Any, tmp_path: Path) -> Play:
    """Return a function that runs a scene with the owner's peer and some neighbours."""

    async def among(site: Any, scene: Any, count: int) -> None:
        async with AsyncExitStack() as stack:
            people = [Neighbour(site.service)]
            for number in range(count):
                settings = Settings(port=0, host="127.0.0.1")
                service = Service(Home(tmp_path / str(number)), settings, all_apps(), LOCAL_API)
                await service.open()
                stack.push_async_callback(service.close)
                people.append(Neighbour(service))
            await scene(site, *people)

    return lambda scene, count=1: visit(lambda site: among(site, scene, count))


def test_credit_cannot_be_used_twice_while_apart(play: Play) -> None:
    async def scene(_site: Any, ada: Neighbour, bo: Neighbour) -> None:
        account = await agreed(ada, bo)
        for amount, why in {"6": "limit", "-1": "zero", "0": "zero", "½ kg": "counted in"}.items():
            await ada.cannot(why, "pay", account, amount=amount)
        await ada.cannot("1,5 h or 15 h", "pay", account, amount="1.5", language="de")
        paid = await ada.do("pay", account, amount={"value": "240", "unit": "min"})
        await ada.cannot("limit", "pay", account, amount="2")
        await ada.cannot("other person", "confirm", paid)
        charged = await bo.do("charge", account, amount="4")
        await meet(ada, bo)
        await ada.cannot("limit", "confirm", charged)
        await bo.cannot("limit", "confirm", paid)
        await bo.do("dispute", charged)
        await bo.do("confirm", paid)
        await bo.cannot("already", "dispute", paid)
        await meet(ada, bo)
        assert (await ada.balance(account), await bo.balance(account)) == ("-240", "240")
        await ada.cannot("balance is zero", "leave", account)

    play(scene)


def test_a_mistake_that_both_notice_is_corrected_once_and_can_be_again(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour) -> None:
        account = await agreed(ada, bo)
        paid = await ada.do("pay", account, amount="3")
        await ada.cannot("cannot be corrected", "correct", paid, amount="2")
        await meet(ada, bo)
        await bo.do("confirm", paid)
        await meet(ada, bo)
        written = {await each.do("correct", paid, amount="2"): each for each in (ada, bo)}
        (low, winner), (high, loser) = sorted(written.items())
        await meet(ada, bo)
        page = (await site.get(f"/market/accounts/{segment_of(account)}")).text
        assert "Only the other entry can be confirmed" in page
        assert ('value="confirm"' in page) == (loser is ada)
        await winner.do("dispute", low)
        await winner.cannot("entered twice", "confirm", high)
        await loser.do("confirm", low)
        await meet(ada, bo)
        assert (await ada.balance(account), await bo.balance(account)) == ("-120", "120")
        again = await bo.do("correct", low, amount="2:20")
        await meet(ada, bo)
        assert await ada.ask("correct", paid, amount="140m") == {"id": again, "state": "confirmed"}
        assert await ada.balance(account) == "-140"

    play(scene)


def test_a_payment_that_both_entered_is_marked_and_undone_on_the_page(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour) -> None:
        account = await agreed(ada, bo)
        path = f"/market/accounts/{segment_of(account)}"
        hers = await ada.do("pay", account, amount="20 min")
        his = await bo.do("charge", account, amount="0:20")
        await meet(ada, bo)
        await ada.do("confirm", his)
        await bo.do("confirm", hers)
        await meet(ada, bo)
        page = (await site.get(path)).text
        assert all(text in page for text in ("40 min", "may have been entered twice", "0 min"))
        form = {"act": "correct", "amount": "0 min"}
        await site.post(f"/market/entries/{segment_of(max(hers, his))}", form)
        await meet(ada, bo)
        await bo.do("confirm", (await bo.ask("statement", account))["waiting"][0]["id"])
        await meet(ada, bo)
        assert await ada.balance(account) == "-20"
        assert "entered twice" not in (await site.get(path)).text

    play(scene)


async def common_account(ada: Neighbour, *others: Neighbour) -> tuple[Any, Any]:
    group = await ada.service.groups.create()
    await ada.service.groups.invite(group.id, [each.id for each in others])
    account = await ada.do("propose", group=group.id, limit="10 h", name="Shed")
    for each in others:
        await meet(ada, each)
        await each.service.groups.accept(group.id)
        await each.do("agree", account, limit="10")
    await meet(ada, *others)
    return group.id, account


def test_balances_that_differ_because_of_a_block_have_a_warning(play: Play) -> None:
    async def gaps(who: Neighbour, account: str) -> Any:
        return [tuple(each.values()) for each in (await who.ask("statement", account))["gaps"]]

    async def scene(site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        _group, account = await common_account(ada, bo, cy)
        assert await gaps(ada, account) == []
        await cy.service.publish([{"type": "contact", "contact": ada.id, "blocking": True}])
        charged = await cy.do("charge", account, amount="7", person=bo.id)
        await meet(bo, cy)
        await bo.do("confirm", charged)
        await bo.do("pay", account, amount="1", person=cy.id)
        await meet(bo, cy)
        await meet(ada, bo)  # she gets nothing more from Cy, not even the block
        assert await gaps(ada, account) == [("missing", bo.id, None), ("unanswered", cy.id, None)]
        assert await gaps(bo, account) == await gaps(cy, account) == [("block", cy.id, ada.id)]
        assert "Check the balances" in (await site.get("/market/accounts")).text
        page = (await site.get(f"/market/accounts/{segment_of(account)}")).text
        assert "balances here are incomplete" in page
        await cy.service.publish([{"type": "contact", "contact": ada.id, "blocking": False}])
        await meet(ada, bo, cy)
        assert await gaps(ada, account) == [("unanswered", cy.id, None)]

    play(scene, 2)


def test_a_debtor_who_leaves_the_group_is_warned_and_can_settle(play: Play) -> None:
    async def kept(who: Neighbour) -> Any:
        return await request_feeds(who.service.peer_for("market"))

    async def scene(site: Any, ada: Neighbour, bo: Neighbour) -> None:
        group, account = await common_account(ada, bo)
        assert await open_in_group(bo.service.peer_for("market"), group) == []
        paid = await bo.do("pay", account, amount="2:20")
        await meet(ada, bo)
        await ada.do("confirm", paid)
        await meet(ada, bo)
        with pytest.raises(ApiError) as refused:
            await OfflineClient(bo.service).call("groups.leave", {"group": group})
        assert "You owe 2 h 20 min in the account “Shed”." in refused.value.words
        await bo.service.groups.leave(group)
        await meet(ada, bo)
        path = f"/market/accounts/{segment_of(account)}"
        assert "has left the group with an open balance" in (await site.get(path)).text
        assert (await kept(ada), await kept(bo)) == ({bo.id}, {ada.id})
        assert bo.id in ada.service.shell.core.wanted()
        await bo.cannot("nearer to zero", "pay", account, amount="1")
        await ada.cannot("nearer to zero", "pay", account, amount="3")
        await site.post(path, {"act": "pay", "person": bo.id, "amount": "2"})
        rest = await bo.do("charge", account, amount="20 min")
        await meet(ada, bo)
        await ada.do("confirm", rest)
        await bo.do("confirm", (await bo.ask("statement", account))["waiting"][0]["id"])
        await meet(ada, bo)
        assert (await ada.balance(account), await bo.balance(account)) == ("0", "0")
        assert await kept(ada) == await kept(bo) == set()

    play(scene)


def test_a_claim_binds_its_author_after_leaving(play: Play) -> None:
    async def scene(_site: Any, ada: Neighbour, bo: Neighbour) -> None:
        group, account = await common_account(ada, bo)
        paid = await bo.do("pay", account, amount="2")
        (warning,) = await open_in_group(bo.service.peer_for("market"), group)
        assert "open entries" in warning
        await bo.service.groups.leave(group)
        await meet(ada, bo)
        await ada.do("confirm", paid)
        assert await ada.balance(account) == "120"

    play(scene)


def test_a_late_member_gets_the_same_balances(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        await site.post("/groups/new", {"act": "begin", "name": "Allotments"})
        (group,) = ada.service.groups.all()
        await ada.service.groups.invite(group.id, [bo.id, cy.id])
        assert ">Allotments</option>" in (await site.get("/market/accounts/new")).text
        account = await ada.do("propose", group=group.id, limit="100 credit")
        await meet(ada, bo)
        await bo.service.groups.accept(group.id)
        await bo.do("agree", account, limit="100")
        await bo.cannot("name the other", "pay", account, amount="30")
        paid = await bo.do("pay", account, amount="30", person=ada.id)
        await meet(ada, bo)
        await ada.do("confirm", paid)
        await meet(ada, bo, cy)
        assert await cy.ask("list") == []
        await cy.service.groups.accept(group.id)
        await cy.cannot("between you and", "dispute", paid)
        (books,) = {json.dumps(await each.ask("list")) for each in (ada, bo, cy)}
        assert json.loads(books)[0]["balances"] == {ada.id: "30", bo.id: "-30", cy.id: "0"}
        assert "You are owed" in (await site.get(f"/market/accounts/{segment_of(account)}")).text

    play(scene, 2)


def test_pages_lead_from_a_proposal_through_a_dispute_to_a_correction(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour) -> None:
        assert "No accounts yet" in (await site.get("/market/accounts")).text
        form = {"act": "propose", f"to-{segment_of(bo.id)}": "yes", "limit": "10"}
        refused = await site.post("/market/accounts/new", form)
        assert (refused.status_code, 'value="yes" checked' in refused.text) == (400, True)
        sent = await site.post("/market/accounts/new", form | {"limit": "10 €"})
        path = sent.headers["location"]
        await meet(ada, bo)
        (account,) = [each["id"] for each in await bo.ask("list")]
        await bo.do("agree", account, limit="20")
        charged = await bo.do("charge", account, amount="3", note="<b>Quinces")
        entry = f"/market/entries/{segment_of(charged)}"
        await meet(ada, bo)
        assert "Your turn" in (await site.get("/market/accounts")).text
        await site.post(entry, {"act": "dispute", "note": "Too few"})
        page = (await site.get(path)).text
        assert all(text in page for text in ("&lt;b&gt;Quinces", "Too few", ">disputed<"))
        await site.post(entry, {"act": "confirm"})
        assert "You owe" in (await site.get(path)).text
        await site.post(entry, {"act": "correct", "amount": "0"})
        assert "+3 EUR" in (await site.get(entry)).text
        unclear = await site.post(path, {"act": "pay", "person": bo.id, "amount": "1,5"})
        assert all(text in unclear.text for text in ("Do you mean", 'value="1,5"'))
        for missing in ("/market/accounts/x", "/market/entries/x", f"{path}?after=x"):
            assert (await site.get(missing)).status_code == 404
        assert all(isinstance(each, str) for each in site.own_messages())

    play(scene)


def test_commands_run_an_account_over_exported_files(tmp_path: Path) -> None:
    def lichen(who: str, *arguments: str) -> str:
        ended = run_command(tmp_path / who, *arguments)
        assert ended.returncode == 0, ended.stderr
        return ended.stdout.strip()

    def transfer(giver: str, taker: str) -> None:
        lichen(giver, "export", file := str(tmp_path / f"{giver}.jsonl"))
        lichen(taker, "import", file)

    account = lichen("ada", "market", "account", "new", "10h", lichen("bo", "whoami"))
    transfer("ada", "bo")
    assert "not agreed yet" in lichen("bo", "market", "account", "list")
    lichen("bo", "market", "account", "agree", account[:8], "10")
    entry = lichen("bo", "market", "account", "charge", account, "1h 20m", "Hedge")
    transfer("bo", "ada")
    lichen("ada", "market", "account", "confirm", entry)
    shown = lichen("ada", "market", "account", "show", account)
    assert " ".join(shown.split()).endswith(" 1 h 20 min confirmed -1 h 20 min Hedge")
