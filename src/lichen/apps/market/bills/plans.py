"""Checks a request to split a bill, and decides which shares to enter. It publishes nothing."""

import secrets
from collections.abc import Mapping
from decimal import Decimal

from lichen.apps.market.accounts import actions, content, old_keys
from lichen.apps.market.accounts import queries as accounts
from lichen.apps.market.accounts.rules import ZERO, Account, BillTerms
from lichen.apps.market.accounts.service import as_typed
from lichen.apps.market.accounts.wording import NO_KEY
from lichen.apps.market.amounts import Amount, parse_amount
from lichen.apps.market.bills import queries, rules
from lichen.apps.market.bills.api import Share, Split, SplitBill
from lichen.apps.market.bills.places import Place
from lichen.apps.market.bills.rules import Bill
from lichen.apps.market.checks import check_line, require_amount
from lichen.feed.boxes.hidden import Hidden
from lichen.sdk import ApiError, FeedId, MsgId, Peer
from lichen.words import N_

ID_BYTES = 12


class IdTakenError(ApiError):
    """The id of a request is that of a different bill."""


class Plan(Hidden, frozen=True):
    """What a request comes to."""

    account: Account
    """Its id is empty while it is still to be opened."""
    terms: BillTerms
    people_digest: str
    note: str
    share: Decimal
    earlier: Bill | None
    """What an earlier attempt has entered."""
    corrected: dict[MsgId, Decimal]
    """The present amounts of those shares of ``earlier`` that were corrected."""
    twin: Bill | None
    """The newest equal bill of the last hour, if the request has a new id."""
    asked: list[FeedId]
    """Whose shares are to be entered now."""
    left_out: dict[FeedId, str]
    reserved: dict[FeedId, Decimal]
    """What the owner's open entries already ask of each person."""
    replaced: list[FeedId]
    """Those of ``asked`` whose key a continuation of the account's circle has replaced."""

    def result(self, made: Mapping[FeedId, MsgId]) -> Split:
        """Return the bill, given the entries that were published for ``asked``."""
        earlier = self.earlier.shares if self.earlier else []
        shares = [
            Share(entry.payer, self.corrected.get(entry.id, entry.amount), entry.id)
            for entry in earlier
            if entry.state != "withdrawn"
        ]
        shares += [Share(feed, self.share, made.get(feed)) for feed in self.asked]
        return Split(
            id=self.terms.id,
            account=self.account.id or None,
            unit=self.account.unit,
            total=self.terms.total,
            limit=self.account.lowest_limit,
            shares=shares,
            rest=self.terms.total - sum(each.amount for each in shares),
            left_out=self.left_out,
            is_repeated=self.earlier is not None,
            reserved={f: each for f, each in self.reserved.items() if f in self.left_out},
            replaced=self.replaced,
        )


def new_id() -> str:
    """Return an id for a new bill."""
    return secrets.token_hex(ID_BYTES)


def plan_for(peer: Peer, place: Place, request: SplitBill, now_ms: float) -> Plan:
    """Return the plan for a request. Blocking. Raises ApiError."""
    total = place.read_total(*as_typed("amount", request.amount, request.language))
    note = check_line(request.note.strip(), content.LINE_CHARACTERS_MAX)
    if not note:
        raise ApiError("usage", N_("Say what you paid for."))
    if request.id and not content.BILL_ID.fullmatch(request.id):
        raise ApiError("usage", N_("The id of a bill has up to 64 letters, digits, - and _."))
    account = place.account_for(total.unit) or _unopened(peer, place, total, request)
    people = _people(peer, account, request)
    share = rules.divide(total, len(people))
    if not share:
        raise ApiError("usage", N_("This amount is too small to split among these people."))
    terms = BillTerms(request.id or new_id(), total.value, len(people))
    recent = queries.recent_bills(peer, place.accounts, note, now_ms)
    equal = next((each for each in recent if _is_same(each, place, total, note, people)), None)
    earlier = queries.own_bill(peer, request.id) if request.id else equal
    if earlier and not _is_same(earlier, place, total, note, people):
        raise IdTakenError("refused", N_("You have sent this bill already, with other details."))
    if earlier:
        account = earlier.account
        terms = earlier.terms
    missing = [f for f in people if f != peer.id and not (earlier and earlier.share_of(f))]
    reserved = accounts.reserved_in(peer, account)
    left_out = _left_out(peer, account, missing, share, reserved) if missing else {}
    asked = [feed for feed in missing if feed not in left_out]
    replaced = old_keys.replaced_in_continuations(peer, account)
    return Plan(
        account=account,
        terms=terms,
        people_digest=content.people_digest(people),
        note=note,
        share=share,
        earlier=earlier,
        corrected=queries.corrected_shares(peer, earlier) if earlier else {},
        twin=None if earlier else equal,
        asked=asked,
        left_out=left_out,
        reserved=reserved,
        replaced=[feed for feed in asked if feed in replaced],
    )


def _unopened(peer: Peer, place: Place, total: Amount, request: SplitBill) -> Account:
    limit = rules.proposed_limit(total.value)
    if request.limit:
        text, language = as_typed("limit", request.limit, request.language)
        limit = require_amount(parse_amount(text, language, total.unit), language).value
    return place.unopened(peer.id, total.unit, limit)


def _people(peer: Peer, account: Account, request: SplitBill) -> list[FeedId]:
    named = dict.fromkeys(request.people or rules.usual_people(account))
    others = [feed for feed in named if feed != peer.id]
    people = others if request.without_owner else [peer.id, *others]
    if not {*people} <= {*account.people}:
        raise ApiError("refused", N_("A bill can be split only among the account's people."))
    if not others:
        raise ApiError("usage", N_("Choose at least one other person."))
    if len(people) > content.SHARES_MAX:
        most = content.SHARES_MAX
        raise ApiError("usage", N_("A bill can be split among {most} people.", most=most))
    return people


def _is_same(bill: Bill, place: Place, total: Amount, note: str, people: list[FeedId]) -> bool:
    return (
        any(each.id == bill.account.id for each in place.accounts)
        and bill.account.amount(bill.terms.total) == total
        and bill.shares[0].note == note
        and bill.may_be_among(people)
    )


def _left_out(
    peer: Peer,
    account: Account,
    people: list[FeedId],
    share: Decimal,
    reserved: Mapping[FeedId, Decimal],
) -> dict[FeedId, str]:
    if accounts.lacks_key(peer, account):
        raise ApiError("refused", NO_KEY)
    actions.joined(peer, account, account.lowest_limit)  # so that a dry run is refused alike
    found = {f: rules.obstacle(account, f, reserved.get(f, ZERO), share) for f in people}
    return {feed: why for feed, why in found.items() if why}
