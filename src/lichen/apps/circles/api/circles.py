"""The requests and results of the ``circles.*`` methods.

``membership/service.py`` has the methods. The API reference is generated from the docstrings here,
and scripts rely on the names of the fields. A request's ``POSITIONAL`` fields can be given as bare
arguments. ``IS_PRIVATE`` says that the method publishes nothing unencrypted.

The *owner* is the person whose peer answers the call. A circle's *steward* admits and removes
members, and records that in the *minutes*. The *deputy* can carry on with a new circle, a
*continuation*. A private circle lives in a *group*, whose key opens its messages; a removal *for
good* also changes that key. A *child* circle has a *seat* in a wider one, its *parent*, and
*delegates* hold that seat. A *poster* is a reusable link for asking to join. A *host* runs the
peers of other members, and has their keys. A person's *key* is their identity, the id of their
feed.

Pages return ``CircleDetails`` as JSON too, with null in the fields that only ``circles.get`` sets.
"""

from typing import ClassVar

from lichen.apps.circles.api.base import CircleSummary, Done, Note, Result
from lichen.apps.circles.api.polls import PollSummary
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Request, StreamRequest


class Seat(Result, frozen=True):
    """The seat of a child circle."""

    circle: MsgId
    """The id of the child circle."""
    name: str
    delegates: list[FeedId]
    is_readable: bool
    """The child's minutes are stored here."""


class Applicant(Result, frozen=True):
    """Somebody who asks to join, perhaps as the delegate of a circle."""

    feed: FeedId
    seat: MsgId | None
    """The circle for which they ask to be a delegate; null if they ask for themselves."""
    seat_name: str
    """The name of that circle, or ""."""
    is_request: bool = False
    """The owner does not know them, and no member has invited them."""
    may_replace: FeedId | None = None
    """The member who may be the same person, and in whose place they could be admitted."""
    is_replaced: bool = False
    """A steward has admitted another identity in the place of this one."""


class Move(Result, frozen=True):
    """How many members of an old circle were admitted to the one that continues it."""

    old: CircleSummary
    new: CircleSummary
    moved: int
    """How many of the old circle's remaining members the new one has admitted."""
    is_by_deputy: bool = False
    """The old circle's deputy continues it, so the members' peers follow by themselves."""


class Notice(Result, frozen=True):
    """The pinned message of a circle, with its author's edits."""

    message: MsgId
    author: FeedId
    text: str
    """Markdown."""
    content_warning: str


class KeyChange(Result, frozen=True):
    """What a removal for good means for others than those who are removed."""

    obstacle: Note | None = None
    """Why nobody can be removed for good; null if it is possible."""
    shut_out: list[FeedId] = []
    """Who can read without being a member, and would not get the new key."""
    returning: dict[FeedId, list[FeedId]] = {}
    """For a deputy who has continued the circle: the replaced keys that their removal restores."""


class CircleDetails(CircleSummary, frozen=True, kw_only=True):
    """A circle with its members."""

    members: list[FeedId]
    applicants: list[Applicant]
    rule: str
    """What a proposal needs at least: majority, two-thirds or consent."""
    quorum: int
    """The percentage of members who must answer a proposal."""
    parent_name: str
    """Empty if the parent's minutes are not stored here."""
    seats: list[Seat]
    moves: list[Move]
    """The circle that this one continues, and those that continue it."""
    notes: list[Note]
    deputy: FeedId | None = None
    pin: Notice | None = None
    """Null also if the pinned message is deleted or hidden, or has not arrived."""
    reporters: list[FeedId] = []
    """The delegates whose totals count in an open poll, as long as they keep their seats."""
    invited: list[FeedId] = []
    """Who was invited and has not asked to join. Nobody learns that an invitation was declined."""
    unused_links: int = 0
    """How many of the owner's friend links into the circle can still be used."""
    poster_requests: int = 0
    """How many people have asked by poster and wait for the owner."""
    without_posters: list[FeedId] = []
    """While a poster is in use: the members whose peers may not show its requests to a steward."""
    hosted: dict[FeedId, FeedId] = {}
    """The host of each member whose key is on somebody else's computer."""
    is_host: bool = False
    """The owner hosts a member, or offers to."""
    signed_up: list[FeedId] | None = None
    """The members who would lose a shift or a slot by leaving. Null in the JSON of pages."""
    overdue_voters: list[FeedId] | None = None
    """The people whose removal would drop an answer to an overdue poll.

    Null in the JSON of pages.
    """
    leavers: list[FeedId] = []
    """Those of ``members`` who have left, which the minutes do not record yet."""
    key_change: KeyChange | None = None
    """What a removal for good would involve.

    Null unless the owner is the steward, and in the JSON of pages.
    """
    can_write: bool = True
    """False once the owner has left its group, or was removed from it for good."""
    can_steward_write: bool = True
    """False once the steward has left its group, or was removed from it for good.

    A steward who has left only the circle can still hand it over.
    """


class Person(Result, frozen=True):
    """A member, with the profile that they have in one circle."""

    feed: FeedId
    name: str
    place: str
    """A house number, or another short text that tells members apart."""
    text: str
    """A line about themselves."""
    image: str | None
    """The link to an encrypted blob, with its key."""
    host: FeedId | None
    """The member whose computer has their key; null if they are not hosted."""


class MinutesRow(Result, frozen=True):
    """One change or decision."""

    at_ms: float
    message: MsgId
    author: FeedId
    event: str
    """founded, admitted, left, removed, declined, steward, name, rule, seated, unseated, parent,
    no-parent, deputy, no-deputy, pinned, unpinned, poster, no-poster, excluded (removed for good),
    replaced (the first of two people took the place of the second), old-excluded (the replaced key
    was removed for good), hid, unhid, key or closed."""
    people: list[FeedId] = []
    text: str = ""
    """A name, a rule with its quorum, or the title of a poll."""
    poll: PollSummary | None = None
    """For the event closed, the poll with its result."""


class Replacement(Result, frozen=True):
    """What a steward should know before admitting somebody in a person's place."""

    circle: MsgId
    old: FeedId
    """The key whose place the new one would take."""
    running_host: FeedId | None
    """The person's host, if it still runs.

    They can then sign in there again, which keeps more than a new key does.
    """
    obstacle: Note | None
    """Why the old key cannot be removed for good; null if it can."""
    is_excluded: bool
    """The old key is removed for good already."""
    was_removed: bool
    """A steward has removed them, so the new key would bring them back."""
    leaves_balance: bool
    """The circle continues another, in whose account the old key's balance stays."""
    overdue: list[str]
    """The titles of the questions that are closed first, so that the old key's answers count."""


class Matter(Result, frozen=True):
    """A poll or a post, with its title or its first words."""

    message: MsgId
    title: str


class Leaving(Result, frozen=True):
    """What the owner would leave behind in a circle and in those that it continues."""

    circle: MsgId
    is_deputy: bool
    promises: list[Matter]
    """The pledges and tasks in which others count on the owner."""
    questions: list[Matter]
    """The owner's open polls."""
    earlier_keys: list[FeedId]
    """The keys with which the owner was a member before. Only they can delete what they wrote."""
    earlier_promises: list[Matter]
    """The pledges, tasks and sign-ups in which others may still expect an earlier key."""
    earlier_questions: list[Matter]
    """The open polls that earlier keys have asked."""
    earlier_posts: list[Matter]
    """The newest posts of earlier keys in the chat that are neither deleted nor hidden."""
    earlier_post_count: int
    """How many such posts there are in all."""
    hiding_circle: MsgId | None
    """The circle whose steward can hide those posts. Null if nobody can, or there are none."""
    hiding_steward: FeedId | None
    """The steward of ``hiding_circle``."""


class ListCircles(StreamRequest[CircleSummary]):
    """List the circles that the owner is in, or has asked to join."""

    METHOD = "circles.list"
    IS_PRIVATE = True
    others: bool = False
    """Lists other circles instead: those in the owner's groups, of followed people, and left."""


class CircleRequest(Request[Done]):
    """A request that changes a circle."""

    POSITIONAL: ClassVar[tuple[str, ...]] = ("circle",)
    circle: str
    """The id or the name of a circle, or the beginning of either."""


class GetCircle(Request[CircleDetails]):
    """Return a circle with its members."""

    METHOD = "circles.get"
    IS_PRIVATE = True
    POSITIONAL = ("circle",)
    circle: str


class Minutes(StreamRequest[MinutesRow]):
    """Yield the changes and decisions of a circle in order."""

    METHOD = "circles.minutes"
    IS_PRIVATE = True
    POSITIONAL = ("circle",)
    circle: str


class ListPeople(StreamRequest[Person]):
    """Yield the members of a circle by house number."""

    METHOD = "circles.people"
    IS_PRIVATE = True
    POSITIONAL = ("circle",)
    circle: str


class SetProfile(CircleRequest):
    """Change the owner's profile in a private circle. Null keeps a value, and "" removes it.

    Whoever has the circle's key can read it, including hosts and former members.
    """

    METHOD = "circles.setProfile"
    name: str | None = None
    """The name in this circle. For somebody without a public name, it changes in all."""
    place: str | None = None
    """A house number, of at most 20 characters."""
    text: str | None = None
    """A line of at most 100 characters."""
    image: str | None = None
    """The link to a stored picture. The circle gets a small, encrypted copy."""


class Create(Request[Done]):
    """Found a circle, with the owner as its steward."""

    METHOD = "circles.create"
    POSITIONAL = ("name",)
    name: str
    private: bool = False
    """Creates a private group for it. So does continuing a private circle without ``group``."""
    group: str | None = None
    """The id of an existing group for it to live in."""
    people: list[str] = []
    """Whom to invite to a private circle."""
    continues: str | None = None
    """The circle that it continues. Its members are admitted as soon as they ask."""
    rule: str | None = None
    """What a proposal needs at least: majority, two-thirds or consent.

    By default majority, or the rule of the circle that it continues.
    """
    quorum: int | None = None
    """The percentage of members who must answer a proposal.

    By default 0, or that of the circle that it continues.
    """


class Change(CircleRequest):
    """Change the name or the rules of a circle, as its steward. Null keeps a value.

    New rules are refused while an open proposal depends on the present ones.
    """

    METHOD = "circles.change"
    name: str | None = None
    rule: str | None = None
    quorum: int | None = None


class Join(CircleRequest):
    """Ask to join a circle."""

    METHOD = "circles.join"
    seat: str | None = None
    """One of the owner's circles, for which the owner asks to be a delegate."""


class PreviewLeave(Request[Leaving]):
    """Return what the owner would leave behind in a circle, also under earlier keys."""

    METHOD = "circles.previewLeave"
    IS_PRIVATE = True
    POSITIONAL = ("circle",)
    circle: str


class Leave(CircleRequest):
    """Leave a circle, or withdraw a request to join. The owner stays in its group.

    A circle and a deputy's continuation of it are left together.
    """

    METHOD = "circles.leave"


class PeopleRequest(CircleRequest):
    """A request that changes a circle for some people."""

    POSITIONAL = ("circle", "people")
    people: list[str] = []


class Admit(PeopleRequest):
    """Admit people who have asked to join, as the steward."""

    METHOD = "circles.admit"
    everybody: bool = False
    """Admits all who have asked, except those who may be a member already with another key."""
    as_new: bool = False
    """Needed for somebody who may be a member already, but is another person."""


class PreviewReplacement(Request[Replacement]):
    """Return what admitting somebody in a person's place would involve, as the steward."""

    METHOD = "circles.previewReplacement"
    IS_PRIVATE = True
    POSITIONAL = ("circle", "old")
    circle: str
    old: str


class Replace(CircleRequest):
    """Admit somebody in the place of a member, as the steward: both keys belong to one person.

    One entry admits the new key and removes the old, and moves a seat and the deputy's office.
    The new key can read all that was ever written in the circle, but not the old one's private
    chats.
    """

    METHOD = "circles.replace"
    person: str
    """Somebody who has asked to join, the six digits of a request by poster, or a member."""
    old: str
    """A present or former member of the circle, or of one that it continues."""
    for_good: bool = False
    """Removes the old key for good, since somebody else may have it."""
    anyway: bool = False
    """Goes ahead even if answers to an overdue question may be missing, or debts are open."""


class Remove(PeopleRequest):
    """Remove members or decline requests, as the steward. They can still read the circle."""

    METHOD = "circles.remove"


class RemoveForGood(PeopleRequest):
    """Shut people out of a private circle and its group, as the steward. It cannot be undone.

    Their new messages are hidden at once. They can read until the key changes, which happens as
    soon as all remaining members have updated.
    """

    METHOD = "circles.removeForGood"
    anyway: bool = False
    """Removes them even if somebody who would lose the key has not settled their account."""
    is_replaced: bool = False
    """The removed people will come back with new keys, which take over their balances."""


class Unseat(PeopleRequest):
    """End the seats of delegates, or decline requests for one, as the steward."""

    METHOD = "circles.unseat"


class HandOver(CircleRequest):
    """Make another member the steward."""

    METHOD = "circles.handOver"
    to: str


class NameDeputy(CircleRequest):
    """Name the member whose continuation the others follow without acting, as the steward."""

    METHOD = "circles.nameDeputy"
    deputy: str | None
    """Null leaves the circle without a deputy."""


class Continue(CircleRequest):
    """Continue a circle as its deputy, with the same name, rules and readers.

    The members' peers join by themselves, and open votes, dates and sign-ups are asked again.
    The result names the new circle.
    """

    METHOD = "circles.continue"


class Pin(CircleRequest):
    """Pin a message or a new notice in place of the pinned one, as the steward."""

    METHOD = "circles.pin"
    message: str | None = None
    """The id of a member's post: in the circle's group, or public for a public circle."""
    text: str = ""
    """A notice to post in the circle and pin."""


class Unpin(CircleRequest):
    """Take down the pinned message, as the steward. The message itself stays."""

    METHOD = "circles.unpin"


class Hide(CircleRequest):
    """Hide a post or an offer of a private circle, as the steward.

    Members see who hid it, and can still open it.
    """

    METHOD = "circles.hide"
    message: str
    hidden: bool = True
    """False shows it again."""


class Invite(PeopleRequest):
    """Send people the key of a private circle, which opens all its history for good.

    If the owner is the steward, they are admitted as soon as they ask.
    """

    METHOD = "circles.invite"
