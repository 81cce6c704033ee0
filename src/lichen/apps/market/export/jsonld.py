"""Offers, deals, accounts and expenses as JSON-LD in the terms of Value Flows 1.0.

Value Flows is a vocabulary for economic data, which other programs can read. ``service.py`` serves
``encode_graph`` as ``market.jsonld``; docs/reference/messages.md describes the file.

    an offer or need                  a Proposal that publishes an Intent
    a deal about one                  an Agreement, with Commitments and EconomicEvents
    a mutual credit account           a ResourceSpecification, with a resource for each balance
    an entry, which is a payment      an EconomicEvent between two balances
    a bill                            an Agreement that realizes the events of its shares
    a circle's expenses (a ``Book``)  like one account for each currency

Of deals and accounts, only what both sides have signed becomes an agreement or an economic event.
Of expenses, only the shares that count do. The file contains its context and every node that it
refers to, so it can be read without a network.

An event in an account or in expenses moves credit, not cash: it lowers its provider's balance and
raises its receiver's. So whoever has paid money is the receiver.
"""

from collections.abc import Iterator, Mapping
from decimal import Decimal
from typing import NamedTuple

import orjson

from lichen.apps.market.accounts.queries import all_entries, history_of
from lichen.apps.market.accounts.rules import Account, Entry
from lichen.apps.market.amounts import Amount, encode_value
from lichen.apps.market.deals.rules import Deal
from lichen.apps.market.deals.things import MODE_ACTIONS, ONE, events_of, mode_of
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.queries import value_of
from lichen.apps.market.export.expenses import bill_uri, currency_uri, kind_of, share_uris
from lichen.apps.market.export.formats import Records
from lichen.apps.market.offers.content import Offer
from lichen.apps.market.units import UNITS
from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId, MsgId
from lichen.feed.uris import to_uri
from lichen.people.rules import believable_ms
from lichen.sdk.web import segment_of

Node = dict[str, JsonValue]
VF = "https://w3id.org/valueflows/ont/vf#"
_OM2 = "http://www.ontology-of-units-of-measure.org/resource/om-2/"
"""The Ontology of Units of Measure, by which Value Flows identifies units."""
_CONTROLS = {code: f"\\u{code:04x}" for code in range(0x7F, 0xA0)}
"""Escapes for DEL and the C1 controls. JSON allows them bare, but a terminal would obey them."""
# Tells a reader of JSON-LD which strings are terms of the vocabulary, links, numbers or times.
_TERMS_BY_TYPE = {
    "@vocab": "action purpose",
    "@id": """provider receiver primaryAccountable hasUnit conformsTo resourceConformsTo
        resourceInventoriedAs toResourceInventoriedAs satisfies fulfills corrects
        reciprocalRealizationOf""",
    "xsd:decimal": "hasNumericalValue",
    "xsd:dateTimeStamp": "created due hasBeginning hasEnd hasPointInTime",
    "xsd:anyURI": "image omUnitIdentifier",
}
_CONTEXT = {
    "@vocab": VF,
    "xsd": "http://www.w3.org/2001/XMLSchema#",
    **{term: {"@type": kind} for kind, terms in _TERMS_BY_TYPE.items() for term in terms.split()},
}
_EXPENSE_NOTES = {
    "bill": "A share of a bill",
    "refund": "A share of a refund",
    "payment": "A repayment",
    "waiver": "A forgiven debt",
}
"""Each kind of expense is a ``transfer`` of credit, so only this note tells them apart."""


class _Bill(NamedTuple):
    """A bill in an account: one of its confirmed shares, and links to the events of all of them."""

    share: Entry
    events: list[JsonValue]


def encode_graph(records: Records) -> Iterator[str]:
    """Yield the document, one node per line."""
    yield f'{{"@context":{orjson.dumps(_CONTEXT).decode()},\n"@graph":['
    for index, node in enumerate(_Graph(records).nodes()):
        yield (",\n" if index else "\n") + orjson.dumps(node).decode().translate(_CONTROLS)
    yield "\n]}\n"


def _node(kind: str, uri: str = "", **members: JsonValue) -> Node:
    """Return a node of the type ``kind``, without members that are None or an empty text.

    So an empty ``uri`` gives a node without an id, and an empty ``kind`` members to merge into
    another.
    """
    node: Node = {"@id": uri, "@type": kind, **members}
    return {name: value for name, value in node.items() if value not in ("", None)}


def _balance_uri(account: Account, feed: FeedId) -> str:
    return f"{to_uri(account.id)}#{to_uri(feed)}"


class _Graph:
    """Builds nodes, and collects the people and units that they refer to."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._agreed = {deal.id: deal for deal in records.deals if deal.step("agree")}
        self._people: set[FeedId] = set()
        self._units: set[str] = set()

    def nodes(self) -> Iterator[Node]:
        """Yield all nodes. People and units come last, once the others have named them."""
        yield from map(self._proposal, self._records.offers.values())
        yield from map(self._agreement, self._agreed.values())
        for account in self._records.accounts:
            yield from self._account(account)
        for book in self._records.books:
            for currency in sorted(book.ledger.units):
                yield from self._currency(book, currency)
            for bill in book.ledger.newest_first:
                yield from self._expense(book, bill)
        for circle_id, name in sorted(self._records.circles.items()):
            yield _node("Organization", to_uri(circle_id), name=name, note="A private circle")
        for feed in sorted(self._people):
            name = self._records.names.get(feed) or self._records.member_names.get(feed, "")
            yield _node("Person", to_uri(feed), name=name)
        for code in sorted(self._units):
            unit = UNITS.get(code)
            label, om2 = (unit.label, unit.om2 and _OM2 + unit.om2) if unit else (code, "")
            # "_:" makes an id that is valid only within this file.
            yield _node("Unit", f"_:{code}", label=label, symbol=code, omUnitIdentifier=om2)

    def _proposal(self, offer: Offer) -> Node:
        uri = to_uri(offer.id)
        is_offer = offer.side == "have"
        giver, taker = (offer.author, None) if is_offer else (None, offer.author)
        intent = _node(
            "Intent",
            f"{uri}#intent",
            name=offer.title,
            note=offer.text,
            # The picture of a private circle's offer is encrypted.
            image=to_uri(offer.image) if offer.image and not offer.group else None,
            resourceClassifiedAs=offer.kind,
            hasBeginning=self._iso_time(offer.from_ms),
            finished=offer.state == "closed",
        )
        price = _node("Intent", f"{uri}#price") | self._flow("give", taker, giver, offer.price)
        return _node(
            "Proposal",
            uri,
            purpose="offer" if is_offer else "request",
            created=self._iso_time(offer.created_ms),
            hasEnd=self._iso_time(offer.expires_ms),
            eligibleLocation=_node("SpatialThing", name=offer.area) if offer.area else None,
            publishes=intent | self._flow(mode_of(offer), giver, taker, offer.quantity),
            reciprocal=price if offer.price else None,
        )

    def _agreement(self, deal: Deal) -> Node:
        """Return the agreement of a deal.

        Each *leg*, the handover and for a loan the return, is a commitment. It also has an event
        once it is confirmed; ``events_of`` lists those in the same order.
        """
        uri = to_uri(deal.id)
        terms = deal.terms
        events = events_of(deal)
        times = {step.key: self._iso_time(step.at_ms) for step in deal.steps}
        legs = [("handover", terms.giver, terms.taker)]
        if terms.mode == "lend":
            legs.append(("return", terms.taker, terms.giver))
        promised: list[JsonValue] = []
        happened: list[JsonValue] = []
        for index, (leg, provider, receiver) in enumerate(legs):
            flow = self._flow(terms.mode, provider, receiver, terms.quantity or ONE)
            promise = _node("Commitment", f"{uri}#{leg}", finished=deal.is_over) | flow
            if index == 0 and terms.offer in self._records.offers:
                promise["satisfies"] = f"{to_uri(terms.offer)}#intent"
            # The due date is that of a loan's return, and otherwise that of the handover.
            if index == len(legs) - 1 and deal.due:
                promise["due"] = f"{deal.due}T23:59:59Z"
            if index < len(events):
                step_id = MsgId(events[index].id)
                promise["finished"] = True
                event = _node("EconomicEvent", to_uri(step_id), hasPointInTime=times[step_id])
                happened.append(event | flow | {"fulfills": promise["@id"]})
            promised.append(promise)
        # The state of a deal does not say whether its price is paid, so ``finished`` is omitted
        # unless it is cancelled.
        price = _node("Commitment", f"{uri}#price", finished=deal.state == "cancelled" or None)
        price |= self._flow("give", terms.taker, terms.giver, terms.price)
        return _node(
            "Agreement",
            uri,
            name=terms.title,
            created=next(times[step.key] for step in deal.steps if step.act == "agree"),
            stipulates=promised,
            stipulatesReciprocal=price if terms.price else None,
            realizes=happened,
        )

    def _account(self, account: Account) -> Iterator[Node]:
        """Yield an account, the events of its confirmed entries, its bills, and its balances."""
        uri = to_uri(account.id)
        name = account.name or account.unit
        yield _node("ResourceSpecification", uri, name=name, mediumOfExchange=True)
        # Summed here, so that the file is consistent even if entries arrive during the export.
        balances = dict.fromkeys(account.balances, Decimal(0))
        bills: dict[str, _Bill] = {}
        for entry in all_entries(self._records.peer, account):
            if entry.state == "confirmed":
                for feed in (entry.payer, entry.payee):
                    # A member's new key may have taken over the balance of the key that signed.
                    holder = account.holder_of(feed)
                    balances[holder] = balances.get(holder, 0) + entry.change_for(feed)
                first = self._corrected_payment(entry)
                yield self._payment(account, entry, first)
                # The correction of a share belongs to the share's bill too.
                if first.bill:
                    agreement_uri = f"{uri}#bill/{segment_of(first.author)}/{first.bill.id}"
                    bills.setdefault(agreement_uri, _Bill(first, [])).events.append(
                        {"@id": to_uri(entry.id)}
                    )
        for agreement_uri, (share, events) in bills.items():
            created = self._iso_time(share.at_ms)
            yield _node(
                "Agreement", agreement_uri, name=share.note, created=created, realizes=events
            )
        amounts = {feed: account.amount(balance) for feed, balance in balances.items()}
        yield from self._balances(uri, f"{uri}#", account.circle, amounts)

    def _currency(self, book: Book, unit: str) -> Iterator[Node]:
        """Yield a circle's expenses in one currency as an account, without the events."""
        uri = currency_uri(book, unit)
        name = f"{book.home.name}: expenses in {unit}"
        yield _node("ResourceSpecification", uri, name=name, mediumOfExchange=True)
        balances = book.ledger.balances(unit)
        amounts = {
            person: Amount(value_of(balances.get(person, 0), unit), unit)
            for person in book.roster.person_by_key.values()
        }
        yield from self._balances(uri, f"{uri}/", book.id, amounts)

    def _balances(
        self,
        specification: str,
        id_prefix: str,
        circle: MsgId | None,
        amounts: Mapping[FeedId, Amount],
    ) -> Iterator[Node]:
        """Yield a resource for each person's balance, and for a circle one that has them all.

        ``specification`` is the id of the account or currency, and ``id_prefix`` begins the
        resources' ids.
        """
        uris = {feed: id_prefix + to_uri(feed) for feed in sorted(amounts)}
        if circle and circle in self._records.circles:
            # People remain provider and receiver, since a circle signs nothing.
            yield _node(
                "EconomicResource",
                f"{id_prefix}balances",
                conformsTo=specification,
                primaryAccountable=to_uri(circle),
                contains=[{"@id": uri} for uri in uris.values()],
            )
        for feed, uri in uris.items():
            yield _node(
                "EconomicResource",
                uri,
                conformsTo=specification,
                primaryAccountable=self._person(feed),
                accountingQuantity=self._measure(amounts[feed]),
            )

    def _expense(self, book: Book, bill: Bill) -> Iterator[Node]:
        """Yield an event for each counted share of a bill and, if there is any, their agreement."""
        terms = bill.terms
        currency = currency_uri(book, terms.unit)
        note = _EXPENSE_NOTES[kind_of(book, bill)]
        uris = share_uris(book, bill)
        for person, share in bill.counted.items():
            # Only a correction may have a negative quantity, so a refund goes the other way.
            provider, receiver = (person, bill.payer) if share > 0 else (bill.payer, person)
            event = _node(
                "EconomicEvent",
                uris[person],
                note=note,
                # A bill has only a day. Noon in UTC falls on that day in most time zones.
                hasPointInTime=f"{terms.date}T12:00:00Z",
                resourceConformsTo=currency,
                resourceInventoriedAs=f"{currency}/{to_uri(provider)}",
                toResourceInventoriedAs=f"{currency}/{to_uri(receiver)}",
            )
            amount = Amount(value_of(abs(share), terms.unit), terms.unit)
            yield event | self._flow("give", provider, receiver, amount)
        if uris:
            yield _node(
                "Agreement",
                bill_uri(book, bill),
                name=terms.note,
                created=self._iso_time(
                    believable_ms(bill.first.claimed_ms, bill.first.received_ms)
                ),
                realizes=[{"@id": uri} for uri in uris.values()],
            )

    def _corrected_payment(self, entry: Entry) -> Entry:
        """Return the confirmed payment that an entry corrects, or else the entry."""
        first = history_of(self._records.peer, entry)[0] if entry.corrects else entry
        return first if first.state == "confirmed" else entry

    def _payment(self, account: Account, entry: Entry, first: Entry) -> Node:
        """Return the event of an entry.

        ``first`` is the payment that it corrects, or the entry itself.

        A correction gets the direction of its payment, so its quantity is negative if it lowers
        that.
        """
        event = _node(
            "EconomicEvent",
            to_uri(entry.id),
            note=entry.note,
            hasPointInTime=self._iso_time(entry.at_ms),
            resourceConformsTo=to_uri(account.id),
            resourceInventoriedAs=_balance_uri(account, account.holder_of(first.payer)),
            toResourceInventoriedAs=_balance_uri(account, account.holder_of(first.payee)),
            corrects=None if first.id == entry.id else to_uri(first.id),
        )
        deal = self._agreed.get(first.deal) if first.deal else None
        # An entry pays a deal's price only if it goes from the taker to the giver.
        if deal and (deal.terms.taker, deal.terms.giver) == (first.payer, first.payee):
            event["reciprocalRealizationOf"] = to_uri(deal.id)
            if deal.terms.price:
                event["fulfills"] = f"{to_uri(deal.id)}#price"
        amount = account.amount(entry.change_for(first.payee))
        return event | self._flow("give", first.payer, first.payee, amount)

    def _flow(
        self, mode: str, provider: FeedId | None, receiver: FeedId | None, amount: Amount | None
    ) -> Node:
        """Return the members that intents, commitments and events share.

        ``mode`` is "give", "lend" or "help". An offer does not know its other person, who is then
        None.
        """
        return _node(
            "",
            action=MODE_ACTIONS[mode],
            provider=provider and self._person(provider),
            receiver=receiver and self._person(receiver),
            resourceQuantity=self._measure(amount) if amount else None,
        )

    def _person(self, feed: FeedId) -> str:
        """Return a person's URI, and remember to yield their node."""
        self._people.add(feed)
        return to_uri(feed)

    def _measure(self, amount: Amount) -> Node:
        self._units.add(amount.unit)
        value = encode_value(amount.value)
        return _node("Measure", hasNumericalValue=value, hasUnit=f"_:{amount.unit}")

    def _iso_time(self, claimed_ms: float | None) -> str:
        """Return a time in ISO 8601; without one, an empty text, which ``_node`` omits."""
        return self._records.words.iso(claimed_ms / 1000) if claimed_ms else ""
