"""The ``lichen market`` commands for offers, deals and exports, and the group of all of them.

An *offer* has the *side* ``have`` or ``need``, and is public or encrypted to the *group* of a
private circle. Accepting one starts a *deal* between a *giver* and a *taker*, who go on by
publishing *steps* (``acts``) such as agree and handover. A ``Case`` is a deal as the *owner*, this
peer's user, sees it today. A price is paid by an *entry* in an account; see ``account.py``.

Each command resolves the typed names and id prefixes, sends a request to the peer, which checks the
rules, and prints the result. ``out.value`` prints its first argument with ``--json``, and else its
second. ``Names`` must ``learn`` a person's name while the client is open, or prints only a short
id. The docstrings of commands are their translated help.
"""

import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import click
from msgspec.structs import replace

from lichen.appkit.commands.pictures import attach_picture
from lichen.appkit.commands.readers import anyway_option
from lichen.apps.market.accounts.rules import Entry
from lichen.apps.market.accounts.wording import ADVICE
from lichen.apps.market.amounts import Amount, format_amount
from lichen.apps.market.commands.account import FINDS, PUBLISHES, account_command
from lichen.apps.market.commands.expenses import bill_command
from lichen.apps.market.deals import api as deals
from lichen.apps.market.deals import wording
from lichen.apps.market.deals.content import DealTerms
from lichen.apps.market.deals.things import Move
from lichen.apps.market.export.api import ExportMarket
from lichen.apps.market.offers import api as offers
from lichen.apps.market.offers.content import KINDS, WAYS, Offer
from lichen.apps.market.offers.wording import describe_offer
from lichen.cli.files import atomic_file, refuse_existing
from lichen.feed.canonical import encode_compact
from lichen.feed.message import FeedId
from lichen.sdk import cli
from lichen.sdk.cli import WORDS, Names, Session, _, command

_KIND = click.option(
    "--kind", type=click.Choice(KINDS, case_sensitive=False), help=_("The kind of thing.")
)
_AREA = click.option("--area", metavar="TEXT", help=_("A district or village, not your address."))
_DAYS = click.option(
    "--days",
    metavar="N",
    help=_("Days until it expires; by default 30, or 365 for a loan in a circle."),
)
_CIRCLE = click.option("--circle", metavar="CIRCLE", help=_("Only within this private circle."))
_DETAIL_OPTIONS = (
    click.argument("line", nargs=-1, required=True),
    _CIRCLE,
    click.option(
        "--way",
        type=click.Choice(WAYS, case_sensitive=False),
        help=_("By default a gift, or a sale if it has a price."),
    ),
    click.option("--price", metavar="AMOUNT", help=_("For all of it, such as 20 EUR or 2 h.")),
    click.option("--quantity", metavar="AMOUNT", help=_("Such as 3 or ½ kg.")),
    _KIND,
    _AREA,
    click.option("--description", "text", metavar="TEXT", help=_("More about it, as plain text.")),
    click.option(
        "--picture",
        "image",
        metavar="FILE",
        help=_("It is made small. Location and camera data are removed."),
    ),
    click.option("--from", "first_day", metavar="DATE", help=_("The first day; by default today.")),
    _DAYS,
    click.option("--replaces", metavar="ID", help=_("Withdraw this one at the same time.")),
    cli.dry_run_option,
)


_note_option = click.option(
    "--note", "text", metavar="TEXT", help=_("A note for the other person.")
)


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the arguments and options that ``have`` and ``need`` share."""
    # Decorators apply from the bottom up, so this keeps the order of the list in the help.
    for option in reversed(_DETAIL_OPTIONS):
        function = option(function)
    return function


@command(
    "nearby",
    examples=(
        "lichen market nearby",
        "lichen market nearby ladder --area Harbour",
        "lichen market nearby --list own --json",
    ),
    exits=FINDS,
)
@click.argument("words", nargs=-1)
@click.option(
    "--list",
    "which",
    type=click.Choice(["all", "have", "need", "own"], case_sensitive=False),
    help=_("Only offers, only needs, or all of your own, also past ones."),
)
@_KIND
@_AREA
@_CIRCLE
@click.option("--after", metavar="ID", help=_("Continue the list after this one."))
@cli.limit_option(50)
@cli.since_option
async def nearby_command(
    session: Session,
    since: cli.Since,
    words: Sequence[str],
    which: str | None,
    kind: str | None,
    area: str | None,
    circle: str | None,
    after: str | None,
    limit: int,
) -> None:
    """List what people in your network have and need, the newest first."""
    out = session.out
    async with session.client() as client:
        after_id = "" if after is None else await cli.resolve_id(client, after, cli.MESSAGE)
        request = offers.ListOffers(
            list=which or "",
            kind=kind or "",
            area=area or "",
            words=" ".join(words),
            limit=limit,
            after=after_id,
            circle=circle,
        )
        listed = await since.page(client, request, field="createdMs")
        names = Names(client)
        # The owner's offers that expire soon or have expired, whatever the filters are.
        expiring = [offer async for offer in offers.ListExpiring().stream(client)]
        await _learn_authors(names, listed)
        await cli.warn_if_incomplete(out, client)
    for listed_offer in listed:
        out.value(listed_offer, _summary(listed_offer, names))
    if not listed:
        empty = _('Nothing in this list. Add something: lichen market have "A ladder"')
        out.info(since.if_empty(empty))
    elif len(listed) == request.limit:
        out.info(_("There may be more. Add: --after {id}").format(id=listed[-1].id))
    for offer in expiring:
        reminder = _("“{title}” has the end date {day}. Keep it listed: lichen market renew {id}")
        out.info(reminder.format(title=offer.title, day=_describe(offer)["end"], id=offer.id))


@command("offer", examples=("lichen market offer %Kwa6Ey",), exits=FINDS)
@click.argument("key", metavar="ID")
async def offer_command(session: Session, key: str) -> None:
    """Show an offer or need, and what matches it."""
    async with session.client() as client:
        offer = await offers.GetOffer(await cli.resolve_id(client, key, cli.MESSAGE)).call(client)
        matches = offer.matches
        names = Names(client)
        await _learn_authors(names, [offer, *matches])
        await cli.warn_if_incomplete(session.out, client)
    texts = _describe(offer)
    facts = {
        _("Category"): texts["kind"],
        _("First day"): texts["start"],
        _("Picture"): offer.image,
    }
    lines = [_summary(offer, names), offer.id]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    # The author marks an offer when a deal uses it up. Lichen then refuses a second agreement, but
    # a modified program can promise twice.
    if len(offer.promises) > 1:
        lines.append(_("This is promised more than once."))
    if offer.text:
        lines += ["", cli.safe_block(offer.text)]
    if matches:
        lines += ["", _("These may fit"), *(_summary(match, names) for match in matches)]
    session.out.value(offer, "\n".join(lines))


@command(
    "have",
    examples=(
        'lichen market have "A long ladder" --way lend',
        'lichen market have "A long ladder" --way lend --circle "Mill Lane"',
        'lichen market have "Blue bicycle" --price "80 EUR" --area Harbour --picture bicycle.jpg',
    ),
    exits=PUBLISHES,
)
@detail_options
async def have_command(session: Session, line: Sequence[str], **options: Any) -> None:
    """Offer something publicly or in a circle, and print the id of the offer."""
    await _add(session, "have", line, **options)


@command(
    "need",
    examples=(
        'lichen market need "A drill" --way lend --days 7',
        'lichen market need "Help with moving" --way help --price "3 h"',
    ),
    exits=PUBLISHES,
)
@detail_options
async def need_command(session: Session, line: Sequence[str], **options: Any) -> None:
    """Ask for something publicly or in a circle, and print the id of the need."""
    await _add(session, "need", line, **options)


@command("renew", examples=("lichen market renew %Kwa6Ey --days 14",), exits=PUBLISHES)
@click.argument("key", metavar="ID")
@_DAYS
@cli.dry_run_option
async def renew_command(session: Session, key: str, days: str | None, is_dry_run: bool) -> None:
    """List your offer or need for longer, or again."""
    await _publish(session, offers.RenewOffer(key, days or "", is_dry_run))


@command("withdraw", examples=("lichen market withdraw %Kwa6Ey",), exits=PUBLISHES)
@click.argument("key", metavar="ID")
@cli.dry_run_option
async def withdraw_command(session: Session, key: str, is_dry_run: bool) -> None:
    """Take your offer or need off the lists. What you promised still stands."""
    await _publish(session, offers.WithdrawOffer(key, is_dry_run))


async def _add(
    session: Session,
    side: str,
    line: Sequence[str],
    *,
    way: str | None,
    price: str | None,
    quantity: str | None,
    kind: str | None,
    area: str | None,
    circle: str | None,
    text: str | None,
    image: str | None,
    first_day: str | None,
    days: str | None,
    replaces: str | None,
    is_dry_run: bool,
) -> None:
    """Publish an offer or need, for ``have`` and ``need``. ``line`` has the words of its title."""
    request = offers.AddOffer(
        side=side,
        title=" ".join(line),
        way=way or "",
        kind=kind or "",
        text=text or "",
        area=area or "",
        image=image or "",
        quantity=quantity or "",
        price=price or "",
        first_day=first_day or "",
        days=days or "",
        language=WORDS.language,
        dry_run=is_dry_run,
        circle=circle,
    )
    if request.image:
        cli.check_files([Path(request.image)], ())
    async with session.client() as client:
        if replaces is not None:
            request.replaces = await cli.resolve_id(client, replaces, cli.MESSAGE)
        if request.image:
            # The picture of a private offer must be encrypted too. A dry run tells whether the
            # offer is private, which it can also be by replacing one of a circle: then it has
            # ``recps``.
            trial = await replace(request, image="", dry_run=True).call(client)
            is_private = "recps" in trial.contents[0]
            request.image = await attach_picture(client, Path(request.image), is_private=is_private)
        _report(session, await request.call(client), is_dry_run=is_dry_run)


async def _publish(session: Session, request: offers.RenewOffer | offers.WithdrawOffer) -> None:
    change = await session.ask(request, id=cli.MESSAGE)
    _report(session, change, is_dry_run=request.dry_run)


def _report(session: Session, change: offers.OfferChange, *, is_dry_run: bool) -> None:
    """Print the id of the offer or, in a dry run, the contents and who could read them."""
    out = session.out
    contents = [encode_compact(content) for content in change.contents]
    if not contents:
        out.value(change, _("Nothing to change; nothing was published."))
    elif is_dry_run:
        out.value(change, "\n".join(contents))
        sentence = _("{count} bytes of content, readable by everybody. Nothing was published.")
        if "recps" in change.contents[0]:
            sentence = _(
                "{count} bytes of content, encrypted to the circle. Nothing was published."
            )
        out.info(sentence.format(count=WORDS.number(len("".join(contents).encode()))))
    else:
        out.value(change, str(change.id))
        out.info(_("Published. Show it: lichen market offer {id}").format(id=change.id))


def _describe(offer: Offer) -> dict[str, str]:
    return describe_offer(offer, WORDS, time.time() * 1000)


async def _learn_authors(names: Names, listed: Sequence[Offer]) -> None:
    """Fetch the authors' names. A circle's offer has the name that its author gave there."""
    for group in {offer.group for offer in listed}:
        await names.within(group).learn(offer.author for offer in listed if offer.group == group)


def _summary(offer: Offer, names: Names) -> str:
    """Return the two lines that stand for an offer in a list."""
    texts = _describe(offer)
    end = texts["status"] or _("until {day}").format(day=texts["end"])
    author = names.within(offer.group).name(offer.author)
    readers = _("Private") if offer.group else ""
    facts = (texts["way"], texts["quantity"], texts["price"], offer.area, author, end, readers)
    head = f"{cli.short_id(offer.id)}  {texts['side']}: {offer.title}"
    return f"{head}\n    {' · '.join(filter(None, facts))}"


@command(
    "accept",
    examples=(
        "lichen market accept %Kwa6Ey",
        'lichen market accept %Kwa6Ey --quantity "2 kg" --price "3 EUR" --due 2031-05-17',
    ),
    exits=PUBLISHES,
)
@click.argument("offer", metavar="ID")
@click.option("--quantity", metavar="AMOUNT", help=_("How much, if not all of it."))
@click.option("--price", metavar="AMOUNT", help=_("Price for this quantity"))
@click.option("--due", metavar="DATE", help=_("The day of the handover, or of a loan's return."))
@click.option(
    "--witness",
    "witnesses",
    metavar="WHO",
    multiple=True,
    help=_("Witnesses can read the deal and confirm the handover. Nobody waits for them."),
)
@click.option("--public", is_flag=True, help=_("Everybody can read this deal."))
@_note_option
@anyway_option
async def accept_command(
    session: Session,
    offer: str,
    quantity: str | None,
    price: str | None,
    due: str | None,
    witnesses: Sequence[str],
    public: bool,
    text: str | None,
) -> None:
    """Answer an offer or need, and print the id of the deal.

    The deal is private. It binds you both when the other person agrees.
    """
    async with session.client() as client:
        offer_id = await cli.resolve_id(client, offer, cli.MESSAGE)
        feeds = [FeedId(await cli.resolve_id(client, witness, cli.PERSON)) for witness in witnesses]
        request = deals.AcceptOffer(
            offer=offer_id,
            quantity=quantity or "",
            price=price,
            due=due or "",
            text=text or "",
            witnesses=feeds,
            public=public,
            language=WORDS.language,
        )
        deal = await request.call(client)
    session.out.value(deal, deal.id)
    session.out.info(_("Show the deal: lichen market deal {id}").format(id=deal.id))


@command(
    "deal",
    examples=(
        "lichen market deal %p3Rt0c",
        'lichen market deal %p3Rt0c agree --note "Saturday at ten"',
        "lichen market deal %p3Rt0c finish",
        "lichen market deal %p3Rt0c extend --due 2031-05-31",
    ),
    exits=PUBLISHES,
)
@click.argument("deal", metavar="ID")
@click.argument(
    "act",
    metavar="[STEP]",
    # The first step, accept, has a command of its own.
    type=click.Choice(
        [act for act in wording.STEP_LABELS if act != "accept"], case_sensitive=False
    ),
    required=False,
)
@click.option("--due", metavar="DATE", help=_("With extend: the new day of the return."))
@_note_option
@anyway_option
async def deal_command(
    session: Session, deal: str, act: str | None, due: str | None, text: str | None
) -> None:
    """Show a deal and your possible steps, or take a step.

    The steps are agree, handover, receipt, thanks and cancel; extend, return and returned for a
    loan; seen for a witness; release to remove the mark of a cancelled promise; restock to show
    how much is left. In a circle, finish says that it is back or handed over.
    """
    if text and not act:
        raise cli.usage_error(_("A note needs a step."))
    if due and not act:
        raise cli.usage_error(_("Only the extension of a loan takes a day."))
    async with session.client() as client:
        deal_id = await cli.resolve_id(client, deal, cli.MESSAGE)
        names = Names(client)
        if act:
            step = await deals.TakeStep(deal_id, act, text or "", due or "").call(client)
            if step.already:
                session.out.info(_("Nothing to change; nothing was published."))
        case = await deals.GetDeal(deal_id).call(client)
        await names.learn(case.deal.terms.people)
    session.out.value(case, "\n".join(_deal_lines(case, names)))
    for next_act in case.shown_acts:
        label = WORDS.translate(wording.STEP_LABELS[next_act])
        option = " --due DATE" if next_act == "extend" else ""
        session.out.info(f"lichen market deal {deal_id[:12]} {next_act + option:8}  # {label}")


@command("pay", examples=("lichen market pay %p3Rt0c",), exits=PUBLISHES)
@click.argument("deal", metavar="ID")
@click.option("--account", metavar="ID", help=_("Which account, if you share several."))
@click.option(
    "--round", "may_round", is_flag=True, help=_("Round a price that the account cannot hold.")
)
async def pay_command(session: Session, deal: str, account: str | None, may_round: bool) -> None:
    """Enter the price of a deal in an account, or confirm that entry."""
    request = deals.PayForDeal(deal, account or None, may_round)
    entry = await session.ask(request, id=cli.MESSAGE, account=cli.MESSAGE)
    session.out.value(entry, _describe_entry(entry))


@command("mine", examples=("lichen market mine", "lichen market mine --all --json"))
@click.option("--all", "has_past", is_flag=True, help=_("Also list earlier deals."))
@cli.since_option
async def mine_command(session: Session, since: cli.Since, has_past: bool) -> None:
    """List your requests, promises and loans."""
    async with session.client() as client:
        names = Names(client)
        cases = [case async for case in deals.ListDeals(has_past).stream(client)]
        cases = [
            case for case in cases if any(since.includes(step.at_ms) for step in case.deal.steps)
        ]
        await names.learn(feed for case in cases for feed in case.deal.terms.people)
    for case in cases:
        deal = case.deal
        section = WORDS.translate(wording.SECTIONS[case.section])
        facts = (section, _between(deal.terms, names), str(deal.due or ""), _status(case))
        head = f"{cli.short_id(deal.id)}  {cli.safe_line(deal.terms.title)}"
        session.out.value(case, f"{head}\n  {' · '.join(filter(None, facts))}")
    if not cases:
        session.out.info(_("No deals here"))


@command("history", examples=("lichen market history %Kwa6Ey",), exits=FINDS)
@click.argument("offer", metavar="ID")
@cli.since_option
async def history_command(session: Session, since: cli.Since, offer: str) -> None:
    """Show the history of an offered thing, and who has it."""
    async with session.client() as client:
        thing = await deals.GetThing(await cli.resolve_id(client, offer, cli.MESSAGE)).call(client)
        moves = [move for move in thing.moves if since.includes(move.at_ms)]
        names = Names(client)
        await names.learn(feed for move in moves for feed in (move.giver, move.taker))
        # --since may leave out the move by which somebody got the thing.
        await names.learn(holding.holder for holding in thing.holdings)
    lines = []
    for move in moves:
        when = WORDS.moment(move.at_ms / 1000)
        what = WORDS.translate(wording.MOVES[move.what])
        lines.append(f"{when}  {what}: {_between(move, names)}  {_amount(move.quantity)}")
    for holding in thing.holdings:
        holder = names.name(holding.holder)
        lines.append(f"{_('Who has it')}: {holder}  {_amount(holding.quantity)}")
    # More was handed over than there was.
    if thing.is_overdrawn:
        lines.append(WORDS.translate(wording.WARNINGS["twice"]))
    session.out.value(replace(thing, moves=moves), "\n".join(lines) or _("No deals here"))


def _deal_lines(case: deals.CaseWithPayments, names: Names) -> list[str]:
    """Return the lines that show a deal: its terms, state, payments and steps."""
    deal = case.deal
    terms = case.deal.terms
    # The request may differ from the offer, whose terms are then shown as "Originally". The offer
    # is None if this peer does not have it.
    requested = _main_terms(terms)
    offered = _main_terms(case.offer) if case.offer else []
    facts = {
        _("Quantity"): _amount(terms.quantity),
        _("Price"): _amount(terms.price),
        _("Originally"): "" if requested == offered else " · ".join(filter(None, offered)),
        _("Due back") if terms.mode == "lend" else _("Due"): deal.due,
        _("Witnesses"): ", ".join(map(names.name, terms.witnesses)),
    }
    lines = [terms.title, _between(terms, names), _status(case)]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    lines += map(_describe_payment, case.payments)
    if deal.is_public:
        lines.append(_("Everybody can read this deal."))
    for step in deal.steps:
        when = WORDS.moment(step.at_ms / 1000)
        who = names.name(step.author)
        label = wording.describe_step(step.act, step.due, step.author == terms.giver, WORDS)
        lines.append(f"{when}  {who}: {label}. {step.text}".rstrip())
    return lines


def _main_terms(terms: DealTerms | Offer) -> list[str]:
    return [terms.title, _amount(terms.quantity), _amount(terms.price)]


def _between(parties: DealTerms | Move, names: Names) -> str:
    """Return "giver → taker", or one name if both are the same, as when a thing is offered."""
    return " → ".join(map(names.name, dict.fromkeys((parties.giver, parties.taker))))


def _status(case: deals.Case) -> str:
    parts = (
        wording.describe_state(case),
        _("Your turn") if case.is_turn else "",
        _("request") if case.is_request else "",
        wording.URGENCIES.get(case.urgency),
        wording.WARNINGS.get(case.warning),
        wording.OTHER_REPLACED if case.is_other_replaced and not case.is_over else "",
    )
    return " · ".join(WORDS.translate(part) for part in parts if part)


def _describe_entry(entry: Entry) -> str:
    # ``PAYMENTS`` has no words for a withdrawn entry, which is shown as cancelled.
    state = wording.PAYMENTS.get(entry.state, wording.STATES["cancelled"])
    return f"{WORDS.translate(state)}: {_amount(Amount(entry.amount, entry.unit))}"


def _describe_payment(payment: deals.Payment) -> str:
    """Return a line for an entry that pays for a deal, with advice if it conflicts with another."""
    parts = [_describe_entry(payment)]
    if payment.corrected != payment.amount:
        corrected = _amount(Amount(payment.corrected, payment.unit))
        parts.append(_("With confirmed corrections: %(amount)s") % {"amount": corrected})
    if payment.advice:
        advice = WORDS.translate(ADVICE[payment.advice.kind])
        parts.append(f"{advice} (lichen market account show {payment.account[:12]})")
    return " · ".join(parts)


def _amount(amount: Amount | None) -> str:
    return format_amount(amount, WORDS) if amount else ""


@command(
    "export",
    examples=(
        "lichen market export entries entries.csv",
        'lichen market export expenses trip.csv --circle "Lisbon trip"',
        "lichen market export due due.ics",
        "lichen market export all",
    ),
    exits=FINDS,
)
@click.argument(
    "what", type=click.Choice(["entries", "deals", "expenses", "due", "all"], case_sensitive=False)
)
@click.argument("file", type=click.Path(path_type=Path, dir_okay=False), required=False)
@click.option("--account", metavar="ID", help=_("Only the entries of this account."))
@click.option("--circle", metavar="CIRCLE", default="", help=_("Only the expenses of this circle."))
@click.option("--force", is_flag=True, help=_("Replace the file if it exists."))
async def export_command(
    session: Session,
    what: str,
    file: Path | None,
    account: str | None,
    circle: str,
    force: bool,
) -> None:
    """Export your deals, accounts and expenses, also the private ones.

    "entries", "deals" and "expenses" are CSV, "due" is iCalendar, "all" is JSON-LD. Without FILE,
    the text is written to standard output.

    The export names your private circles and their members.
    """
    # "-" stands for standard output.
    file = None if file == Path("-") else file
    if file and not force:
        refuse_existing(file, _("Choose another name, or replace it with --force."))
    async with session.client() as client:
        account_id = "" if account is None else await cli.resolve_id(client, account, cli.MESSAGE)
        pieces = ExportMarket(what, account_id, WORDS.language, circle).stream(client)
        if file:
            with atomic_file(file) as stream:
                async for piece in pieces:
                    stream.write(piece.encode())
            session.out.value({"file": str(file)}, _("Saved."))
            if what in {"all", "entries", "expenses"}:
                session.out.info(_("The export names your private circles and their members."))
        elif session.out.is_json:
            session.out.line_of_json({"text": "".join([piece async for piece in pieces])})
        else:
            async for piece in pieces:
                session.out.document(piece)
        await cli.warn_if_incomplete(session.out, client)


market_command = cli.command_group(
    "market",
    _("Market: offers, needs, deals and accounts."),
    nearby_command,
    offer_command,
    have_command,
    need_command,
    renew_command,
    withdraw_command,
    accept_command,
    deal_command,
    pay_command,
    mine_command,
    history_command,
    bill_command,
    account_command,
    export_command,
    synonyms={"list": "nearby", "show": "offer", "remove": "withdraw"},
)
