"""``pub delete``: take a banned member's messages and files, or one file, off a pub."""

from collections.abc import Iterator

import click

from lichen.cli import settings
from lichen.cli.command import DATA_EXITS, command
from lichen.cli.exits import Exit
from lichen.cli.session import Session, log_to_stderr
from lichen.cli.words import WORDS, _, ngettext
from lichen.feed.refs import is_blob_id
from lichen.node.errors import ApiError, is_missing_method
from lichen.rooms.requests import Delete, Deleted, PreviewDelete


@command(
    "delete",
    examples=(
        "delete @KEY.ed25519  # after the ban",
        "delete '&HASH.sha256' --yes",
    ),
    exits=(*DATA_EXITS, Exit.NO_IDENTITY, Exit.NOT_INSTALLED),
    sets=[setting for setting in settings.COMMON if setting.name == "home"],
)
@click.argument("target", metavar="ID")
@click.option("--yes", "is_sure", is_flag=True, help=_("Do not ask."))
@click.option("--dry-run", "is_dry_run", is_flag=True, help=_("Only show what would be deleted."))
async def delete_command(session: Session, target: str, is_sure: bool, is_dry_run: bool) -> None:
    """Delete the messages and files of a banned id, or one file.

    They stay away while the ban lasts, and a single file until lichen blob want asks for it. Of a
    banned id's files, those that another stored feed names are kept. The command shows the numbers,
    and asks first.
    """
    out = session.out
    if not (out.is_json and is_sure) or is_dry_run:
        preview = await _ask_pub(session, PreviewDelete(target))
        out.value(preview, "\n".join(_preview_lines(preview)))
        out.flush()
        if preview.is_empty:
            return
    if is_dry_run:
        return
    if not (is_sure or out.confirm(_("Delete?"))):
        hint = _("To delete without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nothing was deleted."), hint)
    deleted = await _ask_pub(session, Delete(target))
    if is_blob_id(deleted.id):
        out.value(deleted, _("Deleted. The pub does not fetch this file again."))
    else:
        out.value(deleted, _("Deleted. The pub does not fetch them again while the ban lasts."))


async def _ask_pub(session: Session, request: PreviewDelete | Delete) -> Deleted:
    """Send one request. A stopped pub's folder is locked only meanwhile, not during a question."""
    from lichen.rooms.database import default_home  # noqa: PLC0415
    from lichen.rooms.pub_methods import open_pub_client  # noqa: PLC0415 (slow, and not for --help)

    home = session.home if session.named_home else default_home("pub")
    pub_session = Session(session.out, {"home": home.directory})
    log_to_stderr("warning")
    async with (
        open_pub_client(home, session.settings_in(home)) as client,
        pub_session.checking(client),
    ):
        try:
            return await request.call(client)
        except ApiError as error:
            if not is_missing_method(error):
                raise
            # ``lichen start`` runs the pub's identity as an ordinary peer.
            message = _("The running Lichen does not have this feature yet.")
            hint = _("Stop it, and try again. This command also works on a stopped pub.")
            raise ApiError(error.slug, message, hint) from error


def _preview_lines(preview: Deleted) -> Iterator[str]:
    if preview.is_empty:
        yield _("There is nothing to delete.")
        return
    template = _("To be deleted: messages {messages} ({size}), files {files} ({file_size})")
    yield template.format(
        messages=WORDS.number(preview.messages),
        size=WORDS.size(preview.message_bytes),
        files=WORDS.number(preview.files),
        file_size=WORDS.size(preview.file_bytes),
    )
    if count := preview.shared_files:
        yield ngettext(
            "{n} file stays, because another feed names it or it was added or pinned here:",
            "{n} files stay, because another feed names them or they were added or pinned here:",
            count,
        ).format(n=WORDS.number(count))
        yield from preview.shared_file_ids
        if count > len(preview.shared_file_ids):
            yield "…"
    if feed_count := preview.naming_feeds:
        yield ngettext(
            "{n} stored feed names this file.", "{n} stored feeds name this file.", feed_count
        ).format(n=WORDS.number(feed_count))
