"""The ``market account`` commands. Each sends a request to the peer, and prints the result.

In an *account*, people keep count of hours, credit or money in private. One of two people writes an
*entry*, which counts once the other confirms it. Its *payer* got something, so their balance goes
down, and that of its *payee* goes up. Everybody who takes part states a *limit*, the most that
anybody may owe, and the lowest applies. A *gap* is a reason why balances may be incomplete.

A circle's steward can admit a new key in place of a member's old one. The new key *takes over* the
old one's balance by agreeing to the account. The *owner* is this peer's user.

The docstrings of commands are their translated help. Their ids may be prefixes or names, until
``resolve_id`` or ``session.ask`` has resolved them. The printed command lines have the first 12
characters of an id.
"""

from collections.abc import Collection, Iterator
from decimal import Decimal
from typing import Any

import click
from msgspec.structs import replace

from lichen.appkit.commands.groups import resolve_group
from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.accounts import api
from lichen.apps.market.accounts.rules import (
    Account,
    Entry,
    Gap,
    ReplacedCreditor,
    Statement,
    lookalikes,
)
from lichen.apps.market.accounts.wording import (
    ADVICE,
    ASK_AGAIN,
    LOOKALIKE,
    STAYS_BEHIND,
    TAKE_OVER,
    WITHDRAWN_LATE,
    describe_balance,
    describe_final_balance,
    describe_gap,
    describe_hindrance,
    describe_old_balance,
    describe_open_shares,
    describe_replaced_creditor,
    old_circle_title,
)
from lichen.apps.market.amounts import Amount, format_amount, in_hours, typed
from lichen.apps.market.commands.bills import confirm_despite, split_command
from lichen.feed.message import FeedId, MsgId
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    MESSAGE,
    PERSON,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    command,
    command_group,
    limit_option,
    resolve_id,
    short_id,
    since_option,
    warn_if_incomplete,
)

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)
"""The exit codes that the help lists for a command that looks something up."""
PUBLISHES = (*FINDS, Exit.INVALID, Exit.UNREACHABLE)
"""The exit codes that the help lists for a command that also publishes."""
_STATES = {
    "claimed": _("not confirmed yet"),
    "confirmed": _("confirmed"),
    "disputed": _("disputed"),
    "withdrawn": _("withdrawn"),
}
_REJECTIONS = {
    "disputed": _("The entry is disputed. It does not count unless you confirm it later."),
    "withdrawn": _("Your entry is withdrawn."),
}
_account = click.argument("key", metavar="ACCOUNT")
_entry = click.argument("key", metavar="ENTRY")
_note = click.argument("note", default="")
_person = click.option(
    "--with",
    "person",
    default="",
    metavar="PERSON",
    help=_("In a common account, name the other person."),
)


@command("list", examples=("lichen market account list",))
async def list_command(session: Session) -> None:
    """List your accounts and those proposed to you."""
    async with session.client() as client:
        # An account in which only an old key has a balance lacks the owner's. JSON leaves such
        # accounts out, since scripts may rely on finding the owner's balance in every row.
        accounts = await api.ListAccounts(with_old=not session.out.is_json).call(client)
        identity: Any = await client.call("whoami")
        own_id = identity["id"]
        names = Names(client)
        await names.learn(feed for account in accounts for feed in account.balances)
        await warn_if_incomplete(session.out, client)
    if not accounts:
        session.out.info(_("No accounts yet. Propose one: lichen market account create"))
    elif session.out.is_json:
        for account in accounts:
            session.out.line_of_json(account)
    else:
        rows = [
            (
                short_id(account.id),
                _amount(account, account.balances.get(own_id)),
                _limit_column(account, own_id),
                _name_of(account, names, own_id),
            )
            for account in accounts
        ]
        session.out.table(("ID", _("Your balance"), _("Limit"), _("Name")), rows)
        for account in accounts:
            for gap in account.gaps_to_show(account.gaps):
                session.out.warning(f"{short_id(account.id)}  {_gap_line(account, gap, names)}")
            if advice := _how_to_take_over(account, own_id) or _old_balance_note(account):
                session.out.info(f"{short_id(account.id)}  {advice}")
        # Two members who are out of sync can each open an account of the same name in a circle.
        if lookalike_ids := " ".join(short_id(account.id) for account in lookalikes(accounts)):
            session.out.info(f"{lookalike_ids}  {WORDS.translate(LOOKALIKE)}")


@command("show", examples=("lichen market account show %Kwa6Ey",), exits=FINDS)
@_account
@click.option("--after", metavar="ENTRY", help=_("Continue the list after this entry."))
@limit_option(30)
@since_option
async def show_command(
    session: Session, since: Since, key: str, after: str | None, limit: int
) -> None:
    """Show the balances and the statement of an account."""
    async with session.client() as client:
        key = await resolve_id(client, key, MESSAGE)
        after = await resolve_id(client, after, MESSAGE) if after else ""
        statement = await api.GetStatement(key, after, limit).call(client)
        recent = [entry for entry in statement.entries if since.includes(entry.at_ms)]
        # The entries are sorted by time. If --since drops one, later pages have none to show.
        if recent != statement.entries:
            statement = replace(statement, entries=recent, older=None)
        account = statement.account
        names = Names(client)
        out = session.out
        await names.learn(statement.named)
        identity: Any = await client.call("whoami")
        await warn_if_incomplete(out, client)
    if out.is_json:
        out.line_of_json(statement)
        return
    # The balance of a ``carried`` key is included in that of the key that took it over.
    members = [
        (names.name(feed), _amount(account, balance), _limit_of(account, feed))
        for feed, balance in account.balances.items()
        if feed not in account.carried
    ]
    out.table((_("Name"), _("Balance"), _("Limit")), members)
    for line in _payments(statement, names):
        out.info(line)
    # ``waiting`` has the owner's open entries from all pages, so some may be on this one too.
    if entries := dict.fromkeys([*statement.entries, *statement.waiting]):
        out.raw(b"\n")
        header = ("ID", _("When"), _("Received by"), _("Given by"), _("Amount"), _("State"))
        rows = [_row(statement, entry, names) for entry in entries]
        out.table((*header, _("Your balance"), _("What for")), rows)
    for bill in statement.bills:
        progress = describe_open_shares(bill.unconfirmed, bill.disputed, WORDS)
        out.info(f"{bill.note} ({_amount(account, bill.total)}): {progress}")
    if any(bill.disputed and bill.author == identity["id"] for bill in statement.bills):
        out.info(WORDS.translate(ASK_AGAIN))
    if advice := _how_to_take_over(account, identity["id"]):
        out.info(advice)
    for line in _warnings(statement, names, identity["id"]):
        out.warning(line)
    if statement.older:
        out.info(f"{_('Older entries')}: --after {statement.older}")


@command(
    "create",
    examples=(
        'lichen market account create "10 h" @Xq3bTz',
        'lichen market account create "100 credit" --group Allotments',
        'lichen market account create "10 h" --circle "Mill Lane"',
    ),
    exits=PUBLISHES,
)
@click.argument("limit")
@click.argument("people", metavar="[PERSON]...", nargs=-1)
@click.option("--group", metavar="GROUP", help=_("Or a private group"))
@click.option("--circle", metavar="CIRCLE", default="", help=_("Or a private circle"))
@click.option("--name", metavar="TEXT", help=_("Name of the account (optional)"))
@anyway_option
async def create_command(
    session: Session,
    limit: str,
    people: tuple[str, ...],
    group: str | None,
    circle: str,
    name: str | None,
) -> None:
    """Propose a private account and print its id.

    LIMIT is the most that anybody may owe. Its unit becomes the unit of the account.
    In the account of a circle, only the limits of its current members count.
    """
    async with session.client() as client:
        feeds = [FeedId(await resolve_id(client, person, PERSON)) for person in people]
        group_id = (await resolve_group(client, group)).id if group else ""
        request = api.ProposeAccount(
            limit=limit,
            people=feeds,
            group=group_id,
            name=name or "",
            language=WORDS.language,
            circle=circle,
        )
        published = await request.call(client)
    session.out.value(published, published.id)


@command("agree", examples=('lichen market account agree %Kwa6Ey "10 h"',), exits=PUBLISHES)
@_account
@click.argument("limit")
async def agree_command(session: Session, key: MsgId, limit: str) -> None:
    """Take part in an account, or change your limit. The lowest limit applies."""
    await _publish(session, api.AgreeToAccount(key, limit, WORDS.language))


@command("leave", examples=("lichen market account leave %Kwa6Ey",), exits=PUBLISHES)
@_account
async def leave_command(session: Session, key: MsgId) -> None:
    """Decline an account, or leave it when your balance is zero."""
    await _publish(session, api.LeaveAccount(key))


@command("pay", examples=('lichen market account pay %Kwa6Ey 1.5h "Hedge"',), exits=PUBLISHES)
@_account
@click.argument("amount")
@_note
@_person
async def pay_command(session: Session, key: MsgId, amount: str, note: str, person: str) -> None:
    """Pay for something that you got. Your balance goes down.

    If you have paid a debt back, use "repay" instead.
    """
    request = api.Pay(id=key, amount=amount, note=note, person=person, language=WORDS.language)
    await _publish(session, request)


@command("charge", examples=('lichen market account charge %Kwa6Ey 2h "Roof"',), exits=PUBLISHES)
@_account
@click.argument("amount")
@_note
@_person
async def charge_command(session: Session, key: MsgId, amount: str, note: str, person: str) -> None:
    """Charge for something that you gave. Your balance goes up."""
    request = api.Charge(id=key, amount=amount, note=note, person=person, language=WORDS.language)
    await _publish(session, request)


@command(
    "repay",
    examples=(
        "lichen market account repay %Kwa6Ey",
        "lichen market account repay %Kwa6Ey 10 --with bert",
    ),
    exits=PUBLISHES,
)
@_account
@click.argument("amount", default="")
@_note
@_person
async def repay_command(session: Session, key: MsgId, amount: str, note: str, person: str) -> None:
    """Enter that you have paid a debt back, by default all of it. Your balance goes up."""
    request = api.Repay(id=key, amount=amount, note=note, person=person, language=WORDS.language)
    # At a terminal the warning comes before publishing. A script gets it afterwards.
    creditors = await _replaced_creditors(session, request) if session.out.can_ask() else []
    confirm_despite(session.out, [*map(describe_replaced_creditor, creditors)])
    await _publish(session, request, warned_of=creditors)


async def _replaced_creditors(session: Session, request: api.Repay) -> list[ReplacedCreditor]:
    """Return the replaced keys that a repayment may go to, given the ids as they were typed.

    Only the steward's word shows that the new key is the same person's, so an impostor could be
    paid.
    """
    statement = await session.ask(api.GetStatement(request.id, limit=1), id=MESSAGE)
    creditors = statement.replaced_creditors
    if not (creditors and request.person):
        # By default a repayment goes to the new key, and is refused while that has yet to agree.
        return [creditor for creditor in creditors if creditor.state != "waiting"]
    async with session.client() as client:
        person = await resolve_id(client, request.person, FEED)
    return [creditor for creditor in creditors if person in (creditor.old, creditor.new)]


@command(
    "confirm",
    examples=(
        "lichen market account confirm %p0Lm2c",
        'lichen market account confirm %p0Lm2c --credit-limit "1000 EUR"',
    ),
    exits=PUBLISHES,
)
@_entry
@click.option(
    "--credit-limit",
    "limit",
    metavar="AMOUNT",
    default="",
    help=_("If you do not take part in the account yet, agree to it with this limit."),
)
async def confirm_command(session: Session, key: MsgId, limit: str) -> None:
    """Confirm an entry. After that only a correction can change it."""
    await _publish(session, api.ConfirmEntry(key, limit, WORDS.language))


@command("dispute", examples=('lichen market account dispute %p0Lm2c "Twice"',), exits=PUBLISHES)
@_entry
@_note
async def dispute_command(session: Session, key: MsgId, note: str) -> None:
    """Dispute an entry, or withdraw your own."""
    await _publish(session, api.DisputeEntry(key, note))


@command("correct", examples=("lichen market account correct %p0Lm2c 1h",), exits=PUBLISHES)
@_entry
@click.argument("amount")
@_note
async def correct_command(session: Session, key: MsgId, amount: str, note: str) -> None:
    """Give the right amount of a confirmed entry. The difference becomes a new entry."""
    await _publish(session, api.CorrectEntry(key, amount, note, WORDS.language))


async def _publish(
    session: Session, request: api.Change[Any], warned_of: Collection[ReplacedCreditor] = ()
) -> None:
    """Send a request whose ids are still as they were typed, and print the result.

    ``warned_of`` has the replaced creditors about whom the user was asked already.
    """
    # ``ask`` resolves the members that are named here. An empty person is left to the peer.
    has_person = isinstance(request, api.EntryRequest | api.Repay) and bool(request.person)
    kinds = {"id": MESSAGE, "person": FEED} if has_person else {"id": MESSAGE}
    published: api.Published = await session.ask(request, **kinds)
    session.out.value(published, published.id)
    if isinstance(request, api.Repay) and not session.out.is_json:
        await _report_repayment(session, request.id, published.id)
    if isinstance(published, api.Correction) and published.state == "confirmed":
        session.out.info(_("The other person had written the same correction. It is confirmed."))
    elif isinstance(request, api.EntryRequest | api.Repay | api.CorrectEntry):
        session.out.info(_("An entry counts once the other person confirms it."))
    elif isinstance(published, api.Rejection):
        session.out.info(_REJECTIONS[published.state])
    if isinstance(published, api.Booked):
        for creditor in published.replaced_creditors:
            if creditor not in warned_of:
                session.out.warning(WORDS.translate(describe_replaced_creditor(creditor)))
        # ``balance`` counts only this entry, and ``final_balance`` the owner's other open ones too.
        exact = published.final_balance or published.balance
        balance = Amount(Decimal(exact.value), exact.unit)
        if exact != published.balance:
            session.out.info(describe_final_balance(balance, WORDS))
        else:
            is_confirmed = isinstance(request, api.ConfirmEntry)
            session.out.info(describe_balance(balance, WORDS, is_confirmed=is_confirmed))


async def _report_repayment(session: Session, typed_account: str, entry_id: MsgId) -> None:
    """Print the amount and the recipient of a new repayment. The peer may have chosen both."""
    statement = await session.ask(api.GetStatement(typed_account), id=MESSAGE)
    entries = {entry.id: entry for entry in (*statement.entries, *statement.waiting)}
    # A repayment raises the owner's balance, so whoever got the money is the entry's payer.
    if repayment := entries.get(entry_id):
        async with session.client() as client:
            names = Names(client)
            await names.learn([repayment.payer])
        amount = _amount(statement.account, repayment.amount)
        sentence = _("You have entered {amount} as paid back to {name}.")
        session.out.info(sentence.format(amount=amount, name=names.name(repayment.payer)))


def _name_of(account: api.ListedAccount, names: Names, own_id: FeedId) -> str:
    """Return an account's name, or else its other people; marked if its circle was continued."""
    name = account.name or ", ".join(names.name(feed) for feed in account.people if feed != own_id)
    return WORDS.translate(old_circle_title(name)) if account.is_of_old_circle else name


def _old_balance_note(account: api.ListedAccount) -> str:
    """Return what the owner's earlier keys owe or are owed; empty if they have no balance."""
    if not account.old_balance:
        return ""
    note = WORDS.translate(describe_old_balance(account.amount(account.old_balance)))
    return f"{note} {WORDS.translate(STAYS_BEHIND)}" if account.is_of_old_circle else note


def _how_to_take_over(account: Account, own_id: FeedId) -> str:
    """Return the balance that the owner can take over, with the command; empty without one."""
    old_balance = account.balance_to_take_over(own_id)
    if not old_balance:
        return ""
    sentences = describe_old_balance(account.amount(old_balance)), TAKE_OVER
    limit = typed(in_hours(account.amount(account.lowest_limit)), WORDS.language)
    command_line = f'lichen market account agree {account.id[:12]} "{limit}"'
    return f"{' '.join(map(WORDS.translate, sentences))}\n  {command_line}"


def _payments(statement: Statement, names: Names) -> Iterator[str]:
    """Yield the owner's part in settling an account."""
    for sentence, payments in (
        (_("To settle up: {amount} from you to {name}"), statement.to_pay),
        (_("To settle up: {amount} from {name} to you"), statement.to_get),
    ):
        for person, value in payments.items():
            yield sentence.format(amount=_amount(statement.account, value), name=names.name(person))


def _warnings(statement: Statement, names: Names, own_id: FeedId) -> Iterator[str]:
    """Yield the warnings of a statement: replaced creditors, gaps, and trouble with entries.

    A *hindrance* is a change in the circle that keeps an entry from being confirmed. *Advice* says
    what to do about two entries that may be the same payment.
    """
    yield from map(WORDS.translate, map(describe_replaced_creditor, statement.replaced_creditors))
    yield from (
        _gap_line(statement.account, gap, names)
        for gap in statement.account.gaps_to_show(statement.gaps)
    )
    for entry in dict.fromkeys([*statement.entries, *statement.waiting]):
        if entry.state == "claimed" and (hindrance := statement.account.hindrance(entry, own_id)):
            text = describe_hindrance(hindrance, names.name(hindrance.person))
            yield f"{short_id(entry.id)}  {WORDS.translate(text)}"
        if entry.is_withdrawn_late:
            yield f"{short_id(entry.id)}  {WORDS.translate(WITHDRAWN_LATE)}"
    for entry_id, advice in statement.advice.items():
        other = _("The other entry: {id}").format(id=short_id(advice.other))
        yield f"{short_id(entry_id)}  {WORDS.translate(ADVICE[advice.kind])} {other}"
        # Both entries were confirmed, so only a correction can undo the double payment.
        if advice.amount is not None:
            right_amount = typed(in_hours(statement.account.amount(advice.amount)), WORDS.language)
            command_line = f'lichen market account correct {entry_id[:12]} "{right_amount}"'
            yield "  " + _("If so, correct it: {command}").format(command=command_line)


def _gap_line(account: Account, gap: Gap, names: Names) -> str:
    return WORDS.translate(
        describe_gap(account, gap, names.name(gap.person), names.name(gap.other or gap.person))
    )


def _row(statement: Statement, entry: Entry, names: Names) -> tuple[str, ...]:
    """Return an entry as a row of the statement, with the owner's balance after it, if changed."""
    notes = (entry.corrects and _correction(statement.account, entry), entry.note, entry.reason)
    return (
        short_id(entry.id),
        WORDS.moment(entry.at_ms / 1000),
        names.name(entry.payer),
        names.name(entry.payee),
        _amount(statement.account, entry.amount),
        _STATES[entry.state],
        _amount(statement.account, statement.balances.get(entry.id)),
        ": ".join(filter(None, notes)),
    )


def _correction(account: Account, entry: Entry) -> str:
    # The corrections of older versions of Lichen have no totals.
    if entry.new_total is None:
        return _("Correction")
    totals = f"{_amount(account, entry.old_total)} → {_amount(account, entry.new_total)}"
    return f"{_('Correction')} ({totals})"


def _limit_column(account: Account, own_id: FeedId) -> str:
    """Return the limit that applies in an account, or why the owner has no part in it.

    An account is a request if an unknown person proposes it.
    """
    if account.is_request:
        return f"{_limit_of(account, own_id)} ({_('request')})"
    return _amount(account, account.limit) if account.has(own_id) else _limit_of(account, own_id)


def _limit_of(account: Account, feed: FeedId) -> str:
    """Return the limit that a person has stated, or why they have none."""
    if account.has(feed):
        return _amount(account, account.limits[feed])
    return _("not agreed yet") if account.has_yet_to_answer(feed) else _("not taking part")


def _amount(account: Account, value: Decimal | None) -> str:
    return "-" if value is None else format_amount(account.amount(value), WORDS)


account_command = command_group(
    "account",
    _("Keep count of hours, credit or money with neighbours."),
    list_command,
    show_command,
    create_command,
    agree_command,
    leave_command,
    pay_command,
    charge_command,
    split_command,
    repay_command,
    confirm_command,
    dispute_command,
    correct_command,
    default="list",
)
