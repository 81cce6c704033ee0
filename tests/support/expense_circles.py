"""Seeded histories of a private circle and its continuations, with whose expenses each one has.

Every step writes real statements, and notes in a ``Street`` what it has meant. The expectations
come from these notes alone.
"""

from dataclasses import dataclass, field
from random import Random

from expense_stories import People
from statement_log import GROUP, OTHER_GROUP, StatementLog, crowd, person

from lichen.feed.message import FeedId, MsgId


@dataclass(eq=False)
class Street:
    """What has happened in one circle. Its founder stays its steward."""

    id: MsgId
    group: str
    steward: FeedId
    parent: Street | None
    members: set[FeedId]
    ever_members: set[FeedId]
    deputy: FeedId | None = None
    ever_deputies: set[FeedId] = field(default_factory=set)
    joined: set[FeedId] = field(default_factory=set)
    left: set[FeedId] = field(default_factory=set)
    updated: set[FeedId] = field(default_factory=set)
    replaced: dict[FeedId, FeedId] = field(default_factory=dict)

    def holds(self, key: FeedId | None) -> bool:
        """Return whether somebody has followed this circle, or founded it and was followed."""
        return key in self.joined and self.joined != {self.steward}

    def shared_line(self) -> list[Street]:
        """Return this circle, and those before it as far as deputies have continued them."""
        parent = self.parent
        if parent and parent.group == self.group and self.steward in parent.ever_deputies:
            return [self, *parent.shared_line()]
        return [self]


class History:
    """A circle whose members name deputies, continue it, leave and get new keys."""

    def __init__(self, rng: Random) -> None:
        self.log = StatementLog(GROUP)
        self.streets: list[Street] = []
        self._rng = rng
        self._removed_for_good: set[FeedId] = set()
        self._replaced: set[FeedId] = set()
        steward, *members = crowd(rng.randint(4, 6), rng.random())
        self._name_deputy(self._found(steward, members, None, GROUP))
        steps = [self._name_deputy, self._continue, self._replace, self._leave, self._undo]
        for step in rng.choices(steps, [3, 4, 3, 2, 1], k=rng.randint(1, 12)):
            step(rng.choice([self.streets[0], *self.streets]))
        # Only now is it known who never becomes a deputy.
        for street in self.streets[1:]:
            if self.sharing(street) == [street]:
                self._take_credit(street)

    def sharing(self, street: Street) -> list[Street]:
        """Return the circles that have the same expenses as one, the original first."""
        original = street.shared_line()[-1]
        return [other for other in self.streets if other.shared_line()[-1] is original]

    def is_undone(self, street: Street) -> bool:
        """Return whether a deputy on whom a circle rests was removed for good."""
        continuations = street.shared_line()[:-1] if street.group == GROUP else []
        return any(other.steward in self._removed_for_good for other in continuations)

    def people(self, street: Street) -> People:
        """Return who is who in a circle's expenses."""
        sharing = self.sharing(street)
        present = self._present([other for other in sharing if not self.is_undone(other)])
        new_keys = {old: new for other in sharing for old, new in other.replaced.items()}
        person_by_key = {}
        for key in sorted(set().union(*(other.ever_members for other in sharing))):
            newest = key
            while newest in new_keys and newest not in present:
                newest = new_keys[newest]
            person_by_key[key] = newest
        updated = set().union(*(other.updated for other in sharing))
        return People(person_by_key, present, updated & {*person_by_key.values()})

    def _present(self, in_force: list[Street]) -> set[FeedId]:
        latest = self._latest(in_force, None)
        staying = {
            key
            for key in self._staying(latest)
            if key in self._staying(self._latest(in_force, key))
        }
        known = set().union(*(street.ever_members for street in latest.shared_line()))
        newcomers: set[FeedId] = set()
        for street in in_force:
            doubles = set(staying)
            for old, new in street.replaced.items():
                doubles |= {new} if old in doubles else set()
            newcomers |= street.members - street.left - known - doubles
        return staying | newcomers

    def _latest(self, in_force: list[Street], key: FeedId | None) -> Street:
        """Return the last circle that holds for somebody, or with None for everybody."""
        latest = in_force[0]
        while heirs := [
            (latest.steward not in heir.joined, not heir.holds(key), heir.id, heir)
            for heir in in_force
            if heir.parent is latest
            and (heir.steward == latest.deputy or latest.steward in heir.joined or heir.holds(key))
        ]:
            latest = min(heirs)[3]
        return latest

    def _staying(self, latest: Street) -> set[FeedId]:
        line = latest.shared_line()
        gone = latest.left | (set().union(*(street.left for street in line)) - latest.joined)
        known = set().union(*(street.ever_members for street in line))
        # Whoever no later circle has listed stays what they were in the last one that did.
        unmoved = set()
        for key in known - latest.ever_members:
            last = next(street for street in line if key in street.ever_members)
            has_left = any(key in street.left for street in line[line.index(last) :])
            if key in last.members - last.left and (key in last.joined or not has_left):
                unmoved.add(key)
        return (latest.members - gone) | unmoved

    def _found(
        self, steward: FeedId, members: list[FeedId], parent: Street | None, group: str
    ) -> Street:
        self.log.readers = group
        root = self.log.write(steward, {"type": "circle", "continues": parent and parent.id}).key
        street = Street(root, group, steward, parent, {steward, *members}, {steward, *members})
        self.streets.append(street)
        self._enter(street, add=members)
        for member in (steward, *members):
            if member == steward or self._rng.random() < 0.7:
                self._ask(street, member, is_joined=True)
        return street

    def _enter(self, street: Street, **changes: object) -> None:
        self.log.readers = street.group
        self.log.enter(street.id, street.steward, **changes)

    def _ask(self, street: Street, member: FeedId, *, is_joined: bool) -> None:
        reads = self._rng.choice([2, 3, 3, 3, 4])
        after = self.log.circle(street.id).last
        request = {"circle": street.id, "joined": is_joined, "after": after, "reads": reads}
        self.log.write(member, {"type": "circle-member", **request}, readers=street.group)
        (street.joined if is_joined else street.left).add(member)
        if reads >= 3:
            street.updated.add(member)

    def _others(self, street: Street) -> list[FeedId]:
        return sorted(street.members - street.left - {street.steward})

    def _without_office(self, street: Street) -> list[FeedId]:
        officers = {key for other in self.streets for key in (other.steward, *other.ever_deputies)}
        return [member for member in self._others(street) if member not in officers]

    def _name_deputy(self, street: Street) -> None:
        street.deputy = self._rng.choice([None, *self._others(street)])
        street.ever_deputies |= {street.deputy} if street.deputy else set()
        self._enter(street, deputy=street.deputy)

    def _continue(self, street: Street) -> None:
        rng = self._rng
        others = self._others(street)
        deputies = [member for member in others if member in street.ever_deputies]
        if not others:
            return
        founder = rng.choice(deputies if deputies and rng.random() < 0.7 else others)
        members = [key for key in sorted(street.members - {founder}) if rng.random() < 0.85]
        newcomers = crowd(rng.randrange(2), rng.random())
        group = OTHER_GROUP if rng.random() < 0.1 else street.group
        self._found(founder, members + newcomers, street, group)

    def _replace(self, street: Street) -> None:
        for old in [key for key in self._without_office(street) if key not in self._replaced][:1]:
            new = person(self._rng.random())
            self._replaced.add(old)
            street.replaced[old] = new
            street.members = street.members - {old} | {new}
            street.ever_members.add(new)
            self._enter(street, add=[new], remove=[old], replaces={new: old})
            self._ask(street, new, is_joined=True)

    def _leave(self, street: Street) -> None:
        for leaver in self._without_office(street)[-1:]:
            self._ask(street, leaver, is_joined=False)

    def _undo(self, _street: Street) -> None:
        original = self.streets[0]
        for deputy in sorted(original.ever_deputies & original.members)[:1]:
            self._removed_for_good.add(deputy)
            original.members.remove(deputy)
            original.deputy = None if original.deputy == deputy else original.deputy
            self._enter(original, remove=[deputy], until={deputy: len(self.log.feeds[deputy])})

    def _take_credit(self, street: Street) -> None:
        """Let a member claim, in their own continuation, to be the new key of somebody else."""
        for victim in sorted(self.streets[0].ever_members - street.ever_members)[:1]:
            street.replaced[victim] = street.steward
            self._enter(street, remove=[victim], replaces={street.steward: victim})
