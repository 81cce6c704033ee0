"""The ``lichen circle`` commands.

Each command calls the peer's methods (``api``), which enforce the rules. This module adds the
output, warnings before steps that are hard to undo, and a suggestion for the next command.

The *owner* is the person who uses this peer. A circle's *steward* admits and removes members, and
records that in its *minutes*. The *deputy* may *continue* the circle: start a new one of the same
name, into which the members follow. Removing that deputy *for good*, which also changes a private
circle's key, *undoes* the continuation. A *delegate* holds their circle's *seat* in a wider circle,
and reports its totals there. A *host* runs the peers of other members, and has their keys.

Those warnings use ``out.alert``, so that scripts see them too. Most then ask "Go ahead?",
unless ``is_sure`` is set (usually by ``--yes``) or there is no terminal. Answering no raises
ApiError before anything is published.

``say`` is a ``Wording``, which turns results and ``api.Note`` codes into translated sentences.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import click
import msgspec

from lichen.appkit.commands.readers import anyway_option
from lichen.appkit.hosts import leaving_warnings
from lichen.apps.circles import api
from lichen.apps.circles.commands import replacement
from lichen.apps.circles.commands.accept import accept_command
from lichen.apps.circles.commands.dialogue import (
    FINDS,
    ID_CHARACTERS,
    PUBLISHES,
    confirm,
    facts,
    feeds_of,
    now_ms,
    quorum_option,
    readers,
    report,
    resolve_group_id,
    resolve_people,
    rule_option,
    section,
    suggest,
    warn_of_side_effects,
    wording_for,
)
from lichen.apps.circles.commands.people import people_command, profile_command
from lichen.apps.circles.membership.key_change import refusal_of
from lichen.apps.circles.membership.wording import CONTINUING, HIDING, ROLES, UNDONE, hiding_advice
from lichen.apps.circles.wording import Wording
from lichen.sdk import ApiError, FeedId, Json
from lichen.sdk.cli import (
    FEED,
    MESSAGE,
    WORDS,
    Exit,
    Names,
    Output,
    Session,
    _,
    command,
    command_group,
    local_time,
    render_text,
    resolve_id,
    safe_line,
    short_id,
    usage_error,
    warn_if_incomplete,
)
from lichen.text.lines import clean_line
from lichen.words import N_, parse_phrase

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

REPLACED_CHARACTERS_MAX = 60
"""How much is quoted of a notice that a new pin replaces."""
_INVITED = _("The invitation is sent.")
_FOR_GOOD = _(
    "Their new messages are hidden, and the circle gets a new key. They keep what was written "
    "before, and can never return."
)
_ASK_PUBLIC = _(
    "The circle will be private, for people whom you invite. "
    "Should everybody be able to read it instead, for good?"
)
_BLOCK_CODES = frozenset({"steward-blocks-you", "you-block-steward"})
"""The notes about a public block between the owner and the steward, which stops a request."""
_SEAT_MOVE_CODES = frozenset({"seat-moves", "seat-returns"})
"""The notes on applicants whose admission moves a seat to a continuation, or back from one."""
_circle = click.argument("circle", metavar="CIRCLE")
_yes = click.option("--yes", is_flag=True, help=_("Do not ask."))
_people = click.argument("people", metavar="WHO...", nargs=-1, required=True)
_optional_people = click.argument("people", metavar="[WHO]...", nargs=-1)


class _Identity(msgspec.Struct):
    """The part of the result of ``whoami`` that is needed here."""

    id: str


class _Unsettled(msgspec.Struct):
    """An open matter, such as a debt, in the result of ``groups.unsettled``."""

    text: str
    phrase: Any
    """The same sentence as JSON for ``parse_phrase``, so that it can be translated."""


@command("list", examples=("lichen circle list", "lichen circle list --others"), exits=FINDS)
@click.option("--others", is_flag=True, help=_("Circles that you could join."))
async def list_command(session: Session, others: bool) -> None:
    """List the circles that you are in, or have asked to join."""
    out = session.out
    async with session.client() as client:
        circles = [circle async for circle in api.ListCircles(others).stream(client)]
        await warn_if_incomplete(out, client)
    if out.is_json:
        for circle in circles:
            out.line_of_json(circle)
    elif circles:
        listed_ids = {circle.id for circle in circles}
        # Leave out a continued circle, and an undone continuation whose old circle is listed. If
        # nothing remains, the table shows them after all.
        current = [
            circle
            for circle in circles
            if not (circle.is_continued or circle.reverted_to in listed_ids)
        ]
        rows = [
            (
                short_id(circle.id),
                readers(is_private=bool(circle.group)),
                WORDS.number(circle.remaining_count),
                safe_line(circle.name, 40) + _continuation_suffix(circle),
                _role_sentence(circle),
            )
            for circle in current or circles
        ]
        out.table((_("ID"), _("READERS"), _("MEMBERS"), _("NAME"), _("YOU")), rows)
        for old_id in dict.fromkeys(circle.reverted_to for circle in current if circle.reverted_to):
            out.info(WORDS.translate(UNDONE))
            suggest(out, old_id, "circle join ID")
    else:
        out.info(_("No circles in this list."))
        suggest(out, "", "circle create NAME", "join LINK" if others else "circle list --others")


@command("show", examples=("lichen circle show mill",), exits=FINDS)
@_circle
async def show_command(session: Session, circle: str) -> None:
    """Show a circle with its members, rules, invitations and requests to join."""
    out = session.out
    async with session.client() as client:
        details = await api.GetCircle(circle).call(client)
        say = await wording_for(client, details)
        notice_lines = (
            await _notice_lines(say, details.pin, Names(client, details.id)) if details.pin else []
        )
        await warn_if_incomplete(out, client)
    lines = [
        out.style(safe_line(say.circle(details.name)) + _continuation_suffix(details), "bold"),
        details.id,
    ]
    parent = _circle_label(say, details.parent_name, details.parent) if details.parent else ""
    request_count = details.poster_requests
    lines += facts({
        _("Readers"): readers(is_private=bool(details.group)),
        _("Steward"): say.people([details.steward]),
        _("Deputy"): say.people([details.deputy]) if details.deputy else "",
        _("Part of"): parent,
        _("A proposal passes if"): say.rule([details.rule], details.quorum),
        _("Requests to join"): WORDS.number(request_count) if request_count else "",
        _("Unused links"): WORDS.number(details.unused_links) if details.unused_links else "",
    })  # fmt: skip
    lines += [_role_sentence(details), *map(say.note, details.notes)]
    seats = [
        f"{_circle_label(say, seat.name, seat.circle)}: {say.people(seat.delegates)}"
        for seat in details.seats
    ]
    applicants = [_applicant_line(say, applicant) for applicant in details.applicants]
    moves = [
        f"{_circle_label(say, move.old.name, move.old.id)} → "
        f"{_circle_label(say, move.new.name, move.new.id)}: {say.move(move)}"
        for move in details.moves
    ]
    lines += section(out, _("Pinned"), notice_lines)
    # ``members`` follows the minutes, which may not yet record that somebody has left.
    members = (say.people([feed]) for feed in details.members if feed not in details.leavers)
    lines += section(out, _("Members"), members)
    lines += section(out, _("Seats"), seats)
    lines += section(out, _("Requests to join"), applicants)
    lines += section(out, _("Invited"), (say.people([feed]) for feed in details.invited))
    lines += section(out, _("Continuation"), moves)
    out.value(details, "\n".join(lines))
    _suggest_next(out, details)


@command(
    "minutes",
    examples=("lichen circle minutes mill", "lichen circle minutes mill --csv"),
    exits=FINDS,
)
@_circle
@click.option("--csv", is_flag=True, help=_("Print CSV for a spreadsheet; save it with > FILE."))
async def minutes_command(session: Session, circle: str, csv: bool) -> None:
    """List the changes and decisions of a circle in order."""
    out = session.out
    async with session.client() as client:
        rows = [row async for row in api.Minutes(circle).stream(client)]
        # The first row is the founding, and the id of that message is the circle's id.
        circle_id = rows[0].message if rows else None
        say = await (_file_wording if csv else wording_for)(client, rows, circle_id)
        await warn_if_incomplete(out, client)
    if csv:
        from lichen.apps.circles.minutes import encode_csv  # noqa: PLC0415 (not for --help)

        text = "".join(encode_csv(rows, WORDS, say, now_ms()))
        if out.is_json:
            out.line_of_json({"csv": text})
        else:
            out.document(text)
        return
    for row in rows:
        when = out.style(local_time(row.at_ms), "dim")
        poll_id = row.poll.id if row.poll else ""
        out.value(
            row, f"{when}  {safe_line(say.minutes(row, now_ms()))}  {short_id(poll_id)}".rstrip()
        )


@command(
    "create",
    examples=(
        'lichen circle create "Our house" --private --invite ana --invite ben',
        'lichen circle create "Mill Lane" --public --pass two-thirds --quorum 50',
    ),
    exits=PUBLISHES,
)
@click.argument("name")
@click.option("--private", is_flag=True, help=_("Only people who are invited."))
@click.option(
    "--public", is_flag=True, help=_("Everybody, for good: its members, questions and answers.")
)
@click.option("--group", metavar="GROUP", help=_("Found it in this private group."))
@click.option(
    "--continues",
    metavar="CIRCLE",
    help=_(
        "Take the place of this circle. If the new one is private, you have to invite the members. "
        "If the steward is the trouble, do not add --group: they could still shut you out of it."
    ),
)
@click.option(
    "--invite",
    "people",
    metavar="WHO",
    multiple=True,
    help=_("Whom to invite to a private circle; repeat it for several."),
)
@rule_option
@quorum_option
@anyway_option
async def create_command(
    session: Session,
    name: str,
    private: bool,
    public: bool,
    group: str | None,
    continues: str | None,
    people: Sequence[str],
    rule: str | None,
    quorum: int | None,
) -> None:
    """Found a circle and print its id. You are its steward.

    It is private if you give --private or --group, or continue a private circle. Otherwise you are
    asked, unless you give --public. Without a terminal, or with --json, it is then public.
    Everybody can read the members, questions and answers of a public circle, for good.
    """
    if public and (private or group is not None):
        raise usage_error(_("--public cannot be combined with --private or --group."))
    async with session.client() as client:
        group_id = await resolve_group_id(client, group)
        feeds = await resolve_people(client, people)
        if continues is not None:  # an empty name must not give a public circle
            old_circle = await api.GetCircle(continues).call(client)
            if public and old_circle.group:
                raise usage_error(_("A private circle cannot be continued in public."))
            continues = old_circle.id
            private = private or bool(old_circle.group)
        # A public circle stays public for good, so a terminal is asked. A script gets a public one.
        if not (private or public or group_id) and session.out.can_ask():
            private = not session.out.confirm(_ASK_PUBLIC)
        # An existing group may have earlier messages, which its key opens too.
        if group_id and feeds:
            _warn_of_history(session.out, is_sure=False)
        request = api.Create(
            name=name,
            private=private,
            group=group_id,
            people=feeds,
            continues=continues,
            rule=rule,
            quorum=quorum,
        )
        done = await _publish(session, client, request)
        # Without --group, the continuation of a private circle gets a group of its own.
        if continues and not group_id and (await api.GetCircle(done.id).call(client)).group:
            warning = _(
                "This circle has a new private group. Members of the old circle cannot see it "
                "until you invite them."
            )
            session.out.warning(warning)
        elif private and not (continues or feeds):
            # ``_publish`` has suggested the other ways to add people.
            alternative = f"lichen invitation create {done.id[:9]}"
            session.out.info(_("Or: {command}").format(command=alternative))


@command("change", examples=('lichen circle change mill --name "Mill Road"',), exits=PUBLISHES)
@_circle
@click.option("--name", metavar="TEXT", help=_("The new name."))
@rule_option
@quorum_option
async def change_command(
    session: Session, circle: str, name: str | None, rule: str | None, quorum: int | None
) -> None:
    """Change the name or the rules of a circle, as its steward."""
    async with session.client() as client:
        await _publish(session, client, api.Change(circle, name, rule, quorum))


@command(
    "join",
    examples=("lichen circle join mill", "lichen circle join village --seat mill"),
    exits=PUBLISHES,
)
@_circle
@click.option("--seat", metavar="CIRCLE", help=_("Ask to be a delegate of this circle of yours."))
async def join_command(session: Session, circle: str, seat: str | None) -> None:
    """Ask to join a circle. In a public circle, everybody can see that.

    For an invitation, use lichen circle accept. For a link or a poster, use lichen join.
    """
    async with session.client() as client:
        try:
            await _publish(session, client, api.Join(circle, seat))
        except ApiError as error:
            # A private circle cannot be found before its invitation is accepted.
            if error.slug != Exit.NOT_FOUND.slug or not await client.call("groups.invitations"):
                raise
            hint = _("If you are invited: lichen circle accept NAME")
            raise ApiError(error.slug, error.message, hint) from error


@command("leave", examples=("lichen circle leave mill",), exits=PUBLISHES)
@_circle
@_yes
async def leave_command(session: Session, circle: str, yes: bool) -> None:
    """Leave a circle, or withdraw your request to join. You can still read it."""
    async with session.client() as client:
        owner = msgspec.convert(await client.call("whoami"), _Identity)
        await _warn_of_reports(session.out, client, circle, [owner.id], is_sure=yes)
        await _warn_of_slots(session.out, client, circle, [owner.id], is_sure=yes)
        await _warn_of_unsettled(session.out, client, circle, is_sure=yes)
        await _warn_of_what_stays(session.out, client, circle, owner.id, is_sure=yes)
        await _warn_leaving_host(session.out, client, circle, is_sure=yes)
        await _publish(session, client, api.Leave(circle))


@command(
    "admit",
    examples=(
        "lichen circle admit mill ana ben",
        "lichen circle admit mill --all",
        "lichen circle admit mill @Qx3f --in-place-of ben",
    ),
    exits=PUBLISHES,
)
@_circle
@_optional_people
@click.option("--all", "everybody", is_flag=True, help=_("Admit everybody who has asked."))
@replacement.new_option
@replacement.replacement_options
async def admit_command(
    session: Session,
    circle: str,
    people: Sequence[str],
    everybody: bool,
    new: bool,
    **replacing: Any,
) -> None:
    """Admit people who have asked to join, as the steward.

    Admit somebody who has a new identity --in-place-of their old one, so that they count once.
    That also works if both are members already.
    """
    replacement.check_options(len(people), **replacing)
    if bool(people) == everybody:
        hint = _("Who has asked: lichen circle show CIRCLE")
        raise usage_error(_("Either name people, or add --all."), hint)
    async with session.client() as client:
        feeds = await resolve_people(client, people)
        if replacing["old"] is None:
            await _warn_of_seat_moves(session.out, client, circle, feeds, is_sure=replacing["yes"])
            await _publish(session, client, api.Admit(circle, feeds, everybody, new))
        else:
            await replacement.admit_in_place(session.out, client, circle, feeds[0], **replacing)


@command(
    "remove",
    examples=("lichen circle remove mill ben", "lichen circle remove house ben --for-good"),
    exits=PUBLISHES,
)
@_circle
@_people
@click.option("--for-good", is_flag=True, help=_("Shut them out of a private circle."))
@click.option("--anyway", is_flag=True, help=_("Also if something is not settled, such as a debt."))
@_yes
async def remove_command(
    session: Session, circle: str, people: Sequence[str], for_good: bool, anyway: bool, yes: bool
) -> None:
    """Remove members, or decline requests to join, as the steward.

    They can still read the circle. With --for-good their new messages are hidden, and they can
    never return. Once all members have updated, a new key shuts out everybody else.
    """
    async with session.client() as client:
        feeds = await resolve_people(client, people, FEED)
        await _warn_of_reports(session.out, client, circle, feeds, is_sure=yes)
        # With --for-good these two do not ask, since ``_confirm_for_good`` asks afterwards.
        await _warn_of_slots(session.out, client, circle, feeds, is_sure=yes or for_good)
        await _warn_of_overdue_answers(session.out, client, circle, feeds, is_sure=yes or for_good)
        if for_good:
            await _confirm_for_good(session.out, client, circle, feeds, is_sure=yes)
            await _publish(session, client, api.RemoveForGood(circle, feeds, anyway))
        else:
            await _publish(session, client, api.Remove(circle, feeds))


@command("unseat", examples=("lichen circle unseat village ben",), exits=PUBLISHES)
@_circle
@_people
@_yes
async def unseat_command(session: Session, circle: str, people: Sequence[str], yes: bool) -> None:
    """End the seats of delegates, as the steward. They stay members."""
    async with session.client() as client:
        feeds = await resolve_people(client, people, FEED)
        await _warn_of_reports(session.out, client, circle, feeds, is_sure=yes)
        await _publish(session, client, api.Unseat(circle, feeds))


@command("hand-over", examples=("lichen circle hand-over mill ana",), exits=PUBLISHES)
@_circle
@click.argument("who", metavar="WHO")
@_yes
async def hand_over_command(session: Session, circle: str, who: str, yes: bool) -> None:
    """Make another member the steward. Only they can hand the circle back."""
    async with session.client() as client:
        (heir,) = await resolve_people(client, [who])
        details = await api.GetCircle(circle).call(client)
        blocked = [
            feed
            for feed in details.members
            if await client.call("friends.isBlocking", {"source": heir, "dest": feed})
        ]
        # A steward's public block cuts those members off from the circle.
        if blocked:
            await _confirm_note(session.out, client, api.Note("heir-blocks", blocked), is_sure=yes)
        # The heir's Lichen may be too old to show the requests that people make with the poster.
        if heir in details.without_posters:
            await _confirm_note(
                session.out, client, api.Note("old-heir", [FeedId(heir)]), is_sure=yes
            )
        await _publish(session, client, api.HandOver(circle, heir))


@command(
    "deputy",
    examples=("lichen circle deputy mill ben", "lichen circle deputy mill --none"),
    exits=PUBLISHES,
)
@_circle
@click.argument("who", metavar="[WHO]", required=False)
@click.option("--none", "nobody", is_flag=True, help=_("Have no deputy"))
async def deputy_command(session: Session, circle: str, who: str | None, nobody: bool) -> None:
    """Name a deputy, as the steward.

    A deputy can continue the circle at any time, for example if you are gone. The members then
    follow without having to act.
    """
    if bool(who) == nobody:
        raise usage_error(_("Either name a member, or add --none."))
    async with session.client() as client:
        deputy = (await resolve_people(client, [who]))[0] if who else None
        done = await _publish(session, client, api.NameDeputy(circle, deputy))
        details = await api.GetCircle(done.id).call(client)
        # A computer is named by its host or, for somebody who is not hosted, by that person.
        own_computer = details.hosted.get(details.steward, details.steward)
        if details.deputy and details.hosted.get(details.deputy, details.deputy) == own_computer:
            warning = _(
                "Your deputy's Lichen runs on the same computer as yours, so nobody can take over "
                "if it is lost. Name a deputy who has a computer of their own."
            )
            session.out.warning(warning)


@command("continue", examples=("lichen circle continue mill",), exits=PUBLISHES)
@_circle
@_yes
async def continue_command(session: Session, circle: str, yes: bool) -> None:
    """Continue a circle as its deputy, and print the new id.

    If the steward is gone, become the steward of a new circle with the same name, rules and
    readers. The members follow without having to act, and open questions are asked again.
    """
    out = session.out
    async with session.client() as client:
        out.alert(" ".join(map(WORDS.translate, CONTINUING)))
        if (await api.GetCircle(circle).call(client)).group:
            # This says that a continuation cannot get a new key, and so cannot shut anybody out.
            out.alert((await wording_for(client, [])).note(api.Note("continued")))
        confirm(out, _("Go ahead?"), is_sure=yes)
        done = await _publish(session, client, api.Continue(circle))
        async for poll in api.ListPolls(circle=done.id).stream(client):
            if poll.id in done.messages:
                title = f"{safe_line(poll.title)} ({short_id(poll.id)})"
                out.info(_("Asked again: {title}").format(title=title))


@command(
    "pin",
    examples=(
        'lichen circle pin mill "Bins go out on Monday"',
        "lichen circle pin mill --message %Qx3f",
    ),
    exits=PUBLISHES,
)
@_circle
@click.argument("text", default="")
@click.option("--message", metavar="ID", help=_("Pin this post instead of a new one."))
async def pin_command(session: Session, circle: str, text: str, message: str | None) -> None:
    """Post a notice and pin it, as the steward. In a public circle, everybody can read it."""
    if message is None and re.fullmatch(r"%\S+", text):  # an id is never meant as a notice
        message, text = text, ""
    async with session.client() as client:
        message_id = None if message is None else await resolve_id(client, message, MESSAGE)
        old_pin = (await api.GetCircle(circle).call(client)).pin
        done = await _publish(session, client, api.Pin(circle, message_id, text))
    if old_pin and done.messages and old_pin.message != message_id:
        replaced = clean_line(old_pin.content_warning or old_pin.text, REPLACED_CHARACTERS_MAX)
        session.out.info(_("It replaces “{text}”.").format(text=safe_line(replaced)))


@command("unpin", examples=("lichen circle unpin mill",), exits=PUBLISHES)
@_circle
async def unpin_command(session: Session, circle: str) -> None:
    """Unpin the notice, as the steward. The message stays."""
    async with session.client() as client:
        await _publish(session, client, api.Unpin(circle))


@command(
    "hide",
    examples=("lichen circle hide mill %Qx3f", "lichen circle hide mill %Qx3f --undo"),
    exits=PUBLISHES,
)
@_circle
@click.argument("message", metavar="ID")
@click.option("--undo", is_flag=True, help=_("Show it again."))
async def hide_command(session: Session, circle: str, message: str, undo: bool) -> None:
    """Hide a chat message or an offer, as the steward."""
    async with session.client() as client:
        message_id = await resolve_id(client, message, MESSAGE)
        await _publish(session, client, api.Hide(circle, message_id, hidden=not undo))
    if not undo:
        session.out.info(WORDS.translate(HIDING))


@command(
    "invite",
    examples=("lichen circle invite house ana ben", "lichen circle invite mill --local"),
    exits=PUBLISHES,
)
@_circle
@_optional_people
@click.option(
    "--share-history",
    is_flag=True,
    help=_("Let your friend read everything that was ever written in a private circle."),
)
@click.option("--room", default="", metavar="ROOM", help=_("Meet in this room."))
@click.option("--local", is_flag=True, help=_("Meet on the local network."))
@click.option("--address", default="", metavar="HOST:PORT", help=_("Meet at your public address."))
@replacement.replacement_options
async def invite_command(
    session: Session,
    circle: str,
    people: Sequence[str],
    share_history: bool,
    room: str,
    local: bool,
    address: str,
    **replacing: Any,
) -> None:
    """Invite people to a private circle; without WHO, make a link to any circle.

    They can read all history of the circle, for good. A link is for one friend, and works
    while both peers are running. For a note or a QR code, use lichen invite create --circle.
    For a member who needs a new identity, make the link --in-place-of their old one.
    """
    out = session.out
    # A link is for one person.
    replacement.check_options(1, **replacing)
    if people and replacing["old"] is not None:
        hint = _("Once they have joined: lichen circle admit CIRCLE WHO --in-place-of WHO")
        raise usage_error(_("To invite somebody in a member's place, make a link."), hint)
    async with session.client() as client:
        details = await api.GetCircle(circle).call(client)
        feeds = await resolve_people(client, people)
        # Naming people counts as consent to sharing the history. For a link, a script has to give
        # --share-history, or the peer refuses.
        if details.group and (feeds or share_history or out.can_ask()):
            _warn_of_history(out, is_sure=share_history)
            share_history = True
        if feeds:
            report(out, await api.Invite(details.id, feeds).call(client), _INVITED)
            return
        replaced_id = replacing["old"] and await replacement.prepare_link(
            out, client, details.id, **replacing
        )
        arguments: Json = {
            "circle": details.id,
            **({"inPlaceOf": replaced_id} if replaced_id else {}),
            "shareHistory": share_history,
            "room": room,
            "local": local,
            "address": address,
        }
        invitation: Any = await client.call("invite.friend", arguments)
    out.value(invitation, invitation["short_link"] or invitation["link"])
    advice = _("Send this to one friend, for lichen join or the Network page. It expires {time}.")
    out.info(advice.format(time=WORDS.moment(invitation["expires_s"])))
    # A short link goes through a room, which could read it. So whoever uses it has to be confirmed.
    if invitation["short_link"]:
        out.info(_("When your friend has used it, confirm them: lichen invite requests"))


def _warn_of_history(out: Output, *, is_sure: bool) -> None:
    """Ask before people get a private group's key, which opens all its earlier messages."""
    out.alert(_("They will read everything from the beginning, for good."))
    confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _warn_of_reports(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before ending the seat of a delegate whose totals count in an open poll."""
    details = await api.GetCircle(circle).call(client)
    if reporters := [feed for feed in details.reporters if feed in people]:
        await _confirm_note(out, client, api.Note("reported", reporters), is_sure=is_sure)


async def _warn_of_slots(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before ending the membership of somebody who has a shift or a slot."""
    details = await api.GetCircle(circle).call(client)
    if holders := [feed for feed in details.signed_up or () if feed in people]:
        await _confirm_note(out, client, api.Note("signed-up", holders), is_sure=is_sure)


async def _warn_of_overdue_answers(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before a removal drops an answer to a poll that is overdue, but not yet closed.

    The close of a poll can list only people who are still members.
    """
    details = await api.GetCircle(circle).call(client)
    if voters := [feed for feed in details.overdue_voters or () if feed in people]:
        await _confirm_note(out, client, api.Note("overdue-answer", voters), is_sure=is_sure)


async def _warn_of_seat_moves(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before an admission moves a seat, if that removes a delegate or drops their answers.

    An empty ``people`` means all applicants.
    """
    notes = (await api.GetCircle(circle).call(client)).notes
    moving = {feed for note in notes if note.code in _SEAT_MOVE_CODES for feed in note.people}
    losses = [note for note in notes if note.code in ("seat-drops", "seat-drops-votes")]
    if losses and (not people or moving.intersection(people)):
        say = await wording_for(client, losses)
        out.alert(" ".join(map(say.note, losses)))
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _confirm_for_good(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Say what a removal for good does, and ask. Raises ApiError first if it is impossible."""
    details = await api.GetCircle(circle).call(client)
    # The peer would refuse too, but only after all the warnings and questions below.
    if details.role == "member":
        raise ApiError(Exit.REFUSED.slug, N_("Only the steward of the circle can do this."))
    if details.key_change and details.key_change.obstacle:
        say = await wording_for(client, details.key_change.obstacle, details.id)
        raise refusal_of(details.key_change.obstacle, details.id, say.people)
    out.alert(_FOR_GOOD)
    await _warn_of_hosts(out, client, circle, people, is_sure=is_sure)
    await _warn_of_undoing(out, client, circle, people)
    await warn_of_side_effects(out, client, details, people)
    names = (await wording_for(client, people)).people([*feeds_of(people)])
    confirm(out, _("Remove {people} for good?").format(people=names), is_sure=is_sure)


async def _warn_of_hosts(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before removing the host of members who stay, through whose keys the host still reads."""
    hosted = (await api.GetCircle(circle).call(client)).hosted
    if hosts := {host for feed, host in hosted.items() if host in people and feed not in people}:
        await _confirm_note(out, client, api.Note("host-reads", sorted(hosts)), is_sure=is_sure)


async def _warn_of_undoing(
    out: Output, client: "Client", circle: str, people: Sequence[str]
) -> None:
    """Warn that removing a deputy for good undoes their continuation. The caller asks afterwards.

    The note "undo-left" adds that the steward has left, and would have to hand the circle over.
    """
    notes = (await api.GetCircle(circle).call(client)).notes
    deputies = [feed for note in notes if note.code == "undo" for feed in note.people]
    if removed := [feed for feed in deputies if feed in people]:
        say = await wording_for(client, removed)
        left_notes = [note for note in notes if note.code == "undo-left"]
        for note in (api.Note("undo", removed), *left_notes):
            out.alert(say.note(note))


async def _warn_of_unsettled(out: Output, client: "Client", circle: str, *, is_sure: bool) -> None:
    """Ask before a member leaves a private circle with an open matter, such as a debt."""
    details = await api.GetCircle(circle).call(client)
    matters: list[_Unsettled] = []
    if details.group and details.role in ("steward", "member"):
        with suppress(ApiError):  # a missing warning must not keep anybody from leaving
            answer = await client.call("groups.unsettled", {"group": details.group})
            matters = msgspec.convert(answer, list[_Unsettled])
    for matter in matters:
        out.alert(safe_line(WORDS.translate(parse_phrase(matter.phrase) or matter.text)))
    if matters:
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _warn_of_what_stays(
    out: Output, client: "Client", circle: str, owner_id: str, *, is_sure: bool
) -> None:
    """Ask before leaving as the deputy, with a promise, or with what an old identity has left.

    An old identity is an earlier key, in whose place the owner was admitted. Only that key can
    delete its posts, so the advice names the steward who can hide them.
    """
    try:
        left_behind = await api.PreviewLeave(circle).call(client)
    except ApiError:  # a missing warning must not keep anybody from leaving
        return
    warnings = []
    if left_behind.is_deputy:
        warnings.append(_("You are the deputy. Once you have left, the circle has none."))
    for heading, polls in (
        (_("Others count on your promise here:"), left_behind.promises),
        (
            _("Others may still expect what you promised with your old identity. Tell them:"),
            left_behind.earlier_promises,
        ),
        (_("Your old identity asked these, and they stay open:"), left_behind.earlier_questions),
    ):
        if polls:
            warnings.append(f"{heading} {_titles(polls)}")
    if left_behind.earlier_posts:
        steward = left_behind.hiding_steward
        say = await wording_for(client, steward, left_behind.circle)
        advice = hiding_advice(
            say.people([steward]) if steward else None, is_own=steward == owner_id
        )
        count = WORDS.number(left_behind.earlier_post_count)
        warnings += [
            _("You cannot delete the messages or offers of your old identity."),
            _("Its messages in the chat: {n}").format(n=count),
            _titles(left_behind.earlier_posts),
            WORDS.translate(advice),
            _(
                "Members can open even a hidden message, so change a door code that you have "
                "shared."
            ),
        ]
    for warning in warnings:
        out.alert(warning)
    if warnings:
        confirm(out, _("Go ahead?"), is_sure=is_sure)


def _titles(matters: Sequence[api.Matter]) -> str:
    return "; ".join(
        f"{safe_line(matter.title, 60)} ({short_id(matter.message)})" for matter in matters
    )


async def _warn_leaving_host(out: Output, client: "Client", circle: str, *, is_sure: bool) -> None:
    """Ask before a host leaves the circle of their members or their poster."""
    if (await api.GetCircle(circle).call(client)).is_host:
        out.alert(" ".join(map(WORDS.translate, leaving_warnings(is_final=False))))
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _confirm_note(out: Output, client: "Client", note: api.Note, *, is_sure: bool) -> None:
    """Print the sentence of a note as a warning, and ask whether to go ahead."""
    say = await wording_for(client, note.people)
    out.alert(say.note(note))
    confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _publish(
    session: Session, client: "Client", request: api.Create | api.CircleRequest
) -> api.Done:
    """Send a request, and print the new entries of the minutes and the owner's role."""
    done = await request.call(client)
    details = await api.GetCircle(done.id).call(client)
    rows = [
        row async for row in api.Minutes(done.id).stream(client) if row.message in done.messages
    ]
    # After these requests the circle's notes tell what is pending, such as a change of its key.
    notes = details.notes if isinstance(request, api.Remove | api.RemoveForGood | api.Admit) else []
    if isinstance(request, api.Join):
        notes = [note for note in details.notes if note.code in _BLOCK_CODES]
    say = await wording_for(client, [rows, notes], done.id)
    heading = (
        f"{_circle_label(say, details.name, details.id)}, {readers(is_private=bool(details.group))}"
    )
    role = f"{heading}: {_role_sentence(details)}"
    # The line with the role is enough to confirm a founding.
    changes = [say.minutes(row, now_ms()) for row in rows if row.event != "founded"]
    report(session.out, done, *changes, *map(say.note, notes), role)
    if isinstance(request, api.Create) and request.people:
        session.out.info(_INVITED)
    elif isinstance(request, api.Create | api.Join | api.RemoveForGood):
        _suggest_next(session.out, details)
    return done


def _suggest_next(out: Output, details: api.CircleDetails) -> None:
    """Print the command that the owner most likely needs next. The first case that fits decides.

    It goes by the owner's role, where "listed" is a member in the minutes who has not asked to
    join, and by the codes of the circle's notes:

        excluded          the owner was removed for good
        steward-left      the steward has left without handing over
        rejoin            this continuation was undone, and the owner is not in the old circle
        awaited           a new key waits until some members have updated Lichen
        hand-on           the owner has left, but is still the steward
        member-continues  the steward is gone and no deputy is left, so any member may continue
        ask-seat          the owner has become the steward, and should ask for the circle's seat
    """
    codes = {note.code for note in details.notes}
    if "excluded" in codes or not details.can_write:
        return
    continuations = [
        move.new for move in details.moves if move.is_by_deputy and move.old.id == details.id
    ]
    # A steward who is still in the group can hand over, which keeps the circle as it is.
    if "steward-left" in codes and details.role == "member" and details.can_steward_write:
        out.info(_("Ask the steward first, who may still be able to hand the circle to a member."))
    if details.reverted_to:
        suggest(
            out, details.reverted_to, "circle join ID" if "rejoin" in codes else "circle show ID"
        )
    elif "you-block-steward" in codes:
        suggest(out, details.steward, "unblock ID", "block ID --private")
    elif "awaited" in codes and details.role == "steward":
        out.info(_("If you cannot wait, continue the circle elsewhere."))
        suggest(out, details.id, "circle create NAME --continues ID --invite WHO")
    elif "hand-on" in codes:
        suggest(out, details.id, "circle hand-over ID WHO")
    elif "member-continues" in codes and details.role == "member":
        suggest(out, details.id, "circle create NAME --continues ID")
    # ``parent_name`` is empty if the wider circle is not stored here, and so cannot be joined.
    elif "ask-seat" in codes and details.parent and details.parent_name:
        suggest(out, details.parent, f"circle join ID --seat {details.id[:ID_CHARACTERS]}")
    elif continuations and (details.role in ("outsider", "listed") or details.is_replaced):
        suggest(out, continuations[0].id, "circle show ID")
    elif details.role in ("outsider", "listed"):
        suggest(out, details.id, "circle join ID")
    elif details.role == "steward" and any(
        applicant.may_replace for applicant in details.applicants
    ):
        suggest(out, details.id, "circle admit ID WHO --in-place-of WHO")
    elif details.role == "steward" and details.applicants:
        suggest(
            out, details.id, "circle admit ID " + ("WHO" if codes & _SEAT_MOVE_CODES else "--all")
        )
    elif details.poster_requests:
        suggest(out, details.id, "poster requests ID")
    elif details.role == "steward" and details.remaining_count == 1:
        suggest(out, details.id, "circle invite ID", "poster create ID")
    elif details.role != "applicant":
        suggest(out, details.id, "poll list --circle ID")
        # Pledges and tasks stay in the old circle when a deputy continues it.
        for move in details.moves:
            if move.is_by_deputy and move.new.id == details.id:
                suggest(out, move.old.id, "poll list --circle ID")
            # The owner has not joined a continuation into which others have followed its founder.
            elif move.old.id == details.id and move.new.role == "outsider" and move.moved > 1:
                suggest(out, move.new.id, "circle show ID")


def _role_sentence(circle: api.CircleSummary) -> str:
    """Return the owner's standing in a circle. A replacement or a later removal comes first.

    ``role`` follows only this circle's minutes, and can still be "member" after a continuation has
    replaced or removed the owner.
    """
    if circle.is_replaced and circle.role != "applicant":
        return _("Another identity has taken your place.")
    if circle.is_removed_later:
        return _("The steward has removed you.")
    return WORDS.translate(ROLES[circle.role])


def _continuation_suffix(circle: api.CircleSummary) -> str:
    """Return a suffix that tells a circle from its continuation, which has the same name."""
    if circle.reverted_to:
        return f" ({_('continuation undone')})"
    return f" ({_('old circle')})" if circle.is_continued else ""


async def _notice_lines(say: Wording, pin: api.Notice, names: Names) -> list[str]:
    """Return a notice as quoted lines, so that none can pass for a fact about the circle."""
    text = await render_text((pin.content_warning or pin.text).strip(), names, prefix="> ")
    return [*text.split("\n"), f"{say.people([pin.author])} {short_id(pin.message)}"]


def _applicant_line(say: Wording, applicant: api.Applicant) -> str:
    parts = [say.people([applicant.feed])]
    if applicant.seat:
        parts.append(_circle_label(say, applicant.seat_name, applicant.seat))
    if applicant.is_replaced:
        parts.append(_("their old identity"))
    if applicant.may_replace:
        parts.append(_("may be {name}").format(name=say.people([applicant.may_replace])))
    if applicant.is_request:
        parts.append(_("request"))
    return " · ".join(parts)


def _circle_label(say: Wording, name: str, circle_id: str | None) -> str:
    return f"{safe_line(say.circle(name))} ({short_id(circle_id or '')})"


async def _file_wording(client: "Client", rows: object, circle_id: str | None) -> Wording:
    """Return a wording without the owner's private names, for a file that is passed on.

    A person gets the name that they gave themselves in the circle, or else a public one.
    """
    names = {}
    for feed in {*feeds_of(rows)}:
        arguments: Any = {"ids": [feed], "within": circle_id, "given": True}
        names_in_circle: Any = await client.call("social.names", arguments)
        all_names: Any = await client.call("social.namesOf", {"id": feed})
        public = (naming["name"] for naming in all_names["names"] if naming["source"] != "private")
        names[feed] = names_in_circle.get(feed) or next(public, "")
    return Wording(WORDS, lambda feed: safe_line(names[feed]) or short_id(feed))


circle_command = command_group(
    "circle",
    _(
        "Circles: people who decide and act together, in public or in private. CIRCLE is a name "
        "or an id, or the beginning of either."
    ),
    list_command,
    show_command,
    people_command,
    profile_command,
    minutes_command,
    create_command,
    change_command,
    join_command,
    accept_command,
    leave_command,
    admit_command,
    remove_command,
    unseat_command,
    hand_over_command,
    deputy_command,
    continue_command,
    pin_command,
    unpin_command,
    hide_command,
    invite_command,
    default="list",
    synonyms={"edit": "change"},
)
