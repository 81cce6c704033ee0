"""Steps that the tests of circles share."""

import html
import re
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import pytest

from lichen.apps.circles import api
from lichen.sdk import ApiError, MsgId
from lichen.sdk.testing import Response, RunningPeer

LOOK_S = 0.03
"""The pause between two looks, in which the timers of the peers fall due."""


def until[Found](look: Callable[[], Found | None]) -> Found:
    """Repeat a call, during which the peers run, until it returns something."""
    end = time.monotonic() + 60
    while not (outcome := look()):
        assert time.monotonic() < end, "it did not happen"
        time.sleep(LOOK_S)
    return outcome


def found_circle(
    steward: RunningPeer, *members: RunningPeer, name: str = "Mill Lane", is_private: bool = False
) -> MsgId:
    """Found a circle, and wait until everybody is a member."""
    invited = [member.id for member in members] if is_private else []
    key = steward.call(api.Create(name, is_private, people=[*invited])).id
    for member in members:
        if is_private:
            member.call("groups.accept", {"group": steward.call(api.GetCircle(key)).group})
        member.call(api.Join(key))
    if not is_private:
        steward.call(api.Admit(key, everybody=True))
    until(lambda: steward.call(api.GetCircle(key)).member_count == 1 + len(members))
    return key


def ask(peer: RunningPeer, circle: str | None, kind: str, *options: str, **more: Any) -> MsgId:
    """Ask a question. Without dates it is open for exactly a week, at any time of day."""
    if kind not in ("date", "sign-up"):
        more.setdefault("until", "7d")
    request = api.Ask(
        kind, more.pop("title", "What now?"), options=[*options], circle=circle, **more
    )
    return peer.call(request).id


def answer(peer: RunningPeer, key: str, *choices: int | str, **more: Any) -> api.Done:
    """Answer a question."""
    return peer.call(api.AnswerPoll(key, [*choices], **more))


def poll(peer: RunningPeer, key: str) -> api.PollDetails:
    """Return a question as a peer sees it."""
    return peer.call(api.GetPoll(key))


def verdict(peer: RunningPeer, key: str) -> tuple[str, tuple[int, ...]]:
    """Wait for the verdict of a question."""
    poll_verdict = until(lambda: poll(peer, key).verdict)
    return poll_verdict.name, poll_verdict.choices


def notes(peer: RunningPeer, key: str) -> set[str]:
    """Return the codes of a question's notes."""
    return {note.code for note in poll(peer, key).notes}


def text_of(response: Response) -> str:
    """Return the words of a page that was served."""
    assert response.status == 200, response.path
    main = response.text.partition("<main")[2].partition("</main>")[0]
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", main)).split())


@contextmanager
def refused(expected_text: str) -> Iterator[None]:
    """Expect an error with these words in its message or hint."""
    with pytest.raises(ApiError) as caught:
        yield
    assert expected_text in f"{caught.value.message} {caught.value.hint}"
