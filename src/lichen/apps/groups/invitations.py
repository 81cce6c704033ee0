"""Works out which circle an invitation is for, and who else can read that circle. Thread-safe.

A private *circle* lives in a *group*, whose members share one key, and a group can hold several
circles. An invitation is a ``group/add-member`` message with that key and a text. It names no
circle, but Lichen sends the circle's name as the text. So the invitation is taken to be for:

1. a circle that the inviter has joined, and that has or had the text as its name;
2. else a circle that the inviter has asked to join, and that has not arrived here;
3. else the circle that the group was made for (see ``circles.made_for``);
4. else no circle: the group is a plain one.

A *continuation*, a new circle that takes an old one's place, is offered instead of the old one.
Everybody with the group's key can read all its circles, so the owner is warned of those who got the
key for another reason.

The pages and ``consents.py`` ask this before the owner has joined the group. The circles are
therefore read from ``preview.py``, which may miss messages. Until then ``peer.circles`` lacks them,
and has no ``Community`` that would follow their continuations.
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
"""The most circles of a group that are read from its preview."""
PREVIEWS_MAX = 10
"""How many invitations of a list are examined. Each can mean decrypting thousands of messages."""


class InvitedCircle(Hidden, frozen=True):
    """The circle that an invitation is for. ``Hidden`` keeps its fields out of logs."""

    id: MsgId | None
    """None while the circle's first message has not arrived."""
    name: str
    others: tuple[FeedId, ...]
    """Who is known to have the group's key for another reason than this circle."""
    earlier_names: tuple[str, ...] = ()
    """All names that the circle has had, and those of the earlier one that the invitation matched.

    The owner's consent to join holds if it was given under any of them.
    """


class _Evidence(Hidden, frozen=True):
    """An invitation, and what the stored messages tell about its group."""

    group: str
    creator: FeedId
    inviter: FeedId
    text: str
    """The invitation's text."""
    statements: Sequence[Statement]
    """The group's decrypted messages about names, members and circles."""
    circles: Sequence[Circle]
    own_circle: Circle | None
    """The circle that the group was made for, if any."""

    def additions(self) -> Iterator[tuple[FeedId, Statement]]:
        """Yield each person who was added to the group, with the message that added them."""
        for statement in self.statements:
            for feed in parse_added({**statement.content}, self.group):
                yield feed, statement


def invited_circle(peer: Peer, message: MsgId) -> InvitedCircle | None:
    """Return the circle of the invitation in a message; None if it is for a plain group.

    It is also None if the message is no readable invitation, or the group's first message is
    missing.
    """
    evidence = _gather_evidence(peer, message)
    if evidence is None:
        return None
    named = [
        circle
        for circle in evidence.circles
        if circle.has_joined(evidence.inviter) and evidence.text in _all_names([circle])
    ]
    if not named and (missing := _missing_circle(evidence, peer.id)):
        return missing
    first = named[0] if named else evidence.own_circle
    if first is None:
        return None
    latest = _followed_by_inviter(first, evidence.circles, evidence.inviter)
    # The invitation has only the group's first key. If the key has changed since (``removals.keys``
    # lists the later ones), the first cannot decrypt a later renaming, so the inviter's text is the
    # better name.
    newer_name = _first_line(evidence.text) if latest.removals.keys and not named else ""
    others = _other_readers(evidence, latest) - {peer.id}
    names = sorted(_all_names([first, latest]))
    return InvitedCircle(
        id=latest.id,
        name=newer_name or name_of(latest),
        others=tuple(sorted(others)),
        earlier_names=tuple(names),
    )


def _followed_by_inviter(circle: Circle, circles: Sequence[Circle], inviter: FeedId) -> Circle:
    """Return the last of a circle's continuations, or the circle itself if it has none.

    At each step, a continuation that the inviter has joined wins over one that a deputy has
    founded. Any other is ignored, since anybody in the group can claim to continue a circle.
    """
    while True:
        joined = (new for new in circles if new.continues == circle.id and new.has_joined(inviter))
        new = circle.continuation(circles, inviter)
        if new is None or not new.has_joined(inviter):
            new = next(joined, new)
        if new is None:
            return circle
        circle = new


def invited_circles(peer: Peer, invitations: Sequence[Invitation]) -> list[InvitedCircle | None]:
    """Return ``invited_circle`` for each invitation, but None after the first ``PREVIEWS_MAX``."""
    return [
        invited_circle(peer, invitation.message) if index < PREVIEWS_MAX else None
        for index, invitation in enumerate(invitations)
    ]


def _gather_evidence(peer: Peer, message: MsgId) -> _Evidence | None:
    """Read the group of an invitation; None if it is no invitation, or the root is missing."""
    opened = peer.private.get(message)
    offer = parse_group_content(opened.content) if opened else None
    if not (opened and isinstance(offer, AddMember)):
        return None
    root = peer.log.get(offer.group.root)
    if not root:
        return None
    group = offer.group.id
    inviter = opened.stored.author
    statements = statements_of(peer, offer.group, inviter)
    foundings = [*filter(is_founding, statements)][:CIRCLES_MAX]
    previewed = (read_circle(founding.key, statements) for founding in foundings)
    # Once the owner has joined the group, the stored circles replace the previewed ones.
    by_id = {circle.id: circle for circle in (*previewed, *peer.circles.in_group(group)) if circle}
    circles = [*by_id.values()]
    naming_position = root.author, root.sequence + NAMING_OFFSET
    at_position = (
        statement.content
        for statement in statements
        if (statement.author, statement.sequence) == naming_position
    )
    naming = next(at_position, {})
    own_circle = made_for(circles, root.author, parse_name({**naming}, group) or "")
    return _Evidence(
        group=group,
        creator=root.author,
        inviter=inviter,
        text=offer.text or "",
        statements=statements,
        circles=circles,
        own_circle=own_circle,
    )


def _missing_circle(evidence: _Evidence, own_id: FeedId) -> InvitedCircle | None:
    """Return a circle that is known only from the inviter's request to join it, or None.

    Its name is taken from the invitation's text.
    """
    # The inviter's last message about each circle, which either asks to join it or leaves it.
    requests = {
        circle_id: statement.content
        for statement in evidence.statements
        if (statement.author, statement.type) == (evidence.inviter, MEMBER)
        and "joined" in statement.content
        if is_msg_id(circle_id := statement.content.get("circle"))
    }
    known_ids = {circle.id for circle in evidence.circles}
    founders = [
        request.get("founder")
        for circle_id, request in requests.items()
        if request["joined"] and circle_id not in known_ids
    ]
    # An invitation to a circle has its name as the whole text: one clean line.
    if not founders or not evidence.text or evidence.text != _first_line(evidence.text):
        return None
    # Assume that the group was made for its creator's circle, so that it has no other readers.
    if evidence.creator in founders and not known_ids:
        return InvitedCircle(id=None, name=evidence.text, others=())
    # The text is a name of the group, so the invitation is for the group as a whole.
    if any(
        parse_name({**statement.content}, evidence.group) == evidence.text
        for statement in evidence.statements
    ):
        return None
    readers = {feed for feed, _addition in evidence.additions() if feed not in founders}
    invited = {
        feed
        for feed, addition in evidence.additions()
        if _invitation_text(addition) == evidence.text
    }
    others = readers - invited - {own_id, evidence.inviter}
    return InvitedCircle(id=None, name=evidence.text, others=tuple(sorted(others)))


def _other_readers(evidence: _Evidence, circle: Circle) -> set[FeedId]:
    """Return who was given the group's key, but neither for this circle nor as its member."""
    by_id = {known.id: known for known in evidence.circles}
    # The circle and those that it continues, the oldest last.
    lineage = [circle]
    while (predecessor_id := lineage[-1].continues) and predecessor_id in by_id:
        lineage.append(by_id[predecessor_id])
    names = _all_names(lineage)
    founding = lineage[-1].minutes[0].statement
    other_names = _all_names(evidence.circles) - names
    has_own_group = lineage[-1] is evidence.own_circle

    def is_for_circle(addition: Statement) -> bool:
        # The founder invited this person before the circle existed.
        if addition.author == founding.author and addition.sequence < founding.sequence:
            return False
        # In a group that was made for the circle, each invitation is for it unless it names another
        # circle. In any other group, an invitation has to name this circle.
        text = _invitation_text(addition)
        return text not in other_names if has_own_group else text in names

    readers = {feed for feed, _addition in evidence.additions()}
    invited = {feed for feed, addition in evidence.additions() if is_for_circle(addition)}
    # Former members count as members only in a group that was made for the circle.
    members = [ancestor.ever_members for ancestor in lineage] if has_own_group else [circle.members]
    return readers.difference(invited, *members)


def _all_names(circles: Collection[Circle]) -> set[str]:
    """Return every name that these circles have had, each as one line."""
    names = {entry.state.name for circle in circles for entry in circle.minutes}
    return {clean_line(name, NAME_CHARACTERS_MAX) for name in names} - {""}


def _invitation_text(addition: Statement) -> str:
    text = addition.content.get("text")
    return text if isinstance(text, str) else ""


def _first_line(text: str) -> str:
    return clean_line(text.partition("\n")[0], NAME_CHARACTERS_MAX)
