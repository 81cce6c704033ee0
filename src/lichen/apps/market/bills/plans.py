"""Checks a request to split a bill, and decides which shares to enter. It publishes nothing.

The *owner* (this peer's user) has paid the bill. Each other person's equal *share* becomes an entry
in an account, and the owner bears the rest. ``actions.split`` publishes the ``Plan``, or returns it
as a dry run. A ``Place`` is the account or the circle that the request names.

A request may repeat an interrupted one, so a plan has only the shares that are still missing. The
*earlier* attempt is the owner's bill with the request's id or, for a request without an id, an
equal bill of the last hour. If the id is new, such an equal bill is a *twin*, about which the form
asks.

Whoever has declined the account, or would owe more than its limit, is *left out*. The shares of the
others stay the same.
"""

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
"""The random bytes of a bill's id, which has twice as many hexadecimal digits."""


class IdTakenError(ApiError):
    """The id of a request is that of a different bill."""


class Plan(Hidden, frozen=True):
    """What has to be published for a request, and what an earlier attempt has published."""

    account: Account
    """The account that takes the shares. Its id is empty if it has yet to be opened."""
    terms: BillTerms
    people_digest: str
    """A hash of all who share the bill, including those left out. Each share carries it."""
    note: str
    share: Decimal
    """The amount of one share, rounded down."""
    earlier: Bill | None
    """What an earlier attempt has entered."""
    corrected: dict[MsgId, Decimal]
    """The present amounts of those shares of ``earlier`` that were corrected."""
    twin: Bill | None
    """The newest equal bill of the last hour, if the request has a new id."""
    asked: list[FeedId]
    """Whose shares are to be entered now."""
    left_out: dict[FeedId, str]
    """Who gets no share, each with ``rules.OVER_LIMIT`` or ``rules.DECLINED``."""
    reserved: dict[FeedId, Decimal]
    """What the owner's open entries already ask of each person. It counts towards the limit."""
    replaced: list[FeedId]
    """Those of ``asked`` who have a new key in a later circle that continues the account's.

    Only their old key can confirm a share, so the owner is warned.
    """

    def result(self, entry_ids: Mapping[FeedId, MsgId]) -> Split:
        """Return the API's result, given the entries that were published for ``asked``.

        In a dry run ``entry_ids`` is empty.
        """
        earlier = self.earlier.shares if self.earlier else []
        shares = [
            Share(entry.payer, self.corrected.get(entry.id, entry.amount), entry.id)
            for entry in earlier
            if entry.state != "withdrawn"
        ]
        shares += [Share(feed, self.share, entry_ids.get(feed)) for feed in self.asked]
        return Split(
            id=self.terms.id,
            account=self.account.id or None,
            unit=self.account.unit,
            total=self.terms.total,
            limit=self.account.lowest_limit,
            shares=shares,
            rest=self.terms.total - sum(share.amount for share in shares),
            left_out=self.left_out,
            is_repeated=self.earlier is not None,
            reserved={
                feed: amount for feed, amount in self.reserved.items() if feed in self.left_out
            },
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
    account = place.account_for(total.unit) or _unopened_account(peer, place, total, request)
    people = _sharers(peer, account, request)
    share = rules.divide(total, len(people))
    if not share:
        raise ApiError("usage", N_("This amount is too small to split among these people."))
    terms = BillTerms(request.id or new_id(), total.value, len(people))
    recent = queries.recent_bills(peer, place.accounts, note, now_ms)
    equal = next((bill for bill in recent if _is_same_bill(bill, place, total, note, people)), None)
    earlier = queries.own_bill(peer, request.id) if request.id else equal
    if earlier and not _is_same_bill(earlier, place, total, note, people):
        raise IdTakenError("refused", N_("You have sent this bill already, with other details."))
    # The missing shares must join the same account and bill id as the earlier ones.
    if earlier:
        account = earlier.account
        terms = earlier.terms
    # A withdrawn share is not missing, so repeating a request does not bring it back.
    others = [feed for feed in people if feed != peer.id]
    missing = [feed for feed in others if not (earlier and earlier.share_of(feed))]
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


def _unopened_account(peer: Peer, place: Place, total: Amount, request: SplitBill) -> Account:
    """Return the account that the bill would open, with the requested or a default limit."""
    limit = rules.proposed_limit(total.value)
    if request.limit:
        text, language = as_typed("limit", request.limit, request.language)
        limit = require_amount(parse_amount(text, language, total.unit), language).value
    return place.unopened(peer.id, total.unit, limit)


def _sharers(peer: Peer, account: Account, request: SplitBill) -> list[FeedId]:
    """Return everybody among whom the total is divided, which usually includes the owner."""
    requested = dict.fromkeys(request.people or rules.usual_people(account))
    others = [feed for feed in requested if feed != peer.id]
    people = others if request.without_owner else [peer.id, *others]
    if not {*people} <= {*account.people}:
        raise ApiError("refused", N_("A bill can be split only among the account's people."))
    if not others:
        raise ApiError("usage", N_("Choose at least one other person."))
    if len(people) > content.SHARES_MAX:
        most = content.SHARES_MAX
        raise ApiError("usage", N_("A bill can be split among {most} people.", most=most))
    return people


def _is_same_bill(bill: Bill, place: Place, total: Amount, note: str, people: list[FeedId]) -> bool:
    """Return whether a stored bill has this place, total, note and people."""
    return (
        any(account.id == bill.account.id for account in place.accounts)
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
    """Return which of ``people`` cannot be asked for a share, and why.

    Raises ApiError if the owner can enter no share at all: they lack the group's newest key, or
    cannot join the account.
    """
    if accounts.lacks_key(peer, account):
        raise ApiError("refused", NO_KEY)
    # Called only for its refusals, so that a dry run is refused like the real one.
    actions.with_owner_joined(peer, account, account.lowest_limit)
    obstacles = {
        feed: rules.obstacle(account, feed, reserved.get(feed, ZERO), share) for feed in people
    }
    return {feed: obstacle for feed, obstacle in obstacles.items() if obstacle}
