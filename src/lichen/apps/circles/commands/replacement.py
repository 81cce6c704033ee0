"""``--in-place-of``, which the commands that admit or invite somebody share."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click

from lichen.apps.circles import api
from lichen.apps.circles.commands.dialogue import (
    confirm,
    now_ms,
    report,
    resolve_people,
    warn_of_side_effects,
    wording_for,
)
from lichen.apps.circles.membership import wording
from lichen.sdk.cli import FEED, WORDS, Output, _, safe_line, usage_error

if TYPE_CHECKING:
    from lichen.sdk.cli import Client


new_option = click.option(
    "--new", is_flag=True, help=_("Admit them as new, although they may have been here before.")
)
_OPTIONS = (
    click.option(
        "--in-place-of",
        "old",
        metavar="WHO",
        help=_("The member whose place they take, since both are one person."),
    ),
    click.option(
        "--for-good",
        is_flag=True,
        help=_("Remove the old identity for good, since somebody else may have it."),
    ),
    click.option(
        "--anyway",
        is_flag=True,
        help=_("Also if a debt or an overdue question is open, or the person has moved."),
    ),
    click.option("--yes", is_flag=True, help=_("Do not ask.")),
)


def replacement_options[Command: Callable[..., Any]](function: Command) -> Command:
    """Add the options that a command passes on to this module by name."""
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def check_options(people: int, *, old: str | None, for_good: bool, **_others: bool) -> None:
    """Raise a usage error unless the options fit each other, and the number of people."""
    if old is not None and people != 1:
        raise usage_error(_("Name exactly one person for --in-place-of."))
    if for_good and old is None:
        raise usage_error(_("--for-good needs --in-place-of."))


async def admit_in_place(
    out: Output,
    client: "Client",
    circle: str,
    person: str,
    *,
    old: str,
    for_good: bool,
    anyway: bool,
    yes: bool,
) -> api.Done:
    """Admit one person, by id or by the number of their request, in the place of another."""
    plan, for_good = await _confirm(out, client, circle, old, person, for_good=for_good, yes=yes)
    done = await api.Replace(plan.circle, person, plan.old, for_good, anyway).call(client)
    report(out, done, *await _changes(client, done, for_good=for_good))
    return done


async def _changes(client: "Client", done: api.Done, *, for_good: bool) -> list[str]:
    """Return the new entries of the minutes as sentences, and how far a removal has come."""
    minutes = api.Minutes(done.id).stream(client)
    rows = [row async for row in minutes if row.message in done.messages]
    notes = (await api.GetCircle(done.id).call(client)).notes if for_good else []
    say = await wording_for(client, [rows, notes], done.id)
    return [*(say.minutes(row, now_ms()) for row in rows), *map(say.note, notes)]


async def prepare_link(
    out: Output, client: "Client", circle: str, *, old: str, for_good: bool, anyway: bool, yes: bool
) -> str:
    """Return the id of the member whom a link replaces. A stolen key is removed at once."""
    plan, for_good = await _confirm(out, client, circle, old, None, for_good=for_good, yes=yes)
    if for_good:
        removal = api.RemoveForGood(plan.circle, [plan.old], anyway, is_replaced=True)
        for sentence in await _changes(client, await removal.call(client), for_good=True):
            out.info(safe_line(sentence))
    return plan.old


async def _confirm(
    out: Output,
    client: "Client",
    circle: str,
    old: str,
    new: str | None,
    *,
    for_good: bool,
    yes: bool,
) -> tuple[api.Replacement, bool]:
    """Say what happens, and return it with whether the old key is to be removed for good."""
    (feed,) = await resolve_people(client, [old], FEED)
    plan = await api.PreviewReplacement(circle, feed).call(client)
    say = await wording_for(client, plan, plan.circle)
    if plan.running_host is not None:
        offer = wording.sign_in_offer(say.people([plan.old]), say.people([plan.running_host]))
        out.alert(safe_line(WORDS.translate(offer)))
        out.info(_("The host makes one with: lichen host sign-in {id}").format(id=plan.old))
    out.alert(WORDS.translate(wording.REPLACING))
    cautions = wording.replacement_cautions(
        was_removed=plan.was_removed, leaves_balance=plan.leaves_balance
    )
    for each in cautions:
        out.alert(WORDS.translate(each))
    for title in plan.overdue:
        out.alert(safe_line(WORDS.translate(wording.closed_first(title))))
    if plan.obstacle is None:
        is_asked = not (for_good or yes or plan.is_excluded)
        for_good = for_good or (is_asked and out.confirm(WORDS.translate(wording.MAY_BE_STOLEN)))
        if for_good and not plan.is_excluded:
            one = await api.GetCircle(plan.circle).call(client)
            await warn_of_side_effects(out, client, one, [plan.old], new)
    elif plan.obstacle.code != "public" and not for_good:
        out.alert(f"{WORDS.translate(wording.STILL_READS)} {safe_line(say.note(plan.obstacle))}")
    confirm(out, _("Go ahead?"), is_sure=yes)
    return plan, for_good
