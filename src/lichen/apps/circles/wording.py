"""The sentences about circles and polls that pages, commands and the minutes share.

API results carry codes and numbers. ``Wording`` turns them into plain text in the reader's
language, so that the web app and the terminal say the same. ``N_`` only marks a text for
translation. A ``Note`` is a code from ``codes.py`` with the people and the count that it concerns,
and ``membership/wording.py`` has the sentences about members.

A poll ends with a *close*, which lists the answers that count and leads to a *verdict*; sign-ups
and tasks have none. A *pledge* ("I will if others do") has *steps*, the totals at which people will
act. These are numbers of people, or hundredths of the poll's ``unit``. A *sign-up* has *slots*,
which are *shifts* if they have dates. A circle with a *seat* in a wider one can answer a *copy* of
that circle's poll, and *reports* its totals. The *owner* is the person who uses this peer.
"""

from collections.abc import Callable, Sequence
from typing import assert_never

from lichen.apps.circles import api, board, rules
from lichen.apps.circles.codes import Refusal
from lichen.apps.circles.content import PARTS
from lichen.apps.circles.currencies import with_unit
from lichen.apps.circles.dates import zone_of
from lichen.apps.circles.kind_texts import KindTexts, texts_of
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.membership.wording import (
    EXCLUDED,
    ROLES,
    STREET_REFUSALS,
    circle_notes,
    event_sentences,
    replaced_sentence,
)
from lichen.apps.circles.pledges import Need
from lichen.apps.circles.rules import State
from lichen.apps.circles.shifts import slot_name
from lichen.feed.circles import CONSENT, MAJORITY, TWO_THIRDS
from lichen.feed.message import FeedId
from lichen.words import N_, N_many, Phrase, Words, moment_at

NAMES_MAX = 8
"""The most people that one sentence names."""
RULE_NAMES = {
    MAJORITY: N_("More agree than disagree"),
    TWO_THIRDS: N_("At least two thirds agree"),
    CONSENT: N_("More agree than disagree, and nobody uses a veto"),
}
DUTIES = {
    "answer": N_("Waits for your answer"),
    "close": N_("Waits for you to close it"),
    "pass-down": N_("Waits for you to pass it down"),
    "take-over": N_("Waits for you to take it over"),
    "act": N_("You have promised to act"),
}
"""What a poll asks of the owner."""
CANNOT_ANSWER = {
    "no-circle": N_("The circle of this question is not here, so nothing can be counted."),
    "excluded": EXCLUDED,
    "not-a-member": N_("Only members of the circle can answer."),
    "delegate": N_("This question counts people: answer it in your own circle."),
    "seat-public": N_("A private question cannot be passed down to a public circle."),
    "seat-no-steward": N_(
        "To pass this down, your steward must get the seat here, or hand over to a delegate."
    ),
    **STREET_REFUSALS,
    "seat-late": N_("It is too late to pass this question down to your circle."),
    "elsewhere": N_("You have answered this question in another circle."),
    "elsewhere-pending": N_(
        "Your answer in another circle may still count. You can answer here once whoever closes "
        "the question there has learned that you withdrew the answer."
    ),
    "withdrawn": N_("This question was withdrawn."),
    "closed": N_("This question is closed."),
    "late": N_("The deadline has passed."),
}
"""Why the owner cannot answer a poll, for each ``Refusal``."""
ASKER_LEFT = N_(
    "The person who asked is no longer a member, or has a new identity. The steward can take the "
    "question over, with its answers."
)
DATES_CHANGED = N_("The dates have changed. Please look at them again.")
CHANGED = N_("Not sent: this question has changed.")
COMPLETES = N_("This amount completes the pledge. To confirm it, send it from the question's page.")
REPORTS = {
    "matches": N_("matches the result of that circle"),
    "differs": N_("differs from the result of that circle"),
    "unchecked": N_("cannot be checked from here"),
    "contests": N_("contests the totals of this seat"),
}
"""What is known about the totals that a seat has reported."""
_VERDICTS = {
    rules.PASSED: N_("Passed"),
    rules.REJECTED: N_("Rejected"),
    rules.NO_QUORUM: N_("Not decided: too few answered"),
    rules.NOTHING: N_("Nothing was chosen"),
    rules.NOT_MET: N_("Not enough came together"),
}
"""The verdicts whose sentence names no option."""
_CAUTIONS = {
    "asked-again": STREET_REFUSALS["asked-again"],
    "not-due": N_("The deadline has not passed. Everybody will see that you closed it early."),
    "clock": N_(
        "No phone or other computer has confirmed that the deadline has passed. Check the clock."
    ),
    "deputy-unheard": N_(
        "Your deputy is among them, and may have continued the circle meanwhile. The question "
        "could then get a second result."
    ),
    "blocks-closer": N_("Some members block you in public, so their answers may be missing."),
    "host-away": N_(
        "Some people may not have been able to answer, because their host's computer was out of "
        "reach."
    ),
    "unmet": N_(
        "Some people's computers have not been in touch since the deadline, and may have an answer "
        "that changes the result. Lichen waits two days, from the deadline or from your return."
    ),
    "unreached": N_(
        "Some people may not have been able to answer, because your messages have split in two "
        "and no longer reach them."
    ),
    "not-kept": N_(
        "Some people answered in the old circle or with an old identity, and have not kept that "
        "answer yet."
    ),
    "leave-unrecorded": N_(
        "Too few have answered only because the member list still has somebody who has left. "
        "Close the questions with earlier deadlines first."
    ),
    "unreported": N_("The totals of some circles are missing."),
    "rule-changed": N_("The rules under which this was asked would give another result."),
    "members-changed": N_(
        "The result would be different if those still counted who have changed their identity, or "
        "who were members until after the deadline."
    ),
}
"""The reasons not to close a poll yet, except those that ``caution`` gives with numbers."""


def caution(note: api.Note) -> Phrase:
    """Return the sentence for a reason not to close a poll yet. It names nobody."""
    if note.code == "unheard":
        return N_("No news from {some} of {all}.", some=len(note.people), all=note.count)
    if note.code == "closer-blocks":
        return N_many(
            "You block {n} member, whose answer cannot arrive.",
            "You block {n} members, whose answers cannot arrive.",
            len(note.people),
        )
    return _CAUTIONS[note.code]


class Wording:
    """Writes plain text in one language. Templates know it as ``say``.

    ``name`` returns what a person is called. With the present time as ``now_s``, dates are written
    in a short form; without it, in full.
    """

    def __init__(
        self, translator: Words, name: Callable[[FeedId], str], now_s: float | None = None
    ) -> None:
        self._today = None if now_s is None else moment_at(now_s).date()
        self._translator = translator
        self._name = name
        self._translate = translator.translate

    def people(self, feeds: Sequence[FeedId], reader: FeedId | None = None) -> str:
        """Return the names of up to ``NAMES_MAX`` people, and the number of the rest.

        If ``reader`` is among them, they come first, as "you".
        """
        translator = self._translator
        you = self._translate(N_("you"))
        listed = sorted(feeds, key=lambda feed: feed != reader)[:NAMES_MAX]
        # ``isolate`` keeps a name in a right-to-left script from reordering the text around it.
        names = translator.comma.join(
            you if feed == reader else translator.isolate(self._name(feed)) for feed in listed
        )
        more = len(feeds) - NAMES_MAX
        return (
            self._translate(N_("{names} and {n} more", names=names, n=more)) if more > 0 else names
        )

    def circle(self, name: str) -> str:
        """Return a circle's name, or a stand-in if that is empty or unknown."""
        return name or self._translate(N_("Another circle"))

    def kind(self, kind: Kind) -> str:
        """Return the name of a kind of poll."""
        return self._translate(texts_of(kind).name)

    def icon(self, kind: Kind) -> str:
        """Return the name of the icon for a kind of poll."""
        return texts_of(kind).icon

    def kinds(self) -> list[tuple[Kind, KindTexts]]:
        """Return all kinds with their texts, in the order in which they are offered."""
        ordered = sorted(Kind, key=lambda kind: texts_of(kind).position)
        return [(kind, texts_of(kind)) for kind in ordered]

    def role(self, role: str) -> str:
        """Return the sentence for the owner's role in a circle."""
        return self._translate(ROLES[role])

    def duty(self, duty: str) -> str:
        """Return the label of the owner's duty in a poll."""
        return self._translate(DUTIES[duty])

    def refusal(self, code: Refusal) -> str:
        """Return why the owner cannot answer."""
        return self._translate(CANNOT_ANSWER[code])

    def title(self, poll: api.PollSummary) -> str:
        """Return the title of a poll, corrected if that applies, or else the name of its kind."""
        return (poll.seen_correction or poll).title or self.kind(poll.kind)

    def rule(self, applied: Sequence[str], quorum: int, *, has_seats: bool = False) -> str:
        """Describe the rules that a proposal must meet, and its quorum in percent."""
        # The other rules imply a majority, so that is named only if it is the only one.
        strict = [rule for rule in applied if rule != MAJORITY] or [MAJORITY]
        parts = [RULE_NAMES[rule] for rule in strict]
        if quorum:
            parts.append(N_("At least {share}% of the members answer", share=quorum))
        if quorum and has_seats:
            parts.append(N_("Each circle with a seat counts as one member"))
        return "; ".join(map(self._translate, parts))

    # Options and answers

    def number(self, poll: api.PollSummary, number: int) -> str:
        """Return a number of people, or hundredths of the poll's unit with no decimals or two."""
        from babel.numbers import format_decimal  # noqa: PLC0415 (slow to import)

        if poll.unit and number % PARTS:
            return format_decimal(
                number / PARTS, "#,##0.00", self._translator.tag.partition("-")[0]
            )
        return self._translator.number(number // PARTS if poll.unit else number)

    def amount(self, poll: api.PollSummary, number: int) -> str:
        """Return a step or a total of a pledge, with its unit."""
        if poll.unit:
            return self.with_unit(poll, self.number(poll, number))
        return self._translate(N_many("{n} person", "{n} people", number))

    def with_unit(self, poll: api.PollSummary, number: str) -> str:
        """Return a written number, or a placeholder for one, with the unit of a pledge."""
        return with_unit(number, poll.unit, self._translator)

    def option(self, poll: api.PollSummary, index: int) -> str:
        """Return the label of an option."""
        option = poll.options[index]
        match poll.kind:
            case Kind.PROPOSAL | Kind.TASK:
                return self._translate(texts_of(poll.kind).labels[index])
            case Kind.CHOICE:
                return option.label
            case Kind.DATE:
                return self.date(option, poll.zone)
            case Kind.PLEDGE:
                return self.amount(poll, option.number or 0)
            case Kind.SIGN_UP:
                return self._slot(option, poll.zone)
            case _:
                assert_never(poll.kind)

    def _slot(self, option: api.Option, zone_name: str) -> str:
        """Return a slot's label; for a shift, its name and its date in the reader's language."""
        if option.start_ms is None:
            return option.label
        return ", ".join(filter(None, [slot_name(option.label), self.date(option, zone_name)]))

    def options(self, poll: api.PollSummary, indexes: Sequence[int]) -> str:
        """Return the labels of several options."""
        return "; ".join(self.option(poll, index) for index in indexes)

    def date(self, option: api.Option, zone_name: str) -> str:
        """Return a date or a shift with its weekday and its end, in the poll's time zone.

        That zone is named if its clocks differ from the reader's at that time.
        """
        zone = zone_of(zone_name)
        is_day = option.is_day
        start_s = (option.start_ms or option.number or 0) // 1000
        start = moment_at(start_s, zone.rules)
        # The poll does not say which options are whole days, so one at the start of a day is.
        if is_day is None:
            is_day = moment_at(start_s - 1, zone.rules).day != start.day
        if is_day and not option.end_ms:
            return self._translator.date(start.date(), self._today)
        end = moment_at(option.end_ms // 1000, zone.rules) if option.end_ms else None
        text = self._translator.span(start, end, self._today)
        is_local = start.utcoffset() == start.astimezone(zone_of("").rules).utcoffset()
        return text if is_local else f"{text} ({zone.name})"

    def deadline(self, at_ms: float) -> str:
        """Return a deadline; only its day if it is the last minute of one in the reader's zone."""
        at_s = at_ms / 1000
        # A deadline at midnight belongs to the day that it ends.
        day = moment_at(at_s - 1).date()
        if moment_at(at_s + 60).date() != day:
            return self._translator.date(day, self._today)
        if self._today is None:
            return self._translator.moment(at_s)
        return self._translator.span(moment_at(at_s), None, self._today)

    def remark(self, option: api.Option) -> str:
        """Return how many have not answered an added date, or that a shift has begun or is over.

        It is empty otherwise. A whole day counts as begun only once it has ended.
        """
        if option.unseen:
            return self._translate(
                N_many(
                    "{n} has not answered this date",
                    "{n} have not answered this date",
                    option.unseen,
                )
            )
        if not option.has_begun:
            return ""
        return self._translate(
            N_("Is over") if option.is_over or option.is_day else N_("Has begun")
        )

    def shift(self, poll: api.PollSummary) -> str:
        """Return the next shift of the owner or their guests in a rota, or ""."""
        if poll.next_shift is None:
            return ""
        return self._translate(N_("Your shift: {shift}", shift=self.option(poll, poll.next_shift)))

    def total(self, poll: api.PollSummary, index: int) -> str:
        """Return the total of an option; for a step or a slot, with the number that it needs."""
        option = poll.options[index]
        number = self._translator.number
        if poll.kind.traits.takes_maybe and option.maybe:
            return self._translate(
                N_("{yes} yes, {maybe} if need be", yes=option.total, maybe=option.maybe)
            )
        if poll.kind.traits.has_targets:
            reached, needed = (
                self.number(poll, count or 0) for count in (option.total, option.number)
            )
            return self._translate(N_("{some} of {all}", some=reached, all=needed))
        return number(option.total)

    def total_now(self, poll: api.PollSummary, index: int) -> str:
        """Return what a step of a pledge has with the answers that came too late to count.

        It is empty if that equals the counted total.
        """
        option = poll.options[index]
        if not poll.kind.traits.can_join_late or option.latest == option.total:
            return ""
        return self._translate(N_("now {total}", total=self.number(poll, option.latest)))

    def totals(self, poll: api.PollSummary, totals: Sequence[int]) -> str:
        """Return reported totals, each with its option. Vetoes are named only if there are any."""
        return "; ".join(
            f"{self.option(poll, index)}{self._translator.colon}{self.number(poll, total)}"
            for index, total in enumerate(totals[: len(poll.options)])
            if total or not (poll.kind.traits.has_pass_rule and index == rules.VETO)
        )

    def report(self, state: str) -> str:
        """Return what is known about the totals that a seat has reported."""
        return self._translate(REPORTS[state])

    def answer(self, poll: api.PollSummary, row: api.AnswerRow) -> str:
        """Describe an answer in one line: a delegate's report, a pledge, or the chosen options."""
        if row.is_withdrawn:
            return self._translate(N_("Withdrawn"))
        if row.report is not None:
            parts = [self.totals(poll, row.totals or ()), self.report(row.report)]
        elif poll.kind.traits.has_steps:
            parts = self.pledge_parts(poll, row.amount, row.choices)
            if row.companions:
                parts.append(
                    self._translate(N_("only with {people}", people=self.people(row.companions)))
                )
        else:
            maybe = N_("if need be: {dates}", dates=self.options(poll, row.maybe))
            parts = [self.options(poll, row.choices), self._translate(maybe) if row.maybe else ""]
            if row.unseen:
                unseen = N_("not answered: {dates}", dates=self.options(poll, row.unseen))
                parts.append(self._translate(unseen))
        return " · ".join(filter(None, parts)) or self._translate(N_("None of these"))

    def pledge_parts(
        self, poll: api.PollSummary, amount: int | None, choices: Sequence[int]
    ) -> list[str]:
        """Return the amount of a pledge, if it has one, and its condition."""
        condition = self._translate(N_("if it reaches {step}", step=self.options(poll, choices)))
        return [self.amount(poll, amount), condition] if amount else [condition]

    def answer_groups(
        self, poll: api.PollSummary, rows: Sequence[api.AnswerRow]
    ) -> list[tuple[str, Sequence[api.AnswerRow]]]:
        """Return answers under headings.

        A pledge still takes answers after its close, so those that the close counted are listed
        apart.
        """
        counted = [row for row in rows if row.is_counted]
        others = [row for row in rows if not row.is_counted]
        if poll.kind.traits.can_join_late and poll.state != rules.OPEN and counted and others:
            return [
                (self._translate(N_("Counted at the close")), counted),
                (self._translate(N_("Changed since, or not counted")), others),
            ]
        return [(self._translate(N_("Answers")), rows)]

    def completing(self, poll: api.PollSummary, amount: int) -> str:
        """Return the question before the owner's amount completes a pledge."""
        question = N_("{amount} completes this. Is that right?", amount=self.amount(poll, amount))
        return self._translate(question)

    # Results

    def verdict(self, poll: api.PollSummary, verdict: rules.Verdict) -> str:
        """Return a verdict in a few words."""
        if verdict.name == rules.TIE and poll.settled is not None:
            option = self.option(poll, poll.settled)
            return self._translate(N_("Chosen after a tie: {option}", option=option))
        labels = self.options(poll, verdict.choices)
        phrases = {
            rules.CHOSEN: N_("Chosen: {option}", option=labels),
            rules.TIE: N_("A tie: {options}", options=labels),
            rules.MET: N_("Met at {step}", step=labels),
            **_VERDICTS,
        }
        return self._translate(phrases[verdict.name])

    def status(self, poll: api.PollSummary, now_ms: float) -> str:
        """Return the state of a poll in one line."""
        if poll.is_withdrawn:
            return self._translate(N_("Withdrawn"))
        if poll.task is not None:
            return self.task(poll.task, now_ms)
        if poll.verdict is not None:
            verdict = self.verdict(poll, poll.verdict)
            if poll.is_cancelled:
                verdict += " · " + self._translate(N_("The gathering is cancelled"))
            if poll.has_fallen_short:
                verdict += " · " + self._translate(N_("Has fallen short since"))
            # "reported": the close is here, but not yet all that is needed to count it again.
            unchecked = N_("{result} (not checked yet)", result=verdict)
            return self._translate(unchecked) if poll.state == rules.REPORTED else verdict
        if poll.is_reached:
            return self._translate(N_("Enough have pledged (not final yet)"))
        match poll.state:
            case State.OPEN if poll.has_result_so_far and poll.so_far:
                return f"{self._so_far(poll, poll.so_far)} · {self.open_until(poll, now_ms)}"
            case State.OPEN:
                return self.open_until(poll, now_ms)
            case State.REPORTED | State.CHECKED:  # only a copy is closed without a verdict
                return self._translate(N_("Waiting for the result of the wider circle"))
            case State.INVALID:
                return self._translate(N_("The result is invalid"))
            case _:
                assert_never(poll.state)

    def _so_far(self, poll: api.PollSummary, verdict: rules.Verdict) -> str:
        """Return the verdict that closing a proposal, choice or date poll now would give."""
        labels = self.options(poll, verdict.choices)
        phrases = {
            rules.PASSED: N_("Result so far: it would pass"),
            rules.REJECTED: N_("Result so far: it would be rejected"),
            rules.NO_QUORUM: N_("Result so far: too few have answered"),
            rules.CHOSEN: N_("Ahead so far: {option}", option=labels),
            rules.TIE: N_("A tie so far: {options}", options=labels),
            rules.NOTHING: N_("Result so far: nothing would be chosen"),
        }
        return self._translate(phrases[verdict.name])

    def open_until(self, poll: api.PollSummary, now_ms: float) -> str:
        """Return the deadline of an open poll as a sentence."""
        if poll.deadline_ms is None:
            return self._translate(N_("Open, without a deadline"))
        when = self.deadline(poll.deadline_ms)
        if poll.deadline_ms < now_ms:
            return self._translate(N_("The deadline was {time}", time=when))
        return self._translate(N_("Open until {time}", time=when))

    def task(self, task: board.Task, now_ms: float) -> str:
        """Return who has done or taken a task, or how many want it done."""
        if task.status == board.DONE:
            return self._translate(N_("Done by {people}", people=self.people(task.by)))
        if task.status == board.TAKEN:
            # Each person's claim lapses by itself, and the task is taken until the last one does.
            until = self.deadline(max(task.lapses_ms.values()))
            return self._translate(
                N_("Taken by {people} until {time}", people=self.people(task.by), time=until)
            )
        last = self._translator.ago(task.last_ms / 1000, now_ms / 1000)
        return self._translate(
            N_many(
                "Wanted by {n} person, last: {time}",
                "Wanted by {n} people, last: {time}",
                task.people,
                time=last,
            )
        )

    def progress(self, poll: api.PollSummary) -> str:
        """Return which step an open pledge has reached, and what the next needs; or ""."""
        parts = []
        if poll.so_far and poll.so_far.choices:
            step = self.options(poll, poll.so_far.choices)
            parts.append(N_("Enough so far for {step}.", step=step))
        if poll.need is not None:
            parts.append(self._need(poll, poll.need))
        return " ".join(map(self._translate, parts))

    def _need(self, poll: api.PollSummary, need: Need) -> Phrase:
        """Return what a step lacks: a number, or people on whom others' pledges depend."""
        step = self.option(poll, need.step)
        more = self.amount(poll, need.more)
        people = self.people(need.people)
        if need.people and not need.more:
            return N_("With {people} it would reach {step}.", people=people, step=step)
        if need.people:
            return N_(
                "With {people} and {amount} more, it would reach {step}.",
                people=people,
                amount=more,
                step=step,
            )
        if poll.unit and not poll.options[need.step].total:
            return N_("Nothing is pledged towards {step} yet.", step=step)
        if poll.unit:
            return N_("Another {amount} would reach {step}.", amount=more, step=step)
        return N_many(
            "{n} more person is needed to make {step}.",
            "{n} more people are needed to make {step}.",
            need.more,
            step=poll.options[need.step].number,
        )

    def note(self, note: api.Note) -> str:
        """Return the sentence of a note."""
        return self._translate(_notes(self.people(note.people), note.count)[note.code])

    def hosts(self, poll: api.PollSummary, shares: Sequence[api.HostShare] | None = None) -> str:
        """Return how many answers came through some hosts, by default all; empty if none did.

        A host's computer keeps the keys of other members, and signs their answers.
        """
        if shares is None:
            shares = poll.hosts
        sentences = (
            N_many(
                "{n} answer came through {name}'s computer",
                "{n} answers came through {name}'s computer",
                share.count,
                name=self.people([share.host]),
            )
            for share in shares
        )
        return " · ".join(map(self._translate, sentences))

    def move(self, move: api.Move) -> str:
        """Return how many members of an old circle were admitted to its continuation."""
        return self._translate(
            N_("{some} of {all} have moved.", some=move.moved, all=move.old.remaining_count)
        )

    def minutes(self, row: api.MinutesRow, now_ms: float) -> str:
        """Return a row of the minutes as a sentence."""
        if row.poll is not None:
            title = self.title(row.poll)
            result = self.status(row.poll, now_ms)
            return self._translate(N_("“{title}”: {result}", title=title, result=result))
        if row.event == "replaced":
            return self._translate(replaced_sentence(*(self.people([feed]) for feed in row.people)))
        people = self.people(row.people)
        name = self.circle(row.text)
        # The text of the event "rule" is the rule's name and the quorum, such as "majority 50".
        rule, _, quorum = row.text.partition(" ")
        described_rule = self.rule([rule], int(quorum)) if row.event == "rule" else ""
        return self._translate(event_sentences(people, name, row.text, described_rule)[row.event])


def _notes(names: str, count: int) -> dict[str, Phrase]:
    """Return the sentence for each code of a note, given its people's names and its count."""
    return {
        **circle_notes(names),
        "no-circle": CANNOT_ANSWER["no-circle"],
        "asked-again": _CAUTIONS["asked-again"],
        "removed": N_("The steward has removed you."),
        "pin-edited": N_(
            "{people} has edited the pinned notice. It is not shown until you pin it again.",
            people=names,
        ),
        "asker-left": ASKER_LEFT,
        "steward-withdrew": N_("{people} withdrew this question as the steward.", people=names),
        "slot-lost": N_("A slot that you had taken was changed or removed. Please choose again."),
        "new-dates": N_("Your answer holds only for the dates that stayed. Answer the new ones."),
        "companion-gone": N_("You pledged only with {people}, who cannot take part.", people=names),
        "former-deputy": N_(
            "A former deputy has continued the circle and asked this again. The members who have "
            "moved answer there."
        ),
        "decided-again": N_(
            "A deputy had continued the circle and asked this again. The result there is the one "
            "that the circle lists."
        ),
        "companion-replaced": N_(
            "Your pledge names {people}, who has a new identity. To renew it, choose Save under "
            "“Only if certain people take part”, or give the same answer again.",
            people=names,
        ),
        "seat-lost": N_(
            "The circle of {people} has lost its seat here, so its answers do not count.",
            people=names,
        ),
        "corrected": N_("You answered before the correction. Your answer stays as it is."),
        "not-carried": N_("Answers to an earlier version of this question are not counted here."),
        "also-closed": N_(
            "Another version of this question, asked by {people}, is closed.", people=names
        ),
        "outsider": N_("{people} asked this without being a member of the circle.", people=names),
        "waiting": N_("Waiting for {people} to close it.", people=names),
        "answers-missing": N_(
            "Answers that could change the result are missing from: {people}. They can still "
            "answer if the deadline is extended.",
            people=names,
        ),
        "running": N_("This stays a running count unless {people} closes it.", people=names),
        "unchecked": N_many(
            "{n} counted answer is not here, so the result cannot be checked yet.",
            "{n} counted answers are not here, so the result cannot be checked yet.",
            count,
        )
        if count
        else N_("The member list is not complete here, so the result cannot be checked yet."),
        "early": N_("{people} closed this before its deadline.", people=names),
        "arrived-early": N_(
            "This result arrived before the deadline. The date may be wrong on the computer of "
            "{people}, or on yours.",
            people=names,
        ),
        "rule-changed": _CAUTIONS["rule-changed"],
        "members-changed": _CAUTIONS["members-changed"],
        "seat-public": N_(
            "This private question cannot reach the public circles of: {people}", people=names
        ),
        "left-out": N_("The wider circle closed this question without the answers given here."),
        "no-seat": N_(
            "You are not a delegate of this circle. Ask the wider one for a seat, so that your "
            "Lichen can report the totals and bring back the result."
        ),
        "overfull": N_("More people signed up than are needed. Nobody loses a place."),
        "withdrawn": N_("Counted, but withdrawn since: {people}", people=names),
        "broken": N_(
            "This pledge was met when it closed, but has fallen short since. Agree with the others "
            "whether to go ahead."
        ),
        "not-counted": N_many("{n} answer is not counted.", "{n} answers are not counted.", count),
        "would-change": N_many(
            "{n} answer is not counted, and would change the result.",
            "{n} answers are not counted, and would change the result.",
            count,
        ),
        "totals-public": N_("The totals of this circle will be reported in public."),
        "totals-private": N_(
            "Everybody who can read the wider circle will see the totals of this one. "
            "If all answer alike, these show your answer."
        ),
        "report-differs": N_("{people} reported other totals to the wider circle.", people=names),
        "result-matches": N_("This result matches the one of the widest circle."),
        "result-differs": N_(
            "{people} gave another result than the widest circle did.", people=names
        ),
        "result-unchecked": N_(
            "{people} brought this result from the wider circle. It cannot be checked from here.",
            people=names,
        ),
        rules.MALFORMED: N_("The result that {people} published cannot be read.", people=names),
        rules.NOT_AN_ANSWER: N_("{people} counted something that is no answer.", people=names),
        rules.NOT_A_MEMBER: N_("{people} counted somebody who could not answer.", people=names),
        rules.TWICE: N_("{people} counted somebody twice.", people=names),
        rules.WRONG_TOTALS: N_(
            "The totals that {people} gave do not match the answers.", people=names
        ),
    }
