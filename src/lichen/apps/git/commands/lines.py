"""One-line summaries of the git app's messages."""

from lichen.apps.git.content import HEADS, is_echo, listed, text_in
from lichen.apps.git.issues.content import title_of
from lichen.sdk.cli import Content, NameLookup, _, safe_line


def git_repo_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a new repository or fork, with its name on a second line."""
    does = _("forks a repository") if content.get("upstream") else _("creates a repository")
    return f"{does}\n{text_in(content, 'name')}".strip()


def git_update_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a push: its refs, then the titles of its commits."""
    refs = content.get("refs")
    if is_echo(content):
        return _("repeats the state of a repository for older programs")
    if not refs and content.get("standIns"):
        return _("publishes the work of former maintainers again")
    if not refs and (head := safe_line(text_in(content, "head").removeprefix(HEADS), 60)):
        return _("makes {name} the default branch").format(name=head)
    if not refs or not isinstance(refs, dict):
        return _("publishes a part of a push")
    names = safe_line(", ".join(name.removeprefix(HEADS) for name in refs), 60)
    titles = (safe_line(text_in(each, "title")) for each in listed(content.get("commits")))
    return "\n".join([_("pushes to {names}").format(names=names), *titles])


def issue_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a new issue, with its title on a second line."""
    return f"{_('opens an issue')}\n{title_of(content)}"


def pull_request_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a new pull request, with its title on a second line."""
    return f"{_('opens a pull request')}\n{title_of(content)}"


def issue_edit_line(_content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a change of an issue."""
    return _("changes an issue or pull request")
