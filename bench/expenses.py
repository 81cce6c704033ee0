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

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, machine, memory_mib, print_table
from lichen_peer import LichenPeer
from question_pages import SERVING, WAIT_S_MAX, Place
from visitor import Visitor

from lichen.apps.market.app import expenses_path
from lichen.apps.market.expenses.content import BILL, OBJECTION, Content, tag_of
from lichen.feed.circles import MEMBER, READS_BILLS, encode_request
from lichen.feed.message import FeedId
from lichen.lab.corpus.feed import SignedFeed

SIZES = ((10, 30), (200, 2000))
"""The members and bills of the small and the large circle."""
RATIO_MAX = 3
FIRST_DAY = dt.date(2026, 1, 1)
DAYS = 365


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
        place, rng = self._place, self._rng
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
        """Start the peer anew and sign in, which also loads the code that all pages share."""
        self.peer.stop()
        self.peer.start().wait_until_ready(WAIT_S_MAX)
        self._visitor = stack.enter_context(Visitor(self.peer.open_web()))

    def view_ms(self) -> float:
        """Return how long the overview takes."""
        return self._timed(self._newest_note)

    def view_after_bill_ms(self) -> float:
        """Return how long the overview takes right after a bill for everybody has been stored."""
        place = self._place
        self._arrivals += 1
        payer, note = place.members[self._arrivals % 8], f"Dinner {self._arrivals}"
        bill = self._bill(payer, note, FIRST_DAY + dt.timedelta(DAYS), self._present)
        place.write(payer, bill)
        place.deliver()
        view_ms = self._timed(note)

        # Otherwise the small circle would soon have twice its bills, which would flatter the ratio.
        place.write(payer, bill | {"version": 2, "total": "0"})
        place.deliver()
        self.peer.wait_until_ready(WAIT_S_MAX)
        self.view_ms()
        return view_ms

    def _timed(self, note: str) -> float:
        page = self._visitor.get(expenses_path(self._place.key))
        assert note.encode() in page.body, f"the overview lacks {note}"
        return page.ms


def compare(
    subject: str, circles: Sequence[Expenses], view_ms: Callable[[Expenses], float], rounds: int
) -> Row:
    """Return the median times of both circles and their ratio, with a goal unless it is one try."""
    times_ms = [[view_ms(circle) for circle in circles] for _ in range(rounds)]
    small_ms, large_ms = map(statistics.median, zip(*times_ms, strict=True))
    figures = {"small_ms": small_ms, "large_ms": large_ms, "ratio": large_ms / small_ms}
    goal = f"goal: at most {RATIO_MAX}" if rounds > 1 else ""
    return Row("the overview of expenses", subject, figures, goal)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=40)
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
                compare("the first view after a start", circles, Expenses.view_ms, 1),
                compare("unchanged", circles, Expenses.view_ms, rounds),
                compare("right after one more bill", circles, Expenses.view_after_bill_ms, rounds),
            ]
        )
        small_mib, large_mib = (memory_mib(circle.peer.pid) for circle in circles)
        memory = {"small_mib": small_mib, "large_mib": large_mib}
        print_table([Row("memory", "the peer after these views", memory)])


if __name__ == "__main__":
    main()
