"""Signing in: started in an SSB app, on the login page, or with the operator's link."""

from starlette.responses import RedirectResponse, Response

from lichen.feed.message import FeedId
from lichen.node.errors import ApiError
from lichen.rooms import limits
from lichen.rooms.relay.challenges import challenge_of
from lichen.rooms.relay.room import Room
from lichen.rooms.website.public import action_uri
from lichen.rooms.website.visit import SESSION, Visit
from lichen.words import N_

_SECRET = "sign-in"  # noqa: S105 (the name of a cookie)


async def begin(visit: Visit, *, is_early: bool = False) -> Response:
    """Show the login page, or ask the app that created this link to confirm it.

    ``is_early``: the browser has tried to finish, but has no solved challenge.
    """
    room = visit.server
    token = visit.query.get("token", "")
    if token or not isinstance(room, Room):
        # Only a button consumes the link, so that a chat program's preview does not.
        return await visit.show("login.html", token=token, uri="")
    if "cid" in visit.query:
        feed, app_challenge = (
            visit.query.get(name, "").replace(" ", "+") for name in ("cid", "cc")
        )
        app = room.visitors.get(FeedId(feed))
        if (
            app is None
            or not app.is_member
            or not await room.challenges.request(app, app_challenge)
        ):
            raise ApiError(
                "refused",
                N_("Your app has not confirmed this link."),
                N_("Connect the app to this room as a member, then sign in again."),
            )
        return await _sign_in(visit, app.id)
    secret = room.challenges.begin(visit.cookie(_SECRET))
    uri = action_uri(
        "start-http-auth",
        sid=visit.site.id,
        sc=challenge_of(secret),
        multiserverAddress=visit.site.address,
    )
    page = await visit.show("login.html", token=token, uri=uri, is_early=is_early)
    return visit.with_cookie(page, _SECRET, secret, limits.SIGN_IN_S_MAX)


async def finish(visit: Visit) -> Response:
    """Sign in a browser that has a solved challenge or the operator's link."""
    room = visit.server
    token = visit.form.get("token", "")
    if not token and isinstance(room, Room):
        member = room.challenges.finish(visit.cookie(_SECRET))
        return await (begin(visit, is_early=True) if member is None else _sign_in(visit, member))
    if visit.db.sessions.is_link(token):
        await visit.db.write(visit.db.make_space)
    member = await visit.db.write(visit.db.sessions.use_link, token)
    if member is None:
        raise ApiError(
            "refused",
            N_("This link has already been used or has expired."),
            N_("Run: {command}", command=f"lichen {visit.site.kind} admin"),
        )
    return await _sign_in(visit, member)


async def _sign_in(visit: Visit, member: FeedId) -> Response:
    db = visit.db
    if db.members.role(member) is None:
        if not db.settings.policy.is_member(None):
            raise ApiError("refused", N_("Only members can do this. Ask for an invite."))
        await db.write(db.members.add, member)
    token = await db.write(db.sessions.begin, member)
    return visit.with_cookie(RedirectResponse("/admin", 303), SESSION, token, limits.SESSION_S_MAX)


async def sign_out(visit: Visit) -> Response:
    """End the session of this browser."""
    await visit.db.write(visit.db.sessions.end, visit.cookie(SESSION))
    return visit.with_cookie(RedirectResponse("/", 303), SESSION, "", 0)
