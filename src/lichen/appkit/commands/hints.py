"""A hint that names another command, quoted for the user's shell."""

from lichen.sdk.cli import Session, _
from lichen.system import shell


def point_to(session: Session, *words: str) -> None:
    """Print the command that shows more in this data folder; ``words`` follow ``lichen``."""
    line = shell.join(["lichen", *words, *session.named_home])
    session.out.flush()
    session.out.info(_("To see more: {command}").format(command=line))
