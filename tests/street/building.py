"""The streets in which lives begin.

Ana hosts Bea, who has written down her words, and Cy, who has not. Dan and Eve have computers. They
have a chat, an open proposal with one answer, a rota, a balance and backup disks.
"""

from dataclasses import dataclass

import deeds
from computers import Computer, Disk, Person, call
from public_sites import own_address
from state import HOST, Street

from lichen.api.client import OfflineClient
from lichen.features.hosting.api import StartHosting
from lichen.node.runtime.service import Service


@dataclass(frozen=True)
class Plan:
    owners: tuple[str, ...] = ("dan", "eve")
    """Who has a computer, besides the host."""
    steward: str = HOST
    host_dials: bool = False
    has_second_backup: bool = True
    """Otherwise the only one is from before the circle, as in the guide."""


PLANS = {
    "usual": Plan(),
    "one_computer": Plan(owners=(), has_second_backup=False),
    "dan_leads": Plan(steward="dan", host_dials=True),
    "bea_leads": Plan(steward="bea", host_dials=True),
}


async def build(street: Street, plan: Plan) -> None:
    for name in (HOST, *plan.owners):
        await _set_up_computer(street, name)
    host = street.host.service
    address = own_address(street.folder, "mill-lane.test", next(street.ports))
    street.origin = (await StartHosting(address).call(OfflineClient(host))).site.origin
    for each in street.running():
        await deeds.back_up(street, each)
    street.circle = (await call(host, "circles.create", name="Mill Lane", private=True))["id"]
    street.group = (await call(host, "circles.get", circle=street.circle))["group"]
    street.note("admit", host, HOST)
    await _invite_owners(street, plan)
    await deeds.hang_poster(street)
    await deeds.join(street, "bea")
    await deeds.join(street, "cy")
    await deeds.write_down_words(street, street.people["bea"])
    if plan.steward != HOST:
        await call(
            host, "circles.handOver", circle=street.circle, to=street.people[plan.steward].feed
        )
        street.model.steward = plan.steward
        await street.settle()
    await _fill_circle(street)
    for each in street.running() if plan.has_second_backup else ():
        await deeds.back_up(street, each)


async def _set_up_computer(street: Street, name: str) -> None:
    disk = Disk(street.folder / f"{name}-disk")
    computer = Computer(name, street.folder / name, next(street.ports), disk, is_host=name == HOST)
    street.computers[name] = computer
    await computer.start()
    peer = computer.service
    street.people[name] = Person(name, peer.keyring.identity, computer)
    await peer.publish([{"type": "about", "about": peer.keyring.id, "name": name.title()}])
    await OfflineClient(peer).call("lichen.noteWordsChecked", peer.keyring.id)
    await call(peer, "lichen.setBackups", folder=str(disk.folder))


async def _invite_owners(street: Street, plan: Plan) -> None:
    host = street.host.service
    for name in plan.owners:
        computer = street.computers[name]
        await _follow(host, computer.service)
        await _follow(computer.service, host)
        await street.dial(*(street.host, computer)[:: 1 if plan.host_dials else -1])
        await street.settle()
        await call(host, "circles.invite", circle=street.circle, people=[street.people[name].feed])
        street.note("admit", host, name)
        await street.settle()
        await call(computer.service, "groups.acceptCircle", circle="Mill Lane", anyway=True)
        street.note("arrive", computer.service)
    await street.settle()


async def _follow(peer: Service, other: Service) -> None:
    await peer.publish([{"type": "contact", "contact": other.keyring.id, "following": True}])


async def _fill_circle(street: Street) -> None:
    ana, bea = street.people[HOST], street.people["bea"]
    await deeds.ask(street)
    rota = {"kind": "sign-up", "title": "Bins", "options": ["Front: 2"], "until": "300d"}
    street.rota = (await call(ana.peer, "polls.ask", circle=street.circle, **rota))["id"]
    account = await call(ana.peer, "market.accounts.propose", circle=street.circle, limit="10 EUR")
    street.account = account["id"]
    await street.settle()
    await call(bea.peer, "polls.answer", id=street.rota, choices=[0])
    street.note("shift", bea.peer)
    await call(bea.peer, "market.accounts.agree", id=street.account, limit="10 EUR")
    await street.settle()
    paid = await call(
        ana.peer, "market.accounts.pay", id=street.account, amount="2", person=bea.feed
    )
    await street.settle()
    await call(bea.peer, "market.accounts.confirm", id=paid["id"])
    await deeds.vote(street, bea)
    for each in street.members():
        await deeds.write(street, each)
    await street.settle()
