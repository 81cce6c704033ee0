"""How the messages about one bill count. The functions here read nothing.

``ledger.py`` calls ``count_bill`` for each bill, and adds up the results. The messages are
*versions* of the bill and *objections* to it. They name people by *tag*, the beginning of a key.
The ``Roster`` maps the keys and tags of past and present members to *people*, each of whom is
represented by their newest key.

The version that counts is the payer's highest, or else anybody's highest. So anybody can enter a
bill for somebody else, but the payer has the last word. A version that names another payer passes
that right on; see ``_last_word``. The total is divided by weight. Each person's share is then what
they owe the payer, unless it is

- *disputed*: its person or the payer objects, so the payer bears it; or
- *waiting*: the program of its person or of the payer cannot show expenses yet. Otherwise somebody
  would owe money without seeing it.

An objection outlasts edits until it is taken back, so everybody can bring their own balance to
zero. A *leaver*, who has left the circle, might not see a bill, so any member may object to a
leaver's share for them. A repayment or *waiver* (a forgiven debt) is a bill with the debtor as
payer, and the creditor as its only share. The payer's deletion of a repayment leaves the creditor's
entry alone, unless the payer had seen it.

All members must get the same balances, so the result depends on no clock and on no order of
arrival. Amounts are integers in thousandths of the currency.
"""

import datetime as dt
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Literal

from lichen.apps.market.expenses.content import (
    BillName,
    Message,
    Objection,
    Tag,
    Terms,
    Version,
    tag_of,
)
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
    """From the lowest rank to the highest: the current one last, and the payer's before it.

    Otherwise they are in the order of number and message id.
    """
    last_entered: Version
    """The current version or, for a deleted bill, the one that bringing it back restores.

    Its total is zero only if that of every version is.
    """
    objections: tuple[Standing, ...]
    payer: FeedId
    is_by_payer: bool
    """The payer has written a version, so nobody else's can count, but see ``_unseen_receipt``."""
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
    def is_deleted(self) -> bool:
        """Return whether the total is zero."""
        return not self.terms.value

    def highest_number_by(self, person: FeedId, roster: Roster) -> int:
        """Return the highest number among a person's versions; 0 if they have written none."""
        people = roster.person_by_key
        numbers = (version.number for version in self.versions if people[version.author] == person)
        return max(numbers, default=0)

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
        else with the same payer, or else the highest-ranking. A version is lost if it disagrees
        with the ancestor of its number, or with the nearest ancestor if its number has none.
        """
        by_number: dict[int, list[Version]] = {}
        for version in self.versions:
            by_number.setdefault(version.number, []).append(version)
        follow_ups = self._follow_ups_by_payers()
        ancestor = self.current
        lost: set[MsgId] = set()
        for number in sorted(by_number, reverse=True):
            rivals = by_number[number]
            if number < ancestor.number:
                candidates = [rival for rival in rivals if rival.author == ancestor.author]
                if not candidates and ancestor.key not in follow_ups:
                    with_same_payer = [rival for rival in rivals if rival.payer == ancestor.payer]
                    candidates = with_same_payer or rivals
                ancestor = candidates[-1] if candidates else ancestor
            lost.update(rival.key for rival in rivals if _differs(rival.terms, ancestor.terms))
        return lost

    def _follow_ups_by_payers(self) -> set[MsgId]:
        """Return the ids of the versions whose author was the payer in their own previous one.

        Nobody else's version can have counted between the two.
        """
        follow_ups = set()
        is_payer: dict[FeedId, bool] = {}
        for version in sorted(self.versions, key=_order):
            if is_payer.get(version.author) and version.terms.kind == "bill":
                follow_ups.add(version.key)
            is_payer[version.author] = version.payer == tag_of(version.author)
        return follow_ups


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

    Messages of people who were never members are ignored, and so are versions whose payer is no
    known member. Returns None if no version is left, as when an objection arrives first.
    """
    by_members = [message for message in messages if message.author in roster.person_by_key]
    versions = [
        message
        for message in by_members
        if isinstance(message, Version)
        if message.name.payer in roster.person_by_tag and message.payer in roster.person_by_tag
    ]
    if not versions:
        return None
    versions.sort(key=_order)
    last_word = _last_word(versions, roster)
    current = _unseen_receipt(last_word, versions, roster) or last_word
    payer = roster.person_by_tag[current.payer]
    last_entered = current
    if not current.terms.value:
        entered = [version for version in versions if version.terms.value]
        last_entered = _last_word(entered, roster) if entered else current

    def is_by_payer(version: Version) -> bool:
        return roster.person_by_key[version.author] == payer

    versions.sort(key=lambda version: (version is current, is_by_payer(version)))
    shares = shares_of(current.terms, roster)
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
        last_entered=last_entered,
        objections=tuple(objections),
        payer=payer,
        is_by_payer=is_by_payer(last_word),
        shares=shares,
        counted={person: share for person, share in shares.items() if person in can_owe},
        disputed=frozenset(disputed),
    )


def named_payers(messages: Iterable[Message], roster: Roster) -> set[FeedId]:
    """Return everybody whom any version among some messages calls the payer."""
    tags = {message.payer for message in messages if isinstance(message, Version)}
    return {roster.person_by_tag[tag] for tag in tags if tag in roster.person_by_tag}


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


def _order(version: Version) -> tuple[int, MsgId]:
    return version.number, version.key


def _last_word(versions: Sequence[Version], roster: Roster) -> Version:
    """Return the version that counts, of at least one in the order of number and message id.

    The numbers are taken in rising order, beginning with the payer in the bill's name. If the payer
    has a version with that number or a higher one, their highest is next. Otherwise anybody's is,
    unless the payer wrote the one before. Each version that is taken says who the payer is from
    then on.

    The payer is asked first, so that nobody can take a bill from them by naming another payer in a
    version with a lower number.
    """
    highest_by_person = {roster.person_by_key[version.author]: version for version in versions}
    highest_by_number = {version.number: version for version in versions}
    payer = roster.person_by_tag[versions[0].name.payer]
    taken: list[Version] = []
    for number, anybodys in highest_by_number.items():
        if taken and number <= taken[-1].number:
            continue
        payers_own = highest_by_person.get(payer)
        if payers_own and payers_own.number >= number:
            taken.append(payers_own)
        elif taken and roster.person_by_key[taken[-1].author] == payer:
            break
        else:
            taken.append(anybodys)
        payer = roster.person_by_tag[taken[-1].payer]
    return taken[-1]


def _unseen_receipt(
    last_word: Version, versions: Sequence[Version], roster: Roster
) -> Version | None:
    """Return the recipient's entry of a repayment that its payer deleted without having seen it.

    Returns None if ``last_word`` is no such deletion. Both people's entries have one name, so
    undoing one's own mistake would otherwise also delete the other's entry of the real payment.
    ``versions`` are in the order of number and message id.
    """
    people = roster.person_by_key
    recipient = roster.person_by_tag.get(last_word.terms.recipient or "")
    is_by_payer = people[last_word.author] == roster.person_by_tag[last_word.payer]
    if last_word.terms.value or recipient is None or not is_by_payer:
        return None
    unseen = [
        version
        for version in versions
        if people[version.author] == recipient and version.number > last_word.seen
    ]
    return unseen[-1] if unseen and unseen[-1].terms.value else None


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
