"""``block --remove``: preview what removing a feed affects, confirm, and remove it.

The moderation app answers the requests. They are declared here too, since no app imports another.
"""

from collections.abc import Iterator

import msgspec

from lichen.cli.disk_usage import report_space
from lichen.cli.exits import Exit
from lichen.cli.ids import FEED, Names, resolve_id
from lichen.cli.rendering import indented
from lichen.cli.session import Session
from lichen.cli.terminal import safe_line
from lichen.cli.words import WORDS, _
from lichen.feed.boxes.hidden import Hidden
from lichen.node.errors import ApiError
from lichen.node.interface.disk_usage import FeedSize, Space
from lichen.node.interface.requests import Published, Request

NAMED_MAX = 8
"""The most people listed for an affected item that has no name."""


class _TieRow(Hidden, frozen=True, rename="camel"):
    """A ``Tie`` as it is sent, with its label in English."""

    kind: str
    label: str
    name: str
    path: str
    people: tuple[str, ...]
    is_exempt: bool
    group: str | None = None


class _Preview(msgspec.Struct, frozen=True, rename="camel"):
    """What removing a feed affects; there may be more unless ``is_complete``."""

    feed: FeedSize
    files: int
    file_bytes: int
    affected: list[_TieRow]
    is_complete: bool


class _PreviewRemoval(Request[_Preview]):
    METHOD = "moderation.previewRemoval"

    id: str


class _Block(Request[Published]):
    METHOD = "moderation.block"

    id: str
    reason: str = ""
    private: bool = False


class _Remove(Request[Space]):
    METHOD = "moderation.remove"

    id: str
    reason: str = ""
    private: bool = False


async def block_and_remove(
    session: Session, who: str, *, reason: str, is_private: bool, is_sure: bool, is_dry_run: bool
) -> None:
    """Block somebody and delete their feed, after a preview. Raises ApiError.

    ``reason`` and ``is_private`` describe the block. ``is_sure`` skips the confirmation.
    """
    out = session.out
    async with session.client() as client:
        feed, names = await resolve_id(client, who, FEED), Names(client)
        preview = await _PreviewRemoval(feed).call(client)
        people = [person for tie in preview.affected for person in tie.people[:NAMED_MAX]]
        await names.learn([feed, *people])
    if not (out.is_json and is_sure) or is_dry_run:
        out.value(preview, "\n".join(_lines(preview, names, is_private=is_private)))
        out.flush()
    if is_dry_run:
        return
    if not (is_sure or out.confirm(_("Block and remove?"))):
        hint = _("To block and remove without being asked, add: --yes")
        raise ApiError(Exit.REFUSED.slug, _("Nobody was blocked, and nothing was removed."), hint)
    # ``_Remove`` would block too, but a block that is refused must not follow "Removing…".
    if is_private or not preview.feed.is_blocked:
        try:
            await session.ask(_Block(feed, reason, is_private))
        except ApiError as error:
            if error.slug != Exit.LIMIT.slug:  # on a full disk, ``_Remove`` first makes space
                raise
    out.progress(_("Removing…"))
    space = await session.ask(_Remove(feed, reason, is_private))
    out.info(_("They are blocked, and none of their messages are on this computer."))
    report_space(out, space)


def _lines(preview: _Preview, names: Names, *, is_private: bool) -> Iterator[str]:
    yield _(
        "To be removed: {name}, messages {messages} ({size}), files {files} ({file_size})"
    ).format(
        name=names.name(preview.feed.id),
        messages=WORDS.number(preview.feed.messages),
        size=WORDS.size(preview.feed.size),
        files=WORDS.number(preview.files),
        file_size=WORDS.size(preview.file_bytes),
    )
    if preview.affected:
        yield _("Their messages will be missing here, so balances and contents can change:")
    elif preview.is_complete:
        yield _("No account, deal, group, conversation or repository is affected.")
    for tie in preview.affected:
        name = tie.name or ", ".join(map(names.name, tie.people[:NAMED_MAX]))
        yield indented(safe_line(f"{_(tie.label)}: {name}"))
    if not preview.is_complete:
        yield _("Messages are still being indexed, so more may be affected.")
    if not (is_private or preview.feed.is_blocked):
        yield _("Everybody can see this block, unless you add --private.")
