"""The signed messages of a model street, from its founding until now, made without any peer.

Each day has 40 chat messages, three of them photos, and 20 reactions. Each week has a poll, which
is closed a week later, and a rota. At the end one poll is open. Everybody has joined by a poster.
"""

import os
import time
from collections.abc import Callable, Sequence
from random import Random

from lichen.apps.circles import content, rules
from lichen.apps.circles.content import Content, Poll, SignedAnswer, Vote
from lichen.feed import circles, votes
from lichen.feed.boxes import groups
from lichen.feed.boxes.answers import Join, encode_answer
from lichen.feed.boxes.curves import KEY_BYTES, curve_keys
from lichen.feed.boxes.recipients import GROUP_SCHEME, Recipient, direct_recipients
from lichen.feed.canonical import encode_compact
from lichen.feed.formats.classic import ClassicFormat
from lichen.feed.formats.sealing import SEAL_BYTES, Letter, seal_content, seal_letter
from lichen.feed.identity import Identity
from lichen.feed.message import FeedId, FeedState, Message, MsgId
from lichen.feed.statements import Statement
from lichen.lab.corpus.rng import CorpusRng
from lichen.lab.corpus.texts import write_words

CIRCLE = "Lane"
POLL = "When shall we meet"
"""The title of the open poll."""
DAY_MS = 86_400_000
DAY_POSTS = 40
DAY_PHOTOS = 3
VOTERS = 20
SHIFTS = 7
WEEK_MESSAGES = 7 * (DAY_POSTS + DAY_POSTS // 2) + (VOTERS + 2) + (SHIFTS + 1)
STEP_MS = 60_000
"""The time between two messages of one day."""


def name_of(number: int) -> str:
    """Return the name of a person. The first is the steward and host."""
    return f"Neighbour {number}" if number else "Ana"


class History:
    """Writes the messages. ``add_photo`` stores a photo, and returns the fields of its post."""

    def __init__(self, people: Sequence[Identity], add_photo: Callable[[], Content]) -> None:
        self.messages: list[Message] = []
        self._people = people
        self._steward = people[0]
        self._add_photo = add_photo
        self._format = ClassicFormat()
        self._states: dict[FeedId, FeedState] = {}
        self._rng = Random(0)
        self._words = CorpusRng(0)
        self._now_ms = 0

    def write(self, hosted: int, messages: int) -> None:
        """Found the circle, and add whole days with about so many messages.

        The steward hosts the first ``hosted`` of the others.
        """
        days = round(7 * messages / WEEK_MESSAGES)
        began_ms = int(time.time() * 1000) - days * DAY_MS
        self._now_ms = began_ms - DAY_MS
        self._found()
        numbers = range(1, len(self._people))
        for part, host in (numbers[:hosted], self._steward.id), (numbers[hosted:], None):
            for start in range(0, len(part), groups.INVITED_MAX):
                self._admit(part[start : start + groups.INVITED_MAX], host)
        due: dict[int, tuple[Poll, list[SignedAnswer]]] = {}
        for day in range(days):
            self._now_ms = began_ms + day * DAY_MS
            if day in due:
                self._close(*due.pop(day))
            if day % 7 == 0 and day + 7 < days:
                due[day + 7] = self._vote(day // 7)
                self._fill_rota(day // 7)
            self._chat()
        self._ask(self._steward, POLL, self._dates(40), 30)

    # The circle

    def _found(self) -> None:
        steward = self._steward
        self._publish(steward, {"type": "about", "about": steward.id, "name": name_of(0)})
        key = os.urandom(KEY_BYTES)
        readers = [Recipient(key, GROUP_SCHEME), self._direct(steward.id)]
        init = self._send(steward, Letter(groups.encode_group_init(), readers))
        group = groups.identify_group(init, key)
        assert group is not None, "its key opens it"
        self._group = group
        self._members_tip = init.key
        self._give_key([steward.id])
        self._say(steward, {"type": "about", "about": group.root, "name": CIRCLE})
        self._circle = self._say(steward, {"type": circles.CIRCLE, "name": CIRCLE}).key
        self._last_entry = self._circle
        self._say(steward, {"type": circles.MEMBER, "reads": circles.READS, "circle": self._circle})

    def _admit(self, numbers: Sequence[int], host: FeedId | None) -> None:
        founder = self._steward.id
        names = {self._people[number]: name_of(number) for number in numbers}
        changes: Content = {
            "add": [person.id for person in names],
            "names": {person.id: name for person, name in names.items()},
            "host": host,
        }
        entry = circles.encode_entry(self._circle, self._last_entry, changes)
        self._last_entry = self._say(self._steward, entry).key
        self._give_key([person.id for person in names])
        accepted = encode_answer(Join(self._group, founder, founder))
        joined = circles.encode_request(self._circle, founder, self._last_entry, is_joined=True)
        for person, name in names.items():
            self._publish(person, {**accepted, "recps": [person.id]})
            self._say(person, {**joined, "host": host, "nickname": name})

    def _give_key(self, feeds: Sequence[FeedId]) -> None:
        tips = groups.Tips([self._tip], [self._members_tip])
        text = groups.encode_add_member(self._group, feeds, tips, CIRCLE)
        readers = [self._group.recipient, *map(self._direct, feeds)]
        self._members_tip = self._send(self._steward, Letter(text, readers)).key

    def _direct(self, feed: FeedId) -> Recipient:
        return direct_recipients(curve_keys(self._steward), feed)[0]

    # A day and a week

    def _chat(self) -> None:
        thread: list[MsgId] = []
        for number in range(DAY_POSTS):
            post: Content = {"type": "post", "text": write_words(self._words, 12)}
            if number < DAY_PHOTOS:
                post |= self._add_photo()
            if thread:
                post |= {"root": thread[0], "branch": thread[-1]}
            thread.append(self._say(self._rng.choice(self._people), post).key)
            if number % 2:
                reaction = votes.encode_vote(votes.Vote(thread[-1], 1, "👍"))
                self._say(self._rng.choice(self._people), reaction)

    def _vote(self, week: int) -> tuple[Poll, list[SignedAnswer]]:
        choice: Content = {"type": "chooseOne", "choices": ["Apples", "Pears", "Plums"]}
        details = choice if week % 2 else self._dates(8)
        poll = self._ask(self._rng.choice(self._people), f"Question {week}", details, 5)
        voters = self._some(VOTERS)
        return poll, [self._answer(voter, poll, self._rng.randrange(3)) for voter in voters]

    def _fill_rota(self, week: int) -> None:
        starts = [self._in_days(day + 1) for day in range(SHIFTS)]
        details: Content = {
            "type": "signUp",
            "choices": [start[:16].replace("T", " ") for start in starts],
            "needed": [1] * SHIFTS,
            "zone": "UTC",
            "starts": [*starts],
            "days": [],
        }
        rota = self._ask(self._rng.choice(self._people), f"Rota {week}", details, SHIFTS)
        for shift, person in enumerate(self._some(SHIFTS)):
            self._answer(person, rota, shift)

    def _ask(self, asker: Identity, title: str, details: Content, days: int) -> Poll:
        question: Content = {"type": content.POLL, "version": "v1", "title": title}
        question |= {"closesAt": self._in_days(days), "details": details, "circle": self._circle}
        poll = content.parse_poll(self._say(asker, question))
        assert poll is not None, "it is well formed"
        return poll

    def _answer(self, person: Identity, poll: Poll, choice: int) -> SignedAnswer:
        vote = Vote((choice,))
        return SignedAnswer(self._say(person, content.encode_answer(poll, vote)), vote)

    def _close(self, poll: Poll, answers: list[SignedAnswer]) -> None:
        close = content.encode_close(poll, self._last_entry, answers, rules.add_up(poll, answers))
        asker = next(person for person in self._people if person.id == poll.asker)
        closer = self._steward if rules.is_closed_by_steward(poll) else asker
        key = self._say(closer, close).key
        if closer == self._steward:
            self._last_entry = key

    def _dates(self, first_day: int) -> Content:
        dates = [self._in_days(first_day + day) for day in range(3)]
        return {"type": "meetingTime", "choices": [*dates], "zone": "UTC", "days": []}

    def _in_days(self, days: int) -> str:
        return content.encode_time(self._now_ms + days * DAY_MS)

    def _some(self, count: int) -> list[Identity]:
        return self._rng.sample(self._people, min(count, len(self._people)))

    # Signing

    def _say(self, author: Identity, payload: Content) -> Statement:
        text = groups.encode_for_group(payload, self._group, groups.Tips([self._tip]))
        message = self._send(author, Letter(text, [self._group.recipient]))
        return Statement(message.key, author.id, message.sequence, payload, self._group.id)

    def _send(self, author: Identity, letter: Letter) -> Message:
        state = self._states.get(author.id)
        previous = state.key if state else None
        sealed = seal_letter(letter, author.id, previous, os.urandom(KEY_BYTES))
        message = self._sign(author, sealed)
        self._tip: MsgId = message.key
        return message

    def _publish(self, author: Identity, payload: Content) -> None:
        text = encode_compact(payload).encode()
        self._sign(author, seal_content(text, author.id, os.urandom(SEAL_BYTES)))

    def _sign(self, author: Identity, text: bytes) -> Message:
        self._now_ms += STEP_MS
        message = self._format.create(text, author, self._states.get(author.id), self._now_ms)
        self._states[author.id] = FeedState(message.sequence, message.key)
        self.messages.append(message)
        return message
