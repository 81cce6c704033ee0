"""The commands ``article list``, ``show`` and ``publish``, which call the ``articles.`` methods.

An article is a public text that is too long for a message. Its message has the title and names a
blob, a file that peers fetch separately, so the text may be missing although the article is listed.
The commands' docstrings are the translated help.
"""

import sys
from pathlib import Path

import click

from lichen.appkit.commands.texts import TypedText, publish_text
from lichen.apps.articles.api import Article, GetArticle, ListArticles, PublishArticle
from lichen.sdk import ApiError, cli
from lichen.sdk.cli import (
    Exit,
    Names,
    Session,
    Since,
    _,
    command,
    command_group,
)

_ERRORS = {
    "asked": (Exit.UNREACHABLE, _("The text of this article is not here yet.")),
    "large": (Exit.LIMIT, _("This article is too long to show.")),
    "unreadable": (Exit.INVALID, _("This article has no readable text.")),
    "deleted": (Exit.NOT_FOUND, _("Deleted by its author.")),
}
"""The exit code and the message for each ``api.State`` without a text.

``unasked`` is missing because ``articles.get`` requests any missing text.
"""


@command(
    "list", examples=("lichen article list", "lichen article list --json"), exits=cli.DATA_EXITS
)
@cli.since_option
async def list_command(session: Session, since: Since) -> None:
    """List articles, last received first."""
    async with session.client() as client:
        articles = [
            article
            async for article in ListArticles().stream(client)
            if since.includes(article.timestamp)
        ]
        names = Names(client)
        await names.learn(article.author for article in articles)
        await cli.warn_if_incomplete(session.out, client)
    for article in articles:
        session.out.value(article, _heading(article, names))
    if not articles:
        session.out.info(since.if_empty(_("No articles yet. Publish one: lichen article publish")))


@command(
    "show",
    examples=("lichen article show %Kwa6Ey", "lichen article show %Kwa6Ey | less"),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE, Exit.INVALID, Exit.LIMIT),
)
@click.argument("message", metavar="ID")
async def show_command(session: Session, message: str) -> None:
    """Print the Markdown of an article. A running peer asks others for a missing text."""
    async with session.client() as client:
        answer = await GetArticle(await cli.resolve_id(client, message, cli.MESSAGE)).call(client)
        article = answer.article
        names = Names(client)
        await names.learn([article.author])
        text = cli.safe_block(answer.text).rstrip("\n")
        if sys.stdout.isatty():  # a file or a program gets the source, with its links
            text = await cli.render_text(text, names, prefix="")
    if error := _ERRORS.get(answer.state):
        exit_code, error_text = error
        blob = article.blob
        hint = _("To get its file: lichen blob get '{id}'").format(id=blob) if blob else ""
        raise ApiError(exit_code.slug, error_text, hint)
    # Not on standard output, so that a pipe gets only the text.
    session.out.info(_heading(article, names))
    session.out.value(answer, text)


@command(
    "publish",
    examples=('lichen article publish "A clay oven" < oven.md',),
    exits=(*cli.DATA_EXITS, Exit.NOT_FOUND, Exit.INVALID, Exit.LIMIT),
)
@click.argument("title")
@click.option("--summary", metavar="TEXT", help=_("Shown in lists; by default the first words."))
@cli.mention_option
@cli.attach_option
@cli.describe_option
@cli.encoding_option
@cli.dry_run_option
async def publish_command(
    session: Session,
    title: str,
    summary: str | None,
    mentions: tuple[str, ...],
    files: tuple[Path, ...],
    descriptions: tuple[str, ...],
    encoding: str | None,
    is_dry_run: bool,
) -> None:
    """Publish the Markdown on standard input as an article, for everybody."""
    typed = TypedText(
        cli.read_stdin(encoding),
        is_piped=True,
        is_dry_run=is_dry_run,
        mentions=mentions,
        files=files,
        descriptions=descriptions,
    )
    cli.check_files(files, descriptions)
    async with session.client() as client:
        request = PublishArticle(title, typed.text, summary or "")
        answer = await publish_text(session, client, request, typed)
    cli.report_published(session.out, answer, _("Manyverse may not show articles."))


def _heading(article: Article, names: Names) -> str:
    """Return one line with time, author, title and id. A content warning replaces the title."""
    time = cli.local_time(article.timestamp)
    title = article.content_warning or article.title
    return (
        f"{time}  {names.name(article.author)}  {cli.safe_line(title)}  {cli.short_id(article.id)}"
    )


article_command = command_group(
    "article",
    _("Articles: public texts that are longer than a post."),
    list_command,
    show_command,
    publish_command,
    default="list",
    synonyms={"create": "publish"},
)
