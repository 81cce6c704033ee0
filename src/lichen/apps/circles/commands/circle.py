"""The ``lichen circle`` commands."""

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
_STOPS_REQUEST = frozenset({"steward-blocks-you", "you-block-steward"})
_SEAT_MOVES = frozenset({"seat-moves", "seat-returns"})
_circle = click.argument("circle", metavar="CIRCLE")
_yes = click.option("--yes", is_flag=True, help=_("Do not ask."))
_people = click.argument("people", metavar="WHO...", nargs=-1, required=True)
_optional_people = click.argument("people", metavar="[WHO]...", nargs=-1)


class _Identity(msgspec.Struct):
    id: str


class _Unsettled(msgspec.Struct):
    text: str
    phrase: Any


@command("list", examples=("lichen circle list", "lichen circle list --others"), exits=FINDS)
@click.option("--others", is_flag=True, help=_("Circles that you could join."))
async def list_command(session: Session, others: bool) -> None:
    """List the circles that you are in, or have asked to join."""
    out = session.out
    async with session.client() as client:
        found = [each async for each in api.ListCircles(others).stream(client)]
        await warn_if_incomplete(out, client)
    if out.is_json:
        for each in found:
            out.line_of_json(each)
    elif found:
        listed = {each.id for each in found}
        current = [e for e in found if not (e.is_continued or e.reverted_to in listed)]
        rows = [
            (
                short_id(each.id),
                readers(is_private=bool(each.group)),
                WORDS.number(each.remaining_count),
                safe_line(each.name, 40) + _age(each),
                _role(each),
            )
            for each in current or found
        ]
        out.table((_("ID"), _("READERS"), _("MEMBERS"), _("NAME"), _("YOU")), rows)
        for old in dict.fromkeys(each.reverted_to for each in current if each.reverted_to):
            out.info(WORDS.translate(UNDONE))
            suggest(out, old, "circle join ID")
    else:
        out.info(_("No circles in this list."))
        suggest(out, "", "circle create NAME", "join LINK" if others else "circle list --others")


@command("show", examples=("lichen circle show mill",), exits=FINDS)
@_circle
async def show_command(session: Session, circle: str) -> None:
    """Show a circle with its members, rules, invitations and requests to join."""
    out = session.out
    async with session.client() as client:
        one = await api.GetCircle(circle).call(client)
        say = await wording_for(client, one)
        notice = await _notice(say, one.pin, Names(client, one.id)) if one.pin else []
        await warn_if_incomplete(out, client)
    lines = [out.style(safe_line(say.circle(one.name)) + _age(one), "bold"), one.id]
    lines += facts({
        _("Readers"): readers(is_private=bool(one.group)),
        _("Steward"): say.people([one.steward]),
        _("Deputy"): say.people([one.deputy]) if one.deputy else "",
        _("Part of"): _label(say, one.parent_name, one.parent) if one.parent else "",
        _("A proposal passes if"): say.rule([one.rule], one.quorum),
        _("Requests by poster"): WORDS.number(one.poster_requests) if one.poster_requests else "",
        _("Unused links"): WORDS.number(one.unused_links) if one.unused_links else "",
    })  # fmt: skip
    lines += [_role(one), *map(say.note, one.notes)]
    seats = [f"{_label(say, e.name, e.circle)}: {say.people(e.delegates)}" for e in one.seats]
    asking = [_applicant(say, each) for each in one.applicants]
    moves = [
        f"{_label(say, e.old.name, e.old.id)} → {_label(say, e.new.name, e.new.id)}: {say.move(e)}"
        for e in one.moves
    ]
    lines += section(out, _("Pinned"), notice)
    members = (say.people([each]) for each in one.members if each not in one.leavers)
    lines += section(out, _("Members"), members)
    lines += section(out, _("Seats"), seats)
    lines += section(out, _("Requests to join"), asking)
    lines += section(out, _("Invited"), (say.people([each]) for each in one.invited))
    lines += section(out, _("Continuation"), moves)
    out.value(one, "\n".join(lines))
    _suggest_next(out, one)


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
        rows = [each async for each in api.Minutes(circle).stream(client)]
        founding = rows[0].message if rows else None
        say = await (_file_wording if csv else wording_for)(client, rows, founding)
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
        key = row.poll.id if row.poll else ""
        out.value(row, f"{when}  {safe_line(say.minutes(row, now_ms()))}  {short_id(key)}".rstrip())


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
        place = await resolve_group_id(client, group)
        feeds = await resolve_people(client, people)
        if continues is not None:  # an empty name must not give a public circle
            old_circle = await api.GetCircle(continues).call(client)
            if public and old_circle.group:
                raise usage_error(_("A private circle cannot be continued in public."))
            continues = old_circle.id
            private = private or bool(old_circle.group)
        if not (private or public or place) and session.out.can_ask():
            private = not session.out.confirm(_ASK_PUBLIC)
        if place and feeds:
            _warn_of_history(session.out, is_sure=False)
        request = api.Create(
            name=name,
            private=private,
            group=place,
            people=feeds,
            continues=continues,
            rule=rule,
            quorum=quorum,
        )
        done = await _publish(session, client, request)
        if continues and not place and (await api.GetCircle(done.id).call(client)).group:
            words = _(
                "This circle has a new private group. Members of the old circle cannot see it "
                "until you invite them."
            )
            session.out.warning(words)
        elif private and not (continues or feeds):
            next_command = f"lichen invitation create {done.id[:9]}"
            session.out.info(_("Next: {command}").format(command=next_command))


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
        own = msgspec.convert(await client.call("whoami"), _Identity)
        await _warn_of_reports(session.out, client, circle, [own.id], is_sure=yes)
        await _warn_of_slots(session.out, client, circle, [own.id], is_sure=yes)
        await _warn_of_unsettled(session.out, client, circle, is_sure=yes)
        await _warn_of_what_stays(session.out, client, circle, own.id, is_sure=yes)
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
            await _warn_of_moves(session.out, client, circle, feeds, is_sure=replacing["yes"])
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
        await _warn_of_slots(session.out, client, circle, feeds, is_sure=yes or for_good)
        await _warn_of_answers(session.out, client, circle, feeds, is_sure=yes or for_good)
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
        if blocked:
            await _warn(session.out, client, api.Note("heir-blocks", blocked), is_sure=yes)
        if heir in details.without_posters:
            await _warn(session.out, client, api.Note("old-heir", [FeedId(heir)]), is_sure=yes)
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
        one = await api.GetCircle(done.id).call(client)
        computer = one.hosted.get(one.steward, one.steward)
        if one.deputy and one.hosted.get(one.deputy, one.deputy) == computer:
            words = _(
                "Your deputy's Lichen runs on the same computer as yours, so nobody can take over "
                "if it is lost. Name a deputy who has a computer of their own."
            )
            session.out.warning(words)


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
        key = None if message is None else await resolve_id(client, message, MESSAGE)
        old = (await api.GetCircle(circle).call(client)).pin
        done = await _publish(session, client, api.Pin(circle, key, text))
    if old and done.messages and old.message != key:
        replaced = clean_line(old.content_warning or old.text, REPLACED_CHARACTERS_MAX)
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
        key = await resolve_id(client, message, MESSAGE)
        await _publish(session, client, api.Hide(circle, key, hidden=not undo))
    if not undo:
        session.out.info(" ".join(map(WORDS.translate, HIDING)))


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
    replacement.check_options(1, **replacing)
    if people and replacing["old"] is not None:
        hint = _("Once they have joined: lichen circle admit CIRCLE WHO --in-place-of WHO")
        raise usage_error(_("To invite somebody in a member's place, make a link."), hint)
    async with session.client() as client:
        one = await api.GetCircle(circle).call(client)
        feeds = await resolve_people(client, people)
        if one.group and (feeds or share_history or out.can_ask()):
            _warn_of_history(out, is_sure=share_history)
            share_history = True
        if feeds:
            report(out, await api.Invite(one.id, feeds).call(client), _INVITED)
            return
        old = replacing["old"] and await replacement.prepare_link(out, client, one.id, **replacing)
        asked: Json = {
            "circle": one.id,
            **({"inPlaceOf": old} if old else {}),
            "shareHistory": share_history,
            "room": room,
            "local": local,
            "address": address,
        }
        made: Any = await client.call("invite.friend", asked)
    out.value(made, made["short_link"] or made["link"])
    words = _("Send this to one friend, for lichen join or the Network page. It expires {time}.")
    out.info(words.format(time=WORDS.moment(made["expires_s"])))
    if made["short_link"]:
        out.info(_("When your friend has used it, confirm them: lichen invite requests"))


def _warn_of_history(out: Output, *, is_sure: bool) -> None:
    out.alert(_("They will read everything from the beginning, for good."))
    confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _warn_of_reports(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before ending the seat of a delegate whose totals count in an open poll."""
    one = await api.GetCircle(circle).call(client)
    if reporters := [feed for feed in one.reporters if feed in people]:
        await _warn(out, client, api.Note("reported", reporters), is_sure=is_sure)


async def _warn_of_slots(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before ending the membership of somebody who has a shift or a slot."""
    one = await api.GetCircle(circle).call(client)
    if holders := [feed for feed in one.signed_up or () if feed in people]:
        await _warn(out, client, api.Note("signed-up", holders), is_sure=is_sure)


async def _warn_of_answers(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before a removal drops an answer that was given in time. A script is only warned."""
    one = await api.GetCircle(circle).call(client)
    if voters := [feed for feed in one.overdue_voters or () if feed in people]:
        note = api.Note("overdue-answer", voters)
        await _warn(out, client, note, is_sure=is_sure or not out.can_ask())


async def _warn_of_moves(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before moving a seat if that removes a delegate. No ``people`` means all applicants."""
    notes = (await api.GetCircle(circle).call(client)).notes
    moving = {feed for each in notes if each.code in _SEAT_MOVES for feed in each.people}
    losses = [each for each in notes if each.code in ("seat-drops", "seat-drops-votes")]
    if losses and (not people or moving.intersection(people)):
        say = await wording_for(client, losses)
        out.alert(" ".join(map(say.note, losses)))
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _confirm_for_good(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Say what a removal for good does, and ask. Raises ApiError first if it is impossible."""
    one = await api.GetCircle(circle).call(client)
    if one.role == "member":
        raise ApiError(Exit.REFUSED.slug, N_("Only the steward of the circle can do this."))
    if one.key_change and one.key_change.obstacle:
        say = await wording_for(client, one.key_change.obstacle, one.id)
        raise refusal_of(one.key_change.obstacle, one.id, say.people)
    out.alert(_FOR_GOOD)
    await _warn_of_hosts(out, client, circle, people, is_sure=is_sure)
    await _warn_of_undoing(out, client, circle, people)
    await warn_of_side_effects(out, client, one, people)
    who = (await wording_for(client, people)).people([*feeds_of(people)])
    confirm(out, _("Remove {people} for good?").format(people=who), is_sure=is_sure)


async def _warn_of_hosts(
    out: Output, client: "Client", circle: str, people: Sequence[str], *, is_sure: bool
) -> None:
    """Ask before removing the host of members who stay."""
    hosted = (await api.GetCircle(circle).call(client)).hosted
    if hosts := {host for feed, host in hosted.items() if host in people and feed not in people}:
        await _warn(out, client, api.Note("host-reads", sorted(hosts)), is_sure=is_sure)


async def _warn_of_undoing(
    out: Output, client: "Client", circle: str, people: Sequence[str]
) -> None:
    """Warn of removing a deputy who has continued the circle."""
    notes = (await api.GetCircle(circle).call(client)).notes
    founders = [feed for each in notes if each.code == "undo" for feed in each.people]
    if removed := [feed for feed in founders if feed in people]:
        say = await wording_for(client, removed)
        for each in (api.Note("undo", removed), *(e for e in notes if e.code == "undo-left")):
            out.alert(say.note(each))


async def _warn_of_unsettled(out: Output, client: "Client", circle: str, *, is_sure: bool) -> None:
    """Ask before a member leaves a private circle with an open matter, such as a debt."""
    one = await api.GetCircle(circle).call(client)
    matters: list[_Unsettled] = []
    if one.group and one.role in ("steward", "member"):
        with suppress(ApiError):  # a missing warning must not keep anybody from leaving
            answer = await client.call("groups.unsettled", {"group": one.group})
            matters = msgspec.convert(answer, list[_Unsettled])
    for each in matters:
        out.alert(safe_line(WORDS.translate(parse_phrase(each.phrase) or each.text)))
    if matters:
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _warn_of_what_stays(
    out: Output, client: "Client", circle: str, own: str, *, is_sure: bool
) -> None:
    """Ask before leaving as the deputy, with a promise, or with what an earlier key has left."""
    try:
        behind = await api.PreviewLeave(circle).call(client)
    except ApiError:  # a missing warning must not keep anybody from leaving
        return
    warnings = []
    if behind.is_deputy:
        warnings.append(_("You are the deputy. Once you have left, the circle has none."))
    for heading, polls in (
        (_("Others count on your promise here:"), behind.promises),
        (
            _("Others may still expect what you promised with your old identity. Tell them:"),
            behind.earlier_promises,
        ),
        (_("Your old identity asked these, and they stay open:"), behind.earlier_questions),
    ):
        if polls:
            warnings.append(f"{heading} {_titles(polls)}")
    if behind.earlier_posts:
        steward = behind.hiding_steward
        say = await wording_for(client, steward, behind.circle)
        advice = hiding_advice(say.people([steward]) if steward else None, is_own=steward == own)
        count = WORDS.number(behind.earlier_post_count)
        warnings += [
            _("You cannot delete the messages or offers of your old identity."),
            _("Its messages in the chat: {n}").format(n=count),
            _titles(behind.earlier_posts),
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
    return "; ".join(f"{safe_line(e.title, 60)} ({short_id(e.message)})" for e in matters)


async def _warn_leaving_host(out: Output, client: "Client", circle: str, *, is_sure: bool) -> None:
    """Ask before a host leaves the circle of their members or their poster."""
    if (await api.GetCircle(circle).call(client)).is_host:
        out.alert(" ".join(map(WORDS.translate, leaving_warnings(is_final=False))))
        confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _warn(out: Output, client: "Client", note: api.Note, *, is_sure: bool) -> None:
    say = await wording_for(client, note.people)
    out.alert(say.note(note))
    confirm(out, _("Go ahead?"), is_sure=is_sure)


async def _publish(
    session: Session, client: "Client", request: api.Create | api.CircleRequest
) -> api.Done:
    """Send a request, and print the new entries of the minutes and the owner's role."""
    done = await request.call(client)
    one = await api.GetCircle(done.id).call(client)
    rows = [
        row async for row in api.Minutes(done.id).stream(client) if row.message in done.messages
    ]
    notes = one.notes if isinstance(request, api.Remove | api.RemoveForGood | api.Admit) else []
    if isinstance(request, api.Join):
        notes = [each for each in one.notes if each.code in _STOPS_REQUEST]
    say = await wording_for(client, [rows, notes], done.id)
    where = f"{_label(say, one.name, one.id)}, {readers(is_private=bool(one.group))}"
    role = f"{where}: {_role(one)}"
    # The role says that the owner has founded it.
    changes = [say.minutes(row, now_ms()) for row in rows if row.event != "founded"]
    report(session.out, done, *changes, *map(say.note, notes), role)
    if isinstance(request, api.Create) and request.people:
        session.out.info(_INVITED)
    elif isinstance(request, api.Create | api.Join | api.RemoveForGood):
        _suggest_next(session.out, one)
    return done


def _suggest_next(out: Output, one: api.CircleDetails) -> None:
    codes = {each.code for each in one.notes}
    if "excluded" in codes or not one.can_write:
        return
    continued = [e.new for e in one.moves if e.is_by_deputy and e.old.id == one.id]
    if "steward-left" in codes and one.role == "member" and one.can_steward_write:
        out.info(_("Ask the steward first, who may still be able to hand the circle to a member."))
    if one.reverted_to:
        suggest(out, one.reverted_to, "circle join ID" if "rejoin" in codes else "circle show ID")
    elif "you-block-steward" in codes:
        suggest(out, one.steward, "unblock ID", "block ID --private")
    elif "awaited" in codes and one.role == "steward":
        out.info(_("If you cannot wait, continue the circle elsewhere."))
        suggest(out, one.id, "circle create NAME --continues ID --invite WHO")
    elif "hand-on" in codes:
        suggest(out, one.id, "circle hand-over ID WHO")
    elif "member-continues" in codes and one.role == "member":
        suggest(out, one.id, "circle create NAME --continues ID")
    elif "ask-seat" in codes and one.parent and one.parent_name:
        suggest(out, one.parent, f"circle join ID --seat {one.id[:ID_CHARACTERS]}")
    elif continued and (one.role in ("outsider", "listed") or one.is_replaced):
        suggest(out, continued[0].id, "circle show ID")
    elif one.role in ("outsider", "listed"):
        suggest(out, one.id, "circle join ID")
    elif one.role == "steward" and any(each.may_replace for each in one.applicants):
        suggest(out, one.id, "circle admit ID WHO --in-place-of WHO")
    elif one.role == "steward" and one.applicants:
        suggest(out, one.id, "circle admit ID " + ("WHO" if codes & _SEAT_MOVES else "--all"))
    elif one.poster_requests:
        suggest(out, one.id, "poster requests ID")
    elif one.role == "steward" and one.remaining_count == 1:
        suggest(out, one.id, "circle invite ID", "poster create ID")
    elif one.role != "applicant":
        suggest(out, one.id, "poll list --circle ID")
        for move in one.moves:
            if move.is_by_deputy and move.new.id == one.id:
                suggest(out, move.old.id, "poll list --circle ID")


def _role(circle: api.CircleSummary) -> str:
    if circle.is_replaced and circle.role != "applicant":
        return _("Another identity has taken your place.")
    if circle.is_removed_later:
        return _("The steward has removed you.")
    return WORDS.translate(ROLES[circle.role])


def _age(circle: api.CircleSummary) -> str:
    """Return what tells a circle from the deputy's continuation, which has the same name."""
    if circle.reverted_to:
        return f" ({_('continuation undone')})"
    return f" ({_('old circle')})" if circle.is_continued else ""


async def _notice(say: Wording, pin: api.Notice, names: Names) -> list[str]:
    """Return a notice as quoted lines, so that none can pass for a fact about the circle."""
    text = await render_text((pin.content_warning or pin.text).strip(), names, prefix="> ")
    return [*text.split("\n"), f"{say.people([pin.author])} {short_id(pin.message)}"]


def _applicant(say: Wording, applicant: api.Applicant) -> str:
    parts = [say.people([applicant.feed])]
    if applicant.seat:
        parts.append(_label(say, applicant.seat_name, applicant.seat))
    if applicant.is_replaced:
        parts.append(_("their old identity"))
    if applicant.may_replace:
        parts.append(_("may be {name}").format(name=say.people([applicant.may_replace])))
    if applicant.is_request:
        parts.append(_("request"))
    return " · ".join(parts)


def _label(say: Wording, name: str, key: str | None) -> str:
    return f"{safe_line(say.circle(name))} ({short_id(key or '')})"


async def _file_wording(client: "Client", rows: object, circle: str | None) -> Wording:
    """Return a wording without the owner's private names, for a file that is passed on."""
    names = {}
    for feed in {*feeds_of(rows)}:
        asked: Any = {"ids": [feed], "within": circle, "given": True}
        given: Any = await client.call("social.names", asked)
        found: Any = await client.call("social.namesOf", {"id": feed})
        public = (each["name"] for each in found["names"] if each["source"] != "private")
        names[feed] = given.get(feed) or next(public, "")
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
