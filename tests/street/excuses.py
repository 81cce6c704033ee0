"""Everything that the street test lets pass. Each excuse is a limit that the manual states.

A block excuses the two people concerned, never a third. Whoever is warned that a public block
would cut off other people blocks privately instead.

Two more need no function. Somebody who lacks the news may be refused during an event, though not at
the end. And the test dials the host for a computer that it had turned away, whose next attempt can
be hours away.
"""

from __future__ import annotations

from itertools import dropwhile
from typing import TYPE_CHECKING

from model import DEPARTURES, MINUTES, REMOVALS, STEWARDSHIPS, Deed, Model

if TYPE_CHECKING:
    from computers import Computer, Person
    from state import Street

    from lichen.node.runtime.service import Service

ABSENCES = ("2", "14")
"""In days. The product makes no promise for a host that returns within one."""


# Blocks and mutes


def lacks_messages_of(model: Model, reader: str, author: str) -> bool:
    """A public block withholds its author's messages from the blocked person."""
    return (author, reader) in model.public_blocks()


def is_cut_off(model: Model, name: str) -> bool:
    """A steward's public block withholds their later minutes, even after a hand-over."""
    blocks = [block for block in model.public_blocks().values() if block.about == name]
    steward = ""
    blockers = set()
    for deed in model.deeds:
        if deed.kind in STEWARDSHIPS:
            steward = deed.about
        if deed in blocks:
            blockers.add(deed.actor)
        if steward in blockers:
            return True
    return False


def is_in_public_quarrel(model: Model, name: str) -> bool:
    """A public block, of them or by them, would stand between a new steward or host and a member.

    So such a person takes no office, and does not ask to return.
    """
    return any(name in pair for pair in model.public_blocks())


def has_changed_key(street: Street, *names: str) -> bool:
    """A block or a mute is of one key by another, and a new key can neither lift nor inherit it."""
    return any(street.people[name].other_keys for name in names)


def would_lose_touch(street: Street, name: str) -> bool:
    """A public block ends a connection, so nobody moves from the only computer across one."""
    return len(street.computers) == 1 and is_refused_by_host(street, name)


def is_refused_by_host(street: Street, name: str) -> bool:
    """A public block ends the connection to the host's site, so they need another member."""
    return any({*pair} == {name, street.host_name} for pair in street.model.public_blocks())


def lacks_circle(street: Street, peer: Service) -> bool:
    """Without the circle, a peer cannot tell a fellow member, and a block refuses them."""
    return peer.peer_for("").circles.get(street.circle) is None


def may_miss(model: Model, reader: str, line: Deed) -> bool:
    """A removal may hide a person's late messages, and a block or mute hides their chat."""
    is_unwanted = line.actor in model.unwanted(reader)
    is_withheld = lacks_messages_of(model, reader, line.actor)
    return line.actor not in model.members() or is_unwanted or is_withheld


def may_be_missing(model: Model, name: str) -> bool:
    """Somebody who is cut off may not learn of a continuation, and so not follow."""
    return is_cut_off(model, name) and len(model.circles()) > 1


def may_be_listed(model: Model, name: str) -> bool:
    """The steward cannot record the leaving of somebody who blocks them in public."""
    has_left = any(deed.about == name for deed in model.of_kind("leave"))
    return has_left and lacks_messages_of(model, model.steward(), name)


def cannot_read_own_leave(street: Street, person: Person) -> bool:
    """A restored peer may lack the circle's newest key, which the steward's block withholds."""
    leave = [deed for deed in street.model.of_kind("leave") if deed.about == person.name][-1]
    is_unread = person.peer.peer_for("").private.get(leave.key) is None
    return is_unread and is_cut_off(street.model, person.name)


def may_be_miscounted(model: Model, voter: str, reader: str) -> bool:
    """A vote does not reach the closer, or a reader, whom its author blocks in public.

    After the deadline, the close may be older than an unblock, a hand-over or a change of members.
    """
    closers = [model.steward()]
    blocks = [*model.public_blocks().values()]
    if model.is_overdue():
        closers = [deed.about for deed in model.of_kind(*STEWARDSHIPS)]
        blocks = model.of_kind("block")
        if any(deed.about == voter for deed in model.of_kind("replace", *DEPARTURES)):
            return True
    blocked = {block.about for block in blocks if block.actor == voter}
    return not blocked.isdisjoint([reader, *closers])


def may_lack_answers(model: Model, reader: str) -> bool:
    """Without somebody's messages, a result stays unchecked, and a rota or balance is behind."""
    return any(blocked == reader for _, blocked in model.public_blocks())


# Removals


def may_delay_leaves(model: Model) -> bool:
    """The minutes record a leave only after an overdue proposal is closed, or after two days."""
    return model.is_overdue() and not model.is_closed()


def removals_known_to(street: Street, computer: Computer) -> frozenset[str]:
    """Return the names of the people whom a computer must know to be removed for good.

    A person who is removed for good can read what is written on a computer that has not learnt of
    the removal. A host must not forget the removals by its own people.
    """
    known = computer.holdings() | (computer.disk.promised if computer.disk else set())
    is_stewards = computer.is_host and street.steward.computer is computer
    removals = street.model.of_kind("remove_for_good")
    return frozenset(removal.about for removal in removals if is_stewards or removal.key in known)


# Lost computers


def promises_nothing(host: Computer) -> bool:
    """A host's disk gets nothing while it is unplugged, or the restored host cannot publish."""
    is_plugged = host.disk is not None and host.disk.is_plugged
    return not is_plugged or host.service is None or host.service.shell.is_guarded


def forget_losses(street: Street) -> None:
    """What no computer has, and no disk was promised to have, is lost.

    A restored host asks about removals, so those stay.
    """
    disks = [computer.disk for computer in street.computers.values() if computer.disk]
    surviving_keys = street.surviving().union(*(disk.promised for disk in disks))
    asked_about = REMOVALS if street.steward.computer is street.host else ()
    deeds = street.model.deeds
    street.model.deeds = [
        deed for deed in deeds if deed.key in surviving_keys or deed.kind in asked_about
    ]


def may_have_lost_key(person: Person) -> bool:
    """A restored host lacks the key of somebody whose arrival its disk did not get."""
    disk = person.computer.disk
    return person.is_hosted and not (disk and person.arrival in disk.promised)


def may_fork(street: Street, old: Computer) -> bool:
    """What only a replaced host has is signed anew, so no product could make its start safe.

    One without members is an ordinary computer, which does not ask whether it has been replaced.
    """
    return len(old.keyrings) < 2 or not old.messages.keys() <= street.surviving()


# Continuations


def lacks_minutes(street: Street, person: Person) -> bool:
    """Two stewards who are apart cannot heed each other.

    So nobody continues the circle, or tidies the old one, before they have all of its minutes.
    """
    return not {deed.key for deed in street.model.of_kind(*MINUTES)} <= person.computer.holdings()


def cannot_remove_for_good(model: Model) -> bool:
    """A continued circle cannot change its key."""
    return len(model.circles()) > 1


def must_answer_again(model: Model) -> bool:
    """A deputy asks votes and rotas again, without their answers."""
    return len(model.circles()) > 1


def may_await_answer(model: Model) -> bool:
    """A question stays open for a member who has answered it only in the old circle."""
    voters = {vote.actor for vote in model.of_kind("vote")}
    return bool((voters & model.members()) - model.votes().keys())


def awaits_lost_hosts_people(street: Street) -> bool:
    """A question stays open for somebody whose host was lost before they had answered."""
    silent = {person.name for person in street.keyless()} - street.model.votes().keys()
    return street.lost_host is not None and bool(silent)


def has_left_account_behind(model: Model) -> bool:
    """Balances stay with the old circle and the old keys when a deputy continues."""
    return len(model.circles()) > 1


def may_lack_account(model: Model, name: str) -> bool:
    """A key that was admitted after a continuation need not see the old circle's account."""
    later = dropwhile(lambda deed: deed.kind != "continue", model.deeds)
    return any(deed.kind in ("admit", "replace") and deed.about == name for deed in later)


def must_type_address(street: Street, standby: Computer) -> list[Computer]:
    """Return the computers that know no site of the standby, and so may not find it."""
    others = [computer for computer in street.computers.values() if computer is not standby]
    return [computer for computer in others if standby.offer not in computer.holdings()]


def has_lost_only_caller(street: Street, computer: Computer) -> bool:
    """A computer that knows no address and no site waits for the one that was given its own.

    That one may have been replaced, or its owner removed for good. A public block between the two
    owners ends their connection too.
    """
    caller = computer.dialled_by
    offers = [
        key for key, poster in street.posters.items() if poster.link.startswith(street.host.origin)
    ]
    if caller is None or not computer.holdings().isdisjoint([street.host.offer, *offers]):
        return False
    is_removed = any(
        removal.about == caller.owner for removal in street.model.of_kind("remove_for_good")
    )
    is_blocked = any(
        {*pair} == {caller.owner, computer.owner} for pair in street.model.public_blocks()
    )
    return is_removed or is_blocked or street.computers.get(caller.owner) is not caller
