"""The codes of refusals and notes, so that mypy finds a misspelt one.

Results of the API carry these codes, and ``wording.py`` and ``membership/wording.py`` have the
sentence that people see for each. ``tests/apps/circles/test_kinds.py`` fails if a code has none.
One code can be in several lists, with a sentence for each use.

The types serve only mypy. A client decodes any text as a code, since its peer may be of another
version.
"""

from typing import Literal

Refusal = Literal[
    "asked-again",
    "closed",
    "closed-before",
    "delegate",
    "elsewhere",
    "elsewhere-pending",
    "excluded",
    "late",
    "no-circle",
    "not-a-member",
    "seat-late",
    "seat-left",
    "seat-no-steward",
    "seat-public",
    "undone",
    "withdrawn",
]
"""Why the owner cannot answer a poll. ``polls/seats.py`` chooses among them.

A "seat" code is for a delegate, who represents their circle in a wider one. An "elsewhere" code
says that the owner's answer to the same question may count in another circle.
"""

CloseProblem = Literal["malformed", "not-an-answer", "not-a-member", "twice", "wrong-totals"]
"""Why a close, the message that ends a poll and lists the counted answers, is invalid."""

Caution = Literal[
    "asked-again",
    "blocks-closer",
    "clock",
    "closer-blocks",
    "deputy-unheard",
    "host-away",
    "leave-unrecorded",
    "members-changed",
    "not-due",
    "not-kept",
    "rule-changed",
    "unheard",
    "unmet",
    "unreached",
    "unreported",
]
"""A reason not to close a poll yet."""

PollNote = Literal[
    "also-closed",
    "answers-missing",
    "arrived-early",
    "asked-again",
    "asker-left",
    "broken",
    "companion-gone",
    "companion-replaced",
    "corrected",
    "decided-again",
    "early",
    "former-deputy",
    "left-out",
    "members-changed",
    "new-dates",
    "no-circle",
    "no-seat",
    "not-carried",
    "not-counted",
    "outsider",
    "overfull",
    "report-differs",
    "result-differs",
    "result-matches",
    "result-unchecked",
    "rule-changed",
    "running",
    "seat-lost",
    "seat-public",
    "slot-lost",
    "steward-withdrew",
    "totals-private",
    "totals-public",
    "unchecked",
    "waiting",
    "withdrawn",
    "would-change",
]
"""A remark that is shown with a poll."""

CircleNote = Literal[
    "ask-above",
    "ask-seat",
    "asker-gone",
    "awaited",
    "blocked",
    "blocks-you",
    "bystanders",
    "closed-before",
    "continued",
    "counted-former",
    "counted-replaced",
    "delegate-above",
    "deputy-continues",
    "excluded",
    "forked",
    "had-slots",
    "hand-on",
    "heir-blocks",
    "host-reads",
    "key-due",
    "lacks-key",
    "left",
    "maybe-delegate",
    "member-continues",
    "must-update",
    "not-switched",
    "old-copy",
    "old-heir",
    "others-ahead",
    "overdue-answer",
    "own-host-blocked",
    "paused",
    "pin-edited",
    "public",
    "rejoin",
    "removed",
    "reported",
    "seat-claimed",
    "seat-drops",
    "seat-drops-votes",
    "seat-keeps",
    "seat-moves",
    "seat-reclaimed",
    "seat-returns",
    "shared-group",
    "signed-up",
    "steward-blocks",
    "steward-blocks-you",
    "steward-left",
    "steward-moved",
    "still-reads",
    "their-host-blocked",
    "two-copies",
    "undo",
    "undo-left",
    "undone",
    "unreached",
    "you-block-steward",
]
"""A remark about a circle or its members, or about what an action would do to them."""

NoteCode = Literal[CloseProblem, Caution, PollNote, CircleNote]
"""Any code of an ``api.Note``."""
