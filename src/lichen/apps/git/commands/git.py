"""``git``: the commands of repositories under one word."""

from lichen.apps.git.commands import issue, keeping, making, pr, reading
from lichen.cli.command import command_group
from lichen.cli.words import _

git_command = command_group(
    "git",
    _(
        "Git repositories without a host. REPO is a URL, an id or its beginning, a name, or a "
        "remote; by default the ssb:// remote of the current folder."
    )
    + "\n\n"
    + _(
        "Git fetches submodules with ssb:// URLs only after you have run: git config --global "
        "protocol.ssb.allow always"
    )
    + "\n\n"
    + _(
        "Git LFS does not work over ssb://. Commit large files directly (git lfs migrate export), "
        "or set lfs.url to a server for them. To clone without them, set GIT_LFS_SKIP_SMUDGE=1."
    ),
    *making.COMMANDS,
    *reading.COMMANDS,
    *keeping.COMMANDS,
    issue.issue_command,
    pr.pr_command,
)
