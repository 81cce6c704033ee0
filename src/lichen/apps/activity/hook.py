"""The hook: a program that the owner has set to run when there is new activity.

The method ``activity.hook`` sets and tests it, and ``HookOutlet`` runs it in the background. No web
page can set it. Untrusted text reaches it only as JSON on standard input, never in its arguments. A
hosted peer has none, whatever a restored backup says: the computer is somebody else's.

The command and its last failure are *notes*: small values that stay on this machine.
"""

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

import msgspec

from lichen.apps.activity.outlets import Outlet
from lichen.feed.canonical import JsonValue
from lichen.sdk import ApiError, Peer, later, log, run_limited
from lichen.text.lines import clean_line
from lichen.words import N_, Words, language_of_environment, words_for

if TYPE_CHECKING:
    from lichen.apps.activity.news import Fresh, News

COMMAND_NOTE = "hook"
FAILURE_NOTE = "hook-failure"
"""The note with the exit code and error output of the last run; absent unless that run failed."""
PLACEHOLDER = "{summary}"
"""In an argument, this becomes counts such as "2 replies", which contain no untrusted text."""
NOT_STARTED = 71
"""The exit code that is recorded for a program that cannot be started: EX_OSERR."""
CPU_S_MAX = 10
"""The CPU time limit of a hook; its wall-clock limit is three times as long."""
ADDRESS_BYTES_MAX = 1 << 40
"""The address space limit. Go and JavaScript programs reserve far more than they use."""
OUTPUT_BYTES_MAX = 1 << 20
"""The output limit of a hook; its output is discarded."""
ERROR_CHARACTERS_MAX = 300
"""The stored length of a failed hook's error output."""

_news = later("lichen.apps.activity.news")
"""Imported on first use, so that a peer without a hook does not load the queries."""


def command_of(peer: Peer) -> list[str]:
    """Return the program and its arguments; an empty list if there is no hook."""
    stored = None if peer.host else peer.note(COMMAND_NOTE)
    return [str(argument) for argument in stored] if isinstance(stored, list) else []


def set_command(peer: Peer, command: Sequence[str]) -> None:
    """Set the hook; an empty list removes it. Raises ApiError."""
    if not all(map(_is_argument, command)):
        raise ApiError("usage", N_("The command is a list of texts: a program and its arguments."))
    peer.set_note(COMMAND_NOTE, [*command] or None)
    peer.set_note(FAILURE_NOTE, None)
    peer.shared(HookOutlet).wake()


async def try_hook(peer: Peer) -> None:
    """Run the hook once with a test notification. Raises ApiError if there is no hook."""
    command = command_of(peer)
    if not command:
        raise ApiError("not-found", N_("No notification command is set."))
    text = _words().gettext("Notifications work.")
    await _run(peer, command, _news.News(count=0, summary=text, title=text))


class HookOutlet(Outlet):
    """Runs the hook for new activity. ``Outlet`` decides when, and what is new."""

    def _is_on(self) -> bool:
        return bool(command_of(self._peer))

    async def _notify(self, fresh: "Fresh") -> None:
        command = command_of(self._peer)
        await _run(self._peer, command, await _news.news_of(self._peer, _words(), fresh))


async def _run(peer: Peer, command: Sequence[str], news: "News") -> None:
    """Run the hook and record whether it failed. A failed run is not repeated."""
    try:
        ended = await run_limited(
            [argument.replace(PLACEHOLDER, news.summary) for argument in command],
            data=msgspec.json.encode(news) + b"\n",
            memory_bytes=ADDRESS_BYTES_MAX,
            cpu_s=CPU_S_MAX,
            output_bytes=OUTPUT_BYTES_MAX,
        )
        code = ended.code
        errors = ended.errors.decode(errors="replace")
    except OSError as error:
        code = NOT_STARTED
        errors = str(error)
    failure: JsonValue = None
    # The code is None if a limit has stopped the program.
    if code != 0:
        log.warning("activity-hook-failed", code=code)
        failure = {"code": code, "errors": clean_line(errors, ERROR_CHARACTERS_MAX)}
    peer.set_note(FAILURE_NOTE, failure)


def _is_argument(value: str) -> bool:
    """Return whether a text has no NUL and no lone surrogate, so a program can be given it."""
    return not any(char == "\0" or "\ud800" <= char <= "\udfff" for char in value)


def _words() -> Words:
    """Return the translator for the language of the peer's environment variables."""
    return words_for(language_of_environment(os.environ))
