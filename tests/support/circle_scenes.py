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
    while not (found := look()):
        assert time.monotonic() < end, "it did not happen"
        time.sleep(LOOK_S)
    return found


def found_circle(
    steward: RunningPeer, *members: RunningPeer, name: str = "Mill Lane", is_private: bool = False
) -> MsgId:
    """Found a circle, and wait until everybody is a member."""
    invited = [each.id for each in members] if is_private else []
    key = steward.call(api.Create(name, is_private, people=[*invited])).id
    for each in members:
        if is_private:
            each.call("groups.accept", {"group": steward.call(api.GetCircle(key)).group})
        each.call(api.Join(key))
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
    found = until(lambda: poll(peer, key).verdict)
    return found.name, found.choices


def notes(peer: RunningPeer, key: str) -> set[str]:
    """Return the codes of a question's notes."""
    return {each.code for each in poll(peer, key).notes}


def text_of(response: Response) -> str:
    """Return the words of a page that was served."""
    assert response.status == 200, response.path
    main = response.text.partition("<main")[2].partition("</main>")[0]
    return " ".join(html.unescape(re.sub(r"<[^>]*>", "", main)).split())


@contextmanager
def refused(words: str) -> Iterator[None]:
    """Expect an error with these words in its message or hint."""
    with pytest.raises(ApiError) as caught:
        yield
    assert words in f"{caught.value.message} {caught.value.hint}"
