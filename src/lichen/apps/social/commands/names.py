"""``name`` and ``names``: give and list the names of people, messages and files.

Scuttlebutt has no registry of names. Anybody can publish a name for any id, which is called the
name's *subject*, and each reader's peer chooses which one to show. A private name is encrypted to
the user alone. *Things* are the subjects that are no people: messages and files (blobs).
"""

from typing import TYPE_CHECKING

import click

from lichen.apps.social import api
from lichen.feed.canonical import encode_compact
from lichen.feed.pasted import clean_pasted
from lichen.feed.refs import is_blob_id
from lichen.sdk import ApiError, Published, Request
from lichen.sdk.cli import (
    ANY,
    DATA_EXITS,
    WORDS,
    AmbiguousId,
    Exit,
    Names,
    Session,
    _,
    command,
    dry_run_option,
    offer_retry,
    report_published,
    resolve_id,
    safe_line,
    usage_error,
)

if TYPE_CHECKING:
    from lichen.sdk.cli import Client

THINGS_SHOWN_MAX = 10
"""The most messages and files that are listed for an ambiguous name."""


@command(
    "name",
    examples=(
        "lichen name @8UlX9W anna",
        'lichen name @anna "Anna of the mill"',
        "lichen name --private @anna landlady",
        "lichen name --private --remove landlady",
    ),
    exits=(*DATA_EXITS, Exit.NOT_FOUND, Exit.UNREACHABLE),
)
@click.argument("who", metavar="ID")
@click.argument("name", required=False)
@click.option("--private", "is_private", is_flag=True, help=_("Only you can see this name."))
@click.option("--remove", "is_removed", is_flag=True, help=_("Take back the name that you gave."))
@dry_run_option
async def name_command(
    session: Session,
    who: str,
    name: str | None,
    is_private: bool,
    is_removed: bool,
    is_dry_run: bool,
) -> None:
    """Give somebody, yourself, a message or a file a name.

    Everybody can read it, unless it is --private. You see it instead of the names that others use.
    """
    if is_removed != (name is None):
        raise usage_error(
            _("Give either a name or --remove."), _("To name yourself: lichen name me NAME")
        )
    retry_arguments = ["--private"] if is_private else []
    retry_arguments += [who, "--remove" if name is None else name]
    with offer_retry(session, "name", *retry_arguments, is_dry_run=is_dry_run):
        async with session.client() as client:
            subject = await _resolve_subject(client, who)
            request: Request[Published]
            if is_private:
                request = api.SetPrivateName(subject, name, is_dry_run)
            elif name is None:
                # ``SetName`` needs a name. ``SetProfile`` with None removes the published one.
                request = api.SetProfile(subject, None, dry_run=is_dry_run)
            else:
                request = api.SetName(subject, name, dry_run=is_dry_run)
            answer = await request.call(client)
    if is_private and is_dry_run and not answer.already:
        session.out.value(answer, encode_compact(answer.content))
        session.out.info(_("Nothing was published."))
    else:
        report_published(session.out, answer, _("Readable by you alone.") if is_private else "")


@command(
    "names",
    examples=("lichen names anna", "lichen names %Kwa6Ey --json"),
    exits=(*DATA_EXITS, Exit.NOT_FOUND),
)
@click.argument("who", metavar="ID")
async def names_command(session: Session, who: str) -> int:
    """List the names of a person, message or file, and who uses them. You see the first.

    With --json, the output is one object, as returned by social.namesOf. Exit code 4: no name.
    """
    async with session.client() as client:
        answer = await api.NamesOf(await _resolve_subject(client, who)).call(client)
        used_names = answer.names
        names = Names(client)
        users = (feed for used in used_names for feed in used.by)
        await names.learn([*answer.lookalikes, *users])
    if session.out.is_json:
        session.out.line_of_json(answer)
    else:
        for used in used_names:
            session.out.text(f"{safe_line(used.name)}: {_describe_users(used, names)}")
        for lookalike in answer.lookalikes:
            note = _("Another identity has almost the same name: {name}")
            session.out.info(note.format(name=names.name(lookalike)))
        if not used_names:
            session.out.info(_("Nobody has given a name yet."))
    return Exit.DONE if used_names else Exit.NOT_FOUND


def _describe_users(name: api.UsedName, names: Names) -> str:
    """Say who uses a name. ``name.by`` is only a sample of its ``count`` users."""
    if name.source == "private":
        return _("Only you can see this name.")
    users = [*map(names.name, name.by)]
    if more := name.count - len(users):
        users.append(_("and {count} more").format(count=WORDS.number(more)))
    return _("used by {people}").format(people=", ".join(users))


async def _resolve_subject(client: "Client", text: str) -> str:
    """Return the id that a typed id, id prefix or name means.

    The names of messages and files are tried only if no person and no id matches. Raises ApiError
    if nothing matches, or several ids do.
    """
    typed = clean_pasted(text)
    # ``resolve_id`` knows only the ids of feeds and messages.
    if is_blob_id(typed):
        return typed
    try:
        return await resolve_id(client, text, ANY)
    except ApiError as error:
        if error.slug != Exit.NOT_FOUND.slug:
            raise
        things = await api.ThingsByName(typed).call(client)
        ids = [thing.id for thing in things[:THINGS_SHOWN_MAX]]
        if not ids:
            raise
    if len(ids) > 1:
        raise AmbiguousId(safe_line(typed, 60), ids, ids)
    return ids[0]
