"""The streets in which lives begin.

Ana hosts Bea, who has written down her words, and Cy, who has not. Dan and Eve have computers. They
have a deputy, a chat, an open proposal with one answer, a rota, a balance and backup disks.
"""

from dataclasses import dataclass

import deeds
from computers import Disk, call
from model import Deed
from state import FIRST_HOST, Street

from lichen.api.client import OfflineClient


@dataclass(frozen=True)
class Plan:
    owners: tuple[str, ...] = ("dan", "eve")
    """Who has a computer, besides the host."""
    founder: str = FIRST_HOST
    steward: str = FIRST_HOST
    deputy: str = "dan"
    host_dials: bool = False
    second_site: str = ""
    """The standby, if they have offered a site."""
    has_second_backup: bool = True
    """Otherwise the only one is from before the circle, as in the guide."""


PLANS = {
    "usual": Plan(second_site="dan"),
    "one_computer": Plan(owners=(), deputy="bea", has_second_backup=False),
    "dan_leads": Plan(steward="dan", deputy="eve", host_dials=True, second_site="dan"),
    "bea_leads": Plan(founder="eve", steward="bea", host_dials=True),
}


async def build(street: Street, plan: Plan) -> None:
    for name in (FIRST_HOST, *plan.owners):
        await _set_up_computer(street, name)
    street.host.origin = await deeds.open_site(street, street.host)
    for computer in street.running():
        await deeds.back_up(street, computer)
    await _connect_owners(street, plan)
    await _found_circle(street, plan)
    await deeds.hang_poster(street)
    await deeds.join(street, "bea")
    await deeds.join(street, "cy")
    await deeds.write_down_words(street, street.people["bea"])
    if plan.steward != plan.founder:
        await deeds.hand_over(street, plan.steward)
        await street.settle()
    await deeds.name_deputy(street, plan.deputy)
    if plan.second_site:
        await deeds.offer_site(street, street.computers[plan.second_site])
    await _fill_circle(street)
    for computer in street.running() if plan.has_second_backup else ():
        await deeds.back_up(street, computer)


async def _set_up_computer(street: Street, name: str) -> None:
    computer = await deeds.set_up_computer(street, name)
    computer.disk = Disk(street.folder / f"{name}-disk")
    peer = computer.service
    await OfflineClient(peer).call("lichen.noteWordsChecked", peer.keyring.id)
    await call(peer, "lichen.setBackups", folder=str(computer.disk.folder))


async def _connect_owners(street: Street, plan: Plan) -> None:
    """All follow the host and the founder, who follow back. Only the host is connected to all."""
    for centre in dict.fromkeys([FIRST_HOST, plan.founder]):
        for other in street.computers.keys() - {FIRST_HOST, centre}:
            await deeds.follow(street.people[centre].peer, street.people[other].feed)
            await deeds.follow(street.people[other].peer, street.people[centre].feed)
    for name in plan.owners:
        await street.dial(*(street.host, street.computers[name])[:: 1 if plan.host_dials else -1])
    await street.settle()


async def _found_circle(street: Street, plan: Plan) -> None:
    founder = street.people[plan.founder].peer
    circle = (await call(founder, "circles.create", name="Mill Lane", private=True))["id"]
    street.model.deeds.append(Deed("found", plan.founder, plan.founder, circle))
    street.group = (await call(founder, "circles.get", circle=circle))["group"]
    street.note("admit", founder, plan.founder)
    for person in [resident for resident in street.people.values() if resident.peer is not founder]:
        await call(founder, "circles.invite", circle=circle, people=[person.feed])
        street.note("admit", founder, person.name)
        await street.settle()
        await call(person.peer, "groups.acceptCircle", circle="Mill Lane", anyway=True)
        street.note("arrive", person.peer)
    await street.settle()


async def _fill_circle(street: Street) -> None:
    ana = street.people[FIRST_HOST]
    bea = street.people["bea"]
    await deeds.ask(street)
    rota = {"kind": "sign-up", "title": "Bins", "options": ["Front: 2"], "until": "300d"}
    street.rota = (await call(ana.peer, "polls.ask", circle=street.circle, **rota))["id"]
    account = await call(ana.peer, "market.accounts.propose", circle=street.circle, limit="10 EUR")
    street.account = account["id"]
    party = {"title": "Party", "start": "2131-05-17 18:00", "zone": "UTC", "circle": street.circle}
    gathering = await call(ana.peer, "gatherings.create", **party)
    await street.settle()
    await call(bea.peer, "gatherings.edit", id=gathering["id"], location=deeds.PLACE)
    await deeds.sign_up(street, bea)
    await call(bea.peer, "market.accounts.agree", id=street.account, limit="10 EUR")
    await street.settle()
    paid = await call(
        ana.peer, "market.accounts.pay", id=street.account, amount="2", person=bea.feed
    )
    await street.settle()
    await call(bea.peer, "market.accounts.confirm", id=paid["id"])
    await deeds.vote(street, bea)
    for member in street.members():
        await deeds.write(street, member)
    await street.settle()
