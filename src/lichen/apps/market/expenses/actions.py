"""Entering, editing, deleting and disputing a bill. These functions raise ApiError.

They serve both the methods (``service.py``) and the pages. Each of the four actions takes the lock,
opens the *book* (a circle's bills and members), builds unsigned messages called *drafts*, and has
``signing.py`` publish them. The *owner* is this peer's user.

A bill is changed by publishing another *version*, which can also name another payer. The payer's
highest version counts, or else anybody's highest. Repayments and *waivers* (forgiven debts) are
bills too, which ``payments.py`` enters. A *leaver* has left the circle and might not see new bills.
A *twin* is an existing bill that looks like the one being entered.

A request that was carried out before publishes nothing, and returns the bill with ``is_repeated``.
So a second tap, or a form that a browser's outbox sends again, charges nobody twice. ``create``
recognises a repeat by ``request.id``.
"""

import asyncio
import secrets
from collections.abc import Sequence

from msgspec.structs import replace

from lichen.apps.market.amounts import Amount
from lichen.apps.market.expenses import api, books, queries, signing, terms, wording
from lichen.apps.market.expenses.bills import Bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import (
    BillName,
    Message,
    Objection,
    Tag,
    Terms,
    Version,
    is_bill_id,
    tag_of,
)
from lichen.apps.market.members import names_in
from lichen.sdk import ApiError, FeedId, Peer
from lichen.words import N_, words_for


class DuplicateError(ApiError):
    """A new bill or payment looks like the entered ``twin``, and needs ``allow_duplicate``."""

    def __init__(self, message: str, twin: api.BillSummary) -> None:
        super().__init__("refused", message, N_("Enter it again only if there were two."))
        self.twin = twin


class IdTakenError(ApiError):
    """The id of a new bill already belongs to a bill that was entered with other terms."""

    def __init__(self) -> None:
        super().__init__("refused", N_("Another bill was entered with this id."))


class ChangedMeanwhileError(ApiError):
    """A change was meant for another version of the bill than the one that counts."""

    def __init__(self) -> None:
        hint = N_("Look at the bill again, and repeat your change if it is still needed.")
        super().__init__("refused", N_("This bill has been changed meanwhile."), hint)


def new_id() -> str:
    """Return a random id for a new bill."""
    return secrets.token_hex(8)


async def create(peer: Peer, request: api.CreateBill, now_ms: float) -> api.BillDetails:
    """Enter a bill, and post its card in the chat. A dry run only returns the result."""
    if request.id and not is_bill_id(request.id):
        raise ApiError("usage", N_("An id has up to 32 letters, digits, - and _."))
    async with signing.locked(peer):
        book = await books.open_book(peer, request.circle)
        await signing.check_member(peer, book)
        # ``check_member`` lets a leaver settle up, edit and object. New bills are for members.
        if peer.id not in book.roster.present:
            raise ApiError("refused", wording.HAS_LEFT)
        payer = terms.person_of(book, request.payer or peer.id)
        total = terms.read_money(request.amount, request.language, terms.usual_currency(book))
        weights = terms.read_weights(book, request, total)
        new_terms = Terms(
            unit=total.unit,
            total=terms.encode_total(total),
            date=terms.read_date(request.date, now_ms),
            weights=weights or dict.fromkeys(map(tag_of, book.roster.present), 1),
            note=terms.read_note(request.note),
        )
        name = BillName(tag_of(payer), request.id or new_id())
        if earlier := book.ledger.bills.get(name):
            # A repeat matches the first version, whatever was edited later. Defaults are not
            # compared, since they may have changed: it is another day, or somebody has joined.
            first = earlier.first.terms
            date = new_terms.date if request.date else first.date
            if first != replace(new_terms, date=date, weights=weights or first.weights):
                raise IdTakenError
            return await result_of_repeat(book, earlier)

        draft = signing.draft_version(peer, book, name, new_terms, now_ms)
        await signing.check(peer, book, [draft])
        twin = None if request.allow_duplicate else twin_of(book, payer, new_terms)
        if request.dry_run:
            return await result_of_dry_run(book, draft, twin)
        if twin:
            reason = N_("A bill with the same payer, amount and date is entered already.")
            raise DuplicateError(reason, queries.summary_of(book, twin))
        details = await publish_drafts(peer, book, [draft])
        text = words_for(request.language).translate(wording.announcement(new_terms.note))
        await signing.announce(peer, book, text, details.key)
        return details


async def edit(peer: Peer, request: api.EditBill, now_ms: float) -> api.BillDetails:
    """Publish a new version of a bill. Editing a deleted bill brings it back."""
    async with signing.locked(peer):
        book, bill = await books.open_bill(peer, request.bill)
        await signing.check_member(peer, book)
        if not may_edit(peer, book, bill):
            raise await _refusal_to_edit(peer, book, bill)
        new_terms = _edited_terms(book, bill, request, now_ms)
        # This comes before the check of the version, which a repeated request would fail.
        if bill.terms == new_terms:
            return await result_of_repeat(book, bill)

        _check_version(bill, request.version)
        draft = signing.draft_version(peer, book, bill.name, new_terms, now_ms)
        await signing.check(peer, book, [draft])
        if request.dry_run:
            return await result_of_dry_run(book, draft)
        return await publish_drafts(peer, book, [draft])


async def remove(peer: Peer, request: api.RemoveBill, now_ms: float) -> api.BillDetails:
    """Delete a bill, by publishing a version whose total is zero."""
    async with signing.locked(peer):
        book, bill = await books.open_bill(peer, request.bill)
        if bill.is_deleted:
            return await result_of_repeat(book, bill)
        await signing.check_member(peer, book)
        if not may_edit(peer, book, bill):
            raise await _refusal_to_edit(peer, book, bill)
        _check_version(bill, request.version)
        deletion = draft_deletion(peer, book, bill, now_ms)
        await signing.check(peer, book, [deletion])
        return await publish_drafts(peer, book, [deletion])


async def dispute(peer: Peer, request: api.DisputeBill, now_ms: float) -> api.BillDetails:
    """Object to the owner's share or to a leaver's, or take such an objection back.

    The payer bears a disputed share. If the payer objects, no share counts.
    """
    async with signing.locked(peer):
        book, bill = await books.open_bill(peer, request.bill)
        await signing.check_member(peer, book)
        person = terms.person_of(book, request.leaver or peer.id)
        note = terms.read_note(request.note)
        own_objection = bill.objection_by(peer.id, person)
        if request.take_back:
            is_done = own_objection is None
        else:
            # Objecting again with another note publishes that note.
            is_done = own_objection is not None and note in ("", own_objection.note)
        objectors = [standing.speaker for standing in bill.objections if standing.person == person]
        # Any member can object for a leaver, and each can take back only their own objection.
        if request.take_back and own_objection is None and objectors:
            names = await names_in(peer, book.home.id, objectors)
            reason = N_("Only {name} can take this objection back.", name=names[objectors[0]])
            raise ApiError("refused", reason)
        if is_done:
            return await result_of_repeat(book, bill)
        if not request.take_back:
            _check_objection(peer, book, bill, person)
        objection = Objection(
            **signing.envelope(peer, now_ms),
            name=bill.name,
            objects=not request.take_back,
            for_leaver=None if person == peer.id else tag_of(person),
            note=note,
        )
        return await publish_drafts(peer, book, [objection])


def may_edit(peer: Peer, book: Book, bill: Bill) -> bool:
    """Return whether the owner may write a version of a bill, and that version would count.

    Once the payer has written a version (``is_by_payer``), nobody else's edit counts.
    """
    # The "payer" of a waiver is the debtor, who must not forgive themselves more.
    if bill.terms.kind == "waiver":
        return peer.id == queries.payee_of(bill, book) and not bill.is_by_payer
    # The recipient's entry of a repayment can count although the payer has deleted their own.
    wrote_current = book.roster.person_by_key[bill.current.author] == peer.id
    return bill.payer == peer.id or not bill.is_by_payer or wrote_current


def may_object_for(book: Book, bill: Bill, person: FeedId) -> bool:
    """Return whether the owner may object for a person: somebody else who left, and owes a share.

    A leaver's share of a refund is negative, so an objection would take money from them.
    """
    owes = person != bill.payer and bill.shares.get(person, 0) > 0
    return owes and person != book.owner and person not in book.roster.present


def draft_deletion(peer: Peer, book: Book, bill: Bill, now_ms: float) -> Version:
    """Return the unsigned version that deletes a bill: the same terms with a total of zero."""
    deletion = signing.draft_version(peer, book, bill.name, replace(bill.terms, total="0"), now_ms)
    recipient = book.roster.person_by_tag.get(bill.terms.recipient or "")
    if recipient is None:
        return deletion
    return replace(deletion, seen=bill.highest_number_by(recipient, book.roster))


def twin_of(book: Book, payer: FeedId, new_terms: Terms) -> Bill | None:
    """Return a bill with the same payer, total and date as a new one; None if there is none."""
    return next((bill for bill in book.ledger.paid_by(payer) if is_twin(bill, new_terms)), None)


def is_twin(bill: Bill, new_terms: Terms) -> bool:
    """Return whether ``bill`` is an ordinary bill with the total and date of ``new_terms``.

    The caller compares the payers. The note and the shares may differ.
    """
    old = bill.terms
    is_same_day = (old.kind, old.unit, old.date) == ("bill", new_terms.unit, new_terms.date)
    return is_same_day and old.value == new_terms.value


async def result_of_repeat(book: Book, bill: Bill) -> api.BillDetails:
    """Return the result of a request that had been carried out before."""
    return replace(await asyncio.to_thread(queries.details_of, book, bill), is_repeated=True)


async def result_of_dry_run(
    book: Book, draft: Version, twin: Bill | None = None
) -> api.BillDetails:
    """Return the bill as it would be with a draft, and which ``twin`` would stop the request."""

    def read() -> api.BillDetails:
        after = signing.book_after(book, [draft])
        return queries.details_of(after, after.ledger.bills[draft.name])

    details = await asyncio.to_thread(read)
    return replace(details, duplicate_of=twin.first.key if twin else None)


async def publish_drafts(peer: Peer, book: Book, drafts: Sequence[Message]) -> api.BillDetails:
    """Publish all drafts or none, and return the bill that the last one is about."""
    keys = await signing.publish(peer, book, drafts)

    # The result is counted from the drafts and not read back. The view may lag behind under load,
    # and the caller must not take that for a failure.
    def read() -> api.BillDetails:
        signed = [replace(draft, key=key) for draft, key in zip(drafts, keys, strict=True)]
        after = signing.book_after(book, signed)
        return queries.details_of(after, after.ledger.bills[drafts[-1].name])

    return await asyncio.to_thread(read)


def _edited_terms(book: Book, bill: Bill, request: api.EditBill, now_ms: float) -> Terms:
    """Return a bill's terms with the changes of a request. What the request omits stays.

    For a deleted bill, the starting point is its highest-ranking version that had a total.
    """
    old = bill.last_entered.terms
    total = Amount(old.value, old.unit)
    if request.amount:
        total = terms.read_money(request.amount, request.language, old.unit)
    weights = terms.read_weights(book, request, total)
    is_same_total = total == Amount(old.value, old.unit)
    payer = terms.person_of(book, request.payer or bill.payer)
    if old.kind != "bill" and (weights or payer != bill.payer):
        hint = N_("Delete it, and enter another.")
        raise ApiError("refused", N_("The people of a repayment cannot be changed."), hint)
    # The id of a repayment derives from its amount. With another amount, the other person's entry
    # of the same payment would no longer match.
    if old.kind == "payment" and not is_same_total:
        hint = N_("Delete it, and enter another.")
        raise ApiError("refused", N_("The amount of a repayment cannot be changed."), hint)
    if old.kind != "bill" and total.value < 0:
        raise terms.FieldError("amount", N_("An amount must be more than zero."))
    # The old weights are exact amounts, which would silently be scaled to the new total.
    if weights is None and old.split == "amounts" and not is_same_total:
        reason = N_("This bill is split by amounts, so give them anew for the new total.")
        raise terms.FieldError("shares", reason)
    # The total's last written place is the coin in which it is divided, so writing the same total
    # anew could change the shares. Exact amounts, though, are in the coins of ``encode_total``.
    keeps_written_total = is_same_total and not request.amounts
    return Terms(
        unit=total.unit,
        total=old.total if keeps_written_total else terms.encode_total(total),
        date=old.date if request.date in ("", old.date) else terms.read_date(request.date, now_ms),
        weights=weights or old.weights,
        note=old.note if request.note is None else terms.read_note(request.note),
        kind=old.kind,
        paid_by=bill.terms.paid_by if payer == bill.payer else _paid_by(book, bill.name, payer),
    )


def _paid_by(book: Book, name: BillName, payer: FeedId) -> Tag | None:
    """Return the ``Terms.paid_by`` that makes somebody the payer of a bill."""
    return None if book.roster.person_by_tag[name.payer] == payer else tag_of(payer)


def _check_version(bill: Bill, version: int | None) -> None:
    """Refuse a change that was meant for another version than the current. None accepts any."""
    if version not in (None, bill.current.number):
        raise ChangedMeanwhileError


async def _refusal_to_edit(peer: Peer, book: Book, bill: Bill) -> ApiError:
    """Return the error to raise when ``may_edit`` is False."""
    if bill.terms.kind == "waiver":
        return ApiError("refused", N_("Only the person who is owed can forgive."))
    names = await names_in(peer, book.home.id, [bill.payer])
    reason = N_("Only {name}, who paid, can change this.", name=names[bill.payer])
    return ApiError("refused", reason, N_("You can object to your share."))


def _check_objection(peer: Peer, book: Book, bill: Bill, person: FeedId) -> None:
    """Raise ApiError unless the owner may object to a bill on behalf of ``person``."""
    if bill.is_deleted:
        raise ApiError("refused", N_("This bill is deleted."))
    if person == peer.id:
        if person != bill.payer and person not in bill.shares:
            raise ApiError("refused", N_("You have no share in this bill."))
    elif not may_object_for(book, bill, person):
        reason = N_("You can object only to your own share, or to one that a leaver owes.")
        raise ApiError("refused", reason)
