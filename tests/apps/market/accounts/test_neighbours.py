"""Accounts between peers that sync only occasionally, through methods, pages and commands."""

import asyncio
import json
import re
from collections.abc import Callable
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import pytest
from commanding import run_command

from lichen.api.client import OfflineClient
from lichen.api.sessions import LOCAL_API
from lichen.apps import all_apps
from lichen.apps.market.accounts.queries import PAGE_ENTRIES
from lichen.apps.market.matters import open_in_group
from lichen.apps.market.replication import request_feeds
from lichen.feed.message import RawMessage
from lichen.node.errors import ApiError
from lichen.node.interface.paths import segment_of
from lichen.node.runtime.home import Home, Settings
from lichen.node.runtime.service import Service

pytestmark = pytest.mark.slow


Play = Callable[..., None]


class Neighbour:
    """A peer without a network."""

    def __init__(self, service: Any) -> None:
        self.service = service
        self.id = service.keyring.id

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
            log = giver.service.store.log
            feed = giver.id
            new = range(store.log.received(feed) + 1, log.received(feed) + 1)
            if raw := [RawMessage(feed, number, log.at(feed, number).data) for number in new]:
                result = await asyncio.wrap_future(store.ingest(raw, verifies_all=True))
                taker.service.shell.ingested(result, None)
        await asyncio.wrap_future(store.wait_folded("market_accounts", "groups", "circles_private"))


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
        await ada.cannot("1500 h or 1,5 h", "pay", account, amount="1.500", language="de")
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
        await site.call("moderation.mute", {"id": bo.id})
        paid = await ada.do("pay", account, amount="3", note="Paint")
        await ada.cannot("cannot be corrected", "correct", paid, amount="2")
        await meet(ada, bo)
        await bo.do("confirm", paid)
        await meet(ada, bo)
        written = {
            await neighbour.do("correct", paid, amount="2"): neighbour for neighbour in (ada, bo)
        }
        (low, winner), (high, loser) = sorted(written.items())
        await meet(ada, bo)
        page = (await site.get(f"/market/accounts/{segment_of(account)}")).text
        assert "Only the other entry can be confirmed" in page
        assert re.search("2 h</bdi> instead of <bdi[^>]*>3 h", page)
        assert all(text in page for text in ("got this from", "not confirmed yet"))
        assert ('value="confirm"' in page) == (loser is ada)
        await winner.do("dispute", low)
        await winner.cannot("neither entry", "confirm", high)
        await loser.do("confirm", low)
        await meet(ada, bo)
        assert (await ada.balance(account), await bo.balance(account)) == ("-120", "120")
        again = await bo.do("correct", low, amount="2:20", note="By the receipt")
        await meet(ada, bo)
        assert "a correction from 2 h to 2 h 20 min" in (await site.get("/activity")).text
        assert await ada.ask("correct", paid, amount="140m") == {"id": again, "state": "confirmed"}
        assert await ada.balance(account) == "-140"
        page = (await site.get(f"/market/accounts/{segment_of(account)}/statement")).text
        text = " ".join(re.sub("<[^>]*>", "", page).split())
        assert "Correction: Paint · By the receipt" in text
        assert text.count("corrected later") == 1
        givers = re.findall(r"got this from (\S+)", text)
        assert (len(givers), len({*givers})) == (4, 1)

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
    await ada.service.groups.invite(group.id, [other.id for other in others])
    account = await ada.do("propose", group=group.id, limit="10 h", name="Shed")
    for other in others:
        await meet(ada, other)
        await other.service.groups.accept(group.id)
        await other.do("agree", account, limit="10")
    await meet(ada, *others)
    return group.id, account


def test_balances_that_differ_because_of_a_block_have_a_warning(play: Play) -> None:
    async def gaps(who: Neighbour, account: str) -> Any:
        return [tuple(gap.values()) for gap in (await who.ask("statement", account))["gaps"]]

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


def test_entries_of_a_blocked_member_push_no_other_entry_out(play: Play) -> None:
    async def scene(_site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        _group, account = await common_account(ada, bo, cy)
        for _ in range(PAGE_ENTRIES):
            await cy.do("charge", account, amount="1 min", person=ada.id)
        await meet(ada, cy)
        await ada.service.publish([{"type": "contact", "contact": cy.id, "blocking": True}])
        charged = await bo.do("charge", account, amount="1", person=ada.id)
        await meet(ada, bo)
        statement = await ada.ask("statement", account)
        assert [entry["id"] for entry in statement["waiting"]] == [charged]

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
        assert "has left with an open balance" in (await site.get(path)).text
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
        assert getattr(warning, "path", "") == f"/market/accounts/{segment_of(account)}"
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
        (books,) = {json.dumps(await neighbour.ask("list")) for neighbour in (ada, bo, cy)}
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
        (account,) = [listed["id"] for listed in await bo.ask("list")]
        await bo.do("agree", account, limit="20")
        charged = await bo.do("charge", account, amount="3", note="<b>Quinces")
        entry = f"/market/entries/{segment_of(charged)}"
        await meet(ada, bo)
        assert "Your turn" in (await site.get("/market/accounts")).text
        await site.post(entry, {"act": "dispute", "note": "Too few"})
        page = (await site.get(f"{path}/statement")).text
        assert all(text in page for text in ("&lt;b&gt;Quinces", "Too few", ">disputed<"))
        await site.post(entry, {"act": "confirm"})
        assert "You owe" in (await site.get(path)).text
        await site.post(entry, {"act": "correct", "amount": "0"})
        assert "+3 EUR" in (await site.get(entry)).text
        unclear = await site.post(path, {"act": "pay", "person": bo.id, "amount": "1.125"})
        assert all(text in unclear.text for text in ("Do you mean", 'value="1.125"'))
        for missing in ("/market/accounts/x", "/market/entries/x", f"{path}?after=x"):
            assert (await site.get(missing)).status_code == 404
        assert all(isinstance(message, str) for message in site.own_messages())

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
    output = lichen("ada", "market", "account", "show", account)
    assert " ".join(output.split()).endswith(" 1 h 20 min confirmed -1 h 20 min Hedge")


class Lane:
    """A private circle of Ada and Bo, whose group's key Cy has too."""

    def __init__(self, ada: Neighbour) -> None:
        self.ada = ada
        self.group = self.id = self.last = ""

    async def found(self, bo: Neighbour, cy: Neighbour) -> Lane:
        self.group = (await self.ada.service.groups.create(feeds=[bo.id, cy.id])).id
        self.id = self.last = await self.say(self.ada, type="circle", name="Mill <Lane>")
        await meet(self.ada, bo, cy)
        for neighbour in (bo, cy):
            await neighbour.service.groups.accept(self.group)
        await self.say(bo, type="circle-member", circle=self.id, joined=True)
        await self.change(add=[bo.id])
        await meet(self.ada, bo, cy)
        return self

    async def say(self, who: Neighbour, **content: Any) -> Any:
        return (await who.service.groups.publish(content, self.group)).key

    async def change(self, **fields: Any) -> None:
        self.last = await self.say(
            self.ada, type="circle", circle=self.id, after=self.last, **fields
        )


async def state_of(who: Neighbour, account: str) -> Any:
    statement = await who.ask("statement", account)
    return statement["account"]["limit"], [gap["kind"] for gap in statement["gaps"]]


def test_only_members_of_a_circle_set_the_limit_and_trade(play: Play) -> None:
    async def scene(_site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        lane = await Lane(ada).found(bo, cy)
        account = await bo.do("propose", circle="mill <LANE>", limit="10 EUR")
        plain = await bo.do("propose", group=lane.group, limit="10 EUR")
        await meet(ada, bo, cy)
        assert [listed["id"] for listed in await cy.ask("list")] == [plain]
        await cy.cannot("Only members", "agree", account, limit="0")
        for key in (account, plain):
            await ada.do("agree", key, limit="8")
            await lane.say(cy, type="market/account-limit", account=key, unit="EUR", limit="0")
        fields = {"account": account, "unit": "EUR", "payer": cy.id, "payee": ada.id, "amount": "1"}
        claimed = await lane.say(cy, type="market/entry", **fields)
        await meet(ada, bo, cy)
        assert await state_of(ada, account) == ("8", [])
        assert await state_of(ada, plain) == ("0", [])
        await ada.cannot("not in the circle", "confirm", claimed)
        await ada.cannot("Only members", "pay", account, amount="1", person=cy.id)
        await ada.do("pay", account, amount="8")
        await lane.change(add=[cy.id])
        assert await state_of(ada, account) == ("0", [])

    play(scene, 2)


def test_a_removal_changes_no_balance_and_leaves_only_settling(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        lane = await Lane(ada).found(bo, cy)
        await lane.change(add=[cy.id])
        account = await ada.do("propose", circle=lane.id[:8], limit="10 EUR")
        await meet(ada, bo, cy)
        await bo.do("agree", account, limit="5")
        await cy.do("agree", account, limit="9")
        await lane.change(remove=[bo.id])  # Bo and Cy trade before they learn of it
        await meet(bo, cy)
        paid = await bo.do("pay", account, amount="4", person=cy.id)
        await meet(bo, cy)
        await cy.do("confirm", paid)
        await meet(ada, bo, cy)
        for neighbour in (ada, bo, cy):
            (listed,) = await neighbour.ask("list")
            assert listed["balances"] == {ada.id: "0", bo.id: "-4", cy.id: "4"}
            assert await state_of(neighbour, account) == ("9", ["outside"])
        page = (await site.get(f"/market/accounts/{segment_of(account)}")).text
        assert "is not a member of the circle" in page
        await bo.cannot("Only members", "pay", account, amount="1", person=cy.id)
        await cy.cannot("Only members", "pay", account, amount="5", person=bo.id)
        settled = await bo.do("charge", account, amount="3", person=cy.id)
        await bo.service.groups.leave(lane.group)
        rest = await bo.do("charge", account, amount="1", person=ada.id)
        await meet(ada, bo, cy)
        await cy.do("confirm", settled)
        await ada.do("confirm", rest)
        await meet(ada, cy)
        assert await state_of(ada, account) == ("9", [])

    play(scene, 2)


def test_an_account_waits_for_minutes_that_list_its_author(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        lane = await Lane(ada).found(bo, cy)
        (public,) = await cy.service.publish([{"type": "circle", "name": "Town"}])
        opening = {"type": "market/account", "unit": "EUR", "limit": "5"}
        account = await lane.say(cy, **opening, circle=lane.id)
        foreign = await lane.say(cy, **opening, circle=public.key)
        unknown = await lane.say(cy, **opening, circle=account)
        malformed = await lane.say(cy, **opening, circle=[lane.id])
        await meet(ada, bo, cy)
        assert [listed["id"] for listed in await bo.ask("list")] == [malformed]
        for key in (account, foreign, unknown):
            assert await state_of(bo, key) == (None, ["minutes"])
            await bo.cannot("minutes have not arrived", "agree", key, limit="5")
        page = (await site.get(f"/market/accounts/{segment_of(unknown)}")).text
        assert "minutes have not arrived" in page
        await lane.change(add=[cy.id])
        await meet(ada, bo)
        await bo.do("agree", account, limit="7")
        assert await state_of(bo, account) == ("5", [])

    play(scene, 2)


def test_only_a_member_of_a_private_circle_opens_its_account(play: Play) -> None:
    async def scene(site: Any, ada: Neighbour, bo: Neighbour, cy: Neighbour) -> None:
        lane, new = await Lane(ada).found(bo, cy), "/market/accounts/new"
        (public,) = await ada.service.publish([{"type": "circle", "name": "Town"}])
        await ada.cannot("Only a private", "propose", circle="town", limit="1 h")
        await ada.cannot("either", "propose", circle=lane.id, people=[bo.id], limit="1 h")
        await cy.cannot("not in this circle", "propose", circle=lane.id, limit="1 h")
        await lane.say(cy, type="circle-member", circle=lane.id, joined=True)
        await cy.cannot("Only members", "propose", circle=lane.id, limit="1 h")
        await lane.say(bo, type="circle", name="mill <lane>")
        await bo.cannot("Several", "propose", circle="Mill <Lane>", limit="1 h")
        assert (await site.post(new, {"circle": public.key})).status_code == 400
        assert "Town" not in (await site.get(new)).text

        before = site.own_messages()
        form = (await site.post(new, {"circle": lane.id})).text
        assert " selected>Mill &lt;Lane&gt;<" in form
        assert ('name="find"' in form, site.own_messages()) == (False, before)
        sent = await site.post(new, {"act": "propose", "circle": lane.id, "limit": "10 h"})
        assert f"/circles/{segment_of(lane.id)}" in (await site.get(sent.headers["location"])).text

    play(scene, 2)
