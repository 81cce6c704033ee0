"""Publishes an encrypted post from a command, and prints who can read it.

It serves ``reply``, ``post --to``, ``post --group`` and ``group write``. The post's id goes to
standard output, and what is said about its readers to standard error. In a *dry run*, nothing is
published: the result has no ``message``, and the content is printed instead of the id.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import msgspec

from lichen.appkit.commands.groups import choose_group, group_label, warn_if_exposed
from lichen.appkit.commands.texts import TypedText, publish_text
from lichen.appkit.private_requests import PublishedPrivately, WritePrivately, WriteToGroup
from lichen.feed.canonical import encode_compact
from lichen.feed.message import FeedId
from lichen.sdk.cli import (
    MESSAGE,
    PERSON,
    WORDS,
    Names,
    Output,
    Session,
    _,
    resolve_id,
)


class _Value(msgspec.Struct, frozen=True):
    sequence: int


class _Message(msgspec.Struct, frozen=True):
    """The members of a published message that are printed."""

    key: str
    value: _Value


async def write_to_people(
    session: Session,
    people: Sequence[str],
    typed: TypedText,
    root: str | None,
    *,
    warning: str = "",
    is_as_written: bool = False,
    quote: str | None = None,
) -> None:
    """Publish a text for ``people``, which are names or ids as typed. Raises ApiError.

    ``root`` is the message to reply to, ``warning`` a content warning, and ``quote`` the id of a
    message to quote. With ``is_as_written``, no ``@Name`` becomes a mention.
    """
    out = session.out
    async with session.client() as client:
        root_id = None if root is None else await resolve_id(client, root, MESSAGE)
        names = Names(client)
        feeds = [FeedId(await resolve_id(client, who, PERSON)) for who in people]
        request = WritePrivately(
            feeds, root=root_id, quote=quote, content_warning=warning, as_written=is_as_written
        )
        sent = await publish_text(session, client, request, typed)
        await names.learn(sent.people)
    with _reported(out, sent, names):
        if sent.message:
            sentence = _("Encrypted and published as your message number {sequence}.")
            message = msgspec.convert(sent.message, _Message)
            out.info(sentence.format(sequence=message.value.sequence))
        if readers := ", ".join(map(names.name, sent.people)):
            out.info(_("Readable by you and: {people}").format(people=readers))
        else:
            out.info(_("Readable by you alone."))
        # A circle's steward, who keeps its list of members, can admit a member's new key in place
        # of a lost one. That is only the steward's word, so the post still goes to the old key,
        # with a warning.
        for old, new in (sent.replaced or {}).items():
            sentence = _(
                "Your circle has admitted a new identity in place of {name}. "
                "This message does not reach it. Its id is: {id}"
            )
            out.warning(sentence.format(name=names.name(old), id=new))


async def write_to_group(
    session: Session,
    group: str,
    typed: TypedText,
    root: str | None,
    *,
    warning: str = "",
    is_as_written: bool = False,
    quote: str | None = None,
) -> None:
    """Do the same as ``write_to_people`` for a group."""
    async with session.client() as client:
        summary = await choose_group(session.out, client, group)
        names = Names(client)
        root_id = None if root is None else await resolve_id(client, root, MESSAGE)
        warn_if_exposed(session.out, summary)
        request = WriteToGroup(
            summary.id, root=root_id, quote=quote, content_warning=warning, as_written=is_as_written
        )
        sent = await publish_text(session, client, request, typed)
        await names.learn(sent.people)
    # A peer that has run since before an update sends no count. ``people`` lacks the sender.
    count = sent.reader_count or len(sent.people) + 1
    people = (
        WORDS.ngettext("at least {n} person", "at least {n} people", count)
        if sent.may_have_more
        else WORDS.ngettext("{n} person", "{n} people", count)
    ).format(n=WORDS.number(count))
    with _reported(session.out, sent, names, len(summary.former)):
        sentence = _("To everyone in {group}, {people}")
        session.out.info(sentence.format(group=group_label(summary, names), people=people))


@contextmanager
def _reported(
    out: Output, sent: PublishedPrivately, names: Names, former_count: int = 0
) -> Iterator[None]:
    """Print a post's id or content, let the block name its readers, and warn of unreached ones.

    ``former_count`` is how many of a group's readers have left it, and only still have its key.
    """
    if sent.message:
        out.value(sent, msgspec.convert(sent.message, _Message).key)
    else:
        out.value(sent, encode_compact(sent.content))
    yield
    unreachable = sent.unreachable or {}
    # A group's members are not known to have joined until they write. So in a group, only the
    # owner's own blocks are reported, unless no member at all is known to be reached.
    reports_all = not sent.group or len(unreachable) == len(sent.people) - former_count
    warnings = {
        "you-block": _("You block {name}. Others may still pass this on to them."),
        "blocks-you": _("{name} blocks you, so this will not arrive."),
        "no-route": _(
            "No route to {name} is known. Ask them to follow you, or send them a link: "
            "lichen invite create"
        ),
    }
    for feed, obstacle in unreachable.items():
        if feed in (sent.withheld or ()):
            text = _(
                "You block {people} in public, so this will not arrive until you unblock them."
            )
            out.warning(text.format(people=names.name(feed)))
        elif reports_all or obstacle == "you-block":
            out.warning(warnings[obstacle].format(name=names.name(feed)))
    if not sent.message:
        out.info(_("Nothing was published."))
