"""The pages for signed-in members. Each role sees only the parts that it may change.

Members manage their own invites and aliases. Moderators manage everybody's, and ordinary members,
bans and notices, and delete what a pub stores of the banned. Admins also give roles and change the
settings.
"""

from collections.abc import Callable, Collection, Sequence
from typing import NamedTuple

import msgspec
from starlette.responses import RedirectResponse, Response

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.policy import QUOTAS, ROOM_QUOTAS, Role, moderates, parse_feed
from lichen.rooms.relay.room import Room
from lichen.rooms.server import Deleting
from lichen.rooms.site import ROOM
from lichen.rooms.website.visit import Visit, no_page, status_of
from lichen.text.search_keys import word_filter
from lichen.words import N_

_NOT_ALLOWED = N_("Your role does not allow this. Ask an admin.")
_STAFF = (Role.MODERATOR, Role.ADMIN)


class Part(NamedTuple):
    """One page. ``change`` runs in the writer thread, and returns a new invite's code or None."""

    title: str
    roles: Collection[Role]
    rows: Callable[[Visit], Sequence[msgspec.Struct]]
    change: Callable[[Visit], str | None]


def _whose(visit: Visit) -> FeedId | None:
    return None if moderates(visit.role) else visit.member


def _number(text: str, most: int = 10**9) -> int:
    if not (text.isdecimal() and len(text) < 10 and 1 <= int(text) <= most):
        raise ApiError("usage", N_("Give a number from 1 to {n}.", n=most))
    return int(text)


def _subject(visit: Visit) -> FeedId:
    feed = parse_feed(visit.form.get("id", ""))
    if visit.role is not Role.ADMIN and moderates(visit.db.members.role(feed)):
        raise ApiError("refused", _NOT_ALLOWED)
    return feed


def _change_invites(visit: Visit) -> str | None:
    form = visit.form
    invites = visit.db.invites
    if "revoke" in form:
        invites.revoke(_number(form["revoke"]), _whose(visit))
        return None
    uses = _number(form.get("uses", "1"), limits.INVITE_USES_MAX if moderates(visit.role) else 1)
    return invites.create(visit.member, form.get("note", ""), uses)


def _change_aliases(visit: Visit) -> None:
    visit.db.aliases.revoke(visit.form.get("revoke", ""), _whose(visit))


def _change_nothing(_visit: Visit) -> None:
    raise no_page()


def _change_members(visit: Visit) -> None:
    form = visit.form
    members = visit.db.members
    role = next((role for role in Role if role == form.get("role")), None)
    if "remove" in form:
        visit.db.make_space()
        members.remove(_subject(visit))
    elif moderates(role) and visit.role is not Role.ADMIN:
        raise ApiError("refused", _NOT_ALLOWED)
    else:
        members.add(_subject(visit), role, form.get("note") or None)


def _change_bans(visit: Visit) -> None:
    if "remove" in visit.form:
        visit.db.members.unban(_subject(visit))
    else:
        visit.db.make_space()
        visit.db.members.ban(_subject(visit), visit.form.get("comment", ""))


def _change_notices(visit: Visit) -> None:
    visit.db.notices.put(*(visit.form.get(key, "") for key in ("name", "language", "text")))


def _change_settings(visit: Visit) -> None:
    visit.db.settings.change(visit.form)


_PARTS = {
    "invites": Part(
        N_("Invites"), set(Role), lambda at: at.db.invites.all(_whose(at)), _change_invites
    ),
    "aliases": Part(
        N_("Aliases"), set(Role), lambda at: at.db.aliases.all(_whose(at)), _change_aliases
    ),
    "names": Part(
        N_("Lent names"), set(Role), lambda at: at.db.names.all(_whose(at)), _change_nothing
    ),
    "members": Part(N_("Members"), _STAFF, lambda at: at.db.members.all(), _change_members),
    "bans": Part(N_("Bans"), _STAFF, lambda at: at.db.members.bans(), _change_bans),
    "notices": Part(N_("Notices"), _STAFF, lambda at: at.db.notices.all(), _change_notices),
    "settings": Part(N_("Settings"), [Role.ADMIN], lambda _at: (), _change_settings),
}


def _is_offered(visit: Visit, name: str) -> bool:
    if name == "names":
        return isinstance(visit.server, Room) and visit.server.forwarder.is_lending
    return name != "aliases" or visit.site.kind == ROOM


def _parts_for(visit: Visit) -> dict[str, Part]:
    return {
        name: part
        for name, part in _PARTS.items()
        if visit.role in part.roles and _is_offered(visit, name)
    }


def _chosen(visit: Visit) -> str:
    name: str = visit.request.path_params.get("part", "invites")
    if name not in _parts_for(visit):
        raise ApiError("refused", _NOT_ALLOWED) if name in _PARTS else no_page()
    return name


def _find(visit: Visit, part: Part, wanted: str) -> list[msgspec.Struct]:
    has_words = word_filter(wanted)
    return [
        row
        for row in part.rows(visit)
        if any(has_words(str(cell)) for cell in msgspec.structs.astuple(row))
    ]


async def show(visit: Visit, error: ApiError | None = None, code: str = "") -> Response:
    """Show a part. After an error, the form retains its input."""
    if visit.role is None:
        return RedirectResponse("/login", 303)
    name = _chosen(visit)
    wanted = visit.query.get("q", "").strip()
    rows = await visit.db.write(_find, visit, _PARTS[name], wanted)  # may be many
    page = _number(visit.query.get("page", "1"))
    end = page * limits.ROWS_PER_PAGE
    is_room = visit.site.kind == ROOM
    return await visit.show(
        f"admin/{name}.html",
        status_of(error) if error else 200,
        part=name,
        parts=_parts_for(visit),
        rows=rows[end - limits.ROWS_PER_PAGE : end],
        wanted=wanted,
        page_number=page,
        has_more=len(rows) > end,
        problem=visit.describe(error) if error else "",
        typed=visit.form if error else {},
        is_saved="saved" in visit.query,
        is_deleted="deleted" in visit.query,
        code=code,
        server=visit.server,
        member=visit.member,
        figures={"members": visit.db.members.count(), **visit.server.figures()},
        quotas={key: text for key, text in QUOTAS.items() if is_room or key not in ROOM_QUOTAS},
    )


async def change(visit: Visit) -> Response:
    """Handle a submitted form."""
    if visit.role is None:
        return RedirectResponse("/login", 303)
    name = _chosen(visit)
    try:
        code = await visit.db.write(_PARTS[name].change, visit)
    except ApiError as error:
        return await show(visit, error)
    return await show(visit, code=code) if code else RedirectResponse(f"/admin/{name}?saved", 303)


def _deletion_for(visit: Visit) -> Deleting:
    if visit.server.deletion is None:
        raise no_page()
    if not moderates(visit.role):
        raise ApiError("refused", _NOT_ALLOWED)
    return visit.server.deletion


async def confirm_deletion(visit: Visit) -> Response:
    """Show how many messages and files a pub stores of a banned id, and offer to delete them."""
    if visit.role is None:
        return RedirectResponse("/login", 303)
    deleted = await _deletion_for(visit).preview(parse_feed(visit.query.get("id", "")))
    return await visit.show("admin/delete.html", deleted=deleted)


async def delete(visit: Visit) -> Response:
    """Delete the messages and files of a banned id."""
    if visit.role is None:
        return RedirectResponse("/login", 303)
    await _deletion_for(visit).delete(parse_feed(visit.form.get("id", "")))
    return RedirectResponse("/admin/bans?deleted", 303)
