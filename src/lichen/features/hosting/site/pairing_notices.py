"""Tells a member's browsers that another one was added.

Each browser puts the notice away for itself. It outlasts the added session, so a thief can hide it
neither by dismissing it nor by signing out.
"""

import time

from msgspec.structs import replace

from lichen.features.hosting import limits
from lichen.features.hosting.member import Member
from lichen.features.hosting.records import AddedBrowser
from lichen.words import N_


def announce(member: Member, name: str, session: str) -> None:
    """Notify every browser but the added one, whose session has this id. Raises ApiError."""
    earlier = [each for each in _recent(member) if each.session != session]
    added = [*earlier, AddedBrowser(session, name, time.time())][-limits.ADDED_NOTICES_MAX :]
    member.change(added_browsers=tuple(_seen_by(each, session) for each in added))
    if member.service is not None:
        sentence = N_("A phone or browser was added to your account.")
        member.service.peer_for("").push.announce(sentence, "/account#sessions", f"added-{session}")


def unseen(member: Member, cookie: str) -> list[AddedBrowser]:
    """Return the notices for the browser with a cookie."""
    return [each for each in _recent(member) if member.sessions.id_of(cookie) not in each.seen_by]


def dismiss(member: Member, session: str, added: str) -> None:
    """Show a session no more notice of the session ``added``. Raises ApiError."""
    kept = (_seen_by(each, session) if each.session == added else each for each in _recent(member))
    member.change(added_browsers=tuple(kept))


def _recent(member: Member) -> list[AddedBrowser]:
    oldest_s = time.time() - limits.ADDED_NOTICE_S
    return [each for each in member.record.added_browsers if each.at_s > oldest_s]


def _seen_by(added: AddedBrowser, session: str) -> AddedBrowser:
    return replace(added, seen_by=(*added.seen_by, session)[-limits.SESSIONS_MAX :])
