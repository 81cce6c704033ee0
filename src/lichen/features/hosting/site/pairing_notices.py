"""Tells a member's browsers that another one was added.

Each browser puts the notice away for itself, at every address, and for later sessions. It
outlasts the added session, so a thief can hide it neither by dismissing it nor by signing out.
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
    member: Member, name: str, session: str, *, is_paired: bool = True, has_words: bool = False
) -> None:
    """Notify every browser but the added one, whose session has this id. Raises ApiError.

    One that was not paired may replace a lost phone, so it still gets the earlier notices.
    """
    earlier = [each for each in _recent(member) if each.session != session]
    if is_paired:
        earlier = [_seen_by(each, session) for each in earlier]
    added = _seen_by(AddedBrowser(session, name, time.time(), has_words=has_words), session)
    member.change(added_browsers=(*earlier, added)[-limits.ADDED_NOTICES_MAX :])
    if member.service is not None:
        member.service.peer_for("").push.announce(ADDED, "/account#sessions", f"added-{session}")


def unseen(member: Member, session: str) -> dict[AddedBrowser, bool]:
    """Return the notices for a session's id, and whether each added browser is signed in."""
    untold = [each for each in _recent(member) if not _has_seen(member, session, each)]
    began_s = {each.id: each.paired_at for each in member.sessions.all()} if untold else {}
    return {
        each: each.session in began_s
        for each in untold
        if each.dismissed_s is None or began_s.get(session, 0) < each.dismissed_s
    }


def dismiss(member: Member, session: str, added: str) -> None:
    """Put away the notices of the sessions in ``added``, separated by spaces. Raises ApiError."""
    kept = (
        replace(_seen_by(each, session), dismissed_s=each.dismissed_s or time.time())
        if each.session in added.split() and not _has_seen(member, session, each)
        else each
        for each in _recent(member)
    )
    member.change(added_browsers=tuple(kept))


def carried_notices(member: Member, old: str, new: str) -> tuple[AddedBrowser, ...]:
    """Return the notices as they are once a browser has a new session in place of an old one."""
    seen = (_seen_by(each, new) if old in each.seen_by else each for each in _recent(member))
    return tuple(replace(each, session=new) if each.session == old else each for each in seen)


def _has_seen(member: Member, session: str, added: AddedBrowser) -> bool:
    return not sessions_of_browser(member, session).isdisjoint(added.seen_by)


def _recent(member: Member) -> list[AddedBrowser]:
    oldest_s = time.time() - limits.ADDED_NOTICE_S
    return [each for each in member.record.added_browsers if each.at_s > oldest_s]


def _seen_by(added: AddedBrowser, session: str) -> AddedBrowser:
    return replace(added, seen_by=(*added.seen_by, session)[-limits.SESSIONS_MAX :])
