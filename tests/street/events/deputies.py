"""Handing over, continuing as the deputy, and taking over from a host that is lost."""

from contextlib import suppress

import deeds
import excuses
from computers import Person, call
from model import Deed
from state import Street

from events.machines import dies, let_days_pass
from events.registry import event
from lichen.node.errors import ApiError
from lichen.node.runtime.service import Service

TIDYINGS = ("hands_over", "removes_deputy", "dismisses_deputy")


def _heirs(street: Street) -> list[str]:
    if street.steward.peer is None:
        return []
    others = [member.name for member in street.members() if member is not street.steward]
    return [name for name in others if not excuses.is_in_public_quarrel(street.model, name)]


def _can_go_on(street: Street, name: str | None) -> bool:
    """The proposal must be open, so that there is one to ask again."""
    if name is None or street.people[name].peer is None or street.model.is_overdue():
        return False
    lacks_minutes = excuses.lacks_minutes(street, street.people[name])
    return not (lacks_minutes or excuses.is_in_public_quarrel(street.model, name))


def _deputies(street: Street) -> list[str]:
    deputy = street.model.deputy()
    return [deputy] if _can_go_on(street, deputy) else []


def _standbys(street: Street) -> list[str]:
    """Return who can take over: the steward, or the deputy if the steward is lost with the host."""
    is_steward_lost = street.steward.computer is street.host
    name = street.model.deputy() if is_steward_lost else street.model.steward()
    if street.lost_host or not _can_go_on(street, name):
        return []
    return [] if street.people[name].computer is street.host else [name]


def _tidyings(street: Street) -> list[str]:
    old = street.people.get(street.model.old_steward())
    if old is None or old.peer is None or old.other_keys or excuses.lacks_minutes(street, old):
        return []
    return [f"{old.name} {tidying}" for tidying in TIDYINGS]


@event(_heirs, 3, "steward")
async def hand_over(street: Street, name: str) -> None:
    await deeds.hand_over(street, name)


@event(_heirs, 1, "steward")
async def name_deputy(street: Street, name: str) -> None:
    await deeds.name_deputy(street, name)


@event(_deputies, 4)
async def continue_(street: Street, name: str) -> None:
    peer = await deeds.ready(street, street.people[name])
    await call(peer, "circles.continue", circle=street.circle)
    await _note_continuation(street, peer)


@event(_tidyings, 8)
async def tidy(street: Street, name: str, how: str) -> None:
    """The old steward tries to tidy the old circle, and its steward then presses Close there.

    Whether or not that is refused, nothing changes for the street.
    """
    peer = await deeds.ready(street, street.people[name])
    old = street.model.circles()[-2]
    deputy = street.people[street.model.of_kind("continue")[-1].actor]
    others = [member for member in street.members() if member.name not in (name, deputy.name)]
    heir = next((member for member in others if member.peer), deputy)
    with suppress(ApiError):
        if how == "hands_over":
            await call(peer, "circles.handOver", circle=old, to=heir.feed)
        elif how == "removes_deputy":
            await call(peer, "circles.remove", circle=old, people=[deputy.feed])
        else:
            await call(peer, "circles.nameDeputy", circle=old, deputy=None)
    await street.settle()
    for closer in filter(None, [peer, None if heir is deputy else heir.peer]):
        if closer is not street.steward.peer:
            with suppress(ApiError):
                await call(closer, "polls.close", id=street.model.superseded()[-1], anyway=True)


@event(_standbys, 3)
async def take_over(street: Street, name: str) -> None:
    """The host is lost for good, with its disk and its people's keys. A standby takes over."""
    person = street.people[name]
    peer = await deeds.ready(street, person)
    lost = street.host
    await dies(street, lost.owner)
    street.lost_host = street.computers.pop(lost.owner)
    street.old_host = None
    street.host_name = name
    for resident in street.people.values():
        if resident.computer is lost:
            resident.computer = None
    excuses.forget_losses(street)
    for computer in excuses.must_type_address(street, person.computer):
        computer.to_dial.append(name)
    person.computer.origin = await deeds.open_site(street, person.computer)
    await call(peer, "host.takeOver", circle=street.circle, days=deeds.POSTER_DAYS)
    if person is not street.steward:
        await _note_continuation(street, peer)
    await deeds.agree_to_poster(street, peer)


@event(lambda street: excuses.ABSENCES if street.lost_host else (), 8, "host")
async def lost_host_starts(street: Street, days: str) -> None:
    """The lost host was only off. For a while, its people write and vote with their old keys."""
    lost = street.lost_host
    await let_days_pass(street, int(days))
    street.discarded.append(lost)
    await lost.start()
    for computer in street.running():
        with suppress(ApiError):
            await street.dial(lost, computer)
    await street.settle()
    for person in street.people.values():
        for key_holder in (person, *person.other_keys):
            if lost.peer_of(key_holder.feed):
                there = Person(
                    key_holder.name,
                    key_holder.identity,
                    lost,
                    key_holder.has_words,
                    key_holder.cookies,
                )
                await deeds.use_other_key(street, there, votes=key_holder is not person)
    await street.settle()
    await lost.stop()


async def _note_continuation(street: Street, peer: Service) -> None:
    name = street.name_of(peer.keyring.id)
    old = await call(peer, "circles.get", circle=street.circle)
    (new,) = (e["new"]["id"] for e in old["moves"] if e["old"]["id"] == old["id"])
    proposal = await call(peer, "polls.get", id=street.model.proposal())
    street.model.deeds.append(Deed("continue", name, name, new))
    street.model.deeds.append(Deed("ask", name, "", proposal["replacedBy"] or proposal["id"]))
    await deeds.note_deadline(street, peer)
    if street.model.deadline_s() < proposal["deadlineMs"] / 1000:
        street.faults.append("6: the proposal was asked again with an earlier deadline")
