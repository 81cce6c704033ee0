"""Repositories and pushes in a few words."""

from lichen.apps.git.content import HEADS, listed
from lichen.cli.app import Content, NameLookup
from lichen.cli.session import text_member
from lichen.cli.terminal import clean_line
from lichen.cli.words import _


def git_repo_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Tell that somebody makes a repository, and below it the name."""
    does = _("forks a repository") if content.get("upstream") else _("creates a repository")
    return f"{does}\n{text_member(content, 'name')}".strip()


def git_update_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Tell to which refs somebody pushes, and below it the commits."""
    refs = content.get("refs")
    if not refs and (head := clean_line(text_member(content, "head").removeprefix(HEADS), 60)):
        return _("makes {name} the default branch").format(name=head)
    if not refs or not isinstance(refs, dict):
        return _("publishes a part of a push")
    names = clean_line(", ".join(name.removeprefix(HEADS) for name in refs), 60)
    titles = (clean_line(text_member(each, "title")) for each in listed(content.get("commits")))
    return "\n".join([_("pushes to {names}").format(names=names), *titles])
