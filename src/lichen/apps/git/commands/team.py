"""The commands ``lichen git who``, ``hand-over`` and ``republish``."""

from collections.abc import Iterator, Sequence

import click

from lichen.appkit.commands.readers import anyway_option
from lichen.apps.git import api
from lichen.apps.git.commands.working_copy import (
    EXITS,
    command,
    print_phrases,
    resolve_feeds,
    resolve_repo,
    split_repo,
)
from lichen.apps.git.team.fetch_command import fetch_command
from lichen.sdk.cli import PERSON, WORDS, Exit, Names, Session, _, safe_line, usage_error

_dry_run = click.option(
    "--dry-run", is_flag=True, help=_("Show what the change would do; publish nothing.")
)


@command(
    "who",
    examples=(
        "lichen git who",
        "lichen git who --add @Kwa6Ey",
        "lichen git who --from-now --remove @Kwa6Ey",
        "lichen git who --from-now --threshold 2",
        "lichen git who --cancel-from %Hd7xQp --dry-run",
    ),
    exits=EXITS,
)
@click.argument("repo", required=False)
@click.option("--add", metavar="WHO", multiple=True, help=_("Let this person's pushes count."))
@click.option("--remove", metavar="WHO", multiple=True, help=_("Remove a person whom you added."))
@click.option(
    "--threshold",
    type=click.IntRange(min=1),
    metavar="N",
    help=_("How many of them must push a commit before a branch moves."),
)
@click.option("--from-now", is_flag=True, help=_("Keep all that was done before this change."))
@click.option(
    "--cancel-from",
    metavar="PUSH",
    multiple=True,
    help=_("Remove the author of this push, and cancel it and all that they did later."),
)
@click.option(
    "--add-checker", metavar="WHO", multiple=True, help=_("Show this bot's reviews as checks.")
)
@click.option("--remove-checker", metavar="WHO", multiple=True, help=_("Remove a checker."))
@_dry_run
async def who_command(
    session: Session,
    *,
    repo: str | None,
    add: Sequence[str],
    remove: Sequence[str],
    threshold: int | None,
    from_now: bool,
    cancel_from: Sequence[str],
    add_checker: Sequence[str],
    remove_checker: Sequence[str],
    dry_run: bool,
) -> None:
    """Show or change whose pushes count, and list the proposals of others.

    A change is published. That of the owner holds for everybody, any other only for its author.
    Without --from-now, --remove and --threshold apply to the whole history, so branches can go
    back.
    """
    request = api.Who(resolve_repo(repo), threshold=threshold, from_now=from_now, dry_run=dry_run)
    request.cancel_from = [*cancel_from]
    async with session.client() as client:
        request.add = await resolve_feeds(client, add, PERSON)
        request.remove = await resolve_feeds(client, remove)
        request.add_checkers = await resolve_feeds(client, add_checker, PERSON)
        request.remove_checkers = await resolve_feeds(client, remove_checker)
        who = await request.call(client)
        names = Names(client)
        await _learn(names, who)
        repository = await api.Get(request.repo).call(client)
    _print_people(session, who, names)
    if repository.group:
        session.out.info(_("A newcomer gets the repository by joining its circle."))
    else:
        words = _("A newcomer fetches the repository's messages with: {command}")
        session.out.info(words.format(command=fetch_command(who.feeds)))
    if dry_run:
        session.out.info(_("Nothing was published."))
    elif who.moved and not from_now and not cancel_from and (remove or threshold):
        words = _(
            "This change applies to the whole history. To keep the earlier work, change it back, "
            "and repeat it with --from-now."
        )
        session.out.warning(words)


@command(
    "hand-over",
    examples=("lichen git hand-over @Kwa6Ey", "lichen git hand-over notes @Kwa6Ey --leave --yes"),
    exits=EXITS,
)
@click.argument("words", metavar="[REPO] WHO", nargs=-1, required=True)
@click.option("--leave", is_flag=True, help=_("Do not stay a maintainer. Your work stays."))
@click.option("--anyway", is_flag=True, help=_("Also if this person may be unable to use it."))
@_dry_run
@click.option("--yes", is_flag=True, help=_("Do not ask."))
async def hand_over_command(
    session: Session, *, words: tuple[str, ...], leave: bool, anyway: bool, dry_run: bool, yes: bool
) -> Exit:
    """Make somebody else the owner of your repository. Only they can hand it back."""
    out = session.out
    repo, typed = split_repo(words)
    async with session.client() as client:
        (heir,) = await resolve_feeds(client, [typed], PERSON)
        name = safe_line((await api.Get(repo).call(client)).name)
        request = api.HandOver(repo, heir, leave, anyway, dry_run=dry_run or not yes)
        who = await request.call(client)
        names = Names(client)
        await _learn(names, who)
        if not (yes or dry_run):
            print_phrases(session, who.notes, is_urgent=True)
            if not out.can_ask():
                raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
            question = _("Hand {repo} over to {name}?").format(repo=name, name=names.name(heir))
            if not out.confirm(question):
                out.info(_("Nothing was published."))
                return Exit.REFUSED
            shown = who.moved
            request.dry_run = False
            who = await request.call(client)
            if who.moved == shown:
                who.notes.clear()
    _print_people(session, who, names)
    if dry_run:
        out.info(_("Nothing was published."))
    return Exit.DONE


@command("republish", examples=("lichen git republish",), exits=(*EXITS, Exit.PARTLY_DONE))
@click.argument("repo", required=False)
@anyway_option
async def republish_command(session: Session, repo: str | None) -> Exit:
    """Publish in your own feed what clones need of former maintainers.

    A mirror can then serve the repository without their messages. It takes only what the branches
    and tags contain, moves none of them, and approves nothing. With a threshold, only the owner can
    do this.
    """
    async with session.client() as client:
        done = await api.Republish(resolve_repo(repo)).call(client)
        names = Names(client)
        await names.learn(done.people)
    if done.updates:
        words = _("Republished the work of {who}. Objects: {count}.")
        who = ", ".join(map(names.name, done.people))
        session.out.value(done, words.format(who=who, count=WORDS.number(done.objects)))
        session.out.info(_("To wait for a copy: lichen git sync --replicas 1"))
    else:
        session.out.value(done, _("There is nothing to republish."))
    if done.is_self_contained:
        return Exit.DONE
    words = _(
        "A clone without the former maintainers' messages would still differ from yours. Merge any "
        "conflicts, push each branch once more, and try again."
    )
    session.out.warning(words)
    return Exit.PARTLY_DONE


async def _learn(names: Names, who: api.People) -> None:
    people = (who.owner, *who.named, *who.added, *who.former, *who.checkers, *who.pushers)
    await names.learn([*people, *(each.id for each in who.readers)])


def _print_people(session: Session, who: api.People, names: Names) -> None:
    print_phrases(session, who.warnings)
    print_phrases(session, who.notes, is_urgent=bool(who.moved))
    session.out.value(who, "\n".join(_lines(who, names)))
    for feed in who.withheld:
        words = _("Not all pushes by {who} were fetched. To get them: lichen git sync --from {id}")
        session.out.info(words.format(who=names.name(feed), id=feed))


def _lines(who: api.People, names: Names) -> Iterator[str]:
    roles = dict.fromkeys(who.added, _("added by you"))
    roles |= dict.fromkeys(who.named, _("named by the owner"))
    roles[who.owner] = _("owner")
    others = dict.fromkeys((*who.pushers, *roles), _("does not count"))
    others |= dict.fromkeys(who.former, _("former maintainer; earlier work counts"))
    yield from (f"{names.name(feed)}  {roles[feed]}" for feed in who.counted)
    yield from (f"{names.name(feed)}  {others[feed]}" for feed in others if feed not in who.counted)
    yield from (f"{names.name(feed)}  {_('checker')}" for feed in who.checkers)
    yield _("Threshold: {count}").format(count=who.threshold)
    if who.readers:
        yield ""
        yield from reader_lines(who.readers, names)
    if who.proposals:
        yield from ("", _("Proposals; get one with git fetch REMOTE REF:"))
    for each in who.proposals:
        yield f"  {str(each.sha)[:8]}  {names.name(each.author)}  {safe_line(each.ref)}"


def reader_lines(readers: Sequence[api.Reader], names: Names) -> Iterator[str]:
    """Yield a heading, and a line for each person who has the key."""
    yield _("Who has the key:")
    for each in readers:
        yield f"  {names.name(each.id)}  {WORDS.translate(api.ROLES[each.role])}"
