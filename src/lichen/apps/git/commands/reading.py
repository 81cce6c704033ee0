"""``git list``, ``forks``, ``log`` and ``who``."""

from typing import Any

import click

from lichen.apps.git.commands.shared import EXITS, repo_meant, tell
from lichen.cli.command import command, limit_option
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.session import Session
from lichen.cli.since import Since, since_option
from lichen.cli.terminal import clean_line, short_id
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import JsonValue

_before = click.option(
    "--before", type=click.IntRange(min=1), metavar="N", help=_("Show the next page.")
)


async def _read(
    session: Session,
    method: str,
    asked: dict[str, JsonValue],
    person: str,
    since: Since,
    field: str = "createdMs",
) -> tuple[list[Any], Names]:
    """Return the items of a method and the names of their people; with ``--json`` print them."""
    async with session.client() as client:
        if asked.get("owner"):
            asked["owner"] = await resolve_id(client, str(asked["owner"]), FEED)
        items: list[Any] = await since.page(client, method, asked, field)
        names = Names(client)
        await names.learn(item[person] for item in items)
    if not session.out.is_json:
        return items, names
    for item in items:
        session.out.line_of_json(item)
    return [], names


def _end_page(session: Session, items: list[Any], limit: int, if_empty: str) -> None:
    if not items:
        session.out.info(if_empty)
    elif len(items) == limit:
        session.out.info(
            _("For more, add: --before {number}").format(number=items[-1]["receivedNo"])
        )


@command("list", examples=("lichen git list", "lichen git list --kept --json"), exits=EXITS)
@click.option("--by", "owner", metavar="WHO", help=_("Only those of this owner."))
@click.option("--kept", is_flag=True, help=_("Only those that you made, cloned or starred."))
@limit_option(50)
@_before
@since_option
async def list_command(session: Session, since: Since, limit: int, **asked: JsonValue) -> None:
    """List repositories, last received first."""
    repos, names = await _read(session, "git.list", {**asked, "limit": limit}, "owner", since)
    rows = [
        (
            clean_line(repo["name"], 40),
            names.name(repo["owner"]),
            ", ".join([_("private")] * bool(repo["recps"]) + [_("kept")] * repo["isKept"]),
            repo["url"],
        )
        for repo in repos
    ]
    if rows:
        session.out.table((_("Name"), _("Owner"), "", "URL"), rows)
    _end_page(
        session, repos, limit, since.if_empty(_("No repositories. Make one: lichen git create"))
    )


@command("forks", examples=("lichen git forks",), exits=EXITS)
@click.argument("repo", required=False)
async def forks_command(session: Session, repo: str | None) -> None:
    """Show a repository and the tree of its forks."""
    forks, names = await _read(session, "git.forks", {"repo": repo_meant(repo)}, "owner", Since())
    for fork in forks:
        cells = (fork["url"], clean_line(fork["name"], 40), names.name(fork["owner"]))
        session.out.text("  " * fork["depth"] + "  ".join(cells))


@command("log", examples=("lichen git log", "lichen git log --all"), exits=EXITS)
@click.argument("repo", required=False)
@click.option("--all", "is_all", is_flag=True, help=_("Pushes to all repositories."))
@limit_option(20)
@_before
@since_option
async def log_command(
    session: Session, since: Since, repo: str | None, is_all: bool, limit: int, before: int | None
) -> None:
    """List pushes, last received first, as their authors describe them."""
    meant, out = None if is_all else repo_meant(repo), session.out
    pushes, names = await _read(
        session,
        "git.log",
        {"repo": meant, "limit": limit, "before": before},
        "author",
        since,
        "pushedMs",
    )
    for push in pushes:
        cells = [
            short_id(push["id"]),
            names.name(push["author"]),
            WORDS.moment(push["pushedMs"] / 1000),
        ]
        out.text(
            out.style("  ".join(cells + [clean_line(f"ssb://{push['repo']}")] * is_all), "bold")
        )
        for name, sha in push["refs"].items():
            out.text(f"  {clean_line(name)}: {sha[:8] if sha else _('deleted')}")
        for commit in push["commits"]:
            out.text(f"    {commit['sha1'][:8]} {clean_line(commit['title'], 100)}")
        if push["commitsMore"]:
            out.text("    " + _("and {count} more").format(count=WORDS.number(push["commitsMore"])))
    _end_page(session, pushes, limit, since.if_empty(_("Nothing was pushed yet.")))


@command(
    "who", examples=("lichen git who", "lichen git who --add @Kwa6Ey --threshold 2"), exits=EXITS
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
async def who_command(
    session: Session, repo: str | None, threshold: int | None, **people: tuple[str, ...]
) -> None:
    """Show or change whose pushes count, and list the proposals of others.

    A change is published. That of the owner holds for everybody, any other only for its author.
    """
    asked: dict[str, JsonValue] = {"repo": repo_meant(repo), "threshold": threshold}
    async with session.client() as client:
        for option, given in people.items():
            asked[option] = [await resolve_id(client, each, FEED) for each in given]
        who: Any = await client.call("git.who", asked)
        roles = dict.fromkeys(who["pushers"], _("does not count"))
        roles |= dict.fromkeys(who["added"], _("added by you"))
        roles |= dict.fromkeys(who["named"], _("named by the owner"))
        roles[who["owner"]] = _("owner")
        names = Names(client)
        await names.learn(roles)
    tell(session, who, "warnings")
    lines = [f"{names.name(feed)}  {roles[feed]}" for feed in who["counted"]]
    lines += [
        f"{names.name(feed)}  {_('does not count')}" for feed in roles if feed not in who["counted"]
    ]
    lines.append(_("Threshold: {count}").format(count=who["threshold"]))
    if who["proposals"]:
        lines += ["", _("Proposals; get one with git fetch REMOTE REF:")]
    lines += [
        f"  {each['sha'][:8]}  {names.name(each['author'])}  {clean_line(each['ref'])}"
        for each in who["proposals"]
    ]
    session.out.value(who, "\n".join(lines))
    for feed in who["withheld"]:
        words = _("Not all pushes by {who} were fetched. To get them: lichen git sync --from {id}")
        session.out.info(words.format(who=names.name(feed), id=feed))


COMMANDS = (list_command, forks_command, log_command, who_command)
