"""What ``block`` says first about the owner's circles, and about whom else it cuts off.

The moderation app answers the request. It is declared here too, since no app imports another.
"""

from collections.abc import Iterator, Sequence

import msgspec

from lichen.sdk import ApiError, Request
from lichen.sdk.cli import FEED, Exit, Names, Session, _, resolve_id, safe_line, short_id


class _Circle(msgspec.Struct, frozen=True):
    id: str
    name: str


class _Preview(msgspec.Struct, frozen=True, rename="camel"):
    is_blocked: bool
    shared: list[_Circle]
    stewarded: list[_Circle]
    handed_over: list[_Circle]
    cut_off: list[str]
    cuts_off_later: bool
    lost: list[_Circle]
    stranded: list[str]
    as_steward: list[_Circle] = []
    as_deputy: list[_Circle] = []


class _PreviewBlock(Request[_Preview]):
    METHOD = "moderation.previewBlock"
    id: str


async def warn_of_block(
    session: Session, who: str, *, is_public: bool, removes: bool, asks: bool
) -> None:
    """Print the warnings for a block, and perhaps ask. Raises ApiError if the user declines."""
    try:
        async with session.client() as client:
            feed = await resolve_id(client, who, FEED)
            preview = await _PreviewBlock(feed).call(client)
            names = Names(client)
            await names.learn([*preview.cut_off, *preview.stranded])
    except ApiError:
        return  # the block itself reports it, with the command to try again
    keeps_block = removes and preview.is_blocked
    warnings = [*_of_public_block(preview, feed, names)] if is_public and not keeps_block else []
    if removes:
        warnings += _of_removal(preview, names)
    out = session.out
    for each in warnings:
        out.warning(safe_line(each))
    if warnings and asks and out.can_ask() and not out.confirm(_("Block them anyway?")):
        raise ApiError(Exit.REFUSED.slug, _("Nothing was published."))


def _of_public_block(preview: _Preview, feed: str, names: Names) -> Iterator[str]:
    if preview.shared:
        words = _("You are in a circle with them. A public block keeps your answers from them.")
        yield f"{words} {_listed(preview.shared)}"
        yield _(
            "It also ends your connection. If you reach the circle only through them, you lose"
            " touch with it."
        )
    if preview.as_steward:
        yield _("They are the steward, so your requests and answers may not count.")
    if preview.as_deputy:
        yield _("They are the deputy. If they continue the circle, they cannot admit you.")
    for circle in preview.stewarded:
        words = _(
            "You are the steward, so a public block cuts them off from the circle, even after you"
            " hand it over."
        )
        hint = _("To remove them instead: lichen circle remove {circle} {person}")
        yield f"{words} {hint.format(circle=short_id(circle.id), person=short_id(feed))}"
    if preview.handed_over:
        words = _(
            "You were the steward, so a public block can keep the circle from them on a new"
            " computer."
        )
        yield f"{words} {_('The present steward can remove them instead.')}"
    if preview.cut_off:
        words = _("A public block also cuts these people off from you, or from the blocked person:")
        yield f"{words} {', '.join(map(names.name, preview.cut_off))}"
    if preview.cuts_off_later:
        yield _("One of you is a host, so it can cut off neighbours who join or move out later.")
    if preview.shared or preview.cut_off:
        yield _("To avoid this, block them privately: --private")


def _of_removal(preview: _Preview, names: Names) -> Iterator[str]:
    if preview.lost:
        words = _("They are or were the steward. Without their messages you lose the circle here:")
        yield f"{words} {_listed(preview.lost)}"
    elif preview.shared:
        words = _(
            "Without their messages you cannot check their answers, and as steward you cannot"
            " count them."
        )
        yield f"{_('You are in a circle with them.')} {words}"
    if preview.stranded:
        words = _("These people are then left without a steward:")
        yield f"{words} {', '.join(map(names.name, preview.stranded))}"


def _listed(circles: Sequence[_Circle]) -> str:
    return ", ".join(dict.fromkeys(each.name or short_id(each.id) for each in circles))
