"""``market accept``, ``deal``, ``pay``, ``mine`` and ``history``."""

from typing import Any

import click
from msgspec.structs import replace

from lichen.apps.market.accounts.rules import Entry
from lichen.apps.market.accounts.wording import ADVICE
from lichen.apps.market.amounts import Amount, format_amount
from lichen.apps.market.deals import api, wording
from lichen.apps.market.deals.content import Terms
from lichen.apps.market.deals.things import Move
from lichen.apps.market.offers.commands import FINDS, PUBLISHES, given_options
from lichen.feed.message import FeedId
from lichen.sdk.cli import (
    FEED,
    MESSAGE,
    WORDS,
    Names,
    Session,
    Since,
    _,
    command,
    resolve_id,
    safe_line,
    short_id,
    since_option,
    usage_error,
)

_note_option = click.option(
    "--note", "text", metavar="TEXT", help=_("A note for the other person.")
)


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
async def accept_command(
    session: Session, offer: str, witnesses: tuple[str, ...], **options: Any
) -> None:
    """Answer an offer or need, and print the id of the deal.

    The deal is private. It binds you both when the other person agrees.
    """
    async with session.client() as client:
        key = await resolve_id(client, offer, MESSAGE)
        feeds = [FeedId(await resolve_id(client, each, FEED)) for each in witnesses]
        given = given_options(options)
        deal = await api.AcceptOffer(key, witnesses=feeds, language=WORDS.language, **given).call(
            client
        )
    session.out.value(deal, deal.id)
    session.out.info(_("Show the deal: lichen market deal {id}").format(id=deal.id))


@command(
    "deal",
    examples=(
        "lichen market deal %p3Rt0c",
        'lichen market deal %p3Rt0c agree --note "Saturday at ten"',
        "lichen market deal %p3Rt0c extend --due 2031-05-31",
    ),
    exits=PUBLISHES,
)
@click.argument("deal", metavar="ID")
@click.argument(
    "act",
    metavar="[STEP]",
    type=click.Choice(
        [act for act in wording.STEP_LABELS if act != "accept"], case_sensitive=False
    ),
    required=False,
)
@click.option("--due", metavar="DATE", help=_("With extend: the new day of the return."))
@_note_option
async def deal_command(
    session: Session, deal: str, act: str | None, due: str | None, text: str | None
) -> None:
    """Show a deal and your possible steps, or take a step.

    The steps are agree, handover, receipt, thanks and cancel; extend, return and returned for a
    loan; seen for a witness; release to remove the mark of a cancelled promise; restock to show
    how much is left.
    """
    if text and not act:
        raise usage_error(_("A note needs a step."))
    if due and not act:
        raise usage_error(_("Only the extension of a loan takes a day."))
    async with session.client() as client:
        key, names = await resolve_id(client, deal, MESSAGE), Names(client)
        if act and (await api.TakeStep(key, act, text or "", due or "").call(client)).already:
            session.out.info(_("Nothing to change; nothing was published."))
        case = await api.GetDeal(key).call(client)
        await names.learn(case.deal.terms.people)
    session.out.value(case, "\n".join(_deal_lines(case, names)))
    for each in case.acts:
        label = WORDS.translate(wording.STEP_LABELS[each])
        more = " --due DATE" if each == "extend" else ""
        session.out.info(f"lichen market deal {key[:12]} {each + more:8}  # {label}")


@command("pay", examples=("lichen market pay %p3Rt0c",), exits=PUBLISHES)
@click.argument("deal", metavar="ID")
@click.option("--account", metavar="ID", help=_("Which account, if you share several."))
@click.option(
    "--round", "may_round", is_flag=True, help=_("Round a price that the account cannot hold.")
)
async def pay_command(session: Session, deal: str, account: str | None, may_round: bool) -> None:
    """Enter the price of a deal in an account, or confirm that entry."""
    async with session.client() as client:
        key = await resolve_id(client, deal, MESSAGE)
        account = await resolve_id(client, account, MESSAGE) if account else None
        entry = await api.PayForDeal(key, account, may_round).call(client)
    session.out.value(entry, _entry(entry))


@command("mine", examples=("lichen market mine", "lichen market mine --all --json"))
@click.option("--all", "has_past", is_flag=True, help=_("Also list earlier deals."))
@since_option
async def mine_command(session: Session, since: Since, has_past: bool) -> None:
    """List your requests, promises and loans."""
    async with session.client() as client:
        names = Names(client)
        cases = [each async for each in api.ListDeals(has_past).stream(client)]
        cases = [each for each in cases if any(since.includes(s.at_ms) for s in each.deal.steps)]
        await names.learn(feed for case in cases for feed in case.deal.terms.people)
    for case in cases:
        deal, section = case.deal, WORDS.translate(wording.SECTIONS[case.section])
        facts = (section, _between(deal.terms, names), str(deal.due or ""), _status(case))
        head = f"{short_id(deal.id)}  {safe_line(deal.terms.title)}"
        session.out.value(case, f"{head}\n  {' · '.join(filter(None, facts))}")
    if not cases:
        session.out.info(_("No deals here"))


@command("history", examples=("lichen market history %Kwa6Ey",), exits=FINDS)
@click.argument("offer", metavar="ID")
@since_option
async def history_command(session: Session, since: Since, offer: str) -> None:
    """Show the history of an offered thing, and who has it."""
    async with session.client() as client:
        thing = await api.GetThing(await resolve_id(client, offer, MESSAGE)).call(client)
        moves, names = [each for each in thing.moves if since.includes(each.at_ms)], Names(client)
        await names.learn(feed for move in moves for feed in (move.giver, move.taker))
    lines = []
    for move in moves:
        when, what = WORDS.moment(move.at_ms / 1000), WORDS.translate(wording.MOVES[move.what])
        lines.append(f"{when}  {what}: {_between(move, names)}  {_amount(move.quantity)}")
    for each in thing.holdings:
        holder = names.name(each.holder)
        lines.append(f"{_('Who has it')}: {holder}  {_amount(each.quantity)}")
    if thing.is_overdrawn:
        lines.append(WORDS.translate(wording.WARNINGS["twice"]))
    session.out.value(replace(thing, moves=moves), "\n".join(lines) or _("No deals here"))


def _deal_lines(case: api.CaseWithPayments, names: Names) -> list[str]:
    deal, terms = case.deal, case.deal.terms
    asked, offered = (
        [each.title, _amount(each.quantity), _amount(each.price)] if each else []
        for each in (terms, case.offer)
    )
    facts = {
        _("Quantity"): _amount(terms.quantity),
        _("Price"): _amount(terms.price),
        _("Originally"): "" if asked == offered else " · ".join(filter(None, offered)),
        _("Due back") if terms.mode == "lend" else _("Due"): deal.due,
        _("Witnesses"): ", ".join(map(names.name, terms.witnesses)),
    }
    lines = [terms.title, _between(terms, names), _status(case)]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    lines += map(_payment, case.payments)
    if deal.is_public:
        lines.append(_("Everybody can read this deal."))
    for step in deal.steps:
        when, who = WORDS.moment(step.at_ms / 1000), names.name(step.author)
        label = wording.describe_step(step.act, step.due, step.author == terms.giver, WORDS)
        lines.append(f"{when}  {who}: {label}. {step.text}".rstrip())
    return lines


def _between(value: Terms | Move, names: Names) -> str:
    return " → ".join(map(names.name, dict.fromkeys((value.giver, value.taker))))


def _status(case: api.Case) -> str:
    parts = (
        wording.STATES[case.deal.state],
        _("Your turn") if case.is_turn else "",
        wording.URGENCIES.get(case.urgency),
        wording.WARNINGS.get(case.warning),
    )
    return " · ".join(WORDS.translate(part) for part in parts if part)


def _entry(entry: Entry) -> str:
    state = wording.PAYMENTS.get(entry.state, wording.STATES["cancelled"])
    return f"{WORDS.translate(state)}: {_amount(Amount(entry.amount, entry.unit))}"


def _payment(payment: api.Payment) -> str:
    parts = [_entry(payment)]
    if payment.corrected != payment.amount:
        corrected = _amount(Amount(payment.corrected, payment.unit))
        parts.append(_("With confirmed corrections: %(amount)s") % {"amount": corrected})
    if payment.advice:
        advice = WORDS.translate(ADVICE[payment.advice.kind])
        parts.append(f"{advice} (lichen market account show {payment.account[:12]})")
    return " · ".join(parts)


def _amount(amount: Amount | None) -> str:
    return format_amount(amount, WORDS) if amount else ""
