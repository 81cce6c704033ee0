"""``market nearby``, ``offer``, ``have``, ``need``, ``renew`` and ``withdraw``."""

import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import click

from lichen.apps.market.offers import api
from lichen.apps.market.offers.content import KINDS, WAYS, Offer
from lichen.apps.market.offers.wording import describe_offer
from lichen.feed.canonical import encode_compact
from lichen.sdk.cli import (
    DATA_EXITS,
    MESSAGE,
    WORDS,
    Exit,
    Names,
    Session,
    Since,
    _,
    check_files,
    command,
    dry_run_option,
    limit_option,
    resolve_id,
    safe_block,
    short_id,
    since_option,
    warn_if_incomplete,
)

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
    click.option("--from", "first_day", metavar="DATE", help=_("The first day; by default today.")),
    _DAYS,
    click.option("--replaces", metavar="ID", help=_("Withdraw this one at the same time.")),
    dry_run_option,
)


def detail_options(function: Callable[..., object]) -> Callable[..., object]:
    """Add the arguments and options that ``have`` and ``need`` share."""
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
    session: Session, since: Since, words: Sequence[str], after: str | None, **options: Any
) -> None:
    """List what people in your circles have and need, the newest first."""
    out = session.out
    async with session.client() as client:
        key = "" if after is None else await resolve_id(client, after, MESSAGE)
        request = api.ListOffers(words=" ".join(words), after=key, **given_options(options))
        found, names = await since.page(client, request, field="createdMs"), Names(client)
        due = [each async for each in api.ListExpiring().stream(client)]
        await names.learn([each.author for each in found])
        await warn_if_incomplete(out, client)
    for each in found:
        out.value(each, _summary(each, names))
    if not found:
        empty = _('Nothing in this list. Add something: lichen market have "A ladder"')
        out.info(since.if_empty(empty))
    elif len(found) == request.limit:
        out.info(_("There may be more. Add: --after {id}").format(id=found[-1].id))
    for offer in due:
        reminder = _("“{title}” has the end date {day}. Keep it listed: lichen market renew {id}")
        out.info(reminder.format(title=offer.title, day=_describe(offer)["end"], id=offer.id))


@command("offer", examples=("lichen market offer %Kwa6Ey",), exits=FINDS)
@click.argument("key", metavar="ID")
async def offer_command(session: Session, key: str) -> None:
    """Show an offer or need, and what matches it."""
    async with session.client() as client:
        offer = await api.GetOffer(await resolve_id(client, key, MESSAGE)).call(client)
        matches, names = offer.matches, Names(client)
        await names.learn([each.author for each in (offer, *matches)])
        await warn_if_incomplete(session.out, client)
    texts = _describe(offer)
    facts = {
        _("Category"): texts["kind"],
        _("First day"): texts["start"],
        _("Picture"): offer.image,
    }
    lines = [_summary(offer, names), offer.id]
    lines += [f"{label}: {fact}" for label, fact in facts.items() if fact]
    if len(offer.promises) > 1:
        lines.append(_("This is promised more than once."))
    if offer.text:
        lines += ["", safe_block(offer.text)]
    if matches:
        lines += ["", _("These may fit"), *(_summary(each, names) for each in matches)]
    session.out.value(offer, "\n".join(lines))


@command(
    "have",
    examples=(
        'lichen market have "A long ladder" --way lend',
        'lichen market have "Blue bicycle" --price "80 EUR" --area Harbour --picture bicycle.jpg',
    ),
    exits=PUBLISHES,
)
@detail_options
async def have_command(session: Session, line: Sequence[str], **options: Any) -> None:
    """Offer something publicly, and print the id of the offer."""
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
    """Ask for something publicly, and print the id of the need."""
    await _add(session, "need", line, **options)


@command("renew", examples=("lichen market renew %Kwa6Ey --days 14",), exits=PUBLISHES)
@click.argument("key", metavar="ID")
@_DAYS
@dry_run_option
async def renew_command(session: Session, key: str, days: str | None, is_dry_run: bool) -> None:
    """List your offer or need for longer, or again."""
    await _publish(session, api.RenewOffer(key, days or "", is_dry_run))


@command("withdraw", examples=("lichen market withdraw %Kwa6Ey",), exits=PUBLISHES)
@click.argument("key", metavar="ID")
@dry_run_option
async def withdraw_command(session: Session, key: str, is_dry_run: bool) -> None:
    """Take your offer or need off the lists. What you promised still stands."""
    await _publish(session, api.WithdrawOffer(key, is_dry_run))


async def _add(
    session: Session, side: str, line: Sequence[str], is_dry_run: bool, **options: Any
) -> None:
    request = api.AddOffer(
        side, " ".join(line), language=WORDS.language, dry_run=is_dry_run, **given_options(options)
    )
    if request.image:
        check_files([Path(request.image)], ())
    async with session.client() as client:
        if options["replaces"] is not None:
            request.replaces = await resolve_id(client, request.replaces, MESSAGE)
        if request.image:
            path = str(Path.cwd() / request.image)
            attached: Any = await client.call("blobs.attach", {"path": path})
            request.image = attached["link"]
        _report(session, await request.call(client), is_dry_run)


async def _publish(session: Session, request: api.RenewOffer | api.WithdrawOffer) -> None:
    async with session.client() as client:
        request.id = await resolve_id(client, request.id, MESSAGE)
        _report(session, await request.call(client), request.dry_run)


def given_options(options: dict[str, Any]) -> dict[str, Any]:
    """Return the options that were given, as members of a request."""
    return {name: value for name, value in options.items() if value is not None}


def _report(session: Session, change: api.OfferChange, is_dry_run: bool) -> None:
    out, contents = session.out, [encode_compact(each) for each in change.contents]
    if not contents:
        out.value(change, _("Nothing to change; nothing was published."))
    elif is_dry_run:
        out.value(change, "\n".join(contents))
        words = _("{count} bytes of content, readable by everybody. Nothing was published.")
        out.info(words.format(count=WORDS.number(len("".join(contents).encode()))))
    else:
        out.value(change, str(change.id))
        out.info(_("Published. Show it: lichen market offer {id}").format(id=change.id))


def _describe(offer: Offer) -> dict[str, str]:
    return describe_offer(offer, WORDS, time.time() * 1000)


def _summary(offer: Offer, names: Names) -> str:
    texts = _describe(offer)
    end = texts["status"] or _("until {day}").format(day=texts["end"])
    author = names.name(offer.author)
    facts = (texts["way"], texts["quantity"], texts["price"], offer.area, author, end)
    head = f"{short_id(offer.id)}  {texts['side']}: {offer.title}"
    return f"{head}\n    {' · '.join(filter(None, facts))}"
