"""Tells a hosted member's browsers that another one has signed in, in case it is a thief's.

A notice is an ``AddedBrowser`` in the member's record, and names the added session by its id. It is
shown for ``ADDED_NOTICE_S``, to every browser whose session is not in its ``seen_by``.

Each browser dismisses the notice only for itself, and for sessions that begin later. The notice
outlasts the added session. So a thief can hide it from the member's browsers neither by dismissing
it nor by signing out.

A browser can have two sessions, at the host's Wi-Fi address and at the public one. What it has
dismissed at one counts at both.
"""

import time

from msgspec.structs import replace

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.features.hosting.records import AddedBrowser
from lichen.features.hosting.site.sessions import sessions_of_browser
from lichen.words import N_

ADDED = N_("A phone or browser was added to your account.")


def announce(
    member: Member,
    browser_name: str,
    session_id: str,
    *,
    is_paired: bool = True,
    has_words: bool = False,
) -> None:
    """Notify every browser but the added one, whose session has ``session_id``. Raises ApiError.

    ``is_paired`` says that it was added with a code from a signed-in browser, so it is spared the
    earlier notices. One that used a link or the recovery words may replace a lost phone, so it gets
    them. ``has_words`` says that it used the words, and so can sign in again after any sign-out.
    """
    earlier = [notice for notice in _recent_notices(member) if notice.session != session_id]
    if is_paired:
        earlier = [_marked_as_seen(notice, session_id) for notice in earlier]
    added = _marked_as_seen(
        AddedBrowser(session_id, browser_name, time.time(), has_words=has_words), session_id
    )
    member.change(added_browsers=(*earlier, added)[-limits.ADDED_NOTICES_MAX :])
    if member.service is not None:
        member.service.peer_for("").push.announce(ADDED, "/account#sessions", f"added-{session_id}")


def unseen(member: Member, session_id: str) -> dict[AddedBrowser, bool]:
    """Return the notices to show to a session, each with whether its browser is still signed in."""
    notices = [
        notice for notice in _recent_notices(member) if not _has_seen(member, session_id, notice)
    ]
    if not notices:
        return {}
    began_s = {device.id: device.paired_at for device in member.sessions.all()}
    return {
        notice: notice.session in began_s
        for notice in notices
        # A session that began after the first dismissal does not get the notice.
        if notice.dismissed_s is None or began_s.get(session_id, 0) < notice.dismissed_s
    }


def dismiss(member: Member, session_id: str, added_ids: str) -> None:
    """Dismiss, for one session, the notices about some added sessions. Raises ApiError.

    ``added_ids`` has their ids, separated by spaces. The added browser has seen its own notice from
    the start, so it cannot set ``dismissed_s`` and hide the notice from later sessions.
    """
    notices = []
    for notice in _recent_notices(member):
        if notice.session in added_ids.split() and not _has_seen(member, session_id, notice):
            dismissed_s = notice.dismissed_s or time.time()
            notices.append(replace(_marked_as_seen(notice, session_id), dismissed_s=dismissed_s))
        else:
            notices.append(notice)
    member.change(added_browsers=tuple(notices))


def carried_notices(member: Member, old_id: str, new_id: str) -> tuple[AddedBrowser, ...]:
    """Return the notices as they are once a browser has a new session in place of an old one.

    The new session has seen what the old one has, and a notice about the old one names the new one.
    The caller saves them.
    """
    notices = (
        _marked_as_seen(notice, new_id) if old_id in notice.seen_by else notice
        for notice in _recent_notices(member)
    )
    return tuple(
        replace(notice, session=new_id) if notice.session == old_id else notice
        for notice in notices
    )


def _has_seen(member: Member, session_id: str, notice: AddedBrowser) -> bool:
    return not sessions_of_browser(member, session_id).isdisjoint(notice.seen_by)


def _recent_notices(member: Member) -> list[AddedBrowser]:
    oldest_s = time.time() - limits.ADDED_NOTICE_S
    return [notice for notice in member.record.added_browsers if notice.at_s > oldest_s]


def _marked_as_seen(notice: AddedBrowser, session_id: str) -> AddedBrowser:
    return replace(notice, seen_by=(*notice.seen_by, session_id)[-limits.SESSIONS_MAX :])
