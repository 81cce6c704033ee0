"""A row of the tables in ``calls``: one call that goes to ssb-server and to Lichen."""

import runpy
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any


def received(key: str) -> str:
    """Return a placeholder for the time at which a server received a message."""
    return f"received {key}"


class Call:
    """A call whose answers have to be equal. The answer of a stream is the list of its items.

    ``take``: the stream stays open; read this many items. Once it has given ``after`` items, the
    contents of ``arriving`` are added as messages of ``LATE``, and the calls of ``then`` are made.
    ``send``: the items for a sink (a text is sent as bytes) or a duplex.
    ``error``: both fail, and these members of the errors are equal. Otherwise neither may fail.
    ``view``: compare only this function of each answer.
    ``ours``: the answers differ, and this holds for Lichen's; an error is ``{"error": ...}``.
    ``why``: the difference and its reason, as the manual gives them. A ``view`` needs
    none if it only hides what differs between any two servers, such as a new signature.
    ``changes``: the logs differ afterwards, so the call runs after all others.
    """

    def __init__(
        self,
        name: str,
        *args: object,
        take: int | None = None,
        after: int = 0,
        arriving: Sequence[object] = (),
        then: Sequence[Sequence[object]] = (),
        send: Sequence[object] = (),
        error: Sequence[str] | None = None,
        view: Callable[[Any], object] = lambda answer: answer,
        ours: Callable[[Any], object] | None = None,
        why: str = "",
        changes: bool = False,
    ) -> None:
        assert why or ours is None, f"{name}: a difference needs a reason"
        assert (name, args) != ("gossip.enable", ("local",)), "that broadcasts on the real network"
        self.name = name
        self.asked = {"name": name, "args": args, "after": after, "send": send}
        if take is not None:
            self.asked["take"] = take
        self.arriving = arriving
        self.then = then
        self.error = error
        self.view = view
        self.ours = ours
        self.why = why
        self.changes = changes


def all_calls() -> dict[str, Call]:
    """Return the rows of all tables by a name each. Those that add messages come last."""
    rows = [
        (f"{file.stem}-{number}-{call.name}", call)
        for file in sorted(Path(__file__).with_name("calls").glob("*.py"))
        for number, call in enumerate(runpy.run_path(str(file))["CALLS"])
    ]
    return dict(sorted(rows, key=lambda row: (row[1].changes, bool(row[1].arriving))))
