"""Points to another command, or runs it, on the same data folder. ``lichen show`` does both."""

import click

from lichen.sdk.cli import Session, _
from lichen.system import shell


def point_to(session: Session, *arguments: str) -> None:
    """Print the command that shows more, quoted for the shell. ``arguments`` follow ``lichen``."""
    line = shell.join(["lichen", *arguments, *session.named_home])
    session.out.flush()
    session.out.info(_("To see more: {command}").format(command=line))


def continue_with(name: str, *arguments: str) -> int:
    """Run the command ``name`` with this one's global options, and return its exit code.

    Call it outside any event loop, since the other command starts its own.
    """
    here = click.get_current_context()
    root = here.find_root()
    # A global option such as ``--home`` may have been given after this command's name.
    root.obj |= {key: value for key, value in here.params.items() if value and key in root.obj}
    assert isinstance(root.command, click.Group), "the root is lichen"
    other = root.command.get_command(root, name)
    assert other is not None, "the caller names a built-in command"
    with other.make_context(name, list(arguments), root) as context:
        return int(other.invoke(context))
