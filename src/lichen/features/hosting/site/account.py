"""A hosted member's pages for their sessions, time zone, recovery words and change of host.

The host runs the member's peer and keeps their key. All of these pages but the time zone work while
that peer is not running. A member's state goes from ``asking`` (to join a circle) through
``active`` and ``leaving`` to ``left``, and ``/wait`` is the page that explains the states other
than ``active``.

The recovery words are the secret key, so two kinds of visit do not get them:

- a visit to the *local address* on the host's Wi-Fi, since anybody there can pose as the host;
- a session that began with a link or a code, which may have been stolen, until its delay of some
  days ends at ``words_from_s``. It cannot move the member out either.

They get a number instead, with which the host's own screen shows the words.
"""

import asyncio
import time
from contextlib import suppress

from lichen.features.hosting.export import backup_archive
from lichen.features.hosting.site import pairing_notices
from lichen.features.hosting.site.sessions import end_browser
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.features.hosting.words_requests import new_request, open_request
from lichen.features.recovery import words
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Download, Moved
from lichen.node.runtime.devices import Device
from lichen.node.times.zones import zone_names
from lichen.words import N_, moment_at


async def show_account(visit: SiteVisit) -> Answer:
    """Show the host, the space in use, and the sessions."""
    member = visit.member
    if member.record.state == "asking":
        return Moved("/wait")
    if member.service is not None:
        # Old uploads that no message or draft names are released before the space is counted.
        await member.service.blob_quota.review_uploads()
    return visit.show(
        "account",
        record=member.record,
        used_bytes=member.used_bytes(),
        quota_bytes=visit.host.terms.quota_bytes,
        sessions=_listed_sessions(visit),
        current=visit.signed_in.device.id,
        words_from_s=visit.signed_in.words_from_s,
        zone=member.service.context.zone.name if member.service else "",
        zones=[name for name in zone_names() if "/" in name],
        is_saved="saved" in visit.query,
    )


def _listed_sessions(visit: SiteVisit) -> list[Device]:
    """Return the sessions to list: one for each browser, except at a local address.

    A browser that was *carried* from the local address to the public one has a session at each. The
    public address hides the local one. A local address shows both, since a thief may have carried
    this very session, and the member has to see that.
    """
    sessions = visit.member.sessions.all()
    session_ids = {session.id for session in sessions}
    carried = {} if visit.local_host else visit.member.record.carried
    return [session for session in sessions if carried.get(session.id) not in session_ids]


async def change_account(visit: SiteVisit) -> Answer:
    """Choose the time zone, or else end the session whose id is in the form's field ``end``."""
    member = visit.member
    if "zone" in visit.form and member.service is not None:
        member.service.context.zone.choose(visit.form["zone"])
        return Moved("/account?saved")
    # Whoever has talked a member into adding their browser must not lock the member out.
    if visit.signed_in.is_newly_paired:
        raise ApiError("refused", N_("A new browser cannot sign others out."))
    ended_id = visit.form.get("end", "")
    end_browser(member, ended_id, but=visit.signed_in.device.id)
    # If the ended browser was announced as newly added, that notice is dealt with.
    with suppress(ApiError):  # signing out must work on a full disk
        pairing_notices.dismiss(member, visit.signed_in.device.id, ended_id)
    return Moved("/account#sessions")


async def ask_to_sign_out(visit: SiteVisit) -> Answer:
    """Ask whether to sign out, and say what it takes to sign in again."""
    return visit.show("sign_out", record=visit.member.record)


async def sign_out(visit: SiteVisit) -> Answer:
    """End this session. If it was the last of a request to join, that request ends too."""
    member = visit.member
    visit.sign_out()
    if member.is_withdrawn:
        await visit.host.admission.end_withdrawn()
    return Moved("/sign-in")


async def explain_words(visit: SiteVisit, sheet: list[str] | None = None) -> Answer:
    """Say what the recovery words are, and show them if ``sheet`` has them.

    Only a form passes a sheet, so that no link or prefetch shows the words.
    """
    record = visit.member.record
    if record.state in ("asking", "leaving"):
        return Moved("/wait")
    if _uses_hosts_screen(visit):
        request = open_request(visit.member.folder, record)
        # The number opens the words on the host's screen, so only the session that asked sees it.
        is_own = request is not None and request.session == visit.signed_in.device.id
        return visit.show(
            "words_at_host",
            record=record,
            request=request if is_own else None,
            words_from_s=visit.signed_in.words_from_s,
        )
    return visit.show("words", record=record, sheet=sheet)


def _uses_hosts_screen(visit: SiteVisit) -> bool:
    """Return whether the address or the session may be an impostor's, and so gets no words."""
    return bool(visit.local_host) or visit.signed_in.words_from_s is not None


async def show_words(visit: SiteVisit) -> Answer:
    """Show the words, or ask to see them on the host's screen."""
    if _uses_hosts_screen(visit):
        return await _request_hosts_screen(visit)
    # From now on the member could use their key elsewhere, so they are asked after a host's
    # absence.
    visit.member.note_words_shown()
    return await explain_words(visit, words.words_of(visit.member.identity()))


async def _request_hosts_screen(visit: SiteVisit) -> Answer:
    """Give this session a number with which the host's screen shows the member's words."""
    if visit.member.record.state in ("active", "left"):
        directory = visit.host.service.home.directory
        request = await asyncio.to_thread(new_request, directory, visit.signed_in.device.id)
        # The words count as seen already: the host's terminal can show them while no peer runs that
        # could note it.
        visit.member.change(words_request=request, has_seen_words=True)
    return Moved("/account/words")


async def ask_for_words(visit: SiteVisit) -> Answer:
    """Ask for three of the words, by their positions; after a mistake, for the same ones."""
    if _uses_hosts_screen(visit):
        return Moved("/account/words")
    answered_positions = list(words.answers_in(visit.form))
    positions = (
        answered_positions
        if len(answered_positions) == words.ASKED_COUNT
        else words.draw_positions()
    )
    return visit.show("words_check", places=positions)


async def check_words(visit: SiteVisit) -> Answer:
    """Check the three typed words, and note that the member has them. Raises ApiError."""
    if _uses_hosts_screen(visit):
        return Moved("/account/words")
    words.check_answers(visit.member.identity(), words.answers_in(visit.form))
    visit.member.note_words()
    return Moved("/wait" if visit.member.record.state == "left" else "/account")


async def explain_move_out(visit: SiteVisit) -> Answer:
    """Say what moving out ("Change host") does."""
    record = visit.member.record
    if record.state != "active":
        return Moved("/wait")
    return visit.show("move_out", record=record, words_from_s=visit.signed_in.words_from_s)


async def move_out(visit: SiteVisit) -> Answer:
    """Stop the member's peer for good, so that they can use their key elsewhere."""
    if visit.signed_in.words_from_s is not None:
        return await explain_move_out(visit)
    # The box carries the member's id, since the page may be that of the browser's former user.
    if visit.form.get("sure") != visit.member.record.feed:
        raise ApiError("usage", N_("Tick the box to confirm."))
    visit.member.move_out()
    return Moved("/wait")


async def send_backup(visit: SiteVisit) -> Answer:
    """Send the encrypted backup of a member who has left. Anybody else is led to moving out."""
    member = visit.member
    if member.record.state != "left":
        return Moved("/account/move-out")
    try:
        async with visit.host.service.lock("member export"):
            pieces = await asyncio.to_thread(backup_archive, member.folder, member.identity())
    except ApiError as error:
        raise ApiError(
            "refused",
            N_("The backup could not be made."),
            N_("Your words alone bring back what others have of your messages."),
        ) from error
    return Download(pieces, "application/zip", f"lichen-{moment_at(time.time()):%Y-%m-%d}.zip")


PAGES = (
    SitePage("/account", show_account, change_account),
    SitePage("/leave", ask_to_sign_out, sign_out),
    SitePage("/account/words", explain_words, show_words),
    SitePage("/account/words/check", ask_for_words, check_words),
    SitePage("/account/move-out", explain_move_out, move_out),
    SitePage("/account/backup.zip", send_backup),
)
