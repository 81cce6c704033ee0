"""How the messages about one bill count. The functions here read nothing.

The version that counts is the payer's highest, or else anybody's highest. Its total is divided by
weight. Each person's share is then what they owe the payer, unless it is

- *disputed*: its person or the payer objects, so the payer bears it; or
- *waiting*: the program of its person or of the payer cannot show expenses yet.

An objection outlasts edits until it is taken back, so everybody can bring their own balance to
zero. Somebody who has left cannot object, so any member may object to a leaver's share for them.

The result depends on no clock and on no order of arrival. Amounts are integers in thousandths.
"""

import datetime as dt
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from lichen.apps.market.expenses.content import BillName, Message, Objection, Tag, Terms, Version
from lichen.apps.market.expenses.roster import Roster
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.message import FeedId, MsgId

TWIN_DAYS = 7
"""Two equal payments whose dates are at most this far apart may be the same one."""

ShareState = Literal["own", "counted", "waiting", "disputed"]
"""``own`` is the payer's share, which nobody owes."""


class Standing(Hidden, frozen=True):
    """An objection that is in force."""

    objection: Objection
    speaker: FeedId
    person: FeedId
    """The speaker, or the leaver for whom they object."""


class Bill(Hidden, frozen=True, kw_only=True):
    """A bill, repayment or waiver after all known messages about it."""

    versions: tuple[Version, ...]
    """From the lowest rank to the highest."""
    objections: tuple[Standing, ...]
    payer: FeedId
    is_by_payer: bool
    """The payer has written a version, so nobody else's can count."""
    shares: Mapping[FeedId, int]
    """Everybody's part of the total. It lacks the tags that name no member known here."""
    counted: Mapping[FeedId, int]
    """The shares that are owed to the payer, in the order of their tags."""
    disputed: frozenset[FeedId]

    @property
    def current(self) -> Version:
        """Return the version that counts."""
        return self.versions[-1]

    @property
    def name(self) -> BillName:
        """Return the payer's tag and the id."""
        return self.current.name

    @property
    def terms(self) -> Terms:
        """Return what the version that counts says."""
        return self.current.terms

    @property
    def first(self) -> Version:
        """Return the version with the lowest number, whose key stands for the bill."""
        return min(self.versions, key=lambda version: (version.number, version.key))

    @property
    def last_entered(self) -> Version:
        """Return the version that counts or, of a deleted bill, the best one with a total."""
        entered = [version for version in self.versions if version.terms.value]
        return entered[-1] if entered else self.current

    @property
    def is_deleted(self) -> bool:
        """Return whether the total is zero."""
        return not self.terms.value

    def state_of(self, person: FeedId) -> ShareState:
        """Return whether the share of somebody in ``shares`` counts, or why not."""
        if person == self.payer:
            return "own"
        if person in self.disputed:
            return "disputed"
        return "counted" if person in self.counted else "waiting"

    def objection_by(self, speaker: FeedId, person: FeedId) -> Objection | None:
        """Return a speaker's objection to a person's share, if it is in force."""
        for standing in self.objections:
            if (standing.speaker, standing.person) == (speaker, person):
                return standing.objection
        return None

    def change_for(self, person: FeedId) -> int:
        """Return what the bill adds to somebody's balance."""
        if person == self.payer:
            return sum(self.counted.values())
        return -self.counted.get(person, 0)

    def expected_change_for(self, person: FeedId) -> int:
        """Like ``change_for``, once the waiting shares count too."""
        if person != self.payer:
            return 0 if person in self.disputed else -self.shares.get(person, 0)
        owing = self.shares.keys() - self.disputed - {person}
        return sum(self.shares[sharer] for sharer in owing)

    def lost_versions(self) -> set[MsgId]:
        """Return the edits that the current version was written without, and that it overrules.

        A version does not name the one before. That is taken to be the author's own with the next
        lower number, or else the best with that number.
        """
        by_number: dict[int, list[Version]] = {}
        for version in self.versions:
            by_number.setdefault(version.number, []).append(version)
        ancestor = self.current
        lost: set[MsgId] = set()
        for number in sorted(by_number, reverse=True):
            rivals = by_number[number]
            if number < ancestor.number:
                own = [version for version in rivals if version.author == ancestor.author]
                ancestor = (own or rivals)[-1]
            lost.update(rival.key for rival in rivals if _differs(rival.terms, ancestor.terms))
        return lost


def divide(terms: Terms) -> dict[Tag, int]:
    """Divide a total by weight, in steps of its last written place. The parts add up to it.

    Each tag gets the rounded-down share of all weights up to its own, minus what those before it
    got. So no part is a whole coin away from its exact value.
    """
    coins = int(terms.total.replace(".", ""))
    coin = 10 ** (3 - len(terms.total.partition(".")[2]))
    # A refund is divided like the bill that it returns, so that both together cancel out.
    if coins < 0:
        coins = -coins
        coin = -coin
    all_weights = sum(terms.weights.values())
    parts = {}
    weight_so_far = coins_so_far = 0
    for tag in sorted(terms.weights):
        weight_so_far += terms.weights[tag]
        coins_due = coins * weight_so_far // all_weights
        parts[tag] = (coins_due - coins_so_far) * coin
        coins_so_far = coins_due
    return parts


def count_bill(messages: Iterable[Message], roster: Roster) -> Bill | None:
    """Return the bill that some messages of one name make; None without a version or a payer."""
    heard = [message for message in messages if message.author in roster.person_by_key]
    versions = [message for message in heard if isinstance(message, Version)]
    payer = roster.person_by_tag.get(versions[0].name.payer) if versions else None
    if payer is None:
        return None

    def is_by_payer(version: Version) -> bool:
        return roster.person_by_key[version.author] == payer

    versions.sort(key=lambda version: (is_by_payer(version), version.number, version.key))
    shares = shares_of(versions[-1].terms, roster)
    # Nobody objects for a payer who has left: one debtor could then erase everybody's debt to them.
    objections = [
        standing
        for standing in _standing([m for m in heard if isinstance(m, Objection)], roster)
        if standing.person != payer or standing.speaker == payer
    ]
    objectors = {standing.person for standing in objections}
    disputed = shares.keys() - {payer} if payer in objectors else objectors.intersection(shares)
    able = roster.updated - disputed - {payer} if payer in roster.updated else frozenset()
    return Bill(
        versions=tuple(versions),
        objections=tuple(objections),
        payer=payer,
        is_by_payer=is_by_payer(versions[-1]),
        shares=shares,
        counted={person: share for person, share in shares.items() if person in able},
        disputed=frozenset(disputed),
    )


def shares_of(terms: Terms, roster: Roster) -> dict[FeedId, int]:
    """Return each known person's part of a total, if it is not zero."""
    shares: Counter[FeedId] = Counter()
    for tag, part in divide(terms).items():
        if part and (person := roster.person_by_tag.get(tag)):
            shares[person] += part
    return dict(shares)


def are_near(terms: Terms, other: Terms) -> bool:
    """Return whether the dates of two payments are at most ``TWIN_DAYS`` apart."""
    distance = dt.date.fromisoformat(terms.date) - dt.date.fromisoformat(other.date)
    return abs(distance.days) <= TWIN_DAYS


def _standing(objections: Sequence[Objection], roster: Roster) -> list[Standing]:
    """Return each speaker's last word about each person's share, if that is an objection."""

    def order(objection: Objection) -> tuple[bool, int, str]:
        # Sequences of different feeds say nothing, but a person's newest key writes last.
        is_newest_key = roster.person_by_key[objection.author] == objection.author
        return is_newest_key, objection.sequence, objection.key

    last_words = {}
    for objection in sorted(objections, key=order):
        speaker = roster.person_by_key[objection.author]
        person = roster.person_by_tag.get(objection.for_leaver) if objection.for_leaver else speaker
        if person and (person == speaker or person not in roster.present):
            last_words[speaker, person] = Standing(objection, speaker, person)
    return [standing for standing in last_words.values() if standing.objection.objects]


def _differs(terms: Terms, other: Terms) -> bool:
    """Return whether two versions disagree. Both people may enter one repayment, on other days."""
    if terms.kind != "bill" or not terms.value:
        return terms.value != other.value or not are_near(terms, other)
    return terms != other
