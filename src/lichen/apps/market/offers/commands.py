"""``market nearby``, ``offer``, ``have``, ``need``, ``renew`` and ``withdraw``."""

import time
from collections.abc import Callable, Sequence
from pathlib import Path

import click
import msgspec

from lichen.apps.market.offers.content import KINDS, WAYS, Offer
from lichen.apps.market.offers.wording import tell_offer
from lichen.cli.command import DATA_EXITS, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.ids import MESSAGE, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.publishing import check_files, dry_run_option
from lichen.cli.session import Session, list_member, member, text_member
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_block, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue, encode_compact

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)
PUBLISHES = (*FINDS, Exit.INVALID, Exit.UNREACHABLE)
_KIND = click.option(
    "--kind", type=click.Choice(KINDS, case_sensitive=False), help=_("The kind of thing.")
)
_AREA = click.option("--area", metavar="TEXT", help=_("A district or village, not your address."))
_DAYS = click.option("--days", metavar="N", help=_("Days until it expires; by default 30."))
_OPTIONS = (
    click.argument("line", nargs=-1, required=True),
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
    click.option("--from", metavar="DATE", help=_("The first day; by default today.")),
    _DAYS,
    click.option("--replaces", metavar="ID", help=_("Withdraw this one at the same time.")),
    dry_run_option,
)


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the line and the options of an offer or need."""
    for option in reversed(_OPTIONS):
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
    type=click.Choice(["all", "have", "need", "own"], case_sensitive=False),
    help=_("Only offers, only needs, or all of your own, also past ones."),
)
@_KIND
@_AREA
@click.option("--after", metavar="ID", help=_("Continue the list after this one."))
@limit_option(50)
@since_option
async def nearby_command(
    session: Session, since: Since, words: Sequence[str], after: str | None, **options: JsonValue
) -> None:
    """List what people in your circles have and need, the newest first."""
    out = session.out
    async with session.client() as client:
        key = None if after is None else await resolve_id(client, after, MESSAGE)
        asked = {**options, "words": " ".join(words), "after": key}
        found = await since.page(client, "market.nearby", asked, "createdMs")
        due = [each async for each in client.source("market.expiring")]
        names = Names(client)
        await names.learn([text_member(each, "author") for each in found])
        await warn_if_incomplete(out, client)
    for each in found:
        out.value(each, _summary(each, names))
    if not found:
        empty = _('Nothing in this list. Add something: lichen market have "A ladder"')
        out.words(since.if_empty(empty))
    elif len(found) == options["limit"]:
        out.words(_("There may be more. Add: --after {id}").format(id=text_member(found[-1], "id")))
    for offer, told in map(_read, due):
        reminder = _("“{title}” has the end date {day}. Keep it listed: lichen market renew {id}")
        out.words(reminder.format(title=offer.title, day=told["end"], id=offer.id))


@command("offer", examples=("lichen market offer %Kwa6Ey",), exits=FINDS)
@click.argument("key", metavar="ID")
async def offer_command(session: Session, key: str) -> None:
    """Show an offer or need, and what matches it."""
    async with session.client() as client:
        one = await client.call("market.offer", {"id": await resolve_id(client, key, MESSAGE)})
        matches, names = list_member(one, "matches"), Names(client)
        await names.learn([text_member(each, "author") for each in (one, *matches)])
        await warn_if_incomplete(session.out, client)
    offer, told = _read(one)
    facts = {_("Category"): told["kind"], _("First day"): told["start"], _("Picture"): offer.image}
    lines = [_summary(one, names), offer.id]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    if len(offer.promises) > 1:
        lines.append(_("This is promised more than once."))
    if offer.text:
        lines += ["", clean_block(offer.text)]
    if matches:
        lines += ["", _("These may fit"), *(_summary(each, names) for each in matches)]
    session.out.value(one, "\n".join(lines))


@command(
    "have",
    examples=(
        'lichen market have "A long ladder" --way lend',
        'lichen market have "Blue bicycle" --price "80 EUR" --area Harbour --picture bicycle.jpg',
    ),
    exits=PUBLISHES,
)
@detail_options
async def have_command(session: Session, line: Sequence[str], **details: JsonValue) -> None:
    """Offer something publicly, and print the id of the offer."""
    await _write(session, "market.add", {**details, "side": "have", "title": " ".join(line)})


@command(
    "need",
    examples=(
        'lichen market need "A drill" --way lend --days 7',
        'lichen market need "Help with moving" --way help --price "3 h"',
    ),
    exits=PUBLISHES,
)
@detail_options
async def need_command(session: Session, line: Sequence[str], **details: JsonValue) -> None:
    """Ask for something publicly, and print the id of the need."""
    await _write(session, "market.add", {**details, "side": "need", "title": " ".join(line)})


@command("renew", examples=("lichen market renew %Kwa6Ey --days 14",), exits=PUBLISHES)
@click.argument("id")
@_DAYS
@dry_run_option
async def renew_command(session: Session, **options: JsonValue) -> None:
    """List your offer or need for longer, or again."""
    await _write(session, "market.renew", options)


@command("withdraw", examples=("lichen market withdraw %Kwa6Ey",), exits=PUBLISHES)
@click.argument("id")
@dry_run_option
async def withdraw_command(session: Session, **options: JsonValue) -> None:
    """Take your offer or need off the lists. What you promised still stands."""
    await _write(session, "market.withdraw", options)


async def _write(session: Session, method: str, options: dict[str, JsonValue]) -> None:
    """Call a method that publishes, and say what came of it."""
    is_dry_run, out = options.pop("is_dry_run"), session.out
    asked = {**options, "dryRun": is_dry_run, "language": WORDS.language}
    if picture := text_member(options, "image"):
        check_files([Path(picture)], ())
    async with session.client() as client:
        for name in ("id", "replaces"):
            if options.get(name) is not None:
                asked[name] = await resolve_id(client, text_member(options, name), MESSAGE)
        if picture:
            attached = await client.call("blobs.attach", {"path": str(Path.cwd() / picture)})
            asked["image"] = member(attached, "link")
        written = await client.call(method, asked)
    contents = [encode_compact(each) for each in list_member(written, "contents")]
    if not contents:
        out.value(written, _("Nothing to change; nothing was published."))
    elif is_dry_run:
        out.value(written, "\n".join(contents))
        words = _("{count} bytes of content, readable by everybody. Nothing was published.")
        out.words(words.format(count=WORDS.number(len("".join(contents).encode()))))
    else:
        key = text_member(written, "id")
        out.value(written, key)
        out.words(_("Published. Show it: lichen market offer {id}").format(id=key))


def _read(plain: JsonValue) -> tuple[Offer, dict[str, str]]:
    offer = msgspec.convert(plain, Offer)
    return offer, tell_offer(offer, WORDS, time.time() * 1000)


def _summary(plain: JsonValue, names: Names) -> str:
    offer, told = _read(plain)
    end = told["status"] or _("until {day}").format(day=told["end"])
    facts = (
        told["way"],
        told["quantity"],
        told["price"],
        offer.area,
        names.name(offer.author),
        end,
    )
    head = f"{short_id(offer.id)}  {told['side']}: {offer.title}"
    return f"{head}\n    {' · '.join(filter(None, facts))}"


COMMANDS = (
    nearby_command,
    offer_command,
    have_command,
    need_command,
    renew_command,
    withdraw_command,
)
