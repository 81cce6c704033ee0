"""People who get a new key: after a loss, after a move, or by joining twice."""

import asyncio
from dataclasses import replace

import deeds
import excuses
from computers import Person, call
from state import PATIENCE_S, Refused, Street

from events.machines import dies
from events.registry import event, present, without_office
from lichen.api.client import OfflineClient
from lichen.node.runtime.service import Service


def _can_be_admitted(street: Street, names: list[str]) -> list[str]:
    if not (street.host.service and street.steward.peer):
        return []
    return [name for name in names if not excuses.is_cut_off(street.model, name)]


def _keyless(street: Street) -> list[str]:
    return _can_be_admitted(street, [person.name for person in street.keyless()])


def _with_keys(street: Street) -> list[str]:
    names = without_office(street, (person.name for person in street.members()))
    return _can_be_admitted(street, names)


def _movers(street: Street) -> list[str]:
    names = without_office(street, present(street))
    return _can_be_admitted(street, [name for name in names if not street.people[name].is_hosted])


@event(_keyless, 8, "host", "steward")
async def come_back(street: Street, name: str) -> None:
    """Somebody without a key says "I was here before", and is admitted in place of the old one."""
    person = street.people[name]
    steward = await deeds.ready(street, street.steward)
    new = await deeds.ask_by_poster(street, name, was_here="1")
    # The steward's computer may have lost an earlier replacement.
    listed = (await call(steward, "circles.get", circle=street.circle))["members"]
    old = next(
        (key_holder for key_holder in (person, *person.other_keys) if key_holder.feed in listed),
        person,
    )
    await _replace(street, steward, old, new)
    await _go_on_as(street, steward, new)


@event(_with_keys, 2, "host", "steward")
async def lose_words(street: Street, name: str) -> None:
    """The phone or the computer is lost with the words, and its owner comes back by the poster."""
    person = street.people[name]
    await deeds.ready(street, street.steward)
    if not person.is_hosted:
        await dies(street, name)
        street.discarded.append(street.computers.pop(name))
        excuses.forget_losses(street)
    person.computer = None
    await come_back(street, name)


@event(_with_keys, 1, "host", "steward")
async def join_twice(street: Street, name: str) -> None:
    """A member scans the poster again and votes, before the steward notices who that is."""
    person = street.people[name]
    steward = await deeds.ready(street, street.steward)
    twin = await deeds.ask_by_poster(street, name)
    await deeds.admit_by_poster(street, steward, twin)
    person.other_keys.append(twin)
    await street.settle()
    await deeds.use_other_key(street, twin, votes=True)
    await street.settle()
    await _replace(street, steward, twin, person)
    street.note("replace", steward, name)


@event(_movers, 2, "actor", "host", "steward")
async def move(street: Street, name: str) -> None:
    """An owner moves to a new identity, and the steward lets it in. The host connects them."""
    person = street.people[name]
    computer = person.computer
    steward = await deeds.ready(street, street.steward)
    host = await deeds.ready(street, street.people[street.host_name])
    peer = await deeds.ready(street, person)
    await street.settle()
    preview = await call(peer, "lichen.previewMove", private=True)
    await call(peer, "lichen.move", digest=preview["digest"], private=True)
    await computer.stop()
    await computer.start()
    peer = computer.service
    new = Person(name, peer.keyring.identity, computer)
    await OfflineClient(peer).call("lichen.noteWordsChecked", new.feed)
    await _let_in(street, new, host, steward)
    await _replace(street, steward, person, new)
    await _go_on_as(street, steward, new)
    if computer.disk:
        computer.disk.plug()
        await deeds.back_up(street, computer)


async def _let_in(street: Street, new: Person, host: Service, steward: Service) -> None:
    founder = street.model.of_kind("found")[0].actor
    for feed in (*street.people[founder].feeds, host.keyring.id, steward.keyring.id):
        await deeds.follow(new.peer, feed)
    for peer in (host, steward):
        await deeds.follow(peer, new.feed)
    await street.dial(new.computer, street.host)
    for wait_s in PATIENCE_S:  # the host may not have dialled the steward again yet
        await asyncio.sleep(wait_s)
        await street.settle()
        if steward.store.log.received(new.feed):
            break
    await call(steward, "circles.invite", circle=street.circle, people=[new.feed])
    await street.settle()
    await call(new.peer, "groups.acceptCircle", circle="Mill Lane", anyway=True)
    await street.settle()


async def _replace(street: Street, steward: Service, old: Person, new: Person) -> None:
    arguments = {"circle": street.circle, "person": new.feed, "old": old.feed}
    await call(steward, "circles.replace", anyway=True, **arguments)


async def _go_on_as(street: Street, steward: Service, new: Person) -> None:
    """Give a person their new key, with which they keep their answers and agree to the account."""
    old = street.people[new.name]
    new.other_keys = [replace(old, computer=None, other_keys=[]), *old.other_keys]
    street.people[new.name] = new
    street.note("replace", steward, new.name)
    await deeds.await_arrival(street, new)
    await asyncio.sleep(deeds.MINUTE_S)
    if new.peer is None:
        raise Refused("their new key has not arrived")
    await call(new.peer, "polls.keepAnswers", circle=street.circle)
    if new.name in deeds.BALANCES and not excuses.has_left_account_behind(street.model):
        await call(new.peer, "market.accounts.agree", id=street.account, limit="10 EUR")
    street.note("keep", new.peer)
    if excuses.must_answer_again(street.model) and not street.model.is_overdue():
        await deeds.vote(street, new)
