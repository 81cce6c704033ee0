"""``search``: sends a query to the method ``social.search``, and prints a page of its results.

The peer parses the query, searches and makes the excerpts. Texts from messages are untrusted, so
``safe_line`` or ``safe_block`` removes their control characters.
"""

import datetime as dt

import click

from lichen.apps.social.api import Search, SearchHit, SearchPage
from lichen.cli.rendering import INDENT, feeds_to_name, render_header
from lichen.sdk.cli import (
    DATA_EXITS,
    WORDS,
    Exit,
    Names,
    Output,
    Session,
    Since,
    _,
    command,
    limit_option,
    safe_block,
    safe_line,
    since_option,
)
from lichen.words import moment_at, parse_phrase

LIMIT_DEFAULT = 20


@command(
    "search",
    examples=(
        "lichen search bread",
        "lichen search 'bread -white' --limit 5",
        "lichen search '\"two bales\" straw OR hay channel:#allotment'",
        "lichen search author:@anna after:30d oven*",
        "lichen search is:private supper",
        "lichen search bread --json | jq -r '.found[].message.key'",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("words", nargs=-1, required=True)
@limit_option(LIMIT_DEFAULT)
@click.option("--after", metavar="CURSOR", help=_("Continue where the previous results ended."))
@since_option
async def search_command(
    session: Session, since: Since, words: tuple[str, ...], limit: int, after: str | None
) -> int:
    """Search public messages, or with is:private your private ones, the newest first.

    All words must occur. "…" finds an exact phrase, gard* words that begin like this, -word
    excludes a word, OR finds either of two. Operators: author: mentions: channel: type: is: has:
    after: before: sort:best. Put the query in quotes, or the shell interprets it first.

    With --json, the output is one object, as returned by social.search. Exit code 4: no results.
    """
    query = " ".join(words)
    # The method has no such argument, so ``--since`` becomes an operator of the query.
    if since.ms:
        query = f"after:{moment_at(since.ms / 1000, dt.UTC).isoformat()} {query}"
    async with session.client() as client:
        page = await Search(query, limit, after or "").call(client)
        if session.out.is_json:
            session.out.line_of_json(page)
        else:
            names = Names(client)
            await names.learn(ref for hit in page.found for ref in feeds_to_name(hit.message))
            for hit in page.found:
                session.out.text(_render_hit(hit, names, session.out))
            _print_notes(session.out, page)
    return Exit.DONE if page.found else Exit.NOT_FOUND


def _render_hit(hit: SearchHit, names: Names, out: Output) -> str:
    """Return one result, with the search terms in bold."""
    # ``care`` is the message's content warning, which is shown instead of the excerpt.
    if hit.care:
        text = _("Content warning: {warning}").format(warning=safe_line(hit.care, 200))
    else:
        text = "".join(
            out.style(safe_block(piece), "bold") if is_marked else safe_block(piece)
            for piece, is_marked in hit.excerpt.pieces
        )
    return f"{render_header(hit.message, names, out)}\n{INDENT}{text}\n"


def _print_notes(out: Output, page: SearchPage) -> None:
    """Print the peer's remarks, how much of the log is indexed, and how to get more."""
    for phrase in filter(None, map(parse_phrase, page.notes)):
        out.info(WORDS.translate(phrase))
    if page.folded < page.total:
        template = _("Searched so far: {folded} of {total} messages. The rest is being indexed.")
        out.info(template.format(folded=WORDS.number(page.folded), total=WORDS.number(page.total)))
    if page.after:
        out.info(_("For more, add: --after {cursor}").format(cursor=page.after))
    # With ``has_private``, a remark above has said that private messages match.
    elif not page.found and not page.has_private:
        out.info(_("No results."))
