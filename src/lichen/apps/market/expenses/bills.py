"""How the messages about one bill count. The functions here read nothing.

``ledger.py`` calls ``count_bill`` for each bill, and adds up the results. The messages are
*versions* of the bill and *objections* to it. They name people by *tag*, the beginning of a key.
The ``Roster`` maps the keys and tags of past and present members to *people*, each of whom is
represented by their newest key.

The version that counts is the payer's highest, or else anybody's highest. So anybody can enter a
bill for somebody else, but the payer has the last word. Its total is divided by weight. Each
person's share is then what they owe the payer, unless it is

- *disputed*: its person or the payer objects, so the payer bears it; or
- *waiting*: the program of its person or of the payer cannot show expenses yet. Otherwise somebody
  would owe money without seeing it.

An objection outlasts edits until it is taken back, so everybody can bring their own balance to
zero. A *leaver*, who has left the circle, might not see a bill, so any member may object to a
leaver's share for them. A repayment or *waiver* (a forgiven debt) is a bill with the debtor as
payer, and the creditor as its only share.

All members must get the same balances, so the result depends on no clock and on no order of
arrival. Amounts are integers in thousandths of the currency.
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
    """The person who wrote the objection, with any of their keys."""
    person: FeedId
    """Whose share it is about: the speaker's own, or that of the leaver for whom they object."""


class Bill(Hidden, frozen=True, kw_only=True):
    """A bill, repayment or waiver after all known messages about it."""

    versions: tuple[Version, ...]
    """From the lowest rank to the highest: the payer's last, then by number and message id."""
    objections: tuple[Standing, ...]
    payer: FeedId
    is_by_payer: bool
    """The payer has written a version, so nobody else's can count."""
    shares: Mapping[FeedId, int]
    """Each person's part of the total, without zeros and tags that name no member known here."""
    counted: Mapping[FeedId, int]
    """The shares that are owed to the payer, in the order of their tags."""
    disputed: frozenset[FeedId]
    """Whose shares an objection keeps from counting. If the payer objects, all but their own."""

    @property
    def current(self) -> Version:
        """Return the version that counts."""
        return self.versions[-1]

    @property
    def name(self) -> BillName:
        """Return the payer's tag and the id, which together identify the bill."""
        return self.current.name

    @property
    def terms(self) -> Terms:
        """Return what the version that counts says."""
        return self.current.terms

    @property
    def first(self) -> Version:
        """Return the version with the lowest number, whose message id stands for the bill."""
        return min(self.versions, key=lambda version: (version.number, version.key))

    @property
    def last_entered(self) -> Version:
        """Return the highest-ranking version whose total is not zero, or else the current one.

        For a deleted bill, this is what bringing it back restores.
        """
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
        """Return what the bill will add to somebody's balance once the waiting shares count."""
        if person != self.payer:
            return 0 if person in self.disputed else -self.shares.get(person, 0)
        owing = self.shares.keys() - self.disputed - {person}
        return sum(self.shares[sharer] for sharer in owing)

    def lost_versions(self) -> set[MsgId]:
        """Return the ids of the edits that the current version overrules without building on them.

        That happens when two people edit while apart. No balance depends on it: the history marks
        such a version, and its author is told.

        A version does not name the one before, so the current version's ancestors are guessed. At
        each lower number, the ancestor is the version by the same author as the ancestor above, or
        else the highest-ranking. A version is lost if it disagrees with the ancestor of its number,
        or with the current version if its number is at least as high.
        """
        by_number: dict[int, list[Version]] = {}
        for version in self.versions:
            by_number.setdefault(version.number, []).append(version)
        ancestor = self.current
        lost: set[MsgId] = set()
        for number in sorted(by_number, reverse=True):
            rivals = by_number[number]
            if number < ancestor.number:
                by_same_author = [
                    version for version in rivals if version.author == ancestor.author
                ]
                ancestor = (by_same_author or rivals)[-1]
            lost.update(rival.key for rival in rivals if _differs(rival.terms, ancestor.terms))
        return lost


def divide(terms: Terms) -> dict[Tag, int]:
    """Divide a total by weight, and return each tag's part. The parts add up to the total.

    The total's last written place is the *coin*: "86.00" is divided in cents, and "86" in whole
    euros. Each tag gets the rounded-down share of all weights up to its own, minus what the tags
    before it got. So no part is a whole coin away from its exact value. The tags are sorted so that
    every peer rounds alike.
    """
    coins = int(terms.total.replace(".", ""))
    coin = 10 ** (3 - len(terms.total.partition(".")[2]))  # in thousandths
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
    """Return the bill that the messages with one ``BillName`` make.

    Messages of people who were never members are ignored. Returns None if no version is left, as
    when an objection arrives first, or if the payer is no known member.
    """
    by_members = [message for message in messages if message.author in roster.person_by_key]
    versions = [message for message in by_members if isinstance(message, Version)]
    payer = roster.person_by_tag.get(versions[0].name.payer) if versions else None
    if payer is None:
        return None

    def is_by_payer(version: Version) -> bool:
        return roster.person_by_key[version.author] == payer

    versions.sort(key=lambda version: (is_by_payer(version), version.number, version.key))
    shares = shares_of(versions[-1].terms, roster)
    all_objections = [message for message in by_members if isinstance(message, Objection)]
    # Nobody objects for a payer who has left: one debtor could then erase everybody's debt to them.
    objections = [
        standing
        for standing in _objections_in_force(all_objections, roster)
        if standing.person != payer or standing.speaker == payer
    ]
    objectors = {standing.person for standing in objections}
    disputed = shares.keys() - {payer} if payer in objectors else objectors.intersection(shares)
    # ``updated`` is whose program can show expenses. If the payer's cannot, all shares wait.
    can_owe = roster.updated - disputed - {payer} if payer in roster.updated else frozenset()
    return Bill(
        versions=tuple(versions),
        objections=tuple(objections),
        payer=payer,
        is_by_payer=is_by_payer(versions[-1]),
        shares=shares,
        counted={person: share for person, share in shares.items() if person in can_owe},
        disputed=frozenset(disputed),
    )


def shares_of(terms: Terms, roster: Roster) -> dict[FeedId, int]:
    """Return each known person's part of a total, if it is not zero.

    The parts of a person's old and new key are added up. The part of an unknown tag goes to nobody.
    """
    shares: Counter[FeedId] = Counter()
    for tag, part in divide(terms).items():
        if part and (person := roster.person_by_tag.get(tag)):
            shares[person] += part
    return dict(shares)


def are_near(terms: Terms, other: Terms) -> bool:
    """Return whether the dates of two payments are at most ``TWIN_DAYS`` apart."""
    distance = dt.date.fromisoformat(terms.date) - dt.date.fromisoformat(other.date)
    return abs(distance.days) <= TWIN_DAYS


def _objections_in_force(objections: Sequence[Objection], roster: Roster) -> list[Standing]:
    """Return each speaker's latest message about each person's share, unless it is a withdrawal."""

    def order(objection: Objection) -> tuple[bool, int, str]:
        # Sequences of different feeds say nothing, but a person's newest key writes last.
        is_newest_key = roster.person_by_key[objection.author] == objection.author
        return is_newest_key, objection.sequence, objection.key

    latest = {}
    for objection in sorted(objections, key=order):
        speaker = roster.person_by_key[objection.author]
        person = roster.person_by_tag.get(objection.for_leaver) if objection.for_leaver else speaker
        # An objection for somebody else holds only while that person is not a member.
        if person and (person == speaker or person not in roster.present):
            latest[speaker, person] = Standing(objection, speaker, person)
    return [standing for standing in latest.values() if standing.objection.objects]


def _differs(terms: Terms, other: Terms) -> bool:
    """Return whether two versions disagree.

    For repayments, waivers and deletions, an equal total and a near date are enough to agree: both
    people may enter one repayment, on different days.
    """
    if terms.kind != "bill" or not terms.value:
        return terms.value != other.value or not are_near(terms, other)
    return terms != other
