"""The commands of the git app."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"git": ("git", _("Git repositories, issues and pull requests."))}},
    lines=dict.fromkeys(("git-repo", "git-update", "issue", "pull-request", "issue-edit"), "lines"),
)
