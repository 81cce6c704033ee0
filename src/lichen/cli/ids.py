"""Resolve what users type for an id: a full id, a prefix, a name, a link or an address.

Names and prefixes are looked up together. A text that matches one person's name and another's key
is ambiguous, so nobody can take over an id by choosing a name that looks like it. A name
that only others have is ambiguous too if a contact has a similar one. A bare ``me`` is the
owner, and only a contact with that name makes it ambiguous.
"""

from collections.abc import Iterable, Mapping, Sequence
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
from lichen.system import shell

if TYPE_CHECKING:
    from lichen.api.client import Client

CANDIDATES_SHOWN_MAX = 10
"""The most candidates that are listed for an ambiguous id."""
NAMES_AT_ONCE = 500
"""Names requested per call. The method accepts up to a thousand."""
FEED = "feed"
"""The ``kind`` for which ``resolve_id`` accepts only feeds."""
PERSON = "person"
"""Like ``FEED``, but the name of somebody whose move was accepted means their new key.

Use it to choose readers or give a role. ``FEED`` is for what may mean the old key, such as a block.
"""
MESSAGE = "msg"
"""The ``kind`` for which ``resolve_id`` accepts only messages."""
ANY = "any"
"""The ``kind`` for which ``resolve_id`` accepts feeds and messages."""
ME = "me"
"""What users type for themselves. ``@me`` is an ordinary name or prefix."""


class _Named(msgspec.Struct, frozen=True, rename="camel"):
    """A result of ``social.byName``. The social app's own requests would import the store."""

    id: str
    name: str
    is_followed: bool = False
    is_similar: bool = False
    is_contact: bool = False
    moved_to: str = ""
    is_old: bool = False


class _Identity(msgspec.Struct, frozen=True):
    """The result of ``whoami``."""

    id: str


async def resolve_id(client: "Client", text: str, kind: str) -> str:
    """Return the full id for what a user typed: an id, a prefix, a name, a link or an address.

    ``kind`` is ``PERSON``, ``FEED``, ``MESSAGE`` or ``ANY``. Raises ApiError if nothing matches,
    and AmbiguousId if several ids do.
    """
    follows_moves = kind == PERSON
    kind = FEED if follows_moves else kind
    typed = clean_pasted(text)
    whole = typed if _is_id(typed) else _id_in(typed)
    if whole is not None:
        if not _is_kind(whole, kind):
            template = _("{id} is a person, but a message is needed here.")
            if kind == FEED:
                template = _("{id} is a message, but a person is needed here.")
            raise ApiError(Exit.USAGE.slug, template.format(id=whole))
        return whole
    may_be_name = kind != MESSAGE and not typed.startswith("%")
    name_matches = await _named(client, typed) if may_be_name else {}
    if follows_moves:
        name_matches = _with_new_keys(name_matches.values())
    if may_be_name and typed.casefold() == ME:
        return await _resolve_me(client, name_matches.values())
    exact = [ref for ref, match in name_matches.items() if not match.is_similar]
    exact += await _beginning_with(client, typed, kind)
    if not exact:
        raise _not_found(typed, kind, await _follows_with(client, typed) if may_be_name else [])
    return _only(typed, list(dict.fromkeys([*name_matches, *exact])), name_matches)


class Names:
    """A cache of the display names of feeds. Call ``learn`` before ``name``.

    ``within`` is the id of a circle, group or message. If it is private, members of circles have
    the names that they gave there.
    """

    __slots__ = ("_client", "_known", "_others", "_place")

    def __init__(self, client: "Client", within: str | None = None) -> None:
        self._client = client
        self._known: dict[str, str | None] = {}
        self._place = {"within": within} if within else {}
        self._others: dict[str, Names] = {}

    def within(self, ref: str | None) -> Names:
        """Return the cache for the rows of a list that belong to a circle, group or message."""
        return self._others.setdefault(ref, Names(self._client, ref)) if ref else self

    async def learn(self, refs: Iterable[str]) -> None:
        """Fetch the names that are not cached yet, in batches."""
        missing = [ref for ref in dict.fromkeys(refs) if ref not in self._known]
        for first in range(0, len(missing), NAMES_AT_ONCE):
            ids = missing[first : first + NAMES_AT_ONCE]
            try:
                answer = await self._client.call("social.names", {"ids": [*ids], **self._place})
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

    async def mention_notes(self, mentions: Iterable[tuple[str, str]]) -> list[str]:
        """Return a line for each ``(label, id)`` of a mention whose label is not that feed's name.

        An author can choose any label. The lines are indented less than a text, which therefore
        cannot imitate them.
        """
        distinct = dict.fromkeys((label.removeprefix("@"), ref) for label, ref in mentions)
        await self.learn(ref for _label, ref in distinct)
        template = "  " + _("{label} links to {name}")
        return [
            template.format(label=f"@{safe_line(label, 40)}", name=self.name(ref))
            for label, ref in distinct
            if not self._is_called(ref, label)
        ]

    def _is_called(self, ref: str, label: str) -> bool:
        """Return whether a label is the feed's cached name, or whole words of it."""
        from lichen.people.rules import plain_name  # noqa: PLC0415 (not for --help)

        name = plain_name(self._known.get(ref) or "")
        return bool(name) and f" {plain_name(label)} " in f" {name} "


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
    return {match.id: match for match in msgspec.convert(answer, list[_Named])}


def _with_new_keys(matches: Iterable[_Named]) -> dict[str, _Named]:
    """Replace old keys by new ones. A person matches exactly if any of their keys does."""
    by_current_key: dict[str, _Named] = {}
    for match in matches:
        ref = match.moved_to or match.id
        if ref not in by_current_key or by_current_key[ref].is_similar:
            new = _Named(ref, match.name, True, match.is_similar, match.is_contact)
            by_current_key[ref] = new if match.moved_to else match
    return by_current_key


async def _resolve_me(client: "Client", name_matches: Iterable[_Named]) -> str:
    """Return the owner's id. Raises AmbiguousId if a contact is called "me"."""
    own = msgspec.convert(await client.call("whoami"), _Identity).id
    candidates = {own: _Named(own, _("yourself"))}
    candidates |= {
        match.id: match for match in name_matches if match.is_contact and not match.is_similar
    }
    return _only(ME, list(candidates), candidates)


def _only(typed: str, refs: Sequence[str], name_matches: Mapping[str, _Named]) -> str:
    """Return the only id that was found. Raises AmbiguousId if there are several."""
    if len(refs) == 1:
        return refs[0]
    lines = [
        f"{ref}  {_describe(name_matches[ref])}" if ref in name_matches else ref for ref in refs
    ]
    error = AmbiguousId(safe_line(typed, 60), refs[:CANDIDATES_SHOWN_MAX], _first_of(lines))
    if name_matches:
        error.hint = _("Use one of these ids, or its beginning.")
    raise error


def _first_of(lines: list[str]) -> list[str]:
    """Shorten a list of candidates, and count the rest."""
    first_lines = lines[:CANDIDATES_SHOWN_MAX]
    rest = lines[CANDIDATES_SHOWN_MAX:]
    if rest:
        first_lines.append(_("and {count} more").format(count=WORDS.number(len(rest))))
    return first_lines


async def _follows_with(client: "Client", text: str) -> list[_Named]:
    """Return the followed people whose name contains the words of a text."""
    try:
        answer = await client.call("social.followsByName", text.removeprefix("@"))
    except ApiError:  # a peer that has run since before an update lacks the method
        return []
    return msgspec.convert(answer, list[_Named])


def _not_found(typed: str, kind: str, offered: Sequence[_Named]) -> ApiError:
    """Return the error for a text that matches nothing, with the people whom it may mean."""
    template = {
        FEED: _("No person found for {text}."),
        MESSAGE: _("No message found for {text}."),
        ANY: _("No person or message found for {text}."),
    }[kind]
    if offered:
        lines = [
            f"{shell.quote(person.id)}  {shell.quote(safe_line(person.name))}" for person in offered
        ]
        question = _("Did you mean somebody you follow? Use their id or their whole name:")
        hint = "\n  ".join([question, *_first_of(lines)])
    elif kind == FEED:
        hint = _("Use their id or their whole name. To see whom you follow: lichen people")
    elif kind == MESSAGE:
        hint = _("Use its id, or the beginning of it. To see ids: lichen log")
    else:
        hint = _("Use the full id, its beginning or a name; lichen log shows which there are.")
    return ApiError(Exit.NOT_FOUND.slug, template.format(text=safe_line(typed, 60)), hint)


def _describe(match: _Named) -> str:
    name = safe_line(match.name, 40)
    if match.moved_to or match.is_old:
        return f"{name}  {_('their old identity')}"
    return f"{name}  {_('you follow them')}" if match.is_followed else name


async def _beginning_with(client: "Client", text: str, kind: str) -> list[str]:
    """Return the ids that start with a text. A part after an ellipsis must match their end."""
    from lichen.api.requests.messages import ResolvePrefix  # noqa: PLC0415 (not for --help)

    beginning, _ellipsis, end = text.partition(ELLIPSIS)
    refs = await ResolvePrefix(beginning, kind).call(client)
    return [ref for ref in refs if ref.endswith(end) or ref.partition(".")[0].endswith(end)]
