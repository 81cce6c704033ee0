"""``git``: the commands of repositories under one word."""

from lichen.apps.git.commands import issue, keeping, making, pr, reading
from lichen.cli.command import section
from lichen.cli.words import _

git_command = section(
    "git",
    _(
        "Git repositories without a host. REPO is a URL, an id or its beginning, a name, or a "
        "remote; by default the ssb:// remote of the current folder."
    ),
    *making.COMMANDS,
    *reading.COMMANDS,
    *keeping.COMMANDS,
    issue.issue_command,
    pr.pr_command,
)
