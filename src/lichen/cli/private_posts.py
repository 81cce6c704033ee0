"""Publish an encrypted post, for ``post --to``, ``post --group`` and ``group write``."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from lichen.appkit.private_requests import PublishedPrivately
from lichen.apps.groups.api import WriteToGroup
from lichen.apps.private.api import WritePrivately
from lichen.cli.ids import FEED, MESSAGE, Names, resolve_id
from lichen.cli.members import list_member, number_member, text_member
from lichen.cli.mentions import TypedText, publish_text
from lichen.cli.output import Output
from lichen.cli.private_groups import find_group, group_label, warn_if_exposed
from lichen.cli.session import Session
from lichen.cli.words import WORDS, _
from lichen.feed.canonical import encode_compact
from lichen.feed.message import FeedId


async def write_to_people(
    session: Session, people: Sequence[str], typed: TypedText, root: str | None, **members: Any
) -> None:
    """Publish a text for the people named by the user, and print who can read it.

    ``members`` are more members of the request. Raises ApiError.
    """
    out = session.out
    async with session.client() as client:
        key = None if root is None else await resolve_id(client, root, MESSAGE)
        names = Names(client)
        feeds = [FeedId(await resolve_id(client, who, FEED)) for who in people]
        sent = await publish_text(
            session, client, WritePrivately(feeds, root=key, **members), typed
        )
        await names.learn(sent.people)
    with _reported(out, sent, names):
        if sent.message:
            words = _("Encrypted and published as message {sequence} of your feed.")
            out.info(words.format(sequence=int(number_member(sent.message, "value", "sequence"))))
        if readers := ", ".join(map(names.name, sent.people)):
            out.info(_("Readable by you and: {people}").format(people=readers))
        else:
            out.info(_("Readable by you alone."))


async def write_to_group(
    session: Session, group: str, typed: TypedText, root: str | None, **members: Any
) -> None:
    """Do the same as ``write_to_people`` for a group."""
    async with session.client() as client:
        found, names = await find_group(client, group), Names(client)
        key = None if root is None else await resolve_id(client, root, MESSAGE)
        warn_if_exposed(session.out, found)
        request = WriteToGroup(text_member(found, "id"), root=key, **members)
        sent = await publish_text(session, client, request, typed)
        await names.learn(sent.people)
    count = len(sent.people) + 1  # with the owner
    people = (
        WORDS.ngettext("at least {n} person", "at least {n} people", count)
        if sent.may_have_more
        else WORDS.ngettext("{n} person", "{n} people", count)
    ).format(n=WORDS.number(count))
    with _reported(session.out, sent, names, len(list_member(found, "former"))):
        words = _("To everyone in {group}, {people}")
        session.out.info(words.format(group=group_label(found, names), people=people))


@contextmanager
def _reported(
    out: Output, sent: PublishedPrivately, names: Names, former_count: int = 0
) -> Iterator[None]:
    """Print the id of a post or, after a dry run, its content. The block prints its readers."""
    out.value(sent, text_member(sent.message, "key") or encode_compact(sent.content))
    yield
    unreachable = sent.unreachable or {}
    # A group's members are not known to have joined until they write.
    if not sent.group or len(unreachable) == len(sent.people) - former_count:
        words = {
            "you-block": _("You block {name}. Others may still pass this on to them."),
            "blocks-you": _("{name} blocks you, so this will not arrive."),
            "no-route": _(
                "No route to {name} is known. Ask them to follow you, or send them a link: "
                "lichen invite friend"
            ),
        }
        for feed, obstacle in unreachable.items():
            out.warning(words[obstacle].format(name=names.name(feed)))
    if not sent.message:
        out.info(_("Nothing was published."))
