"""What only written lines have: a village, a pledge, a late leave, and the last release."""

from functools import partial

import deeds
from computers import Person, call
from state import Street

from events.circle import leave
from events.machines import let_days_pass, visit_all
from events.registry import event, present
from released import NAME, ReleasedPeer

VILLAGER = "vic"
"""The steward of the village, who lives in no street."""


def _owners(street: Street) -> list[str]:
    return [name for name in present(street) if not street.people[name].is_hosted]


@event(_owners, 0)
async def seat(street: Street, name: str) -> None:
    """A member asks for the street's seat in the village, whose steward gives it."""
    person = street.people[name]
    peer = await deeds.ready(street, person)
    if not street.village:
        founder = (await deeds.set_up_computer(street, VILLAGER)).service
        street.village = (await call(founder, "circles.create", name="Village", private=True))["id"]
    villager = street.people[VILLAGER]
    await deeds.follow(peer, villager.feed)
    await deeds.follow(villager.peer, person.feed)
    await street.dial(person.computer, villager.computer)
    await street.settle()
    await call(villager.peer, "circles.invite", circle=street.village, people=[person.feed])
    await street.settle()
    await call(peer, "groups.acceptCircle", circle="Village", anyway=True)
    await street.settle()
    await call(peer, "circles.join", circle=street.village, seat=street.circle)
    street.note("seat", peer, name)
    await street.settle()
    await call(villager.peer, "circles.admit", circle=street.village, people=[person.feed])


@event(present, 0)
async def pledge(street: Street, name: str) -> None:
    """Pledge to act if two do. The steward asks when the first is ready to."""
    if not street.pledge:
        steward = await deeds.ready(street, street.steward)
        question = {
            "kind": "pledge",
            "title": "Clear the stream",
            "options": ["2"],
            "until": "300d",
        }
        street.pledge = (await call(steward, "polls.ask", circle=street.circle, **question))["id"]
        await street.settle()
    peer = await deeds.ready(street, street.people[name])
    await call(peer, "polls.answer", id=street.pledge, choices=[0])
    street.note("pledge", peer, name)


@event(_owners, 0, "actor", "steward")
async def leave_late(street: Street, name: str) -> None:
    """A member with a shift opposes two proposals, and leaves between their deadlines."""
    steward = await deeds.ready(street, street.steward)
    ask = partial(call, steward, "polls.ask", circle=street.circle)
    wall = (await ask(kind="proposal", title="Build a wall", until="1h"))["id"]
    fence = (await ask(kind="proposal", title="Build a fence", until="20h"))["id"]
    rota = (await ask(kind="sign-up", title="Gate", options=["2099-01-09 10:00"]))["id"]
    await street.settle()
    leaver = street.people[name].peer
    await call(leaver, "polls.answer", id=rota, choices=[0])
    for poll in wall, fence:
        await call(steward, "polls.answer", id=poll, choices=["agree"])
        await call(leaver, "polls.answer", id=poll, choices=["disagree"])
    await let_days_pass(street, 0.5)
    await leave(street, name)
    await street.settle()
    if (await call(steward, "polls.get", id=rota))["options"][0]["total"]:
        street.faults.append(f"6: {name} has left, and still has a shift")
    circle = await call(steward, "circles.get", circle=street.circle)
    is_told = any(note["code"] == "left" for note in circle["notes"])
    if leaver.keyring.id in circle["members"] and not is_told:
        street.faults.append(f"6: {name} has left, and the steward is not told")
    await call(steward, "polls.close", id=fence, anyway=True)
    await let_days_pass(street, 1)
    await visit_all(street)
    await street.settle()
    for poll, expected in (wall, "rejected"), (fence, "passed"):
        verdict = (await call(steward, "polls.get", id=poll))["verdict"]
        if not verdict or verdict["name"] != expected:
            street.faults.append(f"6: {name} left, and the verdict is {verdict}, not {expected}")


@event(lambda street: [] if street.released else [""], 0, "host", "steward")
async def release_joins(street: Street) -> None:
    """Somebody who runs the last release is invited, and joins."""
    steward = await deeds.ready(street, street.steward)
    street.released = released = ReleasedPeer(street.folder / NAME)
    identity = await released.set_up()
    street.people[NAME] = Person(NAME, identity, None)
    for peer in dict.fromkeys([steward, street.host.service]):
        await deeds.follow(peer, identity.id)
        await released.run("follow", peer.keyring.id)
    await released.sync(street.host)
    await street.settle()
    await call(steward, "circles.invite", circle=street.circle, people=[identity.id])
    street.note("admit", steward, NAME)
    await street.settle()
    await released.sync(street.host)
    await released.run("circle", "accept", "Mill Lane", "--anyway")
    await released.sync(street.host)


@event(lambda street: [""] if street.released and street.host.service else [], 0, "host")
async def release_votes(street: Street) -> None:
    await deeds.vote_with_release(street)
