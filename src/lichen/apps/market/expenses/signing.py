"""What every change to expenses goes through: the lock, the checks and the publishing.

``actions.py``, ``payments.py`` and ``importer.py`` take ``locked``, open the *book* (a circle's
bills and members) and call ``check_member``. They then build *drafts*, messages that are not signed
yet, check them, and ``publish``. The checks count drafts as every reader will, so a refusal or a
dry run says exactly what publishing would do.

The *owner* is this peer's user. A *leaver* has left the circle and might not see new bills, so no
version of a bill is signed that raises their debt, unless they are the owner. Objections do not go
through that check. A share counts only once both its person and the payer are in
``roster.updated``: their peers have published ``reads``, which says that they can show expenses.
"""

import asyncio
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, suppress
from itertools import chain

from msgspec.structs import replace

from lichen.appkit.checks import fits
from lichen.apps.market.checks import lock_when_folded
from lichen.apps.market.expenses import books, content
from lichen.apps.market.expenses.bills import Bill, count_bill
from lichen.apps.market.expenses.books import Book
from lichen.apps.market.expenses.content import DRAFT_KEY, BillName, Message, Terms, Version
from lichen.apps.market.expenses.leavers import harmed_leavers
from lichen.apps.market.expenses.ledger import Ledger
from lichen.apps.market.expenses.reads import reads_content
from lichen.apps.market.expenses.view import ExpensesView
from lichen.apps.market.expenses.wording import NO_KEY, ONLY_MEMBERS
from lichen.apps.market.members import names_in
from lichen.feed.statements import addressed
from lichen.sdk import ApiError, FeedId, MsgId, Peer
from lichen.words import N_, N_many


def locked(peer: Peer) -> AbstractAsyncContextManager[None]:
    """Serialise changes, and refuse them while a ledger could be incomplete.

    A ledger that lacks a stored message could miss a repeated request, or reuse a version number.
    So this waits some seconds for the index to catch up, and raises ApiError if it does not.
    """
    refusal = N_("Expenses are still being indexed.")
    return lock_when_folded(peer, ExpensesView.name, [ExpensesView.name], books.folded, refusal)


def envelope(peer: Peer, now_ms: float) -> content.Envelope:
    """Return the author, id and times of a draft, as if it were the owner's next message."""
    sequence = peer.log.received(peer.id) + 1
    return content.Envelope(
        key=DRAFT_KEY, author=peer.id, sequence=sequence, claimed_ms=now_ms, received_ms=now_ms
    )


def draft_version(peer: Peer, book: Book, name: BillName, terms: Terms, now_ms: float) -> Version:
    """Return the owner's next version of a bill, or its first."""
    bill = book.ledger.bills.get(name)
    number = _number_to_exceed(book, bill, terms) if bill else 0
    if number + 1 >= content.NUMBER_LIMIT:
        raise ApiError("limit", N_("This bill cannot be changed any more. You can object to it."))
    return Version(**envelope(peer, now_ms), name=name, number=number + 1, terms=terms)


def _number_to_exceed(book: Book, bill: Bill, terms: Terms) -> int:
    """Return the number that the owner's version with some terms must exceed in order to count."""
    highest = max(version.number for version in bill.versions)
    stays_payer = bill.payer == book.owner and terms.paid_by == bill.terms.paid_by
    if not stays_payer:
        return highest
    # Somebody else could have used up all numbers with one huge version. The payer's versions
    # outrank theirs, and so need not follow on from it.
    own_highest = bill.highest_number_by(book.owner, book.roster)
    if bill.is_by_payer:
        return max(own_highest, bill.current.number)
    # A later payer has the last word only above the version that names them.
    if terms.paid_by:
        return highest
    return max(own_highest, min(highest, len(bill.versions)))


def refusal_to_write(peer: Peer, book: Book) -> ApiError | None:
    """Return why the owner cannot change a book; None if they can. Blocking.

    Somebody who has left the circle but not its encrypted group can still settle up, edit and
    object.
    """
    # False for somebody who was never a member, and for a key that the steward has replaced.
    is_own_person = book.roster.person_by_key.get(peer.id) == peer.id
    if not (is_own_person and peer.circles.is_open(book.home)):
        return ApiError("refused", ONLY_MEMBERS)
    if peer.groups.keys.status(book.home.readers).lacks_key:
        return ApiError("refused", NO_KEY)
    return None


def counted_with(book: Book, draft: Message) -> Bill:
    """Return the bill as it is once a draft is published."""
    bill = count_bill([*book.ledger.messages.get(draft.name, ()), draft], book.roster)
    assert bill is not None, "a member's draft is about a known payer's bill"
    return bill


def leavers_harmed_by(book: Book, drafts: Sequence[Message]) -> list[FeedId]:
    """Return the leavers whose debt any of the drafts would raise, each draft taken by itself.

    An owner who has left is not among them, since they agree to what they sign.
    """
    harmed = (harmed_leavers(book, counted_with(book, draft)) for draft in drafts)
    return [
        *dict.fromkeys(leaver for leavers in harmed for leaver in leavers if leaver != book.owner)
    ]


def is_too_large(peer: Peer, book: Book, draft: Message) -> bool:
    """Return whether a draft does not fit into one message."""
    return not fits(peer, _content_of(book, draft))


async def check_member(peer: Peer, book: Book, *, hint: str = "") -> None:
    """Raise ApiError unless the owner can change a book. ``hint`` says what to do instead."""
    if refusal := await asyncio.to_thread(refusal_to_write, peer, book):
        refusal.hint = hint
        raise refusal


async def check(peer: Peer, book: Book, drafts: Sequence[Version]) -> None:
    """Raise ApiError if a draft is too large, or would raise the debt of somebody who has left."""
    if any(is_too_large(peer, book, draft) for draft in drafts):
        hint = N_("Shorten the note, or enter it as two bills with half of the people each.")
        raise ApiError("limit", N_("This bill is too large for one message."), hint)
    if harmed := await asyncio.to_thread(leavers_harmed_by, book, drafts):
        names = await names_in(peer, book.home.id, harmed)
        reason = N_many(
            "{names} has left the circle and cannot object, so nothing may change at their cost.",
            "{names} have left the circle and cannot object, so nothing may change at their cost.",
            len(harmed),
            names=", ".join(names.values()),
        )
        raise ApiError("refused", reason, _hint_about_leavers(book, drafts[0]))


async def publish(peer: Peer, book: Book, drafts: Sequence[Message]) -> list[MsgId]:
    """Publish all drafts or none, and return their ids. Raises ApiError."""
    # The owner's shares wait until they have published ``reads``. Publishing to a group usually
    # sends that first by itself, but not for a member whom the steward has listed unasked.
    preface = [] if peer.id in book.roster.updated else [reads_content(book.home)]
    stored = await peer.publish([*preface, *(_content_of(book, draft) for draft in drafts)])
    await books.folded(peer)
    return [message.key for message in stored[len(preface) :]]


def book_after(book: Book, messages: Sequence[Message]) -> Book:
    """Return a copy of a book as ``publish`` would leave it with some more messages.

    ``publish`` also sends the owner's ``reads`` if it is missing. That changes the roster, so all
    bills are then counted again.
    """
    ledger = book.ledger
    if book.owner not in book.roster.updated:
        roster = replace(book.roster, updated=book.roster.updated | {book.owner})
        ledger = Ledger(roster).with_messages(chain.from_iterable(ledger.messages.values()))
    return replace(book, ledger=ledger.with_messages(messages))


async def announce(peer: Peer, book: Book, text: str, card: MsgId | None = None) -> None:
    """Post in the circle's chat, and ignore a refusal.

    ``card`` is the id of a bill's message. Lichen then draws the bill instead of ``text``, which
    only a version without expenses shows.
    """
    post: content.Content = {"type": "post", "text": text}
    if card:
        post["card"] = card
    # The bills stand without the post, and an error would suggest that they do not.
    with suppress(ApiError):
        await peer.groups.publish(post, book.home.readers)


def _content_of(book: Book, draft: Message) -> content.Content:
    """Return the content to publish for a draft: with its circle, and addressed to the group."""
    return addressed(content.encode_message(draft) | {"circle": book.home.id}, book.home.readers)


def _hint_about_leavers(book: Book, draft: Version) -> str:
    """Return what the owner can do instead of a change that harms a leaver.

    The hint is empty for a new bill, a repayment and a forgiven debt.
    """
    if draft.terms.kind != "bill" or draft.name not in book.ledger.bills:
        return ""
    # Other shares do not help if the draft deletes the bill, or if its payer has left.
    payers = {book.ledger.bills[draft.name].payer, book.roster.person_by_tag[draft.payer]}
    if draft.terms.value and payers <= book.roster.present:
        return N_("Split it by amounts, and leave their share as it is.")
    return N_("You can object to your share.")
