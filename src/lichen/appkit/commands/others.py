"""Names or runs another command on the same data folder. ``words`` are what follows ``lichen``."""

import click

from lichen.sdk.cli import Session, _
from lichen.system import shell


def point_to(session: Session, *words: str) -> None:
    """Print the command that shows more, quoted for the user's shell."""
    line = shell.join(["lichen", *words, *session.named_home])
    session.out.flush()
    session.out.info(_("To see more: {command}").format(command=line))


def continue_with(name: str, *words: str) -> int:
    """Run a command with this one's global options, outside any event loop. Return its code."""
    here = click.get_current_context()
    root = here.find_root()
    root.obj |= {key: value for key, value in here.params.items() if value and key in root.obj}
    assert isinstance(root.command, click.Group), "the root is lichen"
    other = root.command.get_command(root, name)
    assert other is not None, "the caller names a built-in command"
    with other.make_context(name, list(words), root) as context:
        return int(other.invoke(context))
