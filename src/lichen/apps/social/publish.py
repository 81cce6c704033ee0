"""The checks and the publishing step that the methods of this app share.

A *content* is the JSON object in a message. ``publish`` signs it into the owner's feed unencrypted,
and that cannot be taken back. So a content is checked before it is signed, and a dry run goes
through the same checks. A request with ``recps`` (recipients) expects encryption, and is refused.

A *view* is a set of tables that is built from the log of messages; to *fold* is to bring it up to
date.
"""

from collections.abc import Callable, Mapping

from lichen.appkit.checks import fits
from lichen.apps.social.api import PublishRequest
from lichen.apps.social.view import ChannelsView, ThreadsView, VotesView
from lichen.feed.canonical import JsonValue
from lichen.feed.formats import ContentError
from lichen.feed.formats.publishable import check_publishable
from lichen.feed.message import MsgId
from lichen.feed.refs import is_msg_id
from lichen.people.abouts import parse_about
from lichen.people.view import NamesView
from lichen.sdk import ApiError, Peer, Published, check_size, decode_row, message_json
from lichen.words import N_, Phrase

VIEWS = (ThreadsView.name, ChannelsView.name, NamesView.name, VotesView.name)


def check_id(text: str | None, is_valid: Callable[[str], bool], kind: str) -> str:
    """Return an id if it is valid. Raises ApiError, naming the expected ``kind``."""
    if text is None or not is_valid(text):
        raise ApiError("usage", N_("{id} is not the id of a {kind}.", id=repr(text), kind=kind))
    return text


async def folded(peer: Peer, *others: str) -> None:
    """Wait briefly until the basic index, ``VIEWS`` and ``others`` have the newest messages."""
    await peer.folded("index", *VIEWS, *others)


def is_private_message(peer: Peer, subject: object) -> bool:
    """Return whether an id is that of a stored, encrypted message, whose content is a string.

    It decrypts nothing, so it also works for a caller who may not read the message.
    """
    stored = peer.log.get(subject) if is_msg_id(subject) else None
    return stored is not None and isinstance(decode_row(stored).content, str)


def _check_about(peer: Peer, content: dict[str, JsonValue]) -> None:
    """Refuse an ``about`` that would name or describe a private message in public.

    One with only empty fields passes, so that what was published earlier can be withdrawn.
    """
    about = parse_about(content)
    if about and is_private_message(peer, about.subject) and any(dict(about.fields).values()):
        raise ApiError(
            "usage",
            N_("This message is private, and its name or description would be public."),
            N_("Give it a private name: lichen name --private, or social.setPrivateName."),
        )


def is_encrypted(peer: Peer, key: MsgId, request: PublishRequest) -> bool:
    """Return whether a request is about a private message, to which no public answer may go.

    Raises ApiError if such a request has ``recps``, because the readers are those of the message.
    """
    if not is_private_message(peer, key):
        return False
    if request.recps is not None:
        raise ApiError("usage", N_("Leave out recps: the readers are those of the message."))
    return True


async def publish(
    peer: Peer,
    content: dict[str, JsonValue],
    request: PublishRequest,
    *,
    is_already: bool = False,
    copy: dict[str, JsonValue] | None = None,
) -> Published:
    """Publish a content, unless it is already in effect or the request is a dry run.

    The caller decides ``is_already``, such as for a follow of somebody who is followed. If nothing
    is signed, the result has the ``content`` instead of a ``message``. Raises ApiError.

    ``copy`` says the same in the format of another program, as for an edit. It is left out if it
    does not fit in a message. Otherwise it goes first, in the same transaction, so that ``content``
    is the feed's last message.
    """
    check_content(content, request.recps)
    if is_already:
        return Published(already=True, content=content)
    _check_about(peer, content)
    check_size(peer, content)
    # Refuse a content that would reveal the key of a private file.
    peer.key_guard.check([content])
    if request.dry_run:
        return Published(content=content)
    contents = [copy, content] if copy and fits(peer, copy, content) else [content]
    *_, stored = await peer.publish(contents)
    return Published(message_json(peer, stored))


def check_content(content: Mapping[str, JsonValue], recps: JsonValue) -> None:
    """Refuse an unpublishable content, or ``recps``, in the words of ``Peer.publish``."""
    try:
        check_publishable({**content, "recps": recps})
    except ContentError as error:
        reason = Phrase(error.template, error.values)
        raise ApiError(
            "invalid",
            N_("Content {number} cannot be published: {reason}.", number="1", reason=reason),
        ) from error
