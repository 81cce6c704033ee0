"""Each thing that a member has in a circle, after each event and each pair of events.

Ana is the steward, Bea has one of everything, and Ben is the neighbour who looks. A *look* asks one
question about Bea's things, and says in which states the answer must be yes.

The usual fault is a comparison with ``peer.id`` or with one circle's id, which no import rule can
see. So an app with a hook for circles fails here until it has a look.
"""

import csv
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from itertools import product
from typing import Any

import pytest
from circle_scenes import answer, ask, found_circle, poll, text_of, until
from saved_scenes import shared_scene
from sizes import sliced

from lichen.apps import all_apps
from lichen.apps.activity.api import ListActivity
from lichen.apps.circles import api
from lichen.apps.circles.paths import circle_path
from lichen.apps.market.accounts.api import AgreeToAccount, ConfirmEntry, ListAccounts
from lichen.apps.market.bills.api import SplitBill
from lichen.apps.market.expenses.api import CreateBill, GetSettlement, ListBills
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.paths import account_path
from lichen.apps.social.search.people import members_matching
from lichen.feed.circles import encode_entry
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, Circle, MsgId
from lichen.sdk.testing import RunningPeer
from lichen.sdk.web import segment_of

pytestmark = pytest.mark.slow


EVENTS = ("replaced", "continued", "rivalled", "left", "removed")
"""The methods of ``Street`` that make up a history."""
IMPOSSIBLE = {("left", "left"), ("left", "removed"), ("removed", "left"), ("removed", "removed")}
PAIRS = [pair for pair in product(EVENTS, repeat=2) if pair not in IMPOSSIBLE]
HISTORIES = [*((event,) for event in EVENTS), *sliced(PAIRS, 8)]


class Street:
    """A private circle in which Bea has one of everything."""

    def __init__(self, everybody: list[RunningPeer]) -> None:
        self.steward, self.ben, self.bea, self.eve, self.deputy, *self.spare_keys = everybody
        self.first_key = self.bea
        self.standing = "here"
        self.rivals: list[MsgId] = []
        self.circle = found_circle(self.steward, self.ben, self.bea, self.eve, is_private=True)
        self.first_circle = self.circle
        self.group = self.minutes(self.steward).group
        self._give_bea_things()

    def _give_bea_things(self) -> None:
        ben = self.ben
        bea = self.bea
        there = {"circle": self.circle}
        bea.call(api.SetProfile(self.circle, name="Beatrix", place="No. 77", text="Keeps bees"))
        bea.call("market.add", {"title": "Ladder", "way": "lend", **there})
        picnic = {"title": "Picnic", "start": "2099-05-01 12:00", **there}
        self.picnic = bea.call("gatherings.create", picnic)["id"]
        soup = SplitBill("30 EUR", "Soup", self.circle, people=[bea.id], without_owner=True)
        bill = ben.call(soup)
        bea.call(ConfirmEntry(bill.shares[0].entry, limit="1000"))
        self.account = bill.account
        ben.call(CreateBill(self.circle, "17 CHF", "Taxi", people=[bea.id]))
        self.repo = bea.call("git.create", {"name": "rota", **there})["id"]
        self.pledge = ask(ben, self.circle, "pledge", "3")
        answer(bea, self.pledge, 0)
        post = {"type": "post", "text": "The door code is 4711", "recps": [self.group]}
        bea.publish({**post, "mentions": [{"link": ben.id}]})

    def minutes(self, reader: RunningPeer, circle_id: str | None = None) -> Circle:
        """Return a circle as a peer has it; by default, the latest one."""
        reader.call(api.GetCircle(circle_id or self.circle))
        return reader._service.peer_for("").circles.get(circle_id or self.circle)

    def _invite(self, newcomer: RunningPeer) -> None:
        self.steward.call(api.Invite(self.circle, [newcomer.id]))
        newcomer.call("groups.accept", {"group": self.group})
        newcomer.call(api.Join(self.circle))
        until(lambda: newcomer.id in self.minutes(self.steward).members)

    def replaced(self) -> None:
        """Bea loses her phone, and the steward admits her new key. It takes her debt over."""
        new_key = self.spare_keys.pop()
        self._invite(new_key)
        self.steward.call(api.Replace(self.circle, new_key.id, self.bea.id, anyway=True))
        self.bea = new_key
        self.standing = "here"

    def continued(self) -> None:
        """A deputy takes over, and everybody follows: first Ben, and later a newcomer."""
        deputy = self.deputy if self.steward is self.ben else self.ben
        if deputy is self.deputy:
            self._invite(deputy)
        self.steward.call(api.NameDeputy(self.circle, deputy.id))
        members = set(self.minutes(deputy).remaining())
        self.circle, self.steward = deputy.call(api.Continue(self.circle)).id, deputy
        until(lambda: set(self.minutes(deputy).members) == members)

    def rivalled(self) -> None:
        """Eve continues the circle on her own, Ben joins that too, and Eve says that she is Bea."""
        rival = self.eve.call(api.Create("Rival", group=self.group, continues=self.circle)).id
        self.rivals.append(rival)
        self.ben.call(api.Join(rival))
        until(lambda: self.ben.id in self.minutes(self.eve, rival).members)
        # No command makes this claim, but an altered program can.
        claim: Any = {"remove": [self.bea.id], "replaces": {self.eve.id: self.bea.id}}
        entry = encode_entry(MsgId(rival), self.minutes(self.eve, rival).last, claim)
        self.eve.publish(addressed(entry, self.group))
        until(lambda: self.bea.id in self.minutes(self.ben, rival).replaced)

    def left(self) -> None:
        """Bea leaves."""
        self.bea.call(api.Leave(self.circle))
        self.standing = "left"

    def removed(self) -> None:
        """The steward removes Bea."""
        self.steward.call(api.Remove(self.circle, [self.bea.id]))
        self.standing = "removed"


# The states


def always(_street: Street) -> bool:
    return True


def is_here(street: Street) -> bool:
    return street.standing == "here"


def is_gone(street: Street) -> bool:
    return not is_here(street)


def is_not_removed(street: Street) -> bool:
    return street.standing != "removed"


def is_gone_by_removal(street: Street) -> bool:
    return street.standing == "removed"


def is_here_with_first_key(street: Street) -> bool:
    return is_here(street) and street.bea is street.first_key


def is_here_with_new_key(street: Street) -> bool:
    return is_here(street) and street.bea is not street.first_key


# The questions


def farewell(street: Street) -> str:
    return text_of(street.bea.get("/circles/moving-away"))


def bens_page(street: Street, path: str) -> str:
    return text_of(street.ben.get(path))


def shows_house_number(street: Street) -> bool:
    """The account stays in the first circle, and lists her for as long as she owes something."""
    return "No. 77" in bens_page(street, account_path(street.account))


def lists_among_people(street: Street) -> bool:
    people = street.ben.call(api.ListPeople(street.circle))
    return [person.feed for person in people if person.place == "No. 77"] == [street.bea.id]


def shows_line_in_first_circle(street: Street) -> bool:
    return "Keeps bees" in bens_page(street, f"{circle_path(street.first_circle)}/people")


def relies_on_pledge(street: Street) -> bool:
    """The old circle's count cannot change after a continuation, so a note has to warn instead."""
    pledge = poll(street.ben, street.pledge)
    is_warned = any(note.code in {"counted-former", "counted-replaced"} for note in pledge.notes)
    return pledge.options[0].total == 1 and not is_warned


def lists_offer(street: Street) -> bool:
    return "Ladder" in bens_page(street, f"/market/circles/{segment_of(street.circle)}")


def export_adds_up(street: Street) -> bool:
    """Return whether Ben's and Bea's exports add up to the balances that they see.

    If Bea has a new key, this is checked before and after that key takes the debt over.
    """
    readers = [street.ben, street.bea]
    if not all(exported_balance(reader) == shown_balance(reader) for reader in readers):
        return False
    if street.bea is not street.first_key:
        try:
            street.bea.call(AgreeToAccount(street.account, limit="1000"))
        except ApiError:  # a key that only a continuation has admitted cannot join the old account
            return True
    return all(exported_balance(reader) == shown_balance(reader) for reader in readers)


def exported_balance(reader: RunningPeer) -> Decimal:
    rows = csv.DictReader("".join(reader.call(ExportMarket("entries"))).splitlines())
    return sum((Decimal(row["my_change"] or 0) for row in rows), Decimal(0))


def shown_balance(reader: RunningPeer) -> Decimal:
    accounts = reader.call(ListAccounts())
    return sum((account.balances.get(reader.id, 0) for account in accounts), Decimal(0))


def owes_for_taxi(street: Street) -> bool:
    """Only a deputy's continuation shares expenses, so Eve cannot take Bea's place in them."""
    expected = [{street.ben.id: 17, street.bea.id: -17}]
    return all(
        [plan.balances for plan in street.ben.call(GetSettlement(circle)).currencies] == expected
        for circle in (street.first_circle, street.circle)
    )


def counts_as_leaver(street: Street) -> bool:
    return street.bea.id in street.ben.call(GetSettlement(street.circle)).leavers


def rivals_have_no_bills(street: Street) -> bool:
    return not any(street.ben.call(ListBills(rival)) for rival in street.rivals)


def has_taxi_in_activity(street: Street) -> bool:
    items = street.bea.call(ListActivity(limit=200)).items
    texts = [item.text for item in items if "your share is 17" in item.detail]
    return [text.partition(" · ")[0] for text in texts] == ["Taxi"]


def warns_of_her_balance(street: Street) -> bool:
    groups = street.ben._service.peer_for("").groups
    matters = street.ben._network.step(lambda: groups.unsettled_of(street.group, street.bea.id))
    return any("open balance in the expenses" in matter for matter in matters)


def has_host(street: Street) -> bool:
    details = street.ben.call("gatherings.get", {"id": street.picnic})
    return not details.get("gathering", details).get("hasHostLeft")


def is_listed_as_member(street: Street) -> bool:
    readers = street.ben.call("git.who", {"repo": street.repo})["readers"]
    roles = [reader["role"] for reader in readers if reader["id"] == street.bea.id]
    return roles == ["member"]


def credits_her(street: Street, path: str, text: str) -> bool:
    """Return whether the last person whom a page names before a text is Bea with her newest key."""
    before_text, has_text, _ = street.ben.get(path).text.rpartition(text)
    names = re.findall(r'class="name" href="[^"]*/people/([^"]+)"[^>]*><bdi>([^<]*)', before_text)
    return bool(has_text) and names[-1:] == [(segment_of(street.bea.id), "Beatrix")]


def credits_her_in_chat(street: Street) -> bool:
    circle_page = street.ben.get(circle_path(street.circle)).text
    chat_path = re.findall(r'href="(/groups/[^"#?]+)', circle_page)[0]
    return credits_her(street, chat_path, "<p>The door code")


def finds_her_by_profile(street: Street) -> bool:
    """The search page shows this only while the public network is off, so ask its query."""
    matches = members_matching(street.ben._service.peer_for(""), "bees")
    return [feeds for circle, feeds in matches if circle.id == street.circle] == [[street.bea.id]]


@dataclass(frozen=True)
class Look:
    """One row of the matrix."""

    app: str
    claim: str
    is_seen: Callable[[Street], bool]
    is_expected: Callable[[Street], bool]
    is_asked: Callable[[Street], bool] = always
    """Somebody who has left or was removed has no page for moving away."""


LOOKS = [
    Look("circles", "her house number is shown", shows_house_number, is_not_removed),
    Look("circles", "she is among the people", lists_among_people, is_here),
    Look(
        "circles",
        "the first circle shows her line",
        shows_line_in_first_circle,
        is_here,
        is_asked=is_gone_by_removal,
    ),
    Look("circles", "her pledge is relied on", relies_on_pledge, is_here_with_first_key),
    Look(
        "circles",
        "moving away says what she cannot delete",
        lambda street: "old identity" in farewell(street),
        is_here_with_new_key,
        is_asked=is_here,
    ),
    Look("market", "her offer is listed", lists_offer, is_here_with_first_key),
    Look(
        "market",
        "she has her offer, or can list it again",
        lambda street: "Ladder" in text_of(street.bea.get("/market/loans")),
        always,
        is_asked=is_here,
    ),
    Look(
        "market",
        "moving away names her debt",
        lambda street: "30 EUR" in farewell(street),
        always,
        is_asked=is_here,
    ),
    Look("market", "her share of a bill is hers", owes_for_taxi, always),
    Look("market", "she settles as a leaver", counts_as_leaver, is_gone),
    Look("market", "a member's continuation starts empty", rivals_have_no_bills, always),
    Look("market", "her Activity has her share", has_taxi_in_activity, always, is_asked=is_here),
    Look("market", "a removal for good names her balance", warns_of_her_balance, always),
    Look(
        "market",
        "moving away names her balance in expenses",
        lambda street: "You owe 17.00 CHF in the expenses" in farewell(street),
        always,
        is_asked=is_here,
    ),
    Look(
        "gatherings",
        "hers is on the page of the circle",
        lambda street: "Picnic" in bens_page(street, circle_path(street.circle)),
        always,
    ),
    Look("gatherings", "hers has a host", has_host, is_here),
    Look(
        "gatherings",
        "moving away names hers",
        lambda street: "Picnic" in farewell(street),
        always,
        is_asked=is_here,
    ),
    Look("groups", "the chat credits her with her message", credits_her_in_chat, always),
    Look("git", "she is listed as a member", is_listed_as_member, is_here),
    Look(
        "git",
        "her repository is on the page of the circle",
        lambda street: "rota" in bens_page(street, circle_path(street.circle)),
        always,
    ),
    Look(
        "git",
        "moving away names her repository",
        lambda street: "“rota”" in farewell(street),
        always,
        is_asked=is_here,
    ),
    Look(
        "activity",
        "it credits her with her mention",
        lambda street: credits_her(street, "/activity", "The door code"),
        always,
    ),
    Look(
        "social",
        "search credits her with her message",
        lambda street: credits_her(street, "/search?q=door", "code is 4711"),
        always,
    ),
    Look(
        "social",
        "search finds her by her profile",
        finds_her_by_profile,
        is_here,
    ),
    # This look comes last, because a new key takes the debt over in it.
    Look("market", "exports add up to the balance", export_adds_up, always),
]


@pytest.fixture
def street() -> Iterator[Street]:
    with shared_scene(7, Street) as scene:
        yield scene


@pytest.mark.parametrize("history", HISTORIES, ids=" then ".join)
def test_every_thing_after(street: Street, history: tuple[str, ...]) -> None:
    for event in history:
        getattr(street, event)()
    wrong = [
        f"{look.app}: {look.claim}"
        for look in LOOKS
        if look.is_asked(street) and look.is_seen(street) != look.is_expected(street)
    ]
    assert not wrong, "; ".join(wrong)


def test_every_app_with_a_hook_for_circles_has_a_look() -> None:
    hooks = [
        "circle_part",
        "open_in_group",
        "open_with_member",
        "agenda",
        "organised",
        "on_moving_away",
    ]
    hooked = {app.name for app in all_apps() if any(getattr(app, hook) for hook in hooks)}
    assert {"market", "git"} <= hooked <= {look.app for look in LOOKS}
