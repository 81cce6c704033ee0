"""``--in-place-of``, which the commands that admit or invite somebody share.

A member who has a new identity would count twice. So the circle's steward admits the new key in the
place of the old one, which is removed in the same step. An ordinary removal leaves the old key able
to read. If somebody else may have it, it is removed *for good*, which gives a private circle a new
key.

``circle admit``, ``circle invite`` and ``poster admit`` take ``_OPTIONS`` as ``**replacing``, and
pass them on as the keyword arguments ``old``, ``for_good``, ``anyway`` and ``yes``.
"""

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
    # Somebody has "moved" if they have changed to a new identity. For that case, the client reads
    # this option itself (``cli/old_keys.py``).
    click.option(
        "--anyway",
        is_flag=True,
        help=_("Also if a debt or an overdue question is open, or the person has moved."),
    ),
    click.option("--yes", is_flag=True, help=_("Do not ask.")),
)


def replacement_options[Command: Callable[..., Any]](function: Command) -> Command:
    """Add the options that a command passes on to this module by name."""
    # Decorators apply from the bottom up, so this keeps the order of the options in the help.
    for option in reversed(_OPTIONS):
        function = option(function)
    return function


def check_options(people_count: int, *, old: str | None, for_good: bool, **_others: bool) -> None:
    """Raise a usage error unless the options fit each other, and the number of people."""
    if old is not None and people_count != 1:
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
    """Admit one person in the place of another, after the warnings, and print what has changed.

    ``person`` is a feed id, or the six digits of a request that was made with a poster.
    """
    plan, for_good = await _confirm_replacement(
        out, client, circle, old, new=person, for_good=for_good, yes=yes
    )
    request = api.Replace(
        circle=plan.circle, person=person, old=plan.old, for_good=for_good, anyway=anyway
    )
    done = await request.call(client)
    report(out, done, *await _change_sentences(client, done, for_good=for_good))
    return done


async def _change_sentences(client: "Client", done: api.Done, *, for_good: bool) -> list[str]:
    """Return the new entries of the circle's minutes, the steward's record, as sentences.

    After a removal for good the circle's notes follow, which say how far the change of key has
    come.
    """
    minutes = api.Minutes(done.id).stream(client)
    rows = [row async for row in minutes if row.message in done.messages]
    notes = (await api.GetCircle(done.id).call(client)).notes if for_good else []
    say = await wording_for(client, [rows, notes], done.id)
    return [*(say.minutes(row, now_ms()) for row in rows), *map(say.note, notes)]


async def prepare_link(
    out: Output, client: "Client", circle: str, *, old: str, for_good: bool, anyway: bool, yes: bool
) -> str:
    """Confirm that a friend link is to replace a member, and return that member's id.

    A key that may be stolen is removed for good at once, since the link may not be used for days.
    The caller makes the link.
    """
    plan, for_good = await _confirm_replacement(
        out, client, circle, old, new=None, for_good=for_good, yes=yes
    )
    if for_good:
        # ``is_replaced`` says that the person returns with a new key, which takes over their
        # balance.
        removal = api.RemoveForGood(plan.circle, [plan.old], anyway, is_replaced=True)
        for sentence in await _change_sentences(client, await removal.call(client), for_good=True):
            out.info(safe_line(sentence))
    return plan.old


async def _confirm_replacement(
    out: Output,
    client: "Client",
    circle: str,
    old: str,
    new: str | None,
    *,
    for_good: bool,
    yes: bool,
) -> tuple[api.Replacement, bool]:
    """Say what the replacement does, and ask whether to go ahead. Raises ApiError for a no.

    Return the peer's preview, and whether to remove the old key for good, which a terminal is asked
    if ``for_good`` is not set. ``new`` is None for a link, whose user is not known yet.
    """
    # The name of somebody who has changed to a new identity usually means their new key. With
    # ``FEED`` it can still mean the old key, which is the one to replace.
    (old_id,) = await resolve_people(client, [old], FEED)
    plan = await api.PreviewReplacement(circle, old_id).call(client)
    say = await wording_for(client, plan, plan.circle)
    # The member's old key is kept by a host whose computer still runs. So they need no new key: a
    # sign-in link from that host gives them back their identity, with their private chats.
    if plan.running_host is not None:
        offer = wording.sign_in_offer(say.people([plan.old]), say.people([plan.running_host]))
        out.alert(safe_line(WORDS.translate(offer)))
        out.info(_("The host makes one with: lichen host sign-in {id}").format(id=plan.old))
    out.alert(WORDS.translate(wording.REPLACING))
    cautions = wording.replacement_cautions(
        was_removed=plan.was_removed, leaves_balance=plan.leaves_balance
    )
    for caution in cautions:
        out.alert(WORDS.translate(caution))
    for title in plan.overdue:
        out.alert(safe_line(WORDS.translate(wording.closed_first(title))))
    # An ``obstacle`` is why removal for good is impossible. ``is_excluded`` says that it has
    # happened already.
    if plan.obstacle is None:
        should_ask = not (for_good or yes or plan.is_excluded)
        for_good = for_good or (should_ask and out.confirm(WORDS.translate(wording.MAY_BE_STOLEN)))
        if for_good and not plan.is_excluded:
            details = await api.GetCircle(plan.circle).call(client)
            await warn_of_side_effects(out, client, details, [plan.old], admitted=new)
    # Everybody reads a public circle anyway. With ``for_good``, the peer's refusal names the
    # obstacle.
    elif plan.obstacle.code != "public" and not for_good:
        out.alert(f"{WORDS.translate(wording.STILL_READS)} {safe_line(say.note(plan.obstacle))}")
    confirm(out, _("Go ahead?"), is_sure=yes)
    return plan, for_good
