"""How ``lichen market bill`` prints the bills of a private circle, and the plan of who pays whom.

A bill has a *payer*, whom the others owe their *shares*. A negative total is a refund, and a total
of zero a deleted bill. Repayments (``payment``) and forgiven debts (``waiver``) are bills too, with
the debtor as payer and the creditor as ``payee``. Other bills have no payee.

A share does not count while somebody objects to it, or while it *waits*, because the Lichen of its
person or of the payer is too old to show expenses. Each edit is a new *version*, of which one
counts. A *leaver* has left the circle, and the *owner* is this peer's user.

A bill's ``key`` is the id of its message, and None in a dry run of a new bill.
"""

from collections.abc import Iterator, Sequence
from decimal import Decimal

from lichen.apps.market.amounts import Amount, format_money
from lichen.apps.market.commands.expense_people import Members
from lichen.apps.market.expenses import api, wording
from lichen.feed.message import FeedId
from lichen.sdk import cli
from lichen.sdk.cli import WORDS, Output, _

_VERSION_STATES = {
    "current": _("counts"),
    "earlier": "",
    "lost": _("lost: another edit was made without it"),
}
"""The remark beside a version in the history. An ordinary earlier one needs none."""


def money(value: Decimal, unit: str) -> str:
    """Return an amount with its currency."""
    return format_money(Amount(value, unit), WORDS)


def signed_money(value: Decimal, unit: str) -> str:
    """Return a balance, or a change of one, with its sign."""
    return f"+{money(value, unit)}" if value > 0 else money(value, unit)


def title_of(bill: api.BillSummary, members: Members) -> str:
    """Return what a bill was for, or between whom a repayment or waiver is; safe to print."""
    note = cli.safe_line(bill.note)
    if bill.payee is None:
        return note or WORDS.translate(wording.UNNAMED)
    title = _("Repayment to {name}") if bill.kind == "payment" else _("{name} forgave {other}")
    title = title.format(name=members.label(bill.payee), other=members.label(bill.payer))
    return " · ".join(filter(None, (title, note)))


def one_line(bill: api.BillSummary, members: Members) -> str:
    """Return enough of a bill to recognise it."""
    total = money(bill.total, bill.unit)
    facts = (bill.date, total, members.label(bill.payer), title_of(bill, members))
    return f"{cli.short_id(bill.key or '')}  {' · '.join(facts)}"


def print_list(out: Output, bills: Sequence[api.BillSummary], members: Members) -> None:
    """Print a table of bills, and point out those that have charged a leaver."""
    header = ("ID", _("Date"), _("Amount"), _("Paid by"), _("For you"), _("What for"))
    out.table(header, [_list_row(bill, members) for bill in bills])
    for bill in bills:
        if bill.charged_leavers:
            out.warning(f"{cli.short_id(bill.key or '')}  {_charged_leavers(bill, members)}")


def _list_row(bill: api.BillSummary, members: Members) -> Sequence[str]:
    """Return a bill as a row of the list. "For you" is what it adds to the owner's balance."""
    remarks = [signed_money(bill.change, bill.unit)] if bill.change else []
    if bill.waiting_change:
        waiting = signed_money(bill.waiting_change, bill.unit)
        remarks.append(_("{amount} waiting").format(amount=waiting))
    title = title_of(bill, members)
    # Nobody has paid a waiver, so it names no payer.
    return (
        cli.short_id(bill.key or ""),
        bill.date,
        money(bill.total, bill.unit),
        "-" if bill.kind == "waiver" else members.label(bill.payer),
        ", ".join(remarks) or "-",
        f"[{_('disputed')}] {title}" if bill.is_disputed else title,
    )


def _charged_leavers(bill: api.BillSummary, members: Members) -> str:
    warning = _("This lowered the balance of somebody who had left: {names}")
    return warning.format(names=members.labels(bill.charged_leavers))


def bill_lines(bill: api.BillDetails, members: Members) -> Iterator[str]:
    """Yield a bill with its shares and objections."""
    yield f"{_('What for')}: {title_of(bill, members)}"
    yield f"{_('Amount')}: {money(bill.total, bill.unit) if bill.total else _('deleted')}"
    if bill.kind == "waiver":
        payer_heading = _("Owed by")
    elif bill.total < 0:
        payer_heading = _("Received by")
    else:
        payer_heading = _("Paid by")
    yield f"{payer_heading}: {members.label(bill.payer)}"
    yield f"{_('Date')}: {bill.date}"
    if bill.key:
        yield f"ID: {bill.key}"
    # A repayment's only share repeats its title, unless it does not count.
    shares = [share for share in bill.shares if not bill.payee or share.state != "counted"]
    if shares:
        yield f"\n{_('Shares')}"
    for share in sorted(shares, key=lambda share: members.label(share.person).casefold()):
        state = _describe_state(share, bill.payer, members)
        amount = money(share.amount, bill.unit)
        yield f"  {members.label(share.person)}: {' · '.join(filter(None, (amount, state)))}"
    if bill.objections:
        yield f"\n{_('Objections')}"
    for objection in bill.objections:
        who = members.label(objection.author)
        # Any member can object for a leaver, who may no longer read the circle.
        if objection.person != objection.author:
            who = _("{name} for {other}").format(name=who, other=members.label(objection.person))
        facts = (WORDS.moment(objection.at_ms / 1000), who, cli.safe_line(objection.note))
        yield f"  {' · '.join(filter(None, facts))}"
    if bill.charged_leavers:
        yield f"\n{_charged_leavers(bill, members)}"


def _describe_state(share: api.BillShare, payer: FeedId, members: Members) -> str:
    """Return why a share does not count; empty if it does."""
    if share.state == "disputed":
        return _("disputed, so it does not count")
    if share.state != "waiting":
        return ""
    # A share waits until both people's Lichens have told the circle that they can show expenses.
    # The owner's can, even if it has yet to say so, so the owner is not asked to update.
    if awaited := {share.person, payer} - members.updated - {members.owner}:
        return _("waits for an update of Lichen by {names}").format(names=members.labels(awaited))
    return _("waits for an update of Lichen")


def history_lines(bill: api.BillDetails, members: Members) -> Iterator[str]:
    """Yield the versions of a bill, with the shares of those that do not count."""
    yield f"\n{_('History')}"
    for version in bill.history:
        heading = (
            WORDS.moment(version.at_ms / 1000),
            members.label(version.author),
            _VERSION_STATES[version.state],
        )
        yield f"  {' · '.join(filter(None, heading))}"
        facts = (money(version.total, version.unit), version.date, cli.safe_line(version.note))
        yield f"    {' · '.join(filter(None, facts)) if version.total else _('deleted')}"
        if version.payer != bill.payer:
            yield f"    {_('Paid by')}: {members.label(version.payer)}"
        # ``bill_lines`` has the current shares, and the only share of a repayment is its total.
        if version.state != "current" and version.shares and not bill.payee:
            shares = (
                f"{members.label(person)}: {money(share, version.unit)}"
                for person, share in version.shares.items()
            )
            yield f"    {'; '.join(sorted(shares, key=str.casefold))}"


def plan_lines(
    settlement: api.Settlement, members: Members, *, with_others: bool = True
) -> Iterator[str]:
    """Yield the payments that settle all balances: the owner's, then those between the others.

    Without ``with_others`` only the owner's are listed.
    """
    to_pay = []
    to_get = []
    others = []
    for currency in settlement.currencies:
        for payment in currency.payments:
            values = {
                "payer": members.label(payment.payer),
                "payee": members.label(payment.payee),
                "amount": money(payment.amount, currency.unit),
            }
            if payment.payer == members.owner:
                to_pay.append(_("You pay {amount} to {payee}").format(**values))
            elif payment.payee == members.owner:
                to_get.append(_("You get {amount} from {payer}").format(**values))
            else:
                others.append(_("{payer} pays {amount} to {payee}").format(**values))
    yield from to_pay + to_get
    if not (to_pay or to_get):
        yield _("You are even.") if others else _("Nobody owes anything.")
    if others and with_others:
        yield ""
        yield from sorted(others, key=str.casefold)


def describe_awaited(awaited: Sequence[FeedId], members: Members) -> str:
    """Return whose update of Lichen some shares wait for."""
    sentence = _("Some shares count only once these people have updated Lichen: {names}")
    return sentence.format(names=members.labels(awaited))
