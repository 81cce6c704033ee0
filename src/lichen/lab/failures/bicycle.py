"""A bicycle changes hands without global consensus, and sellers promise one bicycle twice.

The core, the market's messages, their encryption and its rules are real. People are a model: they
answer at once, and each decides from their own log. They live in the community of the acceptance
tests, where even a link between two people who meet has the delay of the internet.

- **Deals** are between friends, with two common friends as witnesses. After agreeing, seller and
  buyer are cut off from everybody else, connect to each other, hand over and pay. Each figure is
  the worst of all deals.
- **The bounds** count who must sign, what they sign, and the time from the handover until both
  know that the deal is done. Who stores the encrypted messages, and what is sent, is shown too,
  and so is the time with agreement and payment. No time includes making the connection.
- **Double promises** are made by a tenth of the people, to two buyers within two friendships of
  them. The seller goes offline and gives each buyer their agreement in turn: first from one feed,
  then from two equally long branches of it, which replication cannot tell apart. Not simulated: a
  missing mark, which warns at once, and two offers of one bicycle, which never warn.

Bitcoin is not simulated. Its hour is six blocks, as advised against fraud by "Verifying Payment" in
devguide/payment_processing.rst of bitcoin-dot-org/developer.bitcoin.org, of ten minutes each
(``nPowTargetSpacing`` in src/kernel/chainparams.cpp of bitcoin/bitcoin). That hour is an
assumption, and it buys a protection against double spending that a deal does not have.
"""

from collections.abc import Callable, Iterator, Sequence
from decimal import Decimal
from itertools import islice
from typing import Any, Final, NamedTuple

import apsw
import orjson
from msgspec.structs import asdict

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
from lichen.feed.message import ChainedMessage, FeedId, MsgId
from lichen.lab.acceptance import community
from lichen.lab.acceptance.harness import Figure, percent, time_until
from lichen.lab.failures.scenario import Chart, Result, Scenario
from lichen.lab.world.peers import START_MS, LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.world import World
from lichen.store.views import FoldRow

BITCOIN_S: Final = 6 * 600.0
PRICE: Final = Amount(Decimal(80), "credit")
LIMIT: Final = Decimal(100)
"""The credit limit: enough for one bicycle, and not for two."""
BICYCLE: Final = offers.OfferTerms("have", "A bicycle", "sell", price=PRICE)
EXPIRES_MS: Final = START_MS + 30 * offers.DAY_MS
DISTANCES: Final = (1, 2, 3, 4)
"""Friendships between two buyers. Both carry the seller's feed, so there are at most four."""
PAUSE_S: Final = 5.0
"""Time enough for a connection to be made, or for a message to reach its carriers."""
WAIT_S: Final = 60.0
"""What has not arrived after so long counts as never arriving."""
ONE_FEED: Final = "one feed: a buyer is not warned"
FORKED: Final = "forked feed: neither is warned"
FORK_CONTINUED: Final = "the same once the seller writes again"
ONE_LEFT: Final = "even then, a buyer is not warned"


class Person:
    """The owner of a peer, who reads and writes the messages of the market."""

    def __init__(self, peer: LabPeer) -> None:
        self.peer = peer
        self.id = peer.id
        self.friends: list[Person] = []
        self._rng = Rng(peer.world.seed, "person", peer.number)
        self._rows: dict[bytes, FoldRow] = {}

    def publish(self, content: Any, readers: Sequence[FeedId] = ()) -> MsgId:
        """Publish a message, encrypted if it has readers."""
        if readers:
            plain = orjson.dumps({**content, "recps": readers})
            draw = self._rng.octets
            box = box1(plain, readers, nonce=draw(24), one_time_secret=draw(32), body_key=draw(32))
            content = orjson.loads(encode_boxed(Boxed(BoxKind.BOX1, box)))
        self.peer.publish(content)
        return self.read(self.id)[-1].key

    def read(self, *feeds: FeedId) -> list[FoldRow]:
        """Return the stored messages of some feeds, decrypted where possible."""
        return [self._open(data) for feed in feeds for data in self.peer.log.feeds.get(feed, ())]

    def _open(self, data: bytes) -> FoldRow:
        if data not in self._rows:
            message = self.peer.world.feed_format.chain_text(data)
            assert isinstance(message, ChainedMessage), "it is stored"
            boxed = parse_boxed(message.content)
            opened = unbox1(boxed.data, curve_keys(self.peer.identity)) if boxed else None
            content = orjson.loads(opened.plain if opened else b"{}" if boxed else message.content)
            self._rows[data] = FoldRow(
                0,
                message.key,
                message.author,
                message.sequence,
                message.timestamp,
                0,
                content,
                content.get("type"),
            )
        return self._rows[data]

    def wait_for(self, other: Person) -> float:
        """Run the world until another person's messages have arrived; return the seconds."""
        count = other.peer.has(other.peer)
        return time_until(self.peer.world, lambda: self.peer.has(other.peer) == count, WAIT_S)

    def balance_of(self, payer: Person) -> Decimal:
        """Return a payer's balance, by their messages and one's own."""
        view = AccountsView()
        db = apsw.Connection(":memory:")
        db.execute(view.schema)
        view.fold(db, [row for row in self.read(self.id, payer.id) if row.type in view.types])
        total = db.execute("SELECT sum(total) FROM market_totals WHERE member = ?", (payer.id,)).get
        db.close()
        return amount_of(total or 0, PRICE.unit).value


class Sale:
    """A buyer's request for an offer, and what follows from it."""

    def __init__(self, offer: MsgId, seller: Person, buyer: Person, *witnesses: Person) -> None:
        self.seller = seller
        self.buyer = buyer
        salt = buyer.peer.rng.octets(16).hex()
        witness_ids = tuple(witness.id for witness in witnesses)
        self.terms = deals.DealTerms(
            offer,
            seller.id,
            buyer.id,
            BICYCLE.title,
            "give",
            salt,
            price=PRICE,
            witnesses=witness_ids,
        )
        self.key = buyer.publish(deals.encode_accept(self.terms), self.terms.people)

    def step(self, person: Person, act: str) -> None:
        """Publish a step. An agreement comes with the public mark on the offer."""
        person.publish(deals.encode_step(act, self.key), self.terms.people)
        if act == "agree":
            person.publish(offers.encode_promise(self.terms.offer, self.seen_by(person).promise))

    def seen_by(self, person: Person) -> Deal:
        """Return the deal according to one person's log."""
        steps = (
            Step(row.key, deals.TYPES[row.type], row.author, row.sequence)
            for row in person.read(*self.terms.people)
            if row.type in deals.TYPES and _member(row, "deal") == self.key
        )
        return settle(Step(self.key, "accept", self.buyer.id), self.terms, steps)

    def wait_until(self, state: str, person: Person) -> float:
        """Run the world until a person sees a state; return the seconds."""
        return time_until(person.peer.world, lambda: self.seen_by(person).state == state, WAIT_S)

    def is_warned(self) -> bool:
        """Return whether the market warns the buyer."""
        key = self.terms.offer
        rows = self.buyer.read(self.seller.id)
        marks = (row for row in rows if row.type == offers.PROMISED)
        offer = offers.Offer(
            **asdict(BICYCLE),
            id=key,
            author=self.seller.id,
            created_ms=START_MS,
            expires_ms=EXPIRES_MS,
            promises=tuple(
                _member(row, "promise") for row in marks if _member(row, "offer") == key
            ),
        )
        is_forked = self.buyer.peer.log.is_forked(self.seller.id)
        return bool(warning_of(self.seen_by(self.buyer), offer, is_forked=is_forked))

    def hand_over_feed(self) -> None:
        """Give the seller's feed to the buyer alone, as in a file."""
        for data in self.seller.peer.log.feeds[self.seller.id]:
            self.buyer.peer.import_message(data)


def _member(row: FoldRow, name: str) -> str:
    return "" if isinstance(row.content, str) else str(row.content.get(name))


def _offer(seller: Person) -> MsgId:
    return seller.publish(offers.encode_offer(BICYCLE, EXPIRES_MS))


def _signed_kb(people: Sequence[Person]) -> float:
    return (
        sum(len(data) for person in people for data in person.peer.log.feeds.get(person.id, ()))
        / 1000
    )


class Purchase(NamedTuple):
    """The measurements of one honest deal."""

    signers: int
    carriers: int
    deal_kb: float
    payment_kb: float
    sent_kb: float
    agreed_s: float
    done_s: float
    total_s: float
    credit_given: float


def _purchase(world: World, people: Sequence[Person]) -> Purchase:
    """Sell a bicycle. Afterwards the buyer tries to pay twice more, beyond the limit."""
    seller, buyer, *witnesses = people
    pair = (seller.id, buyer.id)
    account = seller.publish(accounts.encode_account(PRICE.unit, LIMIT), pair)
    buyer.publish(accounts.encode_limit(account, PRICE.unit, LIMIT), pair)

    def pay(deal: MsgId | None) -> float:
        claim = accounts.encode_entry(account, PRICE.unit, *pair[::-1], PRICE.value, deal=deal)
        entry = buyer.publish(claim, pair)
        took_s = seller.wait_for(buyer)
        fits = is_within_limit(seller.balance_of(buyer), ZERO, PRICE.value, LIMIT)
        seller.publish(accounts.encode_answer(account, PRICE.unit, entry, fits), pair)
        return took_s

    world.run(world.now + PAUSE_S)
    before_kb = _signed_kb(people)
    sent_before = world.byte_count
    offer = _offer(seller)
    buyer.wait_for(seller)
    sale = Sale(offer, *people)
    agreed_s = seller.wait_for(buyer)
    sale.step(seller, "agree")
    agreed_s += sale.wait_until("agreed", buyer)

    for peer in world.peers:
        for party in (seller, buyer) if peer.id not in pair else ():
            world.cut(party.peer, peer)
    world.connect(buyer.peer, seller.peer)
    world.run(world.now + PAUSE_S)
    sale.step(seller, "handover")
    done_s = sale.wait_until("claimed", buyer)
    sale.step(buyer, "receipt")
    done_s += sale.wait_until("done", seller)
    unpaid_kb = _signed_kb(people)
    total_s = agreed_s + done_s + pay(sale.key)
    payment_kb = _signed_kb(people) - unpaid_kb

    world.heal()
    for witness in witnesses:
        sale.wait_until("done", witness)
        sale.step(witness, "seen")
        seller.wait_for(witness)
    world.run(world.now + PAUSE_S)
    signers = len({step.author for step in sale.seen_by(seller).steps})
    carriers = sum(any(peer.has(person.peer) for person in people) for peer in world.peers)
    deal_kb = _signed_kb(people) - before_kb - payment_kb
    sent_kb = (world.byte_count - sent_before) / 1000
    pay(None)
    pay(None)
    credit = -float(seller.balance_of(buyer))
    return Purchase(
        signers, carriers, deal_kb, payment_kb, sent_kb, agreed_s, done_s, total_s, credit
    )


def _neighbours(rng: Rng, people: Sequence[Person]) -> Iterator[list[Person]]:
    """Yield a seller, a friend and two friends of both. Nobody is in two deals."""
    free = set(people)
    for seller in rng.sample(people, len(people)):
        buyer = rng.pick(seller.friends)
        common = [friend for friend in seller.friends if friend in buyer.friends and friend in free]
        if {seller, buyer} <= free and common[1:]:
            group = [seller, buyer, *rng.sample(common, 2)]
            free.difference_update(group)
            yield group


def _distances(start: Person, steps: int) -> dict[Person, int]:
    """Return the distance in friendships from ``start`` to everybody within ``steps``."""
    distances = {start: 0}
    for step in range(1, steps + 1):
        distances = {friend: step for person in distances for friend in person.friends} | distances
    return distances


def _draw_buyers(rng: Rng, near: Sequence[Person], distance: int) -> tuple[Person, Person] | None:
    for first in rng.sample(near, len(near)):
        steps = _distances(first, distance)
        if others := [person for person in near if steps.get(person) == distance]:
            return first, rng.pick(others)
    return None


def _double_promises(world: World, people: Sequence[Person]) -> dict[str, Sequence[float]]:
    """Return the percentages of double promises that go unnoticed, for each of ``DISTANCES``."""
    sellers = world.rng.sample(people, len(people) // 10)
    cases: list[tuple[int, list[Sale]]] = []
    for number, seller in enumerate(sellers):
        distance = DISTANCES[number % len(DISTANCES)]
        near = [person for person in _distances(seller, 2) if person not in sellers]
        buyers = _draw_buyers(world.rng, near, distance) or ()
        offer_ids = (_offer(seller), _offer(seller))
        if buyers:
            cases.append(
                (distance, [Sale(key, seller, buyer) for key in offer_ids for buyer in buyers])
            )
    world.run(world.now + PAUSE_S)

    def unnoticed(first: int, is_noticed: Callable[[Sequence[bool]], bool]) -> list[float]:
        missed: dict[int, list[bool]] = {distance: [] for distance in DISTANCES}
        for distance, sales in cases:
            warned = [sale.is_warned() for sale in sales[first : first + 2]]
            missed[distance].append(not is_noticed(warned))
        return [percent(outcomes) for outcomes in missed.values()]

    for seller in sellers:
        seller.peer.stop()
    for _, sales in cases:
        for sale in sales[:2]:
            sale.step(sale.seller, "agree")
            sale.hand_over_feed()
    world.run(world.now + community.HEAL_S)
    shares: dict[str, Sequence[float]] = {ONE_FEED: unnoticed(0, all)}
    for _, sales in cases:
        seller = sales[0].seller
        length = seller.peer.has(seller.peer)
        for sale in sales[2:]:
            seller.peer.log.restore(seller.id, length)
            sale.step(seller, "agree")
            sale.hand_over_feed()
    world.run(world.now + community.HEAL_S)
    shares[FORKED] = unnoticed(2, any)
    for _, sales in cases:
        _offer(sales[-1].seller)
        sales[-1].hand_over_feed()
    world.run(world.now + community.HEAL_S)
    shares[FORK_CONTINUED] = unnoticed(2, any)
    shares[ONE_LEFT] = unnoticed(2, all)
    return shares


def measure(seed: int, size: int) -> Result:
    """Make an honest deal for every hundred people, and then the double promises."""
    world = community.settle(seed, size, None)
    follows = community.draw_follows(seed, size)
    people = [Person(peer) for peer in world.peers]
    for number, person in enumerate(people):
        mutual = (other for other in sorted(follows[number]) if number in follows.get(other, ()))
        person.friends = [people[other] for other in mutual]
    groups = islice(_neighbours(world.rng, people), max(1, size // 100))
    worst = Purchase(*map(max, zip(*(_purchase(world, group) for group in groups), strict=True)))
    shares = _double_promises(world, people)
    figures = [
        Figure("peers that sign a deal, with two witnesses", "", worst.signers, at_most=5),
        Figure("peers that later store some of its messages", "", worst.carriers),
        Figure("signed for the deal, from offer to witnesses", "kB", worst.deal_kb, at_most=10.0),
        Figure("signed for paying through an account", "kB", worst.payment_kb),
        Figure("sent on all links of the community meanwhile", "kB", worst.sent_kb),
        Figure("request to agreement, through the community", "s", worst.agreed_s),
        Figure(
            "handover to done, cut off from all others",
            "s",
            worst.done_s,
            at_most=1.0,
            rivals={"Bitcoin": BITCOIN_S},
            assumed=("Bitcoin",),
        ),
        Figure(
            "request to payment, in all",
            "s",
            worst.total_s,
            rivals={"Bitcoin": BITCOIN_S},
            assumed=("Bitcoin",),
        ),
        Figure("credit for a buyer who pays thrice", "", worst.credit_given, at_most=float(LIMIT)),
        *(
            Figure(f"{kind}, {distance} apart", "%", share)
            for kind in shares
            for distance, share in zip(DISTANCES, shares[kind], strict=True)
        ),
    ]
    x = [str(distance) for distance in DISTANCES]
    chart = Chart("friendships between the buyers", "double promises unnoticed, %", x, shares)
    return Result(figures, chart)


SCENARIO: Final = Scenario(
    "A bicycle without global consensus",
    measure,
    1_000,
    40,
    terms={
        ONE_LEFT: "after that, one of the two buyers is still not warned",
        "one feed": "promised twice",
        "forked feed": "promised twice on a forked feed",
        "{} apart": "buyers at distance {}",
        "signed for": "messages signed for",
        "request to": "time from request to",
        "handover to done": "time from handover to completion",
    },
)
