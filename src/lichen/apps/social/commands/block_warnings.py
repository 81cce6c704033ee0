"""The warnings that ``lichen block`` prints before it publishes a block.

The *owner* is the person who runs the command. Peers normally do not pass the owner's messages to
somebody whom the owner blocks in public. That can harm a *circle*, a group of people who decide
together: its *steward* admits members and counts their answers to questions, and its *deputy* may
continue it as a new circle. It can also cut off the people whose peers a *host* runs. A private
block does neither. With ``--remove``, the blocked person's messages are deleted here, which can
harm a circle too.

The moderation app works out what is affected. Its request and result are declared again here, since
no app imports another.
"""

from collections.abc import Iterator, Sequence

import msgspec

from lichen.sdk import ApiError, Request
from lichen.sdk.cli import FEED, Exit, Names, Session, _, resolve_id, safe_line, short_id


class _Circle(msgspec.Struct, frozen=True):
    id: str
    name: str


class _Preview(msgspec.Struct, frozen=True, rename="camel"):
    """What a public block, or the removal of the other person's messages, would affect."""

    is_blocked: bool
    """The owner blocks them already."""
    shared: list[_Circle]
    """The circles that both are members of."""
    stewarded: list[_Circle]
    """The shared circles whose steward is the owner."""
    handed_over: list[_Circle]
    """The shared circles whose steward the owner was."""
    cut_off: list[str]
    """The people who are hosted by one of the two, and would be cut off from the other."""
    cuts_off_later: bool
    """One of the two is a host, so people who join or move out later can be cut off too."""
    lost: list[_Circle]
    """The circles whose steward the other is or was. A removal loses them on this computer."""
    stranded: list[str]
    """The further members of those ``lost`` circles whose steward is the owner."""
    as_steward: list[_Circle] = []
    """The shared circles whose steward the other is."""
    as_deputy: list[_Circle] = []
    """The shared circles whose deputy the other is."""


class _PreviewBlock(Request[_Preview]):
    METHOD = "moderation.previewBlock"
    id: str


async def warn_of_block(
    session: Session, who: str, *, is_public: bool, removes: bool, asks: bool
) -> None:
    """Print the warnings for a block of ``who``, which is a typed name or id.

    ``removes`` says that their messages are to be deleted too. With ``asks``, a user at a terminal
    must confirm if there is a warning; raises ApiError if the user declines.
    """
    try:
        async with session.client() as client:
            feed = await resolve_id(client, who, FEED)
            preview = await _PreviewBlock(feed).call(client)
            names = Names(client)
            await names.learn([*preview.cut_off, *preview.stranded])
    except ApiError:
        return  # the block itself reports the error, with the command to try again
    # A removal publishes no public block of somebody who is blocked already.
    keeps_block = removes and preview.is_blocked
    warnings: list[str] = []
    if is_public and not keeps_block:
        warnings += _public_block_warnings(preview, feed, names)
    if removes:
        warnings += _removal_warnings(preview, names)
    out = session.out
    for warning in warnings:
        out.warning(safe_line(warning))
    if warnings and asks and out.can_ask() and not out.confirm(_("Block them anyway?")):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


def _public_block_warnings(preview: _Preview, feed: str, names: Names) -> Iterator[str]:
    if preview.shared:
        warning = _("You are in a circle with them. A public block keeps your answers from them.")
        yield f"{warning} {_circle_names(preview.shared)}"
        yield _(
            "It also ends your connection. If you reach the circle only through them, you lose"
            " touch with it."
        )
    if preview.as_steward:
        yield _("They are the steward, so your requests and answers may not count.")
    if preview.as_deputy:
        yield _("They are the deputy. If they continue the circle, they cannot admit you.")
    for circle in preview.stewarded:
        warning = _(
            "You are the steward, so a public block cuts them off from the circle, even after you"
            " hand it over."
        )
        hint = _("To remove them instead: lichen circle remove {circle} {person}")
        yield f"{warning} {hint.format(circle=short_id(circle.id), person=short_id(feed))}"
    if preview.handed_over:
        warning = _(
            "You were the steward, so a public block can keep the circle from them on a new"
            " computer."
        )
        yield f"{warning} {_('The present steward can remove them instead.')}"
    if preview.cut_off:
        warning = _(
            "A public block also cuts these people off from you, or from the blocked person:"
        )
        yield f"{warning} {', '.join(map(names.name, preview.cut_off))}"
    if preview.cuts_off_later:
        yield _("One of you is a host, so it can cut off neighbours who join or move out later.")
    if preview.shared or preview.cut_off:
        yield _("To avoid this, block them privately: --private")


def _removal_warnings(preview: _Preview, names: Names) -> Iterator[str]:
    if preview.lost:
        warning = _(
            "They are or were the steward. Without their messages you lose the circle here:"
        )
        yield f"{warning} {_circle_names(preview.lost)}"
    elif preview.shared:
        warning = _(
            "Without their messages you cannot check their answers, and as steward you cannot"
            " count them."
        )
        yield f"{_('You are in a circle with them.')} {warning}"
    if preview.stranded:
        warning = _("These people are then left without a steward:")
        yield f"{warning} {', '.join(map(names.name, preview.stranded))}"


def _circle_names(circles: Sequence[_Circle]) -> str:
    return ", ".join(dict.fromkeys(circle.name or short_id(circle.id) for circle in circles))
