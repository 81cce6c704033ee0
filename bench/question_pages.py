"""The pages of circles and questions, from a real peer over HTTP, beside a thread and Home.

The peer's owner is the steward. The other members are generated, and their messages are imported.
"""

import json
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from lichen.apps.circles.kinds import Kind

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "js"))

from figures import Row, cpu_s, percentile
from lichen_peer import LichenPeer
from visitor import Visitor

from lichen.apps.circles import content
from lichen.apps.circles.content import Poll, Vote
from lichen.feed.boxes.curves import KEY_BYTES, curve_keys
from lichen.feed.boxes.envelope import unbox2
from lichen.feed.boxes.groups import AddMember, Group, Tips, encode_for_group, parse_group_content
from lichen.feed.boxes.recipients import direct_recipients
from lichen.feed.boxes.texts import parse_boxed
from lichen.feed.circles import CIRCLE, encode_request
from lichen.feed.formats.sealing import Letter, seal_letter
from lichen.feed.identity import generate_identity
from lichen.feed.message import FeedId, MsgId
from lichen.feed.statements import Statement, addressed
from lichen.lab.corpus.feed import SignedFeed
from lichen.node.interface.paths import segment_of

SERVING = ("--host", "127.0.0.1", "--no-lan", "--no-pubs", "--web-port", "0")
P99_MS_MAX = 100
ADMITTED_MAX = 50
"""The members that one entry of the minutes adds."""
WEEK_MS = 7 * 86_400_000
WAIT_S_MAX = 600


class Place:
    """A circle of the peer's owner and generated members."""

    def __init__(self, peer: LichenPeer, size: int, *, is_private: bool) -> None:
        self.peer, self._waiting = peer, list[bytes]()
        self.members = [SignedFeed(generate_identity(os.urandom(32))) for _ in range(size - 1)]
        self._group: Group | None = None
        for number, member in enumerate(self.members):
            self.write(member, {"type": "about", "about": member.id, "name": f"Member {number}"})
        invited = [self.members[0].id] if is_private else []
        request = {"name": "Mill Lane", "private": is_private, "people": invited}
        self.key = last = peer.call("circles.create", request)["id"]
        self._group = self._open_invitation(self.members[0]) if is_private else None
        for member in self.members:
            self.write(member, encode_request(self.key, FeedId(peer.feed), last, is_joined=True))
        for first in range(0, size - 1, ADMITTED_MAX):
            added = [member.id for member in self.members[first : first + ADMITTED_MAX]]
            last = self.publish({"type": CIRCLE, "circle": self.key, "after": last, "add": added})
        self.last = last
        """The last entry of the minutes."""

    def _open_invitation(self, member: SignedFeed) -> Group:
        steward = FeedId(self.peer.feed)
        keys = direct_recipients(curve_keys(member.identity), steward)
        for _key, text in self.peer.messages(steward):
            value = json.loads(text)
            boxed = parse_boxed(json.dumps(value["content"]).encode())
            opened = boxed and unbox2(boxed.data, steward, value["previous"], keys)
            if opened and isinstance(
                invitation := parse_group_content(json.loads(opened.plain)), AddMember
            ):
                return invitation.group
        raise AssertionError("the member is not invited")

    def publish(self, payload: Any) -> MsgId:
        """Publish as the owner."""
        readers = self._group.id if self._group else ""
        return MsgId(self.peer.call("publish", addressed(payload, readers))["key"])

    def write(self, member: SignedFeed, payload: Any) -> MsgId:
        """Sign as a member; ``deliver`` gives it to the peer."""
        if group := self._group:
            letter = Letter(encode_for_group(payload, group, Tips(())), [group.recipient])
            previous = member.state.key if member.state else None
            payload = json.loads(seal_letter(letter, member.id, previous, os.urandom(KEY_BYTES)))
        message = member.add(payload, 1000 * time.time())
        self._waiting.append(message.data)
        return message.key

    def deliver(self) -> None:
        file = self.peer.home.with_suffix(".jsonl")
        file.write_bytes(b"".join(data + b"\n" for data in self._waiting))
        self._waiting.clear()
        self.peer.load(file)

    def ask(self, kind: Kind, title: str) -> Poll:
        """Ask a question that every member answers, some with a reason."""
        steps = tuple(range(20, 201, 20)) if kind.traits.has_steps else ()

        def question(key: MsgId) -> Poll:
            return Poll(
                statement=Statement(key, self.members[0].id, 0, {}),
                kind=kind,
                title=title,
                options=kind.traits.fixed_options or tuple(map(str, steps)),
                numbers=steps,
                deadline_ms=round(1000 * time.time()) + WEEK_MS,
                circle=self.key,
            )

        poll = question(self.write(self.members[0], content.encode_poll(question(self.key))))
        self.publish(content.encode_answer(poll, Vote((0,))))
        for number in range(len(self.members)):
            self.answer(poll, number, "" if number % 4 else f"I have *{number}* reasons.")
        return poll

    def answer(self, question: Poll, number: int, reason: str) -> None:
        vote = Vote((number % len(question.options),))
        member = self.members[number % len(self.members)]
        self.write(member, content.encode_answer(question, vote, reason=reason))

    def reply(self, root: MsgId, number: int, text: str) -> None:
        member = self.members[number % len(self.members)]
        self.write(member, {"type": "post", "root": root, "branch": root, "text": text})


class Timer:
    """Times the pages of one place."""

    def __init__(self, place: Place, visits: int) -> None:
        self._place = place
        self._visits = visits

    def page(
        self, subject: str, path: str, shows: str, change: Callable[[int], None] | None = None
    ) -> Row:
        """Time a page. With ``change``, a new message arrives right before each visit."""
        peer = self._place.peer
        times_ms = []
        used_s = 0.0
        self._place.deliver()
        peer.wait_until_ready(WAIT_S_MAX)
        with Visitor(peer.open_web()) as visitor:
            first = visitor.get(path)
            assert shows.encode() in first.body, f"{subject} lacks {shows}"
            for number in range(self._visits):
                if change:
                    change(number)
                    self._place.deliver()
                used_s -= cpu_s(peer.pid)
                times_ms.append(visitor.get(path).ms)
                used_s += cpu_s(peer.pid)
        figures = {"p50_ms": percentile(times_ms, 0.5), "p99_ms": percentile(times_ms, 0.99)}
        figures |= {"cpu_ms": 1000 * used_s / self._visits, "first_ms": first.ms}
        return Row("pages", subject, figures | {"kB": len(first.body) / 1000})


def question_rows(place: Place, timer: Timer, readers: str) -> Iterator[Row]:
    for kind in (Kind.PROPOSAL, Kind.PLEDGE):
        poll = place.ask(kind, "Clear the stream")
        subject = f"question, {readers} {kind}"
        path = f"/questions/{segment_of(poll.key)}"
        yield timer.page(subject, path, poll.title)

        def answer(number: int, poll: Poll = poll) -> None:
            place.answer(poll, number + 1, f"On second thought, {number}.")

        yield timer.page(f"{subject}, after an answer", path, poll.title, answer)
        details = place.peer.call("polls.get", poll.key)
        assert details["answerCount"] == len(place.members) + 1, "every answer counts"


def baseline_rows(place: Place, timer: Timer) -> Iterator[Row]:
    for member in place.members:
        place.peer.follow(member.id)
    root = place.publish({"type": "post", "text": "Clear the stream"})
    for number in range(len(place.members) + 1):
        place.reply(root, number, f"I have *{number}* reasons.")
    yield timer.page("thread", f"/thread/{segment_of(root)}", "reasons")
    yield timer.page("home", "/", "Clear the stream")


def list_rows(place: Place, timer: Timer, readers: str, questions: int) -> Iterator[Row]:
    polls = [place.ask(Kind.PROPOSAL, f"Proposal {number}") for number in range(questions)]

    def answer(number: int) -> None:
        place.answer(polls[number % questions], number + 1, "On second thought.")

    for subject, path in ("circles", "/circles"), ("circle", f"/circles/{segment_of(place.key)}"):
        yield timer.page(f"{subject}, {readers}", path, "Mill Lane")
        yield timer.page(f"{subject}, {readers}, after an answer", path, "Mill Lane", answer)


@contextmanager
def timed_place(size: int, readers: str, visits: int) -> Iterator[tuple[Place, Timer]]:
    with tempfile.TemporaryDirectory() as folder:
        peer = LichenPeer(Path(folder, "home"), serving=SERVING).start()
        try:
            place = Place(peer, size, is_private=readers == "private")
            yield place, Timer(place, visits)
        finally:
            peer.kill()


def measure(answers: int, questions: int, visits: int) -> list[Row]:
    """Time a question with so many answers, and lists of questions with a quarter as many."""
    rows: list[Row] = []
    for readers in ("public", "private"):
        with timed_place(answers, readers, visits) as (place, timer):
            rows += question_rows(place, timer, readers)
            rows += baseline_rows(place, timer) if readers == "public" else ()
        with timed_place(answers // 4, readers, visits) as (place, timer):
            rows += list_rows(place, timer, readers, questions)
    return rows
