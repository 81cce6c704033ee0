"""The methods ``social.edit``, ``social.delete`` and ``social.history``."""

import asyncio
from collections.abc import AsyncIterator

import msgspec

from lichen.apps.social.publishing import Options, Published, acting, publish
from lichen.feed.message import MsgId
from lichen.feed.revisions import DELETION, EDIT, REVISES, Content
from lichen.node.app import Call, Item, Method, source
from lichen.node.errors import ApiError
from lichen.node.peer import Peer
from lichen.node.values import to_json
from lichen.sdk.entries import Entry, find_entry, read_entry
from lichen.sdk.mentions import link_text
from lichen.store.views.queries import EVERYTHING
from lichen.words import N_

PAGE_VERSIONS = 10
"""Edits that are read at once; each may fill a screen."""


class Version(msgspec.Struct, frozen=True, rename="camel"):
    """A text that a post had. ``key``: the post itself, or the edit that gave it this text."""

    key: MsgId
    received_no: int
    timestamp: float
    text: str


def check_revisable(peer: Peer, entry: Entry, kind: str) -> None:
    """Raise ApiError unless the owner can edit a message, or delete it."""
    if entry.feed != peer.id:
        raise ApiError("refused", N_("Only the author can edit or delete a message."))
    if entry.type not in REVISES[kind]:
        raise ApiError(
            "usage",
            N_("Only public posts can be edited.")
            if kind == EDIT
            else N_("Only public posts and articles can be deleted."),
        )
    if kind == EDIT and entry.change == "deleted":
        raise ApiError("refused", N_("This post was deleted, so it cannot be edited."))


async def edit(peer: Peer, options: Options) -> Published:
    """Replace the text of an own post: ``{id, text, people, dryRun}``."""
    text = options.get("text")
    if not isinstance(text, str) or not text.strip():
        raise ApiError("usage", N_("A post needs text."))
    async with peer.lock("social.revision"):
        entry = await find_entry(peer, options.get("id"))
        check_revisable(peer, entry, EDIT)
        linked = await link_text(peer, text, options)
        content: Content = {"type": EDIT, "original": entry.key, "text": linked.said.text}
        if linked.mentions:
            content["mentions"] = linked.mentions
        made = await publish(peer, content, options, is_already=linked.said.text == entry.text)
    if made.stored is not None:
        linked.share(peer)
    return msgspec.structs.replace(made, more=linked.describe())


async def delete(peer: Peer, options: Options) -> Published:
    """Ask everybody to hide an own post or article: ``{id, dryRun}``."""
    async with peer.lock("social.revision"):
        entry = await find_entry(peer, options.get("id"))
        check_revisable(peer, entry, DELETION)
        content: Content = {"type": DELETION, "sequence": entry.sequence, "hash": entry.key}
        return await publish(peer, content, options, is_already=entry.change == "deleted")


def versions_of(peer: Peer, entry: Entry, before: int | None = None) -> list[Version]:
    """Return a page of the texts of a post, newest first; the last page ends with the original."""
    if entry.type != "post" or entry.change == "deleted":
        return []
    rows = peer.views.read(
        "SELECT received_no FROM revisions WHERE original = ? AND is_deletion = 0"
        " AND received_no < ? ORDER BY received_no DESC LIMIT ?",
        (entry.received_no, before or EVERYTHING, PAGE_VERSIONS),
    )
    found = peer.log.at_numbers([number for (number,) in rows if isinstance(number, int)])
    if len(rows) < PAGE_VERSIONS:
        found.append(entry.stored.signed)
    return [
        Version(each.key, each.received_no, each.shown_ms, text if isinstance(text, str) else "")
        for each in map(read_entry, found)
        for text in [each.content.get("text")]
    ]


async def history(call: Call) -> AsyncIterator[Item]:
    """Stream the texts of the post ``{id}``, newest first: ``{key, timestamp, text}``."""
    entry, before = await find_entry(call.peer, call.options().get("id")), None
    while before != entry.received_no:
        versions = await asyncio.to_thread(versions_of, call.peer, entry, before)
        if not versions:
            return
        for version in versions:
            yield to_json(version)
        before = versions[-1].received_no


REVISING_METHODS: dict[str, Method] = {
    "social.edit": acting(edit),
    "social.delete": acting(delete),
    "social.history": source(history, reads="always"),
}
