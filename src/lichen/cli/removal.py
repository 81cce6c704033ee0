"""``block --remove``: preview what removing a feed affects, confirm, and remove it."""

from collections.abc import Iterator

from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.members import count_member, list_member, member, text_member
from lichen.cli.rendering import indented
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import _
from lichen.features.maintenance.commands.storage import report_space, size_member
from lichen.feed.canonical import JsonValue
from lichen.node.errors import ApiError

NAMED_MAX = 8
"""The most people listed for an affected item that has no name."""


async def block_and_remove(
    session: Session, who: str, block: dict[str, JsonValue], *, is_sure: bool, is_dry_run: bool
) -> None:
    """Block somebody and delete their feed, after a preview. Raises ApiError.

    ``block`` holds the options of ``moderation.block``. ``is_sure`` skips the confirmation.
    """
    out = session.out
    async with session.client() as client:
        feed, names = await resolve_id(client, who, FEED), Names(client)
        preview = await client.call("moderation.previewRemoval", {"id": feed})
        ties = list_member(preview, "affected")
        await names.learn([feed, *(each for tie in ties for each in _people(tie))])
    if not (out.is_json and is_sure) or is_dry_run:
        out.value(preview, "\n".join(_lines(preview, names, is_private=bool(block["private"]))))
        out.flush()
    if is_dry_run:
        return
    if not (is_sure or out.confirm(_("Block and remove?"))):
        hint = _("To block and remove without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nobody was blocked, and nothing was removed."), hint)
    out.progress(_("Removing…"))
    space = await session.call("moderation.remove", {**block, "id": feed})
    out.info(_("They are blocked, and none of their messages are on this computer."))
    report_space(out, space)


def _lines(preview: JsonValue, names: Names, *, is_private: bool) -> Iterator[str]:
    yield _(
        "To be removed: {name}, messages {messages} ({size}), files {files} ({file_size})"
    ).format(
        name=names.name(text_member(preview, "feed", "id")),
        messages=count_member(preview, "feed", "messages"),
        size=size_member(preview, "feed", "bytes"),
        files=count_member(preview, "files"),
        file_size=size_member(preview, "fileBytes"),
    )
    if ties := list_member(preview, "affected"):
        yield _("Their messages will be missing here, so balances and contents can change:")
    elif member(preview, "isComplete"):
        yield _("No account, deal, group, conversation or repository is affected.")
    for tie in ties:
        name = text_member(tie, "name") or ", ".join(map(names.name, _people(tie)))
        yield indented(safe_line(f"{_(text_member(tie, 'label'))}: {name}"))
    if not member(preview, "isComplete"):
        yield _("Messages are still being indexed, so more may be affected.")
    if not (is_private or member(preview, "feed", "isBlocked")):
        yield _("Everybody can see this block, unless you add --private.")


def _people(tie: JsonValue) -> list[str]:
    return [str(each) for each in list_member(tie, "people")[:NAMED_MAX]]
