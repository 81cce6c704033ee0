"""The requests and results of the ``polls.*`` methods.

``polls/service.py`` has the methods. The API reference is generated from the docstrings here, and
scripts rely on the names of the fields. A request's ``POSITIONAL`` fields can be given as bare
arguments. ``IS_PRIVATE`` says that the method publishes nothing unencrypted.

The *owner* is the person whose peer answers the call. A poll's *closer* ends it with a *close*,
which lists the counted answers and gives the *verdict*. A *pledge* is a promise to act if enough
others do, and its options are rising totals, called *steps*. A *sign-up* has *slots* to take, which
in a *rota* are *shifts* with dates. A *task* is listed on the circle's board.

A smaller circle can have a *seat* in a wider one, held by its *delegates*. A poll that counts
people is *passed down* to it as a *copy*, whose totals a delegate *reports*. A *continuation* is a
new circle with which a deputy carries on an old one, and asks its open polls again.
"""

from lichen.apps.circles.api.base import CircleSummary, Done, Note, RefusalCode, Result
from lichen.apps.circles.board import Task
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.pledges import Need
from lichen.apps.circles.rules import State, Verdict
from lichen.feed.message import FeedId, MsgId
from lichen.sdk import Request, StreamRequest

PAGE_MAX = 500
"""The most polls that one call lists."""


class Option(Result, frozen=True):
    """One option of a poll, with its total."""

    label: str
    """A text, a time in ISO 8601, or a step."""
    number: int | None
    """The time in milliseconds, the step of a pledge, or the people that a slot needs."""
    total: int
    """How many counted answers choose it. For a pledge, the people or the amount at this step."""
    maybe: int
    """For a date, how many can come if need be."""
    latest: int
    """The total of everybody's latest answer, including those that came late."""
    start_ms: int | None = None
    """When a date or a shift begins."""
    end_ms: int | None = None
    is_day: bool | None = None
    """The option is a whole day.

    If null, the option is a whole day if it begins with a day in the zone of the poll.
    """
    has_begun: bool = False
    """For a shift: it can be neither taken nor given up. A whole day stays open until it ends."""
    unseen: int = 0
    """For an added date, how many counted answers were given without it."""
    is_over: bool = False
    """For a shift: it has ended. One with a time but no end lasts for 24 hours."""


class TextRow(Result, frozen=True):
    """A wording of a poll."""

    message: MsgId
    """The poll or the correction that has this wording."""
    title: str
    body: str


class HostShare(Result, frozen=True):
    """The counted answers that one host's computer has signed, including the host's own."""

    host: FeedId
    count: int


class PollSummary(Result, frozen=True):
    """A poll in a list."""

    id: MsgId
    kind: Kind
    title: str
    """For a proposal, choice or pledge the original title, which is what is decided.

    Otherwise the latest.
    """
    asker: FeedId
    asked_ms: float
    deadline_ms: int | None
    circle: MsgId | None
    circle_name: str
    is_private: bool
    options: list[Option]
    unit: str
    """With a unit, the steps, amounts and totals of a pledge are in hundredths of it."""
    zone: str
    """The time zone of its dates."""
    state: State
    """open, reported (closed, but messages to check that are missing here), checked or invalid."""
    closer: FeedId | None
    """Who closes it or has closed it; null if nobody can, as for a sign-up or a task."""
    verdict: Verdict | None
    """The decision, or null until there is one.

    Its name is passed, rejected, no-quorum, chosen, tie, nothing, met or not-met.
    """
    outlook: Verdict | None
    """The verdict that everybody's latest answer would give."""
    answer_count: int
    """How many answers the close lists, or while it is open would list."""
    origin: MsgId | None
    """The top poll, if this one was passed down."""
    task: Task | None
    """For a task, its place on the board."""
    is_answered: bool
    """The owner has answered, and has not withdrawn that."""
    duty: str | None
    """What waits for the owner: answer, close, pass-down, take-over, or act for a promise."""
    is_request: bool = False
    """In the list of all polls: an unknown person asks it outside the owner's circles."""
    is_withdrawn: bool = False
    """The poll takes no answers and has no closer.

    The poll's state stays, since a close would still count.
    """
    next_shift: int | None = None
    """In a rota, the index of the next shift of the owner or their guests that is not over."""
    so_far: Verdict | None = None
    """The verdict of the answers that count; while it is open, what a close would give."""
    settled: int | None = None
    """The option with which the asker has settled a tie."""
    need: Need | None = None
    """For a pledge before its deadline, what would bring it to a higher step."""
    hosts: list[HostShare] = []
    """The hosts, who run other members' peers, whose computers have signed counted answers.

    The largest share is first. The totals that a delegate reports count as one answer.
    """
    has_fallen_short: bool = False
    """The poll is a pledge that was met at its close, but too few of its people are still in it."""
    is_cancelled: bool = False
    """The gathering on its chosen date is cancelled."""
    is_in_old_circle: bool = False
    """A deputy has continued its circle, for everybody or for those who now answer it there."""
    is_reached: bool = False
    """The poll is a pledge without a verdict that has enough for its highest step.

    That is not final. For a copy: the top poll is stored here, counts the copy's totals, and has
    enough.
    """
    has_result_so_far: bool = False
    """The poll is an overdue proposal, choice or date poll; ``so_far`` lacks only the close."""
    seen_correction: TextRow | None = None
    """A correction that every answer has seen. Show it in place of the title and the body."""

    @property
    def is_waiting(self) -> bool:
        """Return whether the poll needs something of the owner, besides keeping a promise."""
        return self.duty not in (None, "act")


class AnswerRow(Result, frozen=True):
    """An answer. Options are indexes from 0."""

    message: MsgId
    author: FeedId
    guest: str
    """In a sign-up, the person without a peer for whom it is given; else ""."""
    at_ms: float
    choices: list[int]
    maybe: list[int]
    """The dates that are possible if need be."""
    amount: int | None
    """For a pledge with a unit, the amount in hundredths of it."""
    companions: list[FeedId]
    """The pledge holds only if these people take part."""
    reason: str
    is_counted: bool
    is_latest: bool
    """False for a counted answer that was changed or withdrawn too late.

    The later one has a row too.
    """
    is_withdrawn: bool
    is_acting: bool
    """The answer's author takes part in a pledge at the step that is met, or would be so far."""
    is_done: bool
    """The answer's author has done their part of a pledge."""
    seat: str | None
    """The name of the circle for which its author answers."""
    totals: list[int] | None
    """For a delegate's report, the totals of their circle."""
    report: str | None
    """For a report: matches or differs if the child's close is here, else unchecked or contests."""
    earlier_text: MsgId | None = None
    """If it was given before a correction, its wording among the poll's earlier texts."""
    unseen: list[int] = []
    """The dates that were added after it."""


class OutcomeRow(Result, frozen=True):
    """The asker's statement of what follows from a poll."""

    message: MsgId
    author: FeedId
    choices: list[int]
    body: str
    totals: list[int]
    """For a poll that was passed down, the totals of all circles."""


class PollDetails(PollSummary, frozen=True, kw_only=True):
    """A poll with its answers."""

    body: str
    rules: list[str]
    """What a proposal needs: its own rule and its circle's, of majority, two-thirds and consent."""
    quorum: int
    """The percentage of the electorate that must answer a proposal."""
    counts_people: bool
    """Circles with a seat answer a copy and report its totals, instead of having one vote."""
    has_seats: bool = False
    """Some members of its circle are delegates. For the quorum, each seat counts as one."""
    electorate: int | None
    """How many people or seats may answer; null outside circles."""
    closed_ms: float | None
    answers: list[AnswerRow]
    unanswered: list[FeedId]
    """The members who have not answered. Empty for a task, and in the state reported."""
    outcome: OutcomeRow | None
    notes: list[Note]
    cannot_answer: RefusalCode | None
    """Why the owner cannot answer, or null: no-circle, not-a-member, withdrawn, closed or late;
    elsewhere or elsewhere-pending after an answer in another circle; for a delegate, delegate,
    seat-public, seat-left, seat-no-steward or seat-late; excluded after a removal for good;
    asked-again, closed-before or undone after a continuation.
    """
    if_chosen: list[int | None]
    """For each step of a pledge without a unit, the index of the step that is met if the owner
    picks it, or null.
    """
    passes_to: list[CircleSummary]
    """The circles to which the owner can pass it down."""
    correction: TextRow | None = None
    """The latest wording. A proposal, choice or pledge keeps its original title and body."""
    earlier_texts: list[TextRow] = []
    """The wordings that were answered before a correction."""
    replaces: MsgId | None = None
    """The poll whose answers were carried over."""
    replaced_by: MsgId | None = None
    """The current version, if this one was closed and replaced, or a deputy asked it again."""
    can_change: list[str] = []
    """What the owner can do: wording, deadline, dates, slots, withdraw."""
    gatherings: list[MsgId] = []
    """The gatherings that were made from the chosen date."""
    offers_gathering: bool = False
    """The owner can make a gathering from the chosen date."""
    missing: list[FeedId] | None = None
    """If the owner has to close it: who could not answer, and could change the result.

    Otherwise null, as in the JSON of pages.
    """
    unheard: list[FeedId] | None = None
    """If the owner has to close it: the others whose answers may still be on their way.

    Otherwise null.
    """

    def is_stopped(self, feed: FeedId) -> bool:
        """Return whether a known block keeps somebody's answers from the owner."""
        blocks = (note for note in self.notes if note.code in ("blocked", "blocks-you"))
        return any(feed in note.people for note in blocks)

    def shows(self, text: TextRow) -> bool:
        """Return whether ``text`` is the wording under which people see the poll."""
        wording = self.seen_correction or self
        return (wording.title, wording.body) == (text.title, text.body)


class ListPolls(StreamRequest[PollSummary]):
    """List polls, the newest first; those that wait by deadline, and tasks by their weight."""

    METHOD = "polls.list"
    IS_PRIVATE = True
    list: str = "all"
    """all, waiting, promises, open, closed or board."""
    circle: str | None = None
    """Without it: the owner's circles, groups and conversations, and what the owner answered."""
    limit: int = PAGE_MAX
    """At most 500."""
    offset: int = 0


class GetPoll(Request[PollDetails]):
    """Return a poll with its answers. The id of a replaced poll gives its replacement."""

    METHOD = "polls.get"
    IS_PRIVATE = True
    POSITIONAL = ("id",)
    id: str


class Asked(Done, frozen=True):
    """The result of a method that reads typed dates or slots."""

    notices: list[str] = []
    """A sentence for each one that may have been meant otherwise than it was read."""


class Ask(Request[Asked]):
    """Open a poll in a circle, a group or a conversation, or else in public."""

    METHOD = "polls.ask"
    kind: str
    """proposal, choice, date, pledge, sign-up or task."""
    title: str
    body: str = ""
    """Markdown."""
    options: list[str] = []
    """As a person would type them: texts, dates, steps, or slots such as "Saturday: 3".

    The date ``2031-01-09 14:00-05:00`` has an offset; for a night, write ``14:00 - 05:00``.
    """
    until: str = ""
    """A date, a date with a time, or a duration. By default a week; a task has no deadline."""
    zone: str = ""
    """The time zone of the dates; by default the peer's."""
    unit: str = ""
    """For a pledge of amounts, such as EUR or hours."""
    rule: str = "majority"
    """What a proposal needs: majority, two-thirds or consent. The circle's rule applies too."""
    quorum: int = 0
    """The percentage of members who must answer a proposal, if that is more than the circle
    requires.
    """
    count_people: bool = False
    """In a circle of circles: add up the totals of the children."""
    circle: str | None = None
    group: str | None = None
    to: list[str] = []
    """The other people of a private conversation."""
    weeks: int = 1
    """For a sign-up whose slots have dates: repeats them weekly, for so many weeks in all."""


class PollRequest(Request[Done]):
    """A request that publishes a message about a poll, for the same readers."""

    POSITIONAL = ("id",)
    id: str


class AnswerPoll(PollRequest):
    """Answer a poll, or change the answer."""

    METHOD = "polls.answer"
    choices: list[int | str] = []
    """Indexes from 0, or texts: an option, its number from 1, a date, or the step of a pledge."""
    maybe: list[int | str] = []
    """The dates that are possible if need be."""
    amount: str = ""
    """For a pledge with a unit, how much the owner gives, as a person would type it."""
    companions: list[str] = []
    """The pledge holds only if these people take part."""
    guest: str = ""
    """In a sign-up, the name of somebody without a peer."""
    reason: str = ""
    withdraw: bool = False
    """Takes the owner's answer back."""
    done: bool = False
    """Marks the owner's part of a pledge as done."""
    contest: bool = False
    """Contests the report of the other delegate of the owner's seat."""
    saw: str | None = None
    """The id of the correction that the owner has read, or "" for none. By default the latest."""
    ask_back: bool = False
    """Refuses an amount by which a pledge would reach its highest step, so that you can ask."""


class KeepAnswers(Request[Done]):
    """Repeat the open answers and future shifts of the key in whose place the owner was admitted.

    In a continuation, it also repeats the owner's answers to the questions that were asked again.
    It leaves out what the owner has answered since, what counts in another circle, and shifts that
    others have taken.
    """

    METHOD = "polls.keepAnswers"
    POSITIONAL = ("circle",)
    circle: str


class ClosePoll(PollRequest):
    """Close a poll, as its closer."""

    METHOD = "polls.close"
    anyway: bool = False
    """Closes it even before its deadline, or without news from some members."""
    strict: bool = False
    """Also refuses if a member blocks you in public, or has not kept an earlier answer."""
    await_absent: bool = False
    """Also refuses if people who could not answer could change the result."""


class WriteOutcome(PollRequest):
    """Say what follows from a poll, or settle a tie, as its asker."""

    METHOD = "polls.outcome"
    body: str = ""
    choices: list[int | str] = []


class AskAgain(PollRequest):
    """Open a new poll like an earlier one, with a new deadline and without its answers."""

    METHOD = "polls.again"
    until: str = ""
    circle: str | None = None
    """Where to ask it; by default in its own circle, or in the deputy's continuation of that."""
    zone: str = ""
    """The time zone of ``until``; by default the peer's."""


class PassDown(PollRequest):
    """Copy a parent's poll into a circle of which the owner is steward and delegate."""

    METHOD = "polls.passDown"


class ChangePoll(Request[Asked]):
    """Correct the wording of an open poll, extend its deadline, or change its dates or slots.

    Other dates or slots replace the poll: the result has the new id, and the old one leads to it.
    Answers are carried over for those that stay.
    """

    METHOD = "polls.change"
    POSITIONAL = ("id",)
    id: str
    title: str | None = None
    body: str | None = None
    until: str = ""
    """A later deadline: a date, a date with a time, or a duration from now."""
    add_dates: list[str] = []
    """Dates, or the slots of a sign-up, as a person would type them in the zone of the poll."""
    drop_dates: list[int | str] = []
    """Indexes from 0, or texts: a date, or its number from 1."""
    zone: str = ""
    """The time zone of ``until``; by default the peer's."""
    rename_slots: dict[str, str] = {}
    """New names, by the name that some slots have, or the number or text of one. People stay."""


class WithdrawPoll(PollRequest):
    """Withdraw an open poll for good, as its asker, or as the steward if the asker has left."""

    METHOD = "polls.withdraw"


class TakeOver(PollRequest):
    """As the steward, replace a former member's date poll, sign-up or pledge, with its answers."""

    METHOD = "polls.takeOver"


class GiveUp(PollRequest):
    """Free some slots of a sign-up, and keep the others."""

    METHOD = "polls.giveUp"
    choices: list[int | str] = []
    """Indexes from 0, or texts: a slot, or its number from 1."""
    guest: str = ""
    """Frees the slots of this guest of the owner."""
