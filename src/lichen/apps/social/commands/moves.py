"""``moves``: list, accept and dismiss claims that people have moved to new identities."""

from collections.abc import Iterator
from typing import Literal

import click

from lichen.apps.social import api
from lichen.feed.canonical import encode_compact
from lichen.sdk import MoveClaim, Succession
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    Exit,
    Names,
    Session,
    _,
    command,
    command_group,
    dry_run_option,
    resolve_id,
    warn_if_incomplete,
)


@command(
    "list",
    examples=("lichen moves list", "lichen moves list @anna --json"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("who", metavar="[ID]", required=False)
async def _list(session: Session, who: str | None) -> None:
    """List who claims to be the new identity of somebody you know, or the claims around one id."""
    out = session.out
    async with session.client() as client:
        feed, names = who and await resolve_id(client, who, FEED), Names(client)
        found = await api.ListMoves(feed or None).call(client)
        claims = [claim for each in found for claim in each.claims]
        await names.learn(feed for claim in claims for feed in (claim.new, *claim.accepted_by))
        await names.learn(each.old for each in found)
        for each in found:
            out.value(each, "\n".join(_lines(each, names)))
        out.flush()
        if not found:
            out.info(_("There are no claims."))
        elif any(
            claim.state == "open" and each.tie == "other" for each in found for claim in each.claims
        ):
            out.info(_("Ask the person in another way. Then: lichen moves accept OLD NEW"))
        await warn_if_incomplete(out, client)


def _lines(move: Succession, names: Names) -> Iterator[str]:
    tie = {
        "own": _("you"),
        "earlier": _("your earlier identity"),
        "blocked": _("You block the old identity."),
        "muted": _("You muted the old identity."),
    }.get(move.tie, "")
    yield f"{names.name(move.old)}  {tie}".rstrip()
    for claim in move.claims:
        yield f"  → {names.name(claim.new)}  {claim.new}"
        yield from (f"    {line}" for line in _details(move, claim, names))
    if more := move.count - len(move.claims):
        yield "  " + _("and {count} more").format(count=more)


def _details(move: Succession, claim: MoveClaim, names: Names) -> Iterator[str]:
    if move.tie == "earlier" and claim.state == "accepted":
        return
    if claim.state != "open":
        yield _("Accepted.") if claim.state == "accepted" else _("Dismissed.")
    if claim.key is None:
        yield _("The claim was withdrawn, or is no longer stored here.")
    elif not claim.is_signed:
        yield _("The old secret key has not signed this. Anybody can make such a claim.")
    elif move.tie == "own":
        yield _("Your secret key has signed this. If that was not you, somebody else has your key.")
        yield "lichen identity move"
    else:
        yield _("The old secret key has signed this, but a thief could sign too.")
    if claim.accepted_by:
        yield _("accepted by {people}").format(people=", ".join(map(names.name, claim.accepted_by)))


def _answer_command(answer: Literal["accept", "dismiss", "undo"], summary: str) -> click.Command:
    @click.argument("old")
    @click.argument("new")
    @dry_run_option
    async def run(session: Session, old: str, new: str, is_dry_run: bool) -> None:
        out = session.out
        async with session.client() as client:
            old, new = [await resolve_id(client, each, FEED) for each in (old, new)]
            done = await api.AnswerMove(old, new, answer, is_dry_run).call(client)
            names = Names(client)
            await names.learn([old, new])
        if not done.contents:
            out.value(done, _("Nothing to change; nothing was published."))
        elif is_dry_run:
            out.value(done, "\n".join(map(encode_compact, done.contents)))
            out.info(_("Nothing was published."))
        else:
            readers = (
                _("Everybody can see this.") if done.is_public else _("Readable by you alone.")
            )
            what = {
                "accept": _("You now follow {new} instead of {old}."),
                "dismiss": _("You dismissed the claim that {old} has moved to {new}."),
                "undo": _("You took back your answer to the claim that {old} has moved to {new}."),
            }[answer].format(old=names.name(old), new=names.name(new))
            out.value(done, f"{what}\n{readers}")
            if answer == "accept":
                block = f"lichen block {'' if done.is_public else '--private '}{old}"
                out.info(f"{_('Block the old identity if it was stolen.')} {block}")
                out.info(
                    _(
                        "The old key still reads any groups, accounts and repositories that you "
                        "share, so start new ones. Ask the others to accept the move too."
                    )
                )
        if done.readable_circles:
            out.warning(_("The old key can still read these circles, whose steward you are:"))
        for circle in done.readable_circles:
            out.warning(f"  lichen circle remove {circle[:9]} {old} --for-good")

    run.__doc__ = summary
    exits = (*DATA_EXITS, Exit.NOT_FOUND, Exit.REFUSED, Exit.UNREACHABLE)
    return command(answer, examples=(f"lichen moves {answer} @8UlX9W @Zk3pQa",), exits=exits)(run)


moves_command = command_group(
    "moves",
    _("List and answer claims that people have moved to new identities."),
    _list,
    _answer_command(
        "accept",
        _(
            "Follow NEW instead of OLD, and copy your private name and mute."
            " Everybody can see that, unless you followed privately."
            " In circles whose steward you are, NEW takes the place of OLD once it asks to join."
        ),
    ),
    _answer_command("dismiss", _("Stop being told of the claim of NEW to succeed OLD.")),
    _answer_command("undo", _("Undo accepting or dismissing a claim.")),
    default="list",
)
