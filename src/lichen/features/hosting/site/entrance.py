"""The pages that need no session: joining, signing in and moving here.

Opening one changes nothing, since messengers open links for their previews.
"""

import time
from contextlib import suppress
from http import HTTPStatus
from urllib.parse import urlencode

from lichen.features.hosting.member import Member
from lichen.features.hosting.records import Link, MemberRecord
from lichen.features.hosting.site.sessions import Way
from lichen.features.hosting.site.visit import SitePage, SiteVisit, own_path
from lichen.features.recovery.words import read_words
from lichen.feed.circles import Circle
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, Shown
from lichen.node.interface.paths import segment_of
from lichen.node.invites.pending_circles import note_without_place
from lichen.people.rules import plain_name
from lichen.web.application import OF_ANOTHER
from lichen.words import N_

RESEND_S_MAX = 600.0
"""How long a join form that is sent again leads to the same key."""
ONCE_CHARACTERS_MIN = 16
"""That form's token stands in for the cookie, so it must not be guessable."""


def _dead_link(visit: SiteVisit) -> Shown:
    return visit.show("dead_link", HTTPStatus.NOT_FOUND)


class Joining:
    """The page to which a poster leads.

    In its query, ``new`` says that the visitor is not the person who is signed in on the browser,
    ``edit`` corrects a request, and ``before`` offers to sign in or to ask for one's old place.
    """

    def __init__(self) -> None:
        self._asked: dict[str, Member] = {}
        """By the token of the form, for a double tap or a response that was lost."""
        self.page = SitePage("/join/{token}", self._open, self._ask, is_public=True)

    async def _open(self, visit: SiteVisit) -> Answer:
        if visit.fault is None and visit.resume():
            return Moved(f"/join/{visit.token}")
        return await self._show(visit)

    async def _show(self, visit: SiteVisit) -> Answer:
        found = await visit.host.admission.circle_for(visit.token)
        if found is None:
            return _dead_link(visit)
        circle, refusal = found
        member = _asker(visit)
        record = member.record if member else None
        if record and (path := _place_of(record, circle, visit)):
            return visit.show("whose", title=circle.name, path=path)
        ask = record.ask if record and record.ask and record.ask.circle == circle.id else None
        try:
            # A closed poster is the better reason, unless a new one would not help either.
            if record is None and (refusal is None or visit.host.terms.ends_s is not None):
                visit.host.require_seat()
        except ApiError as error:
            refusal = error
        return visit.show(
            "join",
            title=circle.name,
            link=f"{visit.origin}/join/{visit.token}",
            refusal=refusal,
            record=record,
            is_new="new" in visit.query,
            note=ask and note_without_place(ask.place, ask.request.note),
            place=ask and ask.place,
            was_here="before" in visit.query or bool(ask and ask.request.was_here),
            returning_query=urlencode({**visit.query, "before": ""}),
            has_moved=any(each.record.former_host for each in visit.host.roster.members.values()),
            is_edit=ask is not None and not ask.is_refused,
        )

    async def _ask(self, visit: SiteVisit) -> Answer:
        admission = visit.host.admission
        form = visit.form
        found = await admission.circle_for(visit.token)
        if found is None or found[1] is not None:
            return await self._open(visit)
        circle = found[0]
        name = form.get("name", "")
        note = form.get("note", "")
        place = form.get("place", "")
        was_here = bool(form.get("was_here"))
        if asker := _asker(visit):
            if visit.is_of_another:
                raise ApiError("refused", *OF_ANOTHER)
            if asker.record.state in ("asking", "active"):
                await admission.ask_again(asker, circle, name, note, was_here=was_here, place=place)
            return Moved("/wait")
        async with visit.host.service.lock("join form"):
            if visit.resume() and plain_name(visit.member.record.name) == plain_name(name):
                return Moved("/wait")
            once = form.get("once", "")
            member = self._resent(visit, once)
            if member is None:
                zone = form.get("zone", "")
                member = await admission.ask(
                    circle, name, note, zone, was_here=was_here, place=place
                )
                self._asked[once] = member
            elif member.is_withdrawn or member.record.moved_from:
                return Moved("/sign-in")  # the form must not bring the request back
            visit.sign_in(member, "poster", keeps_former=True)
        return Moved("/wait")

    def _resent(self, visit: SiteVisit, once: str) -> Member | None:
        oldest_s = time.time() - RESEND_S_MAX
        self._asked = {key: e for key, e in self._asked.items() if e.record.since_s > oldest_s}
        member = self._asked.get(once) if len(once) >= ONCE_CHARACTERS_MIN else None
        if member is None or not (member.is_withdrawn or member in visit.host.roster.all()):
            return None
        return member if member.record.state == "asking" else None


def _asker(visit: SiteVisit) -> Member | None:
    """Return the member who uses a poster; None for a newcomer, also on a shared browser."""
    return visit.member if visit.session and "new" not in visit.query else None


def _place_of(record: MemberRecord, circle: Circle, visit: SiteVisit) -> str:
    """Return where a member goes on who has nothing to ask of a circle, or else ""."""
    if record.state in ("leaving", "left"):
        return "/wait"
    if record.feed in circle.remaining():
        return f"/circles/{segment_of(circle.id)}"
    has_asked = record.ask and record.ask.circle == circle.id and not record.ask.is_refused
    is_edit = visit.query.get("edit") in ("", visit.member.folder.name)
    return "/wait" if has_asked and not (visit.form or is_edit) else ""


async def switch_person(visit: SiteVisit) -> Answer:
    """Let another of the people who share this browser use it."""
    for each in visit.others:
        if each.member.folder.name == visit.form.get("member"):
            visit.switch_to(each)
            return Moved(own_path(visit.form.get("back", "")))
    return Moved("/")


async def show_sign_in(visit: SiteVisit) -> Answer:
    """Ask for a code or the words. The page names neither the host nor a circle."""
    return visit.show("sign_in", back=visit.form.get("back", "/"))


async def sign_in_with_words(visit: SiteVisit) -> Answer:
    """Sign in whoever has these words here. Other words are neither used nor kept."""
    if visit.local_host:
        raise ApiError("refused", N_("Never type your recovery words at this address."))
    member = visit.host.roster.with_feed(read_words(visit.form.get("words", "")).id)
    if member is None:
        raise ApiError(
            "wrong-key",
            N_("Nobody here has these words. They were not kept."),
            N_("To move here, ask the host for a link."),
        )
    await visit.host.admission.refuse_stolen(member.record.feed)
    await _sign_in(visit, member, "words")
    with suppress(ApiError):
        member.note_words()
    return Moved(own_path(visit.form.get("back", "")))


async def _sign_in(visit: SiteVisit, member: Member, way: Way) -> None:
    """Sign a member in, and withdraw the browser's request if they say that it is theirs."""
    former = visit.member if visit.session else None
    is_theirs = visit.form.get("withdraw") == "yes" and not visit.is_of_another
    visit.sign_in(member, way, keeps_former="keep" in visit.form)
    if former and former is not member and is_theirs:
        former.withdraw_request()
    if former and former.is_withdrawn:
        await visit.host.admission.end_withdrawn()


def _linked(visit: SiteVisit) -> Member | None:
    for each in visit.host.roster.all():
        link = each.record.sign_in
        if link and link.accepts(visit.token, time.time(), visit.local_host):
            return each
    return None


async def show_link(visit: SiteVisit) -> Answer:
    """Show the button that uses a sign-in link."""
    if visit.resume():
        return _after_link(visit.member)
    if (member := _linked(visit)) is None:
        return Moved("/") if visit.session else _dead_link(visit)
    is_other = visit.session is not None and visit.member is not member
    return visit.show(
        "sign_in_link",
        former=visit.member.record.name if is_other else "",
        member=member.record.name if visit.session else "",  # not for a messenger's preview
    )


async def sign_in_with_link(visit: SiteVisit) -> Answer:
    """Use a sign-in link up."""
    if (member := _linked(visit)) is None:
        return await show_link(visit)
    member.change(sign_in=None)
    if visit.session is None or visit.member is not member or visit.session.is_newly_paired:
        await _sign_in(visit, member, "link")
    return _after_link(member)


def _after_link(member: Member) -> Moved:
    is_phone_lost = not member.record.former_host  # otherwise it was the address
    return Moved("/account#sessions" if is_phone_lost and len(member.sessions.all()) > 1 else "/")


def _consent(visit: SiteVisit) -> Link | None:
    consents = () if visit.local_host else visit.host.terms.consents
    return next((each for each in consents if each.accepts(visit.token, time.time())), None)


async def show_move_here(visit: SiteVisit) -> Answer:
    """Warn, and then ask for the words."""
    if visit.resume():
        return Moved("/publishing")
    if _consent(visit) is None:
        return Moved("/") if visit.session else _dead_link(visit)
    return visit.show("move_here", is_warned="words" in visit.query)


async def move_here(visit: SiteVisit) -> Answer:
    """Take in the identity of the words, and use the host's consent up."""
    host = visit.host
    async with host.service.lock("move here"):
        if (consent := _consent(visit)) is None:
            return await show_move_here(visit)
        identity = read_words(visit.form.get("words", ""))
        member = await host.admission.move_here(identity, consent.name, visit.form.get("zone", ""))
        host.change_terms(consents=tuple(each for each in host.terms.consents if each != consent))
    visit.sign_in(member, "words", keeps_former=True)
    return Moved("/publishing")


PAGES = (
    SitePage("/switch", show_sign_in, switch_person, is_public=True),
    SitePage("/sign-in", show_sign_in, sign_in_with_words, is_public=True),
    SitePage("/sign-in/{token}", show_link, sign_in_with_link, is_public=True),
    SitePage("/move-here/{token}", show_move_here, move_here, is_public=True),
)
