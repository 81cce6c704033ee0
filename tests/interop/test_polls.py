"""Questions between Lichen and scuttle-poll: each answers the other's, and both count alike."""

import json
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

import httpx
import pytest
from scenes import SYNC_S_MAX, MakePeer, befriend
from statement_log import ANA, DATES, DEADLINE_MS, START_MS, StatementLog, crowd

import install
from lichen.apps.circles import content
from lichen.apps.circles.content import Poll, Vote
from lichen.node.interface.paths import segment_of

pytestmark = [pytest.mark.slow, pytest.mark.needs("js-programs")]

PRELOAD = f"NODE_OPTIONS=--require={Path(__file__).with_name('scuttle-poll.js')}"
TREES = ["Oak", "Ash", "Grüne Erle 🌱"]
FUTURE = [date.replace("2031", "2101") for date in DATES]


@pytest.fixture(scope="module")
def modules() -> Path:
    return install.modules("programs")


def test_polls_go_both_ways(make_peer: MakePeer, modules: Path) -> None:
    lichen = make_peer("lichen", serving=("--host", "127.0.0.1", "--no-lan", "--web-port", "0"))
    other = make_peer("legacy", within=("env", PRELOAD, f"POLL_MODULES={modules}"))
    befriend(lichen, other)
    lichen.connect(other.address)

    def sync() -> None:
        lichen.wait_for({other.feed: other.received(other.feed)}, SYNC_S_MAX)
        other.wait_for({lichen.feed: lichen.received(lichen.feed)}, SYNC_S_MAX)

    def ask(kind: str, options: list[str]) -> str:
        return lichen.call("polls.ask", {"kind": kind, "title": "Ours", "options": options})["id"]

    their_poll = {"title": "Theirs", "closesAt": FUTURE[0]}
    choices = [
        ask("choice", TREES),
        other.call("ask", "ChooseOne", their_poll | {"choices": TREES}),
    ]
    dates = [
        ask("date", FUTURE),
        other.call("ask", "MeetingTime", their_poll | {"choices": FUTURE}),
    ]
    sync()
    for choice, date in zip(choices, dates, strict=True):
        for index in (0, 2):
            lichen.call("polls.answer", {"id": choice, "choices": [index], "reason": "Shade"})
        lichen.call("polls.answer", {"id": date, "choices": [0, 1], "maybe": [2]})
        other.call("answer", "ChooseOne", choice, {"choice": 2})
        other.call("answer", "MeetingTime", date, {"choices": [1]})
    other.call("resolve", choices[1], {"choices": [2], "body": "Alder it is"})
    sync()
    lichen.call("polls.close", {"id": choices[0], "anyway": True})
    lichen.call("polls.outcome", {"id": choices[0], "body": "Alder it is"})
    sync()

    both = sorted([lichen.feed, other.feed])
    for keys, labels, voters in (
        (choices, TREES, [[], [], both]),
        (dates, FUTURE, [[lichen.feed], both, []]),
    ):
        for key, title in zip(keys, ("Ours", "Theirs"), strict=True):
            here = lichen.call("polls.get", {"id": key})
            outcome = here["outcome"] and [here["outcome"]["choices"], here["outcome"]["body"]]
            assert outcome == ([[2], "Alder it is"] if key in choices else None)
            assert other.call("poll", key) == {"title": title, "voters": voters, "outcome": outcome}
            assert (here["title"], [option["label"] for option in here["options"]]) == (
                title,
                labels,
            )
            assert [option["total"] for option in here["options"]] == [*map(len, voters)]
            assert here["state"] == ("checked" if key == choices[0] else "open")

    with httpx.Client(follow_redirects=True) as browser:
        origin = browser.get(lichen.open_web()).url
        page = browser.get(
            origin.copy_with(path=f"/questions/{segment_of(choices[1])}", query=None)
        )
    assert [text for text in ("Theirs", *TREES, "Alder it is") if text not in page.text] == []


def make_poll(rng: Random) -> tuple[StatementLog, Poll]:
    """Return a choice or a date poll with changed, late and malformed answers."""
    log = StatementLog()
    kind = rng.choice(["choice", "date"])
    people = crowd(5)
    draft = StatementLog().ask(
        kind, None, (TREES if kind == "choice" else DATES)[rng.randrange(2) :]
    )
    question = content.parse_poll(log.write(ANA, content.encode_poll(draft)))
    last = {}
    for _ in range(rng.randrange(12)):
        author = rng.choice(people)
        indexes = rng.sample(range(3), 3)
        count = 1 if kind == "choice" else rng.randrange(4)
        vote = Vote((*indexes[:count],), (*(index for index in indexes[count:] if index == 0),))
        is_withdrawn = kind == "date" and rng.random() < 0.1
        answer = content.encode_answer(
            question, None if is_withdrawn else vote, last.get(author, [])
        )
        at_ms = rng.choice([START_MS, START_MS + 1, DEADLINE_MS, DEADLINE_MS + 1])
        last[author] = [log.write(author, answer, at_ms).key]
    return log, question


def test_1000_polls_are_counted_alike(run_node: Callable[..., list[bytes]], modules: Path) -> None:
    lines = []
    expected = []
    for log, question in map(make_poll, map(Random, range(1000))):
        messages: list[dict[str, Any]] = [
            {
                "key": statement.key,
                "value": {
                    "author": statement.author,
                    "timestamp": statement.claimed_ms,
                    "content": statement.content,
                },
                "timestamp": number,
            }
            for number, statement in enumerate(log.statements)
        ]
        lines.append(json.dumps(messages).encode())
        expected.append([*log.tally(question).count.totals[: len(question.options)]])
    answers = map(json.loads, run_node("polls.js", lines, str(modules)))
    assert [[*map(len, answer["voters"])] for answer in answers] == expected
    assert sum(map(sum, expected)) > 2000
