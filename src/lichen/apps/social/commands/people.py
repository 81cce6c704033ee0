"""The commands ``people``, ``follow``, ``unfollow`` and ``block``.

Each calls a method of the peer, mostly a ``social.`` one. A follow or a plain block is a public
message. A private block is encrypted, so the public can go on seeing an earlier follow. The
docstrings of the commands are their help texts.
"""

import click

from lichen.apps.social import api
from lichen.apps.social.commands.block_warnings import warn_of_block
from lichen.apps.social.commands.public_network import note_if_public_network_is_off
from lichen.cli.removal import block_and_remove
from lichen.sdk import Published, Request
from lichen.sdk.cli import (
    DATA_EXITS,
    FEED,
    PERSON,
    WORDS,
    Exit,
    Names,
    Session,
    _,
    command,
    dry_run_option,
    limit_option,
    offer_retry,
    report_published,
    resolve_id,
    warn_if_incomplete,
)

EXITS = (*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE)
LIMIT_DEFAULT = 50


class _ModerationBlock(Request[Published]):
    """A block that is private or has a reason, neither of which ``social.block`` can do.

    The moderation app answers it. It is declared again here, since no app imports another.
    """

    METHOD = "moderation.block"
    id: str
    reason: str = ""
    private: bool = False
    dry_run: bool = False


@command("follow", examples=("lichen follow @8UlX9W", "lichen follow @anna"), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def follow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Follow somebody: their messages are fetched and kept from now on.

    Everybody can see whom you follow. If you already follow them, nothing is published.
    """
    await _change_relation(
        session, api.Follow, who, is_dry_run, _("Next: lichen peers, lichen log")
    )
    await note_if_public_network_is_off(session)


@command("unfollow", examples=("lichen unfollow @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def unfollow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Unfollow somebody. Messages already fetched are kept.

    If you follow them and block them privately, the block stays. If you only block them, the block
    ends, as with unblock.
    """
    await _change_relation(session, api.Unfollow, who, is_dry_run, "")


@command(
    "block",
    examples=("lichen block @8UlX9W", "lichen block @8UlX9W --private --remove"),
    exits=EXITS,
)
@click.argument("who", metavar="ID")
@dry_run_option
@click.option(
    "--private", is_flag=True, help=_("Encrypt the block. Connected peers can still guess it.")
)
@click.option("--reason", metavar="TEXT", help=_("Why; it is as public as the block."))
@click.option(
    "--remove",
    is_flag=True,
    help=_("Also delete their messages and files here, after listing what is affected."),
)
@click.option("--yes", is_flag=True, help=_("Do not ask for confirmation."))
async def block_command(
    session: Session,
    who: str,
    is_dry_run: bool,
    remove: bool,
    yes: bool,
    private: bool,
    reason: str | None,
) -> None:
    """Block somebody: their messages are hidden, and fetched only if your circles need them.

    Everybody can see whom you block, unless you add --private. To undo it, use unblock.
    They cannot connect to you, unless the block is private and you share a circle. If a block
    harms a circle or cuts off other people, you are warned and, in a terminal, asked first.
    """
    # A private block alone harms no circle and cuts nobody off, so it needs no warning.
    if remove or not private:
        # With ``--remove``, ``block_and_remove`` asks by itself, after its own preview.
        asks = not (yes or remove or is_dry_run)
        await warn_of_block(session, who, is_public=not private, removes=remove, asks=asks)
    if remove:
        await block_and_remove(
            session,
            who,
            reason=reason or "",
            is_private=private,
            is_sure=yes,
            is_dry_run=is_dry_run,
        )
        return
    if private or reason:
        request = _ModerationBlock(who, reason or "", private, is_dry_run)
        answer = await session.ask(request, id=FEED)
        report_published(session.out, answer, "")
        return
    await _change_relation(session, api.Block, who, is_dry_run, _("Undo: lichen unblock ID"))


async def _change_relation(
    session: Session, request: type[api.ContactRequest], who: str, is_dry_run: bool, next_step: str
) -> None:
    """Publish a follow, an unfollow or a public block of ``who``, a typed name or id.

    ``next_step`` is a hint to print once a message is published.
    """
    # With ``PERSON``, the name of somebody whose move to a new identity was accepted means the new
    # key. An unfollow or a block may be meant for the old key, so ``FEED`` does not choose.
    kind = PERSON if request is api.Follow else FEED
    with offer_retry(session, request.METHOD.removeprefix("social."), who, is_dry_run=is_dry_run):
        answer = await session.ask(request(who, dry_run=is_dry_run), id=kind)
    report_published(session.out, answer, next_step)
    # ``block`` is set after an unfollow of somebody who was blocked.
    if answer.block == "kept":
        session.out.info(_("Your private block stays. To end it: lichen unblock ID"))
    elif answer.block == "ended":
        session.out.warning(_("This has ended your block."))


@command(
    "people",
    examples=(
        "lichen people",
        "lichen people --name ann                 # Anna, Mary Ann",
        "lichen people followers --limit 10",
        "lichen people mutual --of anna",
        "lichen people kept",
        "lichen people nearby --json | jq -r '.people[].id'",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument(
    "kind", type=click.Choice(tuple(api.PEOPLE_KINDS)), default="follows", metavar="[LIST]"
)
@click.option("--of", metavar="ID", help=_("Show the list of this person instead of yours."))
@click.option(
    "--name", metavar="TEXT", help=_("Only people with a word in their name that begins like this.")
)
@limit_option(LIMIT_DEFAULT)
@click.option(
    "--before", type=int, metavar="NUMBER", help=_("Continue where the previous list ended.")
)
async def people_command(
    session: Session, kind: str, of: str | None, name: str | None, limit: int, before: int | None
) -> int:
    """List people, the most recently followed or blocked first.

    follows: whom you follow. followers: who follows you. nearby: whom the people you follow follow.
    blocked: whom you block, also privately. friends: who follows you back. suggested: whom to
    follow. kept: everybody whose messages you keep, by storage used.

    With --of: follows, followers, friends, mutual (friends of you both) and introducers (their
    followers whom you follow).

    With --json, the output is one object, as returned by social.people. Exit code 4: nobody found.
    """
    async with session.client() as client:
        feed = None if of is None else await resolve_id(client, of, FEED)
        page = await api.ListPeople(kind, feed, name or "", limit, before).call(client)
        if session.out.is_json:
            session.out.line_of_json(page)
        else:
            names = Names(client)
            await names.learn(
                ref for person in page.people for ref in (person.id, *person.introduced_by)
            )
            for person in page.people:
                session.out.text(_person_line(person, names))
            if page.before is not None:
                session.out.info(_("For more, add: --before {number}").format(number=page.before))
            elif not page.people:
                session.out.info(_("Nobody."))
            await warn_if_incomplete(session.out, client)
    return Exit.DONE if page.people else Exit.NOT_FOUND


def _person_line(person: api.ListedPerson, names: Names) -> str:
    """Return a person's line in a list: their name, and the first remark that applies."""
    line = names.name(person.id)
    if person.looks_like:
        line = f"{line} ({_('look-alike')})"
    # Only the list ``kept`` has sizes.
    if person.message_bytes:
        messages = WORDS.size(person.message_bytes)
        files = WORDS.size(person.file_bytes or 0)
        template = _("{name}: {messages} of messages, {files} of files")
        return template.format(name=line, messages=messages, files=files)
    if person.is_blocked_privately:
        return _("{name}, blocked privately").format(name=line)
    if person.theirs == "follows":
        return _("{name}, follows you").format(name=line)
    if person.introduced_by:
        introducers = ", ".join(map(names.name, person.introduced_by))
        return _("{name}, followed by {people}").format(name=line, people=introducers)
    return line
