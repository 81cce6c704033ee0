"""A bicycle is bought from a neighbour, in the lab; see docs/reference/figures.md.

The peers run the real core in virtual time. They publish the messages of the market, encrypted, and
each decides from its own log with the market's rules. People answer at once.
"""

import argparse
import random
import sys
from collections.abc import Callable, Sequence
from decimal import Decimal
from itertools import combinations, pairwise, permutations
from math import inf
from typing import Any

import apsw
import msgspec
import orjson

from lichen.apps.market.accounts import content as accounts
from lichen.apps.market.accounts.rules import ZERO, is_within_limit
from lichen.apps.market.accounts.view import AccountsView
from lichen.apps.market.amounts import Amount, amount_of
from lichen.apps.market.deals import content as deals
from lichen.apps.market.deals.rules import Deal, Step, settle
from lichen.apps.market.deals.things import warning_of
from lichen.apps.market.offers import content as offers
from lichen.feed.boxes.curves import curve_keys
from lichen.feed.boxes.private_box import box1, unbox1
from lichen.feed.boxes.texts import Boxed, BoxKind, encode_boxed, parse_boxed
from lichen.feed.message import ChainedMessage, MsgId
from lichen.lab.acceptance.harness import Figure, offer_shuffled, populate, time_until
from lichen.lab.world.peers import START_MS, LabPeer
from lichen.lab.world.world import World
from lichen.store.views import FoldRow

PRICE, LIMIT = Amount(Decimal(80), "credit"), Decimal(100)
BICYCLE = offers.Terms("have", "A bicycle", "sell", price=PRICE)
EXPIRES_MS = START_MS + 30 * offers.DAY_MS
WAIT_S_MAX = 120.0
"""What has not arrived after so long counts as never arriving."""


class Person:
    """The owner of a peer of the lab."""

    def __init__(self, peer: LabPeer) -> None:
        self.peer, self.id = peer, peer.id
        self._rng = random.Random(peer.number)
        self._opened: dict[bytes, FoldRow] = {}

    def publish(self, content: Any, readers: Sequence[Any] = ()) -> MsgId:
        if readers:
            plain, draw = orjson.dumps({**content, "recps": readers}), self._rng.randbytes
            box = box1(plain, readers, nonce=draw(24), one_time_secret=draw(32), body_key=draw(32))
            content = orjson.loads(encode_boxed(Boxed(BoxKind.BOX1, box)))
        self.peer.publish(content)
        return self._row(self.peer.log.feeds[self.id][-1]).key

    def _row(self, data: bytes) -> FoldRow:
        if data not in self._opened:
            one = self.peer.world.feed_format.chain_text(data)
            assert isinstance(one, ChainedMessage)
            boxed = parse_boxed(one.content)
            opened = boxed and unbox1(boxed.data, curve_keys(self.peer.identity))
            content = orjson.loads(opened.plain if opened else b"{}" if boxed else one.content)
            self._opened[data] = FoldRow(
                0, one.key, one.author, one.sequence, one.timestamp, 0, content, content.get("type")
            )
        return self._opened[data]

    def read(self, *types: str) -> list[Any]:
        rows = (self._row(data) for feed in self.peer.log.feeds.values() for data in feed)
        return [row for row in rows if row.type in types or not types]

    def wait(self, is_done: Callable[[], bool]) -> None:
        assert time_until(self.peer.world, is_done, WAIT_S_MAX) < inf, "the scenario is stuck"

    def receive(self, key: MsgId) -> MsgId:
        self.wait(lambda: any(row.key == key for row in self.read()))
        return key

    def deal(self, key: MsgId) -> Deal:
        rows = self.read(*deals.TYPES)
        accept = next(row for row in rows if row.key == key)
        terms = deals.parse_terms(accept.content, accept.feed)
        assert terms is not None
        later = (row for row in rows if row.content.get("deal") == key)
        steps = (Step(row.key, deals.TYPES[row.type], row.feed, row.sequence) for row in later)
        return settle(Step(key, "accept", accept.feed), terms, steps)

    def step(self, act: str, key: MsgId) -> MsgId:
        return self.publish(deals.encode_step(act, key), self.deal(self.receive(key)).terms.people)

    def ask(self, offer: MsgId, seller: "Person", *witnesses: "Person") -> MsgId:
        salt, named = self._rng.randbytes(16).hex(), tuple(each.id for each in witnesses)
        terms = deals.Terms(
            offer, seller.id, self.id, BICYCLE.title, "give", salt, price=PRICE, witnesses=named
        )
        self.receive(offer)
        return self.publish(deals.encode_accept(terms), terms.people)

    def agree(self, key: MsgId) -> MsgId:
        self.step("agree", key)
        deal = self.deal(key)
        return self.publish(offers.encode_promise(deal.terms.offer, deal.promise))

    def marks(self) -> tuple[str, ...]:
        return tuple(row.content["promise"] for row in self.read(offers.PROMISED))

    def is_warned(self, key: MsgId) -> bool:
        deal = self.deal(key)
        offer = offers.Offer(
            **msgspec.structs.asdict(BICYCLE),
            id=deal.terms.offer,
            author=deal.owner,
            created_ms=START_MS,
            expires_ms=EXPIRES_MS,
            promises=self.marks(),
        )
        return warning_of(deal, offer) == "twice"

    def balance_of(self, other: "Person") -> Decimal:
        view, db = AccountsView(), apsw.Connection(":memory:")
        db.execute(view.schema)
        view.fold(db, self.read(*view.types))
        total = db.execute("SELECT sum(total) FROM market_totals WHERE member = ?", (other.id,)).get
        db.close()
        return amount_of(total or 0, PRICE.unit).value


Account = tuple[MsgId, Sequence[str]]
"""Its id and its readers."""


def gather(seed: int, size: int, friends: Sequence[tuple[int, int]]) -> tuple[World, list[Person]]:
    follows: dict[int, set[int]] = {number: set() for number in range(size)}
    for one, other in friends:
        follows[one].add(other)
        follows[other].add(one)
    world = populate(seed, follows, [None] * size)
    for peer in world.peers:
        peer.start()
    return world, [Person(peer) for peer in world.peers]


def link(world: World, *row: Person) -> None:
    for one, other in pairwise(row):
        world.connect(one.peer, other.peer)
    world.run(world.now + 5)


def open_account(first: Person, *others: Person) -> Account:
    readers = [each.id for each in (first, *others)]
    key = first.publish(accounts.encode_account(PRICE.unit, LIMIT), readers)
    for each in others:
        joining = accounts.encode_limit(each.receive(key), PRICE.unit, LIMIT)
        first.receive(each.publish(joining, readers))
    return key, readers


def pay(account: Account, payer: Person, payee: Person, deal: MsgId | None = None) -> None:
    """Pay without checking the limit. The payee confirms only what is within it."""
    key, readers = account
    claim = accounts.encode_entry(key, PRICE.unit, payer.id, payee.id, PRICE.value, deal=deal)
    entry = payee.receive(payer.publish(claim, readers))
    fits = is_within_limit(payee.balance_of(payer), ZERO, PRICE.value, LIMIT)
    payee.publish(accounts.encode_answer(key, PRICE.unit, entry, fits), readers)


def signed_kb(world: World) -> float:
    return sum(len(data) for peer in world.peers for data in peer.log.feeds.get(peer.id, ())) / 1000


def purchase(seed: int, hops: int) -> list[Figure]:
    """Agree over so many links, then hand over and pay while cut off from both witnesses."""
    world, people = gather(seed, 4, list(combinations(range(4), 2)))
    seller, buyer, *witnesses = people
    link(world, seller, *witnesses[: hops - 1], buyer, *witnesses[hops - 1 :])
    account = open_account(seller, buyer)
    world.run(world.now + 5)
    before_kb, sent_before = signed_kb(world), world.byte_count
    deal = buyer.ask(seller.publish(offers.encode_offer(BICYCLE, EXPIRES_MS)), seller, *witnesses)
    asked_at = world.now
    seller.agree(deal)
    buyer.wait(lambda: buyer.deal(deal).state == "agreed")
    agreed_s = world.now - asked_at

    for witness in witnesses:
        world.cut(witness.peer, seller.peer)
        world.cut(witness.peer, buyer.peer)
    link(world, seller, buyer)
    met_at = world.now
    buyer.receive(seller.step("handover", deal))
    buyer.step("receipt", deal)
    seller.wait(lambda: seller.deal(deal).state == buyer.deal(deal).state == "done")
    done_s, unpaid_kb = world.now - met_at, signed_kb(world)
    pay(account, buyer, seller, deal)
    buyer.wait(lambda: buyer.balance_of(seller) == seller.balance_of(seller) == PRICE.value)
    payment_kb = signed_kb(world) - unpaid_kb
    assert not any(each.read("market/handover") for each in witnesses)

    world.heal()
    for witness in witnesses:
        witness.step("seen", deal)
    seller.wait(lambda: len({each.deal(deal) for each in people}) == 1)
    return [
        Figure(f"accept to agree, links: {hops}", "s", agreed_s, 1 if hops == 1 else None),
        Figure("handover to receipt, cut off", "s", done_s, 1),
        Figure("people who sign", "", len({step.author for step in seller.deal(deal).steps}), 5),
        Figure("messages of the deal", "kB", signed_kb(world) - before_kb - payment_kb, 10),
        Figure("messages of the payment", "kB", payment_kb),
        Figure("sent on all links", "kB", (world.byte_count - sent_before) / 1000),
    ]


def overdraft(seed: int, *, is_common: bool) -> list[Figure]:
    """A buyer pays three times at each of two sellers, who do not replicate each other."""
    world, (buyer, *sellers) = gather(seed, 3, [(0, 1), (0, 2)])
    for one, other in permutations(sellers):
        one.peer.block(other.peer)
    link(world, sellers[0], buyer, sellers[1])
    common = open_account(buyer, *sellers) if is_common else None
    for seller in sellers:
        account = common or open_account(buyer, seller)
        for _ in range(3):
            pay(account, buyer, seller)
    losses = [float(each.balance_of(each)) for each in sellers]
    kind = "a common account" if is_common else "two accounts"
    return [
        Figure(f"loss of one seller, {kind}", "credit", max(losses), float(LIMIT)),
        Figure(f"loss of both, {kind}", "credit", sum(losses)),
    ]


def network(seed: int, size: int) -> list[Figure]:
    """A seller promises twice in a community whose peers choose their own connections."""
    world, people = gather(seed, size, list(combinations(range(size), 2)))
    for peer in world.peers:
        offer_shuffled(peer, [each for each in world.peers if each is not peer])
    world.run(30)
    seller, *buyers = people[:3]
    offer = seller.publish(offers.encode_offer(BICYCLE, EXPIRES_MS))
    asked = {buyer: buyer.ask(offer, seller) for buyer in buyers}
    for deal in asked.values():
        seller.agree(deal)
    known_s = time_until(world, lambda: all(len(each.marks()) == 2 for each in people), WAIT_S_MAX)
    assert known_s == inf or all(buyer.is_warned(deal) for buyer, deal in asked.items())
    return [Figure(f"double promise known to all {size}", "s", known_s, 10)]


def distance(seed: int, hops: int) -> list[Figure]:
    """A seller promises to both ends of a row of friends, and avoids the first one afterwards."""
    friends = [*pairwise(range(hops + 2)), (0, hops + 1)]
    world, (seller, *row) = gather(seed, hops + 2, friends)
    link(world, seller, *row, seller)
    offer = seller.publish(offers.encode_offer(BICYCLE, EXPIRES_MS))
    first, second = row[0].ask(offer, seller), row[-1].ask(offer, seller)
    row[0].receive(seller.agree(first))
    world.cut(seller.peer, row[0].peer)
    seller.agree(second)
    world.run(world.now + WAIT_S_MAX)
    unwarned = 2 - row[0].is_warned(first) - row[-1].is_warned(second)
    return [Figure(f"buyers not warned, {hops} hops apart", "of 2", unwarned)]


def measure(seed: int, size: int) -> list[Figure]:
    runs = [purchase(seed, hops) for hops in (1, 2, 3)]
    runs += [overdraft(seed, is_common=each) for each in (False, True)]
    runs += [network(seed, size), *(distance(seed, hops) for hops in range(1, 6))]
    return [figure for run in runs for figure in run]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3])
    parser.add_argument("--network", type=int, default=150, help="peers in the network, 3 or more")
    options = parser.parse_args()
    worst: dict[str, Figure] = {}
    for seed in options.seeds:
        for each in measure(seed, max(3, options.network)):
            worst[each.name] = max(each, worst.get(each.name, each), key=lambda one: one.ours)
    for each in worst.values():
        bound = "" if each.at_most is None else f"at most {each.at_most:g}"
        print(
            f"{each.name:40}{each.ours:8.2f} {each.unit:8}{bound}{'' if each.passes else ' FAILS'}"
        )
    return int(not all(each.passes for each in worst.values()))


if __name__ == "__main__":
    sys.exit(main())
