"""Seven honest people, who act on what their own peers show and follow the advice there.

A history is a list of events, each with a seed of its own. So it can be played again without some
of them, which is how the story of a fault is shortened.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from random import Random
from typing import Any, NamedTuple

import msgspec
from statement_log import DAY_MS, START_MS

from lichen.apps.circles import api
from lichen.sdk import ApiError
from simulated_circles.count import Message, Record
from simulated_circles.judge import Judge, codes
from simulated_circles.peers import MemoryPeer, Network

NAMES = ("Ana", "Ben", "Cy", "Dee", "Eve", "Flo", "Gus")
MILL = "Mill Lane"
OAK = "Oak Row"
VILLAGE = "Village"
MEMBERS = {MILL: ("Ana", "Cy", "Eve"), OAK: ("Ben", "Dee", "Cy"), VILLAGE: ("Flo", "Eve")}
"""The first is the steward. The stewards of the streets are also their delegates in the village."""
PRIVATE = ((), (), (MILL, OAK, VILLAGE), (MILL, OAK, VILLAGE), (MILL, VILLAGE))
RULES = ("majority", "two-thirds", "consent")
OPTIONS = {
    "proposal": [],
    "choice": ["Green", "Blue"],
    "date": ["2031-05-17 18:00", "2031-05-18 18:00"],
    "pledge": ["2", "3", "5"],
    "task": [],
}
DAYS = 9
MONTH_MS = 31 * DAY_MS


class Setting(NamedTuple):
    private: tuple[str, ...] = ()
    rule: str = "majority"
    quorum: int = 0
    place: str = MILL
    """The circle in which most things happen."""
    kind: str = "proposal"
    """The kind of most questions."""
    unlucky: str = "Ana"
    """The only person whose clock can be wrong."""


class Event(NamedTuple):
    day: float
    act: Callable[[History, Random], None]
    seed: float


class History:
    """The people, their circles, and the story of what they have done."""

    def __init__(self, seed: int, setting: Setting | None = None) -> None:
        self._setting = setting or setting_of(seed)
        self.network = Network(NAMES)
        self.judge = Judge(self.network)
        self.story: list[str] = []
        self._seed = seed
        self._people = {peer.name: peer for peer in self.network.peers.values()}
        self._all = Record(self.network.messages)
        self._circles: dict[str, str] = {}
        self._names = {peer.id: peer.name for peer in self._people.values()}
        self._is_calm = True
        """Nothing has happened that may keep the report of a street from the village."""
        self.network.on_message = self._published

    def play(self, events: Sequence[Event]) -> History:
        evenings = [
            Event(day + 0.99, History._evening, self._seed + day / DAYS) for day in range(DAYS)
        ]
        with self.playing():
            for day, act, seed in sorted([*events, *evenings], key=lambda event: event.day):
                self.network.now_ms = max(self.network.now_ms, START_MS + day * DAY_MS)
                act(self, Random(seed))
        return self

    @contextmanager
    def playing(self) -> Iterator[None]:
        """Found the circles; afterwards let all meet, end all questions, and judge the end."""
        try:
            with self.network.installed():
                self._found()
                yield
                self._finish(Random(self._seed))
        except (AssertionError, ApiError, AttributeError, LookupError) as error:
            error.add_note(f"Seed {self._seed}:\n{self.told()}")
            raise

    def _found(self) -> None:
        private = self._setting.private
        rule = self._setting.rule
        quorum = self._setting.quorum
        for name, people in MEMBERS.items():
            steward, *others = map(self._people.get, people)
            request = api.Create(name, name in private, rule=rule, quorum=quorum)
            self._circles[name] = key = steward.call(request).id
            for peer in others:
                self._join(peer, key)
        for street in MILL, OAK:
            self._join(self._people[MEMBERS[street][0]], key, self._circles[street])
        self.network.settle()
        self.story = [f"{name}: {', '.join(people)}" for name, people in MEMBERS.items()]
        self.story.append(f"Delegates: Ana, Ben. Private: {private}. {rule}, quorum {quorum}.")

    def _evening(self, rng: Random) -> None:
        """Let everybody do what waits for them, except answering."""
        for peer in self._people.values():
            if peer.ahead_ms:
                self._tell(f"{peer.name} restarts with the right date")
                peer.restart()
        self.network.settle()
        for peer in self._people.values():
            self._follow_advice(peer, rng)

    def _finish(self, rng: Random) -> None:
        self.reunite(rng)
        self.network.settle()
        self.judge.check_reach()
        for _ in range(30):
            count = len(self.network.messages)
            self._evening(rng)
            polls = [poll for poll in self._all.find("poll") if poll["closesAt"]]
            ends = [self._all.deadline_ms(e) + DAY_MS for e in polls if not self._all.close(e)]
            if len(self.network.messages) == count:
                if not (coming := [end_ms for end_ms in ends if end_ms >= self.network.now_ms]):
                    break
                self.network.now_ms = min(coming) + 1000
        else:
            self.judge.faults["the advice never ends"] = "see the last lines"
            return
        self.judge.check_end()
        if self._is_calm:
            self.judge.check_streets_count()

    # Advice

    def _follow_advice(self, peer: MemoryPeer, rng: Random) -> None:
        joined = {circle.id: circle for circle in peer.call(api.ListCircles())}
        for circle in peer.circles.of(peer.id):
            if circle.steward == peer.id and peer.does_duties:
                self._keep_circle(peer, peer.call(api.GetCircle(circle.id)), rng)
        for poll in peer.call(api.ListPolls()):
            if poll.circle not in joined or poll.verdict:
                continue
            is_in_charge = joined[poll.circle].role == "steward" or poll.closer == peer.id
            if is_in_charge and (poll.origin or poll.duty not in (None, "answer")):
                details = self.judge.look(peer, poll.id)
                self._do_duty(peer, details, rng)
                if "no-seat" in codes(details):
                    self._join(peer, self._circles[VILLAGE], poll.circle)
            elif poll.duty == "pass-down":
                self._do_as_told(peer, api.PassDown(poll.id))

    def _keep_circle(self, steward: MemoryPeer, circle: api.CircleDetails, rng: Random) -> None:
        if "hand-on" in codes(circle):
            self._try(steward, api.HandOver(circle.id, rng.choice(circle.members)))
        elif "ask-seat" in codes(circle):
            self._join(steward, circle.parent, circle.id)
        elif circle.applicants:
            self._admit(steward, circle.id)

    def _do_duty(self, peer: MemoryPeer, poll: api.PollDetails, rng: Random) -> None:
        if poll.duty == "pass-down":
            self._do_as_told(peer, api.PassDown(poll.id))
        elif poll.duty == "take-over":
            self._do_as_told(peer, api.TakeOver(poll.id))
        elif poll.duty == "close" and peer.now_ms > poll.deadline_ms + DAY_MS:
            self._do_as_told(peer, api.ClosePoll(poll.id, anyway=True))
        elif poll.duty == "close" and rng.random() < 0.3:
            self._try(peer, api.ClosePoll(poll.id))

    def _admit(self, steward: MemoryPeer, circle: str) -> None:
        for applicant in steward.call(api.GetCircle(circle)).applicants:
            self._try(steward, api.Admit(circle, [applicant.feed]))

    # Events: questions

    def ask(self, rng: Random) -> None:
        self._ask(rng, self._circle(rng), rng.choice([*OPTIONS, *[self._setting.kind] * 5]))

    def ask_everybody(self, rng: Random) -> None:
        kind = rng.choice(["proposal", "choice", "date", "pledge"])
        self._ask(rng, self._circles[VILLAGE], kind, count_people=True)

    def _ask(self, rng: Random, circle: str, kind: str, **more: Any) -> None:
        title = f"{kind} {rng.randrange(1000)}"
        request = api.Ask(kind, title, options=OPTIONS[kind], zone="UTC", circle=circle, **more)
        self._try(self._member(rng, circle), request)

    def answer(self, rng: Random) -> None:
        """Let somebody answer most of their questions, for the first time or again."""
        peer = self._awake(rng.choice(NAMES))
        polls = peer.call(api.ListPolls())
        seed = rng.random()
        for poll in polls[:: rng.choice([1, -1])]:
            own = Random(f"{seed} {poll.title} {poll.circle_name}")  # whatever else was asked
            if own.random() < (0.8 if poll.duty == "answer" else 0.3):
                self._answer(peer, self.judge.look(peer, poll.id), own)

    def _answer(self, peer: MemoryPeer, poll: api.PollDetails, rng: Random) -> None:
        if poll.cannot_answer == "seat-no-steward":
            street = self._all.within(peer.received_ms).roll(poll.circle).seats[peer.id]
            self._join(self._steward(street), poll.circle, street)
        if (poll.cannot_answer or "").startswith("elsewhere"):
            self._insist(peer, api.AnswerPoll(poll.id, [0]))
        if poll.cannot_answer:
            return
        if poll.is_answered and rng.random() < 0.5:
            self._do_as_told(peer, api.AnswerPoll(poll.id, withdraw=True))
            return
        indexes = range(len(poll.options))
        request = api.AnswerPoll(poll.id, [rng.choice([0, *indexes])])
        if poll.kind == "proposal":
            request.choices = rng.choices(indexes, [6, 1, 1, 2])
        if poll.kind == "date":
            request.maybe = rng.sample(indexes, rng.randrange(2))
        if poll.kind == "pledge" and not poll.counts_people and rng.random() < 0.4:
            request.companions = [rng.choice(peer.call(api.GetCircle(poll.circle)).members)]
        if not self._do_as_told(peer, request):
            self._insist(peer, request)
        elif poll.if_chosen and poll.state == "open" and not (poll.origin or request.companions):
            self.judge.check_forecast(peer, poll, request.choices[0])

    def _insist(self, peer: MemoryPeer, request: api.AnswerPoll) -> None:
        """Answer after the peers have had time to sync."""
        self.network.settle()
        try:
            self._do(peer, request)
        except ApiError:
            if not any(person.side for person in self._people.values()):
                self.judge.check_refusal(peer, request.id)

    def answer_elsewhere(self, rng: Random) -> None:
        """Let somebody withdraw in one circle, and give the answer in another."""
        peer = self._awake(rng.choice(["Cy", "Eve"]))
        polls = peer.call(api.ListPolls())
        for old in polls:
            if not old.is_answered or self.judge.look(peer, old.id).cannot_answer:
                continue
            if others := [poll for poll in polls if poll.title == old.title and poll is not old]:
                self._try(peer, api.AnswerPoll(old.id, withdraw=True))
                self._answer(peer, self.judge.look(peer, rng.choice(others).id), rng)

    def close_early(self, rng: Random) -> None:
        peer = self._awake(rng.choice(NAMES))
        if own := [poll for poll in peer.call(api.ListPolls("open")) if poll.closer == peer.id]:
            self._is_calm = False
            self._try(peer, api.ClosePoll(rng.choice(own).id, anyway=True))

    def correct(self, rng: Random) -> None:
        self._change(rng, "wording", partial(api.ChangePoll, title=f"title {rng.randrange(10**6)}"))

    def extend(self, rng: Random) -> None:
        self._change(rng, "deadline", partial(api.ChangePoll, until="7d", zone="UTC"))

    def change_dates(self, rng: Random) -> None:
        added = [f"2031-05-{rng.randint(15, 20)} 18:00"]
        dropped = rng.choice([[], [0]])
        self._change(rng, "dates", partial(api.ChangePoll, add_dates=added, drop_dates=dropped))

    def withdraw(self, rng: Random) -> None:
        self._change(rng, "withdraw", api.WithdrawPoll)

    def _change(self, rng: Random, what: str, request: Callable[[str], Any]) -> None:
        """Let somebody make a change that their peer offers."""
        for peer in map(self._awake, rng.sample(NAMES, len(NAMES))):
            for poll in peer.call(api.ListPolls("open")):
                is_own = peer.id in (poll.asker, poll.closer, self._all.roll(poll.circle).steward)
                if is_own and what in self.judge.look(peer, poll.id).can_change:
                    self._try(peer, request(poll.id))
                    return

    def settle_ties(self, rng: Random) -> None:
        for peer in self._people.values():
            for poll in peer.call(api.ListPolls("closed")):
                is_tie = poll.verdict and poll.verdict.name == "tie"
                if is_tie and poll.asker == peer.id and not poll.origin:
                    choice = rng.choice(poll.verdict.choices)
                    self._try(peer, api.WriteOutcome(poll.id, choices=[choice]))

    # Events: members

    def join(self, rng: Random) -> None:
        self._join(self._awake(rng.choice([*NAMES, "Gus", "Gus"])), self._circle(rng))

    def take_seat(self, rng: Random) -> None:
        street = self._circles[rng.choice([MILL, OAK])]
        self._join(self._member(rng, street), self._circles[VILLAGE], street)

    def leave(self, rng: Random) -> None:
        circle = self._circle(rng)
        self._try(self._member(rng, circle), api.Leave(circle))

    def move(self, rng: Random) -> None:
        old, new = map(self._circles.get, rng.sample([MILL, OAK], 2))
        peer = self._member(rng, old)
        if self._try(peer, api.Leave(old)):
            self._join(peer, new)

    def remove(self, rng: Random) -> None:
        circle = self._circle(rng)
        self._try(self._steward(circle), api.Remove(circle, [self._member(rng, circle).id]))

    def replace(self, rng: Random) -> None:
        """Let the steward say that somebody who asks to join, or is a member, is another member."""
        circle = self._circle(rng)
        old = self._member(rng, circle)
        new = self._awake(rng.choice([*NAMES, "Gus", "Gus"]))
        roll = self._all.roll(circle)
        if old.id in roll.seats or new.id == roll.steward:
            return  # a delegate's new key would have to be replaced in their street too
        self._join(new, circle)
        if self._try(self._steward(circle), api.Replace(circle, new.id, old.id)):
            self._is_calm = False
            self._try(self._awake(new.name), api.KeepAnswers(circle))

    def hand_over(self, rng: Random) -> None:
        circle = self._circle(rng)
        self._try(self._steward(circle), api.HandOver(circle, self._member(rng, circle).id))

    def change_rule(self, rng: Random) -> None:
        circle = self._circle(rng)
        request = api.Change(circle, rule=rng.choice(RULES), quorum=rng.choice([0, 50]))
        self._try(self._steward(circle), request)

    def _join(self, peer: MemoryPeer, circle: str, seat: str | None = None) -> None:
        """Join with the steward's link, which brings the key and makes both follow each other."""
        steward = self._steward(circle)
        root = self.network.messages[circle]
        if steward.side != peer.side:
            return
        peer.follows.add(steward.id)
        steward.follows.add(peer.id)
        for group in root["recps"] or ():
            peer.groups.add(steward.groups.get(group))
        for feed in root.author, steward.id:
            peer.fetch(feed, steward)
        if self._try(peer, api.Join(circle, seat)):
            steward.fetch(peer.id, peer)
            self._admit(steward, circle)

    # Events: bad luck

    def split(self, rng: Random) -> None:
        self.cut_off(*rng.sample(NAMES, rng.randint(1, 3)))

    def cut_off(self, *apart: str) -> None:
        for peer in self._people.values():
            peer.side = int(peer.name in apart)
        self._is_calm = False
        self._tell(f"apart from the others: {', '.join(apart)}")

    def reunite(self, _rng: Random) -> None:
        if any(peer.side for peer in self._people.values()):
            self._tell("all are connected")
        for peer in self._people.values():
            peer.side = 0

    def set_clock_ahead(self, rng: Random) -> None:
        """Start a peer a month ahead, until the evening."""
        peer = self._people[self._setting.unlucky]
        self._tell(f"{peer.name} starts with a clock that is a month ahead")
        self._is_calm = False
        peer.restart(MONTH_MS)
        peer.sync()
        for poll in peer.call(api.ListPolls("waiting")):
            self.judge.seen["closers with a wrong clock"] += poll.duty == "close"
            if poll.duty == "close" and rng.random() < 0.3:
                self._try(peer, api.ClosePoll(poll.id, anyway=True))

    # Choosing people, and telling the story

    def _circle(self, rng: Random) -> str:
        return self._circles[rng.choice([*MEMBERS, *[self._setting.place] * 4])]

    def _member(self, rng: Random, circle: str) -> MemoryPeer:
        members = self._all.roll(circle).members
        names = rng.sample(NAMES, len(NAMES))
        return self._awake(next(name for name in names if self._people[name].id in members))

    def _steward(self, circle: str) -> MemoryPeer:
        return self._awake(self._names[self._all.roll(circle).steward])

    def _awake(self, name: str) -> MemoryPeer:
        self._people[name].sync()
        return self._people[name]

    def _try(self, peer: MemoryPeer, request: Any) -> bool:
        """Do something that the app may refuse; return whether it has published anything."""
        try:
            return self._do(peer, request)
        except ApiError:
            return False

    def _do_as_told(self, peer: MemoryPeer, request: Any) -> bool:
        """Do something that the app has offered, and so must not refuse."""
        try:
            self._do(peer, request)
        except ApiError as error:
            poll = self.network.messages[request.id]
            self.judge.find(f"{request.METHOD} is offered and refused", peer, poll, error.message)
            return False
        return True

    def _do(self, peer: MemoryPeer, request: Any) -> bool:
        if done := peer.call(request).messages:
            self._tell(f"{peer.name}: {request.METHOD} {msgspec.to_builtins(request)}")
            self.judge.seen[request.METHOD] += 1
            peer.does_duties = bool(peer.circles.joined())
        return bool(done)

    def _published(self, message: Message) -> None:
        if message["type"] == "poll":
            self._names[message.key] = f"{message['title']} in {self._names[message['circle']]}"
        if message["type"] == "poll" and message["replaces"]:
            self._names[message.key] += f" (version {len(self._all.versions(message))})"
        if message["type"] == "circle" and not message["after"]:
            self._names[message.key] = message["name"]
        if message.is_automatic and not message["reads"]:
            fields = {k: v for k, v in message.content.items() if k not in _UNTOLD}
            self._tell(f"the peer of {self._names[message.author]}: {message['type']} {fields}")
        self.judge.check_message(message)

    def _tell(self, line: str) -> None:
        self.story.append(f"day {(self.network.now_ms - START_MS) / DAY_MS:4.1f}  {line}")

    def told(self) -> str:
        """Return the story, with names in place of ids."""
        text = "\n".join(self.story).replace("'", "")
        for key, name in self._names.items():
            text = text.replace(key, name)
        return re.sub(r"%\S{44}\.sha256", "…", text)


_UNTOLD = {"type", "version", "after", "branch", "recps", "counted", "details", "founder"}
UPSETS = (
    (History.join,),
    (History.take_seat,),
    (History.answer_elsewhere,),
    (History.leave, History.leave, History.join),
    (History.move,),
    (History.remove,),
    (History.hand_over,),
    (History.change_rule,),
    (History.close_early,),
    (History.set_clock_ahead,),
)
CHANGES = (
    History.correct,
    History.extend,
    History.change_dates,
    History.change_dates,
    History.withdraw,
)


def setting_of(seed: int) -> Setting:
    rng = Random(f"setting {seed}")
    circle_name = rng.choice([*MEMBERS])
    return Setting(
        private=rng.choice(PRIVATE),
        rule=rng.choice(RULES),
        quorum=rng.choice([0, 0, 50, 100]),
        place=circle_name,
        kind=rng.choice([*OPTIONS]),
        unlucky=rng.choice(MEMBERS[circle_name][:2]),
    )


def events_of(seed: int) -> list[Event]:
    """Return the events of a history. Each has only some kinds of upsets, so that these meet."""
    rng = Random(f"events {seed}")
    upsets = [act for acts in rng.sample(UPSETS, rng.randint(1, 6)) for act in acts]
    weather = [History.split, History.split, History.reunite] * rng.choice([0, 0, 1, 2, 4])
    periods = [
        (0, 0.9, [History.ask_everybody, History.ask]),
        (0, 3, [History.ask, rng.choice([History.ask, History.ask_everybody])]),
        (1, 4, [History.answer] * 12),
        (4, DAYS, [History.answer] * 8),
        (0, DAYS - 1, [*rng.choices(upsets, k=rng.choice([3, 6, 10, 20])), *weather]),
        (1, DAYS - 1, rng.choices(CHANGES, k=rng.choice([0, 2, 4]))),
        (DAYS, DAYS, [History.settle_ties]),
        (1, DAYS - 1, [History.replace] * 3 * (seed % 5 == 0)),
    ]
    return [
        Event(rng.uniform(first, last), act, rng.random())
        for first, last, acts in periods
        for act in acts
    ]


def shortest_story(seed: int, fault: str) -> str:
    """Return the story of a fault, without the events that it does not need."""
    events = events_of(seed)
    count = 0
    while len(events) != count:
        count = len(events)
        for event in reversed(events):
            fewer = [other for other in events if other is not event]
            if fault in History(seed).play(fewer).judge.faults:
                events = fewer
    history = History(seed).play(events)
    return f"Seed {seed}: {fault}\n{history.judge.faults[fault]}\n\n{history.told()}"
