"""Which circle an invitation is for, and who else can read that circle. Thread-safe.

It is the inviter's circle that has the invitation's text as its name. Otherwise it is the circle
that the group was made for, if there is one.

These circles are read from a preview before the owner has joined their group. So ``peer.circles``
lacks them, and has no ``Community`` for them.
"""

from collections.abc import Collection, Iterator, Sequence

from lichen.apps.groups.circles import NAMING_OFFSET, made_for, name_of
from lichen.apps.groups.content import parse_added, parse_name
from lichen.apps.groups.preview import statements_of
from lichen.feed.boxes.groups import AddMember, parse_group_content
from lichen.feed.boxes.hidden import Hidden
from lichen.feed.circles import MEMBER, NAME_CHARACTERS_MAX, is_founding, read_circle
from lichen.sdk import Circle, FeedId, Invitation, MsgId, Peer, Statement, clean_line, is_msg_id

CIRCLES_MAX = 20
"""The circles of a group that are read before its invitation is accepted."""
PREVIEWS_MAX = 10
"""The invitations in a list whose circles are looked for."""


class InvitedCircle(Hidden, frozen=True):
    """The circle of an invitation. ``id`` is None while its first message is missing."""

    id: MsgId | None
    name: str
    others: tuple[FeedId, ...]
    """Who is known to have the group's key for another reason than this circle."""
    earlier_names: tuple[str, ...] = ()


class _Evidence(Hidden, frozen=True):
    group: str
    creator: FeedId
    inviter: FeedId
    text: str
    statements: Sequence[Statement]
    circles: Sequence[Circle]
    own_circle: Circle | None

    def additions(self) -> Iterator[tuple[FeedId, Statement]]:
        for each in self.statements:
            for feed in parse_added({**each.content}, self.group):
                yield feed, each


def invited_circle(peer: Peer, message: MsgId) -> InvitedCircle | None:
    """Return the circle of the invitation in a message; None if it is for a plain group."""
    found = _gather(peer, message)
    if found is None:
        return None
    named = [e for e in found.circles if e.has_joined(found.inviter) and found.text in _names([e])]
    if not named and (missing := _missing(found, peer.id)):
        return missing
    first = named[0] if named else found.own_circle
    if first is None:
        return None
    circle = _followed_by_inviter(first, found.circles, found.inviter)
    # The first key does not open a renaming after a change of the key.
    newer_name = _line(found.text) if circle.removals.keys and not named else ""
    others = _other_readers(found, circle) - {peer.id}
    names = sorted(_names([first, circle]))
    return InvitedCircle(circle.id, newer_name or name_of(circle), (*sorted(others),), (*names,))


def _followed_by_inviter(circle: Circle, circles: Sequence[Circle], inviter: FeedId) -> Circle:
    """Follow the continuations of a circle that a deputy has founded, or the inviter has joined."""
    while True:
        joined = (new for new in circles if new.continues == circle.id and new.has_joined(inviter))
        new = circle.continuation(circles, inviter)
        if new is None or not new.has_joined(inviter):
            new = next(joined, new)
        if new is None:
            return circle
        circle = new


def invited_circles(peer: Peer, invitations: Sequence[Invitation]) -> list[InvitedCircle | None]:
    """Return ``invited_circle`` for the first of these invitations, and None for the others."""
    return [
        invited_circle(peer, each.message) if index < PREVIEWS_MAX else None
        for index, each in enumerate(invitations)
    ]


def _gather(peer: Peer, message: MsgId) -> _Evidence | None:
    opened = peer.private.get(message)
    offer = parse_group_content(opened.content) if opened else None
    if not (opened and isinstance(offer, AddMember) and (root := peer.log.get(offer.group.root))):
        return None
    group = offer.group.id
    inviter = opened.stored.author
    statements = statements_of(peer, offer.group, inviter)
    foundings = [*filter(is_founding, statements)][:CIRCLES_MAX]
    previewed = (read_circle(each.key, statements) for each in foundings)
    circles = [*{e.id: e for e in (*previewed, *peer.circles.in_group(group)) if e}.values()]
    place = root.author, root.sequence + NAMING_OFFSET
    naming = next((e.content for e in statements if (e.author, e.sequence) == place), {})
    own = made_for(circles, root.author, parse_name({**naming}, group) or "")
    return _Evidence(group, root.author, inviter, offer.text or "", statements, circles, own)


def _missing(found: _Evidence, own: FeedId) -> InvitedCircle | None:
    """Return a circle that only the inviter's request to join it tells of."""
    requests = {
        key: each.content
        for each in found.statements
        if (each.author, each.type) == (found.inviter, MEMBER) and "joined" in each.content
        if is_msg_id(key := each.content.get("circle"))
    }
    known = {each.id for each in found.circles}
    founders = [e.get("founder") for key, e in requests.items() if e["joined"] and key not in known]
    if not founders or not found.text or found.text != _line(found.text):
        return None
    if found.creator in founders and not known:
        return InvitedCircle(None, found.text, ())
    if any(parse_name({**each.content}, found.group) == found.text for each in found.statements):
        return None
    readers = {feed for feed, _each in found.additions() if feed not in founders}
    invited = {feed for feed, each in found.additions() if _text(each) == found.text}
    return InvitedCircle(None, found.text, (*sorted(readers - invited - {own, found.inviter}),))


def _other_readers(found: _Evidence, circle: Circle) -> set[FeedId]:
    by_id = {each.id: each for each in found.circles}
    lineage = [circle]
    while (key := lineage[-1].continues) and key in by_id:
        lineage.append(by_id[key])
    names = _names(lineage)
    founding = lineage[-1].minutes[0].statement
    other_names = _names(found.circles) - names
    has_own_group = lineage[-1] is found.own_circle

    def is_for_circle(addition: Statement) -> bool:
        if addition.author == founding.author and addition.sequence < founding.sequence:
            return False
        return _text(addition) not in other_names if has_own_group else _text(addition) in names

    readers = {feed for feed, _each in found.additions()}
    invited = {feed for feed, each in found.additions() if is_for_circle(each)}
    members = [each.ever_members for each in lineage] if has_own_group else [circle.members]
    return readers.difference(invited, *members)


def _names(circles: Collection[Circle]) -> set[str]:
    names = {entry.state.name for each in circles for entry in each.minutes}
    return {clean_line(name, NAME_CHARACTERS_MAX) for name in names} - {""}


def _text(addition: Statement) -> str:
    text = addition.content.get("text")
    return text if isinstance(text, str) else ""


def _line(text: str) -> str:
    return clean_line(text.partition("\n")[0], NAME_CHARACTERS_MAX)
