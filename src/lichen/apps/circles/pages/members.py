"""Founding a circle, and the forms for its members and its steward.

``circle_routes`` has the paths. The functions of ``membership`` check who may do what, and raise
ApiError. The *owner* is the person who uses this peer. A private circle lives in a *group*, which
has its key and its chat.

The *steward* admits and removes members, and can hand the circle over to an *heir*. Removal *for
good* also changes the key. A new circle can *continue* an old one: if the *deputy* starts it, the
members follow automatically, and if another member does, each decides. A *delegate* holds their
circle's *seat* in a wider circle. A *poster* is a reusable link for asking to join.
"""

import asyncio
from collections.abc import Sequence
from unicodedata import normalize

from msgspec.structs import replace

from lichen.appkit.successors import old_identities
from lichen.apps.circles import api
from lichen.apps.circles.membership import actions, delegation, deputies, invitations, pins, results
from lichen.apps.circles.membership.blocks import blocked_members
from lichen.apps.circles.membership.stewardship import continued_circles
from lichen.apps.circles.pages import departure
from lichen.apps.circles.pages.frame import circle_at, percent_in, report_warnings, shown_page
from lichen.apps.circles.paths import circle_path
from lichen.feed.message import FeedId
from lichen.feed.uris import to_uri
from lichen.sdk import BLOCKS, ApiError, Circle, Peer, network_of
from lichen.sdk.web import Answer, Moved, Visit, chosen_in, feed_at, message_in
from lichen.words import N_, Phrase

PEOPLE_MAX = 500
"""The most people that a form offers."""


async def create(visit: Visit) -> Answer:
    """Show the form for a new circle, or found it. It may continue one, or live in a group.

    The field ``readers`` is "public", "private" for a new group, or "same" for the group of the
    continued circle. ``group`` is sent by the menu of an existing group's chat.
    """
    peer = visit.peer
    form = visit.form
    error = None
    continued_id = form.get("continues") or message_in(visit.query.get("continues", ""))
    old = await peer.circles.find(continued_id) if continued_id else None
    group = form.get("group") or None
    if form.get("act") == "create":
        is_private = form.get("readers") != "public"
        group = old.group if old and form.get("readers") == "same" else group
        # People are invited only into a new group. An existing one has its readers already.
        people = chosen_in(form) if is_private and not group else []
        request = api.Create(
            name=form.get("name", ""),
            private=is_private,
            group=group,
            people=[*people],
            continues=continued_id,
        )
        try:
            return Moved(circle_path((await actions.create(peer, request)).id))
        except ApiError as refusal:
            error = refusal
    offered = [] if group else await asyncio.to_thread(_invitable, peer, old)
    # If somebody was removed for good but still has the key, it is clear who should come along.
    suggested = old.remaining() if old and old.removals.still_reading else []
    data = {
        "old": results.circle_summary(peer, old) if old else None,
        "group": form.get("group"),
        "typed": {"name": results.name_of(old), "readers": "private", **form},
        "offered": await by_name(peer, offered),
        # The form marks these keys, whose owners have a newer one.
        "old_identities": sorted(await asyncio.to_thread(old_identities, peer, offered)),
        "chosen": chosen_in(form) if error else suggested,
        "fault": error,
    }
    return await shown_page(visit, "new", data, offered, 400 if error else 200)


async def act(visit: Visit) -> Answer:
    """Perform the action that the button ``act`` of a form names, and go on to a fitting page.

    An action about other people leads to the members and minutes, and any other to the circle.
    """
    peer = visit.peer
    form = visit.form
    circle_id = (await circle_at(visit)).id
    people: list[str] = [*chosen_in(form)]
    subpage = "/minutes"
    match form.get("act"):
        case "join":
            subpage = ""
            await actions.join(peer, api.Join(circle_id, form.get("seat") or None))
        case "leave":
            subpage = ""
            await actions.leave(peer, api.Leave(circle_id))
        case "change":
            subpage = ""
            quorum = percent_in(form)
            await actions.change(
                peer, api.Change(circle_id, form.get("name"), form.get("rule"), quorum)
            )
        case "admit":
            # ``as-new`` confirms that somebody who may be a member under another key is another
            # person.
            await actions.admit(peer, api.Admit(circle_id, people, as_new="as-new" in form))
        case "remove":
            await actions.remove(peer, api.Remove(circle_id, people))
        case "unseat":
            await actions.unseat(peer, api.Unseat(circle_id, people))
        case "hand-over":
            # Joining the list gives a valid id only if exactly one person is chosen.
            await actions.hand_over(peer, api.HandOver(circle_id, "".join(people)))
        case "invite":
            subpage = "/minutes?invited"
            await actions.invite(peer, api.Invite(circle_id, people))
        case "unpin":
            subpage = ""
            await pins.unpin(peer, api.Unpin(circle_id))
        case _:
            raise ApiError("usage", N_("This form could not be read."))
    return Moved(circle_path(circle_id) + subpage)


async def leave_for_good(visit: Visit) -> Answer:
    """Leave a circle and its chat, or return to the form, which says what prevents that."""
    circle = await circle_at(visit)
    has_left = await departure.leave_for_good(visit, circle)
    return Moved("/circles" if has_left else f"{circle_path(circle.id)}/settings?leave")


async def name_deputy(visit: Visit) -> Answer:
    """Make the chosen member the deputy, or nobody if none is chosen."""
    circle_id = (await circle_at(visit)).id
    deputy = next(iter(chosen_in(visit.form)), None)
    await deputies.name_deputy(visit.peer, api.NameDeputy(circle_id, deputy))
    return Moved(f"{circle_path(circle_id)}/minutes")


async def show_continue(visit: Visit) -> Answer:
    """Say what continuing a circle does, and ask its deputy to confirm."""
    circle = await deputies.deputised(visit.peer, (await circle_at(visit)).id)
    data = {
        "details": results.circle_summary(visit.peer, circle),
        # The note says that a continuation cannot get a new key, and so cannot shut anybody out.
        "warnings": [api.Note("continued")] if circle.group else [],
    }
    return await shown_page(visit, "continue", data)


async def continue_circle(visit: Visit) -> Answer:
    """Continue a circle as its deputy, and go to the new one."""
    request = api.Continue((await circle_at(visit)).id)
    return Moved(circle_path((await deputies.continue_circle(visit.peer, request)).id))


async def show_settings(visit: Visit) -> Answer:
    """Show the name and rules, and the forms to take a seat, to continue and to leave."""
    peer = visit.peer
    circle = await circle_at(visit)
    # The owner's other circles, for which the owner could ask for a seat in this one.
    offered = await asyncio.to_thread(delegation.seat_candidates, peer, circle)
    children = [results.circle_summary(peer, child) for child in offered]
    # This is false once the owner can no longer write there, as after leaving its group.
    is_open = await asyncio.to_thread(peer.circles.is_open, circle)
    has_chat = await departure.has_own_chat(visit, circle)
    data = {
        "details": await asyncio.to_thread(results.circle_details, peer, circle),
        "children": children if is_open else [],
        "warnings": await report_warnings(peer, circle, peer.id),
        "has_chat": has_chat,
        "unsettled": await departure.unsettled(peer, circle) if has_chat else [],
        "hosting": departure.host_warnings(peer, circle, has_chat=has_chat),
        "must_hand_over": departure.must_hand_over(peer, circle),
        "is_leaving": "leave" in visit.query,
        # Present and former members can, unless they were removed for good.
        "can_continue": peer.id in circle.ever_members - circle.removals.excluded,
        "is_deputy": circle.deputy == peer.id and circle.has_joined(peer.id),
    }
    return await shown_page(visit, "settings", data, [peer.id])


async def show_invite(visit: Visit) -> Answer:
    """Show how to invite people: with a poster, with a link, or directly."""
    peer = visit.peer
    circle = await circle_at(visit)
    # This raises ApiError if a newcomer could not see the circle without keys from its steward.
    await asyncio.to_thread(peer.circles.check_inviter, circle)

    def read() -> dict[FeedId, Phrase | None]:
        """Return the people who might be invited, each with a reason against it or None."""
        if circle.group is None:
            return {}  # a direct invitation sends a key, which a public circle does not have
        old = next(iter(continued_circles(peer, circle)), None)
        # The members of a continued circle cannot see a new group until they are invited.
        is_new_group = old is not None and old.group != circle.group
        known = _invitable(peer, old if is_new_group else None)
        others = (feed for feed in known if feed not in circle.members)
        return {feed: invitations.why_not_invite(peer, circle, feed) for feed in others}

    reasons = await asyncio.to_thread(read)
    data = {
        "details": results.circle_summary(peer, circle),
        "uri": to_uri(circle.id),
        "invited": await asyncio.to_thread(invitations.invited_to, peer, circle),
        "offered": await by_name(peer, [feed for feed in reasons if not reasons[feed]]),
        "old_identities": sorted(await asyncio.to_thread(old_identities, peer, reasons)),
        "reasons": {feed: reason for feed, reason in reasons.items() if reason},
    }
    page = await shown_page(visit, "invite", data, reasons)
    # The open invitation on the local network is left out of the JSON that scripts can fetch.
    return replace(page, template_only={"invitation": peer.own_invitation(circle.id)})


async def show_member(visit: Visit) -> Answer:
    """Explain what handing over to a member and removing one mean, with a button for each."""
    circle = await circle_at(visit)
    feed = feed_at(visit)
    if feed not in circle.members:
        return Moved(f"{circle_path(circle.id)}/minutes")
    details = await asyncio.to_thread(results.circle_details, visit.peer, circle)
    continuations = (await asyncio.to_thread(visit.peer.circles.community, circle)).after(circle)
    # The heir's Lichen may be too old to show the requests that people make with the poster.
    heir_warnings = [api.Note("old-heir", [feed])] if feed in details.without_posters else []
    # A steward's public block cuts those members off from the circle.
    if blocked := blocked_members(visit.peer, circle, feed):
        heir_warnings.append(api.Note("heir-blocks", blocked))
    data = {
        "details": details,
        "new_circle": continuations[-1].id if continuations else None,
        # This member is the deputy who has continued the circle.
        "has_continued": bool(continuations) and feed == continuations[0].founder,
        "feed": feed,
        "heir_warnings": heir_warnings,
        "warnings": await report_warnings(visit.peer, circle, feed),
        "is_delegate": feed in circle.seats,
        "is_deputy": feed == circle.deputy,
    }
    return await shown_page(visit, "member", data, [feed, *blocked])


async def by_name(peer: Peer, feeds: Sequence[FeedId]) -> list[FeedId]:
    """Sort people by name, and put those without one last."""
    faces = await peer.faces(feeds, is_private=True)
    # NFKD splits off accents, so that "É" sorts beside "E".
    names = {feed: normalize("NFKD", faces[feed].name or "").casefold() for feed in feeds}
    return sorted(feeds, key=lambda feed: (not names[feed], names[feed]))


def _invitable(peer: Peer, old: Circle | None) -> list[FeedId]:
    """Return the members of a continued circle, or else the people whom the owner knows.

    The owner and blocked people are left out.
    """
    follows = network_of(peer, peer.id).follows
    people = old.members if old else sorted({*follows, *peer.known()})
    invitable = [feed for feed in people if feed != peer.id and peer.relation(feed) != BLOCKS]
    return invitable[:PEOPLE_MAX]
