"""Which complaints of git's check of objects are tolerated, in every supported version of git.

Each peer checks packs with its own git. If two versions disagree, one person can push a history
that another cannot clone. They differ in three ways:

- One fault has two names. A negative date is ``badDateOverflow`` in 2.39 and ``badDate`` in 2.42.
- A later version has a new check, such as ``largePathname``. Older ones let that fault pass, so it
  has to be tolerated. Git stops at a name that it does not know, so it is asked for its names.
- ``gitmodulesUrl`` has become stricter. In 2.45 it also stands for a mistyped web address, which
  2.42 lets pass. Its other cases can run commands, and so each address is judged here.

``checks.add_packs`` first runs ``git index-pack`` with all checks on a *pack*, a file of pushed
objects. If that fails and ``may_be_tolerated``, it runs it again with ``tolerant_option``, and
gives the warnings to ``url_complaint``. The names of faults are those of git-fsck(1).
"""

import re
from pathlib import Path

from lichen.apps.git.process import ERROR_CHARACTERS_MAX, run_git
from lichen.node.interface.processes import ERROR_BYTES_MAX
from lichen.sdk import ProcessResult
from lichen.text.lines import clean_line

HARMLESS = (
    "badDate",
    "badDateOverflow",
    "badEmail",
    "badName",
    "badTimezone",
    "missingEmail",
    "missingNameBeforeEmail",
    "missingSpaceBeforeDate",
    "missingSpaceBeforeEmail",
    "zeroPaddedDate",
    "zeroPaddedFilemode",
)
"""Faults that old programs left in many real histories. Every supported git knows these names."""
UNCHECKED_BY_OLDER_GITS = (
    "gitattributesBlob",
    "gitattributesLarge",
    "gitattributesLineLength",
    "gitattributesMissing",
    "largePathname",
)
"""Faults that only later versions of git know, and refuse."""
SUBMODULE_URL = "gitmodulesUrl"
"""The fault of a submodule's address in ``.gitmodules``."""

_URL_COMPLAINT = re.compile(
    rb"gitmodulesUrl: disallowed submodule url: (.*?)(?=\n(?:warning|error|fatal): |\n?\Z)",
    re.DOTALL,
)
"""Captures the address in a warning, up to git's next message."""
_COMPLAINED_FILE = re.compile(rb"object ([0-9a-f]{40}): gitmodulesUrl: ")
"""Captures the object id of the ``.gitmodules`` that a warning is about."""
URL_BYTES_MAX = 2000
"""Git cuts a warning off at 4,096 bytes, which would hide the end of a longer address."""
_WEB_ADDRESS = re.compile(
    rb"(?i)(?!.*(\n|%0a))(https?|ftps?)://([^/?#@]*@)?+[^/?#@][^/?#]*([/?#].*)?"
)
"""What older gits accept of such addresses: one with a host, and with no line break."""


def may_be_tolerated(errors: bytes) -> bool:
    """Return whether a pack that git has refused may pass a check with ``tolerant_option``."""
    names = (*HARMLESS, *UNCHECKED_BY_OLDER_GITS, SUBMODULE_URL)
    return any(name.encode() in errors for name in names)


async def tolerant_option(path: Path) -> str:
    """Return the option of ``index-pack`` that ignores the tolerated faults.

    With it, git only warns of submodules' addresses, so the caller must ask ``url_complaint``
    afterwards.
    """
    settings = (await run_git(path, "help", "--config")).output.decode().split()
    known = [name for name in UNCHECKED_BY_OLDER_GITS if f"fsck.{name}" in settings]
    ignored = ",".join(f"{name}=ignore" for name in (*HARMLESS, *known))
    return f"--strict={ignored},{SUBMODULE_URL}=warn"


async def url_complaint(path: Path, warnings: bytes) -> str | None:
    """Return why the submodules' addresses of which git has warned are not tolerated, or None.

    ``path`` is the repository that has the checked objects.
    """
    if complaint := refused_url(warnings):
        return complaint
    # A warning can show less than the address: a line break in it may pass for the warning's end.
    for blob in set(_COMPLAINED_FILE.findall(warnings)):
        config = await run_git(
            path, "config", "--no-includes", "--null", "--list", "--blob", blob.decode()
        )
        # With ``--null``, each entry is a key, a line break, the value and a zero byte.
        values = [entry.partition(b"\n")[2] for entry in config.output.split(b"\0")]
        if config.code != 0 or any(b"\n" in text or len(text) > URL_BYTES_MAX for text in values):
            return f"{SUBMODULE_URL}: an address has a line break, or is too long"
    return None


def refused_url(warnings: bytes) -> str | None:
    """Return why git's warnings show that an address is not tolerated; None if they do not."""
    for complaint in _URL_COMPLAINT.finditer(warnings):
        if not _WEB_ADDRESS.fullmatch(complaint[1]):
            return clean_line(complaint[0].decode("utf-8", "replace"), ERROR_CHARACTERS_MAX)
    # Harmless warnings could otherwise push a harmful one out of what is read.
    if len(warnings) >= ERROR_BYTES_MAX:
        return f"{SUBMODULE_URL}: too many warnings to check"
    return None


def reason_of(process: ProcessResult) -> str:
    """Return why git has refused a pack, without the warnings that would crowd that out."""
    lines = process.errors.decode("utf-8", "replace").splitlines()
    errors = (line for line in lines if not line.startswith("warning: "))
    return clean_line("\n".join(errors), ERROR_CHARACTERS_MAX)
