"""The pages on which a hosted member waits: for admission, for their peer, or to publish again.

The host runs the member's peer. While that serves no pages, the router shows ``/wait`` instead,
with one of the stages of ``stage_of``.

``/publishing`` is for a member whose key signs nothing, because it may have been used elsewhere or
its newest messages may be missing, as after a restore or a change of host. Signing then could fork
their feed. So they first check and confirm their newest message.

A page that waits has a *version*. Its script asks ``/wait/version``, which holds the request until
the version differs or some seconds have passed. The script reloads the page once it differs.
"""

import asyncio
from contextlib import suppress
from urllib.parse import urlsplit

import msgspec

from lichen.features.hosting import limits
from lichen.features.hosting.site.visit import SitePage, SiteVisit
from lichen.features.invites.posters.helper import Helper
from lichen.features.recovery.progress import newest_own, read_identity_status
from lichen.features.recovery.unheard import read_unheard
from lichen.feed.hosts import latest
from lichen.node.errors import ApiError
from lichen.node.interface.page import Answer, Moved, Sent, digest_of
from lichen.node.invites.pending_circles import STATES
from lichen.node.private.drafts import browser_key_of
from lichen.node.runtime.keyring import Keyring
from lichen.node.tasks import wait_at_most
from lichen.web.catch_up import describe_progress
from lichen.words import N_

LOOK_S = 1.0
"""How often a held request looks at the version, since arriving messages change no record."""


def stage_of(visit: SiteVisit) -> str:
    """Return what the member waits for, or ``ready``.

    left       they have moved out or were removed, and their peer never runs again
    stopped    their peer should run, but has failed
    leaving    their peer hands its last messages to the host's
    ended      the host's announced end of hosting has come
    asking     their request to join a circle is waiting, or was refused
    starting   their peer is opening, or fetches the messages of the circle that admitted them
    """
    member = visit.member
    record = visit.member.record
    if record.state == "left":
        return "left"
    if member.fault is not None and member.should_run:
        return "stopped"
    if record.state == "leaving":
        return "leaving"
    if visit.host.has_ended():
        return "ended"
    if record.ask is not None and record.ask.state != "admitted":
        return "asking"
    return "starting" if member.service is None or member.is_entering else "ready"


async def version_of(visit: SiteVisit) -> str:
    """Return a text that changes when a waiting page is out of date. It is only compared."""
    member = visit.member
    ask = visit.member.record.ask
    parts = [stage_of(visit), ask.state if ask and ask.state != "admitted" else ""]
    if visit.onward:  # the host has got a public address, to which the page then leads
        parts.append("onward")
    # The page that asks for confirmation shows the newest own message, and whether more are due.
    if member.record.is_unconfirmed and (service := member.service):
        parts += [str(service.store.log.received(member.record.feed)), str(member.is_behind())]
    if obstacle := await member.awaited():
        parts.append(digest_of(str(obstacle.message)))
    if member.record.was_left_alone:
        parts.append("alone")
    if visit.signed_in.device.id in member.record.moved_from:  # the request is in another browser
        parts.append("moved")
    return "-".join(parts)


async def show_wait(visit: SiteVisit) -> Answer:
    """Say what the member waits for. After moving out, offer words and backup."""
    # The version is read first, so that a change during this function makes the page reload.
    version = await version_of(visit)
    stage = stage_of(visit)
    record = visit.member.record
    if stage == "ready":
        return Moved("/")
    if stage == "left":
        return await _show_left(visit)
    data: dict[str, object] = {}
    if stage == "asking" and (ask := record.ask) is not None:
        # ``STATES`` names the first two states by whom the request waits for: a helper ("door"),
        # who forwards it, or the steward.
        state = {"new": "door", "waiting": "steward"}.get(ask.state, ask.state)
        was_removed = Helper.of(visit.host.service).was_removed
        # A key that the steward has removed is answered with "declined" too.
        if state == "declined" and await asyncio.to_thread(was_removed, ask.circle, record.feed):
            state = "removed"
        data = {"sentence": STATES[state], "poster": await _poster_path(visit, ask.circle)}
        # The steward has admitted them after a refusal, and the host has become full meanwhile.
        if visit.member.lacks_seat:
            host = visit.host.name
            data["sentence"] = N_("{host}'s computer has no room for more people.", host=host)
    if stage == "starting" and visit.member.is_entering:
        data["progress"] = describe_progress(visit.member.progress, visit.words)
    data["refreshes"] = stage == "starting" and visit.request.method == "GET"
    data["member"] = visit.member.folder.name
    return visit.show("wait", 200, stage=stage, record=record, version=version, **data)


async def _show_left(visit: SiteVisit) -> Answer:
    """Offer a former member their words and backup, and show what their browser has not sent.

    The browser's outbox is encrypted with a key that is derived from the member's. No peer runs
    that could give it, so this page has it, and must not be cached.
    """
    record = visit.member.record
    try:
        identity = await asyncio.to_thread(visit.member.identity)
        browser_key = browser_key_of(Keyring(identity, b"")).hex()
    except ApiError:  # the browser can still count what it has not sent
        browser_key = ""
    visit.headers["cache-control"] = "no-store"
    return visit.show(
        "left",
        record=record,
        last_s=visit.host.roster.written_s(record.feed, record.last_sequence),
        words_from_s=visit.signed_in.words_from_s,
        former_key=browser_key,
    )


async def _poster_path(visit: SiteVisit, circle_id: str) -> str:
    """Return the path of the poster with which the member has asked, to edit the request.

    Return "" if that poster has expired, was replaced, or no longer leads to this host.
    """
    ask = visit.member.record.ask
    host_id = visit.host.service.keyring.id
    for circle in await visit.host.admission.agreed():
        if ask and circle.id == circle_id and circle.hosts[host_id].poster == ask.request.poster:
            return urlsplit(circle.hosts[host_id].link).path
    return ""


async def send_version(visit: SiteVisit) -> Answer:
    """Send the version as soon as it differs from the query's ``seen``, or after ``HOLD_S``."""
    with suppress(TimeoutError):
        async with asyncio.timeout(limits.HOLD_S):
            while await version_of(visit) == visit.query.get("seen"):
                if await visit.request.is_disconnected():  # also when the site closes
                    break
                await wait_at_most(LOOK_S, visit.member.next_change().wait())
    return Sent((await version_of(visit)).encode(), "text/plain")


async def send_progress(visit: SiteVisit) -> Answer:
    """Send how far a newcomer's peer is with their circle's messages; null once it has them."""
    member = visit.member
    progress = describe_progress(member.progress, visit.words) if member.is_entering else None
    return Sent(msgspec.json.encode(progress), "application/json")


async def show_newest(visit: SiteVisit) -> Answer:
    """Show what has to happen before the member can publish, or go to Home if nothing has to.

    held         something is due at the host first, such as an answer of its owner
    used_words   the host was only away, so it is enough to ask if the key was used elsewhere
    confirm      the newest own message, to confirm; or the news that the feed has forked
    """
    member = visit.member
    version = await version_of(visit)
    obstacle = await member.awaited()
    if (service := member.service) is None:
        return Moved("/wait")
    is_forked = service.store.pause is not None and service.store.pause.reason == "fork"
    # A fork is final, so there is no use in waiting for the host.
    if obstacle is not None and not is_forked:
        return visit.show("held", obstacle=obstacle, version=version)
    if not (member.record.is_unconfirmed or service.shell.is_guarded or is_forked):
        is_asked = member.record.was_left_alone
        return visit.show("used_words", version=version) if is_asked else Moved("/")
    is_behind = member.is_behind()
    await read_identity_status(service)  # waits for the views, and asks for the member's own files
    return visit.show(
        "confirm",
        newest=newest_own(service.peer_for(""), decrypts=True),
        is_behind=is_behind,
        is_forked=is_forked,
        is_used_elsewhere=member.record.is_used_elsewhere or await _names_other_host(visit),
        has_used_words="elsewhere" in visit.query,
        # The computers of the member's circles that may have later messages, and have not been
        # compared.
        unheard=await read_unheard(service),
        version=version,
    )


async def _names_other_host(visit: SiteVisit) -> bool:
    """Return whether the member last told a circle of another host, or of having none."""
    host = visit.host.service
    circles = await asyncio.to_thread(host.peer_for("").circles.joined)
    introduction = latest(circle.introductions for circle in circles).get(visit.member.record.feed)
    return introduction is not None and introduction.host != host.keyring.id


async def confirm_newest(visit: SiteVisit) -> Answer:
    """Allow publishing, if the message that the member has seen (``last``) is still the newest."""
    if (service := visit.member.service) is None:
        return Moved("/wait")
    newest = newest_own(service.peer_for(""))
    if visit.form.get("last") != (newest.key if newest else ""):
        raise ApiError("refused", N_("A newer message of yours has arrived. Check it."))
    if "sure" not in visit.form:
        raise ApiError("usage", N_("Tick the box to confirm."))
    await visit.member.confirm()
    return Moved("/")


async def answer_absence(visit: SiteVisit) -> Answer:
    """Take a member's answer to whether they used their words elsewhere while the host was away.

    After yes, they have to confirm their newest message too.
    """
    answer = visit.form.get("answer")
    if answer not in ("yes", "no"):
        raise ApiError("usage", N_("This form could not be read."))
    await visit.member.answer_absence(has_used_words=answer == "yes")
    return Moved("/publishing?elsewhere" if answer == "yes" else "/publishing")


PAGES = (
    SitePage("/wait", show_wait),
    SitePage("/wait/version", send_version),
    SitePage("/wait/progress", send_progress),
    SitePage("/publishing", show_newest, confirm_newest),
    SitePage("/publishing/words", show_newest, answer_absence),
)
