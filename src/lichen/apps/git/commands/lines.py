"""Summaries of the git app's messages, for commands that print messages of any type.

The command line finds each function by its name, ``TYPE_line``, for the types that ``__init__.py``
lists. Each gets the same three arguments. The first line of a result says what the author did, and
any others are shown below it. Anybody can write a content, so a member may be missing or of the
wrong type; ``text_in`` then gives "".
"""

from lichen.apps.git.content import HEADS, as_list, is_echo, text_in
from lichen.apps.git.issues.content import title_of
from lichen.sdk.cli import Content, NameLookup, _, safe_line


def git_repo_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe a new repository or fork, with its name on a second line."""
    action = _("forks a repository") if content.get("upstream") else _("creates a repository")
    return f"{action}\n{text_in(content, 'name')}".strip()


def git_update_line(content: Content, _author: str, _names: NameLookup) -> str:
    """Describe one message of a push: its refs, then the titles of its commits."""
    refs = content.get("refs")
    # An echo is no new work, even if it has refs. The repository's owner publishes it after a
    # change of the team, which older programs do not understand.
    if is_echo(content):
        return _("repeats the state of a repository for older programs")
    # A republication, whose ``standIns`` describe the pushes of former maintainers.
    if not refs and content.get("standIns"):
        return _("publishes the work of former maintainers again")
    if not refs and (head := safe_line(text_in(content, "head").removeprefix(HEADS), 60)):
        return _("makes {name} the default branch").format(name=head)
    # A large push is a chain of messages. The first ones have only files of git objects.
    if not refs or not isinstance(refs, dict):
        return _("publishes a part of a push")
    names = safe_line(", ".join(name.removeprefix(HEADS) for name in refs), 60)
    titles = (safe_line(text_in(commit, "title")) for commit in as_list(content.get("commits")))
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
