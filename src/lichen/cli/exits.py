"""Exit codes. They are stable: codes may be added, but are never reassigned.

An error's slug determines its code. Scripts should treat an unknown code as a failure.
"""

from enum import IntEnum

from lichen.cli.words import _


class Exit(IntEnum):
    """The exit code of a command. Return one, or raise ``ApiError(code.slug, message)``."""

    DONE = 0
    FAILED = 1
    USAGE = 2
    PARTLY_DONE = 3
    NOT_FOUND = 4
    UNREACHABLE = 5
    REFUSED = 6
    UNCHANGED = 7
    INVALID = 8
    LIMIT = 9
    NO_IDENTITY = 10
    LOCKED = 11
    WRONG_KEY = 12
    NOT_INSTALLED = 13
    DAMAGED = 14
    INTERRUPTED = 130

    @property
    def slug(self) -> str:
        """Return the code's stable name, as in the ``error`` member of ``--json``."""
        return self.name.lower().replace("_", "-")

    @property
    def words(self) -> str:
        """Return the code's translated description."""
        return _MEANING[self]


_MEANING = {
    Exit.DONE: _("done, or nothing to change; also if the output was no longer read"),
    Exit.FAILED: _("failed, and no other code applies"),
    Exit.USAGE: _("wrong usage: an option, an argument or an ambiguous id"),
    Exit.PARTLY_DONE: _(
        "partly done: some messages or runs were rejected, or a sync is incomplete"
    ),
    Exit.NOT_FOUND: _("not found: an id, a name"),
    Exit.UNREACHABLE: _("no peer can be reached right now, or no answer came in time; try again"),
    Exit.REFUSED: _("refused: by a permission, by the other side or to protect your identity"),
    Exit.UNCHANGED: _("nothing to do, if the command was asked to fail in that case"),
    Exit.INVALID: _("a message is not valid: signature, form, size or a forked history"),
    Exit.LIMIT: _("a limit was reached: disk, size, number"),
    Exit.NO_IDENTITY: _("there is no identity or data folder yet"),
    Exit.LOCKED: _("the data folder is in use by another process"),
    Exit.WRONG_KEY: _("a wrong key: secret file, network key or HMAC key"),
    Exit.NOT_INSTALLED: _("something that only this command needs is not installed"),
    Exit.DAMAGED: _("data on disk is damaged; see lichen fsck"),
    Exit.INTERRUPTED: _("interrupted by Ctrl-C"),
}
