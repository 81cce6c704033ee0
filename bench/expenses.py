"""The overview of expenses in a circle of 200 with 2,000 bills, beside one of 10 with 30.

Each circle is in a real peer, whose owner is its steward. The other members are generated, and
their messages are signed, encrypted and imported. The peers take turns, a request each.

Of ten bills, three are shared by all members, six by two to six people, and one is a repayment.
One bill in ten is edited, and somebody objects to one in twenty. One member in forty has left with
a balance, and at least one.
"""

import argparse
import datetime as dt
import statistics
import sys
import tempfile
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from decimal import Decimal
from pathlib import Path
from random import Random
from typing import NamedTuple

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, cpu_s, machine, memory_mib, print_table, ratio
from lichen_peer import LichenPeer
from question_pages import SERVING, WAIT_S_MAX, Place
from scale import sized
from visitor import Visitor

from lichen.apps.market.expenses.content import BILL, OBJECTION, Content, tag_of
from lichen.apps.market.paths import expenses_path
from lichen.feed.circles import MEMBER, READS_BILLS, encode_request
from lichen.feed.message import FeedId
from lichen.lab.corpus.feed import SignedFeed

SIZES = sized(((10, 30), (200, 2000)), ((10, 30), (12, 40)))
"""The members and bills of the small and the large circle."""
RATIO_MAX = 3
FIRST_DAY = dt.date(2026, 1, 1)
DAYS = 365


class Cost(NamedTuple):
    """What one view costs: the time until its last byte, and the peer's CPU time meanwhile."""

    ms: float
    cpu_ms: float


class Expenses:
    """A private circle with bills, and a browser that is signed in to its steward's peer."""

    def __init__(self, peer: LichenPeer, member_count: int, bill_count: int) -> None:
        self.peer = peer
        self._place = place = Place(peer, member_count, is_private=True)
        self._rng = Random(1)
        self._present = [FeedId(peer.feed), *(member.id for member in place.members)]
        self._arrivals = 0

        reads: Content = {"type": MEMBER, "circle": place.key, "reads": READS_BILLS}
        place.publish(reads)
        for member in place.members:
            place.write(member, reads)
        for number in range(bill_count):
            self._enter(number, FIRST_DAY + dt.timedelta(number * DAYS // bill_count))
        leavers = place.members[-max(1, member_count // 40) :]
        for leaver in leavers:
            notice = encode_request(place.key, FeedId(peer.feed), place.last, is_joined=False)
            place.write(leaver, notice)
            self._present.remove(leaver.id)
        place.deliver()
        peer.wait_until_ready(WAIT_S_MAX)
        self._check(bill_count, leavers)
        self._newest_note = f"Shopping {bill_count - 1}"

    def _enter(self, number: int, day: dt.date) -> None:
        """Write a bill or repayment, and for some an edit or an objection."""
        place = self._place
        rng = self._rng
        payer, other = rng.sample(place.members, 2)
        note = f"Shopping {number}"
        if number % 10 == 5:
            place.write(payer, self._bill(payer, note, day, [other.id]) | {"kind": "payment"})
            return
        is_for_all = number % 10 in (0, 3, 6)
        few = [
            other.id,
            *rng.sample([p for p in self._present if p != other.id], rng.randint(1, 5)),
        ]
        bill = self._bill(payer, note, day, self._present if is_for_all else few)
        place.write(payer, bill)
        if number % 20 in (3, 11):
            place.write(payer, bill | {"version": 2, "total": self._total()})
        if number % 20 == 6:
            name = {field: bill[field] for field in ("circle", "payer", "id")}
            place.write(other, {"type": OBJECTION, **name, "objects": True})

    def _bill(
        self, payer: SignedFeed, note: str, day: dt.date, people: Sequence[FeedId]
    ) -> Content:
        return {
            "type": BILL,
            "circle": self._place.key,
            "payer": tag_of(payer.id),
            "id": self._rng.randbytes(8).hex(),
            "version": 1,
            "unit": "EUR",
            "total": self._total(),
            "date": day.isoformat(),
            "shares": {tag_of(person): 1 for person in people},
            "note": note,
        }

    def _total(self) -> str:
        return str(Decimal(self._rng.randrange(500, 30_000)).scaleb(-2))

    def _check(self, bill_count: int, leavers: Sequence[SignedFeed]) -> None:
        """Make sure that the peer counts what was written, so that no figure is too good."""
        circle = {"circle": self._place.key}
        oldest = self.peer.call("market.expenses.list", circle | {"offset": bill_count - 1})
        assert len(oldest) == 1
        settlement = self.peer.call("market.expenses.settle", circle)
        assert set(settlement["leavers"]) == {leaver.id for leaver in leavers}
        assert not settlement["awaited"]
        assert len(settlement["currencies"][0]["balances"]) == len(self._place.members) + 1

    def restart(self, stack: ExitStack) -> None:
        """Start the peer anew, and sign in."""
        self.peer.stop()
        self.peer.start().wait_until_ready(WAIT_S_MAX)
        self._visitor = stack.enter_context(Visitor(self.peer.open_web()))

    def view(self) -> Cost:
        """Request the overview."""
        return self._timed(self._newest_note)

    def view_after_bill(self) -> Cost:
        """Request the overview right after a bill for everybody has been stored."""
        place = self._place
        self._arrivals += 1
        payer = place.members[self._arrivals % 8]
        note = f"Dinner {self._arrivals}"
        bill = self._bill(payer, note, FIRST_DAY + dt.timedelta(DAYS), self._present)
        place.write(payer, bill)
        place.deliver()
        cost = self._timed(note)

        # Otherwise the small circle would soon have twice its bills, which would flatter the ratio.
        place.write(payer, bill | {"version": 2, "total": "0"})
        place.deliver()
        self.peer.wait_until_ready(WAIT_S_MAX)
        self.view()
        return cost

    def _timed(self, note: str) -> Cost:
        before_s = cpu_s(self.peer.pid)
        page = self._visitor.get(expenses_path(self._place.key))
        cost = Cost(page.ms, 1000 * (cpu_s(self.peer.pid) - before_s))
        for expected in (note, self._own_debt(), "Settle up"):
            assert expected.encode() in page.body, f"the overview lacks {expected}"
        return cost

    def _own_debt(self) -> str:
        """Return what the plan has the owner pay, as the overview's headline writes it."""
        settlement = self.peer.call("market.expenses.settle", {"circle": self._place.key})
        payments = settlement["currencies"][0]["payments"]
        debt = sum(Decimal(paid["amount"]) for paid in payments if paid["payer"] == self.peer.feed)
        assert debt, "the owner shares bills, and has paid none"
        return f"{debt:,.2f}".removesuffix(".00")


def compare(
    subject: str, circles: Sequence[Expenses], view: Callable[[Expenses], Cost], rounds: int
) -> Row:
    """Return the costs in both circles and their ratios, with the goal unless it is one try."""
    costs = [[view(circle) for circle in circles] for _ in range(rounds)]
    small, large = map(_typical, zip(*costs, strict=True))
    figures = {
        "small_ms": small.ms,
        "large_ms": large.ms,
        "ratio": large.ms / small.ms,
        "small_cpu_ms": small.cpu_ms,
        "large_cpu_ms": large.cpu_ms,
        "cpu_ratio": ratio(large.cpu_ms, small.cpu_ms),
    }
    goal = f"goal: at most {RATIO_MAX}" if rounds > 1 else ""
    return Row("the overview of expenses", subject, figures, goal)


def _typical(costs: Sequence[Cost]) -> Cost:
    """Return the median time, and the mean CPU time: the system counts that in ticks."""
    times_ms, cpu_times_ms = zip(*costs, strict=True)
    return Cost(statistics.median(times_ms), statistics.mean(cpu_times_ms))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=sized(40, 2))
    rounds = parser.parse_args().rounds
    print_table([machine()])
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        circles = []
        for member_count, bill_count in SIZES:
            peer = LichenPeer(Path(folder, str(member_count)), serving=SERVING)
            stack.callback(peer.start().kill)
            circles.append(Expenses(peer, member_count, bill_count))
        for circle in circles:
            circle.restart(stack)
        print_table(
            [
                compare("the first view after a start", circles, Expenses.view, 1),
                compare("unchanged", circles, Expenses.view, rounds),
                compare("right after one more bill", circles, Expenses.view_after_bill, rounds),
            ]
        )
        small_mib, large_mib = (memory_mib(circle.peer.pid) for circle in circles)
        memory = {"small_mib": small_mib, "large_mib": large_mib}
        print_table([Row("memory", "the peer after these views", memory)])


if __name__ == "__main__":
    main()
