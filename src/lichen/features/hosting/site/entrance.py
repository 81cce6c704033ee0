"""The pages of a host's site that need no session: joining, signing in and moving here.

A host runs the peers of members who have only a phone, and keeps their keys.

    /join/SECRET       a circle's poster; its form makes a key, and asks the steward to admit it
    /sign-in           signs a member in by their recovery words, which are their secret key
    /sign-in/TOKEN     a link from the host that signs one member in, once
    /move-here/TOKEN   a link from the host with which somebody brings their existing key, once
    /switch            changes between the people who share a browser

Opening a page makes no key and uses no link up, since messengers open links for their previews.
Only forms do. If the response to a form is lost, ``visit.resume`` gives the same browser its cookie
when it opens the link again.

Recovery words are not accepted at a *local address* (``visit.local_host``), since anybody on the
host's Wi-Fi can pose as it. If a form raises ApiError, the router shows the page again with the
error in ``visit.fault``. A member's state is ``asking``, ``active``, ``leaving`` or ``left``, and
``/wait`` explains the states other than ``active``.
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
"""How long a join form that is sent again leads to the same key, instead of a new one."""
ONCE_CHARACTERS_MIN = 16
"""The shortest token of a join form (its field ``once``) by which a repeat is recognised.

A repeat signs its sender in, so the token must not be guessable.
"""


def _dead_link(visit: SiteVisit) -> Shown:
    return visit.show("dead_link", HTTPStatus.NOT_FOUND)


class Joining:
    """The page to which a poster leads.

    Its query can have:

        new      the visitor is not the person who is signed in on this browser
        edit     correct a waiting request; a value has to be the id of the signed-in member
        before   "I was here before": offer to sign in, or to ask for one's old place in the circle

    In the form, ``place`` is a house number, ``was_here`` asks for that old place, and ``zone`` is
    the browser's time zone.
    """

    def __init__(self) -> None:
        self._members_by_form: dict[str, Member] = {}
        """The member that each recent form has made, by its token, for a double tap or a lost
        response.
        """
        self.page = SitePage("/join/{token}", self._open, self._ask, is_public=True)

    async def _open(self, visit: SiteVisit) -> Answer:
        """Show the page, unless the browser has asked already and only lacks its cookie."""
        if visit.fault is None and visit.resume():
            return Moved(f"/join/{visit.token}")
        return await self._show(visit)

    async def _show(self, visit: SiteVisit) -> Answer:
        """Show the form, why the poster takes no requests, or who is signed in already."""
        circle_and_refusal = await visit.host.admission.circle_for(visit.token)
        if circle_and_refusal is None:
            return _dead_link(visit)
        circle, refusal = circle_and_refusal
        member = _signed_in_asker(visit)
        record = member.record if member else None
        if record and (path := _path_past_poster(record, circle, visit)):
            return visit.show("whose", title=circle.name, path=path)
        ask = record.ask if record and record.ask and record.ask.circle == circle.id else None
        try:
            # Only a newcomer needs a seat at this host. If the poster is closed, that is the better
            # reason to give, unless hosting ends, so that a new poster would not help either.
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
            # Some member still knows only a former address, and must not join a second time here.
            has_moved=any(
                hosted.record.former_host for hosted in visit.host.roster.members.values()
            ),
            is_edit=ask is not None and not ask.is_refused,
        )

    async def _ask(self, visit: SiteVisit) -> Answer:
        """Send a request to join: with a new key, or with that of the signed-in member."""
        admission = visit.host.admission
        form = visit.form
        circle_and_refusal = await admission.circle_for(visit.token)
        if circle_and_refusal is None:
            return await self._open(visit)
        circle, refusal = circle_and_refusal
        if refusal is not None:
            return await self._open(visit)
        name = form.get("name", "")
        note = form.get("note", "")
        place = form.get("place", "")
        was_here = bool(form.get("was_here"))
        if asker := _signed_in_asker(visit):
            if visit.is_of_another:  # the browser's previous user left this form open
                raise ApiError("refused", *OF_ANOTHER)
            if asker.record.state in ("asking", "active"):
                await admission.ask_again(asker, circle, name, note, was_here=was_here, place=place)
            return Moved("/wait")
        # With the lock, the second form of a double tap finds the member that the first has made.
        async with visit.host.service.lock("join form"):
            # This browser has asked before, and lost the response. Another name is another person.
            if visit.resume() and plain_name(visit.member.record.name) == plain_name(name):
                return Moved("/wait")
            form_token = form.get("once", "")
            member = self._member_of_resent_form(visit, form_token)
            if member is None:
                zone = form.get("zone", "")
                member = await admission.ask(
                    circle, name, note, zone, was_here=was_here, place=place
                )
                self._members_by_form[form_token] = member
            # The request was withdrawn, or moved to another browser. A repeated form must not bring
            # it back.
            elif member.is_withdrawn or member.record.moved_from:
                return Moved("/sign-in")
            visit.sign_in(member, "poster", keeps_former=True)
        return Moved("/wait")

    def _member_of_resent_form(self, visit: SiteVisit, form_token: str) -> Member | None:
        """Return the member that a recent form with this token has made; None for a new form.

        Also return None once that member is admitted or deleted, so that the token signs nobody in
        then.
        """
        oldest_s = time.time() - RESEND_S_MAX
        self._members_by_form = {
            token: asker
            for token, asker in self._members_by_form.items()
            if asker.record.since_s > oldest_s
        }
        member = (
            self._members_by_form.get(form_token)
            if len(form_token) >= ONCE_CHARACTERS_MIN
            else None
        )
        if member is None or not (member.is_withdrawn or member in visit.host.roster.all()):
            return None
        return member if member.record.state == "asking" else None


def _signed_in_asker(visit: SiteVisit) -> Member | None:
    """Return the member who uses a poster; None for a newcomer, also on a shared browser."""
    return visit.member if visit.session and "new" not in visit.query else None


def _path_past_poster(record: MemberRecord, circle: Circle, visit: SiteVisit) -> str:
    """Return where a signed-in member goes on who has nothing to ask of a poster's circle.

    Return "" if they get the form: to ask, to ask again after a refusal, or to edit their request.
    """
    if record.state in ("leaving", "left"):
        return "/wait"
    if record.feed in circle.remaining():
        return f"/circles/{segment_of(circle.id)}"
    has_asked = record.ask and record.ask.circle == circle.id and not record.ask.is_refused
    is_edit = visit.query.get("edit") in ("", visit.member.folder.name)
    return "/wait" if has_asked and not (visit.form or is_edit) else ""


async def switch_person(visit: SiteVisit) -> Answer:
    """Let another of the people who have a session in this browser use it."""
    for session in visit.others:
        if session.member.folder.name == visit.form.get("member"):
            visit.switch_to(session)
            return Moved(own_path(visit.form.get("back", "")))
    return Moved("/")


async def show_sign_in(visit: SiteVisit) -> Answer:
    """Ask for recovery words, or a code from a signed-in browser.

    Anybody can open the page, so it names neither the host nor a circle.
    """
    return visit.show("sign_in", back=visit.form.get("back", "/"))


async def sign_in_with_words(visit: SiteVisit) -> Answer:
    """Sign in the member who has the typed recovery words.

    Other words are neither used nor kept.
    """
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
    # Typing the words shows that the member has saved them. The sign-in stands even if that cannot
    # be noted.
    with suppress(ApiError):
        member.note_words()
    return Moved(own_path(visit.form.get("back", "")))


async def _sign_in(visit: SiteVisit, member: Member, sign_in_method: Way) -> None:
    """Sign a member in, in place of whoever uses the browser. Raises ApiError.

    The form's ``keep`` keeps the former user's session, for a shared browser. Its ``withdraw`` says
    that the former user's request to join was this same person's, and ends it. Otherwise the
    steward could admit that request, and lock the person out.
    """
    former = visit.member if visit.session else None
    is_theirs = visit.form.get("withdraw") == "yes" and not visit.is_of_another
    visit.sign_in(member, sign_in_method, keeps_former="keep" in visit.form)
    if former and former is not member and is_theirs:
        former.withdraw_request()
    if former and former.is_withdrawn:
        await visit.host.admission.end_withdrawn()


def _member_of_link(visit: SiteVisit) -> Member | None:
    """Return the member whom the path's link signs in; None if it is wrong, used or expired."""
    for member in visit.host.roster.all():
        link = member.record.sign_in
        if link and link.accepts(visit.token, time.time(), visit.local_host):
            return member
    return None


async def show_link(visit: SiteVisit) -> Answer:
    """Show the button that uses a sign-in link."""
    if visit.resume():
        return _after_link(visit.member)
    if (member := _member_of_link(visit)) is None:
        return Moved("/") if visit.session else _dead_link(visit)
    is_other = visit.session is not None and visit.member is not member
    return visit.show(
        "sign_in_link",
        former=visit.member.record.name if is_other else "",
        member=member.record.name if visit.session else "",  # not for a messenger's preview
    )


async def sign_in_with_link(visit: SiteVisit) -> Answer:
    """Use a sign-in link up."""
    if (member := _member_of_link(visit)) is None:
        return await show_link(visit)
    member.change(sign_in=None)
    # A browser that has this member's session keeps it, unless it was just added with a code: a
    # session from the host's link may sign others out, and that one may not.
    if visit.session is None or visit.member is not member or visit.session.is_newly_paired:
        await _sign_in(visit, member, "link")
    return _after_link(member)


def _after_link(member: Member) -> Moved:
    """Go to Home, or to the list of sessions if the member may have a lost phone to sign out."""
    # ``former_host`` is set if the link was needed because the host's address has changed.
    is_phone_lost = not member.record.former_host
    return Moved("/account#sessions" if is_phone_lost and len(member.sessions.all()) > 1 else "/")


def _find_consent(visit: SiteVisit) -> Link | None:
    """Return the host's open invitation to move here that has the token in the path."""
    if visit.local_host:  # moving here takes recovery words
        return None
    consents = visit.host.terms.consents
    return next((link for link in consents if link.accepts(visit.token, time.time())), None)


async def show_move_here(visit: SiteVisit) -> Answer:
    """Warn, and then, with ``words`` in the query, ask for the recovery words."""
    if visit.resume():
        return Moved("/publishing")
    if _find_consent(visit) is None:
        return Moved("/") if visit.session else _dead_link(visit)
    return visit.show("move_here", is_warned="words" in visit.query)


async def move_here(visit: SiteVisit) -> Answer:
    """Host the identity of the typed words, and use the host's invitation up.

    The key signs nothing until the member has confirmed their newest message at ``/publishing``.
    """
    host = visit.host
    async with host.service.lock("move here"):
        if (consent := _find_consent(visit)) is None:
            return await show_move_here(visit)
        identity = read_words(visit.form.get("words", ""))
        member = await host.admission.move_here(identity, consent.name, visit.form.get("zone", ""))
        host.change_terms(consents=tuple(link for link in host.terms.consents if link != consent))
    visit.sign_in(member, "words", keeps_former=True)
    return Moved("/publishing")


PAGES = (
    SitePage("/switch", show_sign_in, switch_person, is_public=True),
    SitePage("/sign-in", show_sign_in, sign_in_with_words, is_public=True),
    SitePage("/sign-in/{token}", show_link, sign_in_with_link, is_public=True),
    SitePage("/move-here/{token}", show_move_here, move_here, is_public=True),
)
