"""A pledge in a circle of circles, and a cascade without one, in the lab.

The peers run the real core. They publish the messages of circles and questions, and each decides
from its own log with the app's rules. The people are a model; see docs/explanation/together.md.

Pledge and cascade run side by side and ignore each other, so they have the same people, links and
absences.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from math import inf
from statistics import NormalDist, fmean
from typing import Any

import msgspec
import orjson
from msgspec.structs import replace

from lichen.apps.circles import content
from lichen.apps.circles.content import POLL, Poll, Report, Vote
from lichen.apps.circles.kinds import Kind
from lichen.apps.circles.rules import CHECKED, MET, OPEN, Tally, pledgers, tally
from lichen.feed.circles import CIRCLE, Circle, encode_request, read_circle
from lichen.feed.message import ChainedMessage, FeedId, MsgId
from lichen.feed.statements import Statement
from lichen.gossip.events import FeedsSought, FellowsChanged
from lichen.lab.acceptance.community import draw_follows
from lichen.lab.acceptance.harness import offer_shuffled, populate
from lichen.lab.world.links import End, frame_bytes
from lichen.lab.world.peers import START_MS, LabPeer
from lichen.lab.world.rng import Rng
from lichen.lab.world.tuning import rare_collections
from lichen.lab.world.world import Watcher
from lichen.wire.events import Command

THRESHOLDS = NormalDist(0.25, 0.10)
"""The share of everybody that must act for somebody to act too."""
STEPS = 10
"""The pledge has a step at each tenth of everybody."""
DAY_S = 40
LOOKS = 4
"""A day in virtual seconds, and how often a day somebody who is online looks at their peer."""
DAYS = 14
DEADLINE_DAYS = 7
EARLIER_DAYS = 3
"""The days of a run, until the deadline, and by which a copy's deadline is earlier."""
ACTED = "acted"
"""The type of the message by which somebody shows that they act without a pledge."""


class Setting(msgspec.Struct, frozen=True):
    """The parameters of a run."""

    people: int
    circle_size: int
    seed: int = 1
    hops: int = 2
    offline: float = 0.3


class Result(msgspec.Struct, frozen=True):
    """The results of a run. Shares are of everybody; means are of members who are not delegates."""

    setting: Setting
    answered: list[float]
    acting: list[float]
    imitating: list[float]
    """After each look, from the day of the question on."""
    counted: float
    """The share in the total of the step that was met."""
    stored_kb: float
    circle_kb: float
    """The part of ``stored_kb`` that is from the own circle."""
    received_kb: float
    delegate_kb: float
    everything_kb: float
    """All messages of all people."""


class Village(Watcher):
    """People on the lab's ring of friends. Neighbours form circles, and their stewards a parent."""

    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        size = setting.people
        follows = {
            follower: to - {size} for follower, to in draw_follows(setting.seed, size).items()
        }
        firsts = range(0, size, setting.circle_size)
        for first in firsts[1:]:  # a link into a circle also makes friends
            follows[first].add(0)
            follows[0].add(first)
        self.world = populate(setting.seed, follows, [None] * size)
        self.world.watcher = self
        self.received: Counter[int] = Counter()
        self.acts: list[Statement] = []
        self._statements: dict[bytes, Statement] = {}
        rng = Rng(setting.seed, "thresholds")
        self.people = [
            Person(self, peer, THRESHOLDS.inv_cdf(rng.random())) for peer in self.world.peers
        ]
        streets = [self.people[first : first + setting.circle_size] for first in firsts]
        self.delegates = [street[0] for street in streets]
        children = [found(street) for street in streets]
        self.parent = found(self.delegates, children)
        for person in self.people:
            known = {circle[0].peer.number for circle in person.joined.values()}
            known = (known | follows[person.peer.number]) - {person.peer.number}
            offer_shuffled(person.peer, [self.world.peers[number] for number in sorted(known)])
            person.peer.hops_max = setting.hops

    def delivered(self, end: End, command: Command) -> None:
        self.received[end.owner.number] += frame_bytes(command)

    def statement(self, data: bytes) -> Statement:
        if data not in self._statements:
            message = self.world.feed_format.chain_text(data)
            assert isinstance(message, ChainedMessage)
            self._statements[data] = Statement(
                message.key,
                message.author,
                message.sequence,
                orjson.loads(message.content),
                "",
                message.timestamp,
            )
        return self._statements[data]

    def begin_day(self, rng: Rng) -> None:
        """Draw who is offline today."""
        offline = set(rng.sample(self.people, round(self.setting.offline * len(self.people))))
        for person in self.people:
            if person in offline and person.peer.is_up:
                person.peer.stop()
        for person in self.people:
            if person not in offline and not person.peer.is_up:
                person.start()


class Person:
    """The owner of a peer of the lab, who reads only its log."""

    def __init__(self, village: Village, peer: LabPeer, threshold: float) -> None:
        self.village = village
        self.peer = peer
        self.id = peer.id
        self.threshold = threshold
        self.joined: dict[MsgId, Sequence[Person]] = {}
        """The people of each circle, the steward first."""
        self.has_answered = self.is_acting = self.is_imitating = False
        self._sought: dict[FeedId, float] = {}
        self._stewards_had: list[int] = []
        self._circles: list[Circle] = []

    def publish(self, payload: Any) -> Statement:
        self.peer.publish(payload)
        return self.village.statement(self.peer.log.feeds[self.id][-1])

    def read(self) -> list[Statement]:
        feeds = self.peer.log.feeds.values()
        return [self.village.statement(data) for feed in feeds for data in feed]

    def start(self) -> None:
        self.peer.start()
        self._seek(feed for circle in self._circles for feed in circle.feeds)

    def _seek(self, feeds: Iterable[FeedId]) -> None:
        founders = (people[0].id for people in self.joined.values())
        self._sought = dict.fromkeys((*founders, *feeds), inf)
        self.peer.world.dispatch(self.peer, FeedsSought("circles", self._sought, inf))
        fellows = {feed: True for feed in self._sought if feed != self.id}
        self.peer.world.dispatch(self.peer, FellowsChanged(fellows))

    def read_minutes(self) -> bool:
        """Fetch the feeds that the minutes name; return whether a steward has written anything."""
        held = [self.peer.has(people[0].peer) for people in self.joined.values()]
        if held == self._stewards_had:
            return False
        self._stewards_had, statements = held, self.read()
        self._circles = [*filter(None, (read_circle(key, statements) for key in self.joined))]
        feeds = [feed for circle in self._circles for feed in circle.feeds]
        if not self._sought.keys() >= set(feeds):
            self._seek(feeds)
        return True

    def poll_in(self, key: MsgId) -> Tally | None:
        """Return the state of the only question of a circle."""
        statements = self.read()
        polls = (statement for statement in statements if statement.type == POLL)
        first = next((poll for poll in polls if poll.content["circle"] == key), None)
        messages = content.read_poll_messages(first.key, statements) if first else None
        return tally(messages, read_circle(key, statements)) if messages else None

    def imitate(self) -> None:
        """Act if enough of the people whose feeds are here have acted."""
        others = self.peer.log.feeds.keys() - {self.id}
        acting = sum(
            self.peer.log.received(act.author) >= act.sequence for act in self.village.acts
        )
        if acting / max(1, len(others)) >= self.threshold:
            self.village.acts.append(self.publish({"type": ACTED}))
            self.is_imitating = True

    def pledge(self) -> None:
        """Answer the question of the own circle, and act once it is met."""
        own = self.poll_in(next(iter(self.joined)))
        if own is None:
            return
        poll = own.poll
        needed = self.threshold * self.village.setting.people
        steps = [step for step, number in enumerate(poll.numbers) if number >= needed]
        if steps and not self.has_answered:
            self.publish(content.encode_answer(poll, Vote((steps[0],))))
            self.has_answered = True
            self.pledge()  # a pledge that is met can still be joined
        elif own.verdict is not None and own.verdict.name == MET:
            acting = pledgers(own.latest.answers, own.verdict.choices[0])
            self.is_acting = any(answer.author == self.id for answer in acting)

    def delegate(self) -> None:
        """Ask, pass down, close, report and bring back the result, whichever is due."""
        child, parent = self.joined
        top = self.poll_in(parent)
        own = self.poll_in(child)
        now_ms = START_MS + 1000 * self.peer.world.now
        day_ms = 1000 * DAY_S
        if top is None:
            if self is self.joined[parent][0]:
                self._ask(parent, round(now_ms) + DEADLINE_DAYS * day_ms)
            return
        if own is None:
            deadline_ms = (top.poll.deadline_ms or 0) - EARLIER_DAYS * day_ms
            copy = replace(top.poll, circle=child, origin=top.poll.key, counts_people=False)
            if now_ms < deadline_ms:
                self.publish(content.encode_poll(replace(copy, deadline_ms=deadline_ms)))
        elif own.close and not any(answer.author == self.id for answer in top.messages.answers):
            report = Report(child, own.close.statement.key, own.count.totals)
            self.publish(content.encode_answer(top.poll, Vote(report=report)))
        elif top.state == CHECKED and top.close and top.verdict and own.outcome is None:
            result = {"verdict": top.verdict.name, "totals": top.count.totals}
            outcome = content.encode_outcome(own.poll, top.verdict.choices, "")
            self.publish({**outcome, "result": {**result, "close": top.close.statement.key}})
        for question in filter(None, (own, top)):
            is_due = now_ms >= (question.poll.deadline_ms or 0) + day_ms
            if is_due and question.state == OPEN and question.closer == self.id and question.circle:
                counted = question.count.answers, question.count.totals
                self.publish(content.encode_close(question.poll, question.circle.last, *counted))

    def _ask(self, circle: MsgId, deadline_ms: int) -> None:
        size = self.village.setting.people
        steps = tuple(size * step // STEPS for step in range(1, STEPS + 1))
        poll = Poll(
            statement=self.read()[0],
            kind=Kind.PLEDGE,
            title="Clear the stream",
            options=tuple(map(str, steps)),
            numbers=steps,
            deadline_ms=deadline_ms,
            circle=circle,
            counts_people=True,
        )
        self.publish(content.encode_poll(poll))

    def stored_kb(self, authors: Iterable[FeedId] | None = None) -> float:
        feeds = self.peer.log.feeds
        return (
            sum(len(data) for author in authors or feeds for data in feeds.get(author, ())) / 1000
        )


def found(people: Sequence[Person], children: Sequence[MsgId] = ()) -> MsgId:
    """Have the first person found a circle and admit the others, as delegates of any children."""
    steward, *others = people
    key = steward.publish({"type": CIRCLE, "name": f"Circle {steward.peer.number}"}).key
    for person in others:
        person.publish(encode_request(key, steward.id, key, is_joined=True))
    admission = {
        "type": CIRCLE,
        "circle": key,
        "after": key,
        "add": [person.id for person in others],
    }
    seats = {person.id: child for person, child in zip(people, children, strict=False)}
    steward.publish({**admission, "seats": seats} if seats else admission)
    for person in people:
        person.joined[key] = people
    return key


def run(setting: Setting) -> Result:
    """Run a day in which the peers meet, and then the days of the question."""
    with rare_collections():
        village = Village(setting)
        rng = Rng(setting.seed, "offline")
        world = village.world
        people = village.people
        answered = []
        acting = []
        imitating = []
        for look in range(-LOOKS, DAYS * LOOKS):
            if look % LOOKS == 0:
                village.begin_day(rng)
            world.run(world.now + DAY_S / LOOKS / 2)
            for person in (resident for resident in people if resident.peer.is_up):
                has_news = person.read_minutes()
                is_delegate = len(person.joined) > 1
                if look >= 0 and is_delegate:
                    person.delegate()
                if look >= 0 and (has_news or is_delegate):
                    person.pledge()
                if look >= 0 and not person.is_imitating:
                    person.imitate()
            world.run(world.now + DAY_S / LOOKS / 2)
            answered.append(fmean(person.has_answered for person in people))
            acting.append(fmean(person.is_acting for person in people))
            imitating.append(len(village.acts) / len(people))
    members = [person for person in people if len(person.joined) == 1]
    top = village.delegates[0].poll_in(village.parent)
    met = top.verdict.choices if top and top.verdict else ()
    return Result(
        setting,
        answered[LOOKS:],
        acting[LOOKS:],
        imitating[LOOKS:],
        counted=top.count.totals[met[0]] / len(people) if top and met else 0,
        stored_kb=fmean(member.stored_kb() for member in members),
        circle_kb=fmean(
            member.stored_kb([person.id for circle in member.joined.values() for person in circle])
            for member in members
        ),
        received_kb=fmean(village.received[member.peer.number] for member in members) / 1000,
        delegate_kb=fmean(delegate.stored_kb() for delegate in village.delegates),
        everything_kb=sum(person.stored_kb([person.id]) for person in people),
    )
