"""A member's sessions, time zone, words and moving out. All but the zone work without a peer."""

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
        await member.service.blob_quota.review_uploads()
    return visit.show(
        "account",
        record=member.record,
        used_bytes=member.used_bytes(),
        quota_bytes=visit.host.terms.quota_bytes,
        sessions=_browsers(visit),
        current=visit.signed_in.device.id,
        words_from_s=visit.signed_in.words_from_s,
        zone=member.service.context.zone.name if member.service else "",
        zones=[each for each in zone_names() if "/" in each],
        is_saved="saved" in visit.query,
    )


def _browsers(visit: SiteVisit) -> list[Device]:
    """Return one session for each browser.

    A local address shows the carried ones too, since a thief may have carried this very session.
    """
    sessions = visit.member.sessions.all()
    present = {each.id for each in sessions}
    carried = {} if visit.local_host else visit.member.record.carried
    return [each for each in sessions if carried.get(each.id) not in present]


async def change_account(visit: SiteVisit) -> Answer:
    """End another session, or choose the time zone."""
    member = visit.member
    if "zone" in visit.form and member.service is not None:
        member.service.context.zone.choose(visit.form["zone"])
        return Moved("/account?saved")
    if visit.signed_in.is_newly_paired:
        raise ApiError("refused", N_("A new browser cannot sign others out."))
    ended = visit.form.get("end", "")
    end_browser(member, ended, but=visit.signed_in.device.id)
    with suppress(ApiError):  # signing out must work on a full disk
        pairing_notices.dismiss(member, visit.signed_in.device.id, ended)
    return Moved("/account#sessions")


async def ask_to_sign_out(visit: SiteVisit) -> Answer:
    """Say what it takes to sign in again."""
    return visit.show("sign_out", record=visit.member.record)


async def sign_out(visit: SiteVisit) -> Answer:
    """End this session."""
    member = visit.member
    visit.sign_out()
    if member.is_withdrawn:
        await visit.host.admission.end_withdrawn()
    return Moved("/sign-in")


async def explain_words(visit: SiteVisit, sheet: list[str] | None = None) -> Answer:
    """Say what the words are. Only a form shows them, so that no link or prefetch does."""
    record = visit.member.record
    if record.state in ("asking", "leaving"):
        return Moved("/wait")
    if _uses_hosts_screen(visit):
        request = open_request(visit.member.folder, record)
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
        return await _ask_host(visit)
    visit.member.note_words_shown()
    return await explain_words(visit, words.words_of(visit.member.identity()))


async def _ask_host(visit: SiteVisit) -> Answer:
    if visit.member.record.state in ("active", "left"):
        directory = visit.host.service.home.directory
        request = await asyncio.to_thread(new_request, directory, visit.signed_in.device.id)
        # The host's terminal shows the words without a running peer, which could note it.
        visit.member.change(words_request=request, has_seen_words=True)
    return Moved("/account/words")


async def ask_for_words(visit: SiteVisit) -> Answer:
    """Ask for three words; after an error, for the same ones."""
    if _uses_hosts_screen(visit):
        return Moved("/account/words")
    asked = list(words.answers_in(visit.form))
    places = asked if len(asked) == words.ASKED_COUNT else words.draw_places()
    return visit.show("words_check", places=places)


async def check_words(visit: SiteVisit) -> Answer:
    """Note that the member has the words."""
    if _uses_hosts_screen(visit):
        return Moved("/account/words")
    words.check_answers(visit.member.identity(), words.answers_in(visit.form))
    visit.member.note_words()
    return Moved("/wait" if visit.member.record.state == "left" else "/account")


async def explain_move_out(visit: SiteVisit) -> Answer:
    """Say what moving out does."""
    record = visit.member.record
    if record.state != "active":
        return Moved("/wait")
    return visit.show("move_out", record=record, words_from_s=visit.signed_in.words_from_s)


async def move_out(visit: SiteVisit) -> Answer:
    """Stop the peer for good. The form names the member, as a page may be a former user's."""
    if visit.signed_in.words_from_s is not None:
        return await explain_move_out(visit)
    if visit.form.get("sure") != visit.member.record.feed:
        raise ApiError("usage", N_("Tick the box to confirm."))
    visit.member.move_out()
    return Moved("/wait")


async def send_backup(visit: SiteVisit) -> Answer:
    """Send the encrypted backup of somebody who has left."""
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
