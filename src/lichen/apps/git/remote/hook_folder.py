"""Finds a folder from which git can run the hooks of a push.

The remote helper (``helper.py``) receives a push in a *scratch* repository, a temporary one in the
data folder. Two shell scripts take part: ``proc-receive`` hands the push to the helper, and
``update`` refuses any ref that has bypassed it.

Git ignores a hook that it may not run, and without ``proc-receive`` it rejects the push. The data
folder can be on a ``noexec`` mount, so the hooks are installed with Lichen's code.
"""

import os
import shutil
from pathlib import Path

from lichen.sdk import ApiError
from lichen.words import N_

INSTALLED = Path(__file__).with_name("hooks")
HOOKS = ("proc-receive", "update")


def hook_folder(scratch: Path) -> Path:
    """Return the value of ``core.hooksPath`` for a scratch repository. Raises ApiError.

    If the installed hooks cannot run, they are copied into ``scratch``, and are removed with it.
    """
    if _can_run_hooks(INSTALLED):
        return INSTALLED
    # Some ways of copying or unpacking the source drop the permission to run a file.
    copies = scratch / "hooks"
    copies.mkdir(exist_ok=True)
    for name in HOOKS:
        shutil.copyfile(INSTALLED / name, copies / name)
        (copies / name).chmod(0o700)
    # On a ``noexec`` mount the copies cannot run either, whatever their mode.
    if _can_run_hooks(copies):
        return copies
    raise ApiError(
        "not-installed",
        N_("Git may not run the scripts in {path}, which a push needs.", path=INSTALLED),
        N_("Make them executable, or install Lichen on a disk that is not mounted with noexec."),
    )


def _can_run_hooks(folder: Path) -> bool:
    return all(os.access(folder / name, os.X_OK) for name in HOOKS)
