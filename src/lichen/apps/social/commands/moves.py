"""``moves``: list, accept and dismiss claims that people have moved to new identities.

Somebody whose secret key is lost or stolen starts a new feed, and *claims* there to succeed the old
one. The old key may sign the claim, but a thief could do that too, so nobody is switched
automatically. A claim is ``open`` until the *owner*, who runs the command, has ``accepted`` or
``dismissed`` it.

A ``Succession`` holds the most credible claims for one old id. Its ``tie`` says what that id is to
the owner: their ``own``, an ``earlier`` one from which they have moved, ``blocked``, ``muted`` or
any ``other``. The methods ``social.moves`` and ``social.answerMove`` do the work.
"""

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
        only_feed = who and await resolve_id(client, who, FEED)
        names = Names(client)
        moves = await api.ListMoves(only_feed or None).call(client)
        claims = [claim for move in moves for claim in move.claims]
        await names.learn(feed for claim in claims for feed in (claim.new, *claim.accepted_by))
        await names.learn(move.old for move in moves)
        for move in moves:
            out.value(move, "\n".join(_move_lines(move, names)))
        out.flush()
        awaits_answer = any(
            claim.state == "open" and move.tie == "other" for move in moves for claim in move.claims
        )
        if not moves:
            out.info(_("There are no claims."))
        elif awaits_answer:
            out.info(_("Ask the person in another way. Then: lichen moves accept OLD NEW"))
        await warn_if_incomplete(out, client)


def _move_lines(move: Succession, names: Names) -> Iterator[str]:
    """Yield the lines for one old id: its name, and each claim to succeed it."""
    tie = {
        "own": _("you"),
        "earlier": _("your earlier identity"),
        "blocked": _("You block the old identity."),
        "muted": _("You muted the old identity."),
    }.get(move.tie, "")
    yield f"{names.name(move.old)}  {tie}".rstrip()
    for claim in move.claims:
        yield f"  → {names.name(claim.new)}  {claim.new}"
        yield from (f"    {line}" for line in _claim_lines(move, claim, names))
    if more := move.count - len(move.claims):
        yield "  " + _("and {count} more").format(count=more)


def _claim_lines(move: Succession, claim: MoveClaim, names: Names) -> Iterator[str]:
    """Yield the lines below a claim: the owner's answer, and what speaks for the claim."""
    # This is the owner's own move, so there is nothing to warn of.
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
    """Build the subcommand that gives one answer. ``summary`` is its help text."""

    @click.argument("old")
    @click.argument("new")
    @dry_run_option
    async def run(session: Session, old: str, new: str, is_dry_run: bool) -> None:
        out = session.out
        async with session.client() as client:
            old, new = [await resolve_id(client, typed, FEED) for typed in (old, new)]
            outcome = await api.AnswerMove(old, new, answer, is_dry_run).call(client)
            names = Names(client)
            await names.learn([old, new])
        if not outcome.contents:
            out.value(outcome, _("Nothing to change; nothing was published."))
        elif is_dry_run:
            out.value(outcome, "\n".join(map(encode_compact, outcome.contents)))
            out.info(_("Nothing was published."))
        else:
            readers = (
                _("Everybody can see this.") if outcome.is_public else _("Readable by you alone.")
            )
            confirmation = {
                "accept": _("You now follow {new} instead of {old}."),
                "dismiss": _("You dismissed the claim that {old} has moved to {new}."),
                "undo": _("You took back your answer to the claim that {old} has moved to {new}."),
            }[answer].format(old=names.name(old), new=names.name(new))
            out.value(outcome, f"{confirmation}\n{readers}")
            if answer == "accept":
                block_command = f"lichen block {'' if outcome.is_public else '--private '}{old}"
                out.info(f"{_('Block the old identity if it was stolen.')} {block_command}")
                out.info(
                    _(
                        "The old key still reads any groups, accounts and repositories that you "
                        "share, so start new ones. Ask the others to accept the move too."
                    )
                )
        # These are private circles whose members the owner admits and removes. Only a removal for
        # good changes a circle's key, so that the old identity can read no more.
        if outcome.readable_circles:
            out.warning(_("The old key can still read these circles, whose steward you are:"))
        for circle in outcome.readable_circles:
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
