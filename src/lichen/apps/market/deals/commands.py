"""``market accept``, ``deal``, ``pay``, ``mine`` and ``history``."""

from decimal import Decimal

import click

from lichen.apps.market.accounts.telling import ADVICE
from lichen.apps.market.amounts import Amount, format_amount, read_amount
from lichen.apps.market.deals import telling
from lichen.apps.market.deals.content import parse_due
from lichen.cli.command import DATA_EXITS, command, usage_error
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, MESSAGE, Names, resolve_id
from lichen.cli.session import Session, list_member, member, number_member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)
PUBLISHES = (*FINDS, Exit.INVALID, Exit.UNREACHABLE)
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
    session: Session, offer: str, witnesses: tuple[str, ...], **typed: JsonValue
) -> None:
    """Answer an offer or need, and print the id of the deal.

    The deal is private. It binds you both when the other person agrees.
    """
    async with session.client() as client:
        typed["offer"] = await resolve_id(client, offer, MESSAGE)
        typed["witnesses"] = [await resolve_id(client, each, FEED) for each in witnesses]
        written = await client.call("market.accept", {**typed, "language": WORDS.language})
    key = text_member(written, "id")
    session.out.value(written, key)
    session.out.words(_("Show the deal: lichen market deal {id}").format(id=key))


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
    type=click.Choice([act for act in telling.SAYINGS if act != "accept"], case_sensitive=False),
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
        step: JsonValue = {"id": key, "act": act, "text": text, "due": due}
        if act and member(await client.call("market.step", step), "already"):
            session.out.words(_("Nothing to change; nothing was published."))
        case = await client.call("market.deal", {"id": key})
        await names.learn(_people(case))
    session.out.value(case, "\n".join(_deal_lines(case, names)))
    for each in map(str, list_member(case, "acts")):
        saying = WORDS.tell(telling.SAYINGS[each])
        more = " --due DATE" if each == "extend" else ""
        session.out.words(f"lichen market deal {key[:12]} {each + more:8}  # {saying}")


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
        book = await resolve_id(client, account, MESSAGE) if account else None
        entry = await client.call("market.pay", {"id": key, "account": book, "round": may_round})
    session.out.value(entry, _payment(entry))


@command("mine", examples=("lichen market mine", "lichen market mine --all --json"))
@click.option("--all", "has_past", is_flag=True, help=_("Also list earlier deals."))
@since_option
async def mine_command(session: Session, since: Since, has_past: bool) -> None:
    """List your requests, promises and loans."""
    async with session.client() as client:
        cases = [each async for each in client.source("market.mine", {"all": has_past})]
        cases = [each for each in cases if since.keep(list_member(each, "deal", "steps"), "atMs")]
        names = Names(client)
        await names.learn(feed for case in cases for feed in _people(case))
    for case in cases:
        terms, key = member(case, "deal", "terms"), text_member(case, "deal", "id")
        section = WORDS.tell(telling.SECTIONS[text_member(case, "section")])
        facts = (section, _between(terms, names), _due(case), _standing(case))
        head = f"{short_id(key)}  {clean_line(text_member(terms, 'title'))}"
        session.out.value(case, f"{head}\n  {' · '.join(filter(None, facts))}")
    if not cases:
        session.out.words(_("No deals here"))


@command("history", examples=("lichen market history %Kwa6Ey",), exits=FINDS)
@click.argument("offer", metavar="ID")
@since_option
async def history_command(session: Session, since: Since, offer: str) -> None:
    """Show the history of an offered thing, and who has it."""
    async with session.client() as client:
        thing = await client.call(
            "market.thing", {"offer": await resolve_id(client, offer, MESSAGE)}
        )
        moves, names = since.keep(list_member(thing, "moves"), "atMs"), Names(client)
        assert isinstance(thing, dict), "a thing is an object"
        thing["moves"] = moves
        await names.learn(text_member(move, role) for move in moves for role in ("giver", "taker"))
    lines = []
    for move in moves:
        what = WORDS.tell(telling.MOVES[text_member(move, "what")])
        lines.append(f"{_when(move)}  {what}: {_between(move, names)}  {_amount(move, 'quantity')}")
    for each in list_member(thing, "holdings"):
        holder = names.name(text_member(each, "holder"))
        lines.append(f"{_('Who has it')}: {holder}  {_amount(each, 'quantity')}")
    if member(thing, "isOverdrawn"):
        lines.append(WORDS.tell(telling.WARNINGS["twice"]))
    session.out.value(thing, "\n".join(lines) or _("No deals here"))


def _deal_lines(case: JsonValue, names: Names) -> list[str]:
    terms = member(case, "deal", "terms")
    is_loan = text_member(terms, "mode") == "lend"
    asked, offered = (
        [text_member(each, "title"), _amount(each, "quantity"), _amount(each, "price")]
        for each in (terms, member(case, "offer"))
    )
    facts = {
        _("Quantity"): asked[1],
        _("Price"): asked[2],
        _("Originally"): "" if asked == offered else " · ".join(filter(None, offered)),
        _("Due back") if is_loan else _("Due"): _due(case),
        _("Witnesses"): ", ".join(map(names.name, _people(case)[2:])),
    }
    lines = [asked[0], _between(terms, names), _standing(case)]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    lines += map(_payment, list_member(case, "payments"))
    if member(case, "deal", "isPublic"):
        lines.append(_("Everybody can read this deal."))
    for step in list_member(case, "deal", "steps"):
        author, day = text_member(step, "author"), parse_due(member(step, "due"))
        who, is_giver = names.name(author), author == text_member(terms, "giver")
        saying = telling.tell_step(text_member(step, "act"), day, is_giver, WORDS)
        lines.append(f"{_when(step)}  {who}: {saying}. {text_member(step, 'text')}".rstrip())
    return lines


def _people(case: JsonValue) -> list[str]:
    terms = member(case, "deal", "terms")
    parties = (member(terms, "giver"), member(terms, "taker"))
    return [str(feed) for feed in (*parties, *list_member(terms, "witnesses"))]


def _between(value: JsonValue, names: Names) -> str:
    feeds = dict.fromkeys(text_member(value, role) for role in ("giver", "taker"))
    return " → ".join(map(names.name, feeds))


def _standing(case: JsonValue) -> str:
    parts = (
        telling.STATES[text_member(case, "deal", "state")],
        _("Your turn") if member(case, "isTurn") else "",
        telling.URGENCIES.get(text_member(case, "urgency")),
        telling.WARNINGS.get(text_member(case, "warning")),
    )
    return " · ".join(WORDS.tell(part) for part in parts if part)


def _due(case: JsonValue) -> str:
    return text_member(case, "deal", "due") or text_member(case, "deal", "terms", "due")


def _payment(entry: JsonValue) -> str:
    state = telling.PAYMENTS.get(text_member(entry, "state"), telling.STATES["cancelled"])
    parts = [f"{WORDS.tell(state)}: {_paid(entry, 'amount')}"]
    if member(entry, "corrected") not in (None, member(entry, "amount")):
        corrected = _("With confirmed corrections: %(amount)s")
        parts.append(corrected % {"amount": _paid(entry, "corrected")})
    if kind := text_member(entry, "advice", "kind"):
        account = text_member(entry, "account")[:12]
        parts.append(f"{WORDS.tell(ADVICE[kind])} (lichen market account show {account})")
    return " · ".join(parts)


def _paid(entry: JsonValue, name: str) -> str:
    return format_amount(
        Amount(Decimal(text_member(entry, name)), text_member(entry, "unit")), WORDS
    )


def _amount(value: JsonValue, name: str) -> str:
    amount = read_amount(member(value, name))
    return format_amount(amount, WORDS) if amount else ""


def _when(value: JsonValue) -> str:
    return WORDS.moment(number_member(value, "atMs") / 1000)


COMMANDS = (accept_command, deal_command, pay_command, mine_command, history_command)
