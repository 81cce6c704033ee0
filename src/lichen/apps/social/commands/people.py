"""``people``, ``follow``, ``unfollow`` and ``block``."""

import click

from lichen.apps.social.commands.names import name_command  # noqa: F401 (released in this module)
from lichen.cli.again import giving_back
from lichen.cli.command import OPENS_DATA, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.folding import tell_missing
from lichen.cli.ids import FEED, Names, resolve
from lichen.cli.publishing import dry_run_option, report_published
from lichen.cli.removing import block_and_remove
from lichen.cli.session import Session, member, number_member, text_member
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

EXITS = (*OPENS_DATA, Exit.NOT_FOUND, Exit.UNREACHABLE)
LIMIT_DEFAULT = 50
KINDS = (
    "follows",
    "followers",
    "nearby",
    "blocked",
    "friends",
    "suggested",
    "kept",
    "mutual",
    "introducers",
)


@command("follow", examples=("lichen follow @8UlX9W", "lichen follow @anna"), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def follow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Follow a feed: its messages are fetched and kept from now on.

    Everybody can see whom you follow. If you already follow the feed, nothing is published.
    """
    await _relate(session, "social.follow", who, is_dry_run, _("Next: lichen peers, lichen log"))


@command("unfollow", examples=("lichen unfollow @anna",), exits=EXITS)
@click.argument("who", metavar="ID")
@dry_run_option
async def unfollow_command(session: Session, who: str, is_dry_run: bool) -> None:
    """Unfollow or unblock a feed. Messages already fetched are kept."""
    await _relate(session, "social.unfollow", who, is_dry_run, "")


@command(
    "block",
    examples=("lichen block @8UlX9W", "lichen block @8UlX9W --private --remove"),
    exits=EXITS,
)
@click.argument("who", metavar="ID")
@dry_run_option
@click.option("--private", is_flag=True, help=_("Encrypt the block: only you can read it."))
@click.option("--reason", metavar="TEXT", help=_("Why; it is as public as the block."))
@click.option(
    "--remove",
    is_flag=True,
    help=_("Also delete their messages and files here, after listing what is affected."),
)
@click.option("--yes", is_flag=True, help=_("With --remove: do not ask."))
async def block_command(
    session: Session, who: str, is_dry_run: bool, remove: bool, yes: bool, **more: JsonValue
) -> None:
    """Block a feed: you do not connect to its peer, and do not fetch or pass on its messages.

    Everybody can see whom you block, unless you add --private. To undo it, use unblock.
    """
    if remove:
        await block_and_remove(session, who, more, is_sure=yes, is_dry_run=is_dry_run)
        return
    if any(more.values()):
        async with session.client() as client:
            asked = {**more, "id": await resolve(client, who, FEED), "dryRun": is_dry_run}
            report_published(session.out, await client.call("moderation.block", {**asked}), "")
        return
    await _relate(session, "social.block", who, is_dry_run, _("Undo: lichen unfollow ID"))


async def _relate(
    session: Session, method: str, who: str, is_dry_run: bool, next_step: str
) -> None:
    with giving_back(session, method.removeprefix("social."), who, is_dry_run=is_dry_run):
        async with session.client() as client:
            feed = await resolve(client, who, FEED)
            answer = await client.call(method, {"id": feed, "dryRun": is_dry_run})
    report_published(session.out, answer, next_step)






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
    exits=(*OPENS_DATA, Exit.NOT_FOUND),
)
@click.argument("kind", type=click.Choice(KINDS), default=KINDS[0], metavar="[LIST]")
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
    options: dict[str, JsonValue] = {"kind": kind, "limit": limit}
    if name is not None:
        options["name"] = name
    if before is not None:
        options["before"] = before
    async with session.client() as client:
        if of is not None:
            options["of"] = await resolve(client, of, FEED)
        answer = await client.call("social.people", options)
        people = member(answer, "people")
        found = people if isinstance(people, list) else []
        if session.out.is_json:
            session.out.line_of_json(answer)
        else:
            names = Names(client)
            await names.learn(ref for person in found for ref in _refs(person))
            for person in found:
                session.out.text(_render(person, names))
            _say_what_else(session, answer, has_people=bool(found))
            await tell_missing(session.out, client)
    return Exit.DONE if found else Exit.NOT_FOUND


def _refs(person: JsonValue) -> list[str]:
    by = member(person, "introducedBy")
    introducers = [each for each in by if isinstance(each, str)] if isinstance(by, list) else []
    return [text_member(person, "id"), *introducers]


def _render(person: JsonValue, names: Names) -> str:
    feed, *introducers = _refs(person)
    line = names.name(feed)
    if member(person, "looksLike"):
        line = f"{line} ({_('look-alike')})"
    if member(person, "messageBytes"):
        messages, files = (
            WORDS.size(int(number_member(person, key))) for key in ("messageBytes", "fileBytes")
        )
        words = _("{name}: {messages} of messages, {files} of files")
        return words.format(name=line, messages=messages, files=files)
    if member(person, "isBlockedPrivately"):
        return _("{name}, blocked privately").format(name=line)
    if text_member(person, "theirs") == "follows":
        return _("{name}, follows you").format(name=line)
    if introducers:
        who = ", ".join(map(names.name, introducers))
        return _("{name}, followed by {people}").format(name=line, people=who)
    return line


def _say_what_else(session: Session, answer: JsonValue, *, has_people: bool) -> None:
    before = member(answer, "before")
    if isinstance(before, int):
        session.out.words(_("For more, add: --before {number}").format(number=before))
    elif not has_people:
        session.out.words(_("Nobody."))
