"""The ``lichen git release`` commands. A release is a pushed tag with notes and files.

Each sends a request of ``api.py`` to the peer, which checks and publishes. REPO is by default the
``ssb://`` remote of the current folder. The docstrings of commands are their translated help.
``out.value`` prints its first argument with ``--json``, and otherwise its second.
"""

from pathlib import Path

import click

from lichen.apps.git import api
from lichen.apps.git.commands.working_copy import EXITS, command, resolve_repo, split_repo
from lichen.sdk.cli import (
    WORDS,
    Names,
    Session,
    _,
    command_group,
    encoding_option,
    limit_option,
    read_stdin,
    safe_line,
)


@command(
    "create",
    examples=('lichen git release create v1.2 -m "Fixes the crash." --attach notes-1.2.tar.gz',),
    exits=EXITS,
)
@click.argument("words", metavar="[REPO] TAG", nargs=-1, required=True)
@click.option("-t", "--title", default="", help=_("The title; by default the tag."))
@click.option(
    "-m", "--message", "text", default="", help=_("The description; - reads standard input.")
)
@encoding_option
@click.option(
    "--attach",
    "files",
    type=click.Path(path_type=Path),
    metavar="FILE",
    multiple=True,
    help=_("A file to publish with it, unchanged."),
)
async def create_command(
    session: Session,
    words: tuple[str, ...],
    title: str,
    text: str,
    encoding: str | None,
    files: tuple[Path, ...],
) -> None:
    """Publish a release of a tag that you have pushed, as a maintainer, and print its id."""
    repo, tag = split_repo(words)
    text = read_stdin(encoding) if text == "-" else text
    # The peer reads the files itself, and may run in another folder.
    paths = [str(file.absolute()) for file in files]
    request = api.CreateRelease(repo, tag, title=title, text=text, files=paths)
    release = await request.call(session)
    session.out.value(release, release.id)


@command("list", examples=("lichen git release list",), exits=EXITS)
@click.argument("repo", required=False)
@limit_option(20)
async def list_command(session: Session, repo: str | None, limit: int) -> None:
    """List releases, newest first, with the links of their files."""
    out = session.out
    async with session.client() as client:
        releases = [
            release async for release in api.ListReleases(resolve_repo(repo), limit).stream(client)
        ]
        names = Names(client)
        await names.learn(release.author for release in releases)
    for release in releases:
        moment = WORDS.moment(release.created_ms / 1000)
        cells = (release.tag, release.commit[:8], names.name(release.author), moment, release.title)
        files = (f"  {safe_line(file.name)}  {safe_line(file.link)}" for file in release.files)
        # Other people wrote these texts, so ``safe_line`` keeps them from controlling the terminal.
        out.value(release, "\n".join(["  ".join(map(safe_line, cells)), *files]))
    if not releases:
        out.info(_("No releases yet"))


release_command = command_group(
    "release", _("Releases: a tag with notes and files."), create_command, list_command
)
