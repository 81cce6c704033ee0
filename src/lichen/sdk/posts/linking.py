"""The names and files in a public text of any length."""

import asyncio

import msgspec

from lichen.feed.canonical import JsonValue
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.peer import Peer
from lichen.people.mentions import Choices, Resolved, linked_in, name_key, resolve
from lichen.sdk.mentions import SeveralFit, check_choices, parse_choices
from lichen.sdk.posts.asking import Options
from lichen.text.pieces import readable_pieces, split_text


class Linked(msgspec.Struct, frozen=True):
    """A text whose names are links, and the ``mentions`` of its message."""

    said: Resolved
    mentions: list[JsonValue]

    def describe(self) -> dict[str, JsonValue]:
        """Return what a dry run says of the names."""
        people: list[JsonValue] = [each.to_json() for each in self.said.named]
        return {"people": people, "unknown": list(self.said.unknown)}

    def share(self, peer: Peer) -> None:
        """Have other peers fetch the files; call it once the text is published."""
        for piece in readable_pieces(self.said.text):
            share_files(peer.blobs, piece)


async def link_text(peer: Peer, text: str, options: Options) -> Linked:
    """Link names, with the options ``people`` and ``dryRun`` of a post. Raises ApiError."""
    choices = parse_choices(options.get("people"))
    said = await resolve_names(peer, text, choices)
    check_choices(choices, said)
    if said.open_names and not options.get("dryRun"):
        raise SeveralFit(said.open_names)
    return Linked(said, await asyncio.to_thread(_mentions, peer, said.text))


async def resolve_names(peer: Peer, text: str, choices: Choices) -> Resolved:
    """Return a text with links to the people whom it names, as far as they are clear."""
    await peer.folded()
    pieces = await asyncio.to_thread(
        lambda: [resolve(peer, peer.id, piece, choices) for piece in split_text(text)]
    )
    return Resolved(
        "".join(piece.text for piece in pieces),
        tuple({name_key(each.name): each for piece in pieces for each in piece.named}.values()),
        tuple(dict.fromkeys(name for piece in pieces for name in piece.unknown)),
    )


def _mentions(peer: Peer, text: str) -> list[JsonValue]:
    pieces = list(readable_pieces(text))
    found = [each for piece in pieces for each in linked_in(piece)]
    found += [each for piece in pieces for each in file_mentions(peer.blobs, piece)]
    return list({str(each): each for each in found}.values())
