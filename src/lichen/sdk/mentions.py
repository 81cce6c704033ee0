"""Turns ``@Name`` and attached files in a text into links and ``mentions``."""

import asyncio
from collections.abc import Collection, Mapping
from typing import Any

import msgspec
import orjson

from lichen.feed.canonical import JsonValue
from lichen.feed.message import FeedId
from lichen.feed.refs import is_feed_id
from lichen.node.attachments.files import file_mentions, share_files
from lichen.node.errors import ApiError
from lichen.node.interface.peer import Peer
from lichen.node.interface.requests import Request
from lichen.people.mentions import Choices, Named, Resolved, linked_in, name_key, resolve
from lichen.text.pieces import readable_pieces, split_text
from lichen.words import N_, Phrase

Options = Mapping[str, JsonValue]
"""The members of a request, or the fields of a form."""

CHOICE_PREFIX = "who "
"""The prefix of a form field that says who is meant by a name; the name follows."""
NOBODY = "nobody"
"""The value of such a field if nobody is meant. An empty value leaves the choice open."""


class AmbiguousNamesError(ApiError):
    """Nothing was published, because a name in the text matches several people.

    A program finds the candidates in the error's ``people``, as in a dry run. ``hint`` says how to
    choose one.
    """

    def __init__(self, open_names: Collection[Named], hint: Phrase | None = None) -> None:
        names = ", ".join(f"@{ambiguous.name}" for ambiguous in open_names)
        super().__init__(
            "usage",
            N_("Several people match {names}, so nothing was published.", names=names),
            hint or N_("Specify who is meant with the option people; a dry run lists who matches."),
        )
        self.open_names = tuple(open_names)

    @property
    def details(self) -> bytes:
        """Return the phrases and the candidates as JSON text."""
        phrases = orjson.loads(super().details)
        return orjson.dumps(
            {**phrases, "people": [ambiguous.to_json() for ambiguous in self.open_names]}
        )


def parse_choices(given: JsonValue) -> dict[str, FeedId | None]:
    """Parse a request's map from each written name to a feed id or null. Raises ApiError."""
    choices: dict[str, FeedId | None] = {}
    for name, feed in given.items() if isinstance(given, dict) else ():
        if feed is not None and not is_feed_id(feed):
            raise ApiError(
                "usage", N_("{id} is not the id of a {kind}.", id=repr(feed), kind=N_("feed"))
            )
        choices[name] = feed
    if given is not None and not isinstance(given, dict):
        raise ApiError(
            "usage", N_("people must be an object that maps written names to an id or null.")
        )
    return choices


def choices_in(form: Mapping[str, str]) -> dict[str, FeedId | None]:
    """Return who is meant by each name, as chosen in a submitted form."""
    return {
        field.removeprefix(CHOICE_PREFIX): FeedId(value) if is_feed_id(value) else None
        for field, value in form.items()
        if field.startswith(CHOICE_PREFIX) and (value == NOBODY or is_feed_id(value))
    }


def check_choices(choices: Choices, resolved: Resolved) -> None:
    """Raise ApiError if a choice is for a name that is not in the text, such as a mistyped one."""
    written = {name_key(mention.name) for mention in resolved.named}
    for name in choices:
        if name_key(name) not in written:
            raise ApiError(
                "usage",
                N_("The text does not contain @{name}.", name=name.removeprefix("@")),
                N_("Write the name as in the text, without the @."),
            )


class LinkedText(msgspec.Struct, frozen=True):
    """A text with its names turned into links, and its message's ``mentions``."""

    resolved: Resolved
    mentions: list[JsonValue]

    @property
    def text(self) -> str:
        """The text to publish."""
        return self.resolved.text

    def share(self, peer: Peer) -> None:
        """Have peers fetch the attached files. Call it after publishing the text."""
        for piece in readable_pieces(self.text):
            share_files(peer.blobs, piece)


async def link_text(peer: Peer, text: str, options: Options | Request[Any]) -> LinkedText:
    """Link the names in a public text of any length, and collect its mentions.

    ``options`` is a request with the members ``people`` and ``dryRun``, or a mapping of these.
    Raises ``AmbiguousNamesError`` if a name matches several people, except in a dry run.
    """
    fields: Options = options if isinstance(options, Mapping) else msgspec.to_builtins(options)
    choices = parse_choices(fields.get("people"))
    resolved = await resolve_names(peer, text, choices)
    check_choices(choices, resolved)
    if resolved.open_names and not fields.get("dryRun"):
        raise AmbiguousNamesError(resolved.open_names)
    return LinkedText(resolved, await asyncio.to_thread(_mentions, peer, resolved.text))


async def resolve_names(peer: Peer, text: str, choices: Choices) -> Resolved:
    """Return a text with a link for each name that is unambiguous or in ``choices``."""
    await peer.folded()
    pieces = await asyncio.to_thread(
        lambda: [resolve(peer, peer.id, piece, choices) for piece in split_text(text)]
    )
    return Resolved(
        "".join(piece.text for piece in pieces),
        tuple(
            {
                name_key(mention.name): mention for piece in pieces for mention in piece.named
            }.values()
        ),
        tuple(dict.fromkeys(name for piece in pieces for name in piece.unknown)),
    )


def _mentions(peer: Peer, text: str) -> list[JsonValue]:
    pieces = list(readable_pieces(text))
    mentions = [mention for piece in pieces for mention in linked_in(piece)]
    mentions += [mention for piece in pieces for mention in file_mentions(peer.blobs, piece)]
    return list({str(mention): mention for mention in mentions}.values())
