"""Resolve what users type for an id: a full id, a prefix, a name, a link or an address.

Names and prefixes are looked up together. A text that matches one person's name and another's key
is ambiguous, so nobody can take over an id by choosing a name that looks like it. A name
that only others have is ambiguous too if a contact has a similar one.
"""

from collections.abc import Iterable
from typing import TYPE_CHECKING

import msgspec

from lichen.cli.exits import Exit
from lichen.cli.output import AmbiguousId
from lichen.cli.terminal import safe_line, short_id, short_name
from lichen.cli.words import WORDS, _
from lichen.feed.pasted import ELLIPSIS, clean_pasted, feed_in
from lichen.feed.refs import RefError, is_feed_id, is_msg_id
from lichen.feed.uris import from_uri
from lichen.node.errors import ApiError

if TYPE_CHECKING:
    from lichen.api.client import Client

CANDIDATES_SHOWN_MAX = 10
"""The most candidates that are listed for an ambiguous id."""
NAMES_AT_ONCE = 500
"""Names requested per call. The method accepts up to a thousand."""
FEED = "feed"
"""The ``kind`` for which ``resolve_id`` accepts only feeds."""
MESSAGE = "msg"
"""The ``kind`` for which ``resolve_id`` accepts only messages."""
ANY = "any"
"""The ``kind`` for which ``resolve_id`` accepts feeds and messages."""

_KIND_WORDS = {FEED: _("feed"), MESSAGE: _("message"), ANY: _("message or feed")}


class _Named(msgspec.Struct, frozen=True, rename="camel"):
    """A result of ``social.byName``. The social app's own requests would import the store."""

    id: str
    name: str
    is_followed: bool = False
    is_similar: bool = False


async def resolve_id(client: "Client", text: str, kind: str) -> str:
    """Return the full id for what a user typed: an id, a prefix, a name, a link or an address.

    ``kind`` is ``FEED``, ``MESSAGE`` or ``ANY``. Raises ApiError if nothing matches, and
    AmbiguousId if several ids do.
    """
    typed = clean_pasted(text)
    whole = typed if _is_id(typed) else _id_in(typed)
    if whole is not None:
        if not _is_kind(whole, kind):
            raise ApiError(
                Exit.USAGE.slug,
                _("{id} is not the id of a {kind}.").format(id=whole, kind=_KIND_WORDS[kind]),
            )
        return whole
    named = await _named(client, typed) if kind != MESSAGE and not typed.startswith("%") else {}
    exact = [ref for ref, each in named.items() if not each.is_similar]
    exact += await _beginning_with(client, typed, kind)
    found = list(dict.fromkeys([*named, *exact]))
    if exact and len(found) == 1:
        return found[0]
    if not exact:
        raise ApiError(
            Exit.NOT_FOUND.slug,
            _("No {kind} found for {text}.").format(
                kind=_KIND_WORDS[kind], text=safe_line(typed, 60)
            ),
            _("Use the full id, its beginning or a name; lichen log shows which there are."),
        )
    shown = found[:CANDIDATES_SHOWN_MAX]
    descriptions = [f"{ref}  {_describe(named[ref])}" if ref in named else ref for ref in shown]
    if len(found) > len(shown):
        descriptions.append(
            _("and {count} more").format(count=WORDS.number(len(found) - len(shown)))
        )
    raise AmbiguousId(safe_line(typed, 60), shown, descriptions)


resolve = resolve_id  # the released name, which installed apps may import


class Names:
    """A cache of the display names of feeds. Call ``learn`` before ``name``."""

    __slots__ = ("_client", "_known")

    def __init__(self, client: "Client") -> None:
        self._client = client
        self._known: dict[str, str | None] = {}

    async def learn(self, refs: Iterable[str]) -> None:
        """Fetch the names that are not cached yet, in batches."""
        missing = [ref for ref in dict.fromkeys(refs) if ref not in self._known]
        for first in range(0, len(missing), NAMES_AT_ONCE):
            ids = missing[first : first + NAMES_AT_ONCE]
            try:
                answer = await self._client.call("social.names", {"ids": [*ids]})
            except ApiError as error:
                if "is not in list of allowed methods" not in error.words:  # a pub has no apps
                    raise
                answer = {}
            names = msgspec.convert(answer, dict[str, str])
            self._known |= {ref: names.get(ref) or None for ref in ids}

    def forget(self, ref: str) -> None:
        """Drop a cached name that may have changed."""
        self._known.pop(ref, None)

    def name(self, ref: str) -> str:
        """Return the feed's name and short id, or only the short id if no name is cached."""
        if not _is_id(ref):
            return short_id(ref)
        return short_name(ref, self._known.get(ref))


def _is_id(text: str) -> bool:
    return is_feed_id(text) or is_msg_id(text)


def _is_kind(ref: str, kind: str) -> bool:
    return kind == ANY or (is_feed_id(ref) if kind == FEED else is_msg_id(ref))


def _id_in(text: str) -> str | None:
    """Return the id in an address or URI. Raises ApiError for invites and invalid URIs."""
    if ":" in text:
        from lichen.node.net.connect import refuse_invite  # noqa: PLC0415 (slow, rarely needed)

        refuse_invite(text)
    if text.startswith("ssb:"):
        try:
            return from_uri(text)
        except RefError as error:
            raise ApiError(Exit.USAGE.slug, str(error)) from error
    return feed_in(text)


async def _named(client: "Client", text: str) -> dict[str, _Named]:
    answer = await client.call("social.byName", text.removeprefix("@"), {"closest": True})
    return {named.id: named for named in msgspec.convert(answer, list[_Named])}


def _describe(named: _Named) -> str:
    name = safe_line(named.name, 40)
    return f"{name}  {_('you follow them')}" if named.is_followed else name


async def _beginning_with(client: "Client", text: str, kind: str) -> list[str]:
    """Return the ids that start with a text. A part after an ellipsis must match their end."""
    from lichen.api.requests.messages import ResolvePrefix  # noqa: PLC0415 (not for --help)

    beginning, _ellipsis, end = text.partition(ELLIPSIS)
    found = await ResolvePrefix(beginning, kind).call(client)
    return [ref for ref in found if ref.endswith(end) or ref.partition(".")[0].endswith(end)]
