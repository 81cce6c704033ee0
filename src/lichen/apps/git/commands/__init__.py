"""Git repositories in a terminal."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {_("Write"): {"git": ("git", _("Git repositories, issues and pull requests."))}},
    lines={
        "git-repo": "lines",
        "git-update": "lines",
        **dict.fromkeys(("issue", "pull-request", "issue-edit"), "issue_text"),
    },
)
