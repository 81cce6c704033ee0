"""``people``: whom one follows, one's followers, friends of friends, the blocked, page by page."""

import click

from lichen.cli.command import DATA_EXITS, command, limit_option
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.notices import warn_if_incomplete
from lichen.cli.session import Session, member, number_member, text_member
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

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
            options["of"] = await resolve_id(client, of, FEED)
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
            await warn_if_incomplete(session.out, client)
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
        session.out.info(_("For more, add: --before {number}").format(number=before))
    elif not has_people:
        session.out.info(_("Nobody."))
