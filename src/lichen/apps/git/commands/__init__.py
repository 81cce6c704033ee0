"""The commands of the git app, declared by name so that the command line imports them on use.

``git.py`` defines ``lichen git`` as ``git_command``, which the help lists under "Write".
``lines.py`` summarises these types of messages wherever a command prints one.
"""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"git": ("git", _("Git repositories, issues and pull requests."))}},
    lines=dict.fromkeys(("git-repo", "git-update", "issue", "pull-request", "issue-edit"), "lines"),
)
