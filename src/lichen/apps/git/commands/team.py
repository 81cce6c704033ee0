"""The commands ``lichen git who``, ``hand-over`` and ``republish``.

Anybody can push to a repository, but only the pushes of *maintainers* count and move refs. They are
its *owner*, the people whom the owner has *named* for everybody, and those whom the user has
*added* for themselves, unless the user blocks them. With a *threshold* above 1, that many must push
a commit. Any other push is a *proposal*. A *checker* is a bot whose reviews are shown as checks.
The *readers* are those who can decrypt a private repository.

Each command sends requests of ``api.py`` to the peer, which decides whether a change is allowed.
``Names`` must learn people's names while the client is open, to print them afterwards. The
docstrings of commands are their translated help.
"""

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
        # With ``PERSON``, the name of somebody who has moved to a new identity means their new key.
        # A removal goes without it, because it may be meant for the old key.
        request.add = await resolve_feeds(client, add, PERSON)
        request.remove = await resolve_feeds(client, remove)
        request.add_checkers = await resolve_feeds(client, add_checker, PERSON)
        request.remove_checkers = await resolve_feeds(client, remove_checker)
        people = await request.call(client)
        names = Names(client)
        await _learn_names(names, people)
        repository = await api.Get(request.repo).call(client)
    _print_people(session, people, names)
    if repository.group:  # the private group of a circle reads it
        session.out.info(_("A newcomer gets the repository by joining its circle."))
    else:
        message = _("A newcomer fetches the repository's messages with: {command}")
        session.out.info(message.format(command=fetch_command(people.feeds)))
    changes_history = bool(remove or threshold) and not (from_now or cancel_from)
    if dry_run:
        session.out.info(_("Nothing was published."))
    elif people.moved and changes_history:  # ``moved`` has the refs that the change has moved
        message = _(
            "This change applies to the whole history. To keep the earlier work, change it back, "
            "and repeat it with --from-now."
        )
        session.out.warning(message)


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
    repo, heir_text = split_repo(words)
    async with session.client() as client:
        (heir,) = await resolve_feeds(client, [heir_text], PERSON)
        repo_name = safe_line((await api.Get(repo).call(client)).name)
        # A hand-over is final. So without --yes it starts as a dry run, whose notes the user sees
        # before the question.
        request = api.HandOver(repo, heir, leave=leave, anyway=anyway, dry_run=dry_run or not yes)
        people = await request.call(client)
        names = Names(client)
        await _learn_names(names, people)
        if not (yes or dry_run):
            print_phrases(session, people.notes, is_urgent=True)
            if not out.can_ask():
                raise usage_error(_("Nothing was published."), _("To agree, add --yes."))
            question = _("Hand {repo} over to {name}?").format(
                repo=repo_name, name=names.name(heir)
            )
            if not out.confirm(question):
                out.info(_("Nothing was published."))
                return Exit.REFUSED
            previewed_moves = people.moved
            request.dry_run = False
            people = await request.call(client)
            # Do not repeat the notes, unless other refs have moved than the dry run said.
            if people.moved == previewed_moves:
                people.notes.clear()
    _print_people(session, people, names)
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
        republished = await api.Republish(resolve_repo(repo)).call(client)
        names = Names(client)
        await names.learn(republished.former_owners)
    if republished.updates:
        message = _("Republished what the branches and tags need. Objects: {count}.")
        session.out.value(republished, message.format(count=WORDS.number(republished.objects)))
        session.out.info(_("To wait for a copy: lichen git sync --replicas 1"))
    else:
        session.out.value(republished, _("There is nothing to republish."))
    if republished.former_owners:
        message = _("A clone still needs the messages of each former owner: {who}.")
        owners = ", ".join(map(names.name, republished.former_owners))
        session.out.warning(message.format(who=owners))
    # The aim is reached if the present maintainers' messages alone give a clone the same refs.
    if republished.is_self_contained:
        return Exit.DONE
    message = _(
        "A clone without the former maintainers' messages would still differ from yours. Merge any "
        "conflicts, push each branch once more, and try again."
    )
    session.out.warning(message)
    return Exit.PARTLY_DONE


async def _learn_names(names: Names, people: api.People) -> None:
    team = (people.owner, *people.named, *people.added, *people.former, *people.checkers)
    await names.learn([*team, *people.pushers, *(reader.id for reader in people.readers)])


def _print_people(session: Session, people: api.People, names: Names) -> None:
    print_phrases(session, people.warnings)
    # If the change moves refs, its notes are printed even with --quiet.
    print_phrases(session, people.notes, is_urgent=bool(people.moved))
    session.out.value(people, "\n".join(_people_lines(people, names)))
    # The peer fetches only a limited amount of a stranger's pushes, unless the user asks for all.
    for feed in people.withheld:
        message = _(
            "Not all pushes by {who} were fetched. To get them: lichen git sync --from {id}"
        )
        session.out.info(message.format(who=names.name(feed), id=feed))


def _people_lines(people: api.People, names: Names) -> Iterator[str]:
    """Yield the maintainers, other people, checkers, threshold, readers and proposals."""
    # A later role replaces an earlier one of the same person.
    roles = dict.fromkeys(people.added, _("added by you"))
    roles |= dict.fromkeys(people.named, _("named by the owner"))
    roles[people.owner] = _("owner")
    # Somebody with a role is not ``counted`` if the user blocks them.
    others = dict.fromkeys((*people.pushers, *roles), _("does not count"))
    others |= dict.fromkeys(people.former, _("former maintainer; earlier work counts"))
    yield from (f"{names.name(feed)}  {roles[feed]}" for feed in people.counted)
    yield from (
        f"{names.name(feed)}  {others[feed]}" for feed in others if feed not in people.counted
    )
    yield from (f"{names.name(feed)}  {_('checker')}" for feed in people.checkers)
    yield _("Threshold: {count}").format(count=people.threshold)
    if people.readers:
        yield ""
        yield from reader_lines(people.readers, names)
    if people.proposals:
        yield from ("", _("Proposals; get one with git fetch REMOTE REF:"))
    for proposal in people.proposals:
        yield f"  {str(proposal.sha)[:8]}  {names.name(proposal.author)}  {safe_line(proposal.ref)}"


def reader_lines(readers: Sequence[api.Reader], names: Names) -> Iterator[str]:
    """Yield a heading, and a line for each person who has the key."""
    yield _("Who has the key:")
    for reader in readers:
        yield f"  {names.name(reader.id)}  {WORDS.translate(api.ROLES[reader.role])}"
